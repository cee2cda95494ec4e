//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// These are the times of client.js, from retrypolicy.ts, streamsource.ts and
// subscription.ts. The users of all protocols have them.
const (
	minRetryDelay                       = 20 * time.Millisecond
	minBackoff, maxBackoff              = 100 * time.Millisecond, 5 * time.Second
	responseTimeout, maxResponseTimeout = 2 * time.Second, 14 * time.Second
	reconnectSpread                     = 500 * time.Millisecond
	handshakeTimeout                    = 10 * time.Second
)

// roomSize is the number of consecutive users who share a room.
const roomSize = 10

// stormTimeout is the time after which the clients of a storm give up.
const stormTimeout = 90 * time.Second

var errNoResponse = errors.New("the node has not responded in time")

// storm is a run of the profile storm. The node of its gateway is the follower
// that is killed, so the other nodes have not seen the users.
type storm struct {
	*gateway
	killed atomic.Pointer[time.Time]

	// These count the failed attempts at live nodes.
	rejected, timedOut atomic.Int64
	firstRejection     sync.Once
}

// runStorm is the profile storm.
func runStorm(ctx context.Context, c *harness.Cluster) error {
	if c.N%roomSize != 0 {
		return fmt.Errorf("-n %d: must be a multiple of %d", c.N, roomSize)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	store, err := newStore(ctx, c)
	if err != nil {
		return err
	}
	leader, err := store.Leader(ctx)
	if err != nil {
		return err
	}
	s := &storm{}
	if s.gateway, err = newGateway(c, (leader+1)%len(c.Addrs)); err != nil {
		return err
	}

	c.ShowProgress("creating %d rooms", c.N/roomSize)
	err = harness.ForEach(ctx, c.N/roomSize, harness.SetupConcurrency, func(i int) error {
		_, err := s.CreateRoom(ctx, harness.Users(i*roomSize, roomSize))
		return err
	})
	if err != nil {
		return err
	}

	c.ShowProgress("connecting %d users", c.N)
	outcomes := make(chan error, c.N)
	delays := make([]time.Duration, c.N)
	err = harness.ForEach(ctx, c.N, harness.SetupConcurrency, func(user int) error {
		return s.startUser(ctx, user, func(delay time.Duration, err error) {
			delays[user] = delay
			outcomes <- err
		})
	})
	if err != nil {
		return err
	}
	if err := harness.Sleep(ctx, c.Warm); err != nil {
		return err
	}

	g, err := c.MeasureGrowth(0, func() error {
		s.killed.Store(new(time.Now()))
		c.Kill(s.node)
		for i := range c.N {
			if i%100 == 0 {
				c.ShowProgress("%d of %d users have resumed", i, c.N)
			}
			if err := <-outcomes; err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	c.AddFigure("elections", float64(g.Elections))
	c.AddFigure("log entries", float64(g.LogEntries))
	c.AddFigure("attempts rejected by a live node", float64(s.rejected.Load()))
	c.AddFigure("attempts that the client gave up", float64(s.timedOut.Load()))
	c.AddFigure("until all have resumed, s", slices.Max(delays).Seconds())
	c.AddPercentiles("resumption", delays)
	c.AddCost("resumption", g, c.N)
	return nil
}

// startUser subscribes a user at the follower. When that connection ends, the
// user resumes in the background, and passes the time since the kill to done.
func (s *storm) startUser(ctx context.Context, user int, done func(time.Duration, error)) error {
	connected, disconnect := context.WithCancel(ctx)
	next, first, err := s.subscribe(connected, user, "")
	var frame chatpb.SubscribeResponse
	if err == nil {
		err = proto.Unmarshal(first, &frame)
	}
	if err != nil {
		disconnect()
		return err
	}

	go func() { // ends with ctx
		err := discardFrames(next)
		disconnect()
		killed := s.killed.Load()
		if killed == nil {
			done(0, fmt.Errorf("a subscription has ended before the kill: %w", err))
			return
		}

		next, err := s.resume(ctx, user, frame.Cursor)
		done(time.Since(*killed), err)
		if err == nil {
			_ = discardFrames(next) // the end of the run ends the subscription
		}
	}()
	return nil
}

func discardFrames(next frameReader) (err error) {
	for err == nil {
		_, err = next()
	}
	return err
}

// endpoint is what a client knows about a node.
type endpoint struct {
	node    int
	retryAt time.Time
}

// markFailed begins a backoff, which grows with the age of the outage.
func (e *endpoint) markFailed(outage time.Duration) {
	growth := min(outage/2, maxBackoff-minBackoff)
	e.retryAt = time.Now().Add(minBackoff + growth - rand.N(growth/2+1))
}

// resume tries the nodes as client.js does, including the dead node, until a
// node confirms the subscription. client.js moves a silent node to the back of a
// list, and resume takes the node whose backoff ends first. Either way, each
// other node that is due gets an attempt before a silent node gets its next one.
func (s *storm) resume(ctx context.Context, user int, cursor string) (next frameReader, err error) {
	var endpoints []*endpoint
	for _, node := range rand.Perm(len(s.Addrs)) {
		e := &endpoint{node: node}
		if node == s.node {
			e.markFailed(0)
		}
		endpoints = append(endpoints, e)
	}

	if err := harness.Sleep(ctx, rand.N(reconnectSpread)); err != nil {
		return nil, err
	}
	for timeout := responseTimeout; time.Since(*s.killed.Load()) < stormTimeout; {
		e := slices.MinFunc(endpoints, func(a, b *endpoint) int { return a.retryAt.Compare(b.retryAt) })
		if err := harness.Sleep(ctx, max(time.Until(e.retryAt), minRetryDelay)); err != nil {
			return nil, err
		}

		next, err = s.trySubscribe(ctx, e.node, user, cursor, timeout)
		switch {
		case err == nil:
			return next, nil
		case e.node == s.node: // the dead node does not count
		case errors.Is(err, errNoResponse):
			s.timedOut.Add(1)
			timeout = min(2*timeout, maxResponseTimeout)
		default:
			s.rejected.Add(1)
			s.firstRejection.Do(func() { s.PrintLine("%s, first rejection: %v", s.System.Title, err) })
		}
		e.markFailed(time.Since(*s.killed.Load()))
	}
	return nil, fmt.Errorf("a user has not resumed within %v: %w", stormTimeout, err)
}

// trySubscribe fails with errNoResponse if the first frame takes longer than
// timeout. That time begins after the handshake, because real clients keep
// connecting when a call times out.
func (s *storm) trySubscribe(
	ctx context.Context, node, user int, cursor string, timeout time.Duration,
) (next frameReader, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(handshakeTimeout, func() { cancel(errNoResponse) })
	conn, err := s.dial(ctx, node, user)
	if err == nil {
		if timer.Stop() {
			timer.Reset(timeout)
		}
		next, _, err = s.subscribeOn(conn, user, cursor)
	}

	if !timer.Stop() {
		return nil, errNoResponse
	}
	if err != nil {
		cancel(err)
	}
	return next, err
}
