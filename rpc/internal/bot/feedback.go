package bot

import (
	"context"
	"slices"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// A user who addresses a bot waits for it. So before its first word, the bot
// appears to be typing, and a failure leaves an empty, interrupted answer. A bot
// that only listens shows neither.

// typingDelay keeps a function invisible if it returns quickly.
const typingDelay = time.Second

func (t *term) isMentioned(q *question) bool {
	return slices.Contains(q.message.Mentions, t.account.Name)
}

func (t *term) isAddressed(q *question) bool { return t.isMentioned(q) || q.room.Members <= 2 }

// startTyping sends the typing signal until the call ends or stop is called.
// Meanwhile, members can stop the call. stop waits for a signal in flight, which
// must not follow the answer.
func (t *term) startTyping(a *Answer, roomID string) (stop func()) {
	typing, cancel := context.WithCancel(a.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if !wait.Sleep(typing, typingDelay) {
			return
		}

		defer t.listenForStop(roomID, a.stop)()
		for isTyping := true; isTyping; isTyping = wait.Sleep(typing, client.TypingInterval) {
			t.sendTyping(a.ctx, client.ToRoom(roomID))
		}
	}()

	return func() {
		cancel()
		<-done
	}
}

func (t *term) sendTyping(ctx context.Context, room client.Target) {
	ctx, cancel := context.WithTimeout(ctx, typingDelay)
	defer cancel()
	_ = t.client.SendSignal(ctx, room, client.Typing, nil) // a large room has no signals
}

// showFailure sends an answer without text, and marks it as stopped or
// interrupted.
func (t *term) showFailure(ctx context.Context, room client.Target, draft client.Draft, isStopped bool) error {
	send := draft.Proto(room)
	send.Stream = true
	send.Silent = true // a notification would be empty

	var sent chatpb.SendResponse
	if err := t.client.Invoke(ctx, chatpb.MessageService_Send_FullMethodName, send, &sent); err != nil {
		return err
	}

	if isStopped {
		return t.client.Stop(ctx, sent.Receipt.RoomId, sent.Receipt.Seq)
	}
	end := &chatpb.AppendMessageRequest{RoomId: sent.Receipt.RoomId, Seq: sent.Receipt.Seq, Interrupt: true}
	return t.client.Invoke(ctx, chatpb.MessageService_AppendMessage_FullMethodName, end, &chatpb.AppendMessageResponse{})
}
