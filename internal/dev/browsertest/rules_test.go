package browsertest

import "testing"

// TestPage_Rules: the dialog keeps the values that its lists lack, and asks
// before a shorter retention removes messages.
func TestPage_Rules(t *testing.T) {
	pages.enter(t)
	ann, _, room := registerPair(t)
	ann.run(`const rules = { send: 4, slowMode: { seconds: 7n, nanos: 5e8 }, retention: { seconds: 365n * 86400n } };
	  await chat.rooms.updateRoom({ roomId, rules })`)
	ann.loadPage(room)
	expectRules := func(want string) {
		t.Helper()
		ann.misses("dialog", "")
		ann.run(`const { Client } = await import("/chat/client.js");
		  const { endpoints } = await (await fetch("session.json")).json();
		  const chat = new Client({ endpoints, ...JSON.parse(sessionStorage.getItem("chat session")) });
		  const r = (await chat.rooms.getRoom({ roomId: %q }, { headers: { "Chat-Consistency": "linearizable" } })).room.rules;
		  globalThis.got = [r.send, r.invite, r.slowMode?.seconds, r.slowMode?.nanos, r.retention?.seconds].join()`, room)
		if got := eval[string](t, ann, "got"); got != want {
			t.Fatalf("the rules are %s, want %s", got, want)
		}
	}
	ann.click("#title", "")
	ann.click("#panel button", "Change rules")
	ann.fill("dialog [name=invite]", "6")
	expectRules("4,6,7,500000000,31536000")

	for _, tt := range []struct{ answer, retention string }{{"Cancel", "31536000"}, {"Remove old messages", "86400"}} {
		ann.click("#panel button", "Change rules")
		ann.sees("dialog [name=retention]", "365 days")
		ann.fill("dialog [name=retention]", "86400")
		ann.sees("dialog", "older than 1 day")
		ann.click("dialog button", tt.answer)
		expectRules("4,6,7,500000000," + tt.retention)
	}
}
