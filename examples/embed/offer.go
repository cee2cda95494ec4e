package main

import (
	"context"
	"encoding/json"
	"net/http"
	"regexp"

	"example.com/chat/rpc/client"
)

// validPrice matches the price of an offer, in euros.
var validPrice = regexp.MustCompile(`^[1-9]\d{0,3}$`)

// offer is a price that a buyer proposes. Its JSON is the data of its card.
type offer struct {
	Order  string `json:"order"`
	Number int    `json:"number"` // within its order
	Price  string `json:"price"`
}

func (f offer) card(title string) client.Draft {
	data, _ := json.Marshal(f) // cannot fail
	return client.Draft{Type: "offer", Text: title + ": " + f.Price, Data: string(data)}
}

// makeOffer posts the buyer's offer as a card, and replaces any open offer. Only
// the shop can post cards, so it checks who may do what.
func (s *shop) makeOffer(ctx context.Context, r *http.Request, u user, o *order) error {
	euros := r.FormValue("euros")
	switch {
	case u.ID != o.Buyer.ID:
		return rejection{http.StatusForbidden, "Only the buyer can make an offer."}
	case o.IsClosed:
		return rejection{http.StatusConflict, "The order is closed. Reopen it first."}
	case !validPrice.MatchString(euros):
		return rejection{http.StatusBadRequest, "Offer a price from 1 to 9999 euros."}
	}

	o.Offers++
	o.Offer = &offer{Order: o.ID, Number: o.Offers, Price: "€" + euros + ".00"}
	return s.announce(ctx, u, *o, o.Offer.card("Offer"))
}

// acceptOffer makes the price of the open offer the total. The request names the
// offer that the seller has seen, because the buyer may just have replaced it.
func (s *shop) acceptOffer(ctx context.Context, r *http.Request, u user, o *order) error {
	accepted := o.Offer
	var seen offer
	_ = json.Unmarshal([]byte(r.FormValue("offer")), &seen) // a bad value matches no offer
	switch {
	case u.ID != o.Seller.ID:
		return rejection{http.StatusForbidden, "Only the seller can accept an offer."}
	case accepted == nil || *accepted != seen:
		return rejection{http.StatusConflict, "This offer is not open. See the newest messages."}
	}

	o.Total = accepted.Price
	o.Offer = nil
	return s.announce(ctx, u, *o, accepted.card("Accepted"))
}
