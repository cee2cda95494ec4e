package main

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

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

// TestOffer: only the seller accepts, only the open offer, and only once.
func TestOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)
		makeOffer := func(euros string) (form string) {
			s.post(alice, path+"/offers", "euros="+euros, http.StatusOK)
			_, card := s.history(o)
			return url.Values{"offer": {card.Data}}.Encode()
		}

		replaced := makeOffer("22")
		open := makeOffer("20")
		s.post(seller, path+"/offers", "euros=30", http.StatusForbidden)
		s.post(alice, path+"/accept", open, http.StatusForbidden)
		s.post(bob, path+"/accept", open, http.StatusNotFound)
		s.post(seller, path+"/accept", "", http.StatusConflict)
		s.post(seller, path+"/accept", replaced, http.StatusConflict)
		s.post(seller, path+"/accept", open, http.StatusOK)
		s.post(seller, path+"/accept", open, http.StatusConflict)

		texts, _ := s.history(o)
		assert.Equal(t, []string{"Order 1 is placed: a book", "Offer: €22.00", "Offer: €20.00", "Accepted: €20.00"}, texts)
		assert.Equal(t, "€20.00", s.orders.of(alice)[0].Total)
		assert.Equal(t, "a book for €20.00", must(s.node.Admin().RoomByKey(t.Context(), o.key())).Topic)
	})
}

// TestOrder_Closed: a closed order takes no message and no offer, and is
// archived, until somebody reopens it.
func TestOrder_Closed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSite(t)
		o, path := s.orderBook(alice)
		buyer := s.cluster.Client(alice.ID)
		to := client.ToKey(o.key())

		s.post(alice, path+"/close", "", http.StatusForbidden)
		for range 2 {
			s.post(seller, path+"/close", "", http.StatusOK)
			s.post(seller, path+"/close", "", http.StatusOK)
			s.post(alice, path+"/offers", "euros=20", http.StatusConflict)
			_, err := buyer.Send(t.Context(), to, client.Draft{Text: "no"})
			assert.IsError(t, err, client.ErrNotAllowed)
			assert.True(t, must(buyer.RoomByKey(t.Context(), o.key())).Archived)

			s.post(alice, path+"/reopen", "", http.StatusOK)
			assert.False(t, must(buyer.RoomByKey(t.Context(), o.key())).Archived)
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
