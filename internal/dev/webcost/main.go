// Command webcost measures what clients of package web cost a node, beside gRPC
// clients and beside the library centrifuge: the memory and processor time of
// an idle subscriber, and the processor time of a call.
//
//	go -C internal/dev/webcost run .
//
// With -connected, it measures many clients that watch each other's presence
// and receive signals and messages. The file ../loadgen/RESULTS.md describes
// this work.
//
//	go -C internal/dev/webcost run . -connected 10000
//
// Only the figures of one run can be compared. It is a module of its own, so
// that centrifuge is no dependency of users.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sync/errgroup"
)

// settleTime is the time after which the memory of new connections is stable.
// Heartbeats are sent every 5 s.
const settleTime = 6 * time.Second

func main() {
	isServer := flag.Bool("server", false, "run the server that is measured")
	subscribers := flag.Int("subscribers", 2000, "number of idle subscribers, each with its own connection")
	idleTime := flag.Duration("idle", 15*time.Second, "time during which the processor time of idle subscribers is measured")
	connected := flag.Int("connected", 0, "measure presence and delivery with so many clients instead")
	seed := flag.String("seed", "", "with -server: address of the server whose cluster this one joins")
	flag.Parse()
	run := func() error { return measure(os.Stdout, *subscribers, *idleTime) }
	if *isServer {
		run = func() error { return runServer(*seed) }
	} else if *connected > 0 {
		run = func() error { return measureConnected(os.Stdout, *connected) }
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "webcost:", err)
		os.Exit(1)
	}
}

func measure(out io.Writer, subscribers int, idleTime time.Duration) error {
	fmt.Fprintf(out, "%-26s %14s %20s\n", "an idle subscriber with", "memory (KiB)", "processor time (µs/s)")
	for _, p := range protocols {
		if err := measureSubscribers(out, p, subscribers, idleTime); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	fmt.Fprintf(out, "\n%-26s %14s %20s\n", "a Send with", "calls per s", "processor time (µs)")
	return measureCalls(out)
}

// measureSubscribers starts a server of its own for each protocol.
func measureSubscribers(out io.Writer, p protocol, n int, idleTime time.Duration) (err error) {
	s, err := startServer()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	send := newSender(s, "application/json")
	// creates the accounts
	if err := forEach(n, func(i int) error { return send(ctx, userName(i)) }); err != nil {
		return err
	}
	before, err := s.usage()
	if err != nil {
		return err
	}
	if err := forEach(n, func(i int) error { return p.subscribe(ctx, s, userName(i)) }); err != nil {
		return err
	}
	time.Sleep(settleTime)
	after, err := s.usage()
	if err != nil {
		return err
	}
	start := time.Now()
	time.Sleep(idleTime)
	end, err := s.usage()
	if err != nil {
		return err
	}
	memory := float64(after.Memory-before.Memory) / float64(n) / 1024
	processor := float64((end.ProcessorTime - after.ProcessorTime).Microseconds()) / time.Since(start).Seconds() / float64(n)
	fmt.Fprintf(out, "%-26s %14.1f %20.1f\n", p.name, memory, processor)
	return nil
}

func userName(i int) string { return fmt.Sprintf("user%05d", i) }

// forEach calls f with the numbers below n, many at a time.
func forEach(n int, f func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(callers)
	for i := range n {
		group.Go(func() error { return f(i) })
	}
	return group.Wait()
}

// server is a process that runs runServer.
type server struct {
	grpcAddr, httpAddr string
	process            *exec.Cmd
	stdin              io.Closer // the process ends after it is closed
}

// startCluster starts n servers, which are voters when it returns. After an
// error, it returns those that have started.
func startCluster(n int) (servers []*server, err error) {
	for seed := ""; len(servers) < n; seed = servers[0].grpcAddr {
		s, err := startServer("-seed", seed)
		if err != nil {
			return servers, err
		}
		servers = append(servers, s)
	}
	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(time.Second) {
		var status struct{ Voters int }
		if err := servers[0].getJSON("/status", &status); err != nil || status.Voters == n {
			return servers, err
		}
	}
	return servers, errors.New("the servers have not become voters")
}

func startServer(args ...string) (*server, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	s := &server{process: exec.Command(program, append(args, "-server")...)}
	s.process.Stderr = os.Stderr
	stdout, err := s.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if s.stdin, err = s.process.StdinPipe(); err != nil {
		return nil, err
	}
	if err := s.process.Start(); err != nil {
		return nil, err
	}
	if _, err := fmt.Fscan(stdout, &s.grpcAddr, &s.httpAddr); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (s *server) stop() error { return errors.Join(s.stdin.Close(), s.process.Wait()) }

func (s *server) usage() (u usage, err error) { return u, s.getJSON("/usage", &u) }

// settledUsage is usage after three garbage collections. Each of them halves
// the stacks that were large for a moment.
func (s *server) settledUsage() (u usage, err error) {
	for i := 0; i < 3 && err == nil; i++ {
		u, err = s.usage()
	}
	return u, err
}

// quickUsage is usage without a garbage collection, which would count as
// processor time.
func (s *server) quickUsage() (u usage, err error) { return u, s.getJSON("/usage?quick", &u) }

func (s *server) getJSON(path string, result any) error {
	response, err := http.Get("http://" + s.httpAddr + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(result)
}
