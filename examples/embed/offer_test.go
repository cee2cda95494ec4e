package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// testSite is the web site of a shop with one node.
type testSite struct {
	*shop
	t       *testing.T
	cluster *chattest.Cluster
}

func newTestSite(t *testing.T) testSite {
	t.Helper()
	s := newTestShop()
	c := chattest.New(t, 1, s.options()...)
	return testSite{s.processes[c.Leader().Node], t, c}
}

// post sends a form with the cookie of a user, and checks the status.
func (s testSite) post(u user, path, form string, want int) *httptest.ResponseRecorder {
	s.t.Helper()
	r := httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, path, strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.AddCookie(&http.Cookie{Name: tokenCookie, Value: must(s.newToken(u))})
	w := httptest.NewRecorder()
	s.newHandler().ServeHTTP(w, r)
	if w.Code != want {
		s.t.Errorf("%s of %s: got %d %q, want %d", path, u.Name, w.Code, w.Body, want)
	}
	return w
}

// orderBook places an order, and returns it with its path.
func (s testSite) orderBook(buyer user) (order, string) {
	s.t.Helper()
	path := s.post(buyer, "/orders", "item=a+book", http.StatusSeeOther).Header().Get("Location")
	o, _ := s.orders.find(buyer, strings.TrimPrefix(path, "/orders/"))
	return o, path
}

// history returns the texts in the room of an order, and the newest message.
func (s testSite) history(o order) (texts []string, newest client.Message) {
	s.t.Helper()
	for m, err := range s.node.Admin().History(s.t.Context(), client.ToKey(o.key()), client.Query{}) {
		assert.NoError(s.t, err)
		if texts == nil {
			newest = m
		}
		texts = append([]string{m.Text}, texts...)
	}
	return texts, newest
}

// offer makes an offer for an order, and returns the form that accepts it.
func (s testSite) offer(o order, euros string) (form string) {
	s.t.Helper()
	s.post(o.Buyer, "/orders/"+o.ID+"/offers", "euros="+euros, http.StatusOK)
	_, card := s.history(o)
	return url.Values{"offer": {card.Data}}.Encode()
}

// TestOffer: only the seller accepts, only the open offer, and only once. Each
// card says what became of its offer.
func TestOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)

		replaced := s.offer(o, "22")
		open := s.offer(o, "19.50")
		s.post(seller, path+"/offers", "euros=30", http.StatusForbidden)
		s.post(alice, path+"/accept", open, http.StatusForbidden)
		s.post(bob, path+"/accept", open, http.StatusNotFound)
		s.post(seller, path+"/accept", "", http.StatusConflict)
		s.post(seller, path+"/accept", replaced, http.StatusConflict)
		s.post(seller, path+"/accept", open, http.StatusOK)
		s.post(seller, path+"/accept", open, http.StatusConflict)

		texts, _ := s.history(o)
		assert.Equal(t, []string{"Offer: €22.00 (replaced)", "Offer: €19.50 (accepted)", "Accepted the offer of €19.50"}, texts[1:])
		assert.Equal(t, "€19.50", s.orders.of(alice)[0].Total)
		assert.Equal(t, "a book for €19.50", must(s.node.Admin().RoomByKey(t.Context(), o.key())).Topic)
	})
}

// TestOffer_EndsWithOrder: closing an order ends its open offer for good, also if
// the seller has blocked the buyer. It leaves an accepted offer as it is.
func TestOffer_EndsWithOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)
		s.post(seller, path+"/accept", s.offer(o, "22"), http.StatusOK)
		ended := s.offer(o, "20")
		assert.NoError(t, s.cluster.Client(seller.ID).Block(t.Context(), alice.ID))

		s.post(seller, path+"/close", "", http.StatusOK)
		s.post(alice, path+"/reopen", "", http.StatusOK)
		s.post(seller, path+"/accept", ended, http.StatusConflict)

		texts, _ := s.history(o)
		assert.Equal(t, []string{"Offer: €22.00 (accepted)", "Accepted the offer of €22.00", "Offer: €20.00 (ended)"}, texts[1:4])
	})
}

// TestOffer_DeletedCard: an order goes on without the card of its offer.
func TestOffer_DeletedCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)
		s.offer(o, "20")
		card := s.orders.of(alice)[0].OfferCard
		must(s.node.Admin().DeleteMessages(t.Context(), &adminpb.DeleteMessagesRequest{RoomId: card.RoomID, Seqs: []uint64{card.Seq}}))

		s.post(seller, path+"/close", "", http.StatusOK)
		assert.Zero(t, s.orders.of(alice)[0].Offer)
	})
}

// TestOffer_RepeatedAfterFailure: the seller can repeat an acceptance that has
// failed after the edit of the card, and the buyer gets one message.
func TestOffer_RepeatedAfterFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)
		form := s.offer(o, "20")

		err := s.orders.update(t.Context(), seller, o.ID, func(ctx context.Context, o *order) error {
			o.Item.Photo = strings.Repeat("x", 2000) // which only EnsureRoom rejects
			r := &http.Request{Form: must(url.ParseQuery(form))}
			return s.acceptOffer(chat.OnBehalfOf(ctx, seller.ID), r, seller, o)
		})
		assert.IsError(t, err, client.ErrInvalid)
		texts, _ := s.history(o)
		assert.Equal(t, []string{"Offer: €20.00 (accepted)", "Accepted the offer of €20.00"}, texts[1:])

		edited := offer{Order: o.ID, Number: 1, Price: "€20.00", Outcome: "accepted"}
		s.post(seller, path+"/accept", url.Values{"offer": {edited.card().Data}}.Encode(), http.StatusOK)
		again, _ := s.history(o)
		assert.Equal(t, texts, again)
		assert.Equal(t, "€20.00", s.orders.of(alice)[0].Total)
	})
}

// TestOrder_ClosedWithAnswer: a closed order leaves the seller's list at once. It
// stays in the buyer's list and badge until the buyer has read the answer.
func TestOrder_ClosedWithAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newTestSite(t)
		o, path := s.orderBook(bob)
		buyer := s.cluster.Client(bob.ID)
		sam := s.cluster.Client(seller.ID)
		must(buyer.Send(ctx, client.ToKey(o.key()), client.Draft{Text: "Is it in stock?"}))
		must(sam.Send(ctx, client.ToKey(o.key()), client.Draft{Text: "It is sold out."}))

		s.post(seller, path+"/close", "", http.StatusOK)
		assert.True(t, must(sam.RoomByKey(ctx, o.key())).Archived)
		room := must(buyer.RoomByKey(ctx, o.key()))
		assert.False(t, room.Archived)
		assert.Equal(t, 2, room.Unread)
		assert.NotZero(t, must(buyer.UnreadCount(ctx)))

		assert.NoError(t, buyer.MarkRead(ctx, room.ID, room.LastSeq))
		assert.True(t, must(buyer.RoomByKey(ctx, o.key())).Archived)
		assert.Zero(t, must(buyer.UnreadCount(ctx)))
	})
}

// TestOrder_SilentBuyer: after closing and reopening an order, the seller still
// sees a buyer who has never written, with presence and read marker.
func TestOrder_SilentBuyer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newTestSite(t)
		o, path := s.orderBook(bob)
		buyer := s.cluster.Client(bob.ID)
		sam := s.cluster.Client(seller.ID)
		must(buyer.Subscribe(ctx, client.SubscribeOptions{}))

		s.post(seller, path+"/close", "", http.StatusOK)
		s.post(seller, path+"/reopen", "", http.StatusOK)
		room := must(sam.RoomByKey(ctx, o.key()))
		assert.NoError(t, buyer.MarkRead(ctx, room.ID, room.LastSeq))
		synctest.Wait()

		assert.Equal(t, []string{bob.ID}, room.OtherMembers)
		assert.Equal(t, client.Online, must(sam.Presences(ctx, bob.ID))[bob.ID].State)
		markers := map[string]uint64{}
		for m, err := range sam.Members(ctx, room.ID) {
			assert.NoError(t, err)
			markers[m.Name] = m.ReadSeq
		}
		assert.Equal(t, room.LastSeq, markers[bob.ID])
	})
}

// TestOrder_Closed: a closed order takes no message and no offer, and stays
// in the seller's archive until somebody reopens it.
func TestOrder_Closed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)
		buyer := s.cluster.Client(alice.ID)
		sam := s.cluster.Client(seller.ID)
		to := client.ToKey(o.key())

		s.post(alice, path+"/close", "", http.StatusForbidden)
		for range 2 {
			s.post(seller, path+"/close", "", http.StatusOK)
			s.post(seller, path+"/close", "", http.StatusOK)
			s.post(alice, path+"/offers", "euros=20", http.StatusConflict)
			_, err := buyer.Send(t.Context(), to, client.Draft{Text: "no"})
			assert.IsError(t, err, client.ErrNotAllowed)
			assert.True(t, must(sam.RoomByKey(t.Context(), o.key())).Archived)

			s.post(alice, path+"/reopen", "", http.StatusOK)
			assert.False(t, must(sam.RoomByKey(t.Context(), o.key())).Archived)
		}

		must(buyer.Send(t.Context(), to, client.Draft{Text: "yes"}))
		texts, _ := s.history(o)
		assert.Equal(t, []string{"Closed the order", "Reopened the order", "Closed the order", "Reopened the order", "yes"}, texts[1:])
	})
}

// TestOrder_DoubleClick: the requests of one form place one order.
func TestOrder_DoubleClick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		const form = "item=a+book&idempotency-key=k"
		var wg sync.WaitGroup
		for _, buyer := range []user{alice, alice, alice, bob} {
			wg.Go(func() { s.post(buyer, "/orders", form, http.StatusSeeOther) })
		}
		wg.Wait()

		assert.Equal(t, 2, len(s.orders.of(seller)))
		texts, _ := s.history(s.orders.of(alice)[0])
		assert.Equal(t, 1, len(texts))
	})
}

// TestOrder_AfterRestart: a restart empties the table of orders, while the chat
// keeps its rooms. The next buyer must not get the first buyer's conversation.
func TestOrder_AfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		first, _ := s.orderBook(alice)
		must(s.cluster.Client(alice.ID).Send(t.Context(), client.ToKey(first.key()), client.Draft{Text: "my address"}))

		s.orders = new(orderTable)
		second, _ := s.orderBook(bob)
		texts, _ := s.history(second)
		assert.Equal(t, []string{"Order 1 is placed: a book"}, texts)
		must(s.cluster.Client(alice.ID).RoomByKey(t.Context(), first.key()))
	})
}
