package main

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/mirrortest"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestSeller_ManyOrders gives the seller more orders than an account can have
// active rooms. A message about the oldest order must bring it to the top of a
// mirror that is offline at that time.
func TestSeller_ManyOrders(t *testing.T) {
	heavy.Only(t)
	orders := heavy.Choose(1_050, 100_000)
	synctest.Test(t, func(t *testing.T) {
		s := newTestShop()
		ctx := t.Context()
		c := chattest.New(t, 3, s.options()...)
		placeOrder := func(node int, buyer user) (key string) {
			asBuyer := metadata.NewIncomingContext(ctx, metadata.Pairs("authorization", "Bearer "+must(s.token(buyer.ID))))
			return "order:" + must(s.processes[c.Nodes[node%3].Node].placeOrder(asBuyer, "a book", ""))
		}

		key := placeOrder(0, alice)
		phone := must(client.Dial(ctx, []string{c.Nodes[0].Addr}, client.WithDialer(c.Dialer("phone.sim:8443")),
			client.WithTrustedNetwork(), client.WithTokenFunc(func(context.Context) (string, error) { return s.token(seller.ID) })))
		defer func() { _ = phone.Close() }()
		fresh := client.WithConsistency(ctx, client.Linearizable)
		oldest := must(phone.RoomByKey(fresh, key))
		assert.NoError(t, phone.MarkRead(ctx, oldest.ID, oldest.LastSeq))

		var wg sync.WaitGroup
		var placed atomic.Int64
		for worker := range 64 {
			wg.Go(func() {
				for placed.Add(1) < int64(orders) {
					placeOrder(worker, bob)
				}
			})
		}
		wg.Wait()
		if r := must(phone.RoomByKey(fresh, key)); !r.Archived {
			t.Fatalf("the oldest order is still active: %+v", r)
		}

		mirror := must(mirrortest.New(ctx, phone, mirrortest.Options{}))
		defer func() { _ = mirror.Close() }()

		// follow applies the events of the next minute to the mirror.
		follow := func() {
			ctx, cancel := context.WithTimeout(ctx, time.Minute)
			defer cancel()
			for _, err := range mirror.All(ctx) {
				assert.NoError(t, err)
			}
		}

		for _, n := range c.Nodes {
			c.Cut("phone", n.Name)
			c.Reset("phone", n.Name)
		}
		must(c.Client(alice.ID).Send(ctx, client.ToKey(key), client.Draft{Text: "Where is my book?"}))
		follow()
		if mirror.Rooms()[0].ID == oldest.ID {
			t.Fatal("the mirror was not offline")
		}

		c.Heal()
		follow()
		if top := mirror.Rooms()[0]; top.Key != key || top.Unread != 1 {
			t.Errorf("the first room is %+v, want the oldest order with one unread message", top)
		}
		if got := mirror.Messages(oldest.ID); len(got) != 2 || got[0].Type != "order" || got[1].Text != "Where is my book?" {
			t.Errorf("got the messages %+v, want the card and the question", got)
		}

		rooms := 0
		for _, list := range []func(context.Context) iter.Seq2[client.Room, error]{phone.Rooms, phone.ArchivedRooms} {
			for _, err := range list(ctx) {
				assert.NoError(t, err)
				rooms++
			}
		}
		if rooms != orders {
			t.Errorf("the seller has %d rooms, want %d", rooms, orders)
		}
	})
}
