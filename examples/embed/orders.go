package main

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat"
	"example.com/chat/rpc/jwtauth"
)

// shop is one process of the shop. All processes have the same tokenKey and
// orders, for which a real shop has a configuration and a database.
type shop struct {
	node     *chat.Node
	tokenKey []byte
	tokens   *jwtauth.Verifier
	orders   *orderTable
	generate generator // writes the texts of the assistant
}

// item is something that the shop sells.
type item struct {
	Name    string `json:"name"`
	Picture string `json:"picture"`
	Price   string `json:"price"`
	Photo   string `json:"-"` // the address of the picture of an order's room
}

// catalog has the items of the shop. The item appears in a card, so a buyer
// could forge the card if any text were allowed.
var catalog = []item{
	{"a book", "📗", "€24.00", "/static/book.svg"},
	{"a pen", "🖋️", "€9.50", "/static/pen.svg"},
}

// order is an order. Its JSON is the data of its card.
type order struct {
	ID     string `json:"id"`
	Item   item   `json:"item"`
	Buyer  user   `json:"-"`
	Seller user   `json:"-"`
}

func (o order) summary() string { return "Order " + o.ID + " is placed: " + o.Item.Name }

func (o order) json() string {
	text, _ := json.Marshal(o) // cannot fail for strings
	return string(text)
}

// orderTable stands for the database of the shop.
type orderTable struct {
	mu     sync.Mutex // guards the fields below
	rows   []order
	lastID int
}

// newID returns the ID for a new order.
func (t *orderTable) newID() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastID++
	return strconv.Itoa(t.lastID)
}

// add stores an order.
func (t *orderTable) add(o order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows = append(t.rows, o)
}

// of returns the orders that a user has placed or received.
func (t *orderTable) of(u user) []order {
	t.mu.Lock()
	defer t.mu.Unlock()
	isForeign := func(o order) bool { return o.Buyer.ID != u.ID && o.Seller.ID != u.ID }
	return slices.DeleteFunc(slices.Clone(t.rows), isForeign)
}

// find returns one of the orders of a user.
func (t *orderTable) find(u user, id string) (_ order, found bool) {
	for _, o := range t.of(u) {
		if o.ID == id {
			return o, true
		}
	}
	return order{}, false
}

var errNoSuchItem = status.Error(codes.InvalidArgument, "the shop has no such item; order a book or a pen")

// placeOrder orders an item for the caller, and returns the ID of the order.
func (s *shop) placeOrder(ctx context.Context, name string) (id string, err error) {
	buyer, err := s.currentUser(ctx)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(catalog, func(it item) bool { return it.Name == name })
	if i < 0 {
		return "", errNoSuchItem
	}
	o := order{ID: s.orders.newID(), Item: catalog[i], Buyer: buyer, Seller: seller}

	// The card counts towards the buyer's quota, and is erased with the buyer.
	// It comes first, so that a buyer who gets an error has ordered nothing.
	if err := s.openConversation(chat.OnBehalfOf(ctx, buyer.ID), o); err != nil {
		return "", err
	}
	s.orders.add(o)
	return o.ID, nil
}

// orderServiceDesc describes the gRPC service of the shop, whose server has no
// interceptors. A real program generates such code from a .proto file.
var orderServiceDesc = grpc.ServiceDesc{
	ServiceName: "shop.v1.OrderService",
	HandlerType: (*any)(nil),
	Methods:     []grpc.MethodDesc{{MethodName: "Place", Handler: handlePlace}},
}

func handlePlace(srv any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	name := new(wrapperspb.StringValue)
	if err := decode(name); err != nil {
		return nil, err
	}
	id, err := srv.(*shop).placeOrder(ctx, name.Value)
	return wrapperspb.String(id), err
}
