package browsertest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// restorableSite is a site whose node can be replaced by one with an empty disk.
// Its pages reach the node only while it is published.
type restorableSite struct {
	testSite
	changes   []func(*chat.Options)
	dir       string // of the node and its bucket
	backend   *host
	published atomic.Pointer[host]
}

func startRestorableSite(t *testing.T, changes ...func(*chat.Options)) *restorableSite {
	t.Helper()
	needBrowser(t)
	withBackup := func(o *chat.Options) {
		o.BackupWindow = time.Hour
		o.Restore = true
		o.Test.PrivateBucket = false // the next node gets the bucket
	}
	s := &restorableSite{testSite: testSite{newHost(), t}, changes: append(changes, withBackup)}
	s.endpoints = []string{"/chat"}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if h := s.published.Load(); h != nil {
			h.mux.ServeHTTP(w, r)
			return
		}
		http.Error(w, "deploying", http.StatusServiceUnavailable)
	})
	t.Cleanup(func() { assert.NoError(t, s.stop()) })

	s.startNode(t.TempDir())
	s.publish()
	return s
}

// startNode starts a node with the disk and the bucket in dir.
func (s *restorableSite) startNode(dir string) {
	s.t.Helper()
	h, err := startHost(dir, s.changes...)
	assert.NoError(s.t, err)
	h.stop = sync.OnceValue(h.stop)
	s.t.Cleanup(func() { assert.NoError(s.t, h.stop()) })

	s.dir = dir
	s.backend = h
	s.node = h.node
	s.addrs = h.addrs
	s.hasUsers = h.hasUsers
}

func (s *restorableSite) publish() { s.published.Store(s.backend) }

// stopNode stops the node, and returns a directory with only a copy of its
// bucket.
func (s *restorableSite) stopNode() (backup string) {
	s.t.Helper()
	s.published.Store(nil)
	assert.NoError(s.t, s.backend.stop())

	backup = s.t.TempDir()
	assert.NoError(s.t, os.CopyFS(filepath.Join(backup, "bucket"), os.DirFS(filepath.Join(s.dir, "bucket"))))
	return backup
}

// backUp returns a directory for startNode that has the present state.
func (s *restorableSite) backUp() string {
	s.t.Helper()
	backup := s.stopNode()
	s.startNode(s.dir)
	s.publish()
	return backup
}

// redial connects a user to the present node.
func (s *restorableSite) redial(u testUser) testUser {
	s.t.Helper()
	c, err := client.Dial(s.t.Context(), s.addrs, client.WithToken(u.token))
	assert.NoError(s.t, err)
	s.t.Cleanup(func() { assert.NoError(s.t, c.Close()) })
	u.Client = c
	return u
}

// history describes the messages of a target, oldest first.
func (u testUser) history(to client.Target) (lines []string) {
	u.site.t.Helper()
	for m, err := range u.History(u.site.t.Context(), to, client.Query{}) {
		assert.NoError(u.site.t, err)
		line := m.Text
		if m.ReplyTo != 0 {
			line += fmt.Sprintf(" (quotes %d)", m.ReplyTo)
		}
		if len(m.Reactions) > 0 {
			line += " (has reactions)"
		}
		lines = append([]string{line}, lines...)
	}
	return lines
}

// TestRestore_Routine: after a restore that loses nothing, all elements continue
// in tabs that share a stream. The user keeps the focus, the draft and its
// quote, and the calls that have waited take effect.
func TestRestore_Routine(t *testing.T) {
	waits.enter(t)
	for name, changes := range map[string][]func(*chat.Options){"passwords": nil, "Authenticator": {hostUsers(nil)}} {
		t.Run(name, func(t *testing.T) {
			s := startRestorableSite(t, changes...)
			ann := s.newUser("ann")
			ben := s.newUser("ben")
			room := s.newRoom(ann, ben)
			other := s.newRoom(ann, ben)
			first := ben.send(room, "first")

			tab := ann.open(room.tag() + `<chat-unread></chat-unread>`)
			tab.hasOnce("first")
			second := ann.open(`<chat-room-list></chat-room-list><chat-popup></chat-popup><chat-admin></chat-admin>`,
				pageOptions{profile: tab.profile()})
			second.sees(".entry", "first")
			second.run(`globalThis.raw = [];
			  (async () => { for await (const e of chat.events()) if (e.kind.case == "message") raw.push(e.kind.value.text); })();
			  await chat.rooms.listRooms({})`)

			tab.openMenu("first", "Reply")
			backup := s.stopNode()
			tab.say("unsent")
			tab.run(`globalThis.reaction = ui.session.client.messages.react({ roomId: %q, seq: %dn, key: "👍" })`, room.ID, first)
			tab.openMenu("first", "Reply")
			tab.write("textarea", "a dra")

			s.startNode(backup)
			ben = s.redial(ben)
			ben.send(other, "missed")
			s.publish()

			tab.hasOnce("unsent")
			tab.sees("chat-unread >>> [part=badge]", "1")
			second.sees(".entry", "missed")
			ben.send(other, "live")
			tab.sees("chat-unread >>> [part=badge]", "2")
			second.sees(".entry", "live")
			second.sees("chat-popup >>> [part=badge]", "2")
			second.expect(`raw.toSorted()`, "live,missed,unsent")

			tab.typeText("ft\n")
			tab.hasOnce("a draft")
			tab.run(`await reaction`)
			want := []string{"first (has reactions)", "unsent (quotes 1)", "a draft (quotes 1)"}
			assert.Equal(t, want, ben.history(client.ToRoom(room.ID)))
		})
	}
}

// TestRestore_Loss: after a restore that loses messages, others get their
// numbers. An open page and one that is loaded later drop the lost messages,
// keep all texts of the user, and change none of the new messages.
func TestRestore_Loss(t *testing.T) {
	waits.enter(t)
	s := startRestorableSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newRoom(ann, ben)
	ben.send(room, "kept")
	backup := s.backUp()

	seq := s.redial(ann).send(room, "lost")
	lostRoom := s.newRoom(s.redial(ann))
	open := ann.openRoom(room)
	editor := ann.openRoom(room)
	thread := ann.open(fmt.Sprintf(`<chat-room room="%s/%d"></chat-room>`, room.ID, seq))
	editor.openMenu("lost", "Edit")
	editor.write("textarea", "an edit")
	thread.sees(".row.root", "lost")
	open.openMenu("lost", "Reply")
	plain := ann.open("") // a client without a mirror
	readEvents(t, plain, "")
	s.stopNode()

	plain.run(`globalThis.call = chat.messages.deleteMessages({ roomId: %q, seqs: [%dn] }, { timeoutMs: 120_000 })
	  .then(() => "done", reason)`, room.ID, seq)

	open.say("a reply")
	open.openMenu("lost", "Reply")
	open.write("textarea", "a draft")
	open.run(`const { client: { messages }, mirror } = ui.session, id = { roomId: %q, seq: %dn };
	  globalThis.calls = Promise.all([
	    messages.react({ ...id, key: "👍" }),
	    messages.updateMessage({ ...id, text: "wrong" }),
	    messages.markRead({ ...id, seq: id.seq + 1n }),
	    messages.deleteMessages({ roomId: id.roomId, seqs: [id.seq] }),
	  ].map((call) => call.then(() => "done", reason)))`, room.ID, seq)
	thread.fill(".pane.thread textarea", "in the thread")
	thread.write(".pane.thread textarea", "a draft in the thread")

	addresses := map[person]string{}
	for _, a := range []person{editor, thread} {
		addresses[a] = eval[string](t, a, `location.href`)
		a.navigate(s.url + "/away")
	}

	s.startNode(backup)
	ann = s.redial(ann)
	assert.Equal(t, seq, ann.send(room, "new"))
	s.redial(ben).send(room, "newer")
	s.publish()

	plain.expect(`call`, "OTHER_CLUSTER")
	open.expect(`calls`, "OTHER_CLUSTER,OTHER_CLUSTER,OTHER_CLUSTER,OTHER_CLUSTER")
	open.hasOnce("new")
	open.hasOnce("a reply")
	open.misses(".row", "lost")
	open.misses(".subject", "")
	open.waitFor(`$focused().value === "a draft" && !ui.session.mirror.get(%q)`, lostRoom.ID)
	open.press("Enter")
	open.hasOnce("a draft")

	editor.navigate(addresses[editor])
	editor.hasOnce("new")
	editor.misses(".subject", "")
	editor.waitFor(`$("textarea").value === "an edit"`)

	thread.navigate(addresses[thread])
	thread.sees(".pane.room .row.pending", "in the thread")
	thread.sees(".pane.room .row.pending", "no longer exists")
	thread.waitFor(`$$("textarea").map((e) => e.value).join() === "a draft in the thread,"`)
	thread.screenshot("restore-lost-thread")

	assert.Equal(t, []string{"kept", "new", "newer", "a reply", "a draft"}, ann.history(client.ToRoom(room.ID)))
	assert.Equal(t, nil, ann.history(client.ToThread(room.ID, seq)))
}
