//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

const (
	// minProduct is the number of users that fills a page of each list.
	minProduct = 2 * listPage

	// maxRepetitions keeps the measured sends from doubling a small product.
	maxRepetitions = 100

	// checkTimeout limits a checkedCall with all its requests.
	checkTimeout = 2 * time.Minute

	// maxRests limits the wait for background work, in multiples of -warm.
	maxRests = 25
)

// product is the state of the profile product. Its clients stay open until the
// process ends.
type product struct {
	*harness.Cluster
	store     *store
	operator  *admin.Client
	community string // ID of the room

	member, seller *client.Client // see connect
	requests       requestCounter
}

// runProduct is the profile product. Its fill takes long, so a measurement that
// fails does not stop the others.
func runProduct(ctx context.Context, c *harness.Cluster) (errs error) {
	p, err := openProduct(ctx, c)
	if err != nil {
		return err
	}

	for _, step := range []func(context.Context) error{
		p.awaitRest, p.measureEverydayCalls, p.measureNewestMatch, p.measureSizes,
		p.measureRestart, p.measureFailover, p.measureReplacement,
		p.awaitRest, p.measureErasure,
	} {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		errs = errors.Join(errs, step(ctx))
	}
	return errs
}

func openProduct(ctx context.Context, c *harness.Cluster) (p *product, err error) {
	if c.N < minProduct {
		return nil, fmt.Errorf("the product needs a -n of at least %d", minProduct)
	}
	if err := installProduct(ctx, c, "product", (*filler).fill); err != nil {
		return nil, err
	}

	p = &product{Cluster: c}
	if p.store, err = newStore(ctx, c); err != nil {
		return nil, err
	}
	if p.operator, err = dialAdmin(ctx, c); err != nil {
		return nil, err
	}
	community, err := p.operator.RoomByKey(ctx, communityKey)
	if err != nil {
		return nil, err
	}
	p.community = community.ID
	return p, p.connectToFollower(ctx)
}

func (p *product) connectToFollower(ctx context.Context) error {
	leader, err := p.store.Leader(ctx)
	if err != nil {
		return err
	}
	return p.connect(ctx, (leader+1)%len(p.Addrs))
}

// connect gives the member and the seller new clients that use only one node.
func (p *product) connect(ctx context.Context, node int) error {
	dial := func(user string) (*client.Client, error) {
		return client.Dial(ctx, []string{p.Addrs[node].Main}, client.WithoutDiscovery(),
			client.WithToken(user), client.WithPerRPCCredentials(&p.requests))
	}

	member, err := dial(harness.UserName(1))
	if err != nil {
		return err
	}
	seller, err := dial(sellerID)
	if err != nil {
		return err
	}
	p.member = member
	p.seller = seller
	return nil
}

// awaitRest waits for the end of indexing and compactions, whose CPU time would
// count as that of the calls.
func (p *product) awaitRest(ctx context.Context) error {
	limit := maxRests * p.Warm
	hasRested, err := p.AwaitLongRest(ctx, p.Warm, limit)
	if err == nil && !hasRested {
		p.PrintLine("the nodes are still busy after %v, so the next figures include background work", limit)
	}
	return err
}

func (p *product) measureEverydayCalls(ctx context.Context) (errs error) {
	for _, call := range p.everydayCalls() {
		p.ShowProgress("%s", call.name)
		err := call.run(ctx) // warms up
		if err == nil {
			err = p.measureCall(ctx, call, maxRepetitions)
		}
		errs = errors.Join(errs, err)
	}
	return errs
}

// measureCall repeats a call up to limit times or until -for has passed, and
// reports the means.
func (p *product) measureCall(ctx context.Context, call checkedCall, limit int) error {
	var count int
	var elapsed time.Duration
	p.requests.Store(0)
	g, err := p.MeasureGrowth(0, func() error {
		for start := time.Now(); count < limit && elapsed <= p.For; count++ {
			if err := call.run(ctx); err != nil {
				return err
			}
			elapsed = time.Since(start)
		}
		return nil
	})
	if err != nil {
		return err
	}

	if requests := p.requests.Load(); requests > 0 { // sends use an open stream
		p.AddFigure(call.name+", requests", float64(requests)/float64(count))
	}
	p.AddFigure(call.name+", ms", harness.Milliseconds(elapsed)/float64(count))
	p.AddCost(call.name, g, count)
	return nil
}

// measureNewestMatch lets a buyer send to an old order, and reports the place
// of that message in the seller's search.
func (p *product) measureNewestMatch(ctx context.Context) error {
	p.ShowProgress("searching for the newest match")
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	buyer := p.N / 4
	draft := client.Draft{Text: orderWord + " today"}
	if _, err := p.operator.PostAs(ctx, harness.UserName(buyer), client.ToKey(orderKey(buyer)), draft); err != nil {
		return err
	}

	place := 0
	ctx = client.WithConsistency(ctx, client.Linearizable)
	for m, err := range p.seller.Search(ctx, orderWord, client.SearchQuery{}) {
		if err != nil {
			return fmt.Errorf("search for the newest match after %d results: %w", place, err)
		}
		place++
		if m.Text == draft.Text {
			p.AddFigure("seller: place of the newest match", float64(place))
			return nil
		}
	}
	return errors.New("the seller's search lacks the newest match")
}

// measureSizes reports the memory and the disk space of each node, after that
// node has searched for a name and for a word.
func (p *product) measureSizes(ctx context.Context) (errs error) {
	for i := range p.Addrs {
		errs = errors.Join(errs, p.checkNode(ctx, i))
	}

	sample, err := p.TakeSample(0)
	if err != nil {
		return errors.Join(errs, err)
	}
	for i, usage := range sample.Nodes {
		p.AddFigure("memory of "+harness.NodeName(i)+", MiB", usage.ResidentMiB)
	}
	for i := range sample.Nodes {
		p.AddFigure("disk of "+harness.NodeName(i)+", MiB", harness.DiskMiB(p.NodeConfig(i).Dir()))
	}
	return errs
}

// checkNode connects to a node, and checks that it finds a name and a word.
func (p *product) checkNode(ctx context.Context, node int) error {
	name := harness.NodeName(node)
	p.ShowProgress("checking %s", name)
	if err := p.connect(ctx, node); err != nil {
		return err
	}
	return errors.Join(
		checkedCall{"complete a mention at " + name, p.completeMention}.run(ctx),
		checkedCall{"search for a rare word at " + name, p.searchRareWord}.run(ctx),
	)
}

// measureRestart also measures the first search for a name, for which a node
// has nothing in its memory.
func (p *product) measureRestart(ctx context.Context) error {
	if err := restartNodes(ctx, p.Cluster); err != nil {
		return err
	}
	if err := p.awaitRest(ctx); err != nil {
		return err
	}
	if err := p.connectToFollower(ctx); err != nil {
		return err
	}
	return p.measureCall(ctx, checkedCall{"complete the first mention after a restart", p.completeMention}, 1)
}

// measureFailover kills the leader, which stays down.
func (p *product) measureFailover(ctx context.Context) error {
	p.ShowProgress("killing the leader")
	outage, err := p.KillLeader(ctx, p.store)
	if err != nil {
		return fmt.Errorf("fail over: %w", err)
	}
	p.AddFigure("kill -9 of the leader to the next receipt, ms", harness.Milliseconds(outage))
	return nil
}

// measureReplacement starts the node that is down with an empty directory, and
// reports the time until it serves clients.
func (p *product) measureReplacement(ctx context.Context) error {
	p.ShowProgress("replacing a node")
	lost := 0
	for i := range p.Addrs {
		if p.IsDown(i) {
			lost = i
		}
	}
	p.Kill(lost) // in case the failover has not got that far
	if err := os.RemoveAll(p.NodeConfig(lost).Dir()); err != nil {
		return err
	}

	start := time.Now()
	if err := p.StartMissingNodes(ctx); err != nil {
		return err
	}
	p.AddFigure("replacement of a node, s", time.Since(start).Seconds())

	if err := awaitVoters(ctx, p.Cluster); err != nil {
		return err
	}
	return p.checkNode(ctx, lost)
}

// measureErasure erases an old member who has just sent a message, and reports
// the time until another member sees that message as deleted. The cleanup of
// older messages goes on, so no measurement should follow.
func (p *product) measureErasure(ctx context.Context) error {
	p.ShowProgress("erasing a member")
	spammer := harness.UserName(2)
	spam, err := p.operator.PostAs(ctx, spammer, client.ToRoom(p.community), client.Draft{Text: "spam"})
	if err != nil {
		return err
	}

	start := time.Now()
	if _, err := p.operator.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: spammer, Erase: true}); err != nil {
		return err
	}
	err = harness.Retry(ctx, checkTimeout, func(ctx context.Context) error {
		messages, err := p.member.Messages(ctx, p.community, spam.Seq)
		if err == nil && (len(messages) != 1 || messages[0].DeleteTime.IsZero()) {
			return errors.New("the newest message is not deleted")
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("erase a member: %w", err)
	}
	p.AddFigure("erasure until the newest message is gone, s", time.Since(start).Seconds())
	return nil
}
