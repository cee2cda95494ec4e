package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"example.com/chat/rpc/client"

	"example.com/chat/examples/standalone/internal/bucketurl"
)

// stopTimeout limits the graceful shutdown of a node process.
const stopTimeout = 15 * time.Second

// executable returns the program that runs a node. Tests replace it, because
// their own executable cannot run nodes.
var executable = os.Executable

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

	cmd := exec.Command(self, "--id", n.id, "--data-dir", n.dataDir, "--origins", n.cluster.origins)
	// The input is a pipe, so the node also stops if this program is killed.
	cmd.Args = append(cmd.Args, "--stop-with-stdin", "--bucket", bucketurl.Default(n.dataDir))
	if n.seeds == "" {
		cmd.Args = append(cmd.Args, "--config-file", n.cluster.configFile)
	} else {
		host, port, _ := net.SplitHostPort(n.addr) // newProcess has joined them
		cmd.Args = append(cmd.Args, "--host", host, "--port", port, "--join", n.seeds)
	}

	cmd.Env = slices.DeleteFunc(os.Environ(), isNodeSetting)

	// Ctrl-C must reach only this program, which needs the nodes for its last
	// check.
	cmd.SysProcAttr = newProcessGroup()
	cmd.Stdout = log
	cmd.Stderr = log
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

	n.cmd = cmd
	n.stdin = stdin
	n.exited = ended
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
	err := waitUntil(ctx, func() bool {
		s = n.requestStatus(ctx)
		return s.Ready || !n.isRunning()
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s is not ready: %s: %w", n.id, s.Detail, err)
	case !s.Ready:
		return fmt.Errorf("%s has exited: %s", n.id, n.lastLogLine())
	}
	return nil
}

// requestStatus returns the status that the node reports, or the zero value if
// the node does not respond within a second. Any goroutine may call it.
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

// isNodeSetting reports whether a variable, given as NAME=VALUE, configures a
// node. The shell may have such settings for a real cluster, and they would
// break the demo: CHAT_JWT_SECRET, for example, closes the registration. The
// cluster secret stays, because the tools in that shell use it, too.
func isNodeSetting(variable string) bool {
	return strings.HasPrefix(variable, "CHAT_") && !strings.HasPrefix(variable, "CHAT_CLUSTER_SECRET=")
}
