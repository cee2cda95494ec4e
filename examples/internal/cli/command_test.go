package cli

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// testUser is an interactive client in simulated time.
type testUser struct {
	*session
	t   *testing.T
	buf *outputBuffer
}

func newTestUser(t *testing.T, c *chattest.Cluster) *testUser {
	u := &testUser{t: t, buf: &outputBuffer{}}
	u.session = &session{
		client:       c.Dial(),
		token:        client.WithToken(""),
		dialOptions:  []client.Option{client.WithDialer(c.Dialer("client"))},
		servers:      []string{c.Nodes[0].Addr},
		out:          newPrinter(u.buf, false),
		interactive:  true,
		readPassword: func(string) (string, error) { return chattest.Password, nil },
	}
	u.out.interactive = true
	u.events = u.out
	t.Cleanup(u.stopListening)
	return u
}

// enter executes a line, and expects a text in the output until one second
// later.
func (u *testUser) enter(line, want string) {
	u.t.Helper()
	ctx, cancel := context.WithTimeout(u.t.Context(), time.Minute)
	defer cancel()
	if line != "" {
		if err := u.executeLine(ctx, inputLine{text: line}); err != nil {
			u.out.printError(err)
		}
	}
	time.Sleep(time.Second)

	u.buf.mu.Lock()
	defer u.buf.mu.Unlock()
	if got := u.buf.text.String(); !strings.Contains(got, want) {
		u.t.Errorf("%s: got %q, want %q", line, got, want)
	}
	u.buf.text.Reset()
}

// withDirectory lets users list all users and public rooms, as in
// examples/standalone.
var withDirectory = chattest.WithOptions(func(_ int, o *chat.Options) { o.PublicDirectory = true })

// TestCommands executes all commands in the conversations of two users.
func TestCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withDirectory)
		alice := newTestUser(t, c)
		bob := newTestUser(t, c)
		for _, step := range []struct {
			user       *testUser
			line, want string
		}{
			{alice, "register alice", "registered alice"},
			{bob, "/register Alice", "the name is taken, or looks like one that is; choose another name\n"},
			{bob, "/register bob", "registered bob"},
			{alice, "list b*", "bob\n"},
			{alice, "list * 1 1", "/list * 2 shows more"},
			{alice, "hi", `there is no command "hi"`},

			{alice, "send bob hello  there", "sent bob:1\n"},
			{bob, "", " alice:1 " + time.Now().Format("15:04")},
			{bob, "unread", "alice        1 unread"},
			{bob, "query alice", "alice: hello  there\neach line is sent to alice; /leave goes back\n"},
			{alice, "unread", "no unread messages"},
			{bob, "hi @alice", "bob: hi @alice\n"},
			{bob, "/members", "has read up to 1\n"},
			{alice, "presence bob carol", "bob          online\ncarol        unknown\n"},
			{alice, "report bob:2 too short", "reported: bob:2\n"},
			{alice, "mentions", "bob: hi @alice"},
			{alice, "messages", "alice to bob: hello  there\n"},
			{bob, "/reply 1 and to you", "bob: [re 1 alice: hello  there] and to you\n"},
			{bob, "/etc/hosts", "/help lists the commands, and //etc/hosts sends it as a message\n"},
			{bob, "//etc/hosts", "bob: /etc/hosts\n"},
			{bob, "/edit 4 done", "* bob edited 4: done\n"},
			{alice, "messages bob 1", "bob: done (edited)\n"},
			{alice, "react bob:4 👍", "reacted: bob:4"},
			{bob, "", "* alice reacted to 4: 👍\n"},
			{alice, "react bob:4 👍 --remove", "no longer reacted: bob:4"},
			{bob, "", "* alice reacted to 4: nothing any more\n"},
			{bob, "/pin 2", "* 2 was pinned: hi @alice\n"},
			{bob, "/pins", "bob: hi @alice\n"},
			{bob, "/save 2", "saved: 2\n"},
			{bob, "/saved", "alice:2 "},
			{bob, "/save 2 --remove", "no longer saved: 2\n"},
			{bob, "/saved", "no saved messages"},
			{bob, "/search THERE hello in:alice", "alice:1 "},
			{bob, "/search hello from:bob --all", "no messages; the search compares the beginnings of words"},
			{bob, "/attachments", "no messages"},
			{bob, "/delete 1 --everybody", "only the sender and moderators can delete"},
			{bob, "/delete 1", "hidden for you only: 1\n"},
			{bob, "/hide 3", "hidden for you only: 3\n"},
			{alice, "messages bob", "bob: [re 1 alice: hello  there] and to you\n"},
			{bob, "/delete 4", "deleted for everybody: 4\n"},
			{alice, "messages bob 1 --json", `"deleted":true`},
			{alice, "edit bob:2 no", "only the sender can edit"},
			{alice, "edit 2 no", "open its conversation first"},
			{alice, "edit bob no", `"bob" is not the ID of a message`},
			{bob, "/topic x", "this is not possible in a direct room"},
			{bob, "/leave", ""},
			{bob, "leave", "no conversation is open"},

			{alice, "create lobby", "you are in #lobby (1 member)\neach line is sent to #lobby; /leave goes back\n"},
			{alice, "/topic Everything else", "* the topic of #lobby is now: Everything else\n"},
			{bob, "rooms", "no rooms"},
			{bob, "rooms *", "#lobby       1 member  Everything else\n"},
			{bob, "join attic", "there is no such room"},
			{bob, "join lobby", "you are in #lobby (2 members); topic: Everything else"},
			{alice, "", "* bob is now a member of #lobby\n"},
			{alice, "Monday?", "alice: Monday?\n"},
			{bob, "/thread 1", "1 has no thread; /thread 1 TEXT starts one\n"},
			{bob, "/thread 1 Tuesday", "* the thread of 1 has 1 message\n"},
			{alice, "", " #lobby:1:1 "},
			{alice, "/threads", "#lobby:1     1 unread  bob: Tuesday\n"},
			{alice, "/unread", "#lobby:1     1 unread\n"},
			{alice, "/messages", "alice: Monday? [thread: 1 message]\n"},
			{alice, "/thread 1", "bob: Tuesday\neach line is sent to #lobby:1;"},
			{alice, "fine", "alice: fine\n"},
			{alice, "/thread 1 deeper", "a thread cannot contain threads"},
			{alice, "/members", "#lobby:1 is a thread; name its room #lobby\n"},
			{bob, "/react #lobby:1:2 👍", "reacted: #lobby:1:2\n"},
			{bob, "/notify none #lobby:1", "notifications of #lobby:1: none\n"},
			{bob, "/threads", "no threads"},
			{bob, "/mute 1h", "notifications of #lobby: default, muted until "},
			{bob, "/mute --remove", "notifications of #lobby: default\n"},
			{alice, "/join lobby", "each line is sent to #lobby;"},
			{alice, "/members", "bob          member     has read up to 1\n"},
			{alice, "/role bob moderator", "* bob is now a moderator of #lobby\n"},
			{bob, "/delete #lobby:1:2", "hidden for you only"},
			{bob, "/delete 1 --everybody", "deleted for everybody: 1\n"},
			{alice, "", "* 1 was deleted\n"},
			{alice, "/role bob king", "the roles are banned, none, "},
			{alice, "/members", "bob          moderator"},
			{alice, "/rules send=moderator slow_mode=10s", "send=moderator invite=member"},
			{alice, "/rules send=x", `"x" is not a role`},
			{alice, "/rules sing=member", `"sing=member" is not a rule`},
			{alice, "/unban bob", "bob is not banned from #lobby"},
			{alice, "/members", "bob          moderator"},
			{alice, "/mute_user bob spam", `"spam" is not a time`},
			{alice, "/mute_user bob 10m no /spam\x1b[2J", "bob is muted in #lobby until "},
			{bob, "", "* you are muted in #lobby until "},
			{bob, "hello", " (reason: no /spam)\n"},
			{alice, "/restrictions", "bob is muted in #lobby until "},
			{alice, "/unmute_user Bob", "Bob is no longer muted in #lobby"},
			{bob, "", "* you are no longer muted or banned in #lobby"},
			{alice, "/unmute_user bob", "bob is not muted in #lobby"},
			{alice, "/ban bob", "* bob is banned from #lobby\n"},
			{bob, "hello?", `there is no command "hello?"`}, // the conversation is closed
			{alice, "/kick Bob", "Bob is already banned from #lobby"},
			{bob, "join lobby", "you are banned"},
			{alice, "/ban bob forever rude", "bob is banned from #lobby (reason: rude)"},
			{bob, "join lobby", "you are banned from this room (reason: rude)"},
			{alice, "/unban bob", "bob is no longer banned from #lobby\n"},

			{alice, "/create plans --private", "you are in #plans"},
			{alice, "/invite bob", "* bob is invited to #plans\n"},
			{bob, "", "alice invites you to #plans; /accept #plans or /decline #plans\n"},
			{bob, "rooms", "alice invites you to #plans"},
			{bob, "messages", "hi @alice"},
			{bob, "decline plans", "you have left #plans"},
			{alice, "/invite bob", "is invited"},
			{bob, "accept plans", "you are in #plans (private, 2 members)"},
			{alice, "/remove bob", "* bob is not in #plans any more\n"},
			{alice, "/leave #plans", "you have left #plans"},
			{alice, "archive #lobby", "#lobby is archived"},
			{alice, "archived", "#lobby"},
			{alice, "archive lobby --remove", "#lobby is active"},
			{alice, "archived", "no archived conversations"},
			{alice, "delete_room lobby", "add --yes"},
			{alice, "delete_room lobby --yes", "deleted the room #lobby\n"},
			{bob, "join lobby", "there is no such room"},

			{alice, "profile display_name=Alice Lee hide_read_markers=true", "display_name=Alice Lee\navatar_uri=\nhide_presence=false hide_read_markers=true"},
			{alice, "profile age=5", `"age=5" is not a field of the profile`},
			{bob, "list alice", "alice        Alice Lee  last login"},
			{alice, "block bob", "you block bob\n"},
			{bob, "send alice why?", "does not accept messages or invitations from you\n"},
			{alice, "block bob --remove", "you block nobody\n"},
			{alice, "sessions", "(this session)\n"},
			{alice, "logout s999", "the session s999 has ended\n"},

			{alice, "status", "n1       leader    n1.sim:8443"},
			{alice, "connect n1.sim:8443", "connected to n1"},
			{alice, "connect n1", "is not of the form host:port"},
			{alice, "listen", "already appear"},
			{alice, "help hide", "/hide ID...: hide messages for you only"},
			{alice, "?", "Rooms: rooms archive"},
			{alice, "delete_account", "deleted the account alice"},
			{bob, "messages", "bob: hi @alice"},
			{bob, "logout", "logged out"},
			{bob, "messages", "log in first: /login NAME"},
			{bob, "login bob", "logged in as bob; 0 unread\n"},
		} {
			step.user.enter(step.line, step.want)
		}
	})
}

// TestCommands_WithoutQuorum checks that lists show the state of one node,
// and say so.
func TestCommands_WithoutQuorum(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withDirectory)
		alice := newTestUser(t, c)
		alice.enter("register alice", "registered")
		alice.enter("query alice", "each line is sent to alice")
		alice.enter("a note", "a note")

		c.Nodes[1].Kill()
		c.Nodes[2].Kill()
		alice.enter("/messages", "The cluster has no quorum now. This is the state of one node, and may be old:\n  1 ")
		alice.enter("/list", "and may be old:\nalice")
		alice.enter("another note", "the message is not confirmed yet; Ctrl-C gives up\nanother note\nno node can do this now")
	})
}

// TestListen checks that listen prints each event as a JSON object, and resumes
// after a cursor.
func TestListen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withDirectory)
		alice := newTestUser(t, c)
		bot := newTestUser(t, c)
		bot.interactive = false
		alice.enter("register alice", "registered")
		bot.enter("register bot", "registered")

		listen := func(line, want string) map[string]any {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				_ = bot.execute(ctx, line) // ends with ctx
			}()
			alice.enter("send bot hello", "sent")
			cancel()
			<-done

			var last map[string]any
			for line := range strings.Lines(bot.buf.text.String()) {
				last = nil
				if err := json.Unmarshal([]byte(line), &last); err != nil {
					t.Errorf("%s: %v", line, err)
				}
			}
			bot.enter("", want)
			return last
		}

		first := listen("listen --json", `.4294967295","event":"listening"}`)
		if first["event"] != "message" || first["conversation"] != "alice" || first["sender"] != "alice" || first["text"] != "hello" {
			t.Errorf("got %v", first)
		}

		alice.enter("send bot missed", "sent")
		listen("listen --json "+first["cursor"].(string), `"text":"missed"`)
	})
}

// TestTyping checks that the prompt shows who is typing a message, until the
// message arrives or the user pauses.
func TestTyping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := newTestUser(t, c)
		bob := newTestUser(t, c)
		alice.enter("register alice", "registered")
		bob.enter("register bob", "registered")
		alice.enter("query bob", "each line is sent to bob")
		bob.enter("query alice", "each line is sent to alice")
		alice.prompt.setUser("alice", "bob")

		expectPrompt := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			var got string
			alice.prompt.update(func() { got = alice.prompt.text() })
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}

		bob.sendTyping("/")
		expectPrompt(time.Second, "(alice to bob) ")

		bob.sendTyping("h")
		expectPrompt(time.Second, "(alice to bob, bob is typing) ")
		expectPrompt(client.TypingTimeout, "(alice to bob) ")

		bob.sendTyping("hi")
		expectPrompt(time.Second, "(alice to bob, bob is typing) ")
		bob.enter("hi", "bob: hi")
		expectPrompt(0, "(alice to bob) ")
	})
}

// TestCommands_ApplicationDenies: the user sees the reason of the application.
func TestCommands_ApplicationDenies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alice := newTestUser(t, chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if strings.HasSuffix(a.Method, "CreateRoom") {
					return chat.Reject("rooms need a paid plan")
				}
				return nil
			}
		})))

		alice.enter("register alice", "registered")
		alice.enter("create lobby", "not allowed: rooms need a paid plan\n")
	})
}

func TestCommands_Erase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := newTestUser(t, c)
		bob := newTestUser(t, c)
		alice.enter("register alice", "registered")
		bob.enter("register bob", "registered")
		alice.enter("send bob hello", "sent")

		alice.enter("delete_account --erase", "its messages are erased")
		time.Sleep(3 * time.Minute)
		bob.enter("messages --json", `"deleted":true`)
	})
}

// TestCommands_ThreadWithoutRoot: a thread can be read and continued after its
// root has expired.
func TestCommands_ThreadWithoutRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alice := newTestUser(t, chattest.New(t, 1))
		ctx := t.Context()
		alice.enter("register alice", "registered alice")
		room, err := alice.client.CreateRoom(ctx, "lobby")
		assert.NoError(t, err)
		_, err = alice.client.UpdateRoom(ctx, room.ID, client.RoomUpdate{Rules: &client.Rules{Retention: time.Minute}})
		assert.NoError(t, err)
		_, err = alice.client.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "root"})
		assert.NoError(t, err)

		for room.FirstSeq == 0 {
			alice.enter("/thread #lobby:1 earlier", "")
			time.Sleep(10 * time.Second)
			room, err = alice.client.Room(ctx, room.ID)
			assert.NoError(t, err)
		}

		alice.enter("/thread #lobby:1 later", "")
		alice.enter("/thread #lobby:1", "later")
	})
}

// A user learns of a mute everywhere, and of its end.
func TestCommands_MuteEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		bob := newTestUser(t, c)
		bob.enter("register bob", "bob")
		bob.enter("create lobby", "#lobby")

		if _, err := c.Nodes[0].Admin().Mute(t.Context(), admin.Everywhere, "bob", time.Minute, "spam"); err != nil {
			t.Fatal(err)
		}
		bob.enter("", "* you are muted everywhere until ")
		bob.enter("/send --json #lobby hello", "(reason: spam)")
		time.Sleep(time.Minute)
		bob.enter("", "* you are no longer muted everywhere")
	})
}
