package browsertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// TestReach_Rooms: a user with many rooms finds an old favorite, an old room and
// an archived room, and invites by the name that the page shows.
func TestReach_Rooms(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := sharedSite(t)
	ann, ben := s.newUser("ann"), s.newUser("ben")
	favorite := s.newKeyRoom("Old favorite", ann)
	must.Do(ann.UpdateNotificationSettings(ctx, favorite.ID, client.NotificationSettings{Favorite: true}))
	s.newKeyRoom("Old notes", ann)
	s.newKeyRoom("Project 20", ann)
	ben.send(s.newKeyRoom("Old question", ann, ben), "anybody?")
	must.Do(ann.Archive(ctx, must.Get(ann.CreatePrivateRoom(ctx, "summer-party")).ID))
	for i := range 260 {
		room := admin.Room{Key: fmt.Sprint(ann.name, i), DisplayName: fmt.Sprint("Project ", 100+i), Members: []string{ann.name}}
		must.Get(s.node.Admin().EnsureRoom(ctx, room))
	}

	tab := ann.open(`<chat-app></chat-app>`)
	tab.sees("chat-rooms .entry", "Old favorite")
	tab.sees("chat-rooms .entry.unread", "Old question")
	tab.misses("chat-rooms .entry", "Old notes")
	tab.click("chat-rooms .more", "Show more rooms")
	tab.sees("chat-rooms .entry", "Old notes")

	tab.write("chat-rooms input", "project 20")
	tab.waitFor(`$$("chat-finder .result").length > 10 && $("chat-finder .result .label").textContent === "Project 20"`)

	tab.write("chat-rooms input", "#summer-party")
	tab.sees("chat-finder .result", "Archived")
	tab.misses("chat-finder button", "Create room")
	tab.screenshot("reach-archived")
	tab.click("chat-finder .result", "summer-party")
	tab.click("button.title", "summer-party")
	tab.click("chat-members button", "Invite")
	tab.write("chat-invitees input", "@"+ben.name)
	tab.sees("chat-invitees button", "Invite "+ben.name)
}

// TestReach_ReportBlocked: a user reports somebody whose messages a block hides.
func TestReach_ReportBlocked(t *testing.T) {
	pages.enter(t)
	s := startSite(t)
	ann, ben := s.newUser("ann"), s.newUser("ben")
	room := s.newRoom(ann, ben)
	ben.send(room, "an insult")
	awaitNextTimestamp()
	ann.send(s.newRoom(ann), "a room without him")
	must.Do(ann.Block(t.Context(), ben.name))

	tab := ann.openPage("", pageOptions{phone: true})
	tab.chooseInAccount("Blocked users")
	tab.sees("chat-blocked button", "Report "+ben.name)
	tab.screenshot("reach-blocked")
	tab.click("chat-blocked button", "Report "+ben.name)
	tab.submit("Report message", "reason", "rude")
	tab.sees("dialog", "Report sent")

	reports := must.Get(s.node.Admin().ListReports(t.Context(), &adminpb.ListReportsRequest{})).Reports
	assert.Equal(t, 1, len(reports))
	assert.Equal(t, "an insult", reports[0].Report.Message.Text)
}

// TestReach_Reports: an operator who is in no room sees names, resolves the
// reports about one message together, and goes on from there.
func TestReach_Reports(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t, hostUsers(map[string]string{"d1": "Amina Shah", "p0": "Pat Lee", "p1": "Kim Ito"}))
	olga, doctor := s.newOperator(), s.newUserNamed("d1")
	var patients []testUser
	for i := range 5 {
		patients = append(patients, s.newUserNamed(fmt.Sprint("p", i)))
	}
	room := s.newRoom(doctor, patients...)
	first := doctor.send(room, "first insult")
	for _, p := range patients {
		must.Do(p.Report(ctx, room.ID, first, "rude, says "+p.name))
	}
	must.Do(patients[0].Report(ctx, room.ID, doctor.send(room, "second insult"), ""))

	tab := olga.open(`<chat-admin></chat-admin>`, pageOptions{css: `chat-admin { flex: 1 }`})
	tab.sees(".reported", "Amina Shah @d1")
	tab.sees(".report h3", "Pat Lee @p0, Kim Ito @p1, and 3 others reported")
	tab.expect(`$$(".report").length`, "2")
	tab.screenshot("reach-reports")
	tab.usePhone()
	tab.screenshot("reach-reports-phone")

	tab.click(".report button", "Resolve")
	tab.sees("dialog", "all 5 open reports")
	tab.submit("Resolve report")
	tab.waitFor(`$$(".report").length === 1 && $focused() === $find(".report", "second insult")`)
	assert.Equal(t, 1, len(must.Get(s.node.Admin().ListReports(ctx, &adminpb.ListReportsRequest{})).Reports))

	s.newRoom(doctor)
	tab.click(".report button", "Find room")
	tab.sees(".list li:only-child", room.Name)
	tab.write("input.filter", "#"+room.Name)
	tab.click(".list li:only-child button", "6 members")
	tab.click("button", "Add member")
	tab.submit("Add member", "user", "@"+olga.name)
	tab.waitFor(`$$(".list .name").some((e) => e.textContent === %q)`, olga.name)
}

// TestReach_Accounts: an operator sees what an account stores, changes its
// quota, and releases a name.
func TestReach_Accounts(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t)
	olga, ann, gone := s.newOperator(), s.newUser("ann"), s.newUser("gone")
	ann.attach(s.newRoom(ann), ann.upload("a.txt", "text/plain", make([]byte, 50_000)))
	must.Get(s.node.Admin().DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: gone.name}))

	tab := olga.openPage("admin/#accounts")
	tab.sees(".list li", olga.name)
	tab.setValue("select.filter", "size")
	tab.sees(".list li:first-child", "files: 50 kB")
	tab.misses(".list li", olga.name)
	tab.screenshot("reach-accounts")
	tab.write("input.filter", "@"+ann.name)
	tab.sees(".list li:only-child", ann.name)

	tab.usePhone()
	tab.choose("[title='Actions for "+ann.name+"']", "Change file quota")
	tab.submit("Change file quota", "unit", fmt.Sprint(1<<30), "amount", "20")
	tab.sees(".list li", "files: 50 kB of 20 GiB")
	tab.screenshot("reach-accounts-phone")
	tab.choose("[title='Actions for "+ann.name+"']", "Change file quota")
	tab.submit("Change file quota", "unit", "-1")
	tab.misses(".list li", "20 GiB")

	tab.click("button", "Release name")
	tab.submit("Release name", "name", "@"+gone.name)
	tab.sees("dialog", "is available again")
	s.newUserNamed(gone.name)
}

// failingBucket cannot be read while fails is set.
type failingBucket struct {
	bucket.Bucket
	fails atomic.Bool
}

func (b *failingBucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if b.fails.Load() {
		return nil, errors.New("the bucket is down")
	}
	return b.Bucket.Open(ctx, key)
}

// TestReach_Demo: a small window has the result of the demo, and its commands.
func TestReach_Demo(t *testing.T) {
	faults.enter(t)
	waitForLeader(t)
	tab := openURL(t, "visitor", demoURL(t)+"/", pageOptions{})
	tab.setSize(1280, 720)
	tab.sees("#add:enabled", "")
	tab.screenshot("reach-demo")
	tab.usePhone()
	tab.sees("#counts", "0 lost, 0 duplicated")
	tab.click("#pause", "")
	tab.sees("#news", "was paused")
	tab.screenshot("reach-demo-phone")
	waitForLeader(t)
}

// TestReach_FailedDownload: the page says why it cannot save a file.
func TestReach_FailedDownload(t *testing.T) {
	pages.enter(t)
	var files *failingBucket
	s := startSite(t, func(o *chat.Options) {
		files = &failingBucket{Bucket: o.Bucket}
		o.Bucket = files
	})
	ann := s.newUser("ann")
	room := s.newRoom(ann)
	ann.attach(room, ann.upload("plan.txt", "text/plain", []byte("plan")))

	tab := ann.openRoom(room)
	files.fails.Store(true)
	tab.click("[part=file]", "plan")
	tab.sees("dialog", "Files are not available at the moment")
}
