package cli

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
)

// TestCommands_GuestsAndSettings executes the commands whose results depend on
// the decisions of an operator.
func TestCommands_GuestsAndSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withDirectory)
		admin := c.Nodes[0].Admin()
		alice := newTestUser(t, c)
		guest := newTestUser(t, c)
		must := func(_ any, err error) {
			t.Helper()
			assert.NoError(t, err)
		}

		alice.enter("register alice", "registered")
		guest.enter("guest", "accepts no new accounts of this kind; ask an operator for an account\n")
		must(admin.UpdateSettings(t.Context(), &adminpb.UpdateSettingsRequest{
			GuestsAllowed:      new(true),
			RegistrationClosed: new(true),
			DeleteWindow:       durationpb.New(time.Minute),
		}))
		must(admin.CreateAccount(t.Context(), &adminpb.CreateAccountRequest{Name: "echo", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
		guest.enter("register bob", "accepts no new accounts")

		guest.readPassword = func(string) (string, error) { return "", io.EOF }
		guest.enter("guest Ann Lee", "logged in as guest-")
		guest.enter("profile", "[guest] "+guest.user+"\ndisplay_name=Ann Lee\n")
		alice.enter("list guest", "[guest] "+guest.user+" Ann Lee")
		alice.enter("list echo", "[bot] echo")
		alice.enter("list echo --json", `"kind":"bot"`)

		alice.enter("create lobby", "you are in #lobby")
		guest.enter("join lobby", "need an invitation")
		alice.enter("/rules guests_allowed=true", "guests_allowed=true\n")
		guest.enter("join lobby", "you are in #lobby")
		guest.enter("hello", guest.user+": hello\n")

		time.Sleep(time.Minute)
		guest.enter("/delete 1", "the message is too old for this change; ")
		guest.enter("/delete_account --eras", "a guest has no password")
		guest.enter("/delete_account", "deleted the account guest-")

		must(admin.UpdateAccount(t.Context(), &adminpb.UpdateAccountRequest{User: "alice", Disabled: new(true)}))
		alice.enter("/login alice", "the account is disabled; ask an operator to enable it\n")
	})
}
