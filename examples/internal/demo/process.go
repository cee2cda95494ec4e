package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

const (
	// DefaultNodes is the number of nodes of the demo cluster, and MaxNodes its
	// largest number.
	DefaultNodes, MaxNodes = 3, 7
	// firstPort is the port of the first node, if it is free.
	firstPort = 8001
	// readyTimeout limits the time until all nodes are ready.
	readyTimeout = time.Minute
	// stopTimeout limits the graceful shutdown of a node process.
	stopTimeout = 15 * time.Second
)

// executable returns the program that runs a node. Tests replace it, because
// their own executable cannot run nodes.
var executable = os.Executable

// localCluster is a cluster of node processes of this program on this machine.
type localCluster struct {
	dir        string // contains the data directories, logs and the configuration file
	keepData   bool   // otherwise close deletes dir
	configFile string
	origin     string // of a web page that calls the nodes; may be empty
	nodes      []*nodeProcess
}

// nodeProcess is a node in a process of its own. It can be started again after
// it has exited.
type nodeProcess struct {
	cluster          *localCluster
	id, addr         string
	dataDir, logFile string
	seeds            string // for --join; empty for the nodes that form the cluster

	// These fields are nil before the first start.
	cmd    *exec.Cmd
	stdin  io.Closer     // the process stops when it is closed
	exited chan struct{} // closed when the process has exited
}

// startCluster starts n nodes and waits until all are ready. The first node
// listens on port, or on a later one if port is in use. If dir is empty, the
// nodes use a temporary directory. If dir contains more than n nodes of an
// earlier cluster, all of them are started.
func startCluster(ctx context.Context, port, n int, dir, origin string) (p *localCluster, err error) {
	keep := dir != ""
	if keep {
		if dir, err = filepath.Abs(dir); err == nil {
			err = os.MkdirAll(dir, 0o700)
		}
	} else {
		dir, err = os.MkdirTemp("", "chat-")
	}
	if err != nil {
		return nil, err
	}
	p = &localCluster{dir: dir, keepData: keep, configFile: filepath.Join(dir, "config.json"), origin: origin}
	for ; n < MaxNodes; n++ {
		if _, err := os.Stat(filepath.Join(dir, nodeID(n+1))); err != nil {
			break
		}
	}
	if err := p.startNodes(ctx, port, n); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}

func nodeID(i int) string { return "server" + strconv.Itoa(i) }

func (p *localCluster) newProcess(id string, port int) *nodeProcess {
	return &nodeProcess{
		cluster: p, id: id, addr: net.JoinHostPort("127.0.0.1", strconv.Itoa(port)),
		dataDir: filepath.Join(p.dir, id), logFile: filepath.Join(p.dir, id+".log"),
	}
}

func (p *localCluster) startNodes(ctx context.Context, port, n int) error {
	ports, err := FreePorts(port, n)
	if err != nil {
		return err
	}
	servers := map[string]string{}
	for i, port := range ports {
		n := p.newProcess(nodeID(i+1), port)
		servers[n.id] = n.addr
		p.nodes = append(p.nodes, n)
	}
	text, err := json.Marshal(map[string]any{"servers": servers})
	if err != nil {
		return err
	}
	if err := os.WriteFile(p.configFile, text, 0o600); err != nil {
		return err
	}
	for _, n := range p.nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for _, n := range p.nodes {
		if err := n.waitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// FreePorts returns n successive free ports. They are below the range from
// which the system takes the ports of outgoing connections, so that no
// connection occupies the port of a node while the node is down. They are also
// free on the IPv6 address of localhost, which browsers try first.
func FreePorts(first, n int) ([]int, error) {
next:
	for ; first+n < 32768; first += 10 {
		var ports []int
		for port := first; port < first+n; port++ {
			for _, host := range []string{"127.0.0.1", "::1"} {
				l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
				switch {
				case err == nil:
					_ = l.Close() // nobody has connected
				case host == "127.0.0.1" || errors.Is(err, syscall.EADDRINUSE):
					// other errors mean that there is no IPv6
					continue next
				}
			}
			ports = append(ports, port)
		}
		return ports, nil
	}
	return nil, errors.New("no free ports on 127.0.0.1")
}

// addNode starts another node, which joins the cluster. It does not wait until
// the node is ready.
func (p *localCluster) addNode() (*nodeProcess, error) {
	if len(p.nodes) == MaxNodes {
		return nil, fmt.Errorf("the demo has at most %d nodes", MaxNodes)
	}
	ports, err := FreePorts(firstPort+len(p.nodes), 1)
	if err != nil {
		return nil, err
	}
	n := p.newProcess(nodeID(len(p.nodes)+1), ports[0])
	n.seeds = strings.Join(p.addrs(), ",")
	if err := n.start(); err != nil {
		return nil, err
	}
	p.nodes = append(p.nodes, n)
	return n, nil
}

// close stops all nodes. It deletes their data unless keepData is set.
func (p *localCluster) close() error {
	var goroutines sync.WaitGroup
	for _, n := range p.nodes {
		goroutines.Go(n.stop)
	}
	goroutines.Wait()
	if p.keepData {
		return nil
	}
	return os.RemoveAll(p.dir)
}

func (p *localCluster) addrs() (addrs []string) {
	for _, n := range p.nodes {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// requestStatus returns the status of the cluster from the leader, to which the
// nodes at addrs forward the request.
func (p *localCluster) requestStatus(ctx context.Context, addrs []string) (s cluster.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	secrets, err := config.FindSecrets("", filepath.Join(p.dir, config.SecretName))
	if err != nil {
		return s, err
	}
	c, err := admin.Dial(ctx, admin.Options{Addresses: addrs, ClusterSecret: secrets.Current, OldClusterSecret: secrets.Old})
	if err != nil {
		return s, err
	}
	defer func() { _ = c.Close() }() // only read
	return c.Status(ctx)
}

// waitForLeader waits until there is a leader, and returns its process.
func (p *localCluster) waitForLeader(ctx context.Context) (leader *nodeProcess, err error) {
	if err := waitUntil(ctx, func() bool { leader = p.findLeader(ctx); return leader != nil }); err != nil {
		return nil, fmt.Errorf("there is no leader: %w", err)
	}
	return leader, nil
}

// findLeader returns the node that reports to be the leader in the highest
// term, or nil if there is none.
func (p *localCluster) findLeader(ctx context.Context) (leader *nodeProcess) {
	var newest uint64
	for _, n := range p.nodes {
		if !n.isRunning() {
			continue
		}
		if s := n.requestStatus(ctx); s.Role == "leader" && s.Term > newest {
			leader, newest = n, s.Term
		}
	}
	return leader
}

// start starts the process, or restarts it after it has exited.
func (n *nodeProcess) start() error {
	self, err := executable()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor
	cmd := exec.Command(self, "--id", n.id, "--data-dir", n.dataDir, "--stop-with-stdin", "--origins", n.cluster.origin)
	if n.seeds == "" {
		cmd.Args = append(cmd.Args, "--config-file", n.cluster.configFile)
	} else {
		host, port, _ := net.SplitHostPort(n.addr) // newProcess has joined them
		cmd.Args = append(cmd.Args, "--host", host, "--port", port, "--join", n.seeds)
	}
	cmd.SysProcAttr = newProcessGroup() // Ctrl-C goes to this program only, which stops the nodes
	cmd.Stdout, cmd.Stderr = log, log
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() { // ends with the process
		_ = cmd.Wait() // its log contains the reason
		close(ended)
	}()
	n.cmd, n.stdin, n.exited = cmd, stdin, ended
	return nil
}

// isRunning reports whether the process was started and has not exited.
func (n *nodeProcess) isRunning() bool {
	select {
	case <-n.exited:
		return false
	default:
		return n.exited != nil
	}
}

func (n *nodeProcess) pid() int { return n.cmd.Process.Pid }

// kill kills the process with SIGKILL, and waits until it has exited.
func (n *nodeProcess) kill() {
	_ = n.cmd.Process.Kill() // fails if it has exited already
	<-n.exited
}

// stop shuts the process down. It kills the process if the shutdown takes
// longer than stopTimeout.
func (n *nodeProcess) stop() {
	if n.cmd == nil {
		return
	}
	// Both calls fail if the process has exited. A paused process could not
	// shut down.
	_ = n.resume()
	_ = n.stdin.Close()
	select {
	case <-n.exited:
	case <-time.After(stopTimeout):
		n.kill()
	}
}

// waitReady waits until the node is ready. It fails if the process exits.
func (n *nodeProcess) waitReady(ctx context.Context) error {
	var s client.ClusterStatus
	err := waitUntil(ctx, func() bool { s = n.requestStatus(ctx); return s.Ready || !n.isRunning() })
	switch {
	case err != nil:
		return fmt.Errorf("%s is not ready: %s: %w", n.id, s.Detail, err)
	case !s.Ready:
		return fmt.Errorf("%s has exited: %s", n.id, n.lastLogLine())
	}
	return nil
}

// requestStatus returns the status that the node reports, or the zero value if
// the node does not answer within a second. Any goroutine may call it.
//
// Each call opens a new connection, because a client that has lost its
// connection would notice a restart of the node only after a delay.
func (n *nodeProcess) requestStatus(ctx context.Context) (s client.ClusterStatus) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c, err := client.Dial(ctx, []string{n.addr}, client.WithoutDiscovery())
	if err != nil {
		return s
	}
	defer func() { _ = c.Close() }() // only read
	s, _ = c.Status(ctx)             // the zero value after an error
	return s
}

// readHistory reads all messages of a room from this node, after the node has
// applied all acknowledged messages. token belongs to a member of the room.
func (n *nodeProcess) readHistory(ctx context.Context, token, room string) (all []client.Message, err error) {
	c, err := client.Dial(ctx, []string{n.addr}, client.WithToken(token), client.WithoutDiscovery())
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // only read
	ctx = client.WithConsistency(ctx, client.Linearizable)
	for m, err := range c.History(ctx, client.ToRoom(room), client.Query{OldestFirst: true}) {
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// lastLogLine returns the last line of the log of the node.
func (n *nodeProcess) lastLogLine() string {
	text, err := os.ReadFile(n.logFile)
	if err != nil {
		return err.Error()
	}
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	return string(lines[len(lines)-1])
}

// waitUntil checks a condition every 20 ms until it is true. It returns an
// error if ctx ends first.
func waitUntil(ctx context.Context, isTrue func() bool) error {
	for !isTrue() {
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// sleep waits for d. It returns an error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
