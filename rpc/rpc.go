// Package rpc serves users, operators and the application. Applications do not
// need this package, because package chat sets it up for them, and its API can
// change in any version. Their clients are in the packages client and admin.
//
// [Server] assembles the parts, which rpc/README.md lists. The methods of
// chat.Node document the methods of the same names.
package rpc

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	runtimemetrics "runtime/metrics"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"example.com/chat/fsm"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/metrics"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/state"
	"example.com/chat/membership"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/bot"
	"example.com/chat/rpc/internal/drain"
	"example.com/chat/rpc/internal/handler"
	"example.com/chat/rpc/internal/operator"
	"example.com/chat/rpc/internal/presence"
	"example.com/chat/rpc/internal/search"
	"example.com/chat/rpc/internal/sink"
	"example.com/chat/rpc/web"
)

// Options configure a [Server].
type Options struct {
	Machine    *fsm.Machine
	Membership *membership.Membership
	Peers      *peer.Network
	Metrics    *metrics.Metrics

	// Addresses has the current address of each node.
	Addresses *membership.AddressBook

	// StallTimeout is how long the node may know no leader before it sends its
	// clients to other nodes.
	StallTimeout time.Duration

	// AcceptsOldSecret is true if the node has a second cluster secret.
	AcceptsOldSecret bool
	// SchedulerLatencies replaces the metric of Go's runtime in tests. It may be
	// nil.
	SchedulerLatencies func() *runtimemetrics.Float64Histogram

	// Policy has the application's hooks and rules for the calls of users.
	Policy Policy

	// CheckAuthenticator returns the present fault of the Authenticator. It
	// must not block, and may be nil.
	CheckAuthenticator func() error

	// TestQueue is the field Queue of package testknobs.
	TestQueue overload.Queue

	// Web configures the HTTP routes. The Server sets Register, Ready, Tunnel,
	// Queue and HasHostKey. WebAdmin adds the services for operators.
	Web      web.Options
	WebAdmin bool

	// chat.Options describes the fields of this group.
	NodeID, Advertise string
	PeerTLS           *tls.Config
	Heartbeat         time.Duration
	Bots              []Bot
	Sinks             []Sink
	Logger            *zap.Logger
}

// Server serves the clients of one node. It is safe for concurrent use. Its own
// goroutines are those of Start, and one for each call of Serve.
type Server struct {
	options     Options
	reporter    *operator.Reporter
	presence    *presence.Exchange
	handlers    *handler.Service
	application *operator.Application
	bots        *bot.Runner
	sinks       *sink.Runner
	drainer     *drain.Drainer
	routes      func() http.Handler // shared by all handlers, like their limits

	mu         sync.Mutex      // orders cancel and the goroutines of Serve
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
}

// NewServer returns a Server that only carries the calls between nodes until
// [Server.Start]. Create it before the machine and the membership start,
// because it subscribes to them, and because they call other nodes.
func NewServer(o Options) *Server {
	m := o.Machine
	ctx, cancel := context.WithCancel(context.Background())

	reporter := operator.NewReporter(operator.Options{
		NodeID:             o.NodeID,
		Advertise:          o.Advertise,
		PeerTLS:            o.PeerTLS,
		AcceptsOldSecret:   o.AcceptsOldSecret,
		SchedulerLatencies: o.SchedulerLatencies,
		CheckAuthenticator: o.CheckAuthenticator,
		Machine:            m,
		Membership:         o.Membership,
		Peers:              o.Peers,
		Heartbeat:          o.Heartbeat,
		StallTimeout:       o.StallTimeout,
		Closed:             ctx.Done(),
		Logger:             o.Logger,
	})

	exchange := presence.New(presence.Options{
		NodeID:    o.NodeID,
		Restarted: m.Dir.Cluster().ID != "",
		Hub:       m.Events,
		Replica:   m.Replica,
		Peers:     o.Peers.Calls,
		Addr:      o.Addresses.Addr,
		Logger:    o.Logger.Named("signals"),
	})

	queue := o.TestQueue
	subscribeQueue := o.TestQueue
	if queue == nil {
		queue = overload.NewQueue(m.Replica, m.Events.IsLate)
		subscribeQueue = overload.NewQueue(nil, nil) // a subscription needs neither the log nor a leader
	}
	o.Web.Queue = queue
	m.Replica.WatchOverload(queue.IsOverloaded)
	o.Peers.Tunnels.WatchOverload(queue.IsOverloaded)

	handlers := handler.New(handler.Options{
		Queue:          queue,
		SubscribeQueue: subscribeQueue,
		Replica:        m.Replica,
		Hub:            m.Events,
		Signals:        exchange,
		Bucket:         m.Bucket,
		Failed:         m.Done(),
		Policy:         o.Policy,
		Stall:          reporter.CheckStall,
		IsElecting:     reporter.IsElecting,
		ReachesQuorum:  reporter.ReachesQuorum,
		Freshness:      reporter.Freshness,
		CheckMinLevel:  o.Membership.CheckMinLevel,
		CompleteSince:  m.IsCompleteSince,
		Status:         reporter.ClientStatus,
		Logger:         o.Logger,
		ObserveRequest: o.Metrics.ObserveRequest,
		CountError:     o.Metrics.CountError,
	})
	reporter.RegisterHandlers(handlers)
	// Whoever can open a tunnel holds the credentials of the nodes.
	handlers.RegisterTrustedAdmin(o.Peers.Calls, peer.Caller)
	reporter.RegisterTrusted(o.Peers.Calls, peer.Caller)
	o.Peers.Calls.Serve(m.Replica, o.Membership, exchange.Receive)

	application := operator.NewApplication(reporter)
	bots := bot.NewRunner(bot.Options{
		Bots:     o.Bots,
		Replica:  m.Replica,
		State:    m.State,
		Accounts: handlers,
		Client:   application.Client,
		Logger:   o.Logger.Named("bot"),
	})
	sinks := sink.NewRunner(sink.Options{
		NodeID:  o.NodeID,
		Sinks:   slices.Concat(o.Sinks, bots.Sinks()),
		Replica: m.Replica,
		State:   m.State,
		Online:  exchange.Online,
		Logger:  o.Logger.Named("sink"),
	})
	exchange.OnDeparture(sinks.HandleDeparture)
	reporter.RegisterFindings(sinks.Findings)
	m.Replica.OnForm(sinks.Register)
	m.Jobs.Streams.Exempt(bots.IsWriting)

	drainer := drain.New(drain.Options{
		NodeID:     o.NodeID,
		Advertise:  o.Advertise,
		Heartbeat:  o.Heartbeat,
		Service:    handlers,
		Bots:       bots,
		Sinks:      sinks,
		Machine:    m,
		Membership: o.Membership,
		Tunnels:    o.Peers.Tunnels,
		Logger:     o.Logger.Named("drain"),
	})
	o.Peers.Tunnels.OnServerShutdown(drainer.HandleServerShutdown)

	s := &Server{
		options:     o,
		reporter:    reporter,
		presence:    exchange,
		handlers:    handlers,
		application: application,
		bots:        bots,
		sinks:       sinks,
		drainer:     drainer,
		ctx:         ctx,
		cancel:      cancel,
	}
	s.routes = sync.OnceValue(func() http.Handler { return web.New(s.webOptions()) })
	return s
}

// Start starts the exchange of presence, the sinks, the bots and the indexing
// of words and names. The machine and the membership must have started.
func (s *Server) Start() {
	s.presence.Start()
	s.sinks.Start()
	s.goroutines.Go(func() {
		if s.waitReady(s.ctx, 100*time.Millisecond) == nil { // Status has the error
			s.handlers.CacheNames(s.ctx)
		}
	})
	s.goroutines.Go(func() { s.options.Machine.Bucket.Run(s.ctx) })
	s.goroutines.Go(s.updateLoop)
	m := s.options.Machine
	go m.State.IndexWords(s.ctx, new(search.Rules), m.Jobs.Disk.Low) // the machine waits for it
}

// Close drains the node if necessary, ends all calls, and waits for the
// goroutines. With skipDrain, it stops abruptly. The error is that of
// [drain.Drainer.Close]. Call Close once.
func (s *Server) Close(skipDrain bool) error {
	if skipDrain {
		s.drainer.Abort()
	}
	err := s.drainer.Close()

	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()

	s.sinks.Close()
	s.bots.Close()
	s.goroutines.Wait()
	s.application.Stop()
	s.presence.Close()
	return err
}

// RegisterClients adds the services of raftchat.v1.
func (s *Server) RegisterClients(r grpc.ServiceRegistrar) { s.handlers.Register(r) }

// RegisterPeers adds the service for other nodes.
func (s *Server) RegisterPeers(r grpc.ServiceRegistrar) { s.options.Peers.Tunnels.Register(r) }

// RegisterAdmin adds the services of raftchat.admin.v1 for the accounts of
// operators, and for host keys.
func (s *Server) RegisterAdmin(r grpc.ServiceRegistrar) {
	s.handlers.RegisterAdmin(r)
	s.reporter.RegisterReadOnly(s.handlers.ForOperators(r))
}

// Handler returns the HTTP routes below prefix.
func (s *Server) Handler(prefix string) http.Handler { return web.Mount(prefix, s.routes()) }

func (s *Server) webOptions() web.Options {
	o := s.options.Web
	o.Register = s.RegisterClients
	o.Ready = s.reporter.CheckReady
	o.Tunnel = s.options.Peers.Tunnels
	o.HasHostKey = func(r *http.Request) bool {
		return s.options.Policy.HostKeys.Find(r.Header.Values("Authorization")) != 0
	}
	if s.options.WebAdmin {
		o.Register = func(r grpc.ServiceRegistrar) {
			s.RegisterClients(r)
			s.RegisterAdmin(r)
		}
	}
	return o
}

// Serve serves gRPC and HTTP on l until Close, and always closes l. The caller
// sets only TLS, Handler and Services in port.
func (s *Server) Serve(l net.Listener, port web.Port) error {
	port.Options = s.webOptions()
	port.Routes = s.routes()
	port.Logger = s.options.Logger.Named("http")
	port.Services = slices.Insert(port.Services, 0, func(server *grpc.Server) {
		s.RegisterPeers(server)
		healthpb.RegisterHealthServer(server, s.Health())
	})

	result := make(chan error, 1)
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		return l.Close()
	}
	s.goroutines.Go(func() { result <- web.Serve(s.ctx, l, port) })
	s.mu.Unlock()
	return <-result
}

// Ready waits until the node can serve clients.
func (s *Server) Ready(ctx context.Context) error {
	if s.handlers.Draining() {
		return s.reporter.CheckReady()
	}
	return s.waitReady(ctx, 20*time.Millisecond)
}

// waitReady retries catchUp until it succeeds.
func (s *Server) waitReady(ctx context.Context, interval time.Duration) error {
	m := s.options.Machine
	for {
		err := s.catchUp(ctx)
		if err == nil {
			// A deployment stops the next HTTP server when this node is ready.
			s.preconnect()
			s.options.Peers.Tunnels.AwaitSockets(ctx)
			s.presence.UpdateServers()
			s.reporter.MarkCaughtUp()
			s.updateHealth()
			return nil
		}

		select {
		case <-m.Done():
			return err
		case <-s.ctx.Done():
			return cmp.Or(m.Err(), chaterr.ErrClosed)
		default:
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return fmt.Errorf("chat: not ready: %w: %w", err, context.Cause(ctx))
		}
	}
}

// catchUp makes one attempt to get all acknowledged data and the time from the
// leader, and to announce the sinks, the Authenticator and the bots of this
// node.
func (s *Server) catchUp(ctx context.Context) error {
	if err := s.reporter.CheckInCluster(); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, fsm.ProposeTimeout)
	defer cancel()
	if err := s.options.Machine.Replica.Linearizable(ctx); err != nil {
		return err
	}
	if err := s.options.Machine.Replica.SyncClock(ctx); err != nil {
		return err
	}
	if err := s.sinks.Register(ctx); err != nil {
		return err
	}
	s.handlers.CloseRegistration(ctx)
	return s.bots.Register(ctx)
}

// updateLoop passes changes of the node's state on to the health servers, the
// log and the connections, until Close.
func (s *Server) updateLoop() {
	fast := time.NewTicker(operator.UpdateInterval)
	slow := time.NewTicker(time.Second)
	defer fast.Stop()
	defer slow.Stop()

	for {
		select {
		case <-fast.C:
			s.reporter.UpdateElection()
			s.updateHealth()
		case now := <-slow.C:
			s.presence.UpdateServers()
			s.preconnect()
			s.reporter.Update(now)
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *Server) updateHealth() {
	s.handlers.UpdateHealth(s.reporter.CheckReady() == nil, s.options.Machine.Replica.Leading())
}

// preconnect keeps connections to the other servers open, for elections and for
// the time after their HTTP servers have stopped.
func (s *Server) preconnect() {
	o := s.options
	servers, _, _ := o.Machine.Replica.Servers() // none after raft was shut down
	for _, server := range servers {
		if server.ID != o.NodeID {
			o.Peers.Tunnels.Preconnect(server)
		}
	}
}

// Status returns the state of the node and its cluster. It does not block.
func (s *Server) Status() cluster.Status { return s.reporter.Status() }

// Health returns the node's grpc.health.v1 server.
func (s *Server) Health() healthpb.HealthServer { return s.handlers.Health() }

// ReportHealth keeps the services of Health up to date in server.
func (s *Server) ReportHealth(server *health.Server) { s.handlers.ReportHealth(server) }

// Collector returns the metrics of the node.
func (s *Server) Collector() prometheus.Collector {
	return s.options.Metrics.Collector(s.reporter.Gauges)
}

// Client returns a client through which the application acts as a user.
func (s *Server) Client(ctx context.Context, user string) (*client.Client, error) {
	return s.application.Client(ctx, user)
}

// Admin returns a client through which the application operates the cluster.
func (s *Server) Admin() *admin.Client { return s.application.Admin() }

// Recipients calls yield for each user whose notifications an event affects,
// until yield returns false. After a delay, only what a user has read counts:
// being online now says nothing about an older message.
func (s *Server) Recipients(
	ctx context.Context, e *state.SinkEvent, isDelayed bool, yield func(r state.Recipient, roomID string) bool,
) error {
	withholds := func(account uint64) bool { return !isDelayed && e.Withholds(account) }
	return s.handlers.Recipients(ctx, e, withholds, func(r state.Recipient, roomID string) bool {
		isDone := e.IsRepeat && r.Action != state.ShowNotification // by the first delivery
		return isDone || yield(r, roomID)
	})
}

// PushTokens returns the current push tokens of a user.
func (s *Server) PushTokens(ctx context.Context, user string) ([]string, error) {
	if err := s.reporter.AwaitStart(ctx); err != nil {
		return nil, err
	}
	return s.handlers.PushTokens(ctx, user)
}

// RemovePushToken removes a token from all sessions of a user.
func (s *Server) RemovePushToken(ctx context.Context, user, token string) error {
	if err := s.reporter.AwaitStart(ctx); err != nil {
		return err
	}
	return s.handlers.RemovePushToken(ctx, user, token)
}

// Badge returns the number for the icon of a user's app.
func (s *Server) Badge(ctx context.Context, user string) (int, error) {
	if err := s.reporter.AwaitStart(ctx); err != nil {
		return 0, err
	}
	return s.handlers.Badge(ctx, user)
}

// Drain moves the users and the leadership to other nodes.
func (s *Server) Drain(ctx context.Context) error { return s.drainer.Drain(ctx) }

// Leave removes the node from its cluster, and drains it.
func (s *Server) Leave(ctx context.Context) error {
	s.drainer.FinishWork(ctx)             // the removal of a leader would cancel it
	_ = s.drainer.TransferLeadership(ctx) // the removal retries

	err := s.removeSelf(ctx)
	return errors.Join(err, s.Drain(ctx))
}

// removeSelf retries tryRemoval during an election, and while the node joins.
func (s *Server) removeSelf(ctx context.Context) error {
	for {
		err := s.tryRemoval(ctx)
		isTemporary := errors.Is(err, chaterr.ErrNoLeader) || errors.Is(err, chaterr.ErrUnknownOutcome) ||
			errors.Is(err, errRejoined)
		if !isTemporary || !wait.Sleep(ctx, 200*time.Millisecond) {
			return err
		}
	}
}

var errRejoined = errors.New("chat: leave: the node has joined its cluster again; remove its server")

func (s *Server) tryRemoval(ctx context.Context) error {
	err := s.Admin().RemoveServers(ctx, s.options.NodeID)
	if !errors.Is(err, chaterr.ErrNoSuchServer) && !errors.Is(err, chaterr.ErrNodeRemoved) {
		return err
	}

	// An earlier attempt or an operator has removed the node. But an operator may
	// have kept it since, and it would then join again.
	switch isRemoved, err := s.options.Membership.ConfirmRemoval(ctx); {
	case err != nil:
		return fmt.Errorf("chat: leave: confirm the removal: %w", err)
	case !isRemoved:
		return errRejoined
	default:
		return nil
	}
}
