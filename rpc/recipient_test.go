package rpc

import (
	"context"
	"errors"
	"testing"

	"go.uber.org/zap"

	"example.com/chat/fsm/state"
)

// TestRecipients_Authorizer: a notification must not reveal a message of a
// hidden room. A temporary error is returned, so that the sink repeats the
// message.
func TestRecipients_Authorizer(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice, bob := h.newUser("alice"), h.newUser("bob")
	room := h.createLobby(alice, bob)
	for _, m := range []*state.SendMessage{
		{Target: state.ToRoom(room), Text: "room"},
		{Target: state.ToRoom(room), Text: "thread", ThreadRoot: 1, Mentions: []string{"alice"}},
		{Target: state.ToUser("alice"), Text: "direct room"},
	} {
		sent := h.mustPropose(bob.Actor, m)
		for name, tt := range map[string]struct {
			authorizer func(context.Context, Action) error
			want       int
			err        error
		}{
			"allowed":   {func(context.Context, Action) error { return nil }, 1, nil},
			"refused":   {hideLobbyAndBob, 0, nil},
			"temporary": {func(context.Context, Action) error { return context.DeadlineExceeded }, 0, context.DeadlineExceeded},
		} {
			h.options.Authorizer = tt.authorizer
			got, online := 0, func(uint64) bool { return false }
			err := h.Recipients(t.Context(), formatRoomID(sent.Room), sent.Seq, online, func(state.Recipient) bool { got++; return true })
			if got != tt.want || !errors.Is(err, tt.err) {
				t.Errorf("%s, %s: got %d recipients, %v, want %d, %v", m.Text, name, got, err, tt.want, tt.err)
			}
		}
	}
}
