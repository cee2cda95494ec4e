package state

import (
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

func TestExtendBackupWindow(t *testing.T) {
	h := newHarness(t)
	offer := func(option, want time.Duration) {
		t.Helper()
		h.mustApply(Actor{}, &ExtendBackupWindow{WindowMs: option.Milliseconds(), First: true})
		assert.Equal(t, want, h.state.BackupWindow().Duration)
	}
	offer(time.Hour, time.Hour)
	offer(time.Minute, time.Hour)
	offer(2*time.Hour, 2*time.Hour)
	timePasses(2 * time.Minute)(h)
	offer(3*time.Hour, 2*time.Hour)

	for _, c := range []*AdminUpdateSettings{
		{BackupWindowMs: new(int64(0))},
		{BackupWindowMs: new(time.Hour.Milliseconds())},
		{BackupWindowMs: new(int64(1000)), ConfirmBackupDeletion: true},
		{BackupWindowMs: new(int64(1) << 60)},
		{Settings: &Settings{BackupWindow: &fsmpb.BackupWindow{WindowMs: 60_000}}},
	} {
		h.checkRejected(Actor{}, nil, c, chaterr.ErrInvalid)
	}
	h.mustApply(Actor{}, &AdminUpdateSettings{BackupWindowMs: new(int64(0)), ConfirmBackupDeletion: true})
	offer(time.Hour, 0)
}
