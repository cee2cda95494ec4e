//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// cluster is the cluster under test. Its nodes run in this process, in
// processes of their own, or elsewhere.
type cluster struct {
	addrs        []string
	nodes        []*node        // nodes in this process
	processes    []*nodeProcess // nodes in processes of their own
	createdUsers int            // number of created users, which makes their names unique
	accounts     string
	retention    time.Duration // of the nodes in processes of their own
	// prefix of all names, so that runs against one cluster do not conflict
	namePrefix    string
	dir           string           // parent of the nodes' data directories
	removeDir     bool             // whether close removes dir
	statusClients []*client.Client // by node
	progress      io.Writer
	history       *filledHistory // messages that the profile load has stored
}

// openCluster connects to the servers that the flags name, or starts a new
// cluster.
func openCluster(ctx context.Context, f flags, progress io.Writer) (c *cluster, err error) {
	c = &cluster{accounts: f.Accounts, retention: f.Retention, namePrefix: fmt.Sprintf("%x", time.Now().UnixNano()&0xffffff), dir: f.dir, progress: progress, history: &filledHistory{}}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	if c.addrs = f.servers; len(c.addrs) == 0 {
		if c.dir == "" {
			if c.dir, err = os.MkdirTemp("", "loadgen-"); err != nil {
				return c, err
			}
			c.removeDir = true
		}
		if err := os.MkdirAll(c.dir, 0o700); err != nil {
			return c, err
		}
		// These nodes would wait for the others at their old addresses.
		old := filepath.Join(c.dir, nodeID(0))
		if _, err := os.Stat(old); err == nil {
			return c, fmt.Errorf("%s contains the data of an earlier run: remove it or change -dir", old)
		}
		c.showProgress("starting %d nodes", f.Nodes)
		start := c.startNodes
		if f.Processes {
			start = c.startProcesses
		}
		if err := start(ctx, f.Nodes); err != nil {
			return c, err
		}
	}
	for _, addr := range c.addrs {
		a, err := client.Dial(ctx, []string{addr}, client.WithoutDiscovery())
		if err != nil {
			return c, err
		}
		c.statusClients = append(c.statusClients, a)
	}
	return c, nil
}

// showProgress replaces the progress line on the terminal.
func (c *cluster) showProgress(format string, args ...any) {
	_, _ = fmt.Fprintf(c.progress, "\r\x1b[K"+format, args...) // progress is optional output
}

// node is a node in this process, with its own gRPC server.
type node struct {
	*chat.Node
	server *grpc.Server
}

// startNodes starts n nodes in this process and waits until they are ready.
func (c *cluster) startNodes(ctx context.Context, n int) error {
	var listeners []net.Listener
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		listeners, c.addrs = append(listeners, l), append(c.addrs, l.Addr().String())
	}
	for i, l := range listeners {
		n, err := startNode(ctx, l, nodeOptions(i, c.addrs, filepath.Join(c.dir, nodeID(i)), c.accounts), nil)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, n := range c.nodes {
		if err := n.Ready(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startNode does not wait until the node is ready. applies may be nil.
func startNode(ctx context.Context, l net.Listener, o chat.Options, applies *applyRecorder) (*node, error) {
	n := &node{server: grpc.NewServer(chat.ServerOptions()...)}
	var err error
	if n.Node, err = chat.New(o); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if applies != nil {
		applies.attach(n.Node)
	}
	n.Register(n.server)
	go func() { _ = n.server.Serve(chat.LimitListener(l)) }() // returns after server.Stop
	if err := n.Start(ctx); err != nil {
		return nil, errors.Join(err, n.stop())
	}
	return n, nil
}

func (n *node) stop() error {
	n.server.Stop()
	return n.Close()
}

func (c *cluster) close() (err error) {
	err = closeAll(c.history.users)
	for _, a := range c.statusClients {
		err = errors.Join(err, a.Close())
	}
	for _, n := range c.nodes {
		err = errors.Join(err, n.stop())
	}
	for _, p := range c.processes {
		p.kill()
	}
	if c.removeDir {
		err = errors.Join(err, os.RemoveAll(c.dir))
	}
	return err
}

func (c *cluster) status(ctx context.Context, i int) (client.ClusterStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.statusClients[i].Status(ctx)
}

// leader waits for a leader and returns its index. If several nodes claim to
// lead, the one with the highest term counts.
func (c *cluster) leader(ctx context.Context) (leader int, term uint64, err error) {
	for {
		leader = -1
		for i := range c.addrs {
			if len(c.processes) > 0 && !c.processes[i].running() {
				continue
			}
			s, err := c.status(ctx, i)
			if err == nil && s.Role == "leader" && s.Term > term {
				leader, term = i, s.Term
			}
		}
		if leader >= 0 {
			return leader, term, nil
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return 0, 0, fmt.Errorf("no leader: %w", err)
		}
	}
}

// sleep returns early with the cause if ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// clientPlacements are the values of -at.
var clientPlacements = []string{"leader", "follower", "all"}

// addrFor returns the address of the node that the i-th client uses first.
func (c *cluster) addrFor(ctx context.Context, where string, i int) (string, error) {
	if where == "all" {
		return c.addrs[i%len(c.addrs)], nil
	}
	leader, _, err := c.leader(ctx)
	if where == "follower" {
		leader++
	}
	return c.addrs[leader%len(c.addrs)], err
}
