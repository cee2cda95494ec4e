//go:build unix

package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// readyTimeout limits the time from the start of a node until it accepts
// clients. A node with a large store may need minutes.
const readyTimeout = 10 * time.Minute

// Cluster is the cluster that a job measures, together with the job and its
// output. Its methods for nodes are not safe for concurrent use.
type Cluster struct {
	Job
	reporter

	// Addrs has the addresses of each node.
	Addrs []NodeAddrs

	driver   Driver
	profiler *profiler
	isFormed bool // whether all nodes have been ready once

	// The process of a node that is down is nil.
	processes []*process
	workers   []*process
}

// NodeAddrs are the two addresses (host:port) on which a node may listen.
type NodeAddrs struct {
	// Main is the address for clients.
	Main string

	// Second is free for the driver's use, such as the traffic between the
	// nodes, or a second protocol for clients.
	Second string
}

// NodeConfig describes a node to [Driver.StartNode].
type NodeConfig struct {
	Job   Job
	Addrs []NodeAddrs // of all nodes
	Index int         // of this node in Addrs

	// Joins is true if the node must not form a new cluster.
	Joins bool
}

// NodeName returns the name of the node with an index: n1, n2 and so on.
func NodeName(index int) string { return fmt.Sprint("n", index+1) }

// Name returns the name of the node.
func (n NodeConfig) Name() string { return NodeName(n.Index) }

// Dir returns the data directory of the node.
func (n NodeConfig) Dir() string { return filepath.Join(n.Job.Dir, n.Name()) }

// NodeConfig returns the configuration of the node with an index.
func (c *Cluster) NodeConfig(i int) NodeConfig { return NodeConfig{c.Job, c.Addrs, i, c.isFormed} }

// start starts all nodes, and waits until they accept clients.
func (c *Cluster) start(ctx context.Context) error {
	nodes := c.System.Nodes
	c.ShowProgress("starting the nodes")
	free, err := findFreeAddrs(2 * nodes)
	if err != nil {
		return err
	}
	for i := range nodes {
		c.Addrs = append(c.Addrs, NodeAddrs{free[2*i], free[2*i+1]})
	}

	c.processes = make([]*process, nodes)
	err = c.StartMissingNodes(ctx)
	c.isFormed = true
	return err
}

// findFreeAddrs returns n addresses on loopback with consecutive free ports.
// The ports are below the range of ephemeral ports, so that no outgoing
// connection takes the port of a node that is down.
func findFreeAddrs(n int) ([]string, error) {
	for range 1000 {
		var addrs []string
		for port := 10_000 + rand.IntN(20_000); len(addrs) < n; port++ {
			l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
			if err != nil {
				break
			}
			if err := l.Close(); err != nil {
				break
			}
			addrs = append(addrs, l.Addr().String())
		}
		if len(addrs) == n {
			return addrs, nil
		}
	}
	return nil, errors.New("no free ports on 127.0.0.1")
}

// StartMissingNodes starts a process for each node that is down, and waits
// until all nodes accept clients.
func (c *Cluster) StartMissingNodes(ctx context.Context) error {
	if err := c.launchMissingNodes(); err != nil {
		return err
	}

	// A node responds to its first request when it accepts clients.
	processes := slices.Clone(c.processes)
	return awaitNodes(ctx, len(processes), func(i int) error {
		_, err := processes[i].requestUsage(0)
		return err
	})
}

// launchMissingNodes is like StartMissingNodes, but does not wait.
func (c *Cluster) launchMissingNodes() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program := []string{self}
	if c.System.IsNice {
		program = []string{"nice", self}
	}

	for i, p := range c.processes {
		if p != nil {
			continue
		}
		if p, err = startProcess(program, nodeRole, c.NodeConfig(i)); err != nil {
			return err
		}
		c.processes[i] = p
	}
	return nil
}

// awaitNodes calls wait for all nodes concurrently, because no node becomes
// ready alone. After an error it returns early, and the other calls end with
// the process.
func awaitNodes(ctx context.Context, nodes int, wait func(i int) error) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()

	results := make(chan error, nodes)
	for i := range nodes {
		go func() { results <- wait(i) }()
	}

	for range nodes {
		select {
		case err := <-results:
			if err != nil {
				return fmt.Errorf("start a node: %w", err)
			}
		case <-ctx.Done():
			return fmt.Errorf("wait for the nodes: %w", context.Cause(ctx))
		}
	}
	return nil
}

// Kill ends the process of a node with SIGKILL, unless the node is down.
func (c *Cluster) Kill(i int) {
	if p := c.processes[i]; p != nil {
		p.kill()
		c.processes[i] = nil
	}
}

// freeze stops the process of a node with SIGSTOP, which leaves its connections
// open. It returns when all threads have stopped.
func (c *Cluster) freeze(i int) error {
	p := c.processes[i].cmd.Process
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	_, err := syscall.Wait4(p.Pid, nil, syscall.WUNTRACED, nil)
	return err
}

// IsDown reports whether a node was killed, and has not been started again.
func (c *Cluster) IsDown(i int) bool { return c.processes[i] == nil }

// KillAll ends the processes of all nodes with SIGKILL.
func (c *Cluster) KillAll() {
	for i := range c.processes {
		c.Kill(i)
	}
}

// stop ends the workers and the nodes, and lets them write their CPU profiles.
func (c *Cluster) stop() error {
	workersErr := stopTogether(c.workers)
	return errors.Join(workersErr, stopTogether(c.processes))
}

// stopTogether ends processes. After an overload, those that still ran would
// leave no CPU time to the one that ends.
func stopTogether(processes []*process) (err error) {
	running := slices.DeleteFunc(slices.Clone(processes), func(p *process) bool { return p == nil })
	for _, p := range running {
		p.closeInput()
	}
	for _, p := range running {
		err = errors.Join(err, p.cmd.Wait())
	}
	return err
}

// runNode runs a node until the standard input ends. Each line of the input is
// a number of garbage collections, and requests a [Usage] after them, or the
// name of a section; see [Cluster.BeginSection].
func runNode(d Driver, argument string) (err error) {
	var config NodeConfig
	if err := json.Unmarshal([]byte(argument), &config); err != nil {
		return err
	}
	profiler := &profiler{dir: config.Job.CPUProfiles, process: config.Name()}
	if err := profiler.begin(""); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, profiler.end()) }()

	// The node starts in the background, because the end of the input has to
	// end the process even while the node waits for the other nodes.
	requests := make(chan int, 1)
	failed := make(chan error, 2)
	go func() { failed <- serveUsage(d, config, requests) }()
	go func() {
		for {
			var line string
			if _, err := fmt.Scanln(&line); err != nil {
				failed <- err
				return
			}
			if collections, err := strconv.Atoi(line); err == nil {
				requests <- collections
			} else if err := profiler.begin(line); err != nil {
				failed <- err
				return
			}
		}
	}()

	if err := <-failed; !errors.Is(err, io.EOF) {
		return fmt.Errorf("node %s: %w", config.Name(), err)
	}
	return nil
}

// serveUsage starts the node, and then responds to the requests of its parent.
func serveUsage(d Driver, config NodeConfig, requests <-chan int) error {
	describe, err := d.StartNode(config)
	if err != nil {
		return err
	}

	out := json.NewEncoder(os.Stdout)
	for {
		usage := ReadOwnUsage(<-requests)
		if describe != nil {
			describe(&usage)
		}
		if err := out.Encode(usage); err != nil {
			return err
		}
	}
}

// requestUsage asks the process of a node for its usage.
func (p *process) requestUsage(collections int) (u Usage, err error) {
	if _, err = fmt.Fprintln(p.in, collections); err == nil {
		err = p.out.Decode(&u)
	}
	if err != nil {
		return u, fmt.Errorf("the node's process does not respond: %w", err)
	}
	return u, nil
}
