//go:build unix

package harness

import (
	"context"
	"fmt"
	"time"
)

// Gateway is the client side of a system to which each user has a connection of
// their own, as browsers have. The profiles in this file measure a Gateway. Its
// methods are safe for concurrent use.
//
// Users are numbers. A user talks to the node that [Cluster.NodeOf] returns.
type Gateway interface {
	// CreateRoom creates a room for the users that [RoomMembers] returns.
	CreateRoom(ctx context.Context, firstUser int) (room string, err error)

	// Subscribe opens a connection with the protocol of the job, which lasts
	// until ctx ends. The user receives the messages and signals of the room,
	// and the presence of its members. If room is empty, the user watches no
	// presence. Each call of next waits for more data, and returns whole frames
	// if the user has a room.
	Subscribe(ctx context.Context, user int, room string) (next func() ([]byte, error), err error)

	// Send sends a message or a signal to a room. It uses HTTP whatever the
	// protocol of the job is, so that the systems differ only in their
	// subscriptions.
	Send(ctx context.Context, user int, room, text string, isSignal bool) error

	// SendToSelf sends a short message to the user with the protocol of the
	// job. If the system has accounts, the first call creates the account.
	SendToSelf(ctx context.Context, user int) error
}

const (
	roomSize = 10

	// sendInterval is the time between two signals or messages in the profile
	// connected.
	sendInterval = 10 * time.Millisecond

	// settleTime is the time after which the memory of new connections is
	// stable. By then, each subscriber of chat has had a heartbeat.
	settleTime = 6 * time.Second
)

// UserName returns the name of a user of a [Gateway].
func UserName(user int) string { return fmt.Sprintf("user%05d", user) }

// RoomMembers returns the ten users that share a room with the given user,
// including that user.
func RoomMembers(user int) (members []int) {
	for i := range roomSize {
		members = append(members, user-user%roomSize+i)
	}
	return members
}

// NodeOf returns the addresses of the node to which a user talks.
func (c *Cluster) NodeOf(user int) NodeAddrs { return c.Addrs[user%len(c.Addrs)] }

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

// subscribe connects a user, and reads the frames in the background. The run
// fails if the connection ends.
func (r *gatewayRun) subscribe(ctx context.Context, user int, room string) error {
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
			if user%roomSize != 0 { // the first member of a room is its sender
				r.recorder.record(string(frame))
			}
		}
	}()
	return nil
}

// measureMemory calls connect for each user, and reports by how much a user
// makes the nodes grow.
func (r *gatewayRun) measureMemory(ctx context.Context, collections int, connect func(user int) error) error {
	r.ShowProgress("connecting %d users", r.N)
	g, err := r.MeasureGrowth(collections, func() error {
		if err := ForEach(ctx, r.N, SetupConcurrency, connect); err != nil {
			return err
		}
		return Sleep(ctx, min(settleTime, r.For))
	})
	if err != nil {
		return err
	}
	r.AddFigure("memory of a client, KiB", g.nodesMiB*1024/float64(r.N))
	return nil
}

// measureSilence returns what the nodes use while no client does anything.
func (r *gatewayRun) measureSilence(ctx context.Context) (Growth, error) {
	r.ShowProgress("measuring silent clients for %v", r.For)
	return r.MeasureGrowth(0, func() error { return Sleep(ctx, r.For) })
}

func (r *gatewayRun) measureIdle(ctx context.Context) error {
	r.ShowProgress("creating %d accounts", r.N)
	err := ForEach(ctx, r.N, SetupConcurrency, func(user int) error { return r.gateway.SendToSelf(ctx, user) })
	if err != nil {
		return err
	}
	if err := r.measureMemory(ctx, 1, func(user int) error { return r.subscribe(ctx, user, "") }); err != nil {
		return err
	}
	g, err := r.measureSilence(ctx)
	if err != nil {
		return err
	}
	r.AddFigure("processor µs/s of a client", float64(g.nodes.Microseconds())/g.Elapsed.Seconds()/float64(r.N))
	return nil
}

func (r *gatewayRun) measureCalls(ctx context.Context) error {
	sends, err := r.RunCallers(ctx, r.N, func(int, int) error { return r.gateway.SendToSelf(ctx, 0) })
	if err != nil {
		return err
	}
	r.AddCalls("send", sends)
	return nil
}

func (r *gatewayRun) measureConnected(ctx context.Context) error {
	if r.N%roomSize != 0 {
		return fmt.Errorf("-n %d: must be a multiple of %d", r.N, roomSize)
	}
	rooms := make([]string, r.N/roomSize)
	r.ShowProgress("creating %d rooms", len(rooms))
	err := ForEach(ctx, len(rooms), SetupConcurrency, func(i int) (err error) {
		rooms[i], err = r.gateway.CreateRoom(ctx, i*roomSize)
		return err
	})
	if err != nil {
		return err
	}

	// Heartbeats cost less if many are due at once, so the users connect evenly
	// during For. Each garbage collection halves the stacks that were large for
	// a moment, so the memory is read after three collections.
	start := time.Now()
	err = r.measureMemory(ctx, 3, func(user int) error {
		time.Sleep(time.Until(start.Add(r.For / time.Duration(r.N) * time.Duration(user))))
		return r.subscribe(ctx, user, rooms[user/roomSize])
	})
	if err != nil {
		return err
	}

	// The nodes of chat compare their states within a minute after a change.
	// That needs log entries, which the silent clients have not caused.
	r.ShowProgress("waiting for background work")
	if err := Sleep(ctx, time.Until(start.Add(r.Warm))); err != nil {
		return err
	}
	g, err := r.measureSilence(ctx)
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
			return r.gateway.Send(ctx, room*roomSize, rooms[room], NewText(), isSignal)
		})
		if err == nil {
			delays, err = r.recorder.take(ctx, sends*(roomSize-1))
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
