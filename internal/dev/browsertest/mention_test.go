package browsertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// TestMirror_WaitsForMentions: a message is in the outbox before its mentions
// are known, and a later message does not overtake it.
func TestMirror_WaitsForMentions(t *testing.T) {
	clients.enter(t)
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

// TestComposer_Mentions: members are offered and mentioned by the names that
// users know, in any language, and nothing else mentions them.
func TestComposer_Mentions(t *testing.T) {
	pages.enter(t)
	s := startSite(t)
	ann := s.newUserNamed("ann")
	mara := s.newUserNamed("mara")
	henrik := s.newUserNamed("u48213")
	late := s.newUserNamed("latecomer")
	henrik.setDisplayName("Henrik Dahl")
	room := s.newRoom(ann, mara, henrik, s.newUserNamed("hélène"), s.newUserNamed("o'neill"))
	tab := ann.open(room.tag())

	for _, tt := range []struct{ text, want string }{
		{"@maraさんお疲れ様です明日の会議の資料を送ってください", "mara"},
		{"请问＠henrik dahlさん", "u48213"},
		{"thanks @o'neill", "o'neill"},
		{"open @9½ today, team@mara", ""},
		{"write `@everyone` or read https://blog.example/@mara/post", ""},
	} {
		tab.fill(composerField, tt.text)
		m := mara.receives(client.ToRoom(room.ID), tt.text)
		if got := strings.Join(m.Mentions, ","); got != tt.want || m.MentionsEveryone {
			t.Errorf("%q mentions %q and everyone: %t, want %q", tt.text, got, m.MentionsEveryone, tt.want)
		}
	}

	tab.write(composerField, "@")
	tab.sees(".suggestions", "@everyone")
	_, err := late.JoinRoom(t.Context(), room.Name)
	assert.NoError(t, err)
	for _, tt := range []struct{ typed, offered, want string }{
		{"@late", "latecomer", "@latecomer "},
		{"hi @Henr", "Henrik Dahl", "hi @u48213 "},
		{"请问＠HELENE", "hélène", "请问@hélène "},
	} {
		tab.write(composerField, tt.typed)
		tab.sees(".suggestions [aria-selected=true]:only-child", tt.offered)
		tab.press("Enter")
		tab.hasTyped(tt.want)
	}

	// Enter sends a name that is typed out, and Escape closes only the list.
	tab.write(composerField, "bye @mara")
	tab.sees(".suggestions", "mara")
	tab.press("Enter")
	mara.receives(client.ToRoom(room.ID), "bye @mara")
	tab.write(composerField, "@ma")
	tab.sees(".suggestions", "mara")
	tab.press("Escape", "Enter")
	mara.receives(client.ToRoom(room.ID), "@ma")
}

// TestComposer_MentionsInLargeRoom: senders are offered before the node responds,
// and not after it has said that they have left. A short name is found behind
// many that contain it. A failed lookup is shown, and a retry mentions the user.
func TestComposer_MentionsInLargeRoom(t *testing.T) {
	pages.enter(t)
	r := newLargeRoom(t)
	r.sendAsNewcomer(client.Draft{Text: "I stay"})
	r.sendAsNewcomer(client.Draft{Text: "I leave"})
	r.setRole("user102", chatpb.MemberRole_MEMBER_ROLE_NONE)
	short := r.addMember()
	assert.NoError(t, r.site.node.Admin().EnsureUser(t.Context(), admin.User{ID: short, DisplayName: "Na"}))

	tab := r.ann.openRoom(r.testRoom)
	tab.sees(".row", "I leave")
	tab.run(`const { rooms } = ui.session.client, list = rooms.listMembers;
	  const released = new Promise((resolve) => (globalThis.release = resolve));
	  globalThis.beforeSearch = () => released;
	  rooms.listMembers = (...args) => beforeSearch().then(() => list(...args))`)
	tab.write(composerField, "@na")
	tab.sees("[role=option]", "Name of user101")

	tab.run(`release()`)
	tab.waitFor(`$("[role=option] [part=name]").textContent === "Na"`)
	tab.misses("[role=option]", "Name of user102")
	tab.sees("[role=option]", "Name of user101")

	tab.run(`beforeSearch = () => Promise.reject(new Error("no search"))`)
	tab.fill(composerField, "thanks @Na, well done")
	tab.sees(".row .error", "No search")
	tab.run(`beforeSearch = async () => {}`)
	tab.click(".row .note button:first-of-type", "")
	assert.Equal(t, []string{short}, r.ben.receives(client.ToRoom(r.ID), "thanks @Na, well done").Mentions)
}

// TestComposer_MentionsWithIDs: a choice among equal display names lasts over a
// reload, also if a node finds these members only on its second page.
func TestComposer_MentionsWithIDs(t *testing.T) {
	waits.enter(t)
	s := startSite(t, hostUsers(map[string]string{"Xk3Pa": "Ann Lee", "Xk3Pb": "Kim", "Xk3PB": "Kim"}))
	ann := s.newUserNamed("Xk3Pa")
	room := s.newKeyRoom("Everybody", ann)

	var ids []string
	for i := range 500 {
		ids = append(ids, fmt.Sprint("Xk3P", i))
	}
	for batch := range slices.Chunk(append(ids, "Xk3Pb", "Xk3PB"), 100) {
		_, err := s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: room.Key, Members: batch})
		assert.NoError(t, err)
	}
	s.newUserNamed("Xk3Pb") // The first call stores the display name.
	s.newUserNamed("Xk3PB")

	tab := ann.open(room.tag())
	tab.write(composerField, "chosen @k")
	tab.waitFor(`$$(".suggestions li").filter((e) => e.textContent.includes("Kim")).length === 2`)
	tab.expect(`/xk3p/i.test($("chat-composer").outerHTML)`, "false")

	tab.press("ArrowDown", "Enter")
	tab.reload()
	tab.hasTyped("chosen @Kim ")
	tab.click("chat-composer .send", "")
	if got := ann.receives(client.ToRoom(room.ID), "chosen @Kim").Mentions; len(got) != 1 || got[0] != "Xk3PB" {
		t.Errorf("the choice mentions %q", got)
	}

	tab.fill(composerField, "typed @Kim ")
	if got := ann.receives(client.ToRoom(room.ID), "typed @Kim").Mentions; len(got) != 0 {
		t.Errorf("an ambiguous name mentions %q", got)
	}
}

// TestComposer_MentionsWithSpaces: the list stays open while the words begin a
// name. Enter sends a whole name, and text after a name causes no search.
func TestComposer_MentionsWithSpaces(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	names := []string{"Me", "Kim", "Kim Lee", "Anna Zimmer", "Anna Maria de la Cruz"}
	for _, letter := range "ABCDEF" {
		names = append(names, fmt.Sprintf("Anna %cerg", letter))
	}
	var users []testUser
	for i, name := range names {
		id := fmt.Sprint("id", i)
		assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: id, DisplayName: name}))
		users = append(users, testUser{name: id})
	}
	me := s.newUserNamed("id0")
	room := s.newKeyRoom("Everybody", users...)

	tab := me.open(room.tag())
	const selected = ".suggestions [aria-selected=true]"
	sends := func(text, mentioned string) {
		t.Helper()
		tab.press("Enter")
		assert.Equal(t, []string{mentioned}, me.receives(client.ToRoom(room.ID), text).Mentions)
	}

	for _, tt := range []struct{ typed, name, id string }{
		{"@Anna Z", "Anna Zimmer", "id3"},
		{"@anna maria de la ", "Anna Maria de la Cruz", "id4"},
		{"@Kim L", "Kim Lee", "id2"},
	} {
		tab.write(composerField, tt.typed)
		tab.sees(selected, tt.name)
		tab.press("Enter")
		tab.hasTyped("@" + tt.name + " ")
		sends("@"+tt.name, tt.id)
	}

	// The space after a completion does not offer the longer name.
	tab.write(composerField, "hi @Kim")
	tab.sees(".suggestions li", "Kim Lee")
	tab.press("Tab")
	tab.hasTyped("hi @Kim ")
	sends("hi @Kim", "id1")

	tab.write(composerField, "bye @Anna Zimmer")
	tab.sees(selected, "Anna Zimmer")
	sends("bye @Anna Zimmer", "id3")

	// Ordinary text can look like the rest of a longer name.
	tab.write(composerField, "@Kim")
	tab.sees(".suggestions li", "Kim Lee")
	tab.typeText(" le")
	tab.sees(selected, "Kim Lee")
	sends("@Kim le", "id1")

	// The name of Kim Lee contains an e, but does not continue with one.
	tab.write(composerField, "@Kim")
	tab.sees(".suggestions li", "Kim Lee")
	tab.run(`attempts.length = 0`)
	tab.typeText(" eats :tad")
	tab.sees(selected, ":tada:")
	tab.press("Enter")
	tab.typeText("e")
	tab.run(`await new Promise((resolve) => setTimeout(resolve, 500))`) // longer than namePauseMs
	tab.expect(`attempts.filter((a) => a.endsWith("ListMembers"))`, "")
	sends("@Kim eats 🎉 e", "id1")
}
