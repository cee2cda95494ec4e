package main

import (
	"context"
	"net/http"

	"example.com/chat/rpc/client"
)

// closeOrder ends an order and its open offer. Its room becomes read-only, and
// leaves the lists of all members; see [order.room].
func (s *shop) closeOrder(ctx context.Context, _ *http.Request, u user, o *order) error {
	if u.ID != o.Seller.ID {
		return rejection{http.StatusForbidden, "Only the seller can close an order."}
	}
	if o.IsClosed {
		return nil
	}

	o.IsClosed = true
	o.Offer = nil
	return s.announce(ctx, u, *o, client.Draft{Type: "status", Text: "Closed the order"})
}

// reopenOrder lets the buyer or the seller continue a closed order.
func (s *shop) reopenOrder(ctx context.Context, _ *http.Request, u user, o *order) error {
	if !o.IsClosed {
		return nil
	}

	o.IsClosed = false
	return s.announce(ctx, u, *o, client.Draft{Type: "status", Text: "Reopened the order"})
}
