package handler

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/state"
)

// TestThreadReply: the change of a root has the new reply for those who may read
// that reply, although they do not follow the thread.
func TestThreadReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		reader := h.watch(h.newUser("reader"), "")
		blocker := h.watch(h.newUser("blocker"), "")
		newcomer := h.watch(h.newUser("newcomer"), "")
		start := reader.cursor

		room := h.createLobby(alice, bob, reader.testUser, blocker.testUser)
		h.mustPropose(blocker.Actor, &state.BlockAccount{Name: "bob"})
		h.mustPropose(alice.Actor, &state.UpdateRoom{Room: room, Rules: &state.Rules{HideHistory: true}})
		h.sendMessage(alice, room, "root")
		h.mustPropose(newcomer.Actor, &state.JoinRoom{Room: room})
		synctest.Wait()

		h.addCrowd(room)
		h.sendMessage(alice, room, "starts the pause")
		synctest.Wait()

		reply := func(u testUser, text string) *state.Result {
			return h.mustPropose(u.Actor, &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: 1, Text: text})
		}
		reply(alice, "first")
		h.mustPropose(bob.Actor, &state.React{Room: room, Seq: 1, Key: "👍"})
		reply(alice, strings.Repeat("x", maxQuoteBytes))
		edited := reply(alice, "mistake")
		h.mustPropose(alice.Actor, &state.UpdateMessage{Room: edited.Room, Seq: edited.Seq, Text: "edited"})
		reply(bob, "last")
		endPauses()

		assert.Equal(t, []string{"alice: first", "bob: last"}, reader.listThreadReplies())
		assert.Equal(t, []string{"alice: first"}, blocker.listThreadReplies())
		assert.Zero(t, newcomer.listThreadReplies())

		assert.Equal(t, []string{"bob: last"}, h.watch(reader.testUser, start).listThreadReplies())
		assert.Zero(t, h.watch(blocker.testUser, start).listThreadReplies())
		assert.Zero(t, h.watch(newcomer.testUser, start).listThreadReplies())
	})
}

func (w *watcher) listThreadReplies() (replies []string) {
	for _, e := range w.events {
		if m := e.ThreadReply; m != nil {
			replies = append(replies, m.SenderProfile.Name+": "+m.Text)
		}
	}
	return replies
}
