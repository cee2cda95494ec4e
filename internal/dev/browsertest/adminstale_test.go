package browsertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// adminScene has a private room that ann owns, and to which she has invited ben.
type adminScene struct {
	testRoom
	t        *testing.T
	app      *admin.Client
	ann, ben testUser
}

func newAdminScene(t *testing.T, s testSite) adminScene {
	ann, ben := s.newUser("ann"), s.newUser("ben")
	room := must.Get(ann.CreatePrivateRoom(t.Context(), "room-"+randomName(), ben.name))
	return adminScene{testRoom{room, s}, t, s.node.Admin(), ann, ben}
}

func (s adminScene) join()  { must.Get(s.ben.AcceptInvitation(s.t.Context(), s.ID)) }
func (s adminScene) leave() { must.Do(s.ann.LeaveRoom(s.t.Context(), s.ID)) }
func (s adminScene) ban()   { must.Do(s.ann.Ban(s.t.Context(), s.ID, s.ben.name)) }
func (s adminScene) unban() { must.Do(s.ann.Unban(s.t.Context(), s.ID, s.ben.name)) }
func (s adminScene) mute()  { must.Get(s.app.Mute(s.t.Context(), s.ID, s.ben.name, 0, "spam")) }
func (s adminScene) write() { s.ben.send(s.testRoom, "an insult by "+s.ben.name) }
func (s adminScene) flag()  { must.Do(s.ann.Report(s.t.Context(), s.ID, 1, "rude")) }
func (s adminScene) keep()  { s.setHold(false) }
func (s adminScene) hold()  { s.setHold(true) }

func (s adminScene) setHold(isHeld bool) {
	must.Get(s.app.SetRecordKeeping(s.t.Context(), &adminpb.SetRecordKeepingRequest{RoomId: s.ID, KeepVersions: new(true), LegalHold: &isHeld}))
}

// expire gives the room a message that is older than its retention.
func (s adminScene) expire() {
	must.Get(s.ann.ChangeRules(s.t.Context(), s.ID, func(r *client.Rules) { r.Retention = 24 * time.Hour }))
	s.hold()
	sent := timestamppb.New(time.Now().Add(-48 * time.Hour))
	s.importMessages(&adminpb.ImportedMessage{Id: "old", Sender: s.ann.name, Text: "old", CreateTime: sent})
}

func (s adminScene) resolve() {
	for _, r := range must.Get(s.app.ListReports(s.t.Context(), &adminpb.ListReportsRequest{})).Reports {
		must.Get(s.app.ResolveReport(s.t.Context(), &adminpb.ResolveReportRequest{ReportId: r.Report.Id, Resolution: "warned"}))
	}
}

// state returns all that the actions of the page could change.
func (s adminScene) state() (all []proto.Message) {
	ctx := s.t.Context()
	for _, user := range []string{s.ann.name, s.ben.name} {
		all = append(all, must.Get(s.app.ListRooms(ctx, &adminpb.ListRoomsRequest{User: user})),
			must.Get(s.app.ListRestrictions(ctx, &adminpb.ListRestrictionsRequest{User: user})))
	}
	return append(all, must.Get(s.app.ListReports(ctx, &adminpb.ListReportsRequest{Resolved: true})))
}

// show opens a list of the page, and returns the name of its row for the scene.
func (s adminScene) show(page person, list string) (row string) {
	open := func(section, selection string) {
		page.run(`$("chat-admin-view").open(%q, %s); await $("chat-admin").updateComplete; await $("chat-admin-view").updateComplete`,
			section, selection)
	}

	row = s.ben.name
	switch list {
	case "reports":
		open(list, "{}")
	case "accounts":
		open(list, fmt.Sprintf("{ pattern: %q }", row))
	case "rooms":
		row = s.Name
		open(list, fmt.Sprintf("{ pattern: %q }", s.ID))
	default:
		open("rooms", fmt.Sprintf("{ room: { id: %q, name: %q } }", s.ID, s.Name))
		page.setValue("select.filter", map[string]string{"members": "0", "invited": "3", "restricted": "1"}[list])
	}
	page.sees(".list li", row)
	page.waitFor(`!$(".loader > .waiting")`)
	return row
}

// TestAdmin_ChangedElsewhere: each action meets a state that somebody else has
// changed. Nothing happens, the page says why, and keeps what was typed.
func TestAdmin_ChangedElsewhere(t *testing.T) {
	pages.enter(t)
	site := startSite(t)
	page := site.newOperator().open(`<chat-admin></chat-admin>`, pageOptions{css: `chat-admin { flex: 1 }`})
	page.sees(".notice", "No reports")

	type A = adminScene
	type steps = []func(A)
	unmute := func(s A) { must.Do(s.app.Unmute(t.Context(), s.ID, s.ben.name)) }
	for _, tt := range []struct {
		setup        steps
		list, action string
		early, late  steps // before the dialog opens, and while it is open
		field, typed string
		want         string
	}{
		{nil, "invited", "Revoke invitation", steps{A.join, A.leave}, nil, "", "", "is now “Owner”"},
		{nil, "invited", "Revoke invitation", nil, steps{A.join}, "", "", "is now “Member”"},
		{steps{A.join}, "members", "Change role", nil, steps{A.ban}, "role", "6", "is now “Banned”"},
		{steps{A.join}, "members", "Remove from room", nil, steps{A.leave}, "", "", "is now “Owner”"},
		{steps{A.join}, "members", "Ban", nil, steps{A.leave}, "reason", "spam", "is now “Owner”"},
		{steps{A.join}, "members", "Mute", nil, steps{A.mute}, "reason", "ads", "replaces a mute that lasts until it is lifted"},
		{steps{A.join, A.mute}, "restricted", "Unmute", nil, steps{unmute}, "", "", "already ended"},
		{steps{A.ban}, "restricted", "Unban", nil, steps{A.unban}, "", "", "already ended"},
		{steps{A.hold}, "rooms", "Keep a record", steps{A.keep}, nil, "", "", "is not on hold"},
		{nil, "rooms", "Keep a record", nil, steps{A.hold}, "keepVersions", "", "on a legal hold"},
		{steps{A.expire}, "rooms", "Keep a record", nil, steps{}, "legalHold", "", "older than 1 day will be deleted"},
		{nil, "rooms", "Delete room", nil, steps{A.keep}, "", "", "has a record"},
		{nil, "rooms", "Delete room", nil, steps{A.hold}, "", "", "first end the hold"},
		{steps{A.join, A.write}, "accounts", "Delete account", nil, steps{A.hold}, "erase", "", "Deactivate the account instead"},
		{steps{A.join}, "accounts", "Delete account", nil, steps{A.leave}, "", "", "is the last member of"},
		{steps{A.join, A.write, A.flag}, "reports", "Resolve", nil, steps{A.resolve}, "resolution", "my note", "warned"},
	} {
		s := newAdminScene(t, site)
		do := func(changes steps) {
			for _, change := range changes {
				change(s)
			}
		}

		do(tt.setup)
		row := s.show(page, tt.list)
		do(tt.early)
		before := s.state()
		if tt.list == "reports" {
			page.click(".report button", tt.action)
		} else {
			page.choose("[title='Actions for "+row+"']", tt.action)
		}
		page.sees("dialog h2", tt.action)

		field := "dialog [name=" + tt.field + "]"
		if tt.typed != "" {
			page.setValue(field, tt.typed)
		} else if tt.field != "" {
			page.click(field, "")
		}
		if tt.late != nil {
			do(tt.late)
			before = s.state()
			page.click("dialog :is(.primary, .danger)", "")
		}

		page.sees("dialog", tt.want)
		if tt.typed != "" {
			page.expect(fmt.Sprintf("$(%q).value", field), tt.typed)
		}
		assert.Equal(t, fmt.Sprint(before), fmt.Sprint(s.state()), tt.action)
		page.press("Escape")
		page.misses("dialog", "")
	}
	page.sees(".notice", "No reports") // the list shows the current state, too

	// A consequence that is new needs a second confirmation, and then takes effect.
	s := newAdminScene(t, site)
	s.join()
	s.show(page, "members")
	page.choose("[title='Actions for "+s.ann.name+"']", "Remove from room")
	page.sees("dialog", "becomes the owner")
	s.ban()
	page.click("dialog .danger", "")
	page.sees("dialog", "the room will be deleted")
	page.click("dialog button", "Cancel")
	page.click("button", "Add member")
	page.setValue("dialog [name=user]", s.ben.name)
	page.click("dialog .primary", "")
	page.sees("dialog", "lifts the ban")
	page.submit("Add member")
	page.sees(".list li", s.ben.name)

	// A node of the last release lacks the previews and the restrictions.
	page.run(`const request = fetch;
	  globalThis.fetch = (url, o) => request(url.replace(/\/(PreviewChange|ListRestrictions|Restrict)$/, "/Missing"), o)`)
	old := adminTest{t: t, page: page}
	old.act(s.ben.name, "Change role", "role", "6")
	page.sees(".list li", "Moderator")
	page.choose("[title='Actions for "+s.ben.name+"']", "Mute")
	page.click("dialog .primary", "")
	page.sees("dialog .error", "Complete the upgrade")
	page.click("dialog button", "Cancel")
	old.act(s.ben.name, "Ban")
	old.act(s.show(page, "restricted"), "Unban")
	page.sees(".notice", "No mutes or bans")
	old.act(s.show(page, "rooms"), "Delete room")
	page.sees(".notice", "No rooms")
}

// TestAdmin_Moderation: an operator reads the evidence of a report, mutes its
// sender, and lifts the mute.
func TestAdmin_Moderation(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t)
	app := s.node.Admin()
	ann, eve := s.newUserNamed("ann"), s.newUserNamed("eve")
	match := testRoom{site: s, Room: must.Get(app.EnsureRoom(ctx, admin.Room{
		Key:          "match:7",
		Members:      []string{"ann", "eve"},
		KeepVersions: true,
		DeleteAfter:  48 * time.Hour,
	}))}
	lobby := testRoom{site: s, Room: must.Get(ann.CreateRoom(ctx, "lobby"))}
	ann.send(lobby, "a secret")
	ann.sendDraft(client.ToUser("eve"), client.Draft{Text: "hello"})
	seq := eve.send(match, "an insult")
	must.Get(eve.Edit(ctx, match.ID, seq, client.Draft{Text: "a compliment"}))
	must.Do(ann.Report(ctx, match.ID, seq, "rude"))

	page := s.newOperator().openPage("admin/")
	a := adminTest{t: t, page: page}
	look := func(name string) {
		page.screenshot("admin-" + name)
		page.usePhone()
		page.expect(`$(".frame").scrollWidth <= 390`, "true")
		page.screenshot("admin-" + name + "-phone")
		page.setSize(1100, 800)
	}
	page.sees(".versions", "an insult")
	look("evidence")

	const reason = "<b>No</b> insults"
	page.click(".report button", "Mute")
	page.sees("dialog h2", "Mute: eve")
	page.checkAccessible("mute")
	look("mute")
	page.submit("Mute", "duration", "600", "reason", reason, "maxAge", "3600")
	page.sees(".report .tag", "This message was deleted")
	_, err := eve.Send(ctx, client.ToRoom(match.ID), client.Draft{Text: "again"})
	mute, _ := client.RestrictionOf(err)
	assert.Equal(t, reason, mute.Reason)
	assert.Equal(t, 10*time.Minute, time.Until(mute.EndTime).Round(5*time.Minute))

	page.click(".report button", "Find room")
	page.click(".list button", "2 members")
	page.sees(".list li", "evemuted")

	page.click("nav button", "Accounts")
	a.act("eve", "Deactivate account", "duration", "86400")
	page.sees(".list li", "until")
	page.click("button", "Mutes and bans")
	page.sees(".list li", reason)
	look("restrictions")
	a.act("eve", "Reactivate account")
	page.misses(".tag", "deactivated")
	a.act("eve", "Unmute")
	page.sees(".notice", "No mutes or bans")

	page.click("nav button", "Rooms")
	page.write("input.filter", "eve")
	page.sees(".list li:only-child", "ann, eve")
	page.write("input.filter", "*")
	page.setValue("select.filter", "record")
	page.sees(".list li:only-child", "deleted 2 days after its last message")
	look("records")
	page.click("button", "Delete message by ID")
	page.submit("Delete message by ID", "id", "#Lobby:1")
	page.click("dialog button", "Close")
	assert.NotZero(t, must.Get(ann.Messages(client.WithConsistency(ctx, client.Linearizable), lobby.ID, 1))[0].DeleteTime)

	must.Get(app.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: match.ID}))
	page.click("nav button", "Reports")
	page.sees(".report", "The room was deleted")
	page.sees(".report h3", "match:7")
	page.click(".report button", "Resolve")
	page.sees("dialog", "cannot be opened again")
	page.misses("dialog", "erases its copies")
}
