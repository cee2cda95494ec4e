package cli

import (
	"testing"
	"testing/synctest"

	"example.com/chat/rpc/chattest"
)

// TestClearReaction: the owner of a room removes the reaction of a member, who
// cannot do the same.
func TestClearReaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := newTestUser(t, c)
		bob := newTestUser(t, c)
		alice.enter("register alice", "registered alice")
		bob.enter("register bob", "registered bob")
		alice.enter("create plans", "plans")
		bob.enter("join plans", "plans")
		alice.enter("/send #plans lunch?", "lunch?")
		bob.enter("/react #plans:1 💩", "💩")

		bob.enter("/clear_reaction #plans:1 💩", "only moderators can remove")
		alice.enter("/search lunch --all", "lunch? 💩")

		alice.enter("/clear_reaction #plans:1 💩", "")
		alice.enter("/search lunch --all", "lunch?\n")
	})
}
