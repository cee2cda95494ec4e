package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	roomSize     = 10
	payloadBytes = 200
	sendInterval = 10 * time.Millisecond
	sends        = 1000 // of signals, and of messages
	// silentTime is a multiple of the intervals of chat's heartbeats and of
	// centrifuge's pings.
	silentTime = 25 * time.Second
	// comparisonTime is the time after a change within which the nodes compare
	// their states, which needs log entries.
	comparisonTime = 65 * time.Second
)

// system is a chat server with one protocol. User i is in room i/roomSize.
type system struct {
	name  string
	nodes int
	// createRoom creates the room whose first member is the user first.
	createRoom func(ctx context.Context, serverOf func(user int) *server, first int) (room string, err error)
	// connect subscribes a user to the messages and signals of a room and to
	// the presence of its members, on a connection of its own. next returns the
	// bytes of the next frame.
	connect func(ctx context.Context, s *server, user int, room string) (next func() ([]byte, error), err error)
	send    func(ctx context.Context, s *server, user int, room, payload string, isSignal bool) error
}

var systems = []system{
	{"chat, gRPC", 3, createChatRoom, connectGRPC, sendToChat},
	{"chat, HTTP", 3, createChatRoom, connectHTTP, sendToChat},
	{"chat, HTTP", 1, createChatRoom, connectHTTP, sendToChat},
	{"centrifuge", 1, createChannel, connectCentrifuge, sendToCentrifuge},
}

// measureConnected prints a Markdown table with a row for each system.
// Processor times are those of the busiest node.
func measureConnected(out io.Writer, users int) error {
	if users%roomSize != 0 {
		return fmt.Errorf("-connected %d: must be a multiple of %d", users, roomSize)
	}
	fmt.Fprintln(out, "| system | nodes | memory of a client | silent: log entries, elections | core | signals: p50, p99 | core | messages: p50, p99 | core |")
	fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|---|")
	for _, s := range systems {
		r := &connectedRun{system: s, rooms: make([]string, users/roomSize)}
		err := r.measure()
		for _, server := range r.servers {
			err = errors.Join(err, server.stop())
		}
		if err != nil {
			return fmt.Errorf("%s on %d nodes: %w", s.name, s.nodes, err)
		}
		fmt.Fprintf(out, "| %s | %d | %s |\n", s.name, s.nodes, strings.Join(r.cells, " | "))
	}
	return nil
}

// connectedRun is the measurement of one system.
type connectedRun struct {
	system
	servers []*server
	rooms   []string
	cells   []string // of its row

	mu     sync.Mutex // guards delays
	delays []time.Duration
}

func (r *connectedRun) measure() (err error) {
	if r.servers, err = startCluster(r.nodes); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	if err := forEach(len(r.rooms), func(i int) (err error) {
		r.rooms[i], err = r.createRoom(ctx, r.serverOf, i*roomSize)
		return err
	}); err != nil {
		return err
	}
	compared := time.After(comparisonTime)
	if err := r.measureMemory(func() error { return r.connectUsers(ctx, cancel) }); err != nil {
		return err
	}
	<-compared
	for _, work := range []func() error{r.countLogEntries, func() error { return r.measureDelays(ctx, true) }, func() error { return r.measureDelays(ctx, false) }} {
		if err := errors.Join(r.measureProcessor(work), context.Cause(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (r *connectedRun) serverOf(i int) *server { return r.servers[i%len(r.servers)] }

// connectUsers connects the users evenly during silentTime, because heartbeats
// cost less if many are due at once. It calls fail when a connection ends.
func (r *connectedRun) connectUsers(ctx context.Context, fail func(error)) error {
	users, start := len(r.rooms)*roomSize, time.Now()
	return forEach(users, func(i int) error {
		time.Sleep(time.Until(start.Add(silentTime / time.Duration(users) * time.Duration(i))))
		next, err := r.connect(ctx, r.serverOf(i), i, r.rooms[i/roomSize])
		if err == nil {
			go func() { fail(r.recordDelays(i, next)) }()
		}
		return err
	})
}

var sendTime = regexp.MustCompile(`sent at (\d{19})`)

func (r *connectedRun) recordDelays(user int, next func() ([]byte, error)) error {
	for {
		frame, err := next()
		if err != nil {
			return err
		}
		if user%roomSize == 0 { // the sender
			continue
		}
		for _, match := range sendTime.FindAllSubmatch(frame, -1) {
			nanoseconds, _ := strconv.ParseInt(string(match[1]), 10, 64) // it has only digits
			r.mu.Lock()
			r.delays = append(r.delays, time.Since(time.Unix(0, nanoseconds)))
			r.mu.Unlock()
		}
	}
}

func (r *connectedRun) countLogEntries() error {
	growth, err := r.measureGrowth((*server).quickUsage, func() error { time.Sleep(silentTime); return nil })
	if err == nil {
		r.addCell("%d, %d", growth[0].Committed, growth[0].Term)
	}
	return err
}

// measureDelays sends to one room after the other, without waiting for the
// answers. It fails if a delivery is missing.
func (r *connectedRun) measureDelays(ctx context.Context, isSignal bool) error {
	var group errgroup.Group
	start := time.Now()
	for i := range sends {
		time.Sleep(time.Until(start.Add(time.Duration(i) * sendInterval)))
		room, payload := i%len(r.rooms), fmt.Sprintf("%-*s", payloadBytes, fmt.Sprint("sent at ", time.Now().UnixNano()))
		group.Go(func() error {
			return r.send(ctx, r.serverOf(room*roomSize), room*roomSize, r.rooms[room], payload, isSignal)
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	var delays []time.Duration
	for want, end := sends*(roomSize-1), time.Now(); len(delays) != want; time.Sleep(sendInterval) {
		if time.Since(end) > settleTime {
			return fmt.Errorf("%d deliveries, want %d", len(delays), want)
		}
		r.mu.Lock()
		delays, r.delays = append(delays, r.delays...), nil
		r.mu.Unlock()
	}
	slices.Sort(delays)
	r.addCell("%.1f, %.1f ms", 1000*delays[len(delays)/2].Seconds(), 1000*delays[len(delays)*99/100].Seconds())
	return nil
}

func (r *connectedRun) measureMemory(connect func() error) error {
	growth, err := r.measureGrowth((*server).settledUsage, func() error { defer time.Sleep(settleTime); return connect() })
	var sum int64
	for _, u := range growth {
		sum += u.Memory
	}
	r.addCell("%.0f KiB", float64(sum)/float64(len(r.rooms)*roomSize)/1024)
	return err
}

func (r *connectedRun) measureProcessor(work func() error) error {
	start := time.Now()
	growth, err := r.measureGrowth((*server).quickUsage, work)
	var most time.Duration
	for _, u := range growth {
		most = max(most, u.ProcessorTime)
	}
	r.addCell("%.1f %%", 100*most.Seconds()/time.Since(start).Seconds())
	return err
}

// measureGrowth returns how much the usage of each server grows during work.
func (r *connectedRun) measureGrowth(read func(*server) (usage, error), work func() error) (growth []usage, err error) {
	before := make([]usage, len(r.servers))
	for i, s := range r.servers {
		if before[i], err = read(s); err != nil {
			return nil, err
		}
	}
	if err := work(); err != nil {
		return nil, err
	}
	for i, s := range r.servers {
		u, err := read(s)
		if err != nil {
			return nil, err
		}
		growth = append(growth, usage{u.Memory - before[i].Memory, u.ProcessorTime - before[i].ProcessorTime, u.Committed - before[i].Committed, u.Term - before[i].Term})
	}
	return growth, nil
}

func (r *connectedRun) addCell(format string, args ...any) {
	r.cells = append(r.cells, fmt.Sprintf(format, args...))
}
