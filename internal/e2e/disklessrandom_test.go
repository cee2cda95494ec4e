package e2e

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
)

// TestDurability_Random mixes outages, slow requests and wrong keys with failed
// starts, crashes, restarts and deployments, which may overlap. No operator acts.
// Afterwards the chat must contain each note that it has shown to anybody, once.
// One subscription and a webhook must have received each note, with one ID.
func TestDurability_Random(t *testing.T) {
	heavy.Only(t)
	seeds := randomized.Seeds{Count: heavy.Choose(3, 100), Regressions: []uint64{224}}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			starts := rand.New(rand.NewPCG(seed, 1))
			c := newDisklessChat(t)
			c.key = firstKey
			c.readers = &disklessReaders{noteOf: map[string]string{}}

			p := failFirstStarts(c, starts)
			p.alice = p.cluster.Client("alice")
			c.readers.subscribe(p)
			must.Do(p.send(time.Minute))
			time.Sleep(20 * time.Second)

			for range 4 {
				p = mixFaults(p, rng, starts)
				assert.NoError(t, p.send(2*time.Minute), "%+v", p.Status())
				p.expectAllShown()
				c.readers.expectHistory(p)
			}
			t.Logf("%d of %d notes were shown", c.countShown(), c.sent.Load())
		})
	})
}

// failFirstStarts returns a ready process, before which up to three others have
// had a bucket with a fault.
func failFirstStarts(c *disklessChat, rng *rand.Rand) *disklessProcess {
	p := c.start()
	for range rng.IntN(4) {
		faults := []bucketFault{rejectPuts("/part-"), rejectPuts("/done-"), randomFault(c.t, rng)}
		p.link.inject(faults[rng.IntN(len(faults))])
		time.Sleep(time.Duration(rng.Int64N(int64(70*time.Second))) >> rng.IntN(5))

		p.stopSomehow(rng)
		if rng.IntN(3) > 0 {
			p.Wipe()
		}
		p.Restart()
	}

	p.link.heal()
	assert.NoError(c.t, p.Ready(within(c.t, 10*time.Minute)))
	return p
}

// failStarts lets up to two starts of a stopped process fail, with or without its
// disk. Some last for longer than a backup may lag.
func (p *disklessProcess) failStarts(rng *rand.Rand) {
	for range rng.IntN(3) {
		switch rng.IntN(3) {
		case 0:
			p.link.heal()
			p.Options.BackupKey = secondKey
		case 1:
			p.link.deny("backup/")
		default:
			p.link.inject(rejectPuts("backup/"))
		}
		isWiped := rng.IntN(4) == 0
		if isWiped {
			p.Wipe()
		}

		duration := []time.Duration{time.Second, 10 * time.Second, time.Minute, longOutage}[rng.IntN(4)]
		p.chat.t.Logf("%s: a start fails for %v, wiped: %v", time.Now().Format(time.TimeOnly), duration, isWiped)
		p.Restart()
		time.Sleep(duration)
		p.stopSomehow(rng)
		p.Options.BackupKey = p.chat.key
	}
}

func (p *disklessProcess) stopSomehow(rng *rand.Rand) {
	if rng.IntN(2) == 0 {
		p.Kill()
	} else {
		p.Stop()
	}
}

// mixFaults runs one round of TestDurability_Random, and returns the process that
// serves afterwards. starts chooses the starts that fail.
func mixFaults(p *disklessProcess, rng, starts *rand.Rand) *disklessProcess {
	t := p.chat.t
	upTo := func(d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }
	var next *disklessProcess
	if overlaps := rng.IntN(3) == 0; overlaps {
		next = p.chat.start()
		if rng.IntN(2) == 0 {
			next.link.inject(randomFault(t, rng))
		}
	}

	stopUsers := p.use(700*time.Millisecond + upTo(time.Second))
	time.Sleep(upTo(4 * time.Second))
	for range rng.IntN(3) {
		p.link.inject(randomFault(t, rng))
		time.Sleep(upTo(70 * time.Second))
	}

	stop := []func(){p.Kill, p.Stop}[rng.IntN(2)]
	action := rng.IntN(4)
	t.Logf("%s: action %d, overlap: %v", time.Now().Format(time.TimeOnly), action, next != nil)
	switch {
	case next != nil:
		if action < 2 {
			p.link.heal()
			time.Sleep(upTo(20 * time.Second))
		}
		stop()
		stopUsers()
		p.chat.readers.route.Store(next)
		next.link.heal()
		assert.NoError(t, next.Ready(within(t, 10*time.Minute))) // a restore waits five minutes for a listing
		next.alice = next.cluster.Client("alice")
		return next
	case action == 0:
		p.link.heal()
	case action == 1: // with the disk, which may be lost soon afterwards
		stop()
		p.Restart()
		time.Sleep(upTo(10 * time.Second))
		if rng.IntN(2) == 0 {
			p.Kill()
			stopUsers()
			p.failStarts(starts)
			p.redeploy()
		}
		p.link.heal()
	default:
		stop()
		stopUsers()
		p.failStarts(starts)
		p.redeploy()
	}
	stopUsers()
	return p
}

// randomFault lets some kinds of requests fail, hang, or take up to 40 seconds.
func randomFault(t *testing.T, rng *rand.Rand) bucketFault {
	prefix := []string{"", "owner", "backup/"}[rng.IntN(3)]
	onlyPuts := rng.IntN(2) == 0
	kind := rng.IntN(4)
	delay := time.Duration(rng.Int64N(int64(40*time.Second))) >> rng.IntN(5)
	t.Logf("%s: fault %d for %q, only PUTs: %v, delay: %v", time.Now().Format(time.TimeOnly), kind, prefix, onlyPuts, delay)

	return func(ctx context.Context, method, key string) error {
		switch {
		case !strings.HasPrefix(key, prefix), onlyPuts && method != "Put":
			return nil
		case kind == 0:
			return errSlowDown
		case kind == 1:
			return hangUntilCanceled(ctx, method, key)
		}
		time.Sleep(delay)
		return nil
	}
}
