package cli

import (
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/chattest"
)

// TestPassword_Argument checks which password other clients need after the user
// has typed one as an argument.
func TestPassword_Argument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		u := newTestUser(t, c)
		for _, tt := range []struct{ name, typed, want string }{
			{"word", `battery-staple`, `battery-staple`},
			{"spaces", ` battery  staple `, `battery  staple`},
			{"quoted", `" battery staple "`, ` battery staple `},
			{"nested", `'"battery staple"'`, `"battery staple"`},
			{"unpaired", `"battery's\staple`, `"battery's\staple`},
			{"dashes", `--battery-staple`, `--battery-staple`},
			{"placeholder", `my PASSWORD here`, `my PASSWORD here`},
			{"flag", `battery-staple --json`, `battery-staple`},
			{"asked", `--json`, chattest.Password},
		} {
			u.enter("register "+tt.name+" "+tt.typed, "registered")
			u.enter("login "+tt.name+" not-the-password", "wrong name or password")
			u.enter("/login "+tt.name+" "+tt.typed, "unread")

			_, err := c.Dial().Login(t.Context(), tt.name, tt.want)
			assert.NoError(t, err, tt.name)
			u.enter("delete_account "+tt.typed+" --erase", "erased")
		}
	})
}

// TestPassword_ForgottenSlash checks that a login without its slash does not
// send the password to the open conversation.
func TestPassword_ForgottenSlash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newTestUser(t, chattest.New(t, 1))
		u.enter("register alice", "registered")
		u.enter("create lobby", "lobby")

		u.enter("login bob battery-staple", "not sent")
		u.enter(`register bob "battery staple"`, "/send #lobby TEXT")
		u.enter("login is broken", "alice: login is broken")
		u.enter("register for the conference", "alice: register for the conference")
		u.enter("/send #lobby login works perfectly", "alice: login works perfectly")
	})
}

func TestMaskPasswords(t *testing.T) {
	for text, want := range map[string]string{
		"login bob":                      "login bob",
		"/login bob battery staple":      "/login bob ********",
		"regsiter bob battery-staple":    "regsiter bob ********",
		"LOGIN bob battery-staple":       "LOGIN bob ********",
		"authenticate bob battery":       "authenticate ********",
		"passwd battery-staple":          "passwd ********",
		"delete_account battery-staple":  "delete_account ********",
		"delete_account --erase":         "delete_account --erase",
		"help\nlogin bob battery-staple": "help\nlogin bob ********",
		"sendd bob  hello":               "sendd bob  hello",
	} {
		assert.Equal(t, want, inputLine{text: text}.maskPasswords())
	}

	for text, want := range map[string]string{
		"logic is hard":            "logic is hard",
		"/logn bob battery-staple": "/logn bob ********",
		"login bob battery-staple": "login bob ********",
	} {
		assert.Equal(t, want, inputLine{text: text, isInConversation: true}.maskPasswords())
	}
}
