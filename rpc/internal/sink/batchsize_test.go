package sink

import (
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
)

// TestBatchSize checks at which size a receiver ends after one timeout, and how
// many further timeouts that costs.
func TestBatchSize(t *testing.T) {
	for name, tt := range map[string]struct {
		perBatch, perItem time.Duration
		limit, timeouts   int
	}{
		"fast":             {0, time.Millisecond, 256, 0},
		"slow":             {0, 500 * time.Millisecond, 64, 0},
		"slower":           {0, 20 * time.Second, 2, 0},
		"too slow for two": {0, 40 * time.Second, 1, 2},
		"slow to begin":    {50 * time.Second, time.Millisecond, 256, 0},
	} {
		size := NewBatchSize(256, time.Minute)
		size.RecordTimeout(256, time.Minute)

		timeouts := 0
		for range 150 {
			items := size.Limit()
			if took := tt.perBatch + time.Duration(items)*tt.perItem; took < time.Minute {
				size.RecordSuccess(items, took)
			} else {
				size.RecordTimeout(items, time.Minute)
				timeouts++
			}
		}
		assert.Equal(t, tt.limit, size.Limit(), name)
		assert.Equal(t, tt.timeouts, timeouts, name)
	}
}
