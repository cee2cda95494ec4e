package state

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// TestFollowThread_DirectRoom: a reply under one's own message is unread for the
// other user, until that user stops following the thread.
func TestFollowThread_DirectRoom(t *testing.T) {
	atLevels(t, 3, func(h *harness, hasLevel bool) {
		alice := h.addUser("alice")
		bob := h.addUser("bob")
		room := h.mustApply(alice, &SendMessage{Target: ToUser("bob"), Text: "root"}).Room
		reply := &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "reply"}
		thread := h.mustApply(alice, reply).Room
		h.mustApply(alice, reply)

		unread := func() uint64 { return must.Get(h.newView().VisibleRoom(bob.Account, thread)).Unread }
		if hasLevel {
			assert.Equal(h.t, 2, unread())
		} else {
			assert.Equal(h.t, 0, unread())
		}

		h.mustApply(bob, &UpdateNotificationSettings{Room: thread, Settings: &NotificationSettings{Level: NotifyNone}})
		h.mustApply(alice, reply)
		assert.Equal(h.t, 0, unread())
	})
}
