package e2e

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func storedBytes(t *testing.T, c *chattest.Cluster, user string) int64 {
	response := must.Get(c.Leader().Admin().UpdateAccount(t.Context(), &adminpb.UpdateAccountRequest{User: user}))
	return response.Account.StoredBytes
}

// TestRequester_Quota sends many questions before the first answer. It expects
// that the calls end at the quota of the user, who learns why and can make
// room, and that no user can make another user pay.
func TestRequester_Quota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const quota = 30 << 10
		const size = 4600
		var calls atomic.Int32
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {
			Answer: func(_ context.Context, _ chat.Question, a *chat.Answer) error {
				calls.Add(1)
				time.Sleep(time.Second)
				a.SetChoices("More")
				_, err := io.WriteString(a, strings.Repeat("x", size))
				return err
			},
		}}))
		ctx := t.Context()
		alice := c.Client("alice")
		eve := c.Client("eve")
		must.Get(c.Leader().Admin().UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{QuotaBytes: new(int64(quota))}))
		room := roomWith(t, c, "help", "alice", "eve", "bot")

		for range 20 {
			must.Get(eve.Send(chat.OnBehalfOf(ctx, "alice"), room, client.Draft{Text: "?"}))
		}
		time.Sleep(30 * time.Second)

		all := answers(t, eve, room)
		if got := storedBytes(t, c, "eve"); got > quota+size+200 || len(all) != 6 || calls.Load() != 6 {
			t.Fatalf("eve stores %d bytes after %d calls and %d answers, want 6 of both", got, calls.Load(), len(all))
		}
		if got := storedBytes(t, c, "alice"); got > 500 {
			t.Errorf("alice pays %d bytes", got)
		}
		last := all[5]
		if last.StreamState != 0 || last.Requester != "eve" {
			t.Errorf("the last answer is %v, and belongs to %q", last.StreamState, last.Requester)
		}
		_, err := eve.Send(ctx, room, client.Draft{Text: "?"})
		expectError(t, err, client.ErrQuotaExceeded)

		expectError(t, alice.Delete(ctx, last.RoomID, last.Seq), client.ErrNotAllowed)
		must.Do(eve.Delete(ctx, last.RoomID, all[0].Seq, last.Seq))
		ask(t, eve, room, "?")
		ask(t, alice, room, "?")
		time.Sleep(5 * time.Second)
		if len(answers(t, eve, room)) != 8 {
			t.Error("the bot has not answered both users")
		}
	})
}

// TestRequester_OrdinaryUse expects that the default quota lasts for 50 long
// answers every day, however many appends they have.
func TestRequester_OrdinaryUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {
			Answer: func(_ context.Context, _ chat.Question, a *chat.Answer) error {
				for range 46 {
					must.Get(io.WriteString(a, strings.Repeat("x", 100)))
					time.Sleep(250 * time.Millisecond)
				}
				return nil
			},
		}}))

		ask(t, c.Client("alice"), roomWith(t, c, "help", "alice", "bot"), strings.Repeat("?", 200))
		time.Sleep(15 * time.Second)
		if got := storedBytes(t, c, "alice"); got < 4800 || got*50*365 > state.DefaultQuota {
			t.Errorf("a question with its answer costs %d bytes", got)
		}
	})
}

// TestRequester_Erasure repeats a user's address in each way that bots and the
// application have, and expects that the erasure leaves none of it.
func TestRequester_Erasure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "12 Elm Road"
		var c *chattest.Cluster
		staff := client.ToKey("staff")
		erased := make(chan struct{})
		lateErr := make(chan error, 1)
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			if q.Room.Key == "late" {
				<-erased
				lateErr <- echo(ctx, q, a)
				return nil
			}

			text := q.Message.Text
			file := must.Get(q.Client.Upload(ctx, strings.NewReader(text), client.UploadOptions{}))
			card := client.Draft{Type: "card", Text: text, Attachments: []client.Attachment{file}}
			must.Get(q.Client.Send(ctx, client.ToRoom(q.Room.ID), card))
			must.Get(c.Nodes[0].Admin().Post(ctx, staff, client.Draft{Text: "internal: " + text}))
			must.Get(q.Client.Send(client.WithUserLimits(ctx), client.ToRoom(q.Room.ID), client.Draft{Text: text}))
			_, err := io.WriteString(a, strings.Repeat(text, 2000)) // in two messages
			return err
		}

		c = chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		ctx := t.Context()
		host := c.Leader().Admin()
		alice := c.Client("alice")
		bob := c.Client("bob")
		must.Get(host.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "remote", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
		token := must.Get(host.CreateToken(ctx, &adminpb.CreateTokenRequest{User: "remote"})).Token
		remote := must.Get(client.Dial(ctx, []string{c.Nodes[0].Addr},
			client.WithDialer(c.Dialer("remote")), client.WithTrustedNetwork(), client.WithToken(token)))
		defer remote.Close()

		roomWith(t, c, "staff", "bob")
		group := roomWith(t, c, "group", "alice", "bob", "bot", "remote")
		question := ask(t, alice, group, address)
		ask(t, bob, group, "stays")
		rooms := []client.Target{staff, group}
		for _, to := range []client.Target{
			client.ToUser("bot"), client.ToThread(question.RoomID, question.Seq), roomWith(t, c, "late", "alice", "bot"),
		} {
			rooms = append(rooms, client.ToRoom(ask(t, alice, to, address).RoomID))
		}

		reply := client.Draft{Text: address, ReplyTo: question.Seq}
		w := remote.Stream(ctx, group, reply)
		must.Get(io.WriteString(w, strings.Repeat(address, 2000)))
		must.Do(w.Close())
		direct := must.Get(remote.Send(ctx, client.ToUser("alice"), client.Draft{Text: address}))
		rooms = append(rooms, client.ToRoom(direct.RoomID))
		must.Get(remote.Send(client.WithUserLimits(ctx), group, reply))

		pair := roomWith(t, c, "pair", "alice", "remote")
		root := ask(t, alice, roomWith(t, c, "trio", "alice", "bob", "remote"), address)
		ask(t, alice, pair, address)
		for _, to := range []client.Target{pair, pair, client.ToThread(root.RoomID, root.Seq)} {
			sent := must.Get(remote.Send(ctx, to, client.Draft{Text: address}))
			rooms = append(rooms, client.ToRoom(sent.RoomID))
		}

		must.Get(remote.Send(ctx, group, client.Draft{Text: "stays"}))
		must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "remote", QuotaBytes: new(int64(1 << 20))}))
		must.Get(remote.Send(ctx, group, reply))
		must.Get(host.Post(ctx, group, reply))
		must.Get(host.PostAs(chat.OnBehalfOf(ctx, "Alice"), "", group, client.Draft{Text: address}))
		must.Get(host.Post(chat.OnBehalfOf(ctx, ""), group, client.Draft{Text: "stays", ReplyTo: question.Seq}))
		time.Sleep(3 * time.Second)

		var export strings.Builder
		must.Do(alice.Export(ctx, &export))
		if s := export.String(); !strings.Contains(s, address+address) || strings.Contains(s, "internal") || strings.Contains(s, "stays") {
			t.Error("the export lacks the answers, or has messages for others")
		}
		if m := collect(t, bob.History(ctx, staff, client.Query{}))[0]; m.Requester != "" {
			t.Errorf("a note in another room reveals %q", m.Requester)
		}
		file := answers(t, alice, group)[0].Attachments[0].URI

		must.Get(host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "alice", Erase: true}))
		expectError(t, host.Download(ctx, file, io.Discard), client.ErrNoSuchFile)
		time.Sleep(61 * time.Second)
		must.Do(must.Get(c.Leader().Client(ctx, "alice")).Close()) // a new account with her name
		close(erased)
		_, err := remote.Send(ctx, group, reply)
		if late := <-lateErr; !errors.Is(late, client.ErrNoSuchUser) || !errors.Is(err, client.ErrNoSuchUser) {
			t.Errorf("late answers: got %v and %v, want %v", late, err, client.ErrNoSuchUser)
		}

		kept := 0
		for _, room := range rooms {
			for _, m := range collect(t, host.History(ctx, room, client.Query{})) {
				if strings.Contains(m.Text, "stays") {
					kept++
				} else if m.Text != "" {
					t.Errorf("message %s:%d of %q remains: %.30q", m.RoomID, m.Seq, m.Sender, m.Text)
				}
			}
		}
		if kept != 7 {
			t.Errorf("%d messages of others remain, want 7", kept)
		}
	})
}

// TestRequester_LatePost: what a bot says in its direct room is erased with the
// other user, so it must not arrive after the erasure. A retry is not a late
// post.
func TestRequester_LatePost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1)
		host := c.Leader().Admin()
		must.Get(host.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "bot", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
		direct := client.ToRoom(must.Get(c.Client("alice").OpenDirect(ctx, "bot")).ID)
		notice := must.Get(host.Post(ctx, direct, client.Draft{Text: "a notice"}))
		draft := client.Draft{Text: "12 Elm Road"}
		first := must.Get(host.PostAs(ctx, "bot", direct, draft))

		must.Get(host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "alice", Erase: true}))
		time.Sleep(2 * time.Minute)
		for _, to := range []client.Target{direct, client.ToThread(notice.RoomID, notice.Seq)} {
			_, err := host.PostAs(ctx, "bot", to, draft)
			expectError(t, err, client.ErrNoSuchUser)
		}

		draft.OperationID = first.OperationID
		if retry := must.Get(host.PostAs(ctx, "bot", direct, draft)); retry.Seq != first.Seq {
			t.Errorf("the retry has the number %d, want %d", retry.Seq, first.Seq)
		}
	})
}
