//go:build unix

package harness

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

func TestPercentile(t *testing.T) {
	var durations []time.Duration
	for d := time.Duration(100); d >= 1; d-- {
		durations = append(durations, d)
	}
	for p, want := range map[int]time.Duration{50: 50, 99: 99, 100: 100} {
		if got := percentile(durations, p); got != want {
			t.Errorf("p%d: got %v, want %v", p, got, want)
		}
	}
	if got := percentile(nil, 99); got != 0 {
		t.Errorf("of nothing: got %v", got)
	}
}

func TestStamp(t *testing.T) {
	text := NewText()
	sent, ok := stampOf(text)
	assert.True(t, ok && len(text) == messageBytes && time.Since(sent).Abs() < time.Hour, "%q was sent at %v", text, sent)
	for _, other := range []string{"", "1", timePrefix, timePrefix + "is followed by no time"} {
		_, ok := stampOf(other)
		assert.False(t, ok, other)
	}
}

// TestPace expects that slow calls do not lower the rate.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var calls atomic.Int64
		Pace(ctx, 1000, func() {
			time.Sleep(time.Second)
			calls.Add(1)
		})
		assert.True(t, calls.Load() > 9000 && calls.Load() < 11_000, "got %d calls", calls.Load())
	})
}

func TestForEach(t *testing.T) {
	var sum atomic.Int64
	err := ForEach(t.Context(), 101, 3, func(i int) error {
		sum.Add(int64(i))
		return nil
	})
	if err != nil || sum.Load() != 5050 {
		t.Errorf("got the sum %d and %v, want 5050", sum.Load(), err)
	}

	failure := errors.New("failure")
	assert.IsError(t, ForEach(t.Context(), 1<<30, 3, func(int) error { return failure }), failure)
}

// TestDiskMiB_HardLinks expects that a file counts once, because the snapshots
// of chat are hard links to the files of its state.
func TestDiskMiB_HardLinks(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "state")
	assert.NoError(t, os.WriteFile(name, []byte(RandomText(mib)), 0o600))
	assert.NoError(t, os.Link(name, filepath.Join(dir, "snapshot")))
	if got := DiskMiB(dir); got > 1.5 {
		t.Errorf("got %v MiB, want about 1", got)
	}
}

func TestReadLines(t *testing.T) {
	job := Job{Texts: filepath.Join(t.TempDir(), "lines")}
	assert.NoError(t, os.WriteFile(job.Texts, []byte("one\r\n \n\x03two\tw\xffords"), 0o600))
	got, err := job.ReadLines()
	if want := []string{"one", "two words"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestWatcher_Check(t *testing.T) {
	for name, test := range map[string]struct {
		received []int64
		want     string
	}{
		"all":                       {[]int64{1, 3, 4}, ""},
		"all since the opening":     {[]int64{3, 4}, ""},
		"loss":                      {[]int64{1, 3}, "missing"},
		"duplicate":                 {[]int64{3, 4, 4}, "twice"},
		"duplicate and also a loss": {[]int64{3, 3}, "twice"},
	} {
		var frame []byte
		for _, stamp := range test.received {
			frame = append(frame, newLine(stamp)...)
		}
		w := &Watcher{opened: 2}
		w.AddMessages(frame)

		err := w.check([]int64{1, 3, 4})
		if test.want == "" {
			assert.NoError(t, err, name)
			continue
		}
		assert.Error(t, err, name)
		assert.Contains(t, err.Error(), test.want, name)
	}
}
