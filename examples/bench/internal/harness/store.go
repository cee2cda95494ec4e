//go:build unix

package harness

import (
	"context"
	"errors"
	"time"
)

// Store is the client side of a system that replicates messages in rooms, and
// delivers them to subscribers. The profiles in this file measure a Store.
type Store interface {
	// Leader waits until the cluster has a leader, and returns its index.
	Leader(ctx context.Context) (int, error)

	// Connect returns a new client of the node with an index, or of [AnyNode].
	// The client may use the given rooms. Clients that name the same room
	// share it.
	Connect(ctx context.Context, node int, rooms []int) (Client, error)
}

// AnyNode selects a client that survives the loss of nodes. Its Send retries
// the message, at other nodes if necessary, until the cluster confirms it.
const AnyNode = -1

// AttemptTimeout limits each attempt of a client of [AnyNode], if the system's
// own client does not retry calls. The failover of such a system seems slower
// by at most this time.
const AttemptTimeout = 150 * time.Millisecond

// Client is a connection to a [Store]. It is safe for concurrent use.
type Client interface {
	// Send returns when the system has confirmed the message.
	Send(ctx context.Context, room int, text string) error

	// Subscribe calls onMessage for each message that is sent to the room after
	// Subscribe has returned, until the client is closed.
	Subscribe(ctx context.Context, room int, onMessage func(text string)) error

	Close() error
}

const (
	// sendingClients is the number of clients that all senders share.
	sendingClients = 4

	// sendRooms and loadRooms are the numbers of rooms in the profiles send and
	// load. Both are multiples of sendingClients.
	sendRooms, loadRooms = 100, 1000

	// sendsBeforeFailover is the number of messages before each failover, so
	// that the leader does not fail in an idle cluster.
	sendsBeforeFailover = 50
)

// firstRoom is the argument of [Store.Connect] in profiles with a single room.
var firstRoom = []int{0}

// storeRun is the state of a profile that measures a Store. Its clients stay
// open until the process ends.
type storeRun struct {
	*Cluster
	store  Store
	leader int // at the start
}

// withStore turns a method of storeRun into the function of a [Profile].
func withStore(run func(storeRun, context.Context) error) func(context.Context, *Cluster) error {
	return func(ctx context.Context, c *Cluster) error {
		c.ShowProgress("connecting")
		store, err := c.driver.OpenStore(ctx, c)
		if err != nil {
			return err
		}
		leader, err := store.Leader(ctx)
		if err != nil {
			return err
		}
		return run(storeRun{c, store, leader}, ctx)
	}
}

// connectSenders connects sendingClients clients to the nodes in turn. Room r
// belongs to the client r % sendingClients.
func (r storeRun) connectSenders(ctx context.Context, rooms int, nodes ...int) (clients []Client, err error) {
	for i := range sendingClients {
		var own []int
		for room := i; room < rooms; room += sendingClients {
			own = append(own, room)
		}
		client, err := r.store.Connect(ctx, nodes[i%len(nodes)], own)
		if err != nil {
			return nil, err
		}
		clients = append(clients, client)
	}
	return clients, nil
}

func (r storeRun) sendAtLeader(ctx context.Context) error { return r.measureSends(ctx, r.leader) }

func (r storeRun) sendAtFollowers(ctx context.Context) error {
	return r.measureSends(ctx, (r.leader+1)%r.System.Nodes, (r.leader+2)%r.System.Nodes)
}

func (r storeRun) measureSends(ctx context.Context, nodes ...int) error {
	clients, err := r.connectSenders(ctx, sendRooms, nodes...)
	if err != nil {
		return err
	}
	return r.MeasureCalls(ctx, "send", r.N, func(sender, i int) error {
		// Each sender keeps its client, and uses all rooms of that client.
		client := sender % sendingClients
		room := ((sender*31+i)*sendingClients + client) % sendRooms
		return clients[client].Send(ctx, room, NewText())
	})
}

func (r storeRun) measureFailovers(ctx context.Context) error {
	if err := r.measureOutages(ctx, "kill -9", r.killLeader); err != nil {
		return err
	}
	return r.measureOutages(ctx, "SIGSTOP", r.freezeLeader)
}

// measureOutages calls failLeader n times, and adds the figures of this fault.
func (r storeRun) measureOutages(
	ctx context.Context, fault string, failLeader func(context.Context) (time.Duration, error),
) error {
	var outages []time.Duration
	for round := range r.N {
		r.ShowProgress("%s, failover %d of %d", fault, round+1, r.N)
		if err := r.StartMissingNodes(ctx); err != nil {
			return err
		}
		if err := Sleep(ctx, r.Warm); err != nil { // the former leader catches up
			return err
		}

		outage, err := failLeader(ctx)
		if err != nil {
			return err
		}
		outages = append(outages, outage)
	}

	r.AddFigure(fault+" to the next receipt, median ms", Milliseconds(percentile(outages, 50)))
	r.AddFigure(fault+" to the next receipt, maximum ms", Milliseconds(percentile(outages, 100)))
	return nil
}

// KillLeader runs one round of the profile failover, and returns the time from
// the end of the leader to the next receipt.
func (c *Cluster) KillLeader(ctx context.Context, store Store) (time.Duration, error) {
	return storeRun{Cluster: c, store: store}.killLeader(ctx)
}

// killLeader returns the time from the end of the leader to the next receipt.
func (r storeRun) killLeader(ctx context.Context) (outage time.Duration, err error) {
	client, err := r.store.Connect(ctx, AnyNode, firstRoom)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()

	send := func(int) error { return client.Send(ctx, 0, NewText()) }
	if err := ForEach(ctx, sendsBeforeFailover, 1, send); err != nil {
		return 0, err
	}

	leader, err := r.store.Leader(ctx)
	if err != nil {
		return 0, err
	}
	start := time.Now()
	r.Kill(leader)
	err = send(0)
	return time.Since(start), err
}

// freezeLeader returns the time from the freeze of the leader to the next
// receipt, and then kills that leader. The client uses a follower, so that the
// result does not depend on how fast it detects a frozen node.
func (r storeRun) freezeLeader(ctx context.Context) (outage time.Duration, err error) {
	leader, err := r.store.Leader(ctx)
	if err != nil {
		return 0, err
	}
	client, err := r.store.Connect(ctx, (leader+1)%len(r.Addrs), firstRoom)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()

	send := func(ctx context.Context) error { return client.Send(ctx, 0, NewText()) }
	if err := ForEach(ctx, sendsBeforeFailover, 1, func(int) error { return Retry(ctx, 2*time.Second, send) }); err != nil {
		return 0, err
	}

	defer r.Kill(leader)
	start := time.Now()
	if err := r.freeze(leader); err != nil {
		return 0, err
	}
	err = Retry(ctx, AttemptTimeout, send)
	return time.Since(start), err
}

func (r storeRun) measureLoad(ctx context.Context) error {
	if err := r.fillRooms(ctx); err != nil {
		return err
	}
	r.ShowProgress("waiting %v for background work, such as compactions", r.For)
	if err := Sleep(ctx, r.For); err != nil {
		return err
	}
	if err := r.AddSizes(); err != nil {
		return err
	}

	r.ShowProgress("restarting all nodes")
	client, err := r.store.Connect(ctx, AnyNode, firstRoom)
	if err != nil {
		return err
	}
	r.KillAll()
	start := time.Now()
	if err := r.launchMissingNodes(); err != nil {
		return err
	}
	if err := client.Send(ctx, 0, NewText()); err != nil {
		return err
	}
	r.AddFigure("kill -9 of all nodes to the next receipt, ms", Milliseconds(time.Since(start)))
	return nil
}

// fillRooms sends N messages to the rooms round-robin.
func (r storeRun) fillRooms(ctx context.Context) error {
	clients, err := r.connectSenders(ctx, loadRooms, r.leader)
	if err != nil {
		return err
	}

	sendNumber := func(i int) error {
		if i%10_000 == 0 {
			r.ShowProgress("%d of %d messages", i, r.N)
		}
		send := func(ctx context.Context) error {
			return clients[i%sendingClients].Send(ctx, i%loadRooms, RandomText(messageBytes))
		}
		if send(ctx) == nil { // the timers of Retry would slow down each send
			return nil
		}
		return Retry(ctx, time.Minute, send)
	}

	g, err := r.MeasureGrowth(0, func() error { return ForEach(ctx, r.N, r.driver.FillConcurrency, sendNumber) })
	if err != nil {
		return err
	}
	r.AddFigure("send, per second", float64(r.N)/g.Elapsed.Seconds())
	r.AddCost("send", g, r.N)
	return nil
}
