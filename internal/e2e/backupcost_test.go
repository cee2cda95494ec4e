package e2e

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// TestContinuousBackup_Cost counts the requests of three nodes with a window of
// seven days, and extrapolates them to 30 days at Amazon's prices. The guide
// quotes the result. 3,000 messages a day arrive at random, and each is marked
// as read ten seconds later on average.
func TestContinuousBackup_Cost(t *testing.T) {
	heavy.OnlyFull(t)
	const (
		day      = 24 * time.Hour
		span     = 2 * time.Hour
		messages = 250
	)
	prices := map[string]float64{"Put": 0.005 / 1000, "List": 0.005 / 1000, "Open": 0.0004 / 1000}

	synctest.Test(t, func(t *testing.T) {
		c, b := startWithBackup(t, 3, 7*day)
		alice := c.Client("alice")
		bob := c.Client("bob")
		time.Sleep(2 * time.Minute)

		measure := func(name string, d time.Duration, work func()) (dollars float64) {
			var mu sync.Mutex
			counts := map[buckettest.Call]int{}
			b.Intercept(func(_ context.Context, call buckettest.Call) error {
				mu.Lock()
				defer mu.Unlock()
				call.Key, _, _ = strings.Cut(call.Key, "/")
				counts[call]++
				return nil
			})
			work()
			b.Heal()

			mu.Lock()
			defer mu.Unlock()
			for call, n := range counts {
				dollars += prices[call.Method] * float64(n) * float64(30*day/d)
			}

			// Between two bases, which are 6.125 days apart, six read-backs get
			// the objects of 1+2+...+6 days, and list them in pages of 1,000.
			objects := float64(counts[buckettest.Call{Method: "Put", Key: "backup"}]) * float64(30*day/d)
			readBack := objects * 21 / 6.125 * (prices["Open"] + prices["List"]/1000)
			t.Logf("%s: $%.2f and $%.2f for reading back; requests in %v: %v", name, dollars, readBack, d, counts)
			return dollars + readBack
		}

		idle := measure("idle", time.Hour, func() { time.Sleep(time.Hour) })
		busy := measure("3,000 messages a day", span, func() {
			random := rand.New(rand.NewPCG(1, 2))
			var users sync.WaitGroup
			for range messages {
				sendAt := random.Int64N(int64(span))
				readAfter := random.ExpFloat64() * float64(10*time.Second)
				users.Go(func() {
					time.Sleep(time.Duration(sendAt))
					sent := must.Get(alice.Send(t.Context(), client.ToUser("bob"), client.Draft{Text: "hello"}))
					time.Sleep(time.Duration(readAfter))
					must.Do(bob.MarkRead(t.Context(), sent.RoomID, sent.Seq))
				})
			}
			users.Wait()
		})

		assert.True(t, idle <= 1.2 && busy <= 3, "got $%.2f when idle, and $%.2f with messages", idle, busy)
	})
}
