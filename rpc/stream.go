package rpc

import (
	"context"

	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

var errNoStreams = gstatus.Error(codes.Unimplemented, "streamed messages are not implemented")

func (messageService) AppendMessage(
	context.Context, *chatpb.AppendMessageRequest,
) (*chatpb.AppendMessageResponse, error) {
	return nil, errNoStreams
}

func (messageService) StopMessage(context.Context, *chatpb.StopMessageRequest) (*chatpb.StopMessageResponse, error) {
	return nil, errNoStreams
}

func (hostService) AppendPost(context.Context, *adminpb.AppendPostRequest) (*adminpb.AppendPostResponse, error) {
	return nil, errNoStreams
}
