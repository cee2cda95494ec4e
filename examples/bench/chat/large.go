//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/client"
)

// These constants describe the load of the profile large.
const (
	largeUsers   = 20
	largeSenders = 64
	largeReaders = 4
	historyPage  = 50 // messages

	// fillBurst is the number of messages that a room gets at a time. The fill
	// takes less time than with single messages, and yields the same records.
	fillBurst = 25
)

// largeStages are the sizes that the profile large measures, in tenths of
// its final size.
var largeStages = []int{1, 4, 10}

// runLarge is the profile large. Its cluster has lost a follower while a stage
// is filled, which saves a third of the CPU time.
func runLarge(ctx context.Context, c *harness.Cluster) error {
	final := c.N
	stages := largeStages
	if final < minArchive {
		stages = stages[len(stages)-1:]
	}

	a, err := openArchive(ctx, c, largeUsers)
	if err != nil {
		return err
	}
	a.burst = fillBurst

	for _, stage := range stages {
		c.N = final * stage / 10
		for _, step := range []func(context.Context) error{
			a.loseFollower, a.measureFill, a.measureReplacement, a.measureSends, a.measureHistory, a.measureSearches,
		} {
			if err := step(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// loseFollower kills a follower, and removes its data.
func (a *archive) loseFollower(ctx context.Context) error {
	leader, err := a.store.Leader(ctx)
	if err != nil {
		return err
	}
	for _, u := range a.users {
		if err := u.client.Prefer(a.Addrs[leader].Main); err != nil {
			return err
		}
	}

	follower := (leader + 1) % len(a.Addrs)
	a.Kill(follower)
	return os.RemoveAll(a.NodeConfig(follower).Dir())
}

func (a *archive) measureFill(ctx context.Context) error {
	messages := a.N - a.messages
	g, err := a.MeasureGrowth(0, func() error { return a.fill(ctx) })
	if err != nil {
		return err
	}
	a.AddFigure("fill of two nodes, per second", float64(messages)/g.Elapsed.Seconds())
	a.AddCost("fill of two nodes", g, messages)
	return a.awaitIndexing(ctx)
}

// sendAnywhere sends a line to a random room of a user.
func (a *archive) sendAnywhere(ctx context.Context, sender int) error {
	user := sender % len(a.users)
	return a.users[user].Send(ctx, user*a.roomsEach+rand.IntN(a.roomsEach), a.lines[rand.IntN(len(a.lines))])
}

// measureReplacement starts the lost node with an empty directory. The senders
// send until that node serves clients.
func (a *archive) measureReplacement(ctx context.Context) error {
	a.ShowProgress("replacing a node with %d messages", a.N)
	replacing, stop := context.WithCancel(ctx)
	latencies := make([][]time.Duration, largeSenders)
	errs := make([]error, largeSenders)
	var senders sync.WaitGroup
	for i := range largeSenders {
		senders.Go(func() {
			for replacing.Err() == nil && errs[i] == nil {
				start := time.Now()
				errs[i] = a.sendAnywhere(ctx, i)
				latencies[i] = append(latencies[i], time.Since(start))
			}
		})
	}

	start := time.Now()
	err := a.StartMissingNodes(ctx)
	elapsed := time.Since(start)
	stop()
	senders.Wait()
	if err := errors.Join(err, cmp.Or(errs...)); err != nil {
		return err
	}

	all := slices.Concat(latencies...)
	a.AddFigure("replacement of a node, s", elapsed.Seconds())
	a.AddFigure("send during a replacement, per second", float64(len(all))/elapsed.Seconds())
	a.AddPercentiles("send during a replacement", all)
	return awaitVoters(ctx, a.Cluster)
}

// awaitVoters waits until the new nodes vote, and no lost node is a server.
func awaitVoters(ctx context.Context, c *harness.Cluster) (err error) {
	c.ShowProgress("waiting until all nodes vote")
	operator, err := dialAdmin(ctx, c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, operator.Close()) }()

	return harness.Retry(ctx, time.Minute, func(ctx context.Context) error {
		status, err := operator.Status(ctx)
		if err == nil && (status.FailuresTolerated < len(c.Addrs)/2 || len(status.Servers) != len(c.Addrs)) {
			return errors.New("a new node does not vote")
		}
		return err
	})
}

func (a *archive) measureSends(ctx context.Context) error {
	if err := a.awaitIndexing(ctx); err != nil {
		return err
	}
	return a.MeasureCalls(ctx, "send", largeSenders, func(sender, _ int) error { return a.sendAnywhere(ctx, sender) })
}

// measureHistory reads pages at random positions in random rooms. Then the
// caches are as full as they get, so it also reports the memory.
func (a *archive) measureHistory(ctx context.Context) error {
	if err := a.awaitIndexing(ctx); err != nil {
		return err
	}

	messagesOfRoom := a.N / (len(a.users) * a.roomsEach)
	err := a.MeasureCalls(ctx, "page of history", largeReaders, func(int, int) error {
		room := rand.IntN(len(a.users) * a.roomsEach)
		u := a.users[room/a.roomsEach]
		query := client.Query{
			Limit:  historyPage,
			Before: uint64(historyPage + 1 + rand.IntN(max(messagesOfRoom-historyPage, 1))),
		}
		for _, err := range u.client.History(ctx, client.ToRoom(u.roomIDs[room]), query) {
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return a.AddSizes()
}
