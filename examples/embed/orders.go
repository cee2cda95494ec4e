package main

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// orderService is the gRPC service of the shop. It confirms each order with a
// chat message from the user "orders".
type orderService struct {
	node *chat.Node

	mu     sync.Mutex     // guards sender
	sender *client.Client // nil before the first order
}

// placeOrder handles a call of OrderService.Place.
func (s *orderService) placeOrder(ctx context.Context, item string) (*wrapperspb.StringValue, error) {
	customer, err := userFromContext(ctx)
	if err != nil {
		return nil, err
	}
	sender, err := s.chatClient(ctx)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	_, err = sender.Send(ctx, client.ToUser(customer), client.Draft{Text: item + " is on its way"})
	return wrapperspb.String("placed"), err
}

// chatClient returns a client of the user "orders", which it marks as a bot.
// Node.Client needs no token and no network connection.
func (s *orderService) chatClient(ctx context.Context) (_ *client.Client, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sender == nil {
		asBot := &adminpb.UpdateAccountRequest{User: "orders", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}
		if _, err := s.node.Admin().UpdateAccount(ctx, asBot); err != nil {
			return nil, err
		}
		s.sender, err = s.node.Client(ctx, "orders")
	}
	return s.sender, err
}

func (s *orderService) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sender == nil {
		return nil
	}
	return s.sender.Close()
}

// orderServiceDesc describes the service to gRPC. A real program generates this
// code from a .proto file.
var orderServiceDesc = grpc.ServiceDesc{
	ServiceName: "shop.v1.OrderService",
	HandlerType: (*any)(nil),
	Methods: []grpc.MethodDesc{{MethodName: "Place", Handler: func(srv any, ctx context.Context, decode func(any) error,
		interceptor grpc.UnaryServerInterceptor) (any, error) {
		item := new(wrapperspb.StringValue)
		if err := decode(item); err != nil {
			return nil, err
		}
		info := &grpc.UnaryServerInfo{Server: srv, FullMethod: "/shop.v1.OrderService/Place"}
		return interceptor(ctx, item, info, func(ctx context.Context, _ any) (any, error) {
			return srv.(*orderService).placeOrder(ctx, item.Value)
		})
	}}},
}
