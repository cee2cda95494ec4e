package demo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"example.com/chat/examples/standalone/internal/ctl"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

const (
	// repairDelay is the time after which the demo restarts a node that is
	// down, or resumes a paused node.
	repairDelay = 4 * time.Second
	// statusInterval is the time between two status requests to a node.
	statusInterval = 200 * time.Millisecond
)

// watchedNode is a node, with what the demo knows about it.
type watchedNode struct {
	*nodeProcess
	status  client.ClusterStatus // zero if the node has not responded to the last request
	standby bool                 // as the leader has last reported

	state nodeState
	since time.Time // of the last change of state
}

// nodeState says what the demo has done to a node. The values are the words on
// the web page.
type nodeState string

const (
	running  nodeState = ""
	down     nodeState = "down"
	paused   nodeState = "paused"
	starting nodeState = "starting" // until the node is ready
)

func (n *watchedNode) setState(s nodeState) {
	n.state = s
	n.since = time.Now()
}

// polledStatus is the result of a status request to a node.
type polledStatus struct {
	node    *watchedNode
	status  client.ClusterStatus
	cluster cluster.Status // zero unless the node is the leader
}

// watch adds a node to the demo, and asks for its status until ctx ends.
func (d *demo) watch(ctx context.Context, process *nodeProcess) *watchedNode {
	n := &watchedNode{nodeProcess: process}
	d.nodes = append(d.nodes, n)
	d.goroutines.Go(func() { d.pollStatus(ctx, n) })
	return n
}

func (d *demo) pollStatus(ctx context.Context, n *watchedNode) {
	for sleep(ctx, statusInterval) == nil {
		s := polledStatus{node: n, status: n.requestStatus(ctx)}
		if s.status.Role == "leader" {
			s.cluster, _ = d.cluster.requestStatus(ctx, []string{n.addr}) // zero after an error
		}
		select {
		case d.statuses <- s:
		case <-ctx.Done():
		}
	}
}

func (d *demo) killLeader() {
	n := d.leader
	d.startOutage(n.id + " was killed")
	n.kill()
	n.setState(down)
	d.report(event{Kind: "killed", Node: n.id}, "killed the leader, %s (kill -9)", n.id)
}

func (d *demo) pauseLeader() {
	n := d.leader
	if err := n.pause(); err != nil {
		d.report(event{Kind: "rejected"}, "cannot pause %s: %v", n.id, err)
		d.news = fmt.Sprintf("Cannot pause %s: %v.", n.id, err)
		return
	}
	d.startOutage(n.id + " was paused")
	n.setState(paused)
	d.report(event{Kind: "paused", Node: n.id}, "paused the leader, %s (kill -STOP)", n.id)
}

func (d *demo) addNode(ctx context.Context) {
	n, err := d.cluster.addNode()
	if err != nil {
		d.report(event{Kind: "rejected"}, "cannot add a node: %v", err)
		d.news = fmt.Sprintf("Cannot add a node: %v.", err)
		return
	}
	d.watch(ctx, n).setState(starting)
	d.news = n.id + " was added to the cluster."
	d.report(event{Kind: "added", Node: n.id}, "%s  %s  pid %d joins", n.id, n.addr, n.pid())
}

// startOutage records the failure of the leader, and starts to measure the time
// without acknowledged messages.
func (d *demo) startOutage(failure string) {
	d.traffic.startOutage()
	d.leader = nil
	d.failure = failure
	d.news = failure + ". Messages wait until there is a new leader."
}

// update repairs nodes, reports changes, and gives the page the current state.
func (d *demo) update() {
	for _, n := range d.nodes {
		d.checkNode(n)
	}
	d.checkLeader()

	s := pageStatus{News: d.news, Counts: d.traffic.currentCounts()}
	for _, n := range d.nodes {
		s.Nodes = append(s.Nodes, n.describe())
	}
	d.page.status.Store(&s)
}

// checkNode reports changes of a node. After repairDelay, it restarts a node
// that is down, and resumes a paused node.
func (d *demo) checkNode(n *watchedNode) {
	switch age := time.Since(n.since); {
	case n.state != down && !n.isRunning():
		if n == d.leader {
			d.startOutage(n.id + " has exited")
		}
		n.setState(down)
		d.report(event{Kind: "ended", Node: n.id}, "%s has exited", n.id)
	case n.state == down && age > repairDelay:
		if err := n.start(); err != nil {
			n.setState(down) // until the next attempt
			d.report(event{Kind: "rejected", Node: n.id}, "cannot start %s: %v", n.id, err)
			return
		}
		n.status = client.ClusterStatus{} // it was that of the previous process
		n.setState(starting)
	case n.state == paused && age > repairDelay:
		_ = n.resume() // fails if the process has exited, which the next check reports
		n.setState(running)
		d.report(event{Kind: "resumed", Node: n.id}, "resumed %s", n.id)
	case n.state == starting && n.status.Ready:
		n.setState(running)
		d.report(event{Kind: "back", Node: n.id}, "%s is ready after %.1f s", n.id, age.Seconds())
	}
}

// checkLeader reports a new leader. After the failure of a leader, it first
// waits for an acknowledged message, so that it can report the outage, too.
func (d *demo) checkLeader() {
	var leader *watchedNode
	for _, n := range d.nodes {
		// A former leader may not know yet that there is a higher term.
		isNewest := leader == nil || n.status.Term > leader.status.Term
		if n.status.Role == "leader" && isNewest && n.state != down && n.state != paused {
			leader = n
		}
	}

	switch outage := d.traffic.lastOutage(); {
	case leader == nil || leader == d.leader:
		return
	case d.leader != nil:
		d.report(event{Kind: "leader", Node: leader.id}, "%s is the leader", leader.id)
	case d.failure == "": // the first leader
	case outage == 0:
		return
	default:
		c := d.traffic.currentCounts()
		d.news = fmt.Sprintf("%s. %s is the leader after %.2f\u00a0s; until then, messages waited.",
			d.failure, leader.id, outage.Seconds())
		d.report(event{Kind: "leader", Node: leader.id, OutageMS: outage.Milliseconds()},
			"%s is the leader; no writes for %.2f s; %d lost, %d duplicated",
			leader.id, outage.Seconds(), c.Lost, c.Duplicated)
	}
	d.leader = leader
}

// checkServers notes which nodes are on standby, and reports when the number of
// voters or of standby servers changes. It ignores a status that is not from
// the leader.
func (d *demo) checkServers(s cluster.Status) {
	if s.Role != cluster.Leader {
		return
	}
	for _, n := range d.nodes {
		n.standby = slices.ContainsFunc(s.Servers, func(v cluster.Server) bool {
			return v.ID == n.id && v.Role == cluster.Standby
		})
	}

	standbys := len(s.Servers) - s.Voters
	// Four voters are only a step on the way to five.
	isTransient := s.Voters == 4
	isUnchanged := s.Voters == d.voters && standbys == d.standbys
	if isTransient || isUnchanged {
		return
	}

	e := event{Kind: "servers"}
	switch {
	case d.voters == 0: // the first status
	case standbys == 0:
		d.report(e, "%d voters: the cluster %s", s.Voters, ctl.DescribeTolerance(s.FailuresTolerated))
	default:
		d.report(e, "%d voters, %d on standby to replace a voter that is down for ten seconds", s.Voters, standbys)
	}
	d.voters = s.Voters
	d.standbys = standbys
}

// describe returns the node as the web page shows it.
func (n *watchedNode) describe() pageNode {
	p := pageNode{ID: n.id, URL: "http://" + n.addr, PID: n.pid(), Role: n.status.Role}
	remaining := max(repairDelay-time.Since(n.since), 0).Seconds()
	switch {
	case n.state == paused:
		p.Role = string(paused)
		p.Text = fmt.Sprintf("resumes in %.0f s", remaining)
	case n.state == down:
		p.Role = string(down)
		p.Text = fmt.Sprintf("restarts in %.0f s", remaining)
	case n.status.Role == "":
		p.Role = string(starting)
	case !n.status.Ready:
		p.Role = "not ready"
	case n.standby:
		p.Role = cluster.Standby.String()
	}
	p.Text = cmp.Or(p.Text, p.Role)
	return p
}
