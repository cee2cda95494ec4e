//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

// Shares of the messages of mixed in percent, and the sizes of the rooms.
const (
	directPercent    = 80
	smallRoomPercent = 15 // the remaining messages go to the big rooms
	smallRoomSize    = 50
	bigRoomCount     = 5
	bigRoomSize      = 5000
	// directPeers is the number of users to whom one user sends direct
	// messages.
	directPeers = 500
	// zipfExponent is the exponent of Zipf's law, by which a few rooms and
	// users get most of the messages.
	zipfExponent = 1.1
)

// population contains the accounts and rooms of mixed.
type population struct {
	accounts   []string
	active     []*user    // clients of the first accounts, which send and subscribe
	smallRooms [][]string // by active user
	bigRooms   []string   // all active users are members
}

// mixed runs p.N senders, which share p.Clients users, in a cluster of p.Users
// accounts. All these users subscribe to their events.
func mixed(ctx context.Context, c *cluster, p params) (r result, err error) {
	c.showProgress("mixed: creating %d accounts", p.Users)
	all, err := c.createPopulation(ctx, p)
	defer func() { err = errors.Join(err, closeAll(all.active)) }()
	if err != nil {
		return result{}, err
	}
	var mu sync.Mutex
	var delivered []time.Duration
	from := time.Now().Add(p.Warm)
	for _, u := range all.active {
		stop, err := handleEvents(ctx, u, func(e client.Event) {
			age, ok := messageAge(e.Message.Text)
			if !ok || time.Now().Before(from) {
				return
			}
			mu.Lock()
			delivered = append(delivered, age)
			mu.Unlock()
		})
		if err != nil {
			return result{}, err
		}
		defer stop()
	}
	senders := make([]*targetChooser, p.N)
	for i := range senders {
		senders[i] = newTargetChooser(all, i)
	}
	c.showProgress("mixed: %d senders", p.N)
	r, err = runCallers(ctx, p, func(sender, _ int) error {
		s := senders[sender]
		_, err := s.senderUser().Send(ctx, s.nextTarget(), client.Draft{Text: newMessageText(p.Size)})
		return err
	})
	mu.Lock()
	defer mu.Unlock()
	d := summarize(delivered, p.For)
	r.Extra["deliveries_per_s"], r.Extra["deliver_p50_us"], r.Extra["deliver_p99_us"] = d.Ops, d.P50, d.P99
	return r, err
}

// targetChooser chooses the targets of one sender's messages. The sequence is
// the same in each run.
type targetChooser struct {
	population
	sender                                  int
	rng                                     *rand.Rand
	peerIndex, smallRoomIndex, bigRoomIndex *rand.Zipf
}

func newTargetChooser(all population, sender int) *targetChooser {
	s := &targetChooser{population: all, sender: sender % len(all.active), rng: rand.New(rand.NewPCG(uint64(sender), 1))}
	upTo := func(n int) *rand.Zipf { return rand.NewZipf(s.rng, zipfExponent, 1, uint64(n-1)) }
	s.peerIndex, s.smallRoomIndex, s.bigRoomIndex = upTo(min(directPeers, len(all.accounts)-1)), upTo(len(all.smallRooms[s.sender])), upTo(len(all.bigRooms))
	return s
}

func (s *targetChooser) senderUser() *user { return s.active[s.sender] }

func (s *targetChooser) nextTarget() client.Target {
	switch n := s.rng.IntN(100); {
	case n < directPercent: // an account after the sender's own
		return client.ToUser(s.accounts[(s.sender+1+int(s.peerIndex.Uint64()))%len(s.accounts)])
	case n < directPercent+smallRoomPercent:
		return client.ToRoom(s.population.smallRooms[s.sender][s.smallRoomIndex.Uint64()])
	default:
		return client.ToRoom(s.bigRooms[s.bigRoomIndex.Uint64()])
	}
}

// createPopulation creates accounts and rooms.
func (c *cluster) createPopulation(ctx context.Context, p params) (all population, err error) {
	c.createdUsers++
	for i := range p.Users {
		all.accounts = append(all.accounts, fmt.Sprintf("%s-%d-one-%d", c.namePrefix, c.createdUsers, i))
	}
	for i := range p.Clients {
		addr, err := c.addrFor(ctx, p.At, i)
		if err != nil {
			return all, err
		}
		u, err := c.createNamedUser(ctx, all.accounts[i], addr)
		if err != nil {
			return all, err
		}
		all.active = append(all.active, u)
	}
	addr, err := c.addrFor(ctx, "leader", 0)
	if err != nil {
		return all, err
	}
	crowd, err := c.dialAsAnyUser(ctx, addr)
	if err != nil {
		return all, err
	}
	defer func() { err = errors.Join(err, crowd.Close()) }()
	err = runConcurrently(ctx, len(all.accounts), func(ctx context.Context, i int) error {
		// the first call of a user creates the account
		return firstError(crowd.Rooms(withUser(ctx, all.accounts[i])))
	})
	if err != nil {
		return all, err
	}
	return all, all.createRooms(ctx, c, crowd, p.Rooms)
}

// firstError returns the error of the first element of a sequence.
func firstError[T any](seq func(yield func(T, error) bool)) (err error) {
	for _, err := range seq {
		return err
	}
	return nil
}

// createRooms creates small rooms, each with one active user or more, and big
// rooms with all active users.
func (all *population) createRooms(ctx context.Context, c *cluster, crowd *client.Client, small int) error {
	all.smallRooms = make([][]string, len(all.active))
	for i := range small {
		var members []int
		for k := range min(smallRoomSize, len(all.accounts)) {
			members = append(members, (i+k*len(all.accounts)/min(smallRoomSize, len(all.accounts)))%len(all.accounts))
		}
		owner := i % len(all.active)
		if !slices.Contains(members, owner) {
			members[0] = owner
		}
		id, err := all.createRoom(ctx, crowd, fmt.Sprintf("%s-small-%d", all.accounts[0], i), members)
		if err != nil {
			return err
		}
		for _, m := range members {
			if m < len(all.active) {
				all.smallRooms[m] = append(all.smallRooms[m], id)
			}
		}
		c.showProgress("mixed: creating room %d of %d with %d members", i+1, small, len(members))
	}
	var everybody []int
	for i := range min(bigRoomSize, len(all.accounts)) {
		everybody = append(everybody, i)
	}
	for i := range bigRoomCount {
		c.showProgress("mixed: creating room %d of %d with %d members", i+1, bigRoomCount, len(everybody))
		id, err := all.createRoom(ctx, crowd, fmt.Sprintf("%s-big-%d", all.accounts[0], i), everybody)
		if err != nil {
			return err
		}
		all.bigRooms = append(all.bigRooms, id)
	}
	return nil
}

// createRoom creates a room as its first member, and joins it as each of the
// others.
func (all *population) createRoom(ctx context.Context, crowd *client.Client, name string, members []int) (string, error) {
	r, err := crowd.CreateRoom(withUser(ctx, all.accounts[members[0]]), name)
	if err != nil {
		return "", err
	}
	return r.ID, runConcurrently(ctx, len(members)-1, func(ctx context.Context, i int) error {
		_, err := crowd.JoinRoom(withUser(ctx, all.accounts[members[i+1]]), name)
		return err
	})
}
