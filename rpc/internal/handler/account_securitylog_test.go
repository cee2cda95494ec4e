package handler

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
)

// TestSecurityLog: security events have lines with the account and the address.
// A flood causes few lines, hides no other kind of event, and is not a warning.
func TestSecurityLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newPasswordHost(t)
		core, logs := observer.New(zap.InfoLevel)
		h.securityLog.flush()
		h.securityLog.log = zap.New(core)
		h.options.TrustedProxies = testProxies
		h.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "user-0", Operator: new(true)})

		for range 30 {
			_ = login(fromAddress(t, "203.0.113.7"), h.conn, "user-1", "secret guess")
		}
		for i := range 200 {
			_ = login(fromAddress(t, fmt.Sprint("192.0.2.", i)), h.conn, fmt.Sprint("secret-name", i), "secret guess")
		}
		wantStatus(t, "Login", login(fromAddress(t, "198.51.100.1"), h.conn, "user-0", testPassword), codes.OK, "")
		_, err := adminpb.NewAdminServiceClient(h.conn).UpdateAccount(
			h.newUser("alice").withToken(fromAddress(t, "198.51.100.2")), &adminpb.UpdateAccountRequest{User: "user-0"})
		wantStatus(t, "no operator", err, codes.PermissionDenied, "NOT_ALLOWED")
		time.Sleep(securityLogInterval)

		var text string
		for _, l := range logs.All() {
			text += fmt.Sprintln(l.Level, l.Message, l.ContextMap())
		}
		for _, want := range []string{
			"info rejected a wrong name or password map[account:user-1 address:203.0.113.7]",
			"info rejected a login after too many wrong passwords map[account:user-1 address:203.0.113.7]",
			"omitted:195 sources:201 top_account:user-1 top_address:203.0.113.7 top_count:5]",
			"info an operator has logged in map[account:user-0 address:198.51.100.1]",
			"info rejected a call from a user who is not an operator map[account:alice address:198.51.100.2 method:",
		} {
			if !strings.Contains(text, want) {
				t.Errorf("no line %q", want)
			}
		}
		if t.Failed() || logs.Len() > 15 || strings.Contains(text, "secret") {
			t.Errorf("want at most 15 lines without secrets, got\n%s", text)
		}
	})
}
