// Package demo contains the demo and the smoke test of examples/standalone.
package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/ctl"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

const (
	// repairDelay is the time until a killed node is restarted and a paused
	// node is resumed.
	repairDelay = 4 * time.Second
	// statusInterval is the time between two status requests to a node.
	statusInterval = 200 * time.Millisecond
	// clusterStatusInterval is the time between two status requests to the
	// cluster.
	clusterStatusInterval = time.Second
	// maxEvents is the number of events that are kept for the screen.
	maxEvents = 100
	// guestName is the user who chats in the terminal of the demo.
	guestName = "guest"
)

// Options are the options of the demo.
type Options struct {
	// Nodes is the number of nodes at the start, from 1 to [MaxNodes].
	Nodes int

	// Port is the preferred port of the first node, and the page prefers the
	// port before it. Zero means 8001.
	Port int

	// DataDir keeps the data of the nodes for the next start. If it is empty,
	// the demo uses a temporary directory, and deletes it at the end.
	DataDir string

	// JSON prints each event as a JSON object instead of a line of text.
	JSON bool
}

// demo runs a cluster on this machine, injects faults and reports their effect.
// Its fields belong to the goroutine of Run, except for those behind mu.
type demo struct {
	cluster       *localCluster
	page          *demoPage
	display       *display
	verifier      *verifier
	onEvent       func(event, counts) // prints an event
	clientCommand string              // starts the chat client
	started       time.Time
	readyAfter    time.Duration
	running       bool
	goroutines    sync.WaitGroup
	events        []event
	leader        *nodeProcess
	faults        int
	failure       string    // the last leader failure, such as "server1 was killed"
	newLeader     string    // ID of the leader after it
	faultTime     time.Time // time of the last leader failure
	recovered     bool      // a write was acknowledged after the last leader failure
	downSince     map[*nodeProcess]time.Time
	pausedSince   map[*nodeProcess]time.Time
	startingSince map[*nodeProcess]time.Time // nodes that are not ready yet

	voters, standbys int // as last reported

	mu            sync.Mutex // guards the fields below
	statuses      map[*nodeProcess]polledStatus
	clusterStatus cluster.Status // from the leader; empty before the first answer
	lastView      view           // for the web page
}

// polledStatus is the result of the last status request to a node.
type polledStatus struct {
	client.ClusterStatus
	answered bool
}

// event is a change of the cluster, or an answer to a key.
type event struct {
	time       time.Time
	kind, node string
	text       string
	warning    bool
	outage     time.Duration // for kind "leader": time without acknowledged writes
}

// Run runs the demo until the user presses q or ctx ends.
func Run(ctx context.Context, o Options, in io.Reader, out io.Writer) (err error) {
	d := &demo{
		clientCommand: ctl.ShellCommand(os.Args[0]) + " client",
		started:       time.Now(), recovered: true, statuses: map[*nodeProcess]polledStatus{},
		downSince: map[*nodeProcess]time.Time{}, pausedSince: map[*nodeProcess]time.Time{}, startingSince: map[*nodeProcess]time.Time{},
	}
	if d.display, err = openDisplay(ctx, d, o, in, out); err != nil {
		return err
	}
	defer d.display.close()
	port := cmp.Or(o.Port, firstPort)
	if d.page, err = listenDemoPage(d, port-1); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.page.close()) }()
	if d.cluster, err = startCluster(ctx, port, o.Nodes, o.DataDir, d.page.origins()); err != nil {
		return ignoreInterrupt(ctx, err)
	}
	defer func() { err = errors.Join(err, d.cluster.close()) }()
	if d.verifier, err = startVerifier(ctx, d.cluster.addrs()); err != nil {
		return ignoreInterrupt(ctx, err)
	}
	defer d.verifier.close()
	echo, err := startBot(ctx, d.cluster.addrs())
	if err != nil {
		return ignoreInterrupt(ctx, err)
	}
	defer echo.close()
	if d.leader, err = d.cluster.waitForLeader(ctx); err != nil {
		return ignoreInterrupt(ctx, err)
	}
	pollCtx, cancel := context.WithCancel(ctx)
	defer d.goroutines.Wait()
	defer cancel()
	for _, n := range d.cluster.nodes {
		d.updateStatus(pollCtx, n)
		d.goroutines.Go(func() { d.pollStatus(pollCtx, n) })
	}
	d.updateClusterStatus(pollCtx)
	d.updateView() // the page needs the addresses of the nodes
	if err := d.page.serve(ctx); err != nil {
		return ignoreInterrupt(ctx, err)
	}
	d.goroutines.Go(func() {
		for sleep(pollCtx, clusterStatusInterval) == nil {
			d.updateClusterStatus(pollCtx)
		}
	})
	d.readyAfter = time.Since(d.started)
	d.reportStart()
	d.running = true
	d.handleKeys(pollCtx)
	return d.finish()
}

// ignoreInterrupt returns err, or nil if ctx has ended: then the user has
// stopped the program.
func ignoreInterrupt(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// report adds an event with a text to the screen and prints it.
func (d *demo) report(e event, format string, args ...any) {
	e.time, e.text = time.Now(), fmt.Sprintf(format, args...)
	if d.running { // the screen shows earlier events elsewhere
		d.events = append(d.events[max(len(d.events)-maxEvents, 0):], e)
	}
	var c counts
	if d.verifier != nil {
		c = d.verifier.currentCounts()
	}
	d.onEvent(e, c)
}

func (d *demo) reportStart() {
	d.report(event{kind: "page"}, "open in a browser: %s", d.page.url())
	d.report(event{kind: "ready"}, "%d nodes are ready after %.1f s", len(d.cluster.nodes), d.readyAfter.Seconds())
	for _, n := range d.cluster.nodes {
		d.report(event{kind: "node", node: n.id}, "%s  %s  pid %d", n.id, n.addr, n.pid())
	}
	if d.cluster.nodes[0].addr != fmt.Sprintf("127.0.0.1:%d", firstPort) {
		d.report(event{kind: "ports"}, "ports from %d are in use, so the nodes use other ports", firstPort)
	}
	retention := "deleted at the end"
	if d.cluster.keepData {
		retention = "kept for the next start"
	}
	d.report(event{kind: "data"}, "data and logs: %s (%s)", d.cluster.dir, retention)
	d.report(event{kind: "chat"}, "chat in other terminals (the user %s answers): %s --servers %s", botName, d.clientCommand, d.cluster.nodes[0].addr)
}

// finish reports the message counts. It returns an error if messages were lost
// or duplicated. It resumes paused nodes first: a subscription to a paused node
// takes longer to switch to another node than the verifier waits for messages,
// which would then count as lost.
func (d *demo) finish() error {
	for n := range d.pausedSince {
		_ = n.resume() // fails if the process has exited
	}
	c := d.verifier.finish()
	d.report(event{kind: "end"}, "stopping: %v", c)
	if c.Lost+c.Duplicated > 0 {
		return fmt.Errorf("%d messages were lost and %d duplicated; the logs are in %s", c.Lost, c.Duplicated, d.cluster.dir)
	}
	return nil
}

// String returns the counts as text for people.
func (c counts) String() string {
	return fmt.Sprintf("%d sent, %d acknowledged, %d delivered, %d lost, %d duplicated", c.Sent, c.Acknowledged, c.Delivered, c.Lost, c.Duplicated)
}

// pollStatus updates the status of a node until ctx ends.
func (d *demo) pollStatus(ctx context.Context, n *nodeProcess) {
	for sleep(ctx, statusInterval) == nil {
		d.updateStatus(ctx, n)
	}
}

func (d *demo) updateStatus(ctx context.Context, n *nodeProcess) {
	s, err := n.requestStatus(ctx)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.statuses[n] = polledStatus{s, err == nil}
}

// updateClusterStatus asks the nodes that answer for the status of the cluster.
func (d *demo) updateClusterStatus(ctx context.Context) {
	var addrs []string
	for n, s := range d.latestStatuses() {
		if s.answered {
			addrs = append(addrs, n.addr)
		}
	}
	s, err := d.cluster.requestStatus(ctx, addrs)
	if err != nil {
		return // an election, or no node answers
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clusterStatus = s
}

func (d *demo) latestClusterStatus() cluster.Status {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.clusterStatus
}

func (d *demo) latestStatuses() map[*nodeProcess]polledStatus {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.statuses)
}

// handleKeys handles keys, and reports changes of the nodes, until the user
// presses q or ctx ends.
func (d *demo) handleKeys(ctx context.Context) {
	tick := time.NewTicker(statusInterval / 2)
	defer tick.Stop()
	var chatEnded chan error // nil while there is no chat in the terminal
	defer func() {
		if chatEnded != nil {
			<-chatEnded
			d.display.enter()
		}
	}()
	for {
		d.updateView()
		if chatEnded == nil {
			d.display.paint(d.latestView())
		}
		select {
		case <-ctx.Done():
			return
		case keyboard := <-d.display.chats:
			d.display.leave()
			chatEnded = make(chan error, 1)
			addrs := d.cluster.addrs()
			go func() { chatEnded <- d.chat(ctx, addrs, keyboard) }()
		case err := <-chatEnded:
			chatEnded = nil
			d.display.enter()
			if err != nil {
				d.report(event{kind: "refused", warning: true}, "the chat has ended: %v", err)
			}
		case k := <-d.page.keys:
			d.handleKey(ctx, k)
		case k := <-d.display.keys:
			if k == "q" {
				return
			}
			d.handleKey(ctx, k)
		case <-tick.C:
		}
		for _, n := range d.cluster.nodes {
			d.checkNode(n)
		}
		d.checkLeader()
		d.checkServers()
	}
}

func (d *demo) handleKey(ctx context.Context, key string) {
	switch key {
	case "":
	case "k", "p":
		d.failLeader(key)
	case "a":
		n, err := d.cluster.addNode()
		if err != nil {
			d.report(event{kind: "refused", warning: true}, "cannot add a node: %v", err)
			return
		}
		d.startingSince[n] = time.Now()
		d.goroutines.Go(func() { d.pollStatus(ctx, n) })
		d.report(event{kind: "added", node: n.id}, "%s  %s  pid %d joins", n.id, n.addr, n.pid())
	default:
		d.report(event{kind: "refused"}, "unknown key %q: %s", truncate(key, 10), keyHelp)
	}
}

// chat lets a user of its own chat in the terminal. It closes keyboard at the
// end.
func (d *demo) chat(ctx context.Context, addrs []string, keyboard io.ReadCloser) (err error) {
	defer func() { _ = keyboard.Close() }() // never fails
	c, err := registerAndLogin(ctx, guestName, addrs)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return cli.Chat(ctx, cli.ChatOptions{Client: c, User: guestName, Room: launch, Keys: keyboard, In: d.display.in, Out: d.display.out})
}

// updateView stores the current state for the screen and the web page.
func (d *demo) updateView() {
	v := d.currentView()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastView = v
}

func (d *demo) latestView() view {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lastView
}

// failLeader kills or pauses the leader.
func (d *demo) failLeader(key string) {
	n := d.leader
	if n == nil || !n.isRunning() || !d.pausedSince[n].IsZero() {
		d.report(event{kind: "refused"}, "there is no leader at the moment")
		return
	}
	if key == "k" {
		d.startOutage(n.id + " was killed")
		n.kill()
		d.downSince[n] = time.Now()
		d.report(event{kind: "killed", node: n.id, warning: true}, "killed the leader, %s (kill -9)", n.id)
		return
	}
	if err := n.pause(); err != nil {
		d.report(event{kind: "refused", warning: true}, "cannot pause %s: %v", n.id, err)
		return
	}
	d.startOutage(n.id + " was paused")
	d.pausedSince[n] = time.Now()
	d.report(event{kind: "paused", node: n.id, warning: true}, "paused the leader, %s (kill -STOP)", n.id)
}

// startOutage records a leader failure and starts to measure the time without
// acknowledged writes.
func (d *demo) startOutage(failure string) {
	d.verifier.startOutage()
	d.faults++
	d.failure = failure
	d.faultTime, d.recovered, d.leader = time.Now(), false, nil
}

// checkNode reports changes of a node, restarts it if it is down, and resumes
// it if it is paused.
func (d *demo) checkNode(n *nodeProcess) {
	since, paused := d.pausedSince[n]
	if paused && time.Since(since) > repairDelay {
		delete(d.pausedSince, n)
		_ = n.resume() // fails if the process has exited, which is reported below
		d.report(event{kind: "resumed", node: n.id}, "resumed %s", n.id)
	}
	if startTime, ok := d.startingSince[n]; ok && d.latestStatuses()[n].Ready {
		delete(d.startingSince, n)
		d.report(event{kind: "back", node: n.id}, "%s is ready after %.1f s", n.id, time.Since(startTime).Seconds())
	}
	if n.isRunning() {
		return
	}
	since, known := d.downSince[n]
	switch {
	case !known:
		if n == d.leader {
			d.startOutage(n.id + " has exited")
		}
		d.downSince[n] = time.Now()
		d.report(event{kind: "ended", node: n.id, warning: true}, "%s has exited", n.id)
	case time.Since(since) > repairDelay:
		delete(d.downSince, n)
		delete(d.pausedSince, n)
		if err := n.start(); err != nil {
			d.downSince[n] = time.Now()
			d.report(event{kind: "refused", node: n.id, warning: true}, "cannot start %s: %v", n.id, err)
			return
		}
		d.mu.Lock()
		delete(d.statuses, n) // of the previous process
		d.mu.Unlock()
		d.startingSince[n] = time.Now()
	}
}

// checkLeader reports a new leader. After a leader failure, it waits until a
// write is acknowledged, and reports the time without acknowledged writes, too.
func (d *demo) checkLeader() {
	var leader *nodeProcess
	var term uint64
	for n, s := range d.latestStatuses() {
		if s.answered && s.Role == "leader" && s.Term > term && n.isRunning() && d.pausedSince[n].IsZero() {
			leader, term = n, s.Term
		}
	}
	if leader == nil {
		return
	}
	outage := d.verifier.lastOutage()
	if d.recovered {
		if d.leader != nil && leader != d.leader {
			d.report(event{kind: "leader", node: leader.id}, "%s is the leader", leader.id)
		}
		d.leader = leader
		return
	}
	if outage > 0 {
		d.recovered, d.leader, d.newLeader = true, leader, leader.id
		c := d.verifier.currentCounts()
		d.report(event{kind: "leader", node: leader.id, outage: outage}, "%s is the leader; no writes for %.2f s; %d lost, %d duplicated", leader.id, outage.Seconds(), c.Lost, c.Duplicated)
	}
}

// checkServers reports a change of the number of voters or standby servers, and
// what it means.
func (d *demo) checkServers() {
	s := d.latestClusterStatus()
	standbys := len(s.Servers) - s.Voters
	// four is a step to five
	if s.Role != cluster.Leader || s.Voters == 4 || s.Voters == d.voters && standbys == d.standbys {
		return
	}
	switch {
	case d.voters == 0: // at the start
	case standbys == 0:
		d.report(event{kind: "servers"}, "%d voters: the cluster %s", s.Voters, ctl.DescribeTolerance(s.FailuresTolerated))
	default:
		d.report(event{kind: "servers"}, "%d voters, %d on standby to replace a voter that is down for a minute", s.Voters, standbys)
	}
	d.voters, d.standbys = s.Voters, standbys
}

// failuresTolerated returns how many further failures the cluster tolerates. It
// subtracts the failures that the leader has not noticed yet, because that
// takes some seconds.
func (d *demo) failuresTolerated() int {
	s := d.latestClusterStatus()
	failures := s.FailuresTolerated
	for _, n := range d.cluster.nodes {
		isDown := !d.downSince[n].IsZero() || !d.pausedSince[n].IsZero() || !d.startingSince[n].IsZero()
		if isDown && slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.ID == n.id && v.Role == cluster.Voter && v.Alive }) {
			failures--
		}
	}
	return failures
}

// currentView returns the current state for the screen.
func (d *demo) currentView() view {
	v := view{
		uptime: time.Since(d.started), readyAfter: d.readyAfter, counts: d.verifier.currentCounts(), faults: d.faults, sinceFault: time.Since(d.faultTime),
		url: d.page.url(), clientCommand: d.clientCommand, addr: d.cluster.nodes[0].addr, dir: d.cluster.dir, events: d.events, failure: d.failure, newLeader: d.newLeader,
		tolerance: ctl.DescribeTolerance(d.failuresTolerated()),
	}
	if d.recovered && d.faults > 0 {
		v.outage = d.verifier.lastOutage()
	}
	sights := d.latestStatuses()
	var maxApplied uint64
	for _, s := range sights {
		maxApplied = max(maxApplied, s.Applied)
	}
	servers := d.latestClusterStatus().Servers
	for _, n := range d.cluster.nodes {
		s := sights[n]
		node := nodeView{id: n.id, addr: n.addr, pid: n.pid(), role: s.Role, term: s.Term, applied: s.Applied, lag: maxApplied - s.Applied, answers: s.answered}
		remaining := func(since time.Time) float64 { return max(repairDelay-time.Since(since), 0).Seconds() }
		switch {
		case !d.pausedSince[n].IsZero():
			node.role, node.answers = fmt.Sprintf("paused, resumes in %.0f s", remaining(d.pausedSince[n])), false
		case !d.downSince[n].IsZero():
			node.role, node.answers = fmt.Sprintf("down, restarts in %.0f s", remaining(d.downSince[n])), false
		case !s.answered:
			node.role = "starting"
		case !s.Ready:
			node.role = "not ready"
		case slices.ContainsFunc(servers, func(v cluster.Server) bool { return v.ID == n.id && v.Role == cluster.Standby }):
			node.role = cluster.Standby.String()
		}
		v.nodes = append(v.nodes, node)
	}
	return v
}
