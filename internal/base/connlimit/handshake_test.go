package connlimit

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/dev/simnet"
)

// helloRecord has the form of a TLS record with a ClientHello.
const helloRecord = "\x16\x03\x01\x00\x09123456789"

// stormServer responds to each helloRecord after some work, within a deadline
// as a TLS server does. It has one CPU for the handshakes of clients.
type stormServer struct {
	reads    *fakeQueue
	t        *testing.T
	net      *simnet.Net
	listener net.Listener
	work     time.Duration
	answers  atomic.Int64
}

func newStormServer(t *testing.T, delay, work time.Duration, serve func(*stormServer, net.Conn)) *stormServer {
	s := &stormServer{t: t, net: simnet.New(delay), work: work}
	reads := newFakeQueue(0)
	reads.isIdle.Store(true)
	s.reads = reads
	s.listener = listener{s.net.Listen("server"), limit.NewShares[netip.Prefix](math.MaxInt), reads, newHandshakeQueue(1, reads)}
	var conns sync.WaitGroup
	conns.Go(func() {
		for c, err := s.listener.Accept(); err == nil; c, err = s.listener.Accept() {
			conns.Go(func() {
				defer func() { _ = c.Close() }() // cannot fail
				_ = c.SetDeadline(time.Now().Add(time.Second + 4*delay))
				serve(s, c)
			})
		}
	})
	t.Cleanup(func() {
		_ = s.listener.Close()
		conns.Wait()
	})
	return s
}

func (s *stormServer) answerHello(c net.Conn) {
	buf := make([]byte, len(helloRecord))
	if _, err := io.ReadFull(c, buf); err != nil {
		return
	}
	time.Sleep(s.work)
	if _, err := c.Write([]byte{1}); err != nil {
		return
	}
	if _, err := c.Read(buf); err == nil {
		s.answers.Add(1)
		_, _ = c.Write([]byte{2}) // the client notices a failure
		_, _ = c.Read(buf)        // until the client has read that, and closes
	}
}

func (s *stormServer) dial(from, data string) net.Conn {
	c, err := s.net.Dialer(from)(s.t.Context(), "server")
	if err == nil {
		_, err = io.WriteString(c, data)
	}
	if err != nil {
		panic(err)
	}
	return c
}

// shake returns the duration of a handshake.
func (s *stormServer) shake(from, hello string) (time.Duration, error) {
	start := time.Now()
	c := s.dial(from, hello)
	buf := make([]byte, 1)
	_, firstErr := c.Read(buf)
	_, writeErr := c.Write(buf)
	_, secondErr := c.Read(buf)
	return time.Since(start), errors.Join(firstErr, writeErr, secondErr, c.Close())
}

// TestHandshake_Storm: the clients of a proxy need longer than the deadline of
// the server, and none fails. Neither their distance nor untrusted clients that
// send nothing slow them down. Another address, and a node with the same
// address, hardly wait.
func TestHandshake_Storm(t *testing.T) {
	const clients, work, proxy = 600, 5 * time.Millisecond, "10.0.0.1:1"
	for _, delay := range []time.Duration{0, 300 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			s := newStormServer(t, delay, work, (*stormServer).answerHello)
			var storm sync.WaitGroup
			for i := range 100 {
				storm.Go(func() { _, _ = io.ReadAll(s.dial(proxy, helloRecord[:i%len(helloRecord)])) })
			}

			start := time.Now()
			for range clients {
				storm.Go(func() {
					if d, err := s.shake(proxy, helloRecord); err != nil {
						t.Errorf("a client fails after %v: %v", d, err)
					}
				})
			}

			time.Sleep(10 * work)
			for from, hello := range map[string]string{"10.0.0.2:1": helloRecord, proxy: helloRecord[:5] + nodeProtocol} {
				if d, err := s.shake(from, hello); err != nil || d > 6*delay+3*work {
					t.Errorf("%q from %s takes %v: %v", hello, from, d, err)
				}
			}

			storm.Wait()
			if d := time.Since(start); d < clients*work || d > (clients+2)*work+12*delay {
				t.Errorf("all clients take %v, want about %v", d, clients*work)
			}
		})
	}
}

// impatientConn is the connection of a client that gives up at a time.
type impatientConn struct {
	fakeConn
	end time.Time
}

// TestHandshake_ClientsGiveUp: more clients arrive than an overloaded node can
// admit, and each gives up after ten seconds, as a page does. The turns must go
// to clients that have time left for the rest of the handshake. Clients that
// never give up are admitted too.
func TestHandshake_ClientsGiveUp(t *testing.T) {
	const patience, rest, duration = 10 * time.Second, time.Second, time.Minute
	for _, networks := range []int{1, 250} {
		synctest.Test(t, func(t *testing.T) {
			q := newHandshakeQueue(1, newFakeQueue(maxWaitForReads))
			q.hasEnded = func(c net.Conn) bool { return time.Now().After(c.(*impatientConn).end) }
			shake := func(client int, patience time.Duration) (isAdmitted bool) {
				conn := &impatientConn{end: time.Now().Add(patience)}
				h := q.newHandshake(conn, limit.NetworkOf(netip.AddrFrom4([4]byte{10, 0, 0, byte(client % networks)})))
				defer h.end()
				h.record([]byte(helloRecord))
				return h.waitTurn() == nil && time.Until(conn.end) > rest
			}

			var admitted atomic.Int64
			var storm sync.WaitGroup
			for client, start := 0, time.Now(); time.Since(start) < duration; client++ {
				storm.Go(func() {
					if shake(client, patience) {
						admitted.Add(1)
					}
				})
				if client%100 == 0 {
					storm.Go(func() { assert.True(t, shake(client, 2*patience), "a patient client") })
				}
				time.Sleep(maxWaitForReads / 2)
			}
			storm.Wait()

			if got, turns := admitted.Load(), int64(duration/maxWaitForReads); got < turns*9/10 {
				t.Errorf("%d networks: %d clients are admitted, want about %d", networks, got, turns)
			}
		})
	}
}

// TestHandshake_BlockedServer: a server that waits for something else keeps a
// turn only for a short time, and a closed listener ends the waits.
func TestHandshake_BlockedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStormServer(t, 0, 900*time.Millisecond, (*stormServer).answerHello)
		var storm sync.WaitGroup
		for range 20 {
			storm.Go(func() { _, _ = s.shake("10.0.0.1:1", helloRecord) }) // half of them fail
		}

		time.Sleep(9*maxHandshakeTurn + time.Millisecond)
		_ = s.listener.Close() // cannot fail
		storm.Wait()
		if s.answers.Load() != 10 {
			t.Errorf("%d handshakes are complete, want 10", s.answers.Load())
		}
	})
}

// TestHandshake_Yields: a handshake lets other goroutines run before it works,
// even if its turn was free, and keeps the turn meanwhile.
func TestHandshake_Yields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const round = 100 * time.Millisecond
		s := newStormServer(t, 0, 0, (*stormServer).answerHello)
		s.listener.(listener).handshakes.yield = func() { time.Sleep(round) }

		var storm sync.WaitGroup
		start := time.Now()
		for range 3 {
			storm.Go(func() { _, _ = s.shake("10.0.0.1:1", helloRecord) }) // answers counts them
		}
		storm.Wait()
		if s.answers.Load() != 3 || time.Since(start) != 3*round {
			t.Errorf("%d of 3 handshakes take %v, want one round each", s.answers.Load(), time.Since(start))
		}
	})
}

// TestHandshake_Overload: a handshake also keeps its time while the reply of
// the client waits for its turn to be read.
func TestHandshake_Overload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStormServer(t, 0, 0, (*stormServer).answerHello)
		turns := s.reads
		turns.turnTime = time.Minute
		turns.isIdle.Store(false)

		c := s.dial("10.0.0.1:1", helloRecord)
		_, firstErr := c.Read(make([]byte, 1))
		_, writeErr := c.Write([]byte{1})
		time.Sleep(time.Second)

		turns.isIdle.Store(true)

		_, secondErr := c.Read(make([]byte, 1))
		_ = c.SetReadDeadline(time.Now().Add(time.Second / 2)) // cannot fail
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the server has no time left: %v", err)
		}
		assert.NoError(t, errors.Join(firstErr, writeErr, secondErr, c.Close()))
	})
}

// TestHandshake_TLS: real handshakes wait in the fair queue, and that of a node
// is recognized, also with the longest name of a server.
func TestHandshake_TLS(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	assert.NoError(t, err)
	config := &tls.Config{
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		NextProtos:         []string{"h2"},
		InsecureSkipVerify: true,
		ServerName:         fmt.Sprintf("n%0252d", 1),
	}

	synctest.Test(t, func(t *testing.T) {
		s := newStormServer(t, 0, 0, func(_ *stormServer, c net.Conn) { _ = tls.Server(c, config).HandshakeContext(t.Context()) })
		end, _ := s.listener.(listener).handshakes.clients.Begin(t.Context(), netip.Prefix{})
		start := time.Now()
		time.AfterFunc(time.Minute, end)

		for i, config := range []*tls.Config{MarkAsNode(config), config} {
			c := tls.Client(s.dial("10.0.0.1:1", ""), config)
			err := c.HandshakeContext(t.Context())
			isHTTP2 := c.ConnectionState().NegotiatedProtocol == "h2"
			if d := time.Since(start); err != nil || d != time.Duration(i)*time.Minute || !isHTTP2 {
				t.Errorf("the handshake with %q takes %v: %v", config.NextProtos, d, err)
			}
		}
	})
}

// FuzzFirstRecordEnd: later bytes never change a decision.
func FuzzFirstRecordEnd(f *testing.F) {
	for start, want := range map[string]bool{
		helloRecord:                       true,
		"PROXY UNKNOWN\r\n" + helloRecord: true,
		"\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x02ab" + helloRecord: true,
		"PRI * HTTP/2.0":                  false,
		"POST / HTTP/1.1":                 false,
		"PROXY UNKNOWN\r\nGET / HTTP/1.1": false,
	} {
		if end, isTLS := firstRecordEnd([]byte(start)); isTLS != want || (isTLS && end != len(start)) {
			f.Errorf("%q: got %d, %t", start, end, isTLS)
		}
		f.Add([]byte(start))
	}

	f.Fuzz(func(t *testing.T, start []byte) {
		wantEnd, want := firstRecordEnd(start)
		for n := range start {
			end, mayBeTLS := firstRecordEnd(start[:n])
			hasOtherEnd := end != math.MaxInt && end != wantEnd
			if want && (!mayBeTLS || hasOtherEnd) {
				t.Errorf("%d bytes give %d, %t, and all give %d", n, end, mayBeTLS, wantEnd)
			}
		}
	})
}
