//go:build unix

package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/rpc/client"
)

// send runs p.N senders, each of which waits for its receipt before it sends
// again.
func send(ctx context.Context, c *cluster, p params) (r result, err error) {
	users, err := c.createUsers(ctx, p)
	defer func() { err = errors.Join(err, closeAll(users)) }()
	if err != nil {
		return result{}, err
	}
	return runCallers(ctx, p, func(sender, i int) error {
		u := users[sender%len(users)]
		room := u.rooms[(sender*31+i)%len(u.rooms)]
		_, err := u.Send(ctx, client.ToRoom(room), client.Draft{Text: newMessageText(p.Size)})
		return err
	})
}

// stream is send with a sender for each message that the streams of
// EventService.Connect allow in flight. A client sends all messages of a
// session to a node on one stream.
func stream(ctx context.Context, c *cluster, p params) (result, error) { return send(ctx, c, p) }

// runCallers calls f in p.N concurrent loops, and measures the calls that begin
// and end within p.For after the warm-up.
func runCallers(ctx context.Context, p params, f func(caller, i int) error) (result, error) {
	var goroutines sync.WaitGroup
	var failed atomic.Int64
	latencies := make([][]time.Duration, p.N)
	from := time.Now().Add(p.Warm)
	to := from.Add(p.For)
	first := make(chan error, 1)
	for caller := range p.N {
		goroutines.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				start := time.Now()
				if start.After(to) {
					return
				}
				err := f(caller, i)
				end := time.Now()
				switch {
				case err != nil:
					failed.Add(1)
					select {
					case first <- err:
					default:
					}
				case start.After(from) && end.Before(to):
					latencies[caller] = append(latencies[caller], end.Sub(start))
				}
			}
		})
	}
	time.Sleep(time.Until(from))
	before := p.cluster.readUsage()
	time.Sleep(time.Until(to))
	spent := result{Extra: map[string]float64{}}
	p.cluster.addUsage(before, &spent, p.For)
	goroutines.Wait()
	var all []time.Duration
	for _, t := range latencies {
		all = append(all, t...)
	}
	r := summarize(all, p.For)
	r.Extra, r.Errors = spent.Extra, failed.Load()
	if r.N > 0 {
		r.Extra["cpu_us_per_op"] = r.Extra["cpu_cores"] / r.Ops * 1e6
	}
	if len(all) == 0 && r.Errors > 0 {
		return r, fmt.Errorf("all calls failed: %w", <-first)
	}
	return r, ctx.Err()
}

// timestampSize is the length of the time in a message, in hexadecimal digits.
const timestampSize = 16

// filler is random text, which does not compress well.
var filler = func() string {
	rng := rand.New(rand.NewPCG(1, 1))
	b := make([]byte, 128<<10)
	for i := range b {
		b[i] = ' ' + byte(rng.IntN('~'-' '))
	}
	return string(b)
}()

// newMessageText returns a text of the given size that begins with the current
// time.
func newMessageText(size int) string {
	var b [8]byte
	now := time.Now().UnixNano()
	for i := range b {
		b[i] = byte(now >> (56 - 8*i))
	}
	at := int(uint64(now) * 0x9e3779b97f4a7c15 >> 48) // a pseudorandom number of 16 bits
	return hex.EncodeToString(b[:]) + filler[at:at+size-timestampSize]
}

// messageAge returns the time since newMessageText made the text.
func messageAge(text string) (time.Duration, bool) {
	if len(text) < timestampSize {
		return 0, false
	}
	ns, err := strconv.ParseInt(text[:timestampSize], 16, 64)
	return time.Since(time.Unix(0, ns)), err == nil
}
