package client

import (
	"context"
	"iter"

	"example.com/chat/internal/unexported"
	"example.com/chat/rpc/chatpb"
)

func init() { unexported.Client = shared{} }

// shared has the functions that the packages admin and chat need, but that are
// not part of the API of this package.
type shared struct{}

func (shared) SendRequest(d Draft, to Target) *chatpb.SendRequest { return d.proto(to) }

func (shared) ProtoRules(r *Rules) *chatpb.Rules { return r.proto() }

// WithStopCheck ends the retries of a call as soon as check returns an error.
func (shared) WithStopCheck(check func() error) Option {
	return func(o *options) { o.checkStopped = check }
}

func (shared) Room(r *chatpb.Room) Room { return toRoom(r) }

func (shared) History(
	to Target, q Query, fetch func(*chatpb.ListMessagesRequest) (*chatpb.ListMessagesResponse, error),
) iter.Seq2[Message, error] {
	return q.run(to, fetch)
}

func (shared) NewMessageWriter(ctx context.Context, d Draft, begin func(context.Context, Draft) (Receipt, error),
	appendText func(context.Context, *chatpb.AppendMessageRequest) error) *MessageWriter {
	return newMessageWriter(ctx, d, begin, appendText)
}
