package exporter_test

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// These are the users of two tenants. Both share the agent Sam and a bot.
var (
	acme   = []string{"ann", "al", "amy", "retired"}
	globex = []string{"globex-gus", "globex-gil"}
)

// TestMove_Random moves one of two tenants by the steps of the guide, sometimes
// after giving up once, and sometimes back. Each message must then be in exactly
// one cluster, or in a room that the export has named.
func TestMove_Random(t *testing.T) {
	heavy.OrRace(t)
	seeds := randomized.Seeds{Count: heavy.Choose(4, 24), Regressions: []uint64{270103000000}}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			a, b := newCluster(t, 1), newCluster(t, 1)
			w := newWorld(t, a, seed)
			before := readTexts(t, a)

			if seed%2 == 1 {
				abandoned := copyTenant(t, a, b)
				abandoned.giveUp()
				assert.Zero(t, readTexts(t, b))
				abandoned.expectStaysDeleted(b)
				w.fill(20)
				before = readTexts(t, a)
			}

			there := copyTenant(t, a, b)
			there.finish()
			assert.NotContains(t, string(must.Get(os.ReadFile(there.file))), "globex")

			atSource, atTarget := readTexts(t, a), readTexts(t, b)
			for text := range before {
				isNamed := slices.Contains(there.summary.SharedRooms, w.roomOf[text])
				assert.False(t, atSource[text] && atTarget[text], "%s is in both clusters", text)
				assert.True(t, atSource[text] || atTarget[text] || isNamed, "%s of %s is lost", text, w.roomOf[text])
			}

			if seed%4 >= 2 {
				back := copyTenant(t, b, a)
				back.finish()
				assert.Zero(t, back.summary.SharedRooms)
				assert.Zero(t, readTexts(t, b))
				maps.Copy(atSource, atTarget)
				assert.Equal(t, atSource, readTexts(t, a))
				there.expectStaysDeleted(b)
			}
		})
	})
}

// move is a move of the tenant acme after the third step of the guide.
type move struct {
	t        *testing.T
	from, to *admin.Client
	locked   []string
	file     string
	summary  exporter.Summary
}

// confirmed returns the users in the file whom the tenants share.
func (m move) confirmed() map[string]string {
	content := string(must.Get(os.ReadFile(m.file)))
	users := map[string]string{}
	for _, user := range []string{"sam", "robot"} {
		if strings.Contains(content, `"user":"`+user+`"`) {
			users[user] = user
		}
	}
	return users
}

// copyTenant locks the users out, exports, imports, and checks the target.
func copyTenant(t *testing.T, from, to *chattest.Cluster) move {
	time.Sleep(time.Second)
	m := move{t: t, from: from.Leader().Admin(), to: to.Leader().Admin()}
	m.locked = must.Get(listEnabled(t.Context(), m.from, append([]string{"sam"}, acme...)))
	must.Do(setDisabled(t.Context(), m.from, m.locked, true))
	m.file, m.summary = exportTenant(t, m.from)

	var summary importer.Summary
	for _, dryRun := range []bool{true, false, true} {
		summary = must.Get(importer.Import(t.Context(), m.to, m.file, importer.Options{DryRun: dryRun, Users: m.confirmed()}))
		assert.Zero(t, summary.Notes)
	}
	assert.Zero(t, summary.Added)
	return m
}

func exportTenant(t *testing.T, from *admin.Client) (file string, summary exporter.Summary) {
	file = filepath.Join(t.TempDir(), "acme.jsonl")
	return file, exportAllButShared(t, from, file, exporter.Options{KeyPrefix: "acme:", Users: acme})
}

func (m move) finish() {
	ctx := m.t.Context()
	must.Do(setDisabled(ctx, m.to, m.locked, false))
	must.Do(deleteTenantWith(ctx, m.from, "acme", acme, m.summary.ExtraRooms))
	must.Do(setDisabled(ctx, m.from, []string{"sam"}, false))
}

func (m move) giveUp() {
	ctx := m.t.Context()
	must.Do(setDisabled(ctx, m.from, m.locked, false))
	_, atTarget := exportTenant(m.t, m.to)
	must.Do(deleteTenantWith(ctx, m.to, "acme", acme, atTarget.ExtraRooms))
}

// expectStaysDeleted imports the file again into a cluster that has deleted the
// tenant since.
func (m move) expectStaysDeleted(c *chattest.Cluster) {
	ctx := m.t.Context()
	summary := must.Get(importer.Import(ctx, m.to, m.file, importer.Options{Users: m.confirmed(), SkipErrors: true}))
	assert.Zero(m.t, summary.Added)
	assert.Zero(m.t, readTexts(m.t, c))
	for _, user := range must.Get(m.to.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: acme})).Users {
		assert.True(m.t, user.Deleted, "%s is back", user.Name)
	}
}

// readTexts returns the texts of all messages in a cluster.
func readTexts(t *testing.T, c *chattest.Cluster) map[string]bool {
	_, content := shop{t: t, app: c.Leader().Admin()}.export(exporter.Options{})
	texts := map[string]bool{}
	for _, text := range regexp.MustCompile(`text-\d+`).FindAllString(content, -1) {
		texts[text] = true
	}
	return texts
}

// world fills a cluster with the rooms and messages of both tenants. It ignores
// rejections, which are common.
type world struct {
	*generator
	texts  int
	roomOf map[string]string   // the room of each live message, by its text
	people map[string][]string // who may act in a room, by its ID
}

func newWorld(t *testing.T, c *chattest.Cluster, seed uint64) *world {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 48)), t: t, app: c.Leader().Admin(), clients: map[string]*client.Client{}}
	w := &world{generator: g, roomOf: map[string]string{}, people: map[string][]string{}}

	assert.Zero(t, must.Get(importer.Import(t.Context(), g.app, w.writeSlackExport(), importer.Options{})).Errors)
	for _, room := range must.Get(g.app.ListRooms(t.Context(), &adminpb.ListRoomsRequest{})).Rooms {
		w.addRoom(room.Id, acme[:3])
	}

	bot := &adminpb.CreateAccountRequest{Name: "robot", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}
	must.Get(g.app.CreateAccount(t.Context(), bot))
	for _, user := range slices.Concat(acme[:3], globex, []string{"sam"}) {
		g.clients[user] = must.Get(c.Leader().Client(t.Context(), user))
		t.Cleanup(func() { _ = g.clients[user].Close() })
	}
	w.fill(150)
	return w
}

func (w *world) nextText() string {
	w.texts++
	return fmt.Sprint("text-", w.texts)
}

// writeSlackExport returns a workspace of acme with each kind of conversation.
func (w *world) writeSlackExport() (name string) {
	files := map[string]string{
		"users.json": `[{"id":"U1","name":"ann"},{"id":"U2","name":"al"},{"id":"U3","name":"retired","deleted":true}]`,
		"channels.json": `[{"id":"C1","name":"general","members":["U1","U2"]},` +
			`{"id":"C2","name":"old","is_archived":true,"members":[]}]`,
		"groups.json": `[{"id":"G1","name":"private","members":["U1","U3"]}]`,
		"mpims.json":  `[{"id":"G2","name":"group","members":["U1","U2","U3"]}]`,
		"dms.json":    `[{"id":"D1","members":["U1","U3"]}]`,
	}
	for _, dir := range []string{"general", "old", "private", "group", "D1"} {
		files[dir+"/1999-01-01.json"] = fmt.Sprintf(`[{"type":"message","user":"U1","ts":"915148800.1","text":%q},`+
			`{"type":"message","user":"U3","ts":"915148801.1","text":%q},`+
			`{"type":"message","bot_id":"B1","ts":"915148802.1","text":%q}]`, w.nextText(), w.nextText(), w.nextText())
	}

	name = filepath.Join(w.t.TempDir(), "slack.zip")
	file := must.Get(os.Create(name))
	archive := zip.NewWriter(file)
	for path, content := range files {
		must.Get(io.WriteString(must.Get(archive.Create(path)), content))
	}
	must.Do(errors.Join(archive.Close(), file.Close()))
	return name
}

func (w *world) addRoom(id string, people []string) {
	w.rooms = append(w.rooms, id)
	w.people[id] = people
}

func (w *world) fill(steps int) {
	for range steps {
		if w.oneIn(8) {
			w.createRoom()
		}
		w.actIn(pick(w.generator, w.rooms))
	}
}

// createRoom creates a room of one tenant, or one that both share. Only the rooms
// with a prefix and the direct rooms are also those of Sam.
func (w *world) createRoom() {
	ctx := w.t.Context()
	tenant, people := "acme", acme[:3]
	if w.oneIn(3) {
		tenant, people = "globex", globex
	}
	name := fmt.Sprint("room", len(w.rooms))
	first := pick(w.generator, people)
	owner := w.clients[first]

	var room client.Room
	switch w.IntN(7) {
	case 0:
		people = append([]string{"sam"}, people...)
		room = must.Get(w.app.EnsureRoom(ctx, admin.Room{Key: tenant + ":" + name, Members: people}))
	case 1:
		room = must.Get(owner.CreatePrivateRoom(ctx, name))
	case 2:
		people = []string{first, pick(w.generator, append([]string{"sam"}, people...))}
		room = must.Get(owner.OpenDirect(ctx, people[1]))
	case 3:
		room = must.Get(owner.CreateRoom(ctx, name))
	case 4:
		room = must.Get(w.app.EnsureRoom(ctx, admin.Room{Key: "other:" + name, Members: []string{first}}))
	case 5:
		people = slices.Concat(acme[:3], globex)
		room = must.Get(owner.CreateRoom(ctx, name))
	default:
		people = slices.Concat(acme[:3], globex)
		room = must.Get(w.app.EnsureRoom(ctx, admin.Room{Key: "other:" + name}))
	}
	w.addRoom(room.ID, people)
}

func (w *world) actIn(room string) {
	ctx := w.t.Context()
	user := pick(w.generator, w.people[room])
	setRole := func(role chatpb.MemberRole) {
		_, _ = w.app.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: room, User: user, Role: role})
	}

	to := client.ToRoom(room)
	if w.oneIn(3) {
		to = client.ToThread(room, 1)
	}
	draft := client.Draft{Text: w.nextText()}
	w.roomOf[draft.Text] = room

	switch w.IntN(12) {
	case 0, 1:
		setRole(chatpb.MemberRole_MEMBER_ROLE_MEMBER)
	case 2:
		setRole(chatpb.MemberRole_MEMBER_ROLE_BANNED)
	case 3:
		_ = w.clients[user].LeaveRoom(ctx, room)
	case 4:
		_, _ = w.app.PostAs(chat.OnBehalfOf(ctx, user), "robot", to, draft)
	case 5:
		_, _ = w.app.Post(ctx, to, draft)
	case 6, 7:
		_, _ = w.app.PostAs(ctx, user, to, draft)
	default:
		_, _ = w.clients[user].Send(ctx, to, draft)
	}
}

// TestMove_RoomIsLeft: whoever gives up a move and leaves an extra room at the
// target must not be told that its erased messages have arrived.
func TestMove_RoomIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		a, b := newCluster(t, 1), newCluster(t, 1)
		room := must.Get(a.Client("ann").CreateRoom(ctx, "lobby"))
		must.Get(a.Client("ann").Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "text-1"}))
		m := copyTenant(t, a, b)
		must.Get(m.to.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
		time.Sleep(time.Second)

		file, _ := exportTenant(t, m.from)
		summary := must.Get(importer.Import(ctx, m.to, file, importer.Options{DryRun: true, SkipErrors: true}))
		assert.Equal(t, [2]int{1, 0}, [2]int{summary.Errors, summary.Existing})
		assert.Contains(t, summary.Notes[0].Text, "delete the room")
	})
}

// TestMove_OthersRooms: a user of the tenant has a message in rooms that are not
// the tenant's. The export names them, and has none of their content.
func TestMove_OthersRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		closed := must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "globex:order", Members: []string{"ann"}}))
		s.post("ann", client.ToRoom(closed.ID), "text-1")
		must.Get(s.app.Post(ctx, client.ToRoom(closed.ID), client.Draft{Text: "a card of globex"}))
		must.Do(s.app.RemoveMembers(ctx, closed.ID, "ann"))

		direct := must.Get(s.app.ImportMessages(ctx, &adminpb.ImportMessagesRequest{
			DirectUsers:    []string{"gil", "gina"},
			ConfirmedUsers: []string{"ann"},
			Messages:       []*adminpb.ImportedMessage{{Id: "1", Sender: "ann", Text: "text-2", CreateTime: timestamppb.Now()}},
		}))

		name := filepath.Join(t.TempDir(), "chat.jsonl")
		summary := exportAllButShared(t, s.app, name, exporter.Options{KeyPrefix: "acme:", Users: []string{"ann"}})
		assert.Equal(t, []string{closed.ID, direct.RoomId}, summary.SharedRooms)
		assert.NotContains(t, string(must.Get(os.ReadFile(name))), "a card of globex")
	})
}

// TestMove_OldFile: after a second move, the file of the first brings back nobody
// who was erased between the two. A shared user blocks the successor of an account.
func TestMove_OldFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s, b := newShop(t, newCluster(t, 1)), newCluster(t, 1)
		s.post("ann", client.ToRoom(s.room.ID), "text-1")
		s.post("al", client.ToRoom(s.room.ID), "text-2")
		must.Do(s.Client("sam").Block(ctx, "ann"))
		first := copyTenant(t, s.Cluster, b)
		first.giveUp()

		must.Get(s.app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "al", Erase: true}))
		copyTenant(t, s.Cluster, b).finish()
		assert.Zero(t, must.Get(importer.Import(ctx, first.to, first.file, importer.Options{SkipErrors: true})).Added)

		assert.Equal(t, map[string]bool{"text-1": true}, readTexts(t, b))
		users := must.Get(first.to.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: []string{"al", "sam"}})).Users
		assert.True(t, users[0].Deleted)
		assert.SliceContains(t, users[1].Blocked, "ann")
	})
}

// TestDeleteTenant_PublicRooms: the public rooms of a tenant go with it, unless
// another tenant would lose something.
func TestDeleteTenant_PublicRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := newCluster(t, 1)
		host := c.Leader().Admin()
		ann, gus := c.Client("ann"), c.Client("globex-gus")
		writeAndLeave := func(user *client.Client, room client.Room) {
			must.Get(user.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "hello"}))
			must.Do(user.LeaveRoom(ctx, room.ID))
		}

		must.Get(ann.CreateRoom(ctx, "own"))
		writeAndLeave(ann, must.Get(ann.CreateRoom(ctx, "abandoned")))
		must.Get(ann.CreateRoom(ctx, "joined"))
		must.Get(gus.JoinRoom(ctx, "joined"))
		must.Get(ann.CreateRoom(ctx, "visited"))
		writeAndLeave(gus, must.Get(gus.JoinRoom(ctx, "visited")))
		relayed := must.Get(ann.CreateRoom(ctx, "relayed"))
		must.Do(host.EnsureUser(ctx, admin.User{ID: "globex-gil"})) // has neither a login nor a room
		must.Get(host.PostAs(ctx, "globex-gil", client.ToRoom(relayed.ID), client.Draft{Text: "hello"}))
		must.Get(gus.CreateRoom(ctx, "foreign"))
		must.Get(host.EnsureRoom(ctx, admin.Room{Key: "globex:order", Members: []string{"ann"}}))

		for range 2 { // a retry deletes nothing more
			assert.NoError(t, deleteTenant(ctx, host, "acme", acme))

			var remaining []string
			for _, room := range must.Get(host.ListRooms(ctx, &adminpb.ListRoomsRequest{})).Rooms {
				remaining = append(remaining, cmp.Or(room.Key, room.Name))
			}
			assert.Equal(t, []string{"joined", "visited", "relayed", "foreign", "globex:order"}, remaining)
		}
	})
}

// TestDeleteTenant_DeletedUser erases a user who was deleted before the tenant.
func TestDeleteTenant_DeletedUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := newCluster(t, 1)
		host := c.Leader().Admin()
		ann := c.Client("ann")
		room := must.Get(host.EnsureRoom(ctx, admin.Room{Key: "globex:order", Members: []string{"ann"}}))
		must.Get(ann.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "text-1"}))
		must.Get(host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann"}))
		assert.Equal(t, map[string]bool{"text-1": true}, readTexts(t, c))

		assert.NoError(t, deleteTenant(ctx, host, "acme", acme))
		time.Sleep(2 * time.Minute)
		assert.Zero(t, readTexts(t, c))
	})
}
