package exporter_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// describeRecord returns the messages of a room or thread with their versions,
// their threads, and the content of their files.
func describeRecord(t *testing.T, app *admin.Client, room string) (lines []string) {
	read := func(attachments []client.Attachment) (content []string) {
		for _, a := range attachments {
			var file strings.Builder
			must.Do(app.Download(t.Context(), a.URI, &file))
			content = append(content, a.Name, file.String())
		}
		return content
	}

	for _, m := range collect(app.History(t.Context(), client.ToRoom(room), client.Query{OldestFirst: true})) {
		lines = append(lines, fmt.Sprintln(m.Sender, m.Text, m.DeleteTime, m.ReplyTo, read(m.Attachments)))
		for _, v := range must.Get(app.Versions(t.Context(), room, m.Seq)) {
			files := read(v.Attachments)
			v.Attachments = nil
			lines = append(lines, fmt.Sprintf("%+v %q", v, files))
		}
		if m.ThreadID != "" {
			lines = append(lines, describeRecord(t, app, m.ThreadID)...)
		}
	}
	return lines
}

// TestMove_Versions moves a room on hold whose messages are older than its
// retention.
func TestMove_Versions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		ann := s.Client("ann")
		room := s.room.ID
		must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "acme:order", Rules: &client.Rules{Retention: time.Hour}}))
		must.Get(s.app.SetRecordKeeping(ctx, &adminpb.SetRecordKeepingRequest{RoomId: room, LegalHold: new(true)}))

		// Two versions and the message share one file, and another file is replaced.
		shared := s.attach("shared file")
		files := collect(ann.History(ctx, client.ToRoom(room), client.Query{}))[0].Attachments
		for _, text := range []string{"second", "third"} {
			time.Sleep(time.Second)
			must.Do(s.app.Edit(ctx, room, shared.Seq, client.Draft{Text: text, Attachments: files, Mentions: []string{"sam"}}))
		}
		replaced := s.attach("replaced file")
		must.Get(ann.Edit(ctx, room, replaced.Seq, client.Draft{Text: "no file"}))

		// A moderator who has left deletes a quote, a root and a reply.
		quote := must.Get(ann.Send(ctx, client.ToRoom(room), client.Draft{Text: "yes", ReplyTo: shared.Seq}))
		reply := s.post("sam", client.ToThread(room, replaced.Seq), "reply")
		must.Do(s.app.EnsureUser(ctx, admin.User{ID: "mod"}))
		moderator := &adminpb.SetRoleRequest{RoomId: room, User: "mod", Role: chatpb.MemberRole_MEMBER_ROLE_MODERATOR}
		must.Get(s.app.SetRole(ctx, moderator))
		time.Sleep(time.Second)
		must.Do(s.Client("mod").Delete(ctx, room, quote.Seq, replaced.Seq))
		must.Do(s.Client("mod").Delete(ctx, reply.RoomID, reply.Seq))
		must.Do(s.app.RemoveMembers(ctx, room, "mod"))

		// The escapes of this data make the longest line.
		large := must.Get(s.app.Post(ctx, client.ToRoom(room), client.Draft{Text: "large"}))
		var err error
		for i := 0; err == nil; i++ {
			err = s.app.Edit(ctx, room, large.Seq, client.Draft{Text: fmt.Sprint(i), Data: strings.Repeat("\x01", 4096)})
		}
		assert.IsError(t, err, client.ErrLimit)

		time.Sleep(2 * time.Hour)
		want := describeRecord(t, s.app, room)
		name, _ := s.export(exporter.Options{KeyPrefix: "acme:"})
		target := newCluster(t, 1)
		assert.Equal(t, 2, importFile(t, target, name).Files)
		assert.Zero(t, importFile(t, target, name).Added)

		time.Sleep(5 * time.Minute)
		app := target.Nodes[0].Admin()
		moved := must.Get(app.RoomByKey(ctx, "acme:order"))
		assert.True(t, moved.KeepsVersions && moved.LegalHold)
		assert.Equal(t, want, describeRecord(t, app, moved.ID))
		assert.Contains(t, fmt.Sprint(want), "replaced file")
		assert.Contains(t, fmt.Sprint(want), "Editor:mod")
	})
}
