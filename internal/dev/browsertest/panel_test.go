package browsertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/input"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// appTag returns the HTML that shows the room in the complete application.
func (r testRoom) appTag() string { return fmt.Sprintf(`<chat-app room=%q></chat-app>`, r.ID) }

// chooseForMember selects an item in the menu of a member in the panel.
func (a person) chooseForMember(member testUser, item string) {
	a.t.Helper()
	a.click("chat-members button", "Actions for "+member.name)
	a.click(".menu button", item)
}

// TestPanel_Search: the marks follow the rules of the node, and results lead to
// an old message, to another room, and on a phone to a thread that the user
// does not follow.
func TestPanel_Search(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(70, ann)
	root := ann.send(room, "🎉 **Lunch** at the café in Łódź?")
	ann.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "Pizza for lunch, <b>again</b>"})
	ann.sendDraft(client.ToUser(ben.name), client.Draft{Text: strings.Repeat("The meeting was long. ", 20) + "We had no lunch."})
	ann.send(room, "أين الفاتورة in C++, not c. 日本語")

	page := ben.open(room.appTag())
	page.click("[aria-label='Search messages']", "")
	page.waitFor(`$focused().matches("chat-search input")`)
	find := func(words, marks string) {
		t.Helper()
		page.fill("chat-search .filter input", words)
		page.waitFor(`$$("chat-search mark").map((e) => e.textContent).join() === %q`, marks)
	}

	find("CAFE lodz lun", "Lun,café,Łódź")
	page.sees(".excerpt", "🎉 Lunch at the café in Łódź?")
	find("فاتورة c++", "فاتورة,C++")
	find("dinner", "")
	page.sees("chat-search .empty", "No message")

	// The search begins when an input method has finished.
	page.run(`$focused().select()`)
	call(page, input.ImeSetComposition, input.ImeSetCompositionParams{Text: "にほん", SelectionStart: 3, SelectionEnd: 3})
	page.run(`$focused().dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", keyCode: 229, bubbles: true }))`)
	page.insertText("日本")
	page.sees("chat-search mark", "日本")

	page.fill("chat-search .filter input", "message")
	page.click("chat-search button", "Show more")
	page.waitFor(`$$("chat-search li").length === 60 && $focused().textContent.includes("message 40")`)
	page.click("chat-search .jump", "message 11")
	page.sees("chat-timeline .row:focus", "message 11")

	find("lunch", "lunch,lunch,Lunch")
	page.click("chat-search .jump", "We had no lunch.")
	page.sees("chat-timeline .row:focus", "We had no lunch.")
	page.click("chat-search label", "Only in")
	page.misses("chat-search li", "We had no lunch.")
	page.sees("chat-search li", "Thread")
	page.usePhone()
	page.click("chat-search .jump", "<b>again</b>")
	page.sees(".thread .row:focus", "Pizza")
}

// TestPanel_Members: the owner of a lone room changes its title, invites, and
// changes roles. Each user is offered only what the role allows.
func TestPanel_Members(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	guest := room.site.newUser("cleo")
	for range 7 {
		_, err := room.site.newUser("extra").JoinRoom(t.Context(), room.Name)
		assert.NoError(t, err)
	}
	ben.setDisplayName("Hélène Dahl")

	page := ann.open(room.tag())
	page.click("button.title", "")
	long := strings.Repeat("Plans ", 12) + "🎉" // is not cut
	for _, title := range []string{"Summer party 🎉", "Nora’s team", "צוות QA", long, "ห้องประชุมฝ่ายการตลาดและการขาย"} {
		page.click("chat-details button", "Edit name and topic")
		page.fill("dialog [name=name]", title)
		page.sees("chat-details h3", title)
	}

	page.click("chat-members button", "Invite")
	page.write("chat-invitees input", guest.name)
	page.click("chat-invitees button", "Invite "+guest.name)
	page.sees("chat-invitees li", "Invited")
	page.click("chat-panel [aria-label=Back]", "")
	page.chooseForMember(guest, "Revoke invitation")
	page.misses("chat-members li", guest.name)
	page.waitFor(`$focused().closest("chat-panel")`)

	page.write("chat-members input", "helene")
	page.waitFor(`$$("chat-members li").length === 1`)
	page.chooseForMember(ben, "Ban from room")
	page.sees("dialog", "reactions in this room will be deleted")
	page.submit("Ban ")
	page.sees("chat-members li", "Banned")
	page.chooseForMember(ben, "Unban")
	page.sees("chat-members .empty", "No member")

	page.run(`await chat.rooms.setRole({ roomId: %q, user: %q, role: MemberRole.INVITED })`, room.ID, ben.name)
	_, err := ben.AcceptInvitation(t.Context(), room.ID)
	assert.NoError(t, err)
	page.sees("chat-members h3", "9 members")
	page.misses("chat-members li", "Invited")

	const offers = `$$("chat-details .rows:last-of-type button").map((e) => e.textContent).join()`
	page.expect(offers, "Edit name and topic…,Room settings…,Leave room…,Delete room…")
	page.chooseForMember(ben, "Transfer ownership")
	page.click("dialog button", "Transfer ownership")
	page.waitFor(offers + ` === "Edit name and topic…,Slow mode…,Leave room…"`)
	page.click("chat-details button", "Leave room")
	page.click("dialog button", "Leave")
	page.misses("chat-panel, dialog, textarea", "")
}

// TestPanel_HostRoom: in a small room of the application, the panels show no
// ID and no other room, and offer no change of the members.
func TestPanel_HostRoom(t *testing.T) {
	pages.enter(t)
	names := map[string]string{"ID-1": "Ann Lee", "ID-2": "Ben Okafor"}
	s := startSite(t, hostUsers(names), func(o *chat.Options) { o.PublicDirectory = false })
	ann := s.newUserNamed("ID-1")
	ben := s.newUserNamed("ID-2")
	room := s.newKeyRoom("Order 1", ann, ben)
	other := s.newKeyRoom("Order 2", ann, ben)
	ben.send(room, "The parcel is here")
	ben.send(other, "Another parcel")

	page := ann.open(room.tag(), pageOptions{css: "body > chat-room { flex: none !important; width: 320px; height: 400px !important }"})
	check := func(buttons string) {
		t.Helper()
		page.expect(`$$("chat-panel .body button").map((e) => e.ariaLabel ?? e.innerText.split("\n")[0]).join()`, buttons)
		page.expect(`/ID-|order:/.test($("chat-panel").innerHTML)`, "false")
		page.expect(`$("chat-panel .body").scrollWidth <= 320`, "true")
		page.press("Escape")
	}

	page.click("button.title", "")
	page.sees("chat-members li", "Ben Okafor")

	// A second click on a button closes its menu.
	page.click("chat-members button", "Actions for")
	page.sees(".menu", "Block")
	page.click("chat-members button", "Actions for")
	page.misses(".menu", "")
	check("Pinned messages,Files,Mentions,Actions for Ben Okafor")
	page.waitFor(`$focused().matches("button.title")`)

	page.click("[aria-label='Search messages']", "")
	page.fill("chat-search input", "parcel")
	page.sees("chat-search li", "Ben Okafor")
	check("Ben Okafor")
}

// TestPanel_Collections: the lists of messages follow the changes of others.
func TestPanel_Collections(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	seq := ben.sendDraft(client.ToRoom(room.ID), client.Draft{
		Text:        "the plan for @" + ann.name,
		Mentions:    []string{ann.name},
		Attachments: []client.Attachment{{URI: "https://example.com/1", Name: "plan.pdf"}},
	})

	page := ann.open(room.appTag())
	page.openMenu("the plan", "Save")
	page.click("button.title", "")
	for _, list := range []string{"Files", "Mentions"} {
		page.click("chat-details button", list)
		page.sees("chat-collection li", "plan.pdf")
		page.click("chat-panel [aria-label=Back]", "")
	}

	page.click("chat-details button", "Pinned messages")
	page.sees("chat-collection .empty", "No pinned messages")
	page.openMenu("the plan", "Pin")
	page.sees("chat-collection li", "the plan")

	page.chooseInAccount("Saved messages")
	page.sees("chat-collection li", room.Name)
	page.click("chat-collection button", "Remove from saved")
	page.sees("chat-collection .empty", "No saved messages")

	page.click("button.title", "")
	page.click("chat-details button", "Pinned messages")
	page.sees("chat-collection li", "the plan")
	page.run(`await chat.messages.deleteMessages({ roomId: %q, seqs: [%dn] })`, room.ID, seq)
	page.sees("chat-collection .empty", "No pinned messages")

	page.click("chat-panel [aria-label=Back]", "")
	page.click("chat-details button", "Delete room")
	page.click("dialog button", "Delete room")
	page.misses("chat-rooms li, chat-panel", room.Name)
	page.sees("chat-conversation", "No messages yet")
}

// TestPanel_Rules: the dialog keeps the values that its lists lack, and asks
// before a shorter retention removes messages.
func TestPanel_Rules(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	room.importOldMessage(ann)
	page := ann.open(room.tag())
	page.run(`const rules = { send: 4, slowMode: { seconds: 7n, nanos: 5e8 }, retention: { seconds: 365n * 86400n } };
	  await chat.rooms.updateRoom({ roomId: %q, rules })`, room.ID)
	page.waitFor(`ui.session.mirror?.get(%q)?.room.rules?.send`, room.ID)

	change := func(rule, shown, value string) {
		t.Helper()
		page.click("chat-details button", "Room settings")
		page.sees("dialog [name="+rule+"]", "")
		page.expect(`$("dialog [name=`+rule+`]").selectedOptions[0].text`, shown)
		page.setValue("dialog [name="+rule+"]", value)
		page.click("dialog button", "Save")
	}
	expectRules := func(want string) {
		t.Helper()
		page.misses("dialog", "")
		page.expect(fmt.Sprintf(`chat.rooms.getRoom({ roomId: %q }).then(({ room: { rules: r } }) =>
		  [r.send, r.invite, r.slowMode.seconds, r.slowMode.nanos, r.retention.seconds])`, room.ID), want)
	}

	page.click("button.title", "")
	change("invite", "Members", "6")
	expectRules("4,6,7,500000000,31536000")

	for _, tt := range []struct{ answer, retention string }{{"Cancel", "31536000"}, {"Delete old messages", "86400"}} {
		change("retention", "365 days", "86400")
		page.sees("dialog", "older than 1 day")
		page.click("dialog button", tt.answer)
		expectRules("4,6,7,500000000," + tt.retention)
	}
}

// TestPrivacy_Block: ann reports and blocks ben. His messages disappear until
// she ends the block. Then she downloads her data.
func TestPrivacy_Block(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ann.send(room, "my words")
	ben.send(room, "buy now")

	page := ann.open(room.appTag())
	page.openMenu("buy now", "Report")
	page.write("dialog textarea", "spam")
	page.click("dialog button", "Report")
	page.sees("dialog", "Report sent")
	page.click("dialog button", "Close")

	page.openMenu("buy now", "Block")
	page.click("dialog button", "Block")
	page.misses("chat-timeline .row", "buy now")
	page.sees("chat-timeline .row", "my words")

	ben.send(room, "last offer")
	page.chooseInAccount("Blocked users")
	page.click("chat-blocked button", "Unblock "+ben.name)
	page.sees("chat-blocked .empty", "You have not blocked anyone")
	page.sees("chat-timeline .row", "buy now")
	page.sees("chat-timeline .row", "last offer")

	dir := page.allowDownloads()
	page.chooseInAccount("Download my data")
	page.click("dialog button", "Download")
	waitUntil(t, "the file has the account and the message", func() bool {
		data, err := os.ReadFile(filepath.Join(dir, "chat-"+ann.name+".zip")) // without compression
		return err == nil && strings.Contains(string(data), `{"account":`) && strings.Contains(string(data), `"text":"my words"`)
	})
}

// TestPrivacy_Profile: a display name does not hide the unique name, and a
// picture causes no request that its user chooses.
func TestPrivacy_Profile(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	_, err := ben.UpdateAccount(t.Context(), client.AccountUpdate{
		DisplayName: new("@alice\u202e " + strings.Repeat("W", 200)),
		AvatarURI:   new("avatars/logout.png"),
	})
	assert.NoError(t, err)
	_, err = ann.UpdateAccount(t.Context(), client.AccountUpdate{AvatarURI: new("avatars/ann.png")})
	assert.NoError(t, err)
	ben.send(room, "trust me")

	page := ann.open(room.appTag())
	page.click("button.title", "")
	for _, place := range []string{".head", "chat-members"} {
		page.sees(place+" .person", "alice W")
		page.misses(place+" .person", "@alice")
		page.waitFor(`((e) => e.scrollWidth === e.clientWidth && e.getBoundingClientRect().right < innerWidth)(%s)`,
			page.find(place+" .unique", "@"+ben.name))
	}
	page.misses(".avatar img", "")

	page.openProfile()
	page.click("dialog button", "Remove photo")
	page.misses("dialog button", "Remove photo")
	page.click("dialog [name=hidePresence]", "")
	page.fill("dialog [name=displayName]", "Ann Lee")
	page.sees("button.account", "Ann Lee @"+ann.name)
	page.expect(`chat.accounts.getOwnAccount({}).then(({ account: { privacy: p, avatarUri } }) =>
	  [p.hidePresence, p.hideReadMarkers, avatarUri])`, "true,false,")
}
