package tunnel

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/peer/peerpb"
)

// authority issues certificates.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pool *x509.CertPool
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	a := &authority{key: key, pool: x509.NewCertPool()}

	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "authority"},
		NotBefore:             time.Unix(0, 0),
		NotAfter:              time.Unix(1<<32, 0),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}

	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err == nil {
		a.cert, err = x509.ParseCertificate(der)
	}
	assert.NoError(t, err)
	a.pool.AddCert(a.cert)
	return a
}

// issue returns a certificate for servers and clients that is valid for the
// given names.
func (a *authority) issue(t testing.TB, names ...string) []tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2),
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Unix(1<<32, 0),
		DNSNames:     names,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	assert.NoError(t, err)
	return []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}
}

// Without a secret, each side accepts only a certificate that is valid for the
// other's node ID. The server's certificate is valid for its address, "host",
// and its node ID, "b".
func TestIdentity_TLS(t *testing.T) {
	ours := newAuthority(t)
	other := newAuthority(t)
	forA := ours.issue(t, "a")
	forB := ours.issue(t, "host", "b")

	for name, tt := range map[string]struct {
		change   func(a, b *Options, host *tls.Config)
		node     string
		purpose  Purpose
		rejected bool   // the error comes from b; otherwise from a
		want     string // empty if the tunnel opens
	}{
		"valid":                          {nil, "b", RaftControl, false, ""},
		"a call":                         {nil, "b", Call, false, ""},
		"any node":                       {nil, "", GossipStream, false, ""},
		"a seed":                         {func(a, _ *Options, _ *tls.Config) { a.ClusterID = func() string { return "" } }, "", GossipStream, false, ""},
		"certificate with several names": {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = ours.issue(t, "x", "a") }, "b", RaftBulk, false, ""},
		"certificate of another node":    {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = ours.issue(t, "c") }, "b", RaftControl, true, `the certificate does not belong to node "a"`},
		"certificate of a user":          {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = ours.issue(t, "alice@example.com") }, "b", Call, true, `the certificate does not belong to node "a"`},
		"certificate without a name":     {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = ours.issue(t) }, "b", Call, true, `the certificate does not belong to node "a"`},
		"no certificate":                 {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = nil }, "b", Call, true, `node "a" did not present a certificate`},
		"no certificate, gossip":         {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = nil }, "", GossipStream, true, `node "a" did not present a certificate`},
		"unverified certificate": {func(a, _ *Options, host *tls.Config) {
			a.TLS.Certificates = other.issue(t, "a")
			host.ClientAuth = tls.RequireAnyClientCert
		}, "b", Call, true, `node "a" did not present a certificate that TLS could verify`},
		"authority for the clients of the host": {func(a, _ *Options, host *tls.Config) {
			a.TLS.Certificates = other.issue(t, "a")
			host.ClientCAs = other.pool
		}, "b", Call, true, "is not from a trusted authority"},
		"authorities of the system":        {func(_, b *Options, _ *tls.Config) { b.TLS.RootCAs = nil }, "b", Call, true, "no authorities are configured"},
		"certificate of another authority": {func(a, _ *Options, _ *tls.Config) { a.TLS.Certificates = other.issue(t, "a") }, "b", Call, false, "Unavailable"},
		"the host is another node": {func(_, _ *Options, host *tls.Config) { host.Certificates = ours.issue(t, "host", "c") },
			"b", Call, false, `the certificate does not belong to node "b"`},
		"the seed is another node": {func(_, _ *Options, host *tls.Config) { host.Certificates = ours.issue(t, "host", "c") },
			"", GossipStream, false, `the certificate does not belong to node "b"`},
		"host with another authority":        {func(_, _ *Options, host *tls.Config) { host.Certificates = other.issue(t, "host", "b") }, "b", Call, false, "x509: "},
		"unverified certificate of the host": {func(a, _ *Options, _ *tls.Config) { a.TLS.InsecureSkipVerify = true }, "b", Call, false, `node "b" did not present a certificate that TLS could verify`},
		"another cluster":                    {func(a, _ *Options, _ *tls.Config) { a.ClusterID = func() string { return "other" } }, "b", Call, true, `belongs to cluster "c"`},
		"a secret on one side":               {func(a, _ *Options, _ *tls.Config) { a.Secret = testOptions("a", nil).Secret }, "b", Call, true, "secrets differ"},
		"a secret and no certificate": {func(a, b *Options, _ *tls.Config) {
			a.Secret, b.Secret = testOptions("a", nil).Secret, testOptions("b", nil).Secret
			a.TLS.Certificates = nil
		}, "b", RaftBulk, false, ""},
		"another secret and a valid certificate": {func(a, b *Options, _ *tls.Config) { a.Secret, b.Secret = []byte("one"), []byte("other") }, "b", RaftBulk, true, "secrets differ"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host := &tls.Config{Certificates: forB, ClientCAs: ours.pool, ClientAuth: tls.VerifyClientCertIfGiven}
				at := testOptions("a", nil)
				bt := testOptions("b", nil)
				at.Secret, bt.Secret = nil, nil
				at.TLS = &tls.Config{RootCAs: ours.pool, Certificates: forA, ServerName: "host"}
				bt.TLS = &tls.Config{RootCAs: ours.pool, Certificates: forB}
				if tt.change != nil {
					tt.change(&at, &bt, host)
				}

				_, a, b, accepted := newPair(t, func(a, b *Options) {
					at.Dial, bt.Dial = a.Dial, b.Dial
					*a, *b = at, bt
				}, grpc.Creds(credentials.NewTLS(host)))
				b.Handle(tt.purpose, func(c *Conn) { accepted <- c })

				c, err := dial(t, a, tt.purpose, tt.node, "b")
				synctest.Wait()
				if tt.want == "" {
					assert.NoError(t, err)
					if got := c.RemoteAddr(); got != (Addr{"b", tt.purpose}) {
						t.Errorf("the other end is %v", got)
					}
					if got := (<-accepted).RemoteAddr(); got != (Addr{"a", tt.purpose}) {
						t.Errorf("the other end is %v", got)
					}
					return
				}

				// For a rejected certificate, a read or a write can be the
				// first to fail, so only the code is certain.
				got := fmt.Sprint(status.Code(err), err)
				if err == nil || !strings.Contains(got, tt.want) || errors.Is(err, chaterr.ErrPeerRejected) != tt.rejected {
					t.Errorf("got %v, want %q", err, tt.want)
				}
				if len(accepted) != 0 {
					t.Error("the tunnel was opened")
				}
			})
		})
	}
}

// newHello returns a valid hello frame, which change can modify before its MAC
// is computed.
func newHello(t testing.TB, x *Endpoint, change func(*peerpb.Hello)) []byte {
	t.Helper()
	h := &peerpb.Hello{
		Protocol:  protocolVersion,
		Name:      "x",
		ClusterId: "c",
		From:      "a",
		To:        "b",
		Purpose:   string(RaftControl),
		Nonce:     newNonce(),
	}
	change(h)
	text, err := proto.Marshal(h)
	assert.NoError(t, err)
	return x.keys.signHello(text)
}

// A node receives a call as a server of another cluster with the same name and
// secret. The subscriber is called only after the caller has proved that its
// hello is not a recorded one. The tunnel is rejected in either case.
func TestIdentity_OtherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		n, a, b, accepted := newPair(t, func(a, b *Options) {
			a.ClusterID = func() string { return "d" }
			b.ServerID = "b/new"
		})
		b.OnOtherCluster(func(cluster, from string, asServer bool) {
			calls = append(calls, fmt.Sprint(cluster, " ", from, " ", asServer))
		})

		stream := openUnauthenticatedStream(t, n)
		recorded := newHello(t, a, func(h *peerpb.Hello) {
			h.ClusterId = "d"
			h.To = "b/old"
		})
		assert.NoError(t, stream.Send(&peerpb.TunnelRequest{Data: recorded}))
		time.Sleep(time.Minute)
		if len(calls) > 0 {
			t.Errorf("a recorded hello was reported: %q", calls)
		}

		c, err := dial(t, a, RaftControl, "b/old", "b")
		if err == nil {
			_, err = c.Read(make([]byte, 1))
		}
		if err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
			t.Errorf("got %v", err)
		}
		if !slices.Equal(calls, []string{"d a true"}) || len(accepted) != 0 {
			t.Errorf("got the calls %q, and %d tunnels", calls, len(accepted))
		}
	})
}

// The accepting node checks each field of the hello, and the error names the
// field. After a valid hello, the node waits for TLS until the handshake times
// out.
func TestIdentity_Hello(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*peerpb.Hello)
		code   codes.Code
		want   string
	}{
		"valid":             {func(*peerpb.Hello) {}, codes.DeadlineExceeded, ""},
		"an older protocol": {func(h *peerpb.Hello) { h.Protocol = 0 }, codes.FailedPrecondition, `node "b" uses protocol version 1, not 0`},
		"a newer protocol":  {func(h *peerpb.Hello) { h.Protocol = 2 }, codes.FailedPrecondition, `node "b" uses protocol version 1, not 2`},
		"another name":      {func(h *peerpb.Hello) { h.Name = "y" }, codes.FailedPrecondition, `cluster named "x", not "y"`},
		"no name":           {func(h *peerpb.Hello) { h.Name = "" }, codes.FailedPrecondition, `cluster named "x", not ""`},
		"another cluster": {func(h *peerpb.Hello) {
			h.ClusterId = "d"
			h.Purpose = string(Call)
		}, codes.FailedPrecondition, `belongs to cluster "c", not "d"`},
		"no cluster":       {func(h *peerpb.Hello) { h.ClusterId = "" }, codes.FailedPrecondition, "not both in a cluster"},
		"a reused address": {func(h *peerpb.Hello) { h.To = "z" }, codes.FailedPrecondition, `this is node "b", not "z"`},
		"any node":         {func(h *peerpb.Hello) { h.To = "" }, codes.FailedPrecondition, `this is node "b", not ""`},
		"any node, for packets": {func(h *peerpb.Hello) {
			h.To = ""
			h.Purpose = string(GossipPackets)
		}, codes.FailedPrecondition, `this is node "b", not ""`},
		"no caller ID":              {func(h *peerpb.Hello) { h.From = "" }, codes.FailedPrecondition, `node "b" cannot accept a caller with the ID ""`},
		"the ID of the called node": {func(h *peerpb.Hello) { h.From = "b" }, codes.FailedPrecondition, `node "b" cannot accept a caller with the ID "b"`},
		// accepted by the handshake only; see TestIdentity_UnknownPurpose
		"no purpose":         {func(h *peerpb.Hello) { h.Purpose = "" }, codes.DeadlineExceeded, ""},
		"an unknown purpose": {func(h *peerpb.Hello) { h.Purpose = "x" }, codes.DeadlineExceeded, ""},
		"invalid UTF-8":      {func(h *peerpb.Hello) { h.ProtoReflect().SetUnknown([]byte("\x12\x01\xff")) }, codes.InvalidArgument, "malformed hello"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, a, _, accepted := newPair(t, nil)
				stream := openUnauthenticatedStream(t, n)
				assert.NoError(t, stream.Send(&peerpb.TunnelRequest{Data: newHello(t, a, tt.change)}))
				err := awaitEnd(stream)
				if status.Code(err) != tt.code || (err != nil && !strings.Contains(err.Error(), tt.want)) {
					t.Errorf("got %v, want %v %q", err, tt.code, tt.want)
				}
				if len(accepted) != 0 {
					t.Error("the tunnel was opened")
				}
			})
		})
	}
}

// An authenticated caller with an unknown purpose gets an error that says so.
func TestIdentity_UnknownPurpose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, _, _ := newPair(t, nil)
		a.Handle("x", func(*Conn) {})
		c, err := dial(t, a, "x", "b", "b")
		if err == nil {
			_, err = c.ReadFrame()
		}
		if err == nil || !strings.Contains(err.Error(), `node "b" does not accept tunnels for x`) {
			t.Errorf("got %v", err)
		}
	})
}

// impostor responds at the address of node b.
type impostor struct {
	peerpb.UnimplementedTunnelServiceServer
	answer func(hello []byte) []byte
}

func (i impostor) Tunnel(s grpc.BidiStreamingServer[peerpb.TunnelRequest, peerpb.TunnelResponse]) error {
	m, err := s.Recv()
	if err != nil {
		return err
	}
	if err := s.Send(&peerpb.TunnelResponse{Data: i.answer(m.Data)}); err != nil {
		return err
	}
	_, err = s.Recv() // the first flight of TLS
	return err
}

// Without the secret, a process at b's address cannot respond as b, neither
// with recorded frames nor with reflected ones. The hello that it receives does
// not open a tunnel to its sender either.
func TestIdentity_Impostor(t *testing.T) {
	recorded := func(t *testing.T) (answer []byte) {
		_, a, _, _ := newPair(t, nil)
		var received [][]byte
		_ = dialRecorded(t, a, RaftControl, nil, &received).Close() // never fails
		return received[0]
	}

	for name, answer := range map[string]func(t *testing.T, hello []byte) []byte{
		"nothing":       func(*testing.T, []byte) []byte { return []byte{1} },
		"garbage":       func(*testing.T, []byte) []byte { return bytes.Repeat([]byte("x"), 1000) },
		"its own hello": func(_ *testing.T, hello []byte) []byte { return hello },
		"a recording":   func(t *testing.T, _ []byte) []byte { return recorded(t) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := simnet.New(0)
				a := NewEndpoint(testOptions("a", n.Dialer("a")))
				a.Handle(RaftControl, func(*Conn) { t.Error("the reflected tunnel was opened") })
				defer a.Close()

				var sent []byte
				b := impostor{answer: func(hello []byte) []byte {
					sent = hello
					return answer(t, hello)
				}}
				for addr, s := range map[string]peerpb.TunnelServiceServer{"a": a, "b": b} {
					host := grpc.NewServer()
					peerpb.RegisterTunnelServiceServer(host, s)
					lis := n.Listen(addr)
					go func() { _ = host.Serve(lis) }()
					defer host.Stop()
				}

				c, err := dial(t, a, RaftControl, "b", "b")
				if err == nil {
					t.Fatalf("a tunnel to %v was opened", c.RemoteAddr())
				}

				// the purpose does not matter
				pooled, err := a.acquireConn(poolKey{"a", RaftControl})
				assert.NoError(t, err)
				s := openStream(t, pooled.conn)
				assert.NoError(t, s.Send(&peerpb.TunnelRequest{Data: sent}))
				_, err = s.Recv()
				if !errors.Is(err, errLoop) {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

// The keys differ from the secret, from each other, and from the keys of
// another secret.
func TestIdentity_Key(t *testing.T) {
	seen := map[string]bool{}
	for _, letter := range []string{"s", "t"} {
		secret := []byte(strings.Repeat(letter, 32))
		keys := deriveKeys(secret, "a")
		for _, key := range [][]byte{secret, keys.macKey, keys.signingKey.Seed()} {
			if seen[string(key)] {
				t.Errorf("the key %x is used twice", key)
			}
			seen[string(key)] = true
		}
	}
}

// The address of a tunnel is dialled unchanged.
func TestIdentity_Address(t *testing.T) {
	for _, addr := range []string{"b", "10.0.0.1:8443", "[2001:db8::1]:8443", "[fe80::1%eth0]:8443", "b.example.com:8443"} {
		synctest.Test(t, func(t *testing.T) {
			dialled := make(chan string, 100)
			a := NewEndpoint(testOptions("a", func(_ context.Context, addr string) (net.Conn, error) {
				dialled <- addr
				return nil, errors.New("connection refused")
			}))
			defer a.Close()

			_, err := dial(t, a, RaftBulk, "b", addr)
			assert.Error(t, err)
			assert.Contains(t, err.Error(), "connection refused")
			assert.Equal(t, addr, <-dialled)
		})
	}
}
