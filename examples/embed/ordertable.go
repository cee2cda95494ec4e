package main

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"
)

const (
	// changeTimeout limits the time of one change of an order.
	changeTimeout = 15 * time.Second
	// retryWindow is the time in which a failed change keeps its operation IDs.
	retryWindow = time.Hour
)

// orderTable stands for the database of the shop.
type orderTable struct {
	mu        sync.Mutex // guards the fields below, and the order of each row
	rows      map[string]*orderRow
	byRequest map[orderRequest]string // the IDs
}

// orderRow is an order with the lock that a transaction would hold.
type orderRow struct {
	order
	lock chan struct{}
}

// orderRequest identifies the attempts to place one order, such as the two
// requests of a double click.
type orderRequest struct{ buyer, item, idempotencyKey string }

// reserve returns the ID of the order for a request. The first call stores the
// order, which is not placed yet.
func (t *orderTable) reserve(buyer user, it item, idempotencyKey string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	request := orderRequest{buyer.ID, it.Name, idempotencyKey}
	if id, found := t.byRequest[request]; found {
		return id
	}
	if t.rows == nil {
		t.rows = map[string]*orderRow{}
		t.byRequest = map[orderRequest]string{}
	}

	o := order{
		ID:     rand.Text(),
		Number: len(t.rows) + 1,
		Item:   it,
		Total:  it.Price,
		Buyer:  buyer,
		Seller: seller,
	}
	t.rows[o.ID] = &orderRow{o, make(chan struct{}, 1)}
	t.byRequest[request] = o.ID
	return o.ID
}

// update changes one of a user's orders, unless change fails. The changes of an
// order run one at a time, so its room always gets the newest state last.
func (t *orderTable) update(ctx context.Context, u user, id string, change func(context.Context, *order) error) error {
	// A browser that leaves the page must not stop a change halfway.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
	defer cancel()

	row, _ := t.read(u, id)
	if row == nil {
		return errNoSuchOrder
	}
	select {
	case row.lock <- struct{}{}:
		defer func() { <-row.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}

	_, o := t.read(u, id)
	if time.Since(o.Attempted) > retryWindow {
		o.Attempted = time.Now()
		t.write(row, o)
	}
	if err := change(ctx, &o); err != nil {
		return err
	}

	o.Attempted = time.Time{}
	o.Version++
	t.write(row, o)
	return nil
}

func (t *orderTable) write(row *orderRow, o order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	row.order = o
}

// read returns a row and its order, or nil if the user has no such order.
func (t *orderTable) read(u user, id string) (*orderRow, order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if row := t.rows[id]; row != nil && row.involves(u) {
		return row, row.order
	}
	return nil, order{}
}

// find returns one of the orders that a user has placed or received.
func (t *orderTable) find(u user, id string) (_ order, found bool) {
	_, o := t.read(u, id)
	return o, o.isPlaced()
}

// of returns the orders that a user has placed or received, oldest first.
func (t *orderTable) of(u user) (orders []order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, row := range t.rows {
		if row.involves(u) && row.isPlaced() {
			orders = append(orders, row.order)
		}
	}
	slices.SortFunc(orders, func(a, b order) int { return a.Number - b.Number })
	return orders
}
