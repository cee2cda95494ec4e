package browsertest

import (
	"strings"
	"testing"
)

// TestErrors_Forms: forms reject bad input in the words of their users.
// rpc/web/js/test/explain.test.mjs has more errors.
func TestErrors_Forms(t *testing.T) {
	pages.enter(t)
	s := startSite(t)
	olga := s.newOperator()
	tab := olga.openPage("", pageOptions{phone: true})
	rejects := func(want string, fields ...string) {
		t.Helper()
		for i := 0; i < len(fields); i += 2 {
			tab.sees("dialog [name="+fields[i]+"]", "")
			tab.setValue("dialog [name="+fields[i]+"]", fields[i+1])
		}
		tab.click("dialog .primary", "")
		tab.waitFor(`$("dialog .error").textContent === %q`, want)
	}

	tab.chooseInAccount("Change password")
	rejects("This password is too short. Use at least 8 characters.", "oldPassword", password, "newPassword", "short")
	rejects("Incorrect password.", "oldPassword", "not the password", "newPassword", "several unrelated words")
	tab.click("dialog button", "Cancel")
	tab.chooseInAccount("Profile and privacy")
	rejects("“Display name” is too long. Shorten it, and try again.", "displayName", strings.Repeat("x", 500))
	tab.screenshot("errors-profile")

	tab = olga.openPage("admin/#settings")
	for _, c := range []struct{ setting, unit, amount string }{
		{"Message retention", "86400", "999999"},
		{"Time to edit", "1", "59"},
		{"Time to delete", "86400", "1e30"},
		{"Maximum file size", "1073741824", "6"},
	} {
		tab.click("[aria-label='Change: "+c.setting+"']", "")
		tab.sees("dialog h2", c.setting)
		tab.setValue("dialog [name=unit]", c.unit)
		tab.setValue("dialog [name=amount]", c.amount)
		tab.expect(`$("dialog form").checkValidity()`, "false")
		tab.click("dialog button", "Cancel")
		tab.misses("dialog", "")
	}
}
