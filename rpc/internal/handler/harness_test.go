package handler

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	gstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/auth"
	"example.com/chat/rpc/internal/presence"
)

// fakeReplica applies commands to a real state immediately, without
// replication.
type fakeReplica struct {
	t     testing.TB
	db    *pebble.DB
	hub   *fanout.Hub
	state *state.State
	// one slot; held while a command is applied. A mutex would stop the fake
	// clock of synctest.
	applySlot chan struct{}
	submits   sync.WaitGroup // goroutines of Submit
	// between the commit of an entry and its publication, and before a new view
	// is returned
	delay time.Duration

	mu               sync.Mutex // guards the fields below
	index            uint64
	clockOffset      time.Duration // log time minus local time
	unblockProposals chan struct{} // proposals wait until it is closed; nil if they need not wait
	leaderless       time.Duration // see LeaderlessFor
	submitLimit      int           // number of commands that Submit accepts; 0 for all
	readsBlocked     bool          // Linearizable and WaitApplied wait until ctx ends
	// returned by proposals, Linearizable and WaitApplied if it is not nil
	fault         error
	closesOnApply bool // View fails with ErrClosed after the next command
	closed        bool
}

var _ Replica = (*fakeReplica)(nil)

type discardLogger struct{}

func (discardLogger) Infof(string, ...any)      {}
func (discardLogger) Errorf(string, ...any)     {}
func (discardLogger) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }

func newReplica(t testing.TB) *fakeReplica {
	t.Helper()
	db, err := pebble.Open("", &pebble.Options{
		FS:         vfs.NewMem(),
		DisableWAL: true,
		Logger:     discardLogger{},
		CacheSize:  64 << 20, // the memtables of a large state would use up the default size
	})
	assert.NoError(t, err)
	r := &fakeReplica{t: t, db: db, hub: fanout.NewHub(), applySlot: make(chan struct{}, 1)}
	t.Cleanup(func() {
		r.submits.Wait()
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})

	if r.state, err = state.Open(db, state.CurrentLevel); err != nil {
		t.Fatal(err)
	}
	form := must.Get(state.NewCommand(state.Actor{}, nil, &state.FormCluster{ClusterId: "c"}))
	raise := must.Get(state.NewCommand(state.Actor{}, nil, &state.RaiseLevel{Level: state.CurrentLevel}))
	_, _, err = r.apply(form, raise)
	assert.NoError(t, err)
	return r
}

func (r *fakeReplica) Propose(ctx context.Context, c *state.Command) (*state.Result, error) {
	r.mu.Lock()
	unblock := r.unblockProposals
	r.mu.Unlock()
	if unblock != nil {
		select {
		case <-unblock:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, context.Cause(ctx))
		}
	}

	r.applySlot <- struct{}{}
	defer func() { <-r.applySlot }()
	results, events, err := r.apply(c)
	if err != nil {
		return nil, err
	}

	time.Sleep(r.delay)
	r.hub.Publish(events)
	return results[0], nil
}

// Submit calls Propose for each command, one after the other and in the
// background.
func (r *fakeReplica) Submit(_ context.Context, commands []*state.Command, done func(int, *state.Result, error)) {
	r.mu.Lock()
	limit := r.submitLimit
	r.mu.Unlock()
	if limit == 0 {
		limit = len(commands)
	}

	r.submits.Go(func() {
		for i, c := range commands {
			if i >= limit {
				done(i, nil, chaterr.ErrOverloaded)
				continue
			}
			result, err := r.Propose(r.t.Context(), c)
			done(i, result, err)
		}
	})
}

// apply applies a log entry.
func (r *fakeReplica) apply(commands ...*state.Command) ([]*state.Result, []state.Event, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault != nil {
		return nil, nil, r.fault
	}

	data, err := state.EncodeEntry(time.Now().Add(r.clockOffset).UnixMilli(), commands)
	if err != nil {
		return nil, nil, err
	}
	b := r.state.NewBatch()
	results, err := b.Apply(r.index+1, 1, data)
	if err != nil {
		return nil, nil, err
	}

	events, err := b.Commit()
	r.index++
	r.closed = r.closesOnApply
	return results, events, err
}

func (r *fakeReplica) Linearizable(ctx context.Context) error { return r.waitRead(ctx, 0) }

func (r *fakeReplica) WaitApplied(ctx context.Context, index uint64) error {
	return r.waitRead(ctx, index)
}

func (r *fakeReplica) waitRead(ctx context.Context, index uint64) error {
	r.mu.Lock()
	stuck := r.readsBlocked || index > r.index
	fault := r.fault
	r.mu.Unlock()

	if fault != nil {
		return fault
	}
	if stuck {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	return nil
}

func (r *fakeReplica) Now() time.Time { return time.Now() }

func (r *fakeReplica) Clock() (wall, now time.Time) { return time.Now(), time.Now() }

func (r *fakeReplica) HasWorkingLeader() bool { return r.LeaderlessFor() == 0 }

func (r *fakeReplica) LeaderlessFor() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leaderless
}

func (r *fakeReplica) Applied() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.index
}

// View returns a view that is older than the current state by r.delay.
func (r *fakeReplica) View() (*state.View, error) {
	r.mu.Lock()
	closed := r.closed
	r.mu.Unlock()
	if closed {
		return nil, chaterr.ErrClosed
	}

	v, err := r.state.NewView(func() {})
	time.Sleep(r.delay)
	return v, err
}

// withLock calls f while it holds r.mu.
func (r *fakeReplica) withLock(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// mustPropose proposes a command that must succeed.
func (r *fakeReplica) mustPropose(caller state.Actor, payload proto.Message) *state.Result {
	r.t.Helper()
	c, err := state.NewCommand(caller, nil, payload)
	assert.NoError(r.t, err)

	result, err := r.Propose(r.t.Context(), c)
	if err == nil {
		err = state.Err(result)
	}
	if err != nil {
		r.t.Fatalf("%T: %v", payload, err)
	}
	return result
}

// testUser is a user with a session.
type testUser struct {
	state.Actor
	token string
}

// newUser creates an account without a valid password, and a session.
func (r *fakeReplica) newUser(name string) testUser {
	r.t.Helper()
	return r.newSession(r.mustPropose(state.Actor{}, &state.RegisterAccount{Name: name, PasswordHash: "none"}).Account)
}

func (r *fakeReplica) newSession(account uint64) testUser {
	r.t.Helper()
	token := auth.NewToken()
	hash := sha256.Sum256([]byte(token))
	s := r.mustPropose(state.Actor{}, &state.CreateSession{Account: account, TokenHash: hash[:], PasswordVersion: 1})
	return testUser{state.Actor{Account: account, Session: s.Session}, token}
}

// testHost is an application: a gRPC server with the services of this package.
type testHost struct {
	*fakeReplica
	*Service
	conn    *grpc.ClientConn
	server  *grpc.Server
	network *simnet.Net
	failed  chan struct{} // Options.Failed; closed by tests
}

type memoryBucket struct{ *buckettest.Memory }

func (memoryBucket) Exists() error { return nil }
func (memoryBucket) Ready() error  { return nil }

// newTestHost starts a testHost, which stops at the end of the test.
func newTestHost(t testing.TB, log *zap.Logger, opts ...grpc.ServerOption) *testHost {
	t.Helper()
	r := newReplica(t)
	h := &testHost{fakeReplica: r, server: grpc.NewServer(opts...), network: simnet.New(0), failed: make(chan struct{})}
	h.Service = New(Options{
		Replica: r,
		Hub:     r.hub,
		Signals: presence.New(presence.Options{Hub: r.hub, Replica: onlyServer{r}}),
		Logger:  log,
		Failed:  h.failed,
		Policy:  Policy{PublicDirectory: true, CheapHashes: true},
		Bucket:  memoryBucket{buckettest.NewMemory()},
		Status: func() *chatpb.GetStatusResponse {
			return &chatpb.GetStatusResponse{NodeId: "n1", Role: chatpb.Role_ROLE_LEADER, Servers: []*chatpb.Server{{Id: "n1", Address: "n1:8443"}}}
		},
	})

	h.Service.Register(h.server)
	h.RegisterAdmin(h.server)
	listener := h.network.Listen("host")
	go func() { _ = h.server.Serve(listener) }() // ends with Stop
	t.Cleanup(func() {
		h.server.Stop()
		if err := h.Drain(context.Background()); err != nil { // handlers may still read the state
			t.Error(err)
		}
	})

	h.conn = h.connectFrom("client")
	return h
}

// connectFrom returns a connection from an address, which lasts until the end
// of the test.
func (h *testHost) connectFrom(addr string) *grpc.ClientConn {
	h.t.Helper()
	dial := h.network.Dialer(addr)
	conn, err := grpc.NewClient("passthrough:///host", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) { return dial(ctx, to) }),
		grpc.WithStaticStreamWindowSize(64<<10), grpc.WithIdleTimeout(0), grpc.WithDisableServiceConfig())
	assert.NoError(h.t, err)
	h.t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			h.t.Error(err)
		}
	})
	return conn
}

// joinAsApplication returns a connection on which the application acts as a
// member of a public room, as with Node.Client.
func (h *testHost) joinAsApplication(room uint64) *grpc.ClientConn {
	h.t.Helper()
	h.Service.options.ReservedNames = []string{"shop"}
	local := h.NewLocalServer()
	h.t.Cleanup(local.Close)

	conn, err := grpc.NewClient("passthrough:in-process", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return local.Dial(ctx, "shop") }))
	assert.NoError(h.t, err)
	h.t.Cleanup(func() { assert.NoError(h.t, conn.Close()) })

	join := &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_RoomId{RoomId: formatRoomID(room)}}
	must.Get(chatpb.NewRoomServiceClient(conn).JoinRoom(h.t.Context(), join))
	return conn
}

// withToken returns a context for calls by the user.
func (u testUser) withToken(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, authorizationKey, "Bearer "+u.token)
}

// isOtherError reports whether err is neither nil nor the expected error.
func isOtherError(err, expected error) bool { return err != nil && !errors.Is(err, expected) }

// wantStatus checks the code and the reason of an error.
func wantStatus(t testing.TB, what string, err error, code codes.Code, reason string) {
	t.Helper()
	if gstatus.Code(err) != code || grpcerr.Reason(err) != reason {
		t.Errorf("%s: got %v %q (%v), want %v %q", what, gstatus.Code(err), grpcerr.Reason(err), err, code, reason)
	}
}
