package browsertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// staleTest has the page of ann, who owns a private room that ben has joined.
type staleTest struct {
	person
	ann, ben, cleo testUser
	room           testRoom
}

// enterNewRoom shows the details of a new room.
func (s *staleTest) enterNewRoom() {
	ctx := s.t.Context()
	name := "room-" + randomName()
	s.room = testRoom{site: s.ann.site, Room: must.Get(s.ann.CreatePrivateRoom(ctx, name, s.ben.name))}
	must.Get(s.ben.AcceptInvitation(ctx, s.room.ID))
	s.run(`$("chat-app").room = %q`, s.room.ID)
	s.click("button.title", name)
	s.sees("chat-members li", s.ben.name)
}

// describeRoom returns everything that an action could change.
func (s *staleTest) describeRoom() string {
	ctx := s.t.Context()
	room := must.Get(s.ann.Room(ctx, s.room.ID))
	text := fmt.Sprint(room.Rules, room.Members)
	for role := client.RoleBanned; role <= client.RoleOwner; role++ {
		for m, err := range s.ann.MembersWithRole(ctx, s.room.ID, role) {
			text += fmt.Sprint(" ", m.Name, ":", role, err)
		}
	}
	return text
}

// openMenuOf opens the menu of a user, once the list shows a role.
func (s *staleTest) openMenuOf(u testUser, role string) {
	s.waitFor(`%s?.textContent.includes(%q)`, s.find("chat-members li", u.name), role)
	s.click("chat-members button", "Actions for "+u.name)
	s.sees(".menu", "")
}

// TestStale_Actions: each action meets a state that somebody else has changed
// since the user has looked. Nothing happens, and the page says why.
func TestStale_Actions(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	site := sharedSite(t)
	ann, ben, cleo := site.newUser("ann"), site.newUser("ben"), site.newUser("cleo")
	s := &staleTest{person: ann.open(appTag), ann: ann, ben: ben, cleo: cleo}

	setRole := func(u testUser, role client.Role) func() {
		return func() { must.Do(ann.SetRole(ctx, s.room.ID, u.name, role)) }
	}
	leave := func() { must.Do(ben.LeaveRoom(ctx, s.room.ID)) }
	benInvites := func() { must.Do(ben.Invite(ctx, s.room.ID, cleo.name)) }
	menuOfBen := func() { s.openMenuOf(ben, "") }
	askAboutBen := func(item string) func() {
		return func() { s.chooseForMember(ben, item); s.sees("dialog", ben.name) }
	}
	ask := func(item, text string) func() {
		return func() { s.click("chat-details button", item); s.sees("dialog", text) }
	}
	askForRule := func(rule, value string) func() {
		return func() { ask("Room settings", "Slow mode")(); s.setValue("dialog [name="+rule+"]", value) }
	}
	const otherRole = "has changed in the meantime"

	for _, tt := range []struct {
		look, meanwhile func()
		button, says    string
	}{
		{
			look:      func() { setRole(cleo, client.RoleInvited)(); s.openMenuOf(cleo, "Invited") },
			meanwhile: func() { must.Get(cleo.AcceptInvitation(ctx, s.room.ID)) },
			button:    "Revoke invitation",
			says:      otherRole,
		},
		{menuOfBen, setRole(ben, client.RoleReader), "Make moderator", otherRole},
		{menuOfBen, setRole(ben, client.RoleModerator), "Make read-only", otherRole},
		{menuOfBen, setRole(ben, client.RoleModerator), "Remove from room", otherRole},
		{menuOfBen, benInvites, "Remove from room", "cancels the invitations for " + cleo.name},
		{menuOfBen, leave, "Mute in room", otherRole},
		{
			look:      func() { setRole(ben, client.RoleBanned)(); s.openMenuOf(ben, "Banned") },
			meanwhile: func() { must.Do(ann.Unban(ctx, s.room.ID, ben.name)); setRole(ben, client.RoleInvited)() },
			button:    "Unban",
			says:      otherRole,
		},
		{askAboutBen("Ban from room"), setRole(ben, client.RoleModerator), "Ban from room", otherRole},
		{askAboutBen("Ban from room"), benInvites, "Ban from room", "cancels the invitations for " + cleo.name},
		{askAboutBen("Transfer ownership"), setRole(ben, client.RoleReader), "Transfer ownership", otherRole},
		{ask("Leave room", ben.name+" will become the owner"), leave, "Leave", "so the room will be deleted"},
		{ask("Leave room", ben.name), setRole(ben, client.RoleReader), "Leave", "The room will have no owner"},
		{ask("Leave room", ben.name), setRole(cleo, client.RoleInvited), "Leave", "invitations for " + cleo.name},
		{askForRule("invite", "7"), benInvites, "Save", "cancels the invitations for " + cleo.name},
		{askForRule("retention", "86400"), func() { s.room.importOldMessage(ben) }, "Save", "older than 1 day"},
		{
			look: ask("Delete room", "All its messages"),
			meanwhile: func() {
				must.Get(site.node.Admin().SetRecordKeeping(ctx,
					&adminpb.SetRecordKeepingRequest{RoomId: s.room.ID, KeepVersions: new(true)}))
			},
			button: "Delete room",
			says:   "record",
		},
	} {
		s.enterNewRoom()
		tt.look()
		tt.meanwhile()
		before := s.describeRoom()

		s.click(":is(.menu, dialog) button", tt.button)
		s.sees("dialog", tt.says)
		s.screenshot("stale-" + tt.button)
		assert.Equal(t, before, s.describeRoom(), tt.button)
		s.press("Escape")
		s.misses("dialog", "")
	}

	// The user joins on another device, and is then the last member.
	s.room = testRoom{site: site, Room: must.Get(ben.CreatePrivateRoom(ctx, "plans", ann.name))}
	s.sees(".invitation", "plans")
	setOffline(t, s, true)
	must.Get(ann.AcceptInvitation(ctx, s.room.ID))
	leave()
	s.click(".invitation button", "Decline")
	s.reconnect()
	s.sees("dialog", "plans: You have already joined this room")
	assert.Equal(t, client.RoleOwner, must.Get(ann.Room(ctx, s.room.ID)).Role)
}

// importOldMessage adds a message of last week to a room without messages.
func (r testRoom) importOldMessage(sender testUser) {
	r.site.t.Helper()
	created := timestamppb.New(time.Now().AddDate(0, 0, -7))
	r.importMessages(&adminpb.ImportedMessage{Id: "old", Sender: sender.name, Text: "old news", CreateTime: created})
}

// TestStale_OldNode: the everyday actions work with a node that has no previews
// and no restrictions, and their dialogs name the worst case.
func TestStale_OldNode(t *testing.T) {
	pages.enter(t)
	site := sharedSite(t)
	ann, ben := site.newUser("ann"), site.newUser("ben")
	oldNode := pageOptions{config: `{
	  fetch: (url, options) => fetch(String(url).replace(/(PreviewChange|Restrict|ListRestrictions)$/, "Unknown"), options),
	}`}
	s := &staleTest{person: ann.open(appTag, oldNode), ann: ann, ben: ben}
	s.enterNewRoom()

	s.chooseForMember(ben, "Make moderator")
	s.sees("chat-members li", "Moderator")
	s.chooseForMember(ben, "Ban from room")
	s.submit("Ban ")
	s.sees("chat-members li", "Banned")

	s.click("chat-details button", "Room settings")
	s.submit("Room settings", "retention", "86400")
	s.submit("Delete old messages?")
	s.sees("chat-details header", "deleted after 1 day")

	s.click("chat-details button", "Leave room")
	s.sees("dialog", "can be deleted with its messages")
	s.submit("Leave ")
	_, err := ann.Room(t.Context(), s.room.ID)
	assert.IsError(t, err, client.ErrNoSuchRoom)
}
