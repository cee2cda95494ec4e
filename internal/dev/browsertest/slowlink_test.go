//go:build upgrade && unix

package browsertest

import (
	"net"
	"strings"
	"sync"
	"time"

	"example.com/chat/internal/dev/must"
)

// These describe the link of a phone: 1.6 Mbit/s, which all connections share.
const (
	roundTrip   = 150 * time.Millisecond
	timePerByte = 5 * time.Microsecond
)

// slowLink is a TCP proxy. The browser's own emulation would not slow down
// sockets, or charge a round trip for a new connection.
type slowLink struct {
	url string

	mu     sync.Mutex
	freeAt time.Time // when the link has carried all bytes so far
	bytes  int       // to the browser
}

// newSlowLink returns a link in front of the site.
func (s testSite) newSlowLink() *slowLink {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	s.t.Cleanup(func() { _ = listener.Close() })

	l := &slowLink{url: "http://" + listener.Addr().String()}
	go func() {
		for {
			browser, err := listener.Accept()
			if err != nil {
				return
			}
			go l.connect(browser, strings.TrimPrefix(s.url, "http://"))
		}
	}()
	return l
}

func (l *slowLink) connect(browser net.Conn, address string) {
	time.Sleep(roundTrip) // the handshake
	server, err := net.Dial("tcp", address)
	if err != nil {
		_ = browser.Close()
		return
	}

	go forward(browser, server, func(int) time.Time { return time.Now() })
	forward(server, browser, l.transmit)
}

// transmit returns the time at which some more bytes have left the server.
func (l *slowLink) transmit(n int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes += n
	if now := time.Now(); l.freeAt.Before(now) {
		l.freeAt = now
	}
	l.freeAt = l.freeAt.Add(time.Duration(n) * timePerByte)
	return l.freeAt
}

// received returns the bytes that the browser has got.
func (l *slowLink) received() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}

// forward delivers each packet half a round trip after it has left. The packets
// of all connections take turns on the link.
func forward(from, to net.Conn, leave func(n int) time.Time) {
	type packet struct {
		data    []byte
		arrival time.Time
	}
	packets := make(chan packet, 1000)
	go func() {
		defer to.Close()
		for p := range packets {
			time.Sleep(time.Until(p.arrival))
			_, _ = to.Write(p.data) // fails if the peer has gone
		}
	}()

	defer close(packets)
	for {
		data := make([]byte, 1400)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		left := leave(n)
		packets <- packet{data[:n], left.Add(roundTrip / 2)}
		time.Sleep(time.Until(left) - 5*time.Millisecond) // without a gap on the link
	}
}
