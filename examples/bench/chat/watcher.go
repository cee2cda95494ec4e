//go:build unix

package main

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

func openMessenger(_ context.Context, c *harness.Cluster) (harness.Messenger, error) {
	return newGateway(c)
}

// Watch gives the user a browser with a page.
func (g *gateway) Watch(ctx context.Context, w *harness.Watcher) (harness.SendFunc, error) {
	b := &browser{}
	p := newPage(harness.UserName(w.User), func(method string, request proto.Message) ([]byte, error) {
		response, err := b.call(method, request)
		w.AddCall(err)
		return response, err
	})
	p.isLarge = w.Members > maxSmallRoom

	var lastSeq uint64
	err := b.connect(ctx, g, w.User, func(frame []byte) {
		w.AddFrame()
		forEachMessage(frame, func(m message) {
			if lastSeq != 0 && m.seq != lastSeq+1 {
				w.Fail(fmt.Errorf("message %d has followed message %d", m.seq, lastSeq))
			}
			lastSeq = m.seq

			w.AddMessages(m.text)
			if !g.System.OnlyListens {
				p.show(m)
			}
		})
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(b.ctx, func() { w.Fail(context.Cause(b.ctx)) })

	send := func(text string) error {
		_, err := b.call(chatpb.MessageService_Send_FullMethodName, newSend(w.Room, text))
		w.AddReceipt(text) // an error fails the job
		return err
	}
	if w.IsArriving {
		return send, p.open(w.Room)
	}
	return send, b.subscribe()
}
