package admin

import (
	"context"
	"iter"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/wiring"
)

func init() { wiring.NewAdminClient = newClient }

var newMessageWriter = wiring.NewMessageWriter.(func(
	ctx context.Context,
	draft client.Draft,
	begin func(context.Context, client.Draft) (client.Receipt, error),
	appendText func(context.Context, *chatpb.AppendMessageRequest) error,
) *client.MessageWriter)

var listMessages = wiring.ListMessages.(func(
	ctx context.Context,
	target client.Target,
	query client.Query,
	fetch func(*chatpb.ListMessagesRequest) (*chatpb.ListMessagesResponse, error),
) iter.Seq2[client.Message, error])

var bindClientLogin = wiring.BindLogin.(func(*client.Client, context.Context) context.Context)

var changedFields = wiring.ChangedFields.(func(before, after proto.Message) *fieldmaskpb.FieldMask)
