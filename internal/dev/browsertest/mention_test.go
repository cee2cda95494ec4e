package browsertest

import (
	"os"
	"testing"
)

// TestClient_FindMentions shares its table with the test of the Go client.
func TestClient_FindMentions(t *testing.T) {
	pages.enter(t)
	table, err := os.ReadFile("../../../rpc/client/testdata/mentions.json")
	if err != nil {
		t.Fatal(err)
	}
	tab := newProfile(t).openTab(t, "/me/session.json")
	wrong := eval[string](t, tab, `import("/chat/client.js").then(({ findMentions }) => {
	  const { members, cases } = `+string(table)+`;
	  return cases.filter(({ text, mentions, everyone = false }) => {
	    const found = findMentions(text, members);
	    return found.mentions.join() !== mentions.join() || found.mentionsEveryone !== everyone;
	  }).map((c) => c.text).join("\n");
	})`)
	if wrong != "" {
		t.Errorf("these texts have wrong mentions:\n%s", wrong)
	}
}

// TestPage_MentionByDisplayName: the page looks up the member, also in a text
// without spaces.
func TestPage_MentionByDisplayName(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	ben.run(`await chat.accounts.updateAccount({ displayName: "Quentin Acme" })`)
	ann.loadPage(room)
	ann.sees(".composer [placeholder]", "")
	ann.run(`const form = document.querySelector(".composer");
	  form.elements.text.value = "请问＠quentin acmeさん";
	  form.requestSubmit()`)
	ann.sees(".messages", "quentin acme")
	const mentions = `chat.messages.listMessages({ target: toRoom(roomId) }).then((r) => r.messages.flatMap((m) => m.mentions).join())`
	ben.run(`while (!(await chat.messages.listMessages({ target: toRoom(roomId) })).messages.some((m) => m.text));`)
	if got := eval[string](t, ben, mentions); got != ben.name {
		t.Errorf("the message mentions %q, want %q", got, ben.name)
	}
}

// TestClient_MentionFallback: without the search among the members, names are
// still found exactly. Without any answer, each word counts as a name.
func TestClient_MentionFallback(t *testing.T) {
	pages.enter(t)
	tab := newProfile(t).openTab(t, "/me/session.json")
	got := eval[string](t, tab, `import("/chat/client.js").then(async ({ findRoomMentions }) => {
	  const fail = () => Promise.reject(new Error());
	  const read = async ({ names }) => ({ accounts: names.filter((n) => /^jean(-luc)?$/.test(n)).map((name) => ({ name })) });
	  const find = async (batchGetAccounts) => {
	    const chat = { rooms: { listMembers: fail }, accounts: { batchGetAccounts } };
	    return (await findRoomMentions(chat, "1", "@Jean-Luc, @jean's, @nobody")).mentions;
	  };
	  return (await find(read)) + " " + (await find(fail));
	})`)
	if want := "jean-luc,jean jean,nobody"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestMirror_WaitsForMentions: a message is in the outbox before its mentions
// are known, and a later message does not overtake it.
func TestMirror_WaitsForMentions(t *testing.T) {
	pages.enter(t)
	tab, _, texts := openMirror(t)
	eval[any](t, tab, `mirror.send(roomId, { text: "@bob" }, new Promise((resolve) => (globalThis.found = resolve)));
	  mirror.send(roomId, { text: "later" }, Promise.reject(new Error()))`)
	waitFor(t, tab, `mirror.get(roomId).outgoing.length === 2`)
	eval[any](t, tab, `found({ mentions: ["bob"], mentionsEveryone: false })`)
	waitFor(t, tab, texts+`.endsWith("later") && mirror.get(roomId).outgoing.length === 0`)
	const stored = `chat.messages.listMessages({ target: toRoom(roomId) })
	  .then((r) => r.messages.filter((m) => m.mentions.includes("bob")).map((m) => m.seq + m.text).join())`
	if got := eval[string](t, tab, stored); got != "3@bob" {
		t.Errorf("these messages mention bob: %q", got)
	}
}
