package browsertest

import (
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// newOperator returns a user who may use the page for operators.
func (s testSite) newOperator() testUser {
	olga := s.newUser("olga")
	must.Get(s.node.Admin().UpdateAccount(s.t.Context(), &adminpb.UpdateAccountRequest{User: olga.name, Operator: new(true)}))
	return olga
}

// TestEffects_StaleForms: a page saves what its user has chosen, and nothing
// else, whatever others have changed meanwhile.
func TestEffects_StaleForms(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t)
	olga := s.newOperator()
	room := s.newRoom(olga)

	// Another device changes the room between the page's read and its write.
	page := olga.open(room.appTag(), pageOptions{config: `{ async fetch(url, options) {
	  if (/Update(Room|NotificationSettings)$/.test(url)) await new Promise((resolve) => (globalThis.proceed = resolve));
	  return fetch(url, options);
	} }`})
	overtake := func(change func()) {
		t.Helper()
		page.waitFor(`globalThis.proceed`)
		change()
		page.run(`proceed(); proceed = undefined`)
	}

	page.click("button.title", "")
	page.run(`globalThis.saved = ui.session.mirror.updateSettings(%q, { level: 2 })`, room.ID)
	overtake(func() {
		must.Get(olga.ChangeNotificationSettings(ctx, room.ID, func(s *client.NotificationSettings) { s.Favorite = true }))
	})
	page.run(`await saved`)

	page.click("chat-details button", "Room settings")
	page.sees("dialog h2", "Room settings")
	page.setValue("dialog [name=slowMode]", "60")
	page.click("dialog button", "Save")
	overtake(func() { must.Get(olga.ChangeRules(ctx, room.ID, func(r *client.Rules) { r.HideHistory = true })) })
	page.misses("dialog", "")

	got := must.Get(olga.Room(ctx, room.ID))
	assert.Equal(t, client.NotificationSettings{Level: client.NotifyMentions, Favorite: true}, got.Notifications)
	assert.Equal(t, client.Rules{SlowMode: time.Minute, HideHistory: true}, got.Rules)

	setClosed := func(closed bool) {
		must.Get(s.node.Admin().UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{RegistrationClosed: &closed}))
	}
	setClosed(true)
	page = olga.openPage("admin/#settings")
	page.sees(".value", "Closed")
	setClosed(false)
	page.click("[aria-label='Change: Sign-up']", "")
	page.submit("Sign-up", "choice", "1")
	assert.True(t, must.Get(s.node.Admin().GetSettings(ctx, &adminpb.GetSettingsRequest{})).Settings.RegistrationClosed)
}

// TestEffects_Losses: the dialogs say what will really be lost.
func TestEffects_Losses(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t)
	ann, ben := s.newUser("ann"), s.newUser("ben")
	must.Get(s.node.Admin().UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{Retention: durationpb.New(48 * time.Hour)}))
	room := testRoom{site: s, Room: must.Get(ann.CreatePrivateRoom(ctx, "secret", ben.name))}
	must.Get(ben.AcceptInvitation(ctx, room.ID))
	must.Do(ann.Report(ctx, room.ID, ben.send(room, "an insult"), "rude"))
	must.Do(ann.SetRole(ctx, room.ID, ben.name, client.RoleReader))

	page := ann.open(room.appTag(), pageOptions{phone: true})
	page.click("button.title", "")
	page.sees("chat-details header", "Messages are deleted after 2 days")
	page.click("chat-details button", "Room settings")
	page.sees("dialog", "after 2 days at the latest")
	page.expect(`[...$("dialog [name=retention]").options].map((o) => o.text)`, "Default (2 days),1 day")
	page.screenshot("effects-retention")
	page.click("dialog button", "Cancel")

	// The other member goes while the dialog is open.
	page.click("chat-details button", "Leave room")
	page.sees("dialog", "The room will have no owner")
	must.Do(ann.Ban(ctx, room.ID, ben.name))
	page.click("dialog button", "Leave")
	page.sees("dialog", "You are the last member, so the room will be deleted")
	page.screenshot("effects-leave")
}
