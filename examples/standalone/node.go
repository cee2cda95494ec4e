package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"example.com/chat"
	"example.com/chat/examples/internal/config"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/web"
)

const (
	// shutdownTimeout limits the graceful shutdown of a node.
	shutdownTimeout = 10 * time.Second
	// leaveTimeout limits the time until the node has left its cluster. After
	// that, the other nodes remove it alone.
	leaveTimeout = 15 * time.Second
	// stateInterval is the pause between two checks of the state of a node, and
	// notReadyTime the shortest time between two lines that say why it is not
	// ready.
	stateInterval, notReadyTime = 100 * time.Millisecond, 3 * time.Second
)

// runNode runs one node until ctx ends or the node fails.
func runNode(ctx context.Context, f flags, out, log io.Writer) error {
	logger := newLogger(log, f.verbose)
	f.tls.OnError = func(err error) {
		logger.Warn("the new certificate has a problem; check the files of --tls-cert and --tls-key", zap.Error(err))
	}
	o, err := f.nodeOptions()
	if err != nil {
		return err
	}
	origins, err := parseOrigins(f.origins)
	if err != nil {
		return config.UsageErrorf("%w", err)
	}
	o.Logger = logger
	listener, err := net.Listen("tcp", cmp.Or(f.listen, listenAddress(o.Advertise)))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%s is in use by another program; choose another --port, or stop that program", cmp.Or(f.listen, o.Advertise))
	}
	if err != nil {
		// Not %w, because ctl.WithAdvice would add advice about files if the
		// permission is denied.
		return fmt.Errorf("%v; --host or, behind NAT, --listen must be an address of this machine, with a port that this user may use", err)
	}
	defer func() { _ = listener.Close() }() // Serve closes it, too; this is for earlier errors
	secrets, err := config.NodeSecrets(f.secretFile, o.DataDir, out)
	if err != nil {
		return err
	}
	o.ClusterSecret, o.OldClusterSecret = secrets.Current, secrets.Old
	var node *chat.Node
	pushKey := ""
	if f.push != "" {
		push, err := addPushSink(&o, f.push, func() *chat.Node { return node }, out)
		if err != nil {
			return fmt.Errorf("--push: %w", err)
		}
		defer push.Close()
		pushKey = push.PublicKey()
	}
	if node, err = chat.New(o); err != nil {
		return err
	}
	if f.metrics != "" {
		metricsServer, err := serveMetrics(f.metrics, node)
		if err != nil {
			return errors.Join(err, node.Close())
		}
		defer func() { _ = metricsServer.Close() }() // it only reads
	}
	creds := insecure.NewCredentials()
	if o.PeerTLS != nil {
		creds = credentials.NewTLS(o.PeerTLS)
	}
	server := grpc.NewServer(append(chat.ServerOptions(), grpc.Creds(creds))...)
	node.Register(server)
	node.RegisterAdmin(server)
	healthpb.RegisterHealthServer(server, node.Health())
	reflection.Register(server) // for tools such as grpcurl
	scheme := "http"
	if o.PeerTLS != nil {
		scheme = "https"
	}
	webServer := web.NewServer(newWebHandler(node, scheme, o.Advertise, pushKey, origins))
	webServer.TLSConfig, webServer.ErrorLog = o.PeerTLS, zap.NewStdLog(o.Logger.Named("http"))
	forGRPC, forHTTP := web.Split(chat.LimitListener(listener))
	served := make(chan error, 2)
	go func() { served <- server.Serve(forGRPC) }()
	go func() {
		if o.PeerTLS == nil {
			served <- webServer.Serve(forHTTP)
		} else {
			served <- webServer.ServeTLS(forHTTP, "", "")
		}
	}()
	if err := node.Start(ctx); err != nil {
		server.Stop()
		return errors.Join(err, webServer.Close(), node.Close())
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	_, _ = fmt.Fprintf(out, "%s listens on %s and stores its data in %s; Ctrl-C stops it\n", o.NodeID, cmp.Or(f.listen, o.Advertise), o.DataDir)
	_, _ = fmt.Fprintf(out, "chat in the browser: %s://%s\n", scheme, o.Advertise)
	reported := make(chan struct{})
	go func() {
		defer close(reported)
		reportState(ctx, node, o.DataDir, out)
	}()
	select {
	case <-ctx.Done():
		_, _ = fmt.Fprintf(out, "%s is shutting down\n", o.NodeID)
	case <-node.Done():
		err = node.Err()
	case err = <-served:
	}
	cancel()
	<-reported
	if f.leave && err == nil {
		leave(node, o.DataDir, out)
	}
	ctx, cancel = context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	// ends the event streams, for which the web server would wait; Shutdown
	// ignores its error, too
	_ = node.Drain(ctx)
	return errors.Join(err, webServer.Shutdown(ctx), node.Shutdown(ctx, server))
}

// listenAddress returns the address to listen on. If the host is a name, these
// are all addresses of the machine: the name may lead to another one, as on
// Debian, where a machine resolves its own name to 127.0.1.1, or to none, as in
// a pod that starts.
func listenAddress(advertised string) string {
	host, port, _ := net.SplitHostPort(advertised) // nodeOptions has joined them
	if host == "localhost" || net.ParseIP(host) != nil {
		return advertised
	}
	return net.JoinHostPort("", port)
}

// leave removes the node from its cluster, unless an operator has done that.
func leave(node *chat.Node, dataDir string, out io.Writer) {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	s := node.Status()
	if isRemoved(s) {
		return
	}
	if err := node.Leave(ctx); err != nil {
		_, _ = fmt.Fprintf(out, "%s has not left its cluster: %v\n", s.NodeID, err)
		return
	}
	_, _ = fmt.Fprintf(out, "%s has left its cluster; delete %s before you start it again\n", s.NodeID, dataDir)
}

func isRemoved(s cluster.Status) bool {
	return slices.ContainsFunc(s.Findings, func(f cluster.Finding) bool { return f.Code == cluster.NodeRemoved })
}

// reportState prints when the node becomes ready, why it does not, and when an
// operator has removed it from its cluster. It returns when ctx ends.
func reportState(ctx context.Context, node *chat.Node, dataDir string, out io.Writer) {
	ready, removed, detail, reported := false, false, "", time.Now()
	for tick := time.Tick(stateInterval); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		switch s := node.Status(); {
		case isRemoved(s):
			if !removed {
				_, _ = fmt.Fprintf(out, "%[1]s was removed from its cluster and refuses clients; stop it and delete %[2]s, or let it join again with the command keep %[1]s\n", s.NodeID, dataDir)
			}
			ready, removed = false, true
		case s.Ready && !ready:
			ready, removed = true, false
			_, _ = fmt.Fprintf(out, "%s is ready; the leader is %s\n", s.NodeID, s.Leader)
		case !s.Ready && !ready && s.Detail != detail && time.Since(reported) > notReadyTime:
			detail, reported = s.Detail, time.Now()
			_, _ = fmt.Fprintf(out, "%s is not ready: %s\n", s.NodeID, detail)
		}
	}
}

// newLogger returns a logger for warnings, errors and the lines of the logger
// "audit", and for all infos if verbose is true.
func newLogger(w io.Writer, verbose bool) *zap.Logger {
	c := zap.NewProductionEncoderConfig()
	c.EncodeTime = zapcore.ISO8601TimeEncoder
	core := zapcore.NewCore(zapcore.NewConsoleEncoder(c), zapcore.Lock(zapcore.AddSync(w)), zapcore.InfoLevel)
	if !verbose {
		core = quietCore{core}
	}
	return zap.New(core)
}

// quietCore omits infos, except for those of the logger "audit".
type quietCore struct{ zapcore.Core }

func (c quietCore) With(fields []zapcore.Field) zapcore.Core { return quietCore{c.Core.With(fields)} }

func (c quietCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Level < zapcore.WarnLevel && e.LoggerName != "audit" {
		return checked
	}
	return c.Core.Check(e, checked)
}
