package web

import (
	"bufio"
	"bytes"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/rpc/chatpb"
)

// pingedSocket is a socket whose node reads until an error.
type pingedSocket struct {
	*socketConn
	client net.Conn
	ended  chan error // receives that error
}

// openPingedSocket connects the hosts "node" and "client". If onRead is not
// nil, it runs after each read of the node that has data, and its error hides
// the data until the next read.
func openPingedSocket(t *testing.T, network *simnet.Net, onRead func() error) pingedSocket {
	l := network.Listen("node")
	accepted := make(chan net.Conn)
	go func() { accepted <- must.Get(l.Accept()) }()
	client := must.Get(network.Dialer("client")(t.Context(), "node"))
	conn := <-accepted

	reader := bufio.NewReader(conn)
	if onRead != nil {
		reader = bufio.NewReader(hookedReader{reader, onRead})
	}
	s := pingedSocket{
		socketConn: &socketConn{conn: conn, reader: reader, openTime: time.Now(), writeSlot: make(chan struct{}, 1)},
		client:     client,
		ended:      make(chan error, 1),
	}
	t.Cleanup(s.drop)

	go func() {
		_, err := s.read()
		s.drop()
		s.ended <- err
	}()
	return s
}

type hookedReader struct {
	*bufio.Reader
	onRead func() error
}

func (r hookedReader) Read(p []byte) (int, error) {
	if _, err := r.Peek(1); err != nil {
		return 0, err
	}
	if err := r.onRead(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// A ping waits behind a backlog, which the buffers of the network have accepted
// at once. A client that reads this backlog must keep its socket.
func TestSocketConn_Backlog(t *testing.T) {
	heavy.OrRace(t)
	for name, tt := range map[string]struct{ bitsPerSecond, messages, size int }{
		"slow link, small messages": {8000, 2000, 100},
		"slow link, large message":  {8000, 1, 200 << 10},
		"the write blocks for long": {48000, 1, 4 << 20},
		"pongs are not a flood":     {0, 2 * wasteBurst, pingBytes},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := simnet.New(0)
				network.SetBandwidth("node", "client", tt.bitsPerSecond)
				s := openPingedSocket(t, network, nil)

				want := bytes.Repeat([]byte("0123456789"), tt.size/10+1)[:tt.size]
				go func() {
					for range tt.messages {
						_ = s.write(fragment(want), nil) // the client notices a failure
					}
				}()
				for range tt.messages {
					got, err := wsutil.ReadServerBinary(s.client)
					assert.NoError(t, err)
					assert.True(t, bytes.Equal(got, want), "the message has changed")
				}

				synctest.Wait()
				assert.Equal(t, 0, len(s.ended), "the node has dropped the socket")
			})
		})
	}
}

// A response arrives unchanged, however its end and the pings fall.
func TestSocketConn_Fragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openPingedSocket(t, simnet.New(0), nil)
		for _, limit := range []int{pingBytes, 2 * pingBytes} {
			for size := limit - 24; size <= limit; size++ {
				want := strings.Repeat("x", size)
				data := must.Get(encodeSocketResponse(0, frameField, &chatpb.SubscribeResponse{Cursor: want}, 0))
				go func() { _ = s.write(data, nil) }() // the client notices a failure

				var got chatpb.SocketResponse
				assert.NoError(t, proto.Unmarshal(must.Get(wsutil.ReadServerBinary(s.client)), &got))
				assert.True(t, got.GetFrame().GetCursor() == want, "a cursor of %d bytes has changed", size)
			}
		}
	})
}

// The time in which the node does not read does not count as the client's
// silence.
func TestSocketConn_Pauses(t *testing.T) {
	for name, result := range map[string]error{
		"the listener delays a read": nil,
		// Go reports the deadline, and does not look for data.
		"the process is paused": os.ErrDeadlineExceeded,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hasPaused := false
				s := openPingedSocket(t, simnet.New(0), func() error {
					if hasPaused {
						return nil
					}
					hasPaused = true
					time.Sleep(5 * time.Minute)
					return result
				})
				go func() { _, _ = wsutil.ReadServerBinary(s.client) }() // responds to pings until the end

				time.Sleep(10 * time.Minute)
				assert.Equal(t, 0, len(s.ended), "the node has dropped the socket")
			})
		})
	}
}

// countedWrites is a connection that counts its writes.
type countedWrites struct {
	net.Conn
	writes atomic.Int32
}

func (c *countedWrites) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// The pings for a client that receives heartbeats need no writes of their own.
func TestSocketConn_PingsJoinWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, client := net.Pipe()
		conn := &countedWrites{Conn: node}
		s := &socketConn{conn: conn, reader: bufio.NewReader(conn), openTime: time.Now(), writeSlot: make(chan struct{}, 1)}
		defer s.drop()
		go func() { _, _ = s.read() }() // until the drop

		pongs := &countedWrites{Conn: client}
		go func() {
			buffered := bufio.NewReader(client)
			for {
				frame, err := ws.ReadFrame(buffered) //nolint:staticcheck // The peer is our own code, so its lengths are safe.
				if err != nil {
					return
				}
				if frame.Header.OpCode == ws.OpPing {
					_, _ = pongs.Write(ws.MustCompileFrame(ws.MaskFrame(ws.NewPongFrame(nil)))) // fails after the drop
				}
			}
		}()

		const heartbeats = 40
		for range heartbeats {
			time.Sleep(4900 * time.Millisecond)
			assert.NoError(t, s.write(fragment([]byte("heartbeat")), nil))
		}
		synctest.Wait()
		assert.Equal(t, heartbeats, conn.writes.Load())
		assert.Equal(t, heartbeats/4, pongs.writes.Load())
	})
}

// A write that begins late and then blocks must not delay the end of a socket.
func TestSocketConn_SilentWhileWriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openPingedSocket(t, simnet.New(0), nil)
		start := time.Now()

		time.Sleep(45 * time.Second)
		assert.Error(t, s.write(fragment(make([]byte, 1<<20)), nil))
		assert.IsError(t, <-s.ended, os.ErrDeadlineExceeded)
		assert.Equal(t, 50*time.Second, time.Since(start))
	})
}
