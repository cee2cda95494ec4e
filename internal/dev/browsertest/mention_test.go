package browsertest

import (
	"os"
	"testing"
)

// TestClient_FindMentions shares its table with the test of the Go client.
func TestClient_FindMentions(t *testing.T) {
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
