package e2e

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/wait"
)

// Each upload takes six seconds, and the service rejects a second upload of a key
// that is being written.
func TestDurability_RejectedDuplicate(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		var writing sync.Map
		p.link.inject(func(ctx context.Context, method, key string) error {
			if method != "Put" || !strings.Contains(key, "/log/") {
				return nil
			}
			if _, isDuplicate := writing.LoadOrStore(key, true); isDuplicate {
				return errSlowDown
			}
			defer writing.Delete(key)
			wait.Sleep(ctx, 6*time.Second)
			return ctx.Err()
		})

		for range 3 {
			assert.NoError(t, p.send(time.Minute))
		}
		p.Kill()
		p.redeploy()
		p.expectAllShown()
	})
}
