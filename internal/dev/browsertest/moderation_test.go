package browsertest

import (
	"slices"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

const muteNotice = "[part=mute-notice]"

// TestModeration_Moderator: a moderator mutes and bans, deletes recent messages,
// lifts what is in force, and slows the room down. A lost response changes none
// of that.
func TestModeration_Moderator(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	owner, ben, room := newPair(t)
	mia := room.site.newUser("mia")
	must.Get(mia.JoinRoom(ctx, room.Name))
	must.Do(owner.SetRole(ctx, room.ID, mia.name, client.RoleModerator))
	owner.send(room, "welcome")
	ben.send(room, "buy gold")
	inForce := func() (all []client.Restriction) {
		for r, err := range mia.Restrictions(ctx, room.ID) {
			all = append(all, must.Get(r, err))
		}
		return all
	}

	tab := mia.open(room.appTag(), lossyPage)
	tab.openMenu("buy gold", "Mute in room")
	tab.write("dialog [name=reason]", "<i>ads</i>")
	tab.setValue("dialog [name=maxAge]", "600")
	tab.checkPart("with the dialog for a mute", "chat-app")
	tab.screenshot("moderator-mute")
	tab.loseResponse("Restrict", func() { tab.click("dialog button", "Mute in room") })
	tab.misses("dialog", "")
	tab.click("button.title", "")
	tab.sees("chat-members li", "Reason: <i>ads</i>")
	tab.sees(".row.deleted", "")
	tab.hasOnce("welcome")
	mute := inForce()[0]
	assert.Equal(t, 10*time.Minute, mute.EndTime.Sub(mute.CreateTime))
	tab.screenshot("moderator-members")

	tab.openMenu("welcome", "Mute in room")
	tab.sees("dialog", "You can mute or ban only people with a lower role")
	tab.click("dialog button", "Close")

	tab.usePhone()
	tab.chooseForMember(ben, "Mute in room")
	tab.sees("dialog", "This replaces: Muted")
	tab.screenshot("moderator-mute-phone")
	tab.click("dialog button", "Cancel")
	tab.chooseForMember(ben, "Ban from room")
	tab.submit("Ban ", "duration", "86400", "reason", "again")

	tab.click("chat-details button", "Mutes and bans")
	tab.sees("chat-restrictions li", "Reason: again")
	tab.screenshot("moderator-list-phone")
	tab.loseResponse("Restrict", func() { tab.click("chat-restrictions button", "Unmute") })
	tab.misses("chat-restrictions li", "Muted")
	tab.click("chat-restrictions button", "Unban")
	tab.sees("chat-restrictions .empty", "No one is muted or banned")
	assert.Zero(t, inForce())

	tab.click("chat-panel [aria-label=Back]", "")
	tab.click("chat-details button", "Slow mode")
	tab.submit("Slow mode", "slowMode", "30")
	assert.Equal(t, 30*time.Second, must.Get(mia.Room(ctx, room.ID)).Rules.SlowMode)

	// In a room of the application, its rules decide.
	match := room.site.newKeyRoom("Match", mia)
	must.Get(room.site.node.Admin().SetRole(ctx, &adminpb.SetRoleRequest{RoomId: match.ID, User: mia.name, Role: 6}))
	tab.run(`$("chat-app").room = %q`, match.ID)
	tab.click("button.title", "Match")
	tab.sees("chat-details button", "Mutes and bans")
	tab.misses("chat-details button", "Slow mode")
	must.Get(room.site.node.Admin().ChangeRules(ctx, match.Key, func(r *client.Rules) { r.SetSlowMode = client.RoleModerator }))
	tab.click("chat-details button", "Slow mode")
	tab.submit("Slow mode", "slowMode", "10")
	assert.Equal(t, 10*time.Second, must.Get(mia.Room(ctx, match.ID)).Rules.SlowMode)
}

// TestModeration_Muted: a muted user sees why and for how long, is offered only
// what still works, and loses no text.
func TestModeration_Muted(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	ann, ben, room := newPair(t)
	root := ann.send(room, "be nice")
	must.Get(ann.React(ctx, room.ID, root, "👍"))
	ann.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "please"})
	ben.send(room, "no")

	tab := ben.open(room.appTag())
	tab.hasOnce("no")
	setOffline(t, tab, true)
	tab.say("one more thing")
	must.Get(ann.Mute(ctx, room.ID, ben.name, time.Hour, "<b>insults</b> {time}"))
	tab.reconnect()
	tab.sees(muteNotice, "You are muted in this room. Until ")
	tab.sees(muteNotice, "Reason: <b>insults</b> {time}")
	tab.sees(".row.failed", "one more thing")
	tab.sees(".row.failed", "while you are muted")
	tab.misses(".row.failed button", "Try again")
	tab.misses("textarea", "")
	tab.sees(".reactions [aria-disabled=true]", "👍")

	offers := func(message, want string) {
		t.Helper()
		tab.focus(".row", message)
		tab.sees(".row:focus .actions", "")
		tab.press("Enter")
		tab.sees(".menu", "")
		assert.Equal(t, want, eval[string](t, tab, `$$(".menu button").map((e) => e.textContent.split(" ")[0]).join()`))
		tab.press("Escape")
	}
	offers("be nice", "View,Copy,Save,Delete,Report…,Block")
	offers("no", "Copy,Save,Delete,Delete")

	tab.click(".replies", "")
	tab.sees(".thread "+muteNotice, "insults")
	tab.checkPart("with a mute", "chat-app")
	tab.screenshot("muted")
	tab.click(".thread .leave", "")
	tab.usePhone()
	tab.screenshot("muted-phone")

	tab.click(".row.failed button", "Edit")
	tab.hasTyped("one more thing")
	tab.screenshot("muted-draft-phone")
	must.Get(ann.Mute(ctx, room.ID, ben.name, time.Second, ""))
	tab.sees("textarea:enabled", "")
	tab.misses(muteNotice, "")
	tab.hasTyped("one more thing")

	must.Get(room.site.node.Admin().Mute(ctx, admin.Everywhere, ben.name, 0, "spam"))
	tab.sees(muteNotice, "You are muted in all conversations. Reason: spam")
	tab.click("button.title", "")
	tab.sees("chat-members li", ann.name)
	tab.misses("chat-members button", "Invite")
}

// TestModeration_ReportDeleted: in a room with a record, a member reports a
// message that its sender has deleted, also among several.
func TestModeration_ReportDeleted(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	ann, ben, room := newPair(t)
	operator := room.site.node.Admin()
	must.Get(operator.SetRecordKeeping(ctx, &adminpb.SetRecordKeepingRequest{RoomId: room.ID, KeepVersions: new(true)}))
	tab := ann.openRoom(room, pageOptions{phone: true})

	must.Do(ben.Delete(ctx, room.ID, ben.send(room, "first insult")))
	tab.longPress(".row.deleted", "This message was deleted")
	tab.click(".sheet button", "Report")
	tab.submit("Report message")
	tab.click("dialog button", "Close")

	must.Do(ben.Delete(ctx, room.ID, ben.send(room, "second insult")))
	tab.focus(".row.run", "2 messages")
	tab.press("Enter")
	tab.click(".menu button", "Report")
	tab.sees("dialog select", ben.name)
	tab.screenshot("report-deleted")
	tab.submit("Report message")
	tab.sees("dialog", "Report sent")

	var texts []string
	for _, r := range must.Get(operator.ListReports(ctx, &adminpb.ListReportsRequest{})).Reports {
		if r.Report.Message.RoomId == room.ID {
			texts = append(texts, r.Report.Message.Text)
		}
	}
	slices.Sort(texts)
	assert.Equal(t, []string{"first insult", "second insult"}, texts)
}
