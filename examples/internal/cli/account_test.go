package cli

import (
	"testing"
	"testing/synctest"

	"example.com/chat/rpc/chattest"
)

// TestPassword: after /password, this terminal still receives messages, and
// another session of the user has ended.
func TestPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := newTestUser(t, c)
		other := newTestUser(t, c)
		bob := newTestUser(t, c)
		alice.enter("register alice", "registered alice")
		other.enter("login alice", "alice")
		bob.enter("register bob", "registered bob")

		typed := []string{"not the password", "another horse", chattest.Password, "another horse", "another horse"}
		alice.readPassword = func(string) (next string, _ error) {
			next = typed[0]
			typed = typed[1:]
			return next, nil
		}
		alice.enter("/password", "wrong")
		alice.enter("/password", "the password was changed")

		bob.enter("/send alice still there?", "")
		alice.enter("", "still there?")

		other.enter("/send bob hello", "log")
		other.enter("/login alice", "wrong")
		other.readPassword = alice.readPassword
		other.enter("/login alice", "logged in")
	})
}
