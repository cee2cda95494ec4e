package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/peerpb"
	"example.com/chat/internal/peer/tunnel"
)

// fakeReplica and fakeMembership call their fields. A test must set those that
// it uses.
type fakeReplica struct {
	forwarded func(ctx context.Context, commands [][]byte) ([]nodeinfo.Outcome, uint64, error)
	readIndex func(ctx context.Context) (uint64, error)
	stateHash func(ctx context.Context, index uint64) (uint64, error)
	backup    func(ctx context.Context, w io.Writer) error
	term      func() (uint64, error)
	stranger  string       // ID of a node that is not a server
	removed   *atomic.Bool // no node is a server any more; may be nil
	signals   SignalsFunc
}

func (f fakeReplica) HasServer(id string) bool {
	return id != f.stranger && (f.removed == nil || !f.removed.Load())
}

func (f fakeReplica) Forwarded(ctx context.Context, commands [][]byte) ([]nodeinfo.Outcome, uint64, error) {
	return f.forwarded(ctx, commands)
}
func (f fakeReplica) LeaderReadIndex(ctx context.Context) (uint64, error) { return f.readIndex(ctx) }
func (f fakeReplica) GetStateHash(ctx context.Context, index uint64) (uint64, error) {
	return f.stateHash(ctx, index)
}

func (f fakeReplica) SendSnapshot(ctx context.Context, w io.Writer) error { return f.backup(ctx, w) }
func (f fakeReplica) Backup(ctx context.Context, w io.Writer) error       { return f.backup(ctx, w) }
func (f fakeReplica) CurrentTerm() (uint64, error)                        { return f.term() }

type fakeMembership struct {
	promise func(attempt string) (string, nodeinfo.Cluster, error)
	adopt   func(attempt string, c nodeinfo.Cluster) error
	join    func(ctx context.Context, n nodeinfo.Info, forwarded bool) (string, error)
	self    func() nodeinfo.Info
}

func (f fakeMembership) Promise(attempt string) (string, nodeinfo.Cluster, error) {
	return f.promise(attempt)
}
func (f fakeMembership) Adopt(attempt string, c nodeinfo.Cluster) error { return f.adopt(attempt, c) }
func (f fakeMembership) Join(ctx context.Context, n nodeinfo.Info, forwarded bool) (string, error) {
	return f.join(ctx, n, forwarded)
}
func (f fakeMembership) Self() nodeinfo.Info { return f.self() }

// newCallPair starts the nodes a and b. Both serve calls with r and m.
func newCallPair(t testing.TB, l fakeReplica, m Membership) (n *simnet.Net, a, b *Calls) {
	t.Helper()
	n = simnet.New(time.Millisecond)
	var all [2]*Calls
	for i, id := range []string{"a", "b"} {
		x := tunnel.NewEndpoint(testOptions(id, n.Dialer(id)))
		host := grpc.NewServer()
		x.Register(host)
		lis := n.Listen(id)
		go func() { _ = host.Serve(lis) }()

		c := NewCalls(x)
		all[i] = c
		t.Cleanup(func() {
			if err := errors.Join(c.Stop(), x.Close()); err != nil {
				t.Error(err)
			}
			host.GracefulStop()
		})
		c.Serve(l, m, l.signals)
	}
	return n, all[0], all[1]
}

func withTimeout(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Requests and responses arrive unchanged.
func TestCalls_RoundTrip(t *testing.T) {
	info := nodeinfo.Info{
		ID:          "n",
		Address:     "n:1",
		ServerID:    "n/i",
		ClusterID:   "c",
		Formed:      true,
		Expect:      3,
		Level:       2,
		Applied:     7,
		ReadReplica: true,
		MaxVoters:   3,
		LowDisk:     true,
		UsageLimit:  5,
		Options:     "o",
	}
	formed := nodeinfo.Cluster{ID: "c", Servers: []nodeinfo.Info{info, {ID: "m", ServerID: "m", Address: "m:1"}}}
	same := func(got, want any) {
		t.Helper()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}

	synctest.Test(t, func(t *testing.T) {
		_, a, _ := newCallPair(t, fakeReplica{
			forwarded: func(_ context.Context, commands [][]byte) ([]nodeinfo.Outcome, uint64, error) {
				same(commands, [][]byte{[]byte("one"), {}, []byte("three")})
				return []nodeinfo.Outcome{{Result: []byte("r1")}, {Err: chaterr.ErrOverloaded}, {Result: []byte{}}}, 42, nil
			},
			readIndex: func(context.Context) (uint64, error) { return 43, nil },
			stateHash: func(_ context.Context, index uint64) (uint64, error) { return index | 1<<63, nil },
			term:      func() (uint64, error) { return 44, nil },
		}, fakeMembership{
			promise: func(attempt string) (string, nodeinfo.Cluster, error) { return attempt + "!", formed, nil },
			adopt: func(attempt string, c nodeinfo.Cluster) error {
				same(attempt, "000000000001.n")
				same(c, formed)
				return nil
			},
			join: func(_ context.Context, n nodeinfo.Info, forwarded bool) (string, error) {
				same(n, info)
				same(forwarded, true)
				return "c", nil
			},
			self: func() nodeinfo.Info { return info },
		})
		ctx := withTimeout(t, time.Second)

		outcomes, index, err := a.Forward(ctx, "b", "b", [][]byte{[]byte("one"), nil, []byte("three")})
		same([]any{len(outcomes), index, err}, []any{3, uint64(42), nil})
		same(outcomes[0], nodeinfo.Outcome{Result: []byte("r1")})
		same(errors.Is(outcomes[1].Err, chaterr.ErrOverloaded), true)
		same(outcomes[2], nodeinfo.Outcome{Result: []byte{}})

		index, err = a.ReadIndex(ctx, "b", "b")
		same([]any{index, err}, []any{uint64(43), nil})

		hash, err := a.GetStateHash(ctx, nodeinfo.Server{ID: "b", ServerID: "b", Address: "b"}, 44)
		same([]any{hash, err}, []any{uint64(44 | 1<<63), nil})

		term, err := a.CurrentTerm(ctx, nodeinfo.Server{ID: "b", ServerID: "b", Address: "b"})
		same([]any{term, err}, []any{uint64(44), nil})

		other := nodeinfo.Server{ID: "b", ServerID: "b/another data directory", Address: "b"}
		_, err = a.CurrentTerm(ctx, other)
		same(errors.Is(err, chaterr.ErrPeerRejected), true)
		_, err = a.GetStateHash(ctx, other, 44)
		same(errors.Is(err, chaterr.ErrPeerRejected), true)

		highest, in, err := a.Promise(ctx, "b", "b", "x")
		same([]any{highest, in, err}, []any{"x!", formed, nil})
		same(a.Adopt(ctx, "b", "b", "000000000001.n", formed), nil)

		id, err := a.Join(ctx, "b", "b", info, true)
		same([]any{id, err}, []any{"c", nil})

		got, err := a.Probe(ctx, "b", "b")
		same([]any{got, err}, []any{info, nil})
	})
}

// A large backup arrives complete. If the sender fails, the receiver gets the
// error, and if the receiver fails, the sender stops.
func TestCalls_Backup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := bytes.Repeat([]byte("0123456789abcdef"), 20_000)
		var fails error
		more := 1
		ended := make(chan error, 1)
		_, a, _ := newCallPair(t, fakeReplica{backup: func(ctx context.Context, w io.Writer) error {
			var err error
			for i := 0; i < more && err == nil; i++ {
				_, err = w.Write(data)
			}
			ended <- err
			return errors.Join(err, fails)
		}}, fakeMembership{})

		var got bytes.Buffer
		err := a.Backup(withTimeout(t, time.Minute), "b", "b", &got)
		sendErr := <-ended
		if err != nil || sendErr != nil || !bytes.Equal(got.Bytes(), data) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}

		fails = chaterr.ErrFault
		assert.IsError(t, a.Backup(withTimeout(t, time.Minute), "b", "b", io.Discard), chaterr.ErrFault)
		_ = <-ended

		full := errors.New("disk full")
		more = 1_000_000
		fullDisk := writerFunc(func([]byte) (int, error) { return 0, full })
		assert.IsError(t, a.Backup(withTimeout(t, time.Minute), "b", "b", fullDisk), full)
		if err := <-ended; err == nil {
			t.Error("the sender got no error")
		}
	})
}

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(p []byte) (int, error) { return w(p) }

// A backup lasts longer than its network connections.
func TestCalls_BackupResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rng := randomized.Rand(t)
		data := make([]byte, 2<<20)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
		n, a, _ := newCallPair(t, fakeReplica{backup: func(_ context.Context, w io.Writer) error {
			_, err := w.Write(data)
			return err
		}}, fakeMembership{})
		n.SetBandwidth("a", "b", 200_000)

		var resetter sync.WaitGroup
		t.Cleanup(resetter.Wait)
		resetter.Go(func() {
			time.Sleep(time.Second)
			for t.Context().Err() == nil {
				time.Sleep(time.Duration(rng.Int64N(int64(9 * time.Second))))
				n.Reset("a", "b")
			}
		})

		var got bytes.Buffer
		if err := a.Backup(t.Context(), "", "b", &got); err != nil || !bytes.Equal(got.Bytes(), data) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

// Only servers of the cluster may send commands of users, and read at the
// leader.
func TestCalls_Strangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, _ := newCallPair(t, fakeReplica{
			stranger: "a",
			forwarded: func(context.Context, [][]byte) ([]nodeinfo.Outcome, uint64, error) {
				return nil, 1, errors.New("executed")
			},
			readIndex: func(context.Context) (uint64, error) { return 1, errors.New("executed") },
			term:      func() (uint64, error) { return 44, nil },
		}, fakeMembership{})

		ctx := withTimeout(t, time.Second)
		_, _, forward := a.Forward(ctx, "b", "b", nil)
		_, readIndex := a.ReadIndex(ctx, "b", "b")
		for name, err := range map[string]error{"forward": forward, "read index": readIndex} {
			if !errors.Is(err, chaterr.ErrNoLeader) || !strings.Contains(err.Error(), `"a" is not a server of this cluster`) {
				t.Errorf("%s: got %v", name, err)
			}
		}

		if _, err := a.CurrentTerm(ctx, nodeinfo.Server{ID: "b", ServerID: "b", Address: "b"}); err != nil {
			t.Errorf("current term: %v", err)
		}
	})
}

// Errors of package chaterr keep their identity and text. The text of other
// errors is not sent.
func TestCalls_Errors(t *testing.T) {
	secret := errors.New("open /var/lib/secret: no such file")
	for _, want := range []error{
		chaterr.ErrNoLeader, chaterr.ErrDraining, chaterr.ErrOverloaded, chaterr.ErrFault, chaterr.ErrClosed, chaterr.ErrUnknownOutcome,
		chaterr.ErrInvalid, chaterr.ErrLimit, chaterr.ErrOtherCluster, chaterr.ErrUpgradeNeeded, chaterr.ErrNodeIDTaken, secret,
	} {
		synctest.Test(t, func(t *testing.T) {
			failure := errors.Join(want, errors.New("and more"))
			_, a, _ := newCallPair(t,
				fakeReplica{
					forwarded: func(context.Context, [][]byte) ([]nodeinfo.Outcome, uint64, error) { return nil, 0, failure },
					readIndex: func(context.Context) (uint64, error) { return 0, failure },
					term:      func() (uint64, error) { return 0, failure },
				},
				fakeMembership{
					promise: func(string) (string, nodeinfo.Cluster, error) { return "", nodeinfo.Cluster{}, failure },
					adopt:   func(string, nodeinfo.Cluster) error { return failure },
					join:    func(context.Context, nodeinfo.Info, bool) (string, error) { return "", failure },
				})

			ctx := withTimeout(t, time.Second)
			_, _, forward := a.Forward(ctx, "b", "b", nil)
			_, readIndex := a.ReadIndex(ctx, "b", "b")
			_, term := a.CurrentTerm(ctx, nodeinfo.Server{ID: "b", ServerID: "b", Address: "b"})
			_, _, promise := a.Promise(ctx, "b", "b", "x")
			adopt := a.Adopt(ctx, "b", "b", "x", nodeinfo.Cluster{})
			_, join := a.Join(ctx, "b", "b", nodeinfo.Info{}, false)

			for name, got := range map[string]error{
				"forward":      forward,
				"read index":   readIndex,
				"current term": term,
				"promise":      promise,
				"adopt":        adopt,
				"join":         join,
			} {
				if want == secret {
					if got == nil || strings.Contains(got.Error(), "secret") || errors.Is(got, chaterr.ErrUnknownOutcome) {
						t.Errorf("%s: got %v", name, got)
					}
				} else if !errors.Is(got, want) || !strings.Contains(got.Error(), "and more") {
					t.Errorf("%s: got %v, want %v", name, got, want)
				}
			}
		})
	}
}

// During an upgrade, the other node may not know a method. Retrying the call
// would be useless.
func TestCalls_UnknownMethod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, _ := newCallPair(t, fakeReplica{}, fakeMembership{})
		err := a.Invoke(withTimeout(t, time.Second), "b", "b", "/raftchat.admin.v1.ClusterService/New",
			&peerpb.ProbeRequest{}, &peerpb.ProbeResponse{})
		assert.IsError(t, err, chaterr.ErrUpgradeNeeded)
	})
}

// A call without a response ends at its deadline or earlier. The error is
// ErrUnknownOutcome if the call was sent, and ErrNoLeader if not.
func TestCalls_Unanswered(t *testing.T) {
	for name, tt := range map[string]struct {
		spoil func(n *simnet.Net, b *Calls)
		known bool // a call succeeds first
		took  time.Duration
		want  error
	}{
		"a handler that hangs":       {func(*simnet.Net, *Calls) {}, true, time.Second, chaterr.ErrUnknownOutcome},
		"a network partition":        {func(n *simnet.Net, _ *Calls) { n.Cut("a", "b") }, true, time.Second, chaterr.ErrUnknownOutcome},
		"a network partition before": {func(n *simnet.Net, _ *Calls) { n.Cut("a", "b") }, false, time.Second, chaterr.ErrNoLeader},
		"a broken connection":        {func(n *simnet.Net, _ *Calls) { time.AfterFunc(time.Second/2, func() { n.Reset("a", "b") }) }, true, time.Second / 2, chaterr.ErrUnknownOutcome},
		"a node that does not run":   {func(n *simnet.Net, _ *Calls) { n.Reject("a", "b") }, false, 0, chaterr.ErrNoLeader},
		"a node that has ended": {func(n *simnet.Net, _ *Calls) {
			n.Reject("a", "b")
			n.Reset("a", "b")
			time.Sleep(time.Second)
		}, true, 0, chaterr.ErrNoLeader},
		"a node that stops":              {func(_ *simnet.Net, b *Calls) { time.AfterFunc(time.Second/2, func() { _ = b.Stop() }) }, true, time.Second / 2, chaterr.ErrUnknownOutcome},
		"a node that has stopped before": {func(_ *simnet.Net, b *Calls) { _ = b.Stop() }, false, 0, chaterr.ErrNoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				given := make(chan time.Duration, 1)
				n, a, b := newCallPair(t, fakeReplica{forwarded: func(ctx context.Context, _ [][]byte) ([]nodeinfo.Outcome, uint64, error) {
					by, _ := ctx.Deadline()
					given <- time.Until(by)
					<-ctx.Done()
					return nil, 0, ctx.Err()
				}}, fakeMembership{self: func() nodeinfo.Info { return nodeinfo.Info{ID: "b"} }})
				if tt.known {
					if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err != nil {
						t.Fatal(err)
					}
				}

				tt.spoil(n, b)
				start := time.Now()
				_, _, err := a.Forward(withTimeout(t, time.Second), "b", "b", nil)
				took := time.Since(start)

				if !errors.Is(err, tt.want) || took < tt.took || took > tt.took+20*time.Millisecond {
					t.Errorf("got %v after %v", err, took)
				}
				if tt.want == chaterr.ErrNoLeader && (len(given) > 0 || errors.Is(err, chaterr.ErrUnknownOutcome)) {
					t.Errorf("the node has received the call: got %v", err)
				}
				select {
				case d := <-given:
					if d <= 900*time.Millisecond || d > time.Second {
						t.Errorf("the handler has a deadline of %v", d)
					}
				default:
				}
			})
		})
	}
}

// A panic in a handler fails only that call, and its text is not sent.
func TestCalls_Panic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, _ := newCallPair(t, fakeReplica{readIndex: func(context.Context) (uint64, error) { panic("a defect") }},
			fakeMembership{self: func() nodeinfo.Info { return nodeinfo.Info{ID: "b"} }})
		_, err := a.ReadIndex(withTimeout(t, time.Second), "b", "b")
		if status.Code(err) != codes.Internal || strings.Contains(err.Error(), "a defect") {
			t.Errorf("got %v", err)
		}
		if got, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err != nil || got.ID != "b" {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

// The connection to a node loses all packets, but new connections work. Calls
// succeed again within seconds.
func TestCalls_DeadTunnel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, _ := newCallPair(t, fakeReplica{}, fakeMembership{self: func() nodeinfo.Info { return nodeinfo.Info{ID: "b"} }})
		if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		n.Blackhole("a", "b")
		start := time.Now()
		for {
			if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err == nil {
				break
			}
			if time.Since(start) > time.Minute {
				t.Fatal("no call in a minute")
			}
			time.Sleep(10 * time.Millisecond)
		}
		if took := time.Since(start); took > tunnel.KeepaliveTimeout+8*time.Second {
			t.Errorf("took %v", took)
		}
	})
}

// When a node that was unreachable opens a tunnel, it can be called
// immediately.
func TestCalls_NodeReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := newCallPair(t, fakeReplica{}, fakeMembership{self: func() nodeinfo.Info { return nodeinfo.Info{ID: "b"} }})
		n.Reject("a", "b")
		for range 100 {
			if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err == nil {
				t.Fatal("an unreachable node has responded")
			}
			time.Sleep(50 * time.Millisecond)
		}

		n.Heal("a", "b")
		if _, err := b.Probe(withTimeout(t, time.Second), "a", "a"); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err != nil {
			t.Errorf("after the return: %v", err)
		}
	})
}

// The leader calls a node that has moved at both addresses. Neither call may
// end the other one.
func TestCalls_TwoAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowly := func() nodeinfo.Info {
			time.Sleep(time.Second)
			return nodeinfo.Info{ID: "b"}
		}
		_, a, _ := newCallPair(t, fakeReplica{}, fakeMembership{self: slowly})
		result := make(chan error)
		go func() {
			_, err := a.Probe(withTimeout(t, time.Minute), "b", "b")
			result <- err
		}()
		synctest.Wait()

		_, err := a.Probe(withTimeout(t, time.Minute), "b", "elsewhere")
		assert.Error(t, err)
		assert.NoError(t, <-result)
	})
}

// Calls follow a node to a new address. Another node at its old address is not
// mistaken for it.
func TestCalls_NodeMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := newCallPair(t, fakeReplica{}, fakeMembership{self: func() nodeinfo.Info { return nodeinfo.Info{ID: "b"} }})
		if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); err != nil {
			t.Fatal(err)
		}

		host := grpc.NewServer()
		b.tunnels.Register(host)
		lis := n.Listen("b2")
		go func() { _ = host.Serve(lis) }()
		defer host.Stop()
		if _, err := a.Probe(withTimeout(t, time.Second), "b", "b2"); err != nil {
			t.Error(err)
		}
		if got := len(a.pool); got != 1 {
			t.Errorf("%d connections", got)
		}

		_, err := a.Probe(withTimeout(t, time.Second), "z", "b")
		if status.Code(err) != codes.Unavailable || !strings.Contains(strings.ReplaceAll(err.Error(), `\`, ""), `this is node "b", not "z"`) {
			t.Errorf("got %v", err)
		}
	})
}

// PeerService cannot be called through the application's server.
func TestCalls_NotOnHostServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, _ := newCallPair(t, fakeReplica{}, fakeMembership{})
		cc, err := grpc.NewClient("passthrough:///b", grpc.WithContextDialer(n.Dialer("stranger")),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		assert.NoError(t, err)
		defer cc.Close()

		for _, m := range peerpb.PeerService_ServiceDesc.Methods {
			err := cc.Invoke(t.Context(), "/"+peerpb.PeerService_ServiceDesc.ServiceName+"/"+m.MethodName, &peerpb.ProbeRequest{}, &peerpb.ProbeResponse{})
			if status.Code(err) != codes.Unimplemented {
				t.Errorf("%s: got %v", m.MethodName, err)
			}
		}
	})
}

// Stop ends calls on both sides. It works more than once, and before Serve.
// Later calls are not sent.
func TestCalls_Stop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := newCallPair(t, fakeReplica{readIndex: func(ctx context.Context) (uint64, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}}, fakeMembership{})
		over := make(chan error, 1)
		go func() {
			_, err := a.ReadIndex(withTimeout(t, time.Hour), "b", "b")
			over <- err
		}()
		time.Sleep(time.Second)

		start := time.Now()
		assert.NoError(t, errors.Join(a.Stop(), a.Stop(), b.Stop()))
		assert.IsError(t, <-over, chaterr.ErrUnknownOutcome)
		if took := time.Since(start); took != 0 {
			t.Errorf("took %v", took)
		}

		if _, err := a.Probe(withTimeout(t, time.Second), "b", "b"); !errors.Is(err, chaterr.ErrClosed) {
			t.Errorf("got %v", err)
		}
		assert.NoError(t, NewCalls(tunnel.NewEndpoint(testOptions("c", nil))).Stop())
	})
}

// newIsolatedCalls returns Calls whose dials all fail. onDial receives the
// address of each dial.
func newIsolatedCalls(t *testing.T, onDial func(addr string)) *Calls {
	n := NewNetwork(testOptions("a", func(_ context.Context, addr string) (net.Conn, error) {
		onDial(addr)
		return nil, errors.New("connection refused")
	}), zap.NewNop())
	t.Cleanup(func() { assert.NoError(t, n.Close()) })
	return n.Calls
}

// The address of a call is dialled unchanged.
func TestCalls_Address(t *testing.T) {
	for _, addr := range []string{"b", "10.0.0.1:8443", "[2001:db8::1]:8443", "[fe80::1%eth0]:8443", "b.example.com:8443"} {
		synctest.Test(t, func(t *testing.T) {
			dialled := make(chan string, 100)
			calls := newIsolatedCalls(t, func(addr string) { dialled <- addr })

			_, err := calls.Probe(withTimeout(t, time.Second), "b", addr)
			assert.Error(t, err)
			assert.Contains(t, err.Error(), "connection refused")
			assert.Equal(t, addr, <-dialled)
		})
	}
}

// Connections that are no longer used are not dialled again, and the next new
// connection closes them.
func TestCalls_UnusedConns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int64
		calls := newIsolatedCalls(t, func(string) { dials.Add(1) })
		call := func(id string) {
			_, err := calls.Probe(withTimeout(t, time.Second), id, id)
			assert.Error(t, err)
		}
		for _, id := range []string{"b", "c", "d"} {
			call(id)
		}

		time.Sleep(2 * tunnel.IdleTimeout)
		before := dials.Load()
		time.Sleep(10 * time.Minute)
		assert.Equal(t, before, dials.Load())

		call("e")
		assert.Equal(t, 1, len(calls.pool))
	})
}
