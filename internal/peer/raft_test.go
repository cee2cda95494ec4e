package peer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"

	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/peer/tunnel"
)

// raftPair is the transports of the nodes a and b, on gRPC servers with default
// options.
type raftPair struct {
	net                *simnet.Net
	aTunnels, bTunnels *tunnel.Endpoint
	a, b               *RaftTransport
	knownAddrs         map[string]string // current addresses of nodes that have moved
	handle             func(raft.RPC)    // responds to the calls to b, one at a time like raft
	openTunnels        atomic.Int64
}

func newRaftPair(t testing.TB, wrap func(i int, c net.Conn) net.Conn) *raftPair {
	t.Helper()
	n := simnet.New(time.Millisecond)
	p := &raftPair{
		net:        n,
		knownAddrs: map[string]string{},
		handle:     func(rpc raft.RPC) { rpc.Respond(nil, errors.New("not expected")) },
	}
	lookupAddr := func(node string) (addr string, ok bool) {
		addr, ok = p.knownAddrs[node]
		return addr, ok
	}

	newNode := func(id string) (*tunnel.Endpoint, *RaftTransport) {
		dials := 0
		x := tunnel.NewEndpoint(testOptions(id, func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := n.Dialer(id)(ctx, addr)
			if err == nil && wrap != nil && id == "a" {
				dials++
				c = wrap(dials, c)
			}
			return c, err
		}))
		host := grpc.NewServer(grpc.StreamInterceptor(p.countTunnel))
		x.Register(host)
		lis := n.Listen(id)
		go func() { _ = host.Serve(lis) }()
		t.Cleanup(func() {
			if err := x.Close(); err != nil {
				t.Error(err)
			}
			host.GracefulStop()
		})

		r := NewRaftTransport(x, id, lookupAddr, 300*time.Millisecond, hclog.NewNullLogger())
		t.Cleanup(func() {
			if err := r.Close(); err != nil {
				t.Error(err)
			}
			// the accept loop of NetworkTransport waits before it checks for
			// the end
			time.Sleep(time.Minute)
		})
		return x, r
	}

	p.aTunnels, p.a = newNode("a")
	p.bTunnels, p.b = newNode("b")

	stop := make(chan struct{})
	t.Cleanup(func() { close(stop) })
	go func() {
		for {
			select {
			case rpc := <-p.b.Consumer():
				p.handle(rpc)
			case <-stop:
				return
			}
		}
	}()
	return p
}

// countTunnel is an interceptor that keeps openTunnels up to date.
func (p *raftPair) countTunnel(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	p.openTunnels.Add(1)
	defer p.openTunnels.Add(-1)
	return handle(srv, s)
}

// noKnownAddr is for clusters in which no node has moved.
func noKnownAddr(string) (string, bool) { return "", false }

var fromA = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("a"), Addr: []byte("a")}

func newHeartbeat() *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: fromA, Term: 3, Leader: []byte("a")}
}

// newEntries returns a request that is larger than the messages that a gRPC
// server with default options accepts.
func newEntries() *raft.AppendEntriesRequest {
	r := newHeartbeat()
	r.PrevLogEntry = 7
	r.PrevLogTerm = 2
	r.LeaderCommitIndex = 6
	for i := range 64 {
		r.Entries = append(r.Entries, &raft.Log{
			Index:      uint64(8 + i),
			Term:       3,
			Data:       bytes.Repeat([]byte{byte(i)}, 128<<10),
			Extensions: []byte("sum"),
			AppendedAt: time.Now().UTC(),
		})
	}
	return r
}

func newSnapshot(size int) *raft.InstallSnapshotRequest {
	return &raft.InstallSnapshotRequest{
		RPCHeader:          fromA,
		SnapshotVersion:    1,
		Term:               3,
		Leader:             []byte("a"),
		LastLogIndex:       7,
		LastLogTerm:        2,
		Size:               int64(size),
		Configuration:      raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}}}),
		ConfigurationIndex: 1,
	}
}

// An overloaded node waits longer for a new tunnel, and for a response on an open
// one. Each timeout would cost it another handshake.
func TestRaft_OverloadedCaller(t *testing.T) {
	for _, isOverloaded := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newRaftPair(t, nil)
			p.handle = func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) }
			p.aTunnels.WatchOverload(func() bool { return isOverloaded })

			for _, step := range []string{"dial", "call"} {
				p.net.Cut("a", "b")
				time.AfterFunc(time.Second, p.net.HealAll)
				_, err := appendEntries(p.a, newHeartbeat())
				assert.Equal(t, isOverloaded, err == nil, "%s: %v", step, err)
				time.Sleep(time.Second)
			}
		})
	}
}

// The connections to a server that raft no longer calls do not stay forever.
func TestRaft_FormerServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		p.handle = func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) }
		callB := func() {
			for _, req := range []any{newHeartbeat(), newEntries()} {
				_, err := appendEntries(p.a, req)
				assert.NoError(t, err)
			}
		}

		for range 2 {
			callB()
			time.Sleep(tunnel.IdleTimeout - time.Second)
			assert.Equal(t, 2, p.openTunnels.Load()) // for heartbeats, and for entries
		}

		time.Sleep(time.Minute)
		assert.Equal(t, 0, p.openTunnels.Load())
		callB()
	})
}

// The idle timeout fails no call, neither one that begins at the same instant
// nor one that outlasts it.
func TestRaft_CallAtIdleTimeout(t *testing.T) {
	rng := randomized.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		durations := []time.Duration{0, tunnel.IdleTimeout - 1, tunnel.IdleTimeout, tunnel.IdleTimeout + 1}
		sleep := func() { time.Sleep(durations[rng.IntN(len(durations))]) }

		p := newRaftPair(t, nil)
		p.handle = func(rpc raft.RPC) {
			sleep()
			rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
		}

		req := newHeartbeat()
		req.Entries = []*raft.Log{{Index: 1, Term: 3}}
		for range 30 {
			_, err := appendEntries(p.a, req)
			assert.NoError(t, err)
			sleep()
		}

		time.Sleep(tunnel.IdleTimeout + time.Minute)
		assert.Equal(t, 0, p.openTunnels.Load())
	})
}

// All calls of raft and their responses arrive unchanged, whatever their size.
// Errors keep their text.
func TestRaft_Calls(t *testing.T) {
	for name, tt := range map[string]struct {
		req, resp any
		call      func(r *RaftTransport, req any) (resp any, err error)
	}{
		"heartbeat": {newHeartbeat(), &raft.AppendEntriesResponse{RPCHeader: fromA, Term: 3, LastLog: 9, Success: true}, appendEntries},
		"entries":   {newEntries(), &raft.AppendEntriesResponse{RPCHeader: fromA, Term: 4, LastLog: 9, NoRetryBackoff: true}, appendEntries},
		"vote": {
			&raft.RequestVoteRequest{RPCHeader: fromA, Term: 3, LastLogIndex: 9, LastLogTerm: 2, LeadershipTransfer: true},
			&raft.RequestVoteResponse{RPCHeader: fromA, Term: 3, Granted: true},
			func(r *RaftTransport, req any) (any, error) {
				resp := new(raft.RequestVoteResponse)
				return resp, r.RequestVote("b", "b", req.(*raft.RequestVoteRequest), resp)
			},
		},
		"pre-vote": {
			&raft.RequestPreVoteRequest{RPCHeader: fromA, Term: 3, LastLogIndex: 9, LastLogTerm: 2},
			&raft.RequestPreVoteResponse{RPCHeader: fromA, Term: 3, Granted: true},
			func(r *RaftTransport, req any) (any, error) {
				resp := new(raft.RequestPreVoteResponse)
				return resp, r.RequestPreVote("b", "b", req.(*raft.RequestPreVoteRequest), resp)
			},
		},
		"timeout now": {
			&raft.TimeoutNowRequest{RPCHeader: fromA}, &raft.TimeoutNowResponse{RPCHeader: fromA},
			func(r *RaftTransport, req any) (any, error) {
				resp := new(raft.TimeoutNowResponse)
				return resp, r.TimeoutNow("b", "b", req.(*raft.TimeoutNowRequest), resp)
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newRaftPair(t, nil)
				p.handle = func(rpc raft.RPC) {
					// the transport adds the server ID
					if v, ok := rpc.Command.(*raft.RequestVoteRequest); ok {
						if string(v.Addr) != string(v.ID)+"@"+string(fromA.Addr) {
							t.Errorf("the candidate is %q", v.Addr)
						}
						v.Addr = []byte(p.b.DecodePeer(v.Addr))
					}
					if !reflect.DeepEqual(rpc.Command, tt.req) {
						t.Errorf("got %T, not what was sent", rpc.Command)
					}
					rpc.Respond(tt.resp, nil)
				}

				for range 3 { // the first opens a tunnel, the others use it
					if got, err := tt.call(p.a, tt.req); err != nil || !reflect.DeepEqual(got, tt.resp) {
						t.Errorf("got %+v, %v", got, err)
					}
				}

				p.handle = func(rpc raft.RPC) { rpc.Respond(tt.resp, errors.New("says no")) }
				if _, err := tt.call(p.a, tt.req); err == nil || err.Error() != "says no" {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

func appendEntries(r *RaftTransport, req any) (any, error) {
	resp := new(raft.AppendEntriesResponse)
	return resp, r.AppendEntries("b", "b", req.(*raft.AppendEntriesRequest), resp)
}

// A snapshot of 20 MiB arrives complete, although the application's server
// accepts at most 4 MiB per message, and further calls work.
func TestRaft_Snapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		data := bytes.Repeat([]byte("0123456789abcdef"), 20<<20/16)
		req := newSnapshot(len(data))
		p.handle = func(rpc raft.RPC) {
			h := sha256.New()
			n, err := io.Copy(h, rpc.Reader)
			isComplete := n == int64(len(data)) && bytes.Equal(h.Sum(nil), sha256Sum(data))
			if err != nil || !isComplete || !reflect.DeepEqual(rpc.Command, req) {
				t.Errorf("got %d bytes, %v", n, err)
			}
			rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: fromA, Term: 3, Success: true}, nil)
		}

		for range 2 {
			var resp raft.InstallSnapshotResponse
			if err := p.a.InstallSnapshot("b", "b", req, &resp, bytes.NewReader(data)); err != nil || !resp.Success {
				t.Errorf("got %+v, %v", resp, err)
			}
		}
	})
}

func sha256Sum(b []byte) []byte {
	s := sha256.Sum256(b)
	return s[:]
}

// Heartbeats go to Consumer although raft has set a handler for them
// (hashicorp/raft#695), and there is no pipeline (#611, #612).
func TestRaft_NoFastPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		p.b.SetHeartbeatHandler(func(rpc raft.RPC) {
			t.Error("the fast path was taken")
			rpc.Respond(&raft.AppendEntriesResponse{}, nil)
		})
		consumed := 0
		p.handle = func(rpc raft.RPC) {
			consumed++
			rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
		}

		for range 5 {
			if _, err := appendEntries(p.a, newHeartbeat()); err != nil {
				t.Error(err)
			}
		}
		if consumed != 5 {
			t.Errorf("%d of 5 heartbeats came to Consumer", consumed)
		}

		if _, err := p.a.AppendEntriesPipeline("b", "b"); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
			t.Errorf("got %v", err)
		}
	})
}

// If another node has taken over b's address, no call is sent to it.
func TestRaft_AnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		p.handle = func(raft.RPC) { t.Error("a call was received") }
		err := p.a.RequestVote("z", "b", &raft.RequestVoteRequest{RPCHeader: fromA, Term: 1 << 63}, new(raft.RequestVoteResponse))
		if err == nil || !strings.Contains(err.Error(), `this is node "b", not "z"`) {
			t.Errorf("got %v", err)
		}
	})
}

// blockedConn is a connection whose writes wait until open is closed.
type blockedConn struct {
	net.Conn
	open chan struct{}
}

func (j blockedConn) Write(b []byte) (int, error) {
	<-j.open
	return j.Conn.Write(b)
}

// While a snapshot is blocked for longer than any lease, heartbeats and votes
// are not delayed.
func TestRaft_SeparateConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open := make(chan struct{})
		bulk := make(chan struct{})
		p := newRaftPair(t, func(i int, c net.Conn) net.Conn {
			if i == 2 { // the first connection is for heartbeats
				close(bulk)
				return blockedConn{c, open}
			}
			return c
		})
		p.handle = func(rpc raft.RPC) {
			switch rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
			case *raft.RequestVoteRequest:
				rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
			default:
				rpc.Respond(&raft.InstallSnapshotResponse{}, nil)
			}
		}

		if _, err := appendEntries(p.a, newHeartbeat()); err != nil {
			t.Fatal(err)
		}
		installed := make(chan error)
		go func() {
			data := make([]byte, 20<<20)
			installed <- p.a.InstallSnapshot("b", "b", newSnapshot(len(data)), new(raft.InstallSnapshotResponse), bytes.NewReader(data))
		}()
		<-bulk
		time.Sleep(time.Second)

		for range 20 {
			start := time.Now()
			if _, err := appendEntries(p.a, newHeartbeat()); err != nil {
				t.Error(err)
			}
			assert.NoError(t, p.a.RequestVote("b", "b", &raft.RequestVoteRequest{RPCHeader: fromA, Term: 3}, new(raft.RequestVoteResponse)))
			if took := time.Since(start); took > 20*time.Millisecond {
				t.Errorf("a heartbeat and a vote took %v", took)
			}
		}

		select {
		case err := <-installed:
			t.Errorf("the snapshot was not blocked: %v", err)
		default:
		}
		close(open)
		_ = <-installed
	})
}

// The leader's machine vanishes during a snapshot. The follower, which
// processes no calls during that time, notices within seconds.
func TestRaft_SnapshotLeaderVanishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		begun := make(chan struct{})
		over := make(chan error, 1)
		p.handle = func(rpc raft.RPC) {
			_, _ = io.CopyN(io.Discard, rpc.Reader, 1<<20) // the next call returns the error
			close(begun)
			_, err := io.Copy(io.Discard, rpc.Reader)
			over <- err
			rpc.Respond(nil, err)
		}

		go func() {
			// It fails when the test ends.
			_ = p.a.InstallSnapshot("b", "b", newSnapshot(1<<30), new(raft.InstallSnapshotResponse), endlessSnapshot{})
		}()
		<-begun

		p.net.Blackhole("a", "b")
		start := time.Now()
		err := <-over
		hasStalled := err != nil && strings.Contains(err.Error(), "tunnel: received nothing")
		if took := time.Since(start); !hasStalled || took > tunnel.KeepaliveTimeout+time.Second {
			t.Errorf("got %v after %v", err, took)
		}
	})
}

// endlessSnapshot is a snapshot that is read slowly.
type endlessSnapshot struct{}

func (endlessSnapshot) Read(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return len(p), nil
}

// If an authenticated node sends invalid data, it loses its tunnel. Other
// tunnels are not affected.
func TestRaft_Garbage(t *testing.T) {
	for name, garbage := range map[string][]byte{
		"an unknown call":    {0xff},
		"an incomplete call": {0, 0x93, 0x01},
		"an endless string":  {1, 0xdb, 0xff, 0xff, 0xff, 0xff, 'x'},
		"an endless map":     {0, 0xdf, 0xff, 0xff, 0xff, 0xff},
		"a wrong type":       {2, 0xa1, 'x'},
		"zeros":              make([]byte, 64<<10),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newRaftPair(t, nil)
				p.handle = func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) }

				c, err := p.aTunnels.Dial(withTimeout(t, time.Second), tunnel.RaftControl, "b", "b")
				assert.NoError(t, err)
				if _, err := c.Write(garbage); err != nil {
					t.Fatal(err)
				}
				_ = c.Close() // never fails; the end ends incomplete calls

				if _, err := appendEntries(p.a, newHeartbeat()); err != nil {
					t.Error(err)
				}
				time.Sleep(6 * time.Second) // a closed tunnel ends within 5 s
				if got := p.openTunnels.Load(); got != 1 {
					t.Errorf("%d tunnels, want only that of the heartbeat", got)
				}
			})
		})
	}
}

// Close ends current calls on both sides immediately. Later calls fail until a
// new transport uses the same tunnels.
func TestRaft_Close(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		held := make(chan raft.RPC, 2)
		p.handle = func(rpc raft.RPC) { held <- rpc }

		errs := make(chan error, 2)
		go func() {
			_, err := appendEntries(p.a, newHeartbeat())
			errs <- err
		}()
		go func() {
			_, err := appendEntries(p.a, newEntries())
			errs <- err
		}()
		<-held
		<-held

		start := time.Now()
		for range 2 {
			assert.NoError(t, p.b.Close())
		}
		for range 2 {
			if err := <-errs; err == nil {
				t.Error("a call got a response")
			}
		}
		if took := time.Since(start); took > 10*time.Millisecond {
			t.Errorf("took %v", took)
		}

		_, err := appendEntries(p.a, newHeartbeat())
		if err == nil || !strings.Contains(err.Error(), `node "b" does not accept tunnels for raft-control`) {
			t.Errorf("got %v", err)
		}
		assert.IsError(t, p.b.RequestVote("a", "a", &raft.RequestVoteRequest{RPCHeader: fromA, Term: 3}, new(raft.RequestVoteResponse)), net.ErrClosed)

		again := NewRaftTransport(p.bTunnels, "b", noKnownAddr, 300*time.Millisecond, hclog.NewNullLogger())
		defer again.Close()
		go func() {
			rpc := <-again.Consumer()
			rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
		}()
		if _, err := appendEntries(p.a, newHeartbeat()); err != nil {
			t.Error(err)
		}
	})
}

// The first call reaches a server that is either at the address from lookupAddr
// or at the one in raft's configuration. Another node at the wrong address is
// not mistaken for it, and a wrong address without a response leaves enough
// time for the right one.
func TestRaft_Moved(t *testing.T) {
	for name, tt := range map[string]struct {
		known, configured string
		silent            string // this address does not respond
		fails             bool
	}{
		"known": {known: "b", configured: "old"},
		"known, another node at the configured address": {known: "b", configured: "a"},
		"known, no answer at the configured address":    {known: "b", configured: "old", silent: "old"},
		"configured": {known: "old", configured: "b"},
		"configured, another node at the known address": {known: "a", configured: "b"},
		"configured, no answer at the known address":    {known: "old", configured: "b", silent: "old"},
		"neither":                           {known: "old", configured: "older", fails: true},
		"another node at the known address": {known: "a", configured: "old", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newRaftPair(t, nil)
				p.knownAddrs["b"] = tt.known
				if tt.silent != "" {
					p.net.Cut("a", tt.silent)
				}
				p.handle = func(rpc raft.RPC) { rpc.Respond(&raft.RequestVoteResponse{RPCHeader: fromA, Granted: true}, nil) }

				var resp raft.RequestVoteResponse
				start := time.Now()
				err := p.a.RequestVote("b", raft.ServerAddress(tt.configured), &raft.RequestVoteRequest{RPCHeader: fromA, Term: 3}, &resp)
				if (err != nil) != tt.fails || resp.Granted == tt.fails {
					t.Errorf("got %+v, %v", resp, err)
				}
				for _, place := range []string{tt.known, tt.configured} {
					if tt.fails && !strings.Contains(err.Error(), "at "+place+":") {
						t.Errorf("got %v, which does not name %s", err, place)
					}
				}
				if took := time.Since(start); took > 2*300*time.Millisecond {
					t.Errorf("took %v", took)
				}
			})
		})
	}
}

// TestRaft_LogsFailures lets calls with entries fail. The transport logs one
// warning after failureLogDelay, and one line when a call succeeds. Failures
// before and after a long time without calls are different periods.
func TestRaft_LogsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		r := &RaftTransport{failures: map[raft.ServerID]*failurePeriod{}, logger: zap.New(core)}

		for _, tt := range []struct {
			after time.Duration
			err   error
			lines int
		}{
			{0, net.ErrClosed, 0},
			{failureLogDelay / 2, net.ErrClosed, 0},
			{time.Minute, net.ErrClosed, 0},
			{failureLogDelay, net.ErrClosed, 1},
			{time.Second, net.ErrClosed, 1},
			{time.Second, nil, 2},
			{time.Second, nil, 2},
		} {
			time.Sleep(tt.after)
			r.logFailures("b/1", tt.err)
			if logs.Len() != tt.lines {
				t.Errorf("after %v and %v: %d lines, want %d", tt.after, tt.err, logs.Len(), tt.lines)
			}
		}

		r.unreachable = map[raft.ServerID]chan struct{}{"b/1": make(chan struct{})}
		r.logFailures("b/1", net.ErrClosed)
		time.Sleep(failureLogDelay)
		r.logFailures("b/1", net.ErrClosed)
		if logs.Len() != 2 {
			t.Error("logged a server that responds to no heartbeats either")
		}
	})
}

// A reset costs one heartbeat, however many tunnels it has ended.
func TestRaft_HeartbeatAfterReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		p.handle = func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{}, nil) }
		for range 3 {
			go func() { _, _ = appendEntries(p.a, newHeartbeat()) }()
		}
		time.Sleep(time.Second)
		assert.Equal(t, 3, p.openTunnels.Load())

		p.net.Reject("a", "b") // otherwise most tunnels get a successor
		p.net.Reset("a", "b")
		time.Sleep(10 * time.Millisecond)
		p.net.Heal("a", "b")
		time.Sleep(time.Second)
		_, _ = appendEntries(p.a, newHeartbeat())
		_, err := appendEntries(p.a, newHeartbeat())
		assert.NoError(t, err)
	})
}

// A follower's tunnels may be as old as the last election. If the leader has
// restarted since then, they must not cost the follower that leader's vote.
func TestRaft_VoteAfterReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRaftPair(t, nil)
		p.handle = func(rpc raft.RPC) { rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil) }
		requestVote := func() (bool, error) {
			var resp raft.RequestVoteResponse
			err := p.a.RequestVote("b", "b", &raft.RequestVoteRequest{RPCHeader: fromA, Term: 3}, &resp)
			return resp.Granted, err
		}
		for range 3 {
			go func() { _, _ = requestVote() }()
		}
		time.Sleep(time.Second)
		assert.Equal(t, 3, p.openTunnels.Load())

		p.net.Reject("a", "b") // otherwise most tunnels get a successor
		p.net.Reset("a", "b")
		time.Sleep(10 * time.Millisecond)
		p.net.Heal("a", "b")
		time.Sleep(time.Second)

		granted, err := requestVote()
		assert.NoError(t, err)
		assert.True(t, granted)
	})
}
