package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
)

// setup is what a user writes to start one of three nodes. The node's gRPC
// server has port 9, and its HTTP server port 80.
type setup struct {
	chat.Options
	serverOptions []grpc.ServerOption
	omitsRegister bool
}

// startSetup starts a node after change has altered a correct setup. The caller
// must call stop.
func startSetup(
	t *testing.T, network *simnet.Net, host string, log *zap.Logger, change func(*setup),
) (node *chat.Node, stop func()) {
	s := setup{Options: chat.Options{
		DataDir:         host,
		NodeID:          host,
		Advertise:       host + ":9",
		Seeds:           []string{"n1:9", "n2:9", "n3:9"},
		BootstrapExpect: 3,
		ClusterSecret:   urlSecret,
		Dial:            network.Dialer(host),
		Logger:          log.Named(host),
		Test:            testknobs.InMemory(host),
	}}
	change(&s)
	node, err := chat.New(s.Options)
	assert.NoError(t, err)

	server := grpc.NewServer(s.serverOptions...)
	if !s.omitsRegister {
		node.Register(server)
	}
	site := &http.Server{Handler: node.Handler("/chat/")}
	forGRPC := network.Listen(host + ":9")
	forHTTP := network.Listen(host + ":80")
	go func() { _ = server.Serve(forGRPC) }()
	go func() { _ = site.Serve(forHTTP) }()

	return node, func() {
		_ = site.Close()
		_ = node.Close()
		server.Stop()
	}
}

// TestSetup makes one mistake in each case, and expects that a log says within
// 15 seconds what to change. With -v, it prints the logs.
func TestSetup(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	ca := newAuthority(t)
	withTLS := grpc.Creds(credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{ca.nodeCertificate("x")}}))
	intercept := func(code codes.Code) func(*setup) {
		reject := func(any, grpc.ServerStream, *grpc.StreamServerInfo, grpc.StreamHandler) error {
			return status.Error(code, "no API key")
		}
		return func(s *setup) { s.serverOptions = append(s.serverOptions, grpc.StreamInterceptor(reject)) }
	}

	const all = "n1 n2 n3"
	for name, tt := range map[string]struct {
		nodes   string // that make the mistake
		mistake func(*setup)
		want    string
	}{
		"no BootstrapExpect": {all, func(s *setup) { s.BootstrapExpect = 0 }, "set BootstrapExpect"},
		"one BootstrapExpect": {
			"n2 n3", func(s *setup) { s.BootstrapExpect = 0 }, "BootstrapExpect is 3 on n1, 0 on n2, 0 on n3",
		},
		"another BootstrapExpect": {"n2", func(s *setup) { s.BootstrapExpect = 5 }, "3 on n1, 5 on n2"},
		"an interceptor": {
			all, intercept(codes.Unauthenticated), "n2:9 and n3:9: an interceptor or a proxy rejects the call with " +
				"Unauthenticated (no API key): let calls through if chat.IsPeerMethod",
		},
		"an interceptor with a plain error": {"n3", intercept(codes.Unknown), "IsPeerMethod"},
		"no Register":                       {all, func(s *setup) { s.omitsRegister = true }, "call Node.Register"},
		"another secret": {
			"n3", func(s *setup) { s.ClusterSecret = bytes.Repeat([]byte("t"), 32) }, "n3:9: the cluster secrets differ",
		},
		"another name":   {"n3", func(s *setup) { s.ClusterName = "other" }, "the same ClusterName"},
		"the same ID":    {all, func(s *setup) { s.NodeID = "n1" }, "its own NodeID"},
		"one Advertise":  {all, func(s *setup) { s.Advertise = "n1:9" }, "it leads to n1"},
		"a wrong port":   {"n3", func(s *setup) { s.Advertise = "n3:7" }, "n3:7 does not work: connection refused"},
		"the HTTP port":  {all, func(s *setup) { s.Seeds = []string{"n1:80", "n2:80"} }, "this is an HTTP server"},
		"a URL for gRPC": {all, func(s *setup) { s.Seeds = []string{"http://n1:9/"} }, "write its address as n1:9"},
		"a wrong prefix": {all, func(s *setup) { s.Seeds = []string{"http://n1/talk/"} }, "prefix of Node.Handler"},
		"no PeerTLS":     {all, func(s *setup) { s.serverOptions = append(s.serverOptions, withTLS) }, "set PeerTLS"},
		"only PeerTLS":   {all, func(s *setup) { s.PeerTLS = &tls.Config{} }, "remove PeerTLS"},
		"a bad certificate": {all, func(s *setup) {
			s.serverOptions = append(s.serverOptions, withTLS)
			s.PeerTLS = &tls.Config{RootCAs: ca.pool}
		}, "check PeerTLS and the certificate"},
		"a wrong port of a node that joins": {all, func(s *setup) {
			s.BootstrapExpect = 2
			if s.NodeID == "n3" {
				s.BootstrapExpect = 0
				s.Advertise = "n3:7"
			}
		}, "Advertise (--advertise) of n3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Minute) // for the timeouts of gossip
				core, logs := observer.New(zap.WarnLevel)
				network := simnet.New(time.Millisecond)
				for _, host := range urlNodeIDs {
					_, stop := startSetup(t, network, host, zap.New(core), func(s *setup) {
						if strings.Contains(tt.nodes, host) {
							tt.mistake(s)
						}
					})
					defer stop()
				}

				time.Sleep(15 * time.Second)
				t.Log("\n" + strings.Join(formatLogs(t, logs), "\n"))
				found := formatLogs(t, logs.FilterField(zap.String("code", "SETUP_WRONG")))
				assert.Contains(t, strings.Join(found, "\n"), tt.want)
			})
		})
	}
}

// TestSetup_OneAfterAnother: nodes with a correct setup log no warning while
// they wait for each other, and the first node names its seeds briefly.
func TestSetup_OneAfterAnother(t *testing.T) {
	heavy.OrRace(t)
	type dialer = func(context.Context, string) (net.Conn, error)
	for name, tt := range map[string]struct {
		change func(s *setup, dial dialer)
		want   string
	}{
		"gRPC": {func(*setup, dialer) {}, "seeds: n2:9 (connection refused), n3:9 (connection refused)"},
		"URLs": {func(s *setup, _ dialer) {
			s.Advertise = "http://" + s.NodeID + "/chat/"
			s.Seeds = []string{"http://n1/chat/", "http://n2/chat/"}
		}, "seeds: http://n2/chat/ (connection refused)"},
		"the node that forms the cluster comes last": {func(s *setup, _ dialer) {
			s.BootstrapExpect = 0
			if s.NodeID == "n3" {
				s.BootstrapExpect = 1
				s.Seeds = nil
			}
		}, "no cluster found"},
		"the seeds are second names": {func(s *setup, dial dialer) {
			s.Seeds = []string{"N1:9", "N2:9", "N3:9"}
			s.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, strings.ToLower(addr)) }
		}, "N1:9 (this is the node's own address)"},
		"a proxy accepts the connections of nodes that are down": {func(s *setup, dial dialer) {
			s.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if conn, err := dial(ctx, addr); err == nil {
					return conn, nil
				}
				return dial(ctx, "proxy")
			}
		}, "gossip sees 1 of the 3 nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Minute) // for the timeouts of gossip
				core, logs := observer.New(zap.WarnLevel)
				network := simnet.New(time.Millisecond)
				proxy := network.Listen("proxy")
				defer proxy.Close()
				go dropConnections(proxy)

				var notReady []error
				for _, host := range urlNodeIDs {
					node, stop := startSetup(t, network, host, zap.New(core), func(s *setup) { tt.change(s, s.Dial) })
					defer stop()
					notReady = append(notReady, node.Ready(within(t, 25*time.Second)))
				}

				must.Do(notReady[2])
				assert.Contains(t, fmt.Sprint(notReady[0]), tt.want)
				assert.Zero(t, formatLogs(t, logs))
			})
		})
	}
}

func dropConnections(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		time.AfterFunc(10*time.Millisecond, func() { _ = conn.Close() })
	}
}
