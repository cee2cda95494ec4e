package peer

import (
	"context"
	"errors"
	"io"
	"iter"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"golang.org/x/net/http2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
)

// Frames arrive unchanged, but only while their sender is a server of the
// cluster.
func TestSendSignals_OnlyServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frame := nodeinfo.SignalFrame{
			Presences: map[uint64]nodeinfo.Presence{1: nodeinfo.Offline, 2: nodeinfo.Away, 3: nodeinfo.Online},
			Applied:   4,
			Signals:   []nodeinfo.Signal{{Room: 5, Parent: 6, Account: 7, Name: "n", Data: []byte("d")}},
		}

		var removed atomic.Bool
		var received atomic.Int32
		_, a, _ := newCallPair(t, fakeReplica{removed: &removed, signals: func(from string, next func() (nodeinfo.SignalFrame, error)) error {
			for {
				got, err := next()
				if err != nil {
					return err
				}
				if from != "a" || !reflect.DeepEqual(got, frame) {
					t.Errorf("got %+v from %s, want %+v from a", got, from, frame)
				}
				received.Add(1)
			}
		}}, fakeMembership{})

		sendTwice := func(removeBetween bool) error {
			return a.SendSignals(t.Context(), "b", "b", func(context.Context) iter.Seq[nodeinfo.SignalFrame] {
				return func(yield func(nodeinfo.SignalFrame) bool) {
					if yield(frame) {
						time.Sleep(time.Second)
						removed.Store(removeBetween)
						yield(frame)
					}
				}
			})
		}

		assert.NoError(t, sendTwice(false))
		for _, when := range []string{"during", "before"} {
			if err := sendTwice(true); !errors.Is(err, chaterr.ErrNoLeader) || received.Load() != 3 {
				t.Errorf("removed %s the stream: got %v and %d frames, want a rejection and 3", when, err, received.Load())
			}
		}
	})
}

// gRPC must not retry a stream that a stopping server has rejected, because that
// can hang a test in fake time.
func TestSendSignals_NoRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := newCallPair(t, fakeReplica{}, fakeMembership{})
		var tunnels atomic.Int32
		b.tunnels.Handle(tunnel.Call, func(c *tunnel.Conn) {
			tunnels.Add(1)
			framer := http2.NewFramer(c, nil)
			_ = framer.WriteSettings() // the client reports each failure
			time.Sleep(time.Second)    // until the stream is open
			_ = framer.WriteGoAway(0, http2.ErrCodeNo, nil)
			_, _ = io.Copy(io.Discard, c)
			_ = c.Close()
		})

		err := a.SendSignals(t.Context(), "b", "b", func(ctx context.Context) iter.Seq[nodeinfo.SignalFrame] {
			return func(func(nodeinfo.SignalFrame) bool) { <-ctx.Done() }
		})
		assert.Error(t, err)
		assert.Equal(t, 1, tunnels.Load())
	})
}
