package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat"
	"example.com/chat/rpc/client"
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

// order is an order. Its JSON is the data of its card and of its room.
type order struct {
	ID       string `json:"id"`     // random, and thus never reused
	Number   int    `json:"number"` // for people
	Item     item   `json:"item"`
	Total    string `json:"total"`
	Offer    *offer `json:"offer,omitempty"` // which waits for the seller
	IsClosed bool   `json:"isClosed"`

	Buyer     user           `json:"-"`
	Seller    user           `json:"-"`
	Offers    int            `json:"-"` // so far
	OfferCard client.Receipt `json:"-"` // locates the card of Offer
	Version   int            `json:"-"` // counts the changes, of which the first places the order
	Attempted time.Time      `json:"-"` // the first attempt of the next change
}

func (o order) isPlaced() bool { return o.Version > 0 }

func (o order) involves(u user) bool { return u.ID == o.Buyer.ID || u.ID == o.Seller.ID }

func (o order) json() string {
	text, _ := json.Marshal(o) // cannot fail
	return string(text)
}

var errNoSuchItem = status.Error(codes.InvalidArgument, "the shop has no such item; order a book or a pen")

// placeOrder orders an item for the caller, and returns the ID of the order.
// Calls with the same idempotency key, unless that is empty, place one order.
func (s *shop) placeOrder(ctx context.Context, name, idempotencyKey string) (id string, err error) {
	buyer, err := s.currentUser(ctx)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(catalog, func(it item) bool { return it.Name == name })
	if i < 0 {
		return "", errNoSuchItem
	}

	id = s.orders.reserve(buyer, catalog[i], cmp.Or(idempotencyKey, rand.Text()))
	return id, s.orders.update(ctx, buyer, id, func(ctx context.Context, o *order) error {
		if o.isPlaced() {
			return nil
		}
		// The card counts towards the buyer's quota, and is erased with the buyer.
		// It comes first, so that a buyer who gets an error has ordered nothing.
		return s.openConversation(chat.OnBehalfOf(ctx, buyer.ID), *o)
	})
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
	id, err := srv.(*shop).placeOrder(ctx, name.Value, "")
	return wrapperspb.String(id), err
}
