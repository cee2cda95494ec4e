package tunnel

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"golang.org/x/net/nettest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/peer/peerpb"
)

// testOptions returns the options of a node in the cluster "x" with the ID "c".
func testOptions(id string, dial func(context.Context, string) (net.Conn, error)) Options {
	return Options{
		ID:        id,
		Cluster:   "x",
		ClusterID: func() string { return "c" },
		Secret:    bytes.Repeat([]byte("s"), 32),
		Dial:      dial,
		Logger:    zap.NewNop(),
	}
}

// newPair starts node b with a gRPC server, and node a, which can dial it.
func newPair(t testing.TB, change func(a, b *Options), server ...grpc.ServerOption) (n *simnet.Net, a, b *Endpoint, accepted chan *Conn) {
	n = simnet.New(0)
	aOptions := testOptions("a", n.Dialer("a"))
	bOptions := testOptions("b", n.Dialer("b"))
	if change != nil {
		change(&aOptions, &bOptions)
	}

	a = NewEndpoint(aOptions)
	b = NewEndpoint(bOptions)
	accepted = make(chan *Conn, 16)
	for _, p := range []Purpose{RaftControl, RaftBulk, GossipStream, GossipPackets, Call} {
		a.Handle(p, func(*Conn) {})
		b.Handle(p, func(c *Conn) { accepted <- c })
	}

	host := grpc.NewServer(server...)
	b.Register(host)
	lis := n.Listen("b")
	go func() { _ = host.Serve(lis) }()
	t.Cleanup(func() {
		for _, x := range []*Endpoint{a, b} {
			if err := x.Close(); err != nil {
				t.Error(err)
			}
		}
		host.GracefulStop() // returns because Close has ended the tunnels
	})
	return n, a, b, accepted
}

func dial(t testing.TB, a *Endpoint, p Purpose, node, addr string) (*Conn, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return a.Dial(ctx, p, node, addr)
}

// TestConn_Conformance runs nettest.TestConn, in real time.
func TestConn_Conformance(t *testing.T) {
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		_, a, b, accepted := newPair(t, nil)
		c, err := dial(t, a, RaftControl, "b", "b")
		if err != nil {
			return nil, nil, nil, err
		}
		stop = func() {
			_ = a.Close()
			_ = b.Close()
		}
		return c, <-accepted, stop, nil
	})
}

// Frames that Write sends fit into a buffer of 32 KiB, with their headers and
// the overhead of TLS.
func TestConn_FullFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, sent, end := newScriptedConn()
		defer end()

		want := make([]byte, 100<<10)
		for i := range want {
			want[i] = byte(i / 7)
		}
		if n, err := c.Write(want); n != len(want) || err != nil {
			t.Fatalf("wrote %d bytes: %v", n, err)
		}
		synctest.Wait()

		var got []byte
		for len(sent) > 0 {
			frame := <-sent
			got = append(got, frame...)
			if size := proto.Size(&peerpb.TunnelRequest{Data: frame}) + frameOverhead; size > 32<<10 {
				t.Errorf("a frame of %d bytes", size)
			}
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%d bytes arrived that differ from the %d that were written", len(got), len(want))
		}
	})
}

// bindingStream detects calls of send or receive before context.
type bindingStream struct {
	*scriptedStream
	bound, usedUnbound atomic.Bool
}

func (s *bindingStream) context() context.Context {
	s.bound.Store(true)
	return s.scriptedStream.context()
}
func (s *bindingStream) send(b []byte) error {
	s.recordUse()
	return s.scriptedStream.send(b)
}
func (s *bindingStream) receive() ([]byte, error) {
	s.recordUse()
	return s.scriptedStream.receive()
}
func (s *bindingStream) recordUse() {
	if !s.bound.Load() {
		s.usedUnbound.Store(true)
	}
}

// A stream is bound to its connection before the first call of send or receive.
func TestConn_Bound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 100 {
			ctx, cancel := context.WithCancel(t.Context())
			s := &bindingStream{scriptedStream: &scriptedStream{ctx: ctx, in: [][]byte{{1}}, sent: make(chan []byte, 1)}}
			_, err := newConn(s, func() {}, cancel).Write([]byte{2})
			synctest.Wait()
			cancel()
			if err != nil || s.usedUnbound.Load() {
				t.Fatalf("the stream was used before it was bound, or: %v", err)
			}
		}
	})
}

// Each Dial returns, with or without an error, if its connection breaks
// meanwhile. With streams that were not bound to their connection, time stood
// still in this test in nine of twelve runs.
func TestDial_ConnectionBreaks(t *testing.T) {
	heavy.OrRace(t) // it needs 2,700 handshakes
	synctest.Test(t, func(t *testing.T) {
		n, a, b, _ := newPair(t, func(a, _ *Options) {
			reach := a.Dial
			a.Dial = func(ctx context.Context, to string) (net.Conn, error) {
				time.Sleep(time.Millisecond) // a new connection is not immediate
				return reach(ctx, to)
			}
		})
		b.Handle(RaftControl, func(*Conn) {})

		for range 300 {
			if _, err := dial(t, a, RaftControl, "b", "b"); err != nil {
				t.Fatal(err)
			}
			var opened sync.WaitGroup
			for range 8 {
				opened.Go(func() { _, _ = dial(t, a, RaftControl, "b", "b") })
			}
			n.Reset("a", "b")
			opened.Wait()
			synctest.Wait() // until both sides have noticed
		}
	})
}

// Up to bufferedFrames frames are received before they are read, and are
// returned in order.
func TestConn_ReceiveBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frames [][]byte
		for i := range byte(3 * bufferedFrames) {
			frames = append(frames, []byte{i})
		}
		c, _, end := newScriptedConn(frames...)
		defer end()

		synctest.Wait()
		// receiveLoop holds one more
		if left := len(c.stream.(*scriptedStream).in); left != len(frames)-bufferedFrames-1 {
			t.Errorf("%d of %d frames are left", left, len(frames))
		}

		for _, want := range frames {
			if got, err := c.ReadFrame(); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("got %v, %v, want %v", got, err, want)
			}
		}
	})
}

// Up to bufferedFrames frames are written before they are sent. After Close,
// all of them are sent in order before this side ends.
func TestConn_SendBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		frames := &scriptedStream{ctx: ctx, sent: make(chan []byte)}
		ended := make(chan struct{})
		c := newConn(frames, func() { close(ended) }, cancel)

		_ = c.SetWriteDeadline(time.Now().Add(time.Second)) // never fails, like Close below
		n := byte(0)
		for ; ; n++ {
			_, err := c.Write([]byte{n})
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			assert.NoError(t, err)
		}
		if want := byte(bufferedFrames + 1); n != want { // sendLoop holds one more
			t.Errorf("%d frames were written, want %d", n, want)
		}

		_ = c.Close()
		for want := range n {
			select {
			case got := <-frames.sent:
				if !bytes.Equal(got, []byte{want}) {
					t.Fatalf("sent is %v, want %v", got, want)
				}
			case <-ended:
				t.Fatalf("it ended after %d frames of %d", want, n)
			}
		}
		<-ended
	})
}

func TestTunnel_Rejects(t *testing.T) {
	other := func() string { return "other" }
	none := func() string { return "" }
	secret := testOptions("", nil).Secret
	newSecret := bytes.Repeat([]byte("t"), 32)
	rotate := func(o *Options) {
		o.Secret = newSecret
		o.OldSecret = secret
	}

	for name, tt := range map[string]struct {
		spoil   func(a, b *Options)
		purpose Purpose
		node    string
		want    string // empty if the tunnel opens
	}{
		"valid":                              {nil, RaftControl, "b", ""},
		"another secret":                     {func(a, _ *Options) { a.Secret = newSecret }, GossipStream, "b", "secrets differ"},
		"the new secret first on the caller": {func(a, _ *Options) { rotate(a) }, RaftControl, "b", ""},
		"the new secret first on the other":  {func(_, b *Options) { rotate(b) }, RaftControl, "b", ""},
		"the old secret last on the caller": {func(a, b *Options) {
			rotate(a)
			b.Secret = newSecret
		}, RaftControl, "b", ""},
		"the old secret last on the other": {func(a, b *Options) {
			a.Secret = newSecret
			rotate(b)
		}, RaftControl, "b", ""},
		"two other secrets": {func(a, b *Options) {
			rotate(a)
			b.Secret = []byte("other")
		}, RaftControl, "b", "secrets differ"},
		"no secret":                            {func(a, _ *Options) { a.Secret = nil }, GossipStream, "b", "secrets differ"},
		"another name":                         {func(a, _ *Options) { a.Cluster = "y" }, GossipStream, "b", `cluster named "x", not "y"`},
		"another cluster":                      {func(a, _ *Options) { a.ClusterID = other }, GossipStream, "b", `belongs to cluster "c", not "other"`},
		"another node":                         {nil, RaftControl, "z", `this is node "b", not "z"`},
		"raft with any node":                   {nil, RaftControl, "", `this is node "b", not ""`},
		"calls to any node":                    {nil, Call, "", ""},
		"gossip with any node":                 {nil, GossipStream, "", ""},
		"raft from a node without a cluster":   {func(a, _ *Options) { a.ClusterID = none }, RaftBulk, "b", "not both in a cluster"},
		"raft to a node without a cluster":     {func(_, b *Options) { b.ClusterID = none }, RaftBulk, "b", "not both in a cluster"},
		"raft between nodes without a cluster": {func(a, b *Options) { a.ClusterID, b.ClusterID = none, none }, RaftControl, "b", "not both in a cluster"},
		"gossip from a node without a cluster": {func(a, _ *Options) { a.ClusterID = none }, GossipPackets, "b", ""},
		"calls from a node without a cluster":  {func(a, _ *Options) { a.ClusterID = none }, Call, "b", ""},
		"the caller has the same ID":           {func(a, _ *Options) { a.ID = "b" }, Call, "b", `node "b" cannot accept a caller with the ID "b"`},
		"neither secret nor TLS":               {func(a, b *Options) { a.Secret, b.Secret = nil, nil }, Call, "b", `node "b" does not accept other nodes`},
		"neither secret nor TLS on one side":   {func(_, b *Options) { b.Secret = nil }, Call, "b", `node "b" does not accept other nodes`},
		"TLS that ends at a proxy": {func(a, b *Options) {
			a.Secret, b.Secret = nil, nil
			b.TLS = &tls.Config{}
		}, Call, "b", `node "a" did not present a certificate`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, a, _, accepted := newPair(t, tt.spoil)
				c, err := dial(t, a, tt.purpose, tt.node, "b")
				if err == nil {
					_, err = c.Write([]byte("x"))
				}
				if err == nil { // the accepting node has completed the handshake, too
					_, err = (<-accepted).ReadFrame()
				}

				if tt.want == "" && err != nil {
					t.Errorf("got %v", err)
				}
				if tt.want != "" && (!errors.Is(err, chaterr.ErrPeerRejected) || !strings.Contains(err.Error(), tt.want)) {
					t.Errorf("got %v, want %q", err, tt.want)
				}
			})
		})
	}
}

// A recorded tunnel cannot be replayed, because the accepting node chooses a
// new key for each TLS handshake.
func TestTunnel_Replay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, _, accepted := newPair(t, nil)
		var recorded [][]byte
		c := dialRecorded(t, a, RaftControl, &recorded, nil)
		if _, err := c.Write([]byte("what raft would say")); err != nil {
			t.Fatal(err)
		}
		if f, err := (<-accepted).ReadFrame(); err != nil || string(f) != "what raft would say" {
			t.Fatalf("got %q, %v", f, err)
		}
		if len(recorded) != 4 { // the hello, two flights of TLS, and the data
			t.Fatalf("recorded %d frames", len(recorded))
		}

		stream := openUnauthenticatedStream(t, n)
		for _, frame := range recorded {
			// Recv returns the reason if it fails
			_ = stream.Send(&peerpb.TunnelRequest{Data: frame})
		}
		if err := awaitEnd(stream); status.Code(err) != codes.Unauthenticated {
			t.Errorf("got %v", err)
		}
		if len(accepted) != 0 {
			t.Error("the tunnel was opened")
		}
	})
}

// awaitEnd discards the frames of a stream, and returns why it has ended.
func awaitEnd(stream grpc.BidiStreamingClient[peerpb.TunnelRequest, peerpb.TunnelResponse]) error {
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
	}
}

// dialRecorded opens a tunnel from a to node b like Dial, and records the
// frames in both directions.
func dialRecorded(t *testing.T, a *Endpoint, p Purpose, sent, received *[][]byte) *Conn {
	t.Helper()
	pooled, err := a.acquireConn(poolKey{"b", p})
	assert.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	s, err := peerpb.NewTunnelServiceClient(pooled.conn).Tunnel(ctx)
	assert.NoError(t, err)

	c := newConn(recordingStream{clientStream{s}, sent, received}, func() { _ = s.CloseSend() }, cancel)
	c.local = Addr{a.options.ID, p}
	c.remote = Addr{"b", p}
	assert.NoError(t, a.clientHandshake(c))
	synctest.Wait() // until the last frame of the handshake is recorded
	return c
}

// recordingStream appends frames to sent and received, unless they are nil.
type recordingStream struct {
	frameStream
	sent, received *[][]byte
}

func (f recordingStream) send(b []byte) error {
	if f.sent != nil {
		*f.sent = append(*f.sent, bytes.Clone(b))
	}
	return f.frameStream.send(b)
}

func (f recordingStream) receive() ([]byte, error) {
	b, err := f.frameStream.receive()
	if err == nil && f.received != nil {
		*f.received = append(*f.received, bytes.Clone(b))
	}
	return b, err
}

// openUnauthenticatedStream opens a stream to b's server without a handshake.
func openUnauthenticatedStream(t *testing.T, n *simnet.Net) grpc.BidiStreamingClient[peerpb.TunnelRequest, peerpb.TunnelResponse] {
	t.Helper()
	return openStream(t, newUnauthenticatedConn(t, n, "stranger"))
}

// newUnauthenticatedConn returns a connection from any host to b's server.
func newUnauthenticatedConn(t *testing.T, n *simnet.Net, from string) *grpc.ClientConn {
	t.Helper()
	cc, err := grpc.NewClient("passthrough:///b", grpc.WithContextDialer(n.Dialer(from)),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	assert.NoError(t, err)
	t.Cleanup(func() { _ = cc.Close() })
	return cc
}

func openStream(t *testing.T, cc *grpc.ClientConn) grpc.BidiStreamingClient[peerpb.TunnelRequest, peerpb.TunnelResponse] {
	t.Helper()
	s, err := peerpb.NewTunnelServiceClient(cc).Tunnel(t.Context())
	assert.NoError(t, err)
	return s
}

// A caller without the secret gets an error and no tunnel, immediately or when
// the handshake times out.
func TestTunnel_Stranger(t *testing.T) {
	for name, tt := range map[string]struct {
		frames [][]byte
		want   codes.Code
	}{
		"no frames":          {nil, codes.DeadlineExceeded},
		"empty frames":       {[][]byte{{}, {}, {}}, codes.DeadlineExceeded},
		"one byte":           {[][]byte{{0}}, codes.Unauthenticated},
		"garbage":            {[][]byte{bytes.Repeat([]byte("x"), 1000)}, codes.Unauthenticated},
		"the longest hello":  {[][]byte{make([]byte, maxHelloSize)}, codes.Unauthenticated},
		"a hello too long":   {[][]byte{make([]byte, maxHelloSize+1)}, codes.InvalidArgument},
		"a frame too large":  {[][]byte{make([]byte, maxFrameSize+1)}, codes.InvalidArgument},
		"raft without hello": {[][]byte{{0, 1, 2, 3}, make([]byte, maxFrameSize)}, codes.Unauthenticated},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, _, b, accepted := newPair(t, nil)
				stream := openUnauthenticatedStream(t, n)

				start := time.Now()
				for _, f := range tt.frames {
					// Recv returns the reason if it fails
					_ = stream.Send(&peerpb.TunnelRequest{Data: f})
				}

				_, err := stream.Recv()
				if got := status.Code(err); got != tt.want {
					t.Errorf("got %v, want %v", err, tt.want)
				}
				took := time.Since(start)
				hasTimedOut := tt.want == codes.DeadlineExceeded && took == handshakeTimeout
				if took != 0 && !hasTimedOut {
					t.Errorf("took %v", took)
				}
				if len(accepted) != 0 || countHandshakes(b) != 0 {
					t.Errorf("%d tunnels were opened, %d handshakes are pending", len(accepted), countHandshakes(b))
				}
			})
		})
	}
}

// The timeout of the handshake applies to all of its frames together.
func TestTunnel_SlowHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, _, accepted := newPair(t, nil)
		var recorded [][]byte
		_ = dialRecorded(t, a, Call, &recorded, nil).Close() // never fails
		<-accepted

		stream := openUnauthenticatedStream(t, n)
		start := time.Now()
		go func() {
			time.Sleep(handshakeTimeout - time.Millisecond)
			// Recv returns the reason if it fails
			_ = stream.Send(&peerpb.TunnelRequest{Data: recorded[0]})
			_ = stream.Send(&peerpb.TunnelRequest{Data: recorded[1]})
		}()

		err := awaitEnd(stream)
		if took := time.Since(start); err == nil || took != handshakeTimeout {
			t.Errorf("got %v after %v", err, took)
		}
	})
}

// A node logs no warning when a caller fails during the handshake.
func TestTunnel_CallerFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.WarnLevel)
		n, a, _, _ := newPair(t, func(_, b *Options) {
			b.Logger = zap.New(core)
			// b responds late
			b.ClusterID = func() string {
				time.Sleep(time.Millisecond)
				return "c"
			}
		})
		var recorded [][]byte
		_ = dialRecorded(t, a, Call, &recorded, nil).Close() // never fails

		for _, readsAnswer := range []bool{true, false} {
			caller := newUnauthenticatedConn(t, n, "stranger")
			stream := openStream(t, caller)
			for _, frame := range recorded[:2] {
				assert.NoError(t, stream.Send(&peerpb.TunnelRequest{Data: frame}))
			}
			if readsAnswer {
				if _, err := stream.Recv(); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			_ = caller.Close()
			time.Sleep(time.Second)
		}

		for _, line := range logs.All() {
			t.Errorf("%s: %v", line.Message, line.ContextMap())
		}
	})
}

// After Disable, a node rejects tunnels of that purpose.
func TestTunnel_DisabledPurpose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b, _ := newPair(t, nil)
		b.Disable(RaftControl)
		c, err := dial(t, a, RaftControl, "b", "b")
		if err == nil {
			_, err = c.ReadFrame()
		}
		if err == nil || !strings.Contains(err.Error(), `node "b" does not accept tunnels for raft-control`) {
			t.Errorf("got %v", err)
		}
	})
}

// Disable ends the tunnels of one purpose on both sides immediately, and no
// others.
func TestTunnel_Disable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b, accepted := newPair(t, nil)
		raft, err := dial(t, a, RaftBulk, "b", "b")
		assert.NoError(t, err)
		<-accepted
		gossip, err := dial(t, a, GossipStream, "b", "b")
		assert.NoError(t, err)
		other := <-accepted

		start := time.Now()
		b.Disable(RaftBulk)
		if _, err := raft.ReadFrame(); err == nil {
			t.Error("the tunnel is still open")
		}
		if _, err := gossip.Write([]byte("x")); err != nil {
			t.Error(err)
		}
		if f, err := other.ReadFrame(); string(f) != "x" || err != nil {
			t.Errorf("got %q, %v", f, err)
		}
		if took := time.Since(start); took != 0 {
			t.Errorf("took %v", took)
		}
	})
}

// The other side does not read. Write ends at its deadline, Close returns
// immediately, and the stream ends after closeTimeout.
func TestTunnel_StuckPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b, accepted := newPair(t, nil)
		c, err := dial(t, a, RaftBulk, "b", "b")
		assert.NoError(t, err)
		<-accepted

		start := time.Now()
		_ = c.SetWriteDeadline(start.Add(time.Second))
		n, err := c.Write(make([]byte, 64<<20))
		if took := time.Since(start); err == nil || took != time.Second {
			t.Errorf("wrote %d bytes, error %v after %v", n, err, took)
		}

		_ = c.Close()
		if took := time.Since(start); took != time.Second {
			t.Errorf("Close took %v", took-time.Second)
		}

		time.Sleep(closeTimeout + time.Second)
		for _, x := range []*Endpoint{a, b} {
			x.mu.Lock()
			if len(x.openConns) != 0 {
				t.Errorf("%d tunnels left", len(x.openConns))
			}
			x.mu.Unlock()
		}
	})
}

// A connection loses all packets, but a new one would work. It is replaced
// within seconds, while TCP would need a quarter of an hour.
func TestTunnel_DeadConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, _, _ := newPair(t, nil)
		if _, err := dial(t, a, RaftControl, "b", "b"); err != nil {
			t.Fatal(err)
		}

		n.Blackhole("a", "b")
		start := time.Now()
		for {
			if _, err := dial(t, a, RaftControl, "b", "b"); err == nil {
				break
			}
			if time.Since(start) > 10*time.Second {
				t.Fatal("no new connection in 10 s")
			}
		}
	})
}

// Without Options.Dial, tunnels use TCP.
func TestTunnel_TCP(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	_, a, b, _ := newPair(t, func(a, b *Options) { a.Dial, b.Dial = nil, nil })
	server := grpc.NewServer()
	b.Register(server)
	go func() { _ = server.Serve(lis) }()
	defer server.Stop()
	if _, err := dial(t, a, Call, "b", lis.Addr().String()); err != nil {
		t.Error(err)
	}
}
