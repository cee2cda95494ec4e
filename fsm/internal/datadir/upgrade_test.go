package datadir

import (
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/internal/dev/must"
)

func TestCheckUpgrade(t *testing.T) {
	since := time.UnixMilli(1000)
	elect := func(d *Dir) { must.Do(raftlog.SetTerm(d.Log(), 7)) }

	for name, tt := range map[string]struct {
		run  func(*Dir) // between two starts of this version
		want time.Time
	}{
		"nothing":                          {func(*Dir) {}, since},
		"an election during the shutdown":  {func(d *Dir) { elect(d); must.Do(d.ConfirmUpgrade()) }, since},
		"a version that ignores the entry": {elect, time.Time{}},
		"a version with a lower level":     {func(d *Dir) { must.Do(d.CheckUpgrade(4)) }, time.Time{}},
	} {
		d := must.Get(Open(t.TempDir()+"/data", "n1"))
		must.Do(d.SetSupportedSince(5, since))
		tt.run(d)
		must.Do(d.CheckUpgrade(5))
		assert.Equal(t, tt.want, d.SupportedSince(5), name)
		must.Do(d.Close())
	}
}
