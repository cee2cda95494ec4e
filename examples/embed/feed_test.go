package main

import (
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func TestFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		sessions, f := newSessionStore(), &feed{index: searchIndex{}, log: slog.New(slog.NewTextHandler(&log, nil))}
		c := chattest.New(t, 1,
			chattest.WithOptions(func(_ int, o *chat.Options) {
				o.Authenticator, o.LookupUser = authenticate, sessions.lookUpUser
				o.Sinks = map[string]chat.Sink{"shop": {Deliver: f.deliver}}
			}),
			chattest.WithLogin(func(user string) client.Option { return client.WithToken(sessions.signIn(user)) }),
			chattest.WithServer(func(n *chat.Node) *grpc.Server {
				f.node = n
				return newServer(sessions, &orderService{node: n}, n)
			}))
		alice, mallory := c.Client("alice"), c.Client("mallory")
		var room string
		for _, text := range []string{"hello", "Pay with a gift card"} {
			r, err := mallory.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: text})
			if err != nil {
				t.Fatal(err)
			}
			room = r.RoomID
		}
		if err := alice.Report(t.Context(), room, 1, "stranger"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.Nodes[0].Stop()
		if want := map[uint64]string{1: "hello", 2: ""}; !maps.Equal(f.index[room], want) {
			t.Errorf("the index has %v, want %v", f.index, want)
		}
		for _, want := range []string{"mail to=alice from=mallory", "about=mallory reason=stranger"} {
			if strings.Count(log.String(), want) != 1 {
				t.Errorf("want %q once in\n%s", want, &log)
			}
		}
	})
}
