//go:build unix

package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// Gateway is the client side of a system to which each user has a connection of
// their own, with TLS, as browsers have. The profile fanout measures a Gateway.
// Its methods are safe for concurrent use. Users are numbers.
type Gateway interface {
	// CreateRoom creates a room for users, of whom the first is its owner.
	CreateRoom(ctx context.Context, members []int) (room string, err error)

	// Subscribe opens a connection with the protocol of the job, which lasts
	// until ctx ends. The user receives the messages of the room. Each call of
	// next waits for a frame.
	Subscribe(ctx context.Context, user int, room string) (next func() ([]byte, error), err error)

	// Send sends a message to a room. It does so in the same way for each
	// protocol, so that the columns differ only in their subscribers.
	Send(ctx context.Context, user int, room, text string) error
}

// UserName returns the name of a user of a [Gateway].
func UserName(user int) string { return fmt.Sprintf("user%05d", user) }

// Users returns count users with consecutive numbers.
func Users(first, count int) (users []int) {
	for i := range count {
		users = append(users, first+i)
	}
	return users
}

// runFanout is the profile fanout.
func runFanout(ctx context.Context, c *Cluster) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	gateway, err := c.driver.OpenGateway(ctx, c)
	if err != nil {
		return err
	}
	c.ShowProgress("creating a room of %d members", c.N)
	room, err := gateway.CreateRoom(ctx, Users(0, c.N))
	if err != nil {
		return err
	}

	// Only one message is in flight, so each N deliveries complete a message.
	var deliveries atomic.Int64
	complete := make(chan struct{}, 1)
	subscribe := func(user int) error {
		next, err := gateway.Subscribe(ctx, user, room)
		if err != nil {
			return err
		}
		go func() { // ends with ctx
			for {
				frame, err := next()
				if err != nil {
					fail(fmt.Errorf("connection of %s: %w", UserName(user), err))
					return
				}
				if !bytes.Contains(frame, []byte(timePrefix)) {
					continue
				}
				if n := deliveries.Add(1); n%int64(c.N) == 0 {
					complete <- struct{}{}
				}
			}
		}()
		return nil
	}

	deliver := func() error {
		if err := gateway.Send(ctx, 0, room, NewText()); err != nil {
			return err
		}
		select {
		case <-complete:
			return nil
		case <-time.After(time.Minute):
			return errors.New("a message has not reached all subscribers")
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}

	// Each garbage collection halves the stacks that were large for a moment,
	// so the memory is read after three collections.
	c.ShowProgress("connecting %d users", c.N)
	g, err := c.MeasureGrowth(3, func() error {
		if err := ForEach(ctx, c.N, SetupConcurrency, subscribe); err != nil {
			return err
		}
		return deliver()
	})
	if err != nil {
		return err
	}
	c.AddFigure("memory of an idle client, KiB", g.nodesMiB*1024/float64(c.N))

	// A message takes too long for MeasureCalls, which would count the work for
	// the unfinished messages at both ends of its time.
	c.ShowProgress("measuring for %v", c.For)
	deliveries.Store(0)
	g, err = c.MeasureGrowth(0, func() (err error) {
		for end := time.Now().Add(c.For); err == nil && time.Now().Before(end); {
			err = deliver()
		}
		return err
	})
	if err != nil {
		return err
	}

	// A rate would only show the pause between the frames of a crowded room.
	c.AddCost("delivery", g, int(deliveries.Load()))
	return nil
}
