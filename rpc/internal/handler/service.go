// Package handler implements the handlers of the gRPC services: raftchat.v1,
// which clients call, and AdminService of raftchat.admin.v1.
//
// # The path of a call
//
// [Service] wraps each method, so that every call takes the same steps:
//   - Service authenticates the caller, and waits until the node has the state
//     that the call asks for (call_caller.go, call_consistency.go).
//   - The application can reject the call (call_action.go, call_hook.go).
//   - The handler validates the request, proposes a command or reads the
//     replicated state, and converts the result. Handlers are in the file of
//     their noun, such as message.go and room.go.
//   - Service removes from the response what the application hides, and
//     converts an error to a gRPC status (call_visibility.go, service.go).
//
// The checks of a handler give quick and precise errors. The state can change
// after these checks, so package state checks each command again when it
// applies the command. The schemas in chatpb and adminpb document the methods.
package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	gstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
	"example.com/chat/rpc/internal/presence"
)

// These are the keys of the request metadata. AccountService in raftchat.v1
// documents their values.
const (
	authorizationKey = "authorization"
	indexKey         = "chat-index"
	consistencyKey   = "chat-consistency"
)

// serversKey is the key of the trailer metadata with the addresses of the
// servers. EventService in raftchat.v1 documents it.
const serversKey = "chat-servers"

const (
	// If the calls of an account or a pool fail more often than
	// failuresPerSecond, their errors wait in a queue. One error leaves it in
	// each failurePause. No error waits much longer than maxFailurePause,
	// because clients give up on a node after two seconds.
	failurePause, maxFailurePause = 25 * time.Millisecond, time.Second

	// unaryFailureCost is the weight of a failed unary call against that rate
	// limit. A failed send on a stream has the weight 1. A call that exceeds a
	// rate limit has rateFailureCost, because it may have gone to the leader
	// and back.
	unaryFailureCost, rateFailureCost = 10, 100

	// maxAccountReads is the number of lists and searches that run for one
	// account at a time. Further reads wait, and at most maxWaitingReads of
	// them may wait for all accounts together.
	maxAccountReads, maxWaitingReads = 4, 1024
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

	Policy

	// Failed is closed when the node has failed permanently. All Subscribe and
	// Connect streams then end.
	Failed <-chan struct{}

	// Stall returns an error while the node is stalled, which means that it
	// receives no new log entries or cannot pass changes on to the leader. The
	// service then sends its clients to other nodes. Stall must not block. If
	// it is nil, the node never counts as stalled.
	Stall func() error

	// Freshness returns how old the state may be after the start of the node. It
	// must not block. If it is nil, the node counts as CaughtUp.
	Freshness func() Freshness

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

	// The application has a gate of its own, which closes after that of users.
	users, application *gate

	knownCluster atomic.Pointer[string] // see checkExpectedCluster
	firstCallMS  atomic.Int64           // see servingSinceMS

	// noHostUserUpTo is the account ID up to which isRegistrationClosed has
	// found no user of the application.
	noHostUserUpTo atomic.Uint64

	stalled      atomic.Bool   // see updateStall
	closes       *rate.Limiter // see closeConnIfStalled
	eventStreams atomic.Int64  // number of Subscribe streams
	frames       frameCache    // of the Subscribe streams
	passwords    *passwords
	lastLogins   lastLogins
	securityLog  *securityLog
	health       *healthReports

	reads *limit.FairQueue[uint64] // lists and searches by account

	// failedCalls counts failed unary calls and failed sends on Connect
	// streams, by account.
	failedCalls   *limit.PooledRates
	failurePauses *limit.FairQueue[uint64] // see pauseFailedCall
	responses     *guard.Responses
	responseBytes *limit.PooledRates
	userWaits     *limit.Shares[netip.Prefix] // see maxUserWaits; by client address

	// anonymousWaits has the calls of waitLinearizableAnonymous, by client
	// address.
	anonymousWaits *limit.Shares[netip.Prefix]
	newGuests      *limit.Rates[netip.Prefix] // by client address
	renewals       *limit.Rates[state.Actor]  // see renewSession
	profileChanges *limit.Rates[uint64]       // by account; see storeHostProfile
	sameProfiles   *limit.Rates[uint64]       // by hash; see storeHostProfile
	unstoredLog    rate.Sometimes             // see logUnstored
	signalRates    *limit.PooledRates

	scans      *limit.FairQueue[uint64] // see withScanView
	replays    *limit.FairQueue[uint64] // see withReplayView
	hookCalls  *limit.FairQueue[uint64] // see callHook
	firstCalls *limit.FairQueue[string] // see authenticateHostUser

	hookFailures hookFailures

	uploads, downloads *transfers
	filePacer          filePacer
	corruptionLog      rate.Sometimes // see download.send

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
		o.Queue = overload.NewQueue(nil)
	}
	if o.Stall == nil {
		o.Stall = func() error { return nil }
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
		users:            newGate(),
		application:      newGate(),
		closes:           rate.NewLimiter(closesPerSecond, closeBurst),
		subscribeStreams: map[state.Actor]int{},
		connectStreams:   map[state.Actor]int{},
		importUploads:    map[string]*importUpload{},
		firstCalls:       limit.NewFairQueue[string](math.MaxInt, 1, math.MaxInt),
		passwords:        newPasswords(o.Policy),
		reads:            limit.NewFairQueue[uint64](2*runtime.GOMAXPROCS(0), maxAccountReads, maxWaitingReads),
		failedCalls:      ratesPerSecond("failures", failuresPerSecond, failureBurst),
		failurePauses:    limit.NewFairQueue[uint64](math.MaxInt, 1, math.MaxInt),
		anonymousWaits:   limit.NewShares[netip.Prefix](maxAnonymousWaits),
		health:           newHealthReports(),
		responses:        guard.NewResponses(guard.MaxUnreadBytes, guard.MaxAccountUnreadBytes),
		responseBytes:    ratesPerSecond("response_bytes", responseBytesPerSecond, responseBurst),
		userWaits:        limit.NewShares[netip.Prefix](maxUserWaits),
		replays:          limit.NewFairQueue[uint64](math.MaxInt, 1, math.MaxInt),
		hookCalls:        limit.NewFairQueue[uint64](math.MaxInt, maxAccountHookCalls, maxWaitingHookCalls),
		signalRates:      ratesPerSecond("signals", signalsPerSecond, signalBurst),
		newGuests:        limit.NewRates[netip.Prefix](guestsPerSecond, time.Second, 10*time.Second),
		securityLog:      &securityLog{log: o.Logger.Named("security")},
		renewals:         limit.NewRates[state.Actor](1, time.Minute, time.Minute),
		profileChanges:   limit.NewRates[uint64](profilesPerHour, time.Hour, time.Hour),
		sameProfiles:     limit.NewRates[uint64](1, time.Minute, time.Minute),
		unstoredLog:      rate.Sometimes{Interval: time.Minute},
		scans:            limit.NewFairQueue[uint64](max(1, runtime.GOMAXPROCS(0)/2), 1, maxWaitingReads),
		uploads:          newTransfers(maxUploads),
		downloads:        newTransfers(maxDownloads),
		filePacer:        newFilePacer(),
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
	w := wrappingRegistrar{registrar: r, service: s, authorize: s.admitCall}
	chatpb.RegisterAccountServiceServer(w, accountService{Service: s})
	chatpb.RegisterRoomServiceServer(w, roomService{Service: s})
	chatpb.RegisterMessageServiceServer(w, messageService{Service: s})
	chatpb.RegisterFileServiceServer(w, fileService{Service: s})
	chatpb.RegisterEventServiceServer(w, eventService{Service: s})
	chatpb.RegisterClusterServiceServer(w, clusterService{Service: s})
}

// wrappingRegistrar registers services whose methods run inside handleCall, and
// only after their callers are authorized.
type wrappingRegistrar struct {
	registrar grpc.ServiceRegistrar
	service   *Service
	authorize authorizeFunc

	// admit rejects a unary call before its request is decoded. It may be nil.
	admit func(context.Context) error
}

// authorizeFunc checks the caller of a method, and returns the context for its
// handler. req is nil for a stream of requests.
type authorizeFunc func(ctx context.Context, method string, req any) (context.Context, error)

func (w wrappingRegistrar) RegisterService(d *grpc.ServiceDesc, impl any) {
	wrapped := *d
	wrapped.Methods = nil
	wrapped.Streams = nil
	for _, m := range d.Methods {
		wrapped.Methods = append(wrapped.Methods, w.service.wrapUnary(d.ServiceName, m, w))
	}
	for _, m := range d.Streams {
		wrapped.Streams = append(wrapped.Streams, w.service.wrapStream(d.ServiceName, m, w.authorize))
	}
	grpccodec.Adapt(w.registrar).RegisterService(&wrapped, impl)
}

// wrapUnary adds the steps that all unary methods have in common. The
// interceptor of the application runs around these steps.
func (s *Service) wrapUnary(service string, desc grpc.MethodDesc, w wrappingRegistrar) grpc.MethodDesc {
	intercept := func(
		ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
	) (resp any, err error) {
		start := time.Now()
		ctx, span := startSpan(ctx, info.FullMethod)
		defer func() {
			span.End(err)
			s.options.ObserveRequest(info.FullMethod, time.Since(start))
		}()

		err = s.handleCall(ctx, info.FullMethod, func() error {
			ctx, err := w.authorize(ctx, info.FullMethod, req)
			if err != nil {
				return err
			}
			markAuthenticated(ctx)

			resp, err = s.runUnary(ctx, info.FullMethod, req, handle)
			s.audit(ctx, info.FullMethod, req, err)
			if err != nil {
				s.pauseFailedCall(ctx, err)
				return s.retryIfHostUser(ctx, err)
			}

			index := strconv.FormatUint(s.options.Replica.Applied(), 10)
			return grpc.SetHeader(ctx, metadata.Pairs(indexKey, index))
		})
		return resp, err
	}

	handler := func(
		srv any, ctx context.Context, decode func(any) error, appInterceptor grpc.UnaryServerInterceptor,
	) (any, error) {
		err := checkDeadline(ctx)
		if err == nil && w.admit != nil {
			err = w.admit(ctx)
		}
		if err != nil {
			return nil, s.toStatus(fmt.Sprintf("/%s/%s", service, desc.MethodName), err)
		}

		chain := intercept
		if appInterceptor != nil {
			chain = func(
				ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
			) (any, error) {
				next := func(ctx context.Context, req any) (any, error) { return intercept(ctx, req, info, handle) }
				resp, err := interceptWithoutSecrets(ctx, appInterceptor, req, info, next)
				return resp, grpcerr.NameHostRejection(err)
			}
		}

		receive := func(req any) error {
			defer guard.UntrackSmallRequest(ctx, req)
			if _, ok := req.(*adminpb.ImportMessagesRequest); ok { // its caller is known to be trusted
				return decode(req)
			}
			return guard.ReceiveRequest(decode, req)
		}
		return desc.Handler(srv, ctx, receive, chain)
	}

	return grpc.MethodDesc{MethodName: desc.MethodName, Handler: handler}
}

// startSpan begins the span of a unary call. The methods that clients poll for
// the status have none.
func startSpan(ctx context.Context, method string) (context.Context, tracing.Span) {
	if !tracing.Enabled() || accessOf(method) == accessStatus {
		return ctx, tracing.Span{}
	}
	if _, ok := httpcall.From[httpcall.SocketCall](ctx); ok {
		return tracing.StartStreamCall(ctx, method)
	}
	if byApplication(ctx) {
		ctx = tracing.WithLocalParent(ctx)
	}
	return tracing.StartCall(ctx, method)
}

// runUnary runs the handler of a call whose caller is authorized.
func (s *Service) runUnary(ctx context.Context, method string, req any, handle grpc.UnaryHandler) (any, error) {
	if err := s.checkExpectedCluster(ctx, method); err != nil {
		return nil, err
	}

	cleanCall(ctx, req)
	ctx, err := s.authorizeByHook(ctx, method, req)
	if err != nil {
		return nil, err
	}

	resp, err := handle(ctx, req)
	if err == nil {
		err = s.newVisibility(ctx).omitHidden(ctx, resp)
	}
	if err == nil {
		err = s.countResponse(ctx, method, resp.(proto.Message))
	}
	if err != nil {
		return nil, s.hideNotMember(ctx, err)
	}
	return resp, nil
}

// pauseFailedCall delays the error of a call if too many calls of the account
// or its pool have failed. A caller who retries rejected calls immediately
// could otherwise occupy all CPUs. With a fixed pause, more concurrent calls
// would get more attempts, so the errors wait in one queue. Calls that succeed
// do not pause here.
func (s *Service) pauseFailedCall(ctx context.Context, err error) {
	caller := rateKey(ctx)
	if caller.Account == 0 {
		return
	}

	cost := unaryFailureCost
	if errors.Is(err, chaterr.ErrRateLimited) {
		cost = rateFailureCost
	}
	if rateErr := s.failedCalls.Take(caller, cost); rateErr == nil {
		return
	}

	// The limit is random, so that the calls do not all end at the same time.
	ctx, cancel := context.WithTimeout(ctx, maxFailurePause+rand.N(maxFailurePause/2))
	defer cancel()
	// An error only means that the pause has ended early.
	_ = s.waitInShare(ctx, s.userWaits, func(ctx context.Context) error {
		return s.failurePauses.Do(ctx, queueKey(ctx), func() error {
			time.Sleep(failurePause)
			return nil
		})
	})
}

func (s *Service) wrapStream(service string, desc grpc.StreamDesc, authorize authorizeFunc) grpc.StreamDesc {
	method := fmt.Sprintf("/%s/%s", service, desc.StreamName)
	handle := desc.Handler
	desc.Handler = func(srv any, stream grpc.ServerStream) error {
		return s.handleCall(stream.Context(), method, func() error {
			authorizeStream := func(req any) (grpc.ServerStream, error) {
				ctx, err := authorize(stream.Context(), method, req)
				if err != nil {
					return nil, err
				}
				markAuthenticated(ctx)
				s.audit(ctx, method, nil, nil)
				return s.responses.CountStream(ctx, callerFromContext(ctx).Account, stream), nil
			}

			var wrapped grpc.ServerStream = &singleRequestStream{stream, authorizeStream}
			if desc.ClientStreams {
				authorized, err := authorizeStream(nil)
				if err != nil {
					return err
				}
				wrapped = requestStream{authorized}
			}

			err := handle(srv, wrapped)
			mustMove := errors.Is(err, chaterr.ErrDraining) || errors.Is(err, chaterr.ErrNodeRemoved)
			if mustMove && s.trailerListsServers(wrapped.Context()) {
				s.setServersTrailer(stream)
			}
			return s.hideNotMember(wrapped.Context(), err)
		})
	}
	return desc
}

// setServersTrailer sends the addresses of the servers to a client whose stream
// ends, so that the client knows where to continue. The client may know only
// servers that have left the cluster, and may have no time to call GetStatus
// before this node stops. The servers that are alive come first, because the
// client tries new addresses in this order.
func (s *Service) setServersTrailer(stream grpc.ServerStream) {
	var alive, down []string
	for _, server := range s.options.Status().Servers {
		switch {
		case server.Address == "":
		case nodeinfo.IsURL(server.Address): // gRPC clients cannot dial a URL
		case server.Alive:
			alive = append(alive, server.Address)
		default:
			down = append(down, server.Address)
		}
	}

	trailer := metadata.MD{}
	trailer.Append(serversKey, append(alive, down...)...)
	stream.SetTrailer(trailer)
}

// requestStream decodes the requests of a stream with [guard.ReceiveRequest].
type requestStream struct{ grpc.ServerStream }

func (s requestStream) RecvMsg(req any) error {
	return guard.ReceiveRequest(s.ServerStream.RecvMsg, req)
}

// singleRequestStream is a stream with one request, which the generated code
// receives before it calls the handler. The stream authorizes its caller after
// that, as a unary call does. Otherwise the time of the Authenticator would
// make it a slow call, and most clients of a failed node would be rejected.
type singleRequestStream struct {
	grpc.ServerStream
	authorize func(req any) (grpc.ServerStream, error)
}

func (s *singleRequestStream) RecvMsg(req any) error {
	if err := guard.ReceiveRequest(s.ServerStream.RecvMsg, req); err != nil {
		return err
	}
	guard.UntrackSmallRequest(s.Context(), req)

	authorized, err := s.authorize(req)
	if err != nil {
		return err
	}
	s.ServerStream = authorized
	guard.UntrackCall(s.Context()) // the limits for the streams of an account apply instead
	return nil
}

// handleCall runs the handler of a call and converts its error to a gRPC
// status. After Reject, it rejects all calls except those of status methods. A
// panic becomes an error too, because the process belongs to the application
// and must not crash.
func (s *Service) handleCall(ctx context.Context, method string, handle func() error) (err error) {
	s.closeConnIfStalled(ctx)
	if accessOf(method) != accessStatus {
		gate := s.gateOf(ctx)
		if err := gate.beginCall(); err != nil {
			return s.toStatus(method, err)
		}
		defer gate.endCall()
	}

	if err := s.runWithRecover(method, handle); err != nil {
		return s.toStatus(method, err)
	}
	return nil
}

// errPanic is the error of a call whose handler has panicked. The panic is
// already logged.
var errPanic = errors.New("panic")

// runWithRecover calls run. If run panics, it logs the panic and returns
// errPanic.
func (s *Service) runWithRecover(method string, run func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("handler panicked", zap.String("method", method), zap.Any("panic", p), zap.Stack("stack"))
			err = errPanic
		}
	}()
	return run()
}

// toStatus converts an error to a gRPC status, and logs it if it is unexpected.
func (s *Service) toStatus(method string, err error) error {
	statusErr := grpcerr.NameHostRejection(grpcerr.ToStatus(publicError(err)))
	s.options.CountError(cmp.Or(grpcerr.Reason(statusErr), gstatus.Code(statusErr).String()))
	if grpcerr.Reason(statusErr) == grpcerr.Internal && !errors.Is(err, errPanic) {
		s.log.Error("call failed with an unexpected error", zap.String("method", method), zap.Error(err))
	}
	return statusErr
}

// publicError removes the cause of a node's failure from an error, because the
// cause may contain file names. The operator finds it in the log.
func publicError(err error) error {
	for _, sentinel := range []error{chaterr.ErrUnknownOutcome, chaterr.ErrFault} {
		if errors.Is(err, chaterr.ErrFault) && errors.Is(err, sentinel) {
			return sentinel
		}
	}
	return err
}

// withView calls read with a view of the current state.
func (s *Service) withView(read func(*state.View) error) error {
	v, err := s.options.Replica.View()
	if err != nil {
		return err
	}
	return errors.Join(read(v), v.Close())
}

// withCancelableView is withView for calls that read the data of users. It
// fails if the caller has lost access while the call waited, and the reads of
// the view fail when ctx ends.
//
// Long reads on all CPUs could delay the heartbeats of a leader until it loses
// its leadership. Therefore the goroutine yields the CPU after every hundred
// reads.
func (s *Service) withCancelableView(ctx context.Context, read func(*state.View) error) error {
	return s.withView(func(v *state.View) error {
		if err := s.requireAccess(ctx, v); err != nil {
			return err
		}

		reads := 0
		v.StopWhen(func() error {
			reads++
			if reads%100 == 0 {
				runtime.Gosched()
			}
			return context.Cause(ctx)
		})

		if err := read(v); err != nil {
			return err
		}
		return v.Err() // otherwise the result would silently lack a part
	})
}

// withQueuedView is withCancelableView for lists and searches. Accounts are
// served round-robin, so that one account cannot occupy all CPUs. read must not
// call functions of the application, because a slow function would block the
// queue.
func (s *Service) withQueuedView(ctx context.Context, read func(*state.View) error) error {
	return s.reads.Do(ctx, queueKey(ctx), func() error { return s.withCancelableView(ctx, read) })
}

// proposeCommand proposes a command for the caller and returns its result.
func (s *Service) proposeCommand(
	ctx context.Context, operationID string, payload proto.Message,
) (*state.Result, error) {
	command, err := newCommand(callerFromContext(ctx), operationID, payload)
	if err != nil {
		return nil, err
	}
	return s.propose(ctx, command)
}

func newCommand(caller state.Actor, operationID string, payload proto.Message) (*state.Command, error) {
	id, err := parseOperationID(operationID)
	if err != nil {
		return nil, err
	}
	return state.NewCommand(caller, id, payload)
}

// nowMS returns the time of the cluster in milliseconds since 1970.
func (s *Service) nowMS() int64 { return s.options.Replica.Now().UnixMilli() }
