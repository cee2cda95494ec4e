package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestNames_Hostile gives rooms and accounts names that imitate each other and
// IDs. Each name that the client prints must lead to its own conversation or to
// an error, and each ID to its own conversation. With odd seeds, the application
// authenticates the users.
func TestNames_Hostile(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 3, Regressions: []uint64{47, 97}}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			w := newNameWorld(t, seed)
			for range 14 {
				w.addConversation()
			}

			for _, id := range w.ids {
				w.checkConversation(id)
			}
			for _, r := range w.unjoined {
				w.checkPublicRoom(r)
			}
		})
	})
}

// TestNames_ManyIDsListRoomsOnce: a command must not cost the product of its IDs
// and the rooms of the user.
func TestNames_ManyIDsListRoomsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lists atomic.Int64
		count := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if _, ok := req.(*chatpb.ListRoomsRequest); ok {
				lists.Add(1)
			}
			return next(ctx, req)
		}
		c := chattest.New(t, 1, chattest.WithServer(func(*chat.Node) *grpc.Server {
			return grpc.NewServer(grpc.UnaryInterceptor(count))
		}))
		me := newTestUser(t, c)
		me.client = c.Client("me")
		must.Do(me.useToken(t.Context()))

		for _, name := range []string{"ann", "bob", "eve"} {
			must.Get(c.Client(name).Send(t.Context(), client.ToUser("me"), client.Draft{Text: "hello"}))
			must.Get(me.client.Send(t.Context(), client.ToUser(name), client.Draft{Text: "hi"}))
		}
		countLists := func(line, want string) int64 {
			lists.Store(0)
			me.enter(line, want)
			return lists.Load()
		}

		forOne := countLists("/read ann:1", "read: ann:1")
		assert.NotZero(t, forOne)
		assert.Equal(t, forOne, countLists("/read ann:2 bob:2 eve:2", "read: ann:2 bob:2 eve:2"))
		assert.Equal(t, forOne, countLists("/delete ann:1 bob:2 eve:1", "hidden for you only: ann:1 eve:1"))
	})
}

// nameWorld is a cluster in which others try to confuse the user "me".
type nameWorld struct {
	t       *testing.T
	rand    *rand.Rand
	cluster *chattest.Cluster
	me      *testUser
	eve     *client.Client
	hasHost bool // the application authenticates the users

	names    []string      // that others can imitate
	ids      []string      // of the conversations of the user
	unjoined []client.Room // public rooms
}

func newNameWorld(t *testing.T, seed uint64) *nameWorld {
	w := &nameWorld{t: t, rand: rand.New(rand.NewPCG(seed, 0)), hasHost: seed%2 == 1, names: []string{"staff", "zoë"}}
	me, eve := "me", "eve"
	options := []chattest.Option{withDirectory}
	if w.hasHost {
		me, eve = "id|me", "id|x"
		options = []chattest.Option{chattest.WithOptions(withHostUsers), chattest.WithLogin(client.WithToken)}
	}

	w.cluster = chattest.New(t, 1, options...)
	w.eve = w.cluster.Client(eve)
	must.Get(w.eve.OwnAccount(t.Context()))
	w.me = newTestUser(t, w.cluster)
	w.me.client = w.cluster.Client(me)
	must.Do(w.me.useToken(t.Context()))
	return w
}

// hostileName returns a variant of an earlier name or ID.
func (w *nameWorld) hostileName() string {
	name := w.names[w.rand.IntN(len(w.names))]
	id := fmt.Sprint("r", 1+w.rand.IntN(20))
	variants := []string{
		name, name, name, name + ":1", name + ":1", "#" + name, name + "@" + id, id, id + ":1",
		strings.ToUpper(name), strings.NewReplacer("ë", "e\u0308", "r", "ｒ").Replace(name), name + " x", "--json",
	}
	return variants[w.rand.IntN(len(variants))]
}

// addConversation adds a room, unless the cluster rejects its name.
func (w *nameWorld) addConversation() {
	ctx := w.t.Context()
	app := w.cluster.Nodes[0].Admin()
	name := w.hostileName()
	me := w.me.client

	var r client.Room
	var err error
	switch w.rand.IntN(8) {
	case 0:
		if r, err = w.eve.CreateRoom(ctx, name); err == nil {
			w.unjoined = append(w.unjoined, r)
		}
		return
	case 1:
		r, err = w.eve.CreatePrivateRoom(ctx, name, w.me.user)
	case 2:
		r, err = me.CreateRoom(ctx, name)
	case 3:
		r, err = me.CreatePrivateRoom(ctx, name)
	case 4:
		r, err = app.EnsureRoom(ctx, admin.Room{Key: name, Members: []string{w.me.user}})
	default:
		if w.hasHost {
			displayName := w.hostileName()
			w.names = append(w.names, displayName)
			_ = app.EnsureUser(ctx, admin.User{ID: name, DisplayName: displayName}) // OpenDirect fails, too
		} else {
			_, _ = w.cluster.Dial().Register(ctx, name, chattest.Password) // the same
		}
		r, err = me.OpenDirect(ctx, name)
	}
	if err != nil {
		return
	}
	w.names = append(w.names, name, r.ID)
	w.ids = append(w.ids, r.ID)

	if _, err := me.Send(ctx, client.ToRoom(r.ID), client.Draft{Text: "in " + r.ID}); err != nil {
		return // an invitation
	}
	if w.rand.IntN(2) == 0 {
		thread := must.Get(me.Send(ctx, client.ToThread(r.ID, 1), client.Draft{Text: "thread"}))
		w.ids = append(w.ids, thread.RoomID)
	}
}

// run executes a command, and returns its output.
func (w *nameWorld) run(line string) (string, error) {
	defer w.me.buf.text.Reset()
	err := w.me.execute(w.t.Context(), line)
	return w.me.buf.text.String(), err
}

// field returns a field of the first object that a command prints as JSON.
func (w *nameWorld) field(line, key string) (string, error) {
	name, rest := cutWord(line)
	out, err := w.run(name + " --json " + rest)
	var object map[string]any
	_ = json.NewDecoder(strings.NewReader(out)).Decode(&object) // the output may be empty
	value, _ := object[key].(string)
	return value, err
}

// archiveSome archives a third of the rooms, which a new message would undo.
func (w *nameWorld) archiveSome() {
	for i, id := range w.ids {
		if i%3 == 0 {
			_ = w.me.client.Archive(w.t.Context(), id) // fails for threads and invitations
		}
	}
}

// checkConversation tries the IDs and the printed names of a conversation.
func (w *nameWorld) checkConversation(id string) {
	w.archiveSome()
	ctx := w.t.Context()
	room := w.me.room(ctx, id)
	names := []string{id, "#" + id, "#label@" + id, w.me.out.placeName(room), placeName(room)}

	for i, name := range names {
		r, err := w.me.findConversation(ctx, name)
		switch {
		case err == nil || i < 3:
			assert.Equal(w.t, id, r.ID, "%s leads to another room: %v", name, err)
		default:
			assert.Contains(w.t, err.Error(), "#"+id+" ", "the error for %s lacks its ID", name)
		}

		for _, line := range []string{"send " + name + " some text", "reply " + name + ":1 some text"} {
			if sent, err := w.field(line, "sent"); err == nil {
				assert.True(w.t, strings.HasPrefix(sent, id+":"), "%s: sent %s, want %s", line, sent, id)
			}
		}
	}
}

// checkPublicRoom joins a room by the name that a search prints.
func (w *nameWorld) checkPublicRoom(r client.Room) {
	text, _ := w.run("rooms *")
	objects, _ := w.run("rooms * --json")
	lines := strings.Split(text, "\n")
	for i, object := range strings.Split(objects, "\n") {
		if !strings.Contains(object, `"id":"`+r.ID+`"`) {
			continue
		}

		name, _ := cutWord(lines[i])
		_, err := w.run("send " + name + " some text")
		assert.Error(w.t, err, "%s leads to another room", name)

		id, err := w.field("join "+name, "id")
		w.me.open.Store(nil)
		if err == nil {
			assert.Equal(w.t, r.ID, id, "join %s", name)
		} else {
			assert.Contains(w.t, err.Error(), r.ID+" for the public room")
		}
	}
}

// TestNames_Ambiguous: the error says which room is which, and its IDs work.
func TestNames_Ambiguous(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1)
		bob, eve := newTestUser(t, c), c.Client("eve")
		bob.enter("register bob", "registered")

		own := must.Get(bob.client.CreatePrivateRoom(ctx, "staff")).ID
		must.Do(bob.client.Archive(ctx, own))
		invited := must.Get(eve.CreatePrivateRoom(ctx, "staff", "bob")).ID
		public := must.Get(eve.CreateRoom(ctx, "staff")).ID

		bob.enter("decline #staff", "#staff is ambiguous; use #"+invited+" for the invitation from eve, or #"+own+
			" for the room (private, 1 member, created ")
		bob.enter("join staff", " in your archive, or #staff@"+public+" for the public room\n")
		bob.enter("join #staff@"+public, "you are in #staff (2 members)")

		c.Client(own)
		bob.enter("/send "+own+" secret", "use #"+own+" for the ID, or /query "+own+" for the user\n")
		bob.enter("/query "+own, "each line is sent to #"+own+"@r")
	})
}

// TestNames_Renamed: the prompt follows the name of the room of an open thread.
func TestNames_Renamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alice := newTestUser(t, chattest.New(t, 1))
		alice.enter("register alice", "registered")
		alice.enter("create old", "you are in")
		room := alice.openName()
		alice.enter("root", "root")
		alice.enter("/thread 1 first", "")
		alice.enter("/thread 1", "each line is sent to #old:1;")

		name := "new"
		must.Get(alice.client.UpdateRoom(t.Context(), room, client.RoomUpdate{Name: &name}))
		alice.enter("", "")
		alice.prompt.update(func() { assert.Equal(t, "(alice to #new:1) ", alice.prompt.text()) })
		alice.enter("/leave", "/notify none #new:1 ends that")
	})
}
