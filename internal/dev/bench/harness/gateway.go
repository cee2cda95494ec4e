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
// their own, with TLS, as browsers have. The profiles in this file measure a
// Gateway. Its methods are safe for concurrent use. Users are numbers.
type Gateway interface {
	// CreateRoom creates a room for users, of whom the first is its owner.
	CreateRoom(ctx context.Context, members []int) (room string, err error)

	// Subscribe opens a connection with the protocol of the job, which lasts
	// until ctx ends. The user receives the messages of the room, and if
	// [Job.HasPresence], its signals and the presence of its members. Each call
	// of next waits for a frame.
	Subscribe(ctx context.Context, user int, room string) (next func() ([]byte, error), err error)

	// Send sends a message or a signal to a room. It does so in the same way
	// for each protocol, so that the columns differ only in their subscribers.
	Send(ctx context.Context, user int, room, text string, isSignal bool) error
}

const (
	// RoomSize is the number of members of a room that has presence.
	RoomSize = 10

	// sendInterval is the time between two signals or messages in the profile
	// connected.
	sendInterval = 10 * time.Millisecond

	// settleTime is the time after which the memory of new connections is
	// stable. By then, each subscriber of chat has had a heartbeat.
	settleTime = 6 * time.Second
)

// UserName returns the name of a user of a [Gateway].
func UserName(user int) string { return fmt.Sprintf("user%05d", user) }

// Users returns count users with consecutive numbers.
func Users(first, count int) (users []int) {
	for i := range count {
		users = append(users, first+i)
	}
	return users
}

// HasPresence reports whether the users are in rooms of [RoomSize] members, and
// watch the presence of these members. Otherwise all users share one room.
func (j Job) HasPresence() bool { return j.Profile != "fanout" }

// CreateRooms puts each [RoomSize] consecutive users of N into a room.
func (c *Cluster) CreateRooms(ctx context.Context, g Gateway) ([]string, error) {
	if c.N%RoomSize != 0 {
		return nil, fmt.Errorf("-n %d: must be a multiple of %d", c.N, RoomSize)
	}
	rooms := make([]string, c.N/RoomSize)
	c.ShowProgress("creating %d rooms", len(rooms))
	return rooms, ForEach(ctx, len(rooms), SetupConcurrency, func(i int) (err error) {
		rooms[i], err = g.CreateRoom(ctx, Users(i*RoomSize, RoomSize))
		return err
	})
}

// gatewayRun is the state of a profile that measures a Gateway.
type gatewayRun struct {
	*Cluster
	gateway  Gateway
	recorder delayRecorder
	fail     func(error) // ends the run
}

// withGateway turns a method of gatewayRun into the function of a [Profile].
func withGateway(run func(*gatewayRun, context.Context) error) func(context.Context, *Cluster) error {
	return func(ctx context.Context, c *Cluster) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		gateway, err := c.driver.OpenGateway(ctx, c)
		if err != nil {
			return err
		}
		return run(&gatewayRun{Cluster: c, gateway: gateway, fail: cancel}, ctx)
	}
}

// subscribe connects a user, and passes the frames to onFrame in the
// background. The run fails if the connection ends.
func (r *gatewayRun) subscribe(ctx context.Context, user int, room string, onFrame func([]byte)) error {
	next, err := r.gateway.Subscribe(ctx, user, room)
	if err != nil {
		return err
	}
	go func() { // ends with ctx
		for {
			frame, err := next()
			if err != nil {
				r.fail(fmt.Errorf("connection of %s: %w", UserName(user), err))
				return
			}
			onFrame(frame)
		}
	}()
	return nil
}

// measureMemory calls connect for each user and then settle, and reports by how
// much a user makes the nodes grow. Each garbage collection halves the stacks
// that were large for a moment, so the memory is read after three collections.
func (r *gatewayRun) measureMemory(ctx context.Context, connect func(user int) error, settle func() error) error {
	r.ShowProgress("connecting %d users", r.N)
	g, err := r.MeasureGrowth(3, func() error {
		if err := ForEach(ctx, r.N, SetupConcurrency, connect); err != nil {
			return err
		}
		return settle()
	})
	if err != nil {
		return err
	}
	r.AddFigure("memory of an idle client, KiB", g.nodesMiB*1024/float64(r.N))
	return nil
}

func (r *gatewayRun) measureFanout(ctx context.Context) error {
	r.ShowProgress("creating a room of %d members", r.N)
	room, err := r.gateway.CreateRoom(ctx, Users(0, r.N))
	if err != nil {
		return err
	}
	// Only one message is in flight, so each N deliveries complete a message.
	var deliveries atomic.Int64
	complete := make(chan struct{}, 1)
	count := func(frame []byte) {
		if bytes.Contains(frame, []byte(timePrefix)) && deliveries.Add(1)%int64(r.N) == 0 {
			complete <- struct{}{}
		}
	}
	deliver := func() error {
		if err := r.gateway.Send(ctx, 0, room, NewText(), false); err != nil {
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
	connect := func(user int) error { return r.subscribe(ctx, user, room, count) }
	if err := r.measureMemory(ctx, connect, deliver); err != nil {
		return err
	}
	// A message takes too long for RunCallers, which would count the work for
	// the unfinished messages at both ends of its time.
	r.ShowProgress("measuring for %v", r.For)
	deliveries.Store(0)
	g, err := r.MeasureGrowth(0, func() (err error) {
		for end := time.Now().Add(r.For); err == nil && time.Now().Before(end); {
			err = deliver()
		}
		return err
	})
	if err != nil {
		return err
	}
	r.AddFigure("delivery, per second", float64(deliveries.Load())/g.Elapsed.Seconds())
	r.AddCost("delivery", g, int(deliveries.Load()))
	return nil
}

func (r *gatewayRun) measureConnected(ctx context.Context) error {
	rooms, err := r.CreateRooms(ctx, r.gateway)
	if err != nil {
		return err
	}

	// Heartbeats cost less if many are due at once, so the users connect evenly
	// during For.
	start := time.Now()
	connect := func(user int) error {
		time.Sleep(time.Until(start.Add(r.For / time.Duration(r.N) * time.Duration(user))))
		return r.subscribe(ctx, user, rooms[user/RoomSize], func(frame []byte) {
			if user%RoomSize != 0 { // the first member of a room is its sender
				r.recorder.record(string(frame))
			}
		})
	}
	if err := r.measureMemory(ctx, connect, func() error { return Sleep(ctx, min(settleTime, r.For)) }); err != nil {
		return err
	}

	// The nodes of chat compare their states within a minute after a change.
	// That needs log entries, which the silent clients have not caused.
	r.ShowProgress("waiting for background work")
	if err := Sleep(ctx, time.Until(start.Add(r.Warm))); err != nil {
		return err
	}
	r.ShowProgress("measuring silent clients for %v", r.For)
	g, err := r.MeasureGrowth(0, func() error { return Sleep(ctx, r.For) })
	if err != nil {
		return err
	}
	r.AddFigure("silent, log entries", float64(g.LogEntries))
	r.AddFigure("silent, elections", float64(g.Elections))
	r.addBusiestNode("silent", g)

	if err := r.measureDelays(ctx, rooms, "signals", true); err != nil {
		return err
	}
	return r.measureDelays(ctx, rooms, "messages", false)
}

// measureDelays sends to one room after the other, at a fixed rate and without
// waiting for the answers. It fails if a delivery is missing.
func (r *gatewayRun) measureDelays(ctx context.Context, rooms []string, name string, isSignal bool) error {
	duration := r.For * 2 / 5
	sends := max(int(duration/sendInterval), 1)
	r.ShowProgress("sending %s for %v", name, duration)
	var delays []time.Duration
	g, err := r.MeasureGrowth(0, func() error {
		start := time.Now()
		err := ForEach(ctx, sends, sends, func(i int) error {
			time.Sleep(time.Until(start.Add(time.Duration(i) * sendInterval)))
			room := i % len(rooms)
			return r.gateway.Send(ctx, room*RoomSize, rooms[room], NewText(), isSignal)
		})
		if err == nil {
			delays, err = r.recorder.take(ctx, sends*(RoomSize-1))
		}
		return err
	})
	if err != nil {
		return err
	}
	r.AddPercentiles(name, delays)
	r.addBusiestNode(name, g)
	return nil
}

func (r *gatewayRun) addBusiestNode(name string, g Growth) {
	r.AddFigure(name+", % of a core", 100*g.busiestNode.Seconds()/g.Elapsed.Seconds())
}
