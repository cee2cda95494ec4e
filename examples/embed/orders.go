package main

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat"
)

// shop is one process of the shop. All processes have the same tokenKey and
// lastOrder, for which a real shop has a configuration and a database.
type shop struct {
	node      *chat.Node
	tokenKey  []byte
	lastOrder *atomic.Uint64
}

// order is an order. Buyer and Seller are the IDs of users.
type order struct {
	ID     string `json:"id"`
	Item   string `json:"item"`
	Buyer  string `json:"buyer"`
	Seller string `json:"seller"`
}

func (o order) summary() string { return "Order " + o.ID + " is placed: " + o.Item }

func (o order) json() string {
	text, _ := json.Marshal(o) // cannot fail for strings
	return string(text)
}

// catalog has the items of the shop. The item appears in a card, so a buyer
// could forge the card if any text were allowed.
var catalog = []string{"a book", "a pen"}

var errNoSuchItem = status.Error(codes.InvalidArgument, "the shop has no such item; order a book or a pen")

// placeOrder orders an item for the caller, and returns the ID of the order.
func (s *shop) placeOrder(ctx context.Context, item string) (id string, err error) {
	buyer, err := s.currentUser(ctx)
	if err != nil {
		return "", err
	}
	if !slices.Contains(catalog, item) {
		return "", errNoSuchItem
	}
	id = strconv.FormatUint(s.lastOrder.Add(1), 10)
	return id, s.openConversation(ctx, order{id, item, buyer.ID, seller.ID})
}

// orderServiceDesc describes the gRPC service of the shop, whose server has no
// interceptors. A real program generates such code from a .proto file.
var orderServiceDesc = grpc.ServiceDesc{
	ServiceName: "shop.v1.OrderService",
	HandlerType: (*any)(nil),
	Methods: []grpc.MethodDesc{{MethodName: "Place", Handler: func(srv any, ctx context.Context, decode func(any) error,
		_ grpc.UnaryServerInterceptor) (any, error) {
		item := new(wrapperspb.StringValue)
		if err := decode(item); err != nil {
			return nil, err
		}
		id, err := srv.(*shop).placeOrder(ctx, item.Value)
		return wrapperspb.String(id), err
	}}},
}
