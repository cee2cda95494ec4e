package store

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

// A fast receiver gets data at the configured rate, also after a pause.
func TestRateLimitedWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rateLimitedWriter{w: io.Discard, bytesPerSecond: 1 << 20}
		send := func() time.Duration {
			start := time.Now()
			if _, err := io.Copy(plainWriter{r}, chunkedReader{bytes.NewReader(make([]byte, 4<<20))}); err != nil {
				t.Error(err)
			}
			return time.Since(start)
		}
		for range 2 {
			if d := send(); d < 4*time.Second-minPause || d > 4*time.Second {
				t.Errorf("4 MiB at 1 MiB a second took %v", d)
			}
			time.Sleep(time.Minute)
		}
	})
}

// A snapshot is sent at the configured rate, and completely.
func TestSend_RateLimited(t *testing.T) {
	fsm, meta, want := newSender(t)
	synctest.Test(t, func(t *testing.T) {
		fsm.Snapshots().rate = float64(meta.Size)
		_, r, err := fsm.Snapshots().Open(meta.ID)
		assert.NoError(t, err)
		start := time.Now()
		got, err := io.ReadAll(r)
		if d := time.Since(start); err != nil || !bytes.Equal(got, want) || d < time.Second-2*minPause || d > 2*time.Second {
			t.Errorf("read %d of %d bytes in %v, %v; want one second", len(got), len(want), d, err)
		}
		assert.NoError(t, r.Close())
	})
}

// plainWriter hides all other methods of a writer.
type plainWriter struct{ io.Writer }
