package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"example.com/chat/rpc/client"
)

// offer is a price that a buyer proposes. Its JSON is the data of its card.
type offer struct {
	Order   string `json:"order"`
	Number  int    `json:"number"` // within its order
	Price   string `json:"price"`
	Outcome string `json:"outcome,omitempty"` // "accepted", "replaced" or "ended"; empty while it is open
}

// card returns the message of an offer. Previews, and clients that do not know
// its type, show the text.
func (f offer) card() client.Draft {
	text := "Offer: " + f.Price
	if f.Outcome != "" {
		text += " (" + f.Outcome + ")"
	}

	data, _ := json.Marshal(f) // cannot fail
	return client.Draft{Type: "offer", Text: text, Data: string(data)}
}

// makeOffer posts the buyer's offer as a card, and replaces any open offer. Only
// the shop can post cards, so it checks who may do what.
func (s *shop) makeOffer(ctx context.Context, r *http.Request, u user, o *order) error {
	price, isValid := parsePrice(r.FormValue("euros"))
	switch {
	case u.ID != o.Buyer.ID:
		return rejection{http.StatusForbidden, "Only the buyer can make an offer."}
	case o.IsClosed:
		return rejection{http.StatusConflict, "The order is closed. Reopen it first."}
	case !isValid:
		return rejection{http.StatusBadRequest, "Enter a price from 0.01 to 9999.99 with at most two decimals, such as 19.50."}
	}

	next := offer{Order: o.ID, Number: o.Offers + 1, Price: price}
	card, err := s.announce(ctx, u, *o, next.card())
	if err != nil {
		return err
	}
	if err := s.settleOffer(ctx, o, "replaced"); err != nil {
		return err
	}

	o.Offers++
	o.Offer = &next
	o.OfferCard = card
	return s.updateRoom(ctx, *o)
}

// acceptOffer makes the price of the open offer the total. The request names the
// offer that the seller has seen, because the buyer may just have replaced it.
func (s *shop) acceptOffer(ctx context.Context, r *http.Request, u user, o *order) error {
	var seen offer
	_ = json.Unmarshal([]byte(r.FormValue("offer")), &seen) // a bad value matches no offer
	seen.Outcome = ""                                       // an attempt that failed may have edited the card
	switch {
	case u.ID != o.Seller.ID:
		return rejection{http.StatusForbidden, "Only the seller can accept an offer."}
	case o.Offer == nil || *o.Offer != seen:
		return rejection{http.StatusConflict, "This offer is not open. See the newest messages."}
	}

	// An edit notifies nobody, so the buyer also gets a new message.
	if _, err := s.announce(ctx, u, *o, statusLine("Accepted the offer of "+seen.Price)); err != nil {
		return err
	}
	if err := s.settleOffer(ctx, o, "accepted"); err != nil {
		return err
	}

	o.Total = seen.Price
	return s.updateRoom(ctx, *o)
}

// settleOffer ends the open offer of an order, if there is one, and edits its
// card to show the outcome. Each open page then draws the card again.
func (s *shop) settleOffer(ctx context.Context, o *order, outcome string) error {
	if o.Offer == nil {
		return nil
	}

	settled := *o.Offer
	settled.Outcome = outcome
	o.Offer = nil

	err := s.node.Admin().Edit(ctx, o.OfferCard.RoomID, o.OfferCard.Seq, settled.card())
	if errors.Is(err, client.ErrNoSuchMessage) {
		return nil // the card has expired, or an operator has deleted it
	}
	return err
}
