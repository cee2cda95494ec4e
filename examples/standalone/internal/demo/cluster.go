package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/base/errno"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
)

const (
	// DefaultNodes is the usual number of nodes of the demo, and the number of
	// nodes of the smoke test.
	DefaultNodes = 3
	// MaxNodes is the largest number of nodes of the demo.
	MaxNodes = 7
	// firstPort is the port of the first node, if it is free.
	firstPort = 8001
	// readyTimeout limits the time until all nodes are ready.
	readyTimeout = time.Minute
)

// localCluster is a cluster of node processes of this program on this machine.
type localCluster struct {
	dir        string // contains the data directories, logs and the configuration file
	keepData   bool   // otherwise close deletes dir
	configFile string
	origins    string // value of --origins for the nodes; may be empty
	nodes      []*nodeProcess
}

// startCluster starts n nodes, and waits until all are ready. The first node
// listens on port, or on a later port if that port is in use. If dir is empty,
// the nodes use a temporary directory. If dir contains more than n nodes of an
// earlier start, startCluster starts all of them. The caller must call close.
func startCluster(ctx context.Context, port, n int, dir, origins string) (p *localCluster, err error) {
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

	for ; n < MaxNodes; n++ {
		if _, err := os.Stat(filepath.Join(dir, nodeID(n+1))); err != nil {
			break
		}
	}

	p = &localCluster{dir: dir, keepData: keep, configFile: filepath.Join(dir, "config.json"), origins: origins}
	if err := p.startNodes(ctx, port, n); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}

func nodeID(i int) string { return "server" + strconv.Itoa(i) }

func (p *localCluster) newProcess(id string, port int) *nodeProcess {
	return &nodeProcess{
		cluster: p,
		id:      id,
		addr:    net.JoinHostPort("127.0.0.1", strconv.Itoa(port)),
		dataDir: filepath.Join(p.dir, id),
		logFile: filepath.Join(p.dir, id+".log"),
	}
}

// startNodes writes the configuration file for n nodes, starts them, and waits
// until they are ready.
func (p *localCluster) startNodes(ctx context.Context, port, n int) error {
	ports, err := findFreePorts(port, n)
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

// findFreePorts returns n successive free ports, beginning at first if possible.
//
// An outgoing connection could occupy the port of a node while the node is
// down. So the ports are below the range that the system uses for outgoing
// connections. They are also free on the IPv6 address of localhost, which
// browsers try first.
func findFreePorts(first, n int) ([]int, error) {
next:
	for ; first+n < 32768; first += 10 {
		var ports []int
		for port := first; port < first+n; port++ {
			for _, host := range []string{"127.0.0.1", "::1"} {
				l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
				switch {
				case err == nil:
					_ = l.Close() // nobody has connected
				case host == "127.0.0.1" || errno.Is(err, syscall.EADDRINUSE):
					// Other errors for ::1 mean that there is no IPv6.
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
	ports, err := findFreePorts(firstPort+len(p.nodes), 1)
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

	c, err := admin.Dial(ctx, admin.Options{
		Addresses:        addrs,
		ClusterSecret:    secrets.Current,
		OldClusterSecret: secrets.Old,
	})
	if err != nil {
		return s, err
	}
	defer func() { _ = c.Close() }() // only read
	return c.Status(ctx)
}

// waitForLeader waits until there is a leader, and returns its process.
func (p *localCluster) waitForLeader(ctx context.Context) (leader *nodeProcess, err error) {
	err = waitUntil(ctx, func() bool {
		leader = p.findLeader(ctx)
		return leader != nil
	})
	if err != nil {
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
			leader = n
			newest = s.Term
		}
	}
	return leader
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
