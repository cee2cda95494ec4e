package browsertest

import (
	"net/http"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// TestHostRoom: the JavaScript client addresses a room by its key and cannot
// forge a card. A card without a sender and a renderer appears as its text.
func TestHostRoom(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("Order 1", ann)
	room.post(client.Draft{Text: "Order placed", Type: "order", Data: "{}"})

	tab := ann.open(room.tag())
	tab.run(`const target = toKey(%[1]q);
	  globalThis.rejection = await chat.messages.send({ target, type: "order", text: "paid" }).catch(reason);
	  await chat.messages.send({ target, text: "thanks" });
	  globalThis.room = (await chat.rooms.getRoom({ roomKey: %[1]q })).room`, room.Key)
	tab.expect(`[rejection, room.key, room.lastSeq]`, "NOT_ALLOWED,"+room.Key+",2")
	tab.sees(".row", "Order placed")
	tab.misses(".row .tag", "")
}

// TestHostRoom_SuppliedData: the components load the application's avatar from
// another origin. They offer neither to delete its card nor to choose a name.
func TestHostRoom_SuppliedData(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	ann := s.newUserNamed("ann")
	room := s.newKeyRoom("Order 1", ann)

	cdn := sharedSite(t)
	avatar := cdn.url + cdn.serve("image/svg+xml", "", `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`)
	assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: "ann", AvatarURI: avatar}))
	_, err := s.node.Admin().PostAs(t.Context(), "ann", client.ToRoom(room.ID), client.Draft{Text: "Accepted", Type: "offer"})
	assert.NoError(t, err)

	tab := ann.open(room.appTag(), pageOptions{noPolicy: true})
	tab.waitFor(`$(".avatar img")?.naturalWidth === 7`)

	tab.hover(".row", "Accepted")
	tab.click(".actions button:last-child", "")
	tab.sees(".menu button", "Copy text")
	tab.misses(".menu button", "Delete for everyone")
	tab.press("Escape")

	tab.openProfile()
	tab.misses("dialog [name=displayName]", "")
}

// TestHostRoom_Avatars: the page of the handler shows the application's picture
// from another origin, or else only the initial. It requests no address that a
// user has chosen.
func TestHostRoom_Avatars(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"ann": "Ann", "ben": "Ben", "cat": "Cat", "eve": "Eve"}))
	ann, ben, cat, eve := s.newUserNamed("ann"), s.newUserNamed("ben"), s.newUserNamed("cat"), s.newUserNamed("eve")
	room := s.newRoom(eve, ann, ben, cat)

	cdn := newHost()
	t.Cleanup(func() { assert.NoError(t, cdn.stop()) })
	cdn.mux.HandleFunc("/chosen", func(http.ResponseWriter, *http.Request) { t.Error("the page has loaded a user's address") })
	picture := testSite{cdn, t}.serve("image/svg+xml", "", `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`)
	assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: "ben", AvatarURI: cdn.url + picture}))
	assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: "cat", AvatarURI: cdn.url + "/missing"}))

	chosen := cdn.url + "/chosen"
	must.Get(eve.UpdateAccount(t.Context(), client.AccountUpdate{AvatarURI: &chosen}))
	must.Get(eve.UpdateRoom(t.Context(), room.ID, client.RoomUpdate{AvatarURI: &chosen}))
	eve.sendDraft(client.ToRoom(room.ID), client.Draft{
		Text:        "from Eve ![picture](" + chosen + ")",
		Attachments: []client.Attachment{{URI: chosen, ThumbnailURI: chosen, MediaType: "image/png", Name: "it.png"}},
	})
	ben.send(room, "from Ben")
	cat.send(room, "from Cat")

	s.mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "user", Value: "ann"})
		http.Redirect(w, r, "/page/#"+room.ID, http.StatusSeeOther)
	})
	tab := openURL(t, "ann", s.url+"/login", pageOptions{})
	pictureOf := func(text string) string { return `$(".avatar img", ` + tab.find(".row", text) + ` ?? document.head)` }
	tab.waitFor(`%s?.naturalWidth === 7`, pictureOf("from Ben"))
	tab.waitFor(`%s?.checkVisibility() === false`, pictureOf("from Cat"))
	tab.sees(".row", "from Eve")
	tab.expect(`$$("img").filter((e) => e.src.includes("chosen")).length`, "0")
}

// TestHostRoom_FirstVisit: a member is added before the first visit. An open
// page shows the name as soon as that member has read the room.
func TestHostRoom_FirstVisit(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"sam": "Sam", "ann": "Ann Lee"}))
	sam := s.newUserNamed("sam")
	room := s.newKeyRoom("Order 1", sam, testUser{name: "ann"})
	seq := sam.send(room, "Thank you")
	tab := sam.open(room.appTag())
	tab.sees("[part=header]", "Unnamed user")

	ann := s.newUserNamed("ann")
	waitUntil(t, "the cluster has the name", func() bool {
		return must.Get(ann.OwnAccount(t.Context())).DisplayName != ""
	})
	assert.NoError(t, ann.MarkRead(t.Context(), room.ID, seq))
	tab.sees("[part=header]", "Ann Lee")
}

// TestHostRoom_Described: an open page shows the picture and the topic that the
// application gives a room.
func TestHostRoom_Described(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("Order 1", ann, s.newUser("sam"))
	tab := ann.open(room.appTag())
	tab.sees("[part=header]", "Order 1")

	photo := s.serve("image/svg+xml", "", `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`)
	_, err := s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: room.Key, Topic: "A book", AvatarURI: photo})
	assert.NoError(t, err)
	tab.sees("[part=header]", "A book")
	tab.waitFor(`$("[part=header] .avatar img")?.naturalWidth === 7`)
	tab.waitFor(`$("[part~=room-entry] .avatar img")?.naturalWidth === 7`)
}

// TestHostRoom_SharedHistory: a room of two looks like a direct room, so it says
// that later members will read it, unless it hides its history.
func TestHostRoom_SharedHistory(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newKeyRoom("Order 1", ann, ben)

	tab := ann.open(room.tag())
	tab.sees(".beginning", "who are added")

	_, err := s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: room.Key, Rules: &client.Rules{HideHistory: true}})
	assert.NoError(t, err)
	tab.waitFor(`$(".beginning")?.textContent.includes("who are added") === false`)

	direct, err := ann.OpenDirect(t.Context(), ben.name)
	assert.NoError(t, err)
	tab = ann.open(testRoom{direct, s}.tag())
	tab.sees(".beginning", "")
	tab.misses(".beginning", "who are added")
}
