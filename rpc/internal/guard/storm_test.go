//go:build heavy || full || race

package guard_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/guard"
)

// TestStorm kills a follower with more subscribers than a server allows slow
// calls, all from one address, while the Authenticator is slow. It expects that
// they subscribe and read on another node without a log entry, an election or a
// second attempt, and that they do not all arrive at the same moment.
func TestStorm(t *testing.T) {
	heavy.Only(t)
	const clients = guard.MaxSlowCalls + 16
	synctest.Test(t, func(t *testing.T) {
		var isKilled atomic.Bool
		var attempts atomic.Int64
		var arrivals sync.Map
		limits := chattest.WithServer(func(*chat.Node) *grpc.Server { return grpc.NewServer(guard.ServerOptions()...) })
		c := chattest.New(t, 3, limits, chattest.WithLogin(client.WithToken), chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
				if method, _ := grpc.Method(ctx); isKilled.Load() && method == "/raftchat.v1.EventService/Subscribe" {
					attempts.Add(1)
					arrivals.Store(time.Now().UnixMilli(), true)
					time.Sleep(time.Second)
				}
				user := strings.TrimPrefix(metadata.ValueFromIncomingContext(ctx, "authorization")[0], "Bearer ")
				return chat.Identity{ID: user, DisplayName: "User " + user}, nil
			}
		}))
		leader := c.Leader()
		follower := c.Others(leader)[0]

		var live atomic.Int64
		var users []*client.Client
		for i := range clients {
			user := c.Client(fmt.Sprint(i), follower)
			must.Get(user.Subscribe(t.Context(), client.SubscribeOptions{OnLive: func(isLive bool) {
				if isLive && isKilled.Load() {
					live.Add(1)
				}
			}}))
			users = append(users, user)
		}
		time.Sleep(3 * time.Second) // the first lease of the bucket adds a log entry

		before := leader.Status()
		isKilled.Store(true)
		follower.Kill()
		c.Until("all clients have resumed", func() bool { return live.Load() == clients })
		for _, user := range users {
			must.Get(user.OwnAccount(client.WithConsistency(t.Context(), client.Linearizable)))
		}

		after := leader.Status()
		moments := 0
		for range arrivals.Range {
			moments++
		}
		if after.Applied != before.Applied || after.Term != before.Term || attempts.Load() != clients || moments < 20 {
			t.Errorf("%d entries, %d elections, and %d attempts of %d clients at %d moments",
				after.Applied-before.Applied, after.Term-before.Term, attempts.Load(), clients, moments)
		}
	})
}
