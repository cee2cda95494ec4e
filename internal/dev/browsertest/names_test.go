package browsertest

import "testing"

// TestPage_DisplayNames: a user can be recognized and found by the display
// name, because host programs may use IDs as names.
func TestPage_DisplayNames(t *testing.T) {
	pages.enter(t)
	ann, ben := register(t, "ann"), register(t, "u2")
	ben.run(`await chat.accounts.updateAccount({ displayName: "Quentin Acme" });
	  await chat.messages.send({ target: toUser(%q), text: "hello" })`, ann.name)
	ann.loadPage("")
	ann.sees("#people .avatar", "Q")
	ann.sees(".composer [placeholder*=Quentin]", "")
	ann.run(`const e = document.querySelector("#find"); e.value = "quent"; e.oninput()`)
	ann.sees("#found li", "Quentin Acme @"+ben.name)
	ann.click("[title='Search messages']", "")
	ann.fill("#panel input", "hello")
	ann.sees("#panel .by", "Quentin Acme")
}
