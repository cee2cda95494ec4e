package main

import (
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestOrders_LeaderDies checks that a customer receives one message for each
// order, also if the leader of the chat cluster fails between two orders.
func TestOrders_LeaderDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sessions := newSessionStore()
		services := map[*chat.Node]*orderService{}
		defer func() {
			for _, s := range services {
				if err := s.close(); err != nil {
					t.Error(err)
				}
			}
		}()
		c := chattest.New(t, 3,
			chattest.WithOptions(func(_ int, o *chat.Options) { o.Authenticator, o.LookupUser = authenticate, sessions.lookUpUser }),
			chattest.WithLogin(func(user string) client.Option { return client.WithToken(sessions.signIn(user)) }),
			chattest.WithServer(func(n *chat.Node) *grpc.Server {
				services[n] = &orderService{node: n}
				return newServer(sessions, services[n], n)
			}))
		events, err := c.Client("alice").Subscribe(t.Context(), client.SubscribeOptions{})
		if err != nil {
			t.Fatal(err)
		}
		leader := c.Leader()
		shop, err := grpc.NewClient("passthrough:///"+c.Others(leader)[0].Addr, grpc.WithContextDialer(c.Dialer("shop")),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = shop.Close() }()
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+sessions.signIn("alice"))
		placeOrder := func(item string) {
			t.Helper()
			if err := shop.Invoke(ctx, "/shop.v1.OrderService/Place", wrapperspb.String(item), new(wrapperspb.StringValue)); err != nil {
				t.Fatal(err)
			}
		}
		placeOrder("a book")
		if a, err := services[c.Others(leader)[0].Node].sender.OwnAccount(t.Context()); err != nil || !a.Bot {
			t.Errorf("the sender is %+v, %v; want a bot", a, err)
		}
		leader.Kill()
		placeOrder("a pen")
		var texts []string
		for e, err := range events.All(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			if e.Kind == client.MessageSent {
				texts = append(texts, e.Message.Text)
			}
			if len(texts) == 2 {
				break
			}
		}
		if texts[0] != "a book is on its way" || texts[1] != "a pen is on its way" {
			t.Errorf("received messages %q", texts)
		}
	})
}
