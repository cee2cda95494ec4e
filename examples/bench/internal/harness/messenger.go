//go:build unix

package harness

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Messenger is the client side of a system in which each user sends and
// receives over a connection of their own, with TLS. The profiles in this file
// measure a Messenger. Its methods are safe for concurrent use.
type Messenger interface {
	// CreateRoom creates a room for users, of whom the first is its owner.
	CreateRoom(ctx context.Context, members []int) (room string, err error)

	// Watch opens a connection that lasts until ctx ends. It returns when w
	// will receive all further messages of its room, including its own.
	Watch(ctx context.Context, w *Watcher) (SendFunc, error)
}

// SendFunc sends a message to the room of a [Watcher], and need not wait for a
// receipt. The text needs no escaping. A SendFunc is safe for concurrent use.
type SendFunc func(text string) error

const (
	// livelyRate is the number of messages per second in each lively room, and
	// also in all other rooms together.
	livelyRate = 20

	// otherUsers are in rooms of two. They are so many that each sends at a
	// human rate, because an overloaded node reads its connections in turn.
	otherUsers, otherRoomSize = 100, 2

	// earlyWatchers are in the room before the others arrive, and send.
	earlyWatchers = 50

	// These describe the load of the profile rooms.
	smallRoomSize    = 10
	smallRoomRate    = 100 // messages per second in all rooms together
	smallRoomSenders = 64
)

// messengerRun is the state of a profile that measures a Messenger.
type messengerRun struct {
	*Cluster
	messenger Messenger
}

// withMessenger turns a method of messengerRun into the function of a
// [Profile].
func withMessenger(run func(messengerRun, context.Context) error) func(context.Context, *Cluster) error {
	return func(ctx context.Context, c *Cluster) error {
		messenger, err := c.driver.OpenMessenger(ctx, c)
		if err != nil {
			return err
		}
		return run(messengerRun{c, messenger}, ctx)
	}
}

// measureLively is the profile lively.
func (r messengerRun) measureLively(ctx context.Context) error {
	crowd, err := r.openRooms(ctx, Users(0, r.N), max(r.N/r.livelyRooms(), 1), r.N)
	if err != nil {
		return err
	}
	total, err := r.measureCrowd(ctx, crowd, r.N, func() error { return Sleep(ctx, r.For) })
	if err != nil {
		return err
	}

	if r.System.Nodes > 1 {
		r.AddFigure("elections", float64(total.Elections))
	}
	if receipts := crowd.listReceipts(total); len(receipts) > 0 {
		r.AddPercentiles("send", receipts)
	}

	watcherSeconds := float64(r.N) * total.Elapsed.Seconds()
	r.AddFigure("frames of a watcher, per second", float64(total.frames)/watcherSeconds)
	r.AddFigure("calls of a watcher, per second", float64(total.calls)/watcherSeconds)
	r.AddCost("delivery", total.Growth, total.deliveries)
	return nil
}

func (r messengerRun) livelyRooms() int { return max(r.System.Rooms, 1) }

// measureArrival is the profile arrival.
func (r messengerRun) measureArrival(ctx context.Context) error {
	members := earlyWatchers + r.N
	crowd, err := r.openRooms(ctx, Users(0, members), members, earlyWatchers)
	if err != nil {
		return err
	}

	// The room has a page of history.
	err = ForEach(ctx, earlyWatchers, SetupConcurrency, func(int) error { return crowd.send(ctx, earlyWatchers) })
	if err != nil {
		return err
	}

	openings := make([]time.Duration, r.N)
	total, err := r.measureCrowd(ctx, crowd, earlyWatchers, func() error {
		start := time.Now()
		return ForEach(ctx, r.N, r.N, func(i int) error {
			arrival := start.Add(r.For * time.Duration(i) / time.Duration(r.N))
			if err := Sleep(ctx, time.Until(arrival)); err != nil {
				return err
			}

			w := crowd.watchers[earlyWatchers+i]
			w.IsArriving = true
			err := w.open(ctx, r.messenger)
			openings[i] = time.Since(arrival)
			return err
		})
	})
	if err != nil {
		return err
	}

	r.AddPercentiles("opening of the room", openings)
	r.AddFigure("opening of the room, longest ms", Milliseconds(slices.Max(openings)))
	r.AddFigure("until all are in, s", total.Elapsed.Seconds())
	return nil
}

// measureCrowd runs work while the first watchers of a crowd send, and so do
// the users of other rooms. It fails if any message is lost.
func (r messengerRun) measureCrowd(
	ctx context.Context, crowd *audience, senders int, work func() error,
) (activity, error) {
	count := min(otherUsers, r.N)
	others, err := r.openRooms(ctx, Users(len(crowd.watchers), count), otherRoomSize, count)
	if err != nil {
		return activity{}, err
	}

	stopCrowd := crowd.startSending(ctx, senders, livelyRate*r.livelyRooms())
	stopOthers := others.startSending(ctx, count, livelyRate)
	total, err := crowd.measure(ctx, r.Cluster, work)
	stopCrowd()
	stopOthers()
	if err != nil {
		return total, err
	}

	// A last message shows that the last watcher to arrive is subscribed, too.
	if err := crowd.send(ctx, senders); err != nil {
		return total, err
	}
	if err := errors.Join(crowd.awaitDeliveries(ctx), others.awaitDeliveries(ctx)); err != nil {
		return total, err
	}

	crowd.addFailedCalls(r.Cluster)
	r.AddPercentiles("delivery", crowd.listLatencies(total))
	r.AddPercentiles("message in another room", others.listLatencies(total))
	r.AddFigure("cores", total.Cores())
	return total, nil
}

// measureSmallRooms is the profile rooms.
func (r messengerRun) measureSmallRooms(ctx context.Context) error {
	users, err := r.openRooms(ctx, Users(0, r.N), smallRoomSize, r.N)
	if err != nil {
		return err
	}

	// The first messages can cost much more, because a server may load code
	// or connect to its database.
	err = ForEach(ctx, r.N/2, smallRoomSenders, func(int) error { return users.send(ctx, r.N) })
	if err != nil {
		return err
	}

	stop := users.startSending(ctx, r.N, smallRoomRate)
	paced, err := users.measure(ctx, r.Cluster, func() error { return Sleep(ctx, r.For) })
	stop()
	if err != nil {
		return err
	}

	sends, g, err := r.runCallers(ctx, smallRoomSenders, func(int, int) error { return users.send(ctx, r.N) })
	if err != nil {
		return err
	}
	if err := users.awaitDeliveries(ctx); err != nil {
		return err
	}

	users.addFailedCalls(r.Cluster)
	r.AddPercentiles("delivery", users.listLatencies(paced))
	r.AddFigure("message, per second", float64(len(sends))/g.Elapsed.Seconds())
	r.AddCost("message", g, len(sends))
	return nil
}

// openRooms divides users into rooms of a size, and connects the first ones.
func (r messengerRun) openRooms(ctx context.Context, users []int, size, connected int) (*audience, error) {
	r.ShowProgress("creating rooms for %d users", len(users))
	a, err := newAudience(ctx, r.messenger, users, size)
	if err != nil {
		return nil, err
	}

	r.ShowProgress("connecting %d users", connected)
	return a, a.connect(ctx, connected)
}
