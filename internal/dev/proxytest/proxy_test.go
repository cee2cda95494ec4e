//go:build linux && (heavy || full)

// Package proxytest runs the configurations for proxies in
// examples/standalone/deploy with the real programs. It replaces only what an
// operator replaces: the addresses and the directory of the certificate.
//
//	CHAT_DEPLOY=required go test -tags heavy ./internal/dev/proxytest
//
// The test needs nginx, haproxy and Node.js, and is skipped without the
// variable. It also runs traefik, which Debian lacks, if that is installed.
// "make release-traefik" installs it, and sets CHAT_TRAEFIK=required.
package proxytest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/dev/testproc"
	"example.com/chat/internal/dev/testsocket"
	"example.com/chat/rpc/chatpb"
)

// nginxMain stands for /etc/nginx/nginx.conf of a distribution.
const nginxMain = `daemon off; pid nginx.pid; error_log stderr info; worker_processes 2;
events {}
http {
	access_log proxy.log;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	include nginx.conf;
}`

// haproxyMain stands for /etc/haproxy/haproxy.cfg of a distribution.
const haproxyMain = `global
	log stdout format raw local0
defaults
	log global
	mode http
	option httplog
`

// proxy is a program with a configuration in the guide.
type proxy struct {
	program, file string
	args          string    // with the placeholders of deployment.localize
	reload        os.Signal // nil if the program has no such signal
	optional      bool
}

var proxies = []proxy{
	{"nginx", "nginx.conf", "-e stderr -p /etc/chat/ -c main.conf", syscall.SIGHUP, false},
	{"haproxy", "haproxy.cfg", "-W -f main.cfg -f haproxy.cfg", syscall.SIGUSR2, false},
	{"traefik", "traefik-routes.yaml", "--providers.file.filename=traefik-routes.yaml --entrypoints.https.address=:443 --global.checknewversion=false --accesslog --log.level=INFO", nil, true},
}

// TestProxy kills each node in turn and reloads the proxy, while a Go client
// and the JavaScript client send and subscribe. They know only the proxy. No
// send may fail, and each message must arrive once at each subscriber.
func TestProxy(t *testing.T) {
	if os.Getenv("CHAT_DEPLOY") != "required" {
		t.Skip("needs nginx, haproxy and Node.js; set CHAT_DEPLOY=required")
	}

	for _, p := range proxies {
		t.Run(p.program, func(t *testing.T) {
			if _, err := exec.LookPath(p.program); err != nil && p.optional && os.Getenv("CHAT_TRAEFIK") != "required" {
				t.Skip(err)
			}

			d := deploy(t, p)
			traffic := startTraffic(t, d)
			traffic.waitForProgress("the start")

			for i := range d.nodes {
				d.nodes[i].Kill()
				traffic.waitForProgress(fmt.Sprintf("kill -9 of n%d", i+1))
				d.startNode(i)
				d.waitForNode(i)
				traffic.waitForProgress(fmt.Sprintf("the restart of n%d", i+1))
				if i == 0 && p.reload != nil {
					assert.NoError(t, d.proxy.Process.Signal(p.reload))
					traffic.waitForProgress("the reload")
				}
			}
			traffic.finish()

			checkClientAddress(t, "alice", d.loginWithHTTP)
			checkClientAddress(t, "bob", d.loginWithGRPC)
			logIn(t, d, "carol")
			checkClientAddress(t, "carol", d.loginWithSocket)

			d.checkTerminalClient()
			d.checkLargeTokens()

			fileURL := d.checkFiles()
			for i := range d.nodes {
				d.nodes[i].Kill()
			}
			d.checkLog("/chat/", fileURL)
		})
	}
}

// checkClientAddress checks that the nodes know the address of a client: wrong
// passwords limit this address whatever its headers say, and no other address.
// login tries a wrong password, and reports whether a limit has rejected it.
func checkClientAddress(t *testing.T, user string, login func(user, from, forged string) (limited bool)) {
	t.Helper()
	for i, inARow := 0, 0; inARow < 3; i++ { // each node counts for itself
		inARow++
		if !login(user, "127.0.0.2", fmt.Sprintf("203.0.113.%d", i)) {
			inARow = 0
		}
		if i == 50 {
			t.Fatalf("%s: a client avoids the limit for wrong passwords with X-Forwarded-For", user)
		}
	}

	if login(user, "127.0.0.3", "127.0.0.2") {
		t.Errorf("%s: the limit of one client applies to another one", user)
	}
}

func (d *deployment) loginWithHTTP(user, from, forged string) (limited bool) {
	body := strings.NewReader(fmt.Sprintf(`{"name":%q,"password":"wrong password"}`, user))
	r, err := http.NewRequest("POST", "https://"+d.addr+"/chat/raftchat.v1.AccountService/Login", body)
	assert.NoError(d.t, err)
	r.Header = http.Header{"Content-Type": {"application/json"}, "X-Forwarded-For": {forged}, "Origin": {"https://" + d.addr}}
	transport := &http.Transport{TLSClientConfig: d.tls.Clone(), DialContext: dialerFrom(from).DialContext, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()

	response, err := transport.RoundTrip(r)
	assert.NoError(d.t, err)
	assert.NoError(d.t, response.Body.Close())
	if response.StatusCode != http.StatusUnauthorized && response.StatusCode != http.StatusTooManyRequests {
		d.t.Fatalf("a wrong password: %s", response.Status)
	}
	return response.StatusCode == http.StatusTooManyRequests
}

func (d *deployment) loginWithGRPC(user, from, forged string) (limited bool) {
	conn, err := grpc.NewClient("passthrough:///"+d.addr, grpc.WithTransportCredentials(credentials.NewTLS(d.tls)),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return dialerFrom(from).DialContext(ctx, "tcp", addr)
		}))
	assert.NoError(d.t, err)
	defer func() { _ = conn.Close() }() // the call has ended

	ctx := metadata.AppendToOutgoingContext(d.t.Context(), "x-forwarded-for", forged)
	_, err = chatpb.NewAccountServiceClient(conn).Login(ctx, &chatpb.LoginRequest{Name: user, Password: "wrong password"})
	if status.Code(err) != codes.Unauthenticated && status.Code(err) != codes.ResourceExhausted {
		d.t.Fatalf("a wrong password: %v", err)
	}
	return status.Code(err) == codes.ResourceExhausted
}

func (d *deployment) loginWithSocket(user, from, forged string) (limited bool) {
	s, err := d.dialSocket(from, forged)
	assert.NoError(d.t, err)
	defer func() { _ = s.Close() }() // the call has ended

	_, err = s.Start("AccountService/Login", &chatpb.LoginRequest{Name: user, Password: "wrong password"}, nil)
	assert.NoError(d.t, err)
	r, err := s.Receive()
	assert.NoError(d.t, err)

	code := codes.Code(r.GetFailure().GetCode())
	if code != codes.Unauthenticated && code != codes.ResourceExhausted {
		d.t.Fatalf("a wrong password: %v", r)
	}
	return code == codes.ResourceExhausted
}

// dialSocket opens a WebSocket as a page of the proxy does.
func (d *deployment) dialSocket(from, forged string) (*testsocket.Socket, error) {
	header := http.Header{"Origin": {"https://" + d.addr}}
	if forged != "" {
		header.Set("X-Forwarded-For", forged)
	}
	config := d.tls.Clone()
	config.NextProtos = []string{"http/1.1"}

	dialer := ws.Dialer{
		NetDial:   dialerFrom(from).DialContext,
		TLSConfig: config,
		Header:    ws.HandshakeHeaderHTTP(header),
		Timeout:   waitTimeout,
	}
	return testsocket.Dial(d.t.Context(), dialer, "wss://"+d.addr+"/chat/socket")
}

func dialerFrom(ip string) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
}

// checkTerminalClient runs the command of the guide.
func (d *deployment) checkTerminalClient() {
	args := strings.Fields(d.findInGuide(`(?m)^standalone (client .*)`))
	cmd := exec.Command(testproc.Standalone(d.t), append(args, "--session", "session.json", "login", "alice")...)
	cmd.Dir = d.dir
	cmd.Stdin = strings.NewReader(password)
	if out, err := cmd.CombinedOutput(); err != nil {
		d.t.Errorf("%q: %v\n%s", args, err, out)
	}
}
