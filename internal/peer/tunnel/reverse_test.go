package tunnel

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/peer/nodeinfo"
)

// TestReverse lets b dial a, which has no listener.
func TestReverse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, a, b, _ := newPair(t, nil)
		a.Handle(Call, func(c *Conn) { _, _ = c.Write([]byte("hello " + c.RemoteAddr().String())) })
		ctx, cancel := context.WithCancel(t.Context())
		defer time.Sleep(time.Minute) // for goroutines that wait for a timer
		defer cancel()
		go a.Reverse(ctx, "a", func() []nodeinfo.Server { return []nodeinfo.Server{{ID: "b", ServerID: "b", Address: "b"}} })
		a.StopAccepting()

		for range 2 * spareTunnels {
			time.Sleep(time.Millisecond)
			c, err := dial(t, b, Call, "a", "a")
			assert.NoError(t, err)
			if frame, err := c.ReadFrame(); string(frame) != "hello b" {
				t.Fatalf("got %q, %v", frame, err)
			}
		}

		for id, addr := range map[string]string{"c": "a", "": "a", "a": "moved"} {
			if _, err := dial(t, b, Call, id, addr); err == nil {
				t.Errorf("a has received the tunnel for node %q at %s", id, addr)
			}
		}
		if !hasSpare(b, "a") {
			t.Error("b does not know that a is draining")
		}

		network.Cut("a", "b")
		defer network.HealAll()
		if _, err := dial(t, b, Call, "a", "a"); err == nil || hasSpare(b, "a") {
			t.Errorf("got %v, want an error and no spare tunnels of the vanished node", err)
		}
	})
}

func TestReverse_Limit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b, _ := newPair(t, nil)
		b.spares = make([]spare, maxSpares)
		if err := a.offerSpare(t.Context(), "a", nodeinfo.Server{ServerID: "b", Address: "b"}); err == nil || hasSpare(b, "a") {
			t.Errorf("got %v, want that the tunnel is rejected", err)
		}
	})
}

// hasSpare reports whether a server offers spare tunnels to an endpoint.
func hasSpare(e *Endpoint, serverID string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.spares, func(s spare) bool { return s.serverID == serverID })
}
