package tunnel

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/simnet"
)

// resumablePair is a resumable connection from node a to node b.
type resumablePair struct {
	net              *simnet.Net
	aConns, bConns   Resumer
	dialed, accepted net.Conn
}

func newResumablePair(t testing.TB, change func(a, b *Options)) *resumablePair {
	t.Helper()
	n, a, b, _ := newPair(t, change)
	p := &resumablePair{net: n}
	accepted := make(chan net.Conn, 1)
	t.Cleanup(p.close)
	b.Handle(RaftBulk, func(tunnel *Conn) {
		if c := p.bConns.Accept(tunnel); c != nil {
			accepted <- c
		}
	})

	var err error
	if p.dialed, err = p.aConns.Dial(func(string) (*Conn, error) { return dial(t, a, RaftBulk, "b", "b") }); err != nil {
		t.Fatal(err)
	}
	p.accepted = <-accepted
	return p
}

func (p *resumablePair) close() {
	p.aConns.Close()
	p.bConns.Close()
}

// resetOften resets the connections between a and b at random times, until the
// test ends.
func resetOften(t *testing.T, n *simnet.Net, rng *rand.Rand, maxPause time.Duration) {
	var resetter sync.WaitGroup
	t.Cleanup(resetter.Wait)
	resetter.Go(func() {
		for t.Context().Err() == nil {
			time.Sleep(time.Duration(rng.Int64N(int64(maxPause))))
			n.Reset("a", "b")
		}
	})
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return data
}

// TestResumableConn_Conformance runs nettest.TestConn, in real time.
func TestResumableConn_Conformance(t *testing.T) {
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		p := newResumablePair(t, nil)
		return p.dialed, p.accepted, p.close, nil
	})
}

// Each byte arrives once and in order, in both directions, however often the
// network connection is reset.
func TestResumableConn_Resets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rng := randomized.Rand(t)
		p := newResumablePair(t, nil)
		p.net.SetBandwidth("a", "b", 10_000_000)
		resetOften(t, p.net, rng, 400*time.Millisecond)

		data := randomBytes(6 << 20)
		go func() { _, _ = io.Copy(p.accepted, p.accepted) }() // ends with the test
		go func() {
			for rest := data; len(rest) > 0; {
				size := 1 + rng.IntN(1<<rng.IntN(18))
				n, err := p.dialed.Write(rest[:min(len(rest), size)])
				if err != nil {
					return // ReadFull fails, too
				}
				rest = rest[n:]
			}
		}()

		got := make([]byte, len(data))
		if n, err := io.ReadFull(p.dialed, got); err != nil || !bytes.Equal(got, data) {
			t.Errorf("got %d bytes that differ, or: %v", n, err)
		}
	})
}

// On a slow link, the writer learns of each frame that arrives. Otherwise a
// leader would take the link for a dead one.
func TestResumableConn_Progress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frames, frameTime = 40, 500 * time.Millisecond
		p := newResumablePair(t, nil)
		p.net.SetBandwidth("a", "b", int(FrameSize*8*time.Second/frameTime))
		go func() { _, _ = io.Copy(io.Discard, p.accepted) }() // ends with the test
		if _, err := p.dialed.Write(make([]byte, frames*FrameSize)); err != nil {
			t.Fatal(err)
		}

		reports := map[time.Time]bool{}
		for end := time.Now().Add(frames * frameTime); time.Now().Before(end); time.Sleep(frameTime / 10) {
			reports[p.dialed.(*resumableConn).lastProgress()] = true
		}
		// gRPC joins some frames, which then arrive together.
		if len(reports) < frames*2/3 {
			t.Errorf("progress was reported %d times for %d frames", len(reports), frames)
		}
	})
}

// A writer waits for a reader that does not read, and memory stays limited.
func TestResumableConn_Window(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newResumablePair(t, nil)
		_ = p.dialed.SetWriteDeadline(time.Now().Add(time.Minute)) // never fails
		n, _ := p.dialed.Write(make([]byte, 5<<20))
		if want := resumeWindow * (FrameSize - ackSize); n != want {
			t.Errorf("wrote %d bytes, want %d", n, want)
		}

		_ = p.dialed.Close() // never fails
		if got, err := io.Copy(io.Discard, p.accepted); got != int64(n) || err != nil {
			t.Errorf("read %d of %d bytes: %v", got, n, err)
		}
	})
}

// Both ends fail if the connection cannot continue.
func TestResumableConn_Ends(t *testing.T) {
	sendFrame := func(p *resumablePair, frame []byte) {
		_, _ = p.dialed.(*resumableConn).currentTunnel().Write(frame) // the test fails otherwise
	}

	for name, tt := range map[string]struct {
		fault  func(p *resumablePair)
		within time.Duration
	}{
		"silence": {func(p *resumablePair) { p.net.Blackhole("a", "b") }, KeepaliveTimeout},
		"no new tunnel": {func(p *resumablePair) {
			p.net.Reject("a", "b")
			p.net.Reset("a", "b")
		}, ResumeTimeout},
		"b has restarted": {func(p *resumablePair) {
			p.net.Reject("a", "b")
			p.net.Reset("a", "b")
			synctest.Wait()
			p.bConns.EndBroken()
			p.net.HealAll()
		}, 0},
		"a short frame":          {func(p *resumablePair) { sendFrame(p, []byte{1}) }, 0},
		"a wrong acknowledgment": {func(p *resumablePair) { sendFrame(p, binary.BigEndian.AppendUint64(nil, 1)) }, 0},
		"too many frames": {func(p *resumablePair) {
			for range resumeWindow + 1 {
				sendFrame(p, make([]byte, ackSize+1))
			}
			synctest.Wait()
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newResumablePair(t, nil)
				tt.fault(p)
				time.Sleep(tt.within + time.Second)
				if a, b := len(p.aConns.list()), len(p.bConns.list()); a+b > 0 {
					t.Errorf("a has %d connections, and b has %d", a, b)
				}
			})
		})
	}
}

// resettingConn is a connection through a proxy that rejects large messages.
type resettingConn struct{ net.Conn }

func (c resettingConn) Write(p []byte) (int, error) {
	if len(p) > 1400 {
		return 0, errors.Join(net.ErrClosed, c.Close())
	}
	return c.Conn.Write(p)
}

// New tunnels do not count as progress. A connection fails if none of them
// delivers its data.
func TestResumableConn_NoProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials := 0
		p := newResumablePair(t, func(a, _ *Options) {
			reach := a.Dial
			a.Dial = func(ctx context.Context, to string) (net.Conn, error) {
				dials++
				if dials > 1000 {
					return nil, errors.New("too many dials")
				}
				c, err := reach(ctx, to)
				return resettingConn{c}, err
			}
		})

		// Read fails otherwise
		_, _ = p.dialed.Write(make([]byte, 3000))
		_ = p.dialed.SetReadDeadline(time.Now().Add(KeepaliveTimeout + time.Second)) // never fails
		if _, err := p.dialed.Read(make([]byte, 1)); !errors.Is(err, errKeepaliveTimeout) {
			t.Errorf("got %v", err)
		}
	})
}
