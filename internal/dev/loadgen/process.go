//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// readyTimeout limits the time from the start of a node until it is ready.
	readyTimeout = 10 * time.Minute
	// stopTimeout limits a graceful stop.
	stopTimeout = 30 * time.Second
)

// nodeProcess is a node in a process of its own, which runs this program with
// nodeCommand. The process stops when its standard input ends, so it does not
// outlive its parent.
type nodeProcess struct {
	args []string
	dir  string

	cmd   *exec.Cmd
	stdin io.WriteCloser
	ready chan struct{} // closed when the node is ready
	ended chan struct{} // closed when the process has ended

	mu     sync.Mutex // guards events
	events []nodeEvent
}

// startProcesses starts n nodes and waits until they are ready.
func (c *cluster) startProcesses(ctx context.Context, n int) error {
	ports, err := findFreePorts(n)
	if err != nil {
		return err
	}
	for _, port := range ports {
		c.addrs = append(c.addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	}
	for i := range n {
		dir := filepath.Join(c.dir, nodeID(i))
		p := &nodeProcess{dir: dir, args: []string{
			nodeCommand, "-i", strconv.Itoa(i), "-addrs", strings.Join(c.addrs, ","), "-dir", dir, "-accounts", c.accounts,
			"-retention", c.retention.String(),
		}}
		if err := p.start(); err != nil {
			return err
		}
		c.processes = append(c.processes, p)
	}
	return c.waitForProcesses(ctx)
}

func (c *cluster) waitForProcesses(ctx context.Context) error {
	for _, p := range c.processes {
		if err := p.waitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// findFreePorts returns n consecutive free ports. They are below the range of
// ephemeral ports, so no connection takes the port of a node that is down.
func findFreePorts(n int) ([]int, error) {
next:
	for range 1000 {
		first := 10_000 + rand.IntN(20_000)
		var ports []int
		for port := first; port < first+n; port++ {
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
			if err != nil {
				continue next
			}
			if err := l.Close(); err != nil {
				return nil, err
			}
			ports = append(ports, port)
		}
		return ports, nil
	}
	return nil, errors.New("no free ports on 127.0.0.1")
}

// start starts the process for the first time or again.
func (p *nodeProcess) start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, p.args...)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	ignoreInterrupt(cmd) // this program stops the nodes itself
	if err := cmd.Start(); err != nil {
		return err
	}
	ready, ended := make(chan struct{}), make(chan struct{})
	go func() { // ends with the process
		p.readEvents(stdout, ready)
		_ = cmd.Wait() // waitReady reports an early end
		close(ended)
	}()
	p.cmd, p.stdin, p.ready, p.ended = cmd, stdin, ready, ended
	return nil
}

// readEvents records the events that the process prints, and closes ready when
// the node is ready.
func (p *nodeProcess) readEvents(r io.Reader, ready chan struct{}) {
	for lines := bufio.NewScanner(r); lines.Scan(); {
		var e nodeEvent
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			continue
		}
		if e.Kind == readyEvent {
			close(ready)
		}
		p.mu.Lock()
		p.events = append(p.events, e)
		p.mu.Unlock()
	}
}

func (p *nodeProcess) waitReady(ctx context.Context) error {
	select {
	case <-p.ready:
		return nil
	case <-p.ended:
		return fmt.Errorf("the process of the node in %s has ended", p.dir)
	case <-time.After(readyTimeout):
		return fmt.Errorf("the node in %s was not ready after %v", p.dir, readyTimeout)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *nodeProcess) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// kill ends the process with SIGKILL and waits for its end.
func (p *nodeProcess) kill() {
	_ = p.cmd.Process.Kill() // fails if the process has ended already
	<-p.ended
}

// stop stops the node gracefully.
func (p *nodeProcess) stop() error {
	_ = p.stdin.Close() // fails if the process has ended already
	select {
	case <-p.ended:
		return nil
	case <-time.After(stopTimeout):
		p.kill()
		return fmt.Errorf("the node in %s did not stop within %v", p.dir, stopTimeout)
	}
}

func (p *nodeProcess) makeSnapshot(ctx context.Context) (nodeEvent, error) {
	return p.request(ctx, snapshotEvent, "")
}

func (p *nodeProcess) writeHeapProfile(ctx context.Context, name string) error {
	_, err := p.request(ctx, heapEvent, name)
	return err
}

// request asks the process for a new event of the given kind, and waits for it.
func (p *nodeProcess) request(ctx context.Context, kind, argument string) (nodeEvent, error) {
	before := len(p.eventsOfKind(kind))
	if _, err := io.WriteString(p.stdin, kind+" "+argument+"\n"); err != nil {
		return nodeEvent{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		if all := p.eventsOfKind(kind); len(all) > before {
			return all[len(all)-1], nil
		}
		if err := sleep(ctx, 5*time.Millisecond); err != nil {
			return nodeEvent{}, fmt.Errorf("no %s event from the node in %s: %w", kind, p.dir, err)
		}
	}
}

func (p *nodeProcess) eventsOfKind(kind string) (events []nodeEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.events {
		if e.Kind == kind {
			events = append(events, e)
		}
	}
	return events
}
