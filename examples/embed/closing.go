package main

import (
	"context"
	"net/http"
)

// closeOrder ends an order and its open offer. Its room becomes read-only, and
// leaves the list of each member who has read it; see [order.room].
func (s *shop) closeOrder(ctx context.Context, _ *http.Request, u user, o *order) error {
	if u.ID != o.Seller.ID {
		return rejection{http.StatusForbidden, "Only the seller can close an order."}
	}
	if o.IsClosed {
		return nil
	}

	if _, err := s.announce(ctx, u, *o, statusLine("Closed the order")); err != nil {
		return err
	}
	if err := s.settleOffer(ctx, o, "ended"); err != nil {
		return err
	}

	o.IsClosed = true
	return s.updateRoom(ctx, *o)
}

// reopenOrder lets the buyer or the seller continue a closed order.
func (s *shop) reopenOrder(ctx context.Context, _ *http.Request, u user, o *order) error {
	if !o.IsClosed {
		return nil
	}

	if _, err := s.announce(ctx, u, *o, statusLine("Reopened the order")); err != nil {
		return err
	}

	o.IsClosed = false
	return s.updateRoom(ctx, *o)
}
