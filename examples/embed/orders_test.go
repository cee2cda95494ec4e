package main

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestOrders_LeaderDies checks that the seller receives one card for each
// order, also if the leader of the chat cluster fails between two orders. Only
// the buyer and the seller can talk about an order.
func TestOrders_LeaderDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestShop()
		ctx := t.Context()
		c := chattest.New(t, 3, s.options()...)
		events := must(c.Client(seller.ID).Subscribe(ctx, client.SubscribeOptions{}))

		leader := c.Leader()
		conn := must(grpc.NewClient("passthrough:///"+c.Others(leader)[0].Addr, grpc.WithContextDialer(c.Dialer("shop")),
			grpc.WithTransportCredentials(insecure.NewCredentials())))
		defer func() { _ = conn.Close() }()
		asAlice := metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+must(s.token(alice.ID)))
		placeOrder := func(item string) (key string) {
			t.Helper()
			id := new(wrapperspb.StringValue)
			assert.NoError(t, conn.Invoke(asAlice, "/shop.v1.OrderService/Place", wrapperspb.String(item), id))
			return "order:" + id.Value
		}

		placeOrder("a book")
		leader.Kill()
		pen := placeOrder("a pen")
		must(c.Client(alice.ID).Send(ctx, client.ToKey(pen), client.Draft{Text: "a blue one"}))
		for _, want := range []string{"order/Order 1 is placed: a book", "order/Order 2 is placed: a pen", "/a blue one"} {
			e := must(events.Next(ctx))
			for e.Kind != client.MessageSent {
				e = must(events.Next(ctx))
			}
			if got := e.Message.Type + "/" + e.Message.Text; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}

		stranger := c.Client(bob.ID) // whose ID differs from that of Alice only in case
		if _, err := stranger.Send(ctx, client.ToKey(pen), client.Draft{Text: "x"}); !errors.Is(err, client.ErrNoSuchRoom) {
			t.Errorf("a message about the order of another user: got %v", err)
		}
		if _, err := stranger.OpenDirect(ctx, alice.ID); !errors.Is(err, client.ErrNotAllowed) {
			t.Errorf("a conversation without an order: got %v", err)
		}

		must(c.Leader().Admin().UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: alice.ID, QuotaBytes: new(int64(1))}))
		err := conn.Invoke(asAlice, "/shop.v1.OrderService/Place", wrapperspb.String("a pen"), new(wrapperspb.StringValue))
		if orders := s.orders.of(alice); err == nil || len(orders) != 2 {
			t.Errorf("above the quota: got %v and %d orders, want an error and 2 orders", err, len(orders))
		}
	})
}

// TestOrders_OtherSeller: the room of an order follows the order.
func TestOrders_OtherSeller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestShop()
		ctx := t.Context()
		c := chattest.New(t, 1, s.options()...)
		o := order{ID: "1", Item: catalog[0], Total: catalog[0].Price, Buyer: alice, Seller: seller}
		must(c.Leader().Admin().EnsureRoom(ctx, o.room()))

		o.Seller = bob
		must(c.Leader().Admin().EnsureRoom(ctx, o.room()))
		room := must(c.Client(alice.ID).RoomByKey(ctx, "order:1"))
		assert.Equal(t, []string{bob.ID}, room.OtherMembers)
		assert.Equal(t, "a book for €24.00", room.Topic)
		assert.True(t, room.KeepsVersions)
		assert.NotZero(t, must(staticFiles.ReadFile(room.AvatarURI[1:])))
	})
}
