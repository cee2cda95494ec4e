package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestRecord: two concurrent edits keep both versions, which outlast a failover
// and a restore. Members learn of the record, but reach nothing in it.
func TestRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 3, withBackend(nil)...)
		backend := newBackend(t, c, hostKey, c.Nodes...)
		room := must.Get(backend.EnsureRoom(ctx, admin.Room{Key: "visit:1", Members: []string{"doc", "ann"}, KeepVersions: true}))
		doc := c.Client("doc")

		file := must.Get(doc.Upload(ctx, strings.NewReader("prescription"), client.UploadOptions{Name: "rx.txt"}))
		sent := must.Get(doc.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "fifty", Attachments: []client.Attachment{file}}))
		var edits sync.WaitGroup
		for i, text := range []string{"five", "six"} {
			device := c.Client("doc", c.Nodes[i])
			edits.Go(func() { must.Get(device.Edit(ctx, room.ID, sent.Seq, client.Draft{Text: text})) })
		}
		edits.Wait()
		must.Do(doc.Delete(ctx, room.ID, sent.Seq))

		failed := c.Leader()
		failed.Kill()
		time.Sleep(5 * time.Minute) // the leader deletes queued files meanwhile
		versions := must.Get(backend.Versions(ctx, room.ID, sent.Seq))
		var texts []string
		for _, v := range versions {
			texts = append(texts, v.Text+" by "+v.Editor)
		}
		assert.Equal(t, []string{"fifty by doc", "five by doc", "six by doc"}, slices.Sorted(slices.Values(texts)))
		assert.True(t, versions[2].Deleted && !versions[1].Deleted)
		var content strings.Builder
		must.Do(backend.Download(ctx, versions[0].Attachments[0].URI, &content))
		assert.Equal(t, "prescription", content.String())

		for _, member := range []*client.Client{doc, c.Client("ann")} {
			assert.True(t, must.Get(member.Room(ctx, room.ID)).KeepsVersions)
			assert.Zero(t, collect(t, member.Search(ctx, "fifty", client.SearchQuery{})))
			expectError(t, errorOf(member.Download(ctx, file.URI)), client.ErrNoSuchFile)
			expectError(t, errorOf(admin.New(member).Versions(ctx, room.ID, sent.Seq)), client.ErrUnauthenticated)
			var export strings.Builder
			must.Do(member.Export(ctx, &export))
			assert.NotContains(t, export.String(), "fifty")
		}

		var backup bytes.Buffer
		n := c.Leader()
		must.Do(n.Admin().Backup(ctx, &backup))
		for _, other := range c.Others(failed) {
			other.Stop()
		}
		n.Options.DataDir = t.TempDir() + "/restored"
		must.Do(offline.Restore(ctx, &backup, offline.RestoreOptions{NodeID: n.Name, DataDir: n.Options.DataDir, Advertise: n.Addr}))
		n.Restart()
		c.WaitStable()
		assert.Equal(t, versions, must.Get(n.Admin().Versions(ctx, room.ID, sent.Seq)))
	})
}

// TestRecord_LegalHold lets a backend set a hold over HTTP. The leader removes
// nothing until the hold ends, and then catches up.
func TestRecord_LegalHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, withBackend(nil)...)
		app := c.Nodes[0].Admin()
		post := func(method, format string, args ...any) string {
			r := httptest.NewRequest(http.MethodPost, "/raftchat.admin.v1."+method, strings.NewReader(fmt.Sprintf(format, args...)))
			r.RemoteAddr = "127.0.0.1:1"
			r.Header = http.Header{"Authorization": {"Bearer " + hostKey}, "Content-Type": {"application/json"}}
			w := httptest.NewRecorder()
			c.Nodes[0].Handler("/").ServeHTTP(w, r)
			return w.Body.String()
		}
		const setRecord = "AdminService/SetRecordKeeping"
		readVersions := func(room string, seq uint64) string {
			return post("HostService/ReadVersions", `{"roomId": %q, "seq": %d}`, room, seq)
		}

		visit := admin.Room{Key: "visit:1", Members: []string{"ann"}, Rules: &client.Rules{Retention: 10 * time.Minute}}
		room := must.Get(app.EnsureRoom(ctx, visit)).ID
		assert.Contains(t, post(setRecord, `{"roomId": %q}`, room), "set keep_versions or legal_hold")
		assert.Contains(t, post(setRecord, `{"roomId": "visit:1", "legalHold": true}`), "NO_SUCH_ROOM")
		assert.Contains(t, post(setRecord, `{"roomId": %q, "legalHold": true}`, room), "legalHold")

		ann := c.Client("ann")
		assert.False(t, must.Get(ann.Room(ctx, room)).LegalHold)
		sendAndDelete := func(text string) {
			must.Do(ann.Delete(ctx, room, must.Get(ann.Send(ctx, client.ToRoom(room), client.Draft{Text: text})).Seq))
		}
		sendAndDelete("old")
		time.Sleep(20 * time.Minute)
		sendAndDelete("new")

		assert.Contains(t, readVersions(room, 1), `"old"`)
		_, err := app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true})
		expectError(t, err, client.ErrLegalHold)
		assert.Contains(t, err.Error(), "room "+room+";")
		assert.Contains(t, post("AdminService/DeleteRoom", `{"roomId": %q}`, room), "LEGAL_HOLD")

		post(setRecord, `{"roomId": %q, "legalHold": false}`, room)
		time.Sleep(2 * time.Minute)
		assert.Contains(t, readVersions(room, 1), "NO_SUCH_MESSAGE")
		assert.Contains(t, readVersions(room, 2), `"new"`)

		must.Get(app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
		time.Sleep(5 * time.Second)
		assert.Zero(t, must.Get(app.Versions(ctx, room, 2)))
	})
}
