package peer

import (
	"context"
	"errors"
	"iter"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/node"
)

// Frames arrive unchanged, but only while their sender is a server of the
// cluster.
func TestSendSignals_OnlyServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frame := node.SignalFrame{
			Presences: map[uint64]node.Presence{1: node.Offline, 2: node.Away, 3: node.Online}, Applied: 4,
			Signals: []node.Signal{{Room: 5, Parent: 6, Account: 7, Name: "n", Data: []byte("d")}},
		}
		var removed atomic.Bool
		var received atomic.Int32
		_, a, _ := newCallPair(t, fakeReplica{removed: &removed, signals: func(from string, next func() (node.SignalFrame, error)) error {
			for ; ; received.Add(1) {
				got, err := next()
				if err != nil {
					return err
				}
				if from != "a" || !reflect.DeepEqual(got, frame) {
					t.Errorf("got %+v from %s, want %+v from a", got, from, frame)
				}
			}
		}}, fakeMembership{})
		sendTwice := func(removeBetween bool) error {
			return a.SendSignals(t.Context(), "b", "b", func(context.Context) iter.Seq[node.SignalFrame] {
				return func(yield func(node.SignalFrame) bool) {
					if yield(frame) {
						time.Sleep(time.Second)
						removed.Store(removeBetween)
						yield(frame)
					}
				}
			})
		}
		if err := sendTwice(false); err != nil {
			t.Fatal(err)
		}
		for _, when := range []string{"during", "before"} {
			if err := sendTwice(true); !errors.Is(err, chaterr.ErrNoLeader) || received.Load() != 3 {
				t.Errorf("removed %s the stream: got %v and %d frames, want a refusal and 3", when, err, received.Load())
			}
		}
	})
}
