// Package handler implements the handlers of the gRPC services: raftchat.v1,
// which clients call, and AdminService of raftchat.admin.v1.
//
// # The path of a call
//
// [Service] wraps each method, so that every call takes the same steps
// (call_wrap.go, call_wrapstream.go):
//   - Service authenticates the caller, and waits until the node has the state
//     that the call asks for (call_caller.go, call_consistency.go).
//   - The application can reject the call (call_action.go, call_hook.go).
//   - The handler validates the request, proposes a command or reads the
//     replicated state (call_view.go), and converts the result.
//     Handlers are in the file of their noun, such as message.go and room.go.
//   - Service removes from the response what the application hides, and
//     converts an error to a gRPC status (call_visibility.go, call_error.go).
//
// call_limits.go shows the limits that a call meets on this path.
//
// The checks of a handler give quick and precise errors. The state can change
// after these checks, so package state checks each command again when it
// applies the command. The schemas in chatpb and adminpb document the methods.
package handler

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/presence"
)

// These are the keys of the request metadata. AccountService in raftchat.v1
// documents their values.
const (
	authorizationKey = "authorization"
	indexKey         = "chat-index"
	consistencyKey   = "chat-consistency"
)

// Replica is the replicated state machine, as far as the handlers use it. Its
// methods must be safe for concurrent use.
type Replica interface {
	// Propose replicates a command, and returns its result after this node has
	// applied the command.
	Propose(ctx context.Context, c *state.Command) (*state.Result, error)

	// Submit proposes several commands and does not wait for their results. It
	// calls done once for each command, with the command's index in commands.
	Submit(ctx context.Context, commands []*state.Command, done func(i int, r *state.Result, err error))

	// Linearizable waits until this node has applied all commands that were
	// acknowledged before the call.
	Linearizable(ctx context.Context) error

	// WaitApplied waits until this node has applied the log entry with this
	// index.
	WaitApplied(ctx context.Context, index uint64) error

	// Applied returns the index of the last log entry that this node has
	// applied.
	Applied() uint64

	// Now returns the time of the cluster. The clock of this machine may be
	// wrong.
	Now() time.Time

	// Clock returns the clock of this machine, and the time of the cluster.
	// Unlike Now, that time does not stand still while the log is far ahead.
	Clock() (wall, now time.Time)

	// HasWorkingLeader reports whether the node knows a leader that has committed
	// an entry since its election.
	HasWorkingLeader() bool

	// LeaderlessFor returns how long this node has been without a leader, or 0
	// if the node knows a leader.
	LeaderlessFor() time.Duration

	// View returns a view of the current state of this node. The caller must
	// close the view.
	View() (*state.View, error)
}

// Options are the dependencies and settings of a [Service]. Replica, Hub,
// Signals, Bucket, Status and Logger are required.
type Options struct {
	// Replica replicates the commands, and provides the state for reads.
	Replica Replica

	// Hub delivers committed events to the streams of this node.
	Hub *fanout.Hub

	// Signals exchanges presence and the signals of users with the other nodes.
	Signals *presence.Exchange

	// Bucket stores the content of files.
	Bucket Bucket

	// Queue is where calls wait while the CPUs are overloaded. If it is nil, the
	// service has a queue of its own.
	Queue overload.Queue

	// SubscribeQueue is where Subscribe waits instead. If it is nil, Queue serves.
	SubscribeQueue overload.Queue

	Policy

	// Failed is closed when the node has failed permanently. All Subscribe and
	// Connect streams then end.
	Failed <-chan struct{}

	// Stall returns an error while the node is stalled, which means that it
	// receives no new log entries or cannot pass changes on to the leader. The
	// service then sends its clients to other nodes. Stall must not block. If
	// it is nil, the node never counts as stalled.
	Stall func() error

	// IsElecting reports whether the cluster is electing a leader. The streams
	// then tell their clients to wait. It must not block, and may be nil.
	IsElecting func() bool

	// ReachesQuorum reports whether the network connects the node with a quorum. It
	// must not block, and may be nil.
	ReachesQuorum func() bool

	// Freshness returns how old the state may be after the start of the node. It
	// must not block. If it is nil, the node counts as CaughtUp.
	Freshness func() Freshness

	// CheckMinLevel returns an error while the state's feature level is too low to
	// serve clients. It must not block, and may be nil.
	CheckMinLevel func() error

	// CompleteSince reports whether the node knows that no restore has lost a
	// change since a time. It must not block, and may be nil.
	CompleteSince func(timeMS int64) bool

	// Status returns the status of the node with all fields. It must return a
	// new message each time, because the service removes what a caller may not
	// see. It must not block.
	Status func() *chatpb.GetStatusResponse

	// Logger receives unexpected errors, the audit log of operators, and
	// security events.
	Logger *zap.Logger

	// ObserveRequest receives the duration of each unary call, for metrics. It
	// must be fast, and may be nil.
	ObserveRequest func(method string, d time.Duration)

	// CountError receives the reason of each failed call, and of each failed
	// send on a Connect stream. It must be fast, and may be nil.
	CountError func(reason string)
}

// Policy has the application's hooks and rules for the calls of users.
// chat.Options and chat.Limits describe the fields. Each function may be nil,
// and the rate limits have no default here.
type Policy struct {
	Authenticator           func(ctx context.Context) (Identity, error)
	LookupUser              func(ctx context.Context, id string) (Identity, error)
	Authorizer              func(ctx context.Context, a Action) error
	BatchAuthorizer         func(ctx context.Context, actions []Action) (allowed []bool, err error)
	BeforeCommit            func(ctx context.Context, a Action, draft *chatpb.SendRequest) error
	TrustedProxies          Proxies
	HostKeys                HostKeys
	UsersStartConversations bool
	PublicDirectory         bool
	ReservedNames           []string
	FailedLoginsPerMinute   int
	RegistrationsPerHour    int

	// CheapHashes is for tests; see testknobs.Knobs.
	CheapHashes bool
}

// Service implements the services of raftchat.v1, and AdminService of
// raftchat.admin.v1. Create it with [New], add it to a gRPC server with
// [Service.Register], and stop it with [Service.Drain]. A Service is safe for
// concurrent use.
type Service struct {
	options    Options
	log        *zap.Logger
	createTime time.Time

	limiters

	// The application has a gate of its own, which closes after that of users.
	users, application *gate

	knownCluster atomic.Pointer[string] // see checkExpectedCluster
	firstCallMS  atomic.Int64           // see servingSinceMS

	// noHostUserUpTo is the account ID up to which isRegistrationClosed has
	// found no user of the application.
	noHostUserUpTo atomic.Uint64

	stallStart atomic.Pointer[time.Time] // nil unless Options.Stall fails

	stalled      atomic.Bool  // see updateStall
	electing     atomic.Bool  // see updateStall
	eventStreams atomic.Int64 // number of Subscribe streams
	frames       frameCache   // of the Subscribe streams
	lastLogins   lastLogins
	securityLog  *securityLog
	health       *healthReports

	hookFailures hookFailures

	unstoredLog   rate.Sometimes // see logUnstored
	corruptionLog rate.Sometimes // see download.send

	mu sync.Mutex // guards the fields below

	// subscribeStreams and connectStreams count the open streams of each
	// session. The key with the session 0 has the sum of an account.
	subscribeStreams map[state.Actor]int
	connectStreams   map[state.Actor]int

	importUploads map[string]*importUpload // that wait for their next part, by ID
}

// New returns a Service that accepts calls. Its health servers report the chat
// as NOT_SERVING until [Service.UpdateHealth] says otherwise.
func New(o Options) *Service {
	if o.ObserveRequest == nil {
		o.ObserveRequest = func(string, time.Duration) {}
	}
	if o.Queue == nil {
		o.Queue = overload.NewQueue(nil, nil)
	}
	if o.SubscribeQueue == nil {
		o.SubscribeQueue = o.Queue
	}
	if o.Stall == nil {
		o.Stall = func() error { return nil }
	}
	if o.CheckMinLevel == nil {
		o.CheckMinLevel = func() error { return nil }
	}
	if o.Freshness == nil {
		o.Freshness = func() Freshness { return CaughtUp }
	}
	if o.CountError == nil {
		o.CountError = func(string) {}
	}

	return &Service{
		options:          o,
		log:              o.Logger.Named("rpc"),
		createTime:       time.Now(),
		limiters:         newLimiters(o.Policy),
		users:            newGate(),
		application:      newGate(),
		subscribeStreams: map[state.Actor]int{},
		connectStreams:   map[state.Actor]int{},
		importUploads:    map[string]*importUpload{},
		health:           newHealthReports(),
		securityLog:      &securityLog{log: o.Logger.Named("security")},
		unstoredLog:      rate.Sometimes{Interval: time.Minute},
		corruptionLog:    rate.Sometimes{Interval: time.Minute},
	}
}

// Register registers the services of raftchat.v1 on a server of the
// application. Each method authenticates its callers itself, so the application
// needs no interceptor for that.
//
// The application's own interceptors run before the authentication. A stream
// interceptor must not modify the event frames that it sees, because other
// streams send the same frames. It sees each request in the wrapper of
// [guard.ReceiveRequest], whose ProtoReflect().Interface() has the generated
// type. No interceptor sees a secret; see interceptWithoutSecrets.
func (s *Service) Register(r grpc.ServiceRegistrar) {
	w := s.newRegistrar(r, s.admitCall)
	chatpb.RegisterAccountServiceServer(w, accountService{Service: s})
	chatpb.RegisterRoomServiceServer(w, roomService{Service: s})
	chatpb.RegisterMessageServiceServer(w, messageService{Service: s})
	chatpb.RegisterFileServiceServer(w, fileService{Service: s})
	chatpb.RegisterEventServiceServer(w, eventService{Service: s})
	chatpb.RegisterClusterServiceServer(w, clusterService{Service: s})
}

// nowMS returns the time of the cluster in milliseconds since 1970.
func (s *Service) nowMS() int64 { return s.options.Replica.Now().UnixMilli() }
