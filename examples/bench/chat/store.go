//go:build unix

package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// store is a [harness.Store] that uses the Go client.
type store struct {
	cluster *harness.Cluster
	addrs   []string

	// statusClients has a client for each node, which asks only that node.
	statusClients []*client.Client

	mu      sync.Mutex // guards the following fields
	users   int        // number of accounts
	created map[int]bool
}

func openStore(ctx context.Context, c *harness.Cluster) (harness.Store, error) {
	return newStore(ctx, c)
}

func newStore(ctx context.Context, c *harness.Cluster) (*store, error) {
	s := &store{cluster: c, addrs: grpcAddrs(c.Addrs), created: map[int]bool{}}
	for _, addr := range s.addrs {
		statusClient, err := client.Dial(ctx, []string{addr}, client.WithoutDiscovery())
		if err != nil {
			return nil, err
		}
		s.statusClients = append(s.statusClients, statusClient)
	}
	return s, nil
}

// Leader believes the node with the highest term if several claim to lead.
func (s *store) Leader(ctx context.Context) (leader int, err error) {
	err = harness.Retry(ctx, 5*time.Second, func(ctx context.Context) error {
		var term uint64
		for i, c := range s.statusClients {
			if s.cluster.IsDown(i) { // its client would use up the time
				continue
			}
			if status, err := c.Status(ctx); err == nil && status.Role == "leader" && status.Term > term {
				leader = i
				term = status.Term
			}
		}
		if term == 0 {
			return errors.New("no node is the leader")
		}
		return nil
	})
	return leader, err
}

func (s *store) Connect(ctx context.Context, node int, rooms []int) (harness.Client, error) {
	return s.newUser(ctx, node, rooms)
}

// newUser creates an account that is a member of the rooms. Its client prefers
// the given node, and uses the other nodes if that node fails.
func (s *store) newUser(ctx context.Context, node int, rooms []int) (u *user, err error) {
	if node == harness.AnyNode {
		// In a failover, a client of the leader has the most to do.
		if node, err = s.Leader(ctx); err != nil {
			return nil, err
		}
	}

	s.mu.Lock()
	u = &user{name: harness.UserName(s.users), roomIDs: map[int]string{}}
	s.users++
	s.mu.Unlock()

	if u.client, err = client.Dial(ctx, s.addrs, client.WithToken(u.name), client.WithTrustedNetwork()); err != nil {
		return nil, err
	}
	if err := u.client.Prefer(s.addrs[node]); err != nil {
		return nil, err
	}

	return u, harness.ForEach(ctx, len(rooms), harness.SetupConcurrency, func(i int) error {
		return s.enterRoom(ctx, u, rooms[i])
	})
}

// enterRoom creates a room for its first user, and joins it for later users.
func (s *store) enterRoom(ctx context.Context, u *user, number int) (err error) {
	s.mu.Lock()
	exists := s.created[number]
	s.created[number] = true
	s.mu.Unlock()

	var room client.Room
	name := roomName(number)
	if exists {
		room, err = u.client.JoinRoom(ctx, name)
	} else {
		room, err = u.client.CreateRoom(ctx, name)
	}

	s.mu.Lock()
	u.roomIDs[number] = room.ID
	s.mu.Unlock()
	return err
}

// user is a [harness.Client] with an account of its own.
type user struct {
	name    string
	client  *client.Client
	roomIDs map[int]string // constant after newUser
}

func (u *user) Send(ctx context.Context, room int, text string) error {
	_, err := u.client.Send(ctx, client.ToRoom(u.roomIDs[room]), client.Draft{Text: text})
	return err
}

// Subscribe ignores the room, because a subscription of chat has the events of
// all rooms of its user.
func (u *user) Subscribe(ctx context.Context, _ int, onMessage func(text string)) error {
	subscription, err := u.client.Subscribe(ctx, client.SubscribeOptions{})
	if err != nil {
		return err
	}
	go func() { // ends when the client is closed
		for event, err := range subscription.All(ctx) {
			if err == nil && event.Kind == client.MessageSent {
				onMessage(event.Message.Text)
			}
		}
	}()
	return nil
}

func (u *user) Close() error { return u.client.Close() }

func dialAdmin(ctx context.Context, c *harness.Cluster) (*admin.Client, error) {
	return admin.Dial(ctx, admin.Options{Addresses: grpcAddrs(c.Addrs), ClusterSecret: []byte(c.Secret)})
}
