package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func withBots(bots map[string]chat.Bot) chattest.Option {
	return chattest.WithOptions(func(_ int, o *chat.Options) { o.Bots = bots })
}

func echo(_ context.Context, q chat.Question, a *chat.Answer) error {
	_, err := io.WriteString(a, "re: "+q.Message.Text)
	return err
}

// roomWith returns the target for a new room of the application.
func roomWith(t *testing.T, c *chattest.Cluster, key string, members ...string) client.Target {
	room := must.Get(c.Leader().Admin().EnsureRoom(t.Context(), admin.Room{Key: key, Members: members}))
	return client.ToRoom(room.ID)
}

func ask(t *testing.T, user *client.Client, to client.Target, text string) client.Receipt {
	return must.Get(user.Send(t.Context(), to, client.Draft{Text: text, Mentions: []string{"bot"}}))
}

// answers returns the messages of the user "bot", oldest first.
func answers(t *testing.T, user *client.Client, to client.Target) []client.Message {
	all := collect(t, user.History(t.Context(), to, client.Query{OldestFirst: true}))
	return slices.DeleteFunc(all, func(m client.Message) bool { return m.Sender != "bot" })
}

// expectAnswers waits for three seconds, and checks the answers so far. Their
// texts end with a mark if they are not finished.
func expectAnswers(t *testing.T, user *client.Client, to client.Target, want ...string) {
	t.Helper()
	time.Sleep(3 * time.Second)

	marks := map[client.StreamState]string{
		client.StreamOpen:        " (open)",
		client.StreamStopped:     " (stopped)",
		client.StreamInterrupted: " (interrupted)",
	}
	var got []string
	for _, m := range answers(t, user, to) {
		got = append(got, m.Text+marks[m.StreamState])
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the answers are %q, want %q", got, want)
	}
}

// TestBot has two bots that answer everything. It expects that they answer the
// user in each kind of conversation, and neither each other nor the host.
func TestBot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			a.SetChoices(fmt.Sprint(q.Mentioned), "key "+q.Room.Key, fmt.Sprint(q.Room.Members))
			return echo(ctx, q, a)
		}
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{
			"bot":   {DisplayName: "Assistant", Answer: answer},
			"other": {Answer: echo},
		}))
		alice := c.Client("alice")
		host := c.Leader().Admin()
		if a := must.Get(alice.Accounts(ctx, "bot"))[0]; !a.Bot || a.DisplayName != "Assistant" {
			t.Errorf("the account of the bot is %+v", a)
		}

		room := roomWith(t, c, "help", "alice", "bot", "other")
		first := ask(t, alice, room, "one")
		must.Get(host.Post(ctx, client.ToRoom(first.RoomID), client.Draft{Text: "from the host"}))
		expectAnswers(t, alice, room, "re: one")
		if m := answers(t, alice, room)[0]; m.ReplyTo != first.Seq || m.Choices[1] != "key help" {
			t.Errorf("the answer is %+v", m)
		}
		if last := must.Get(alice.Room(ctx, first.RoomID)).LastSeq; last != 4 {
			t.Errorf("the room has %d messages, want 4", last)
		}

		private := client.ToRoom(must.Get(alice.CreatePrivateRoom(ctx, "private", "bot")).ID)
		for _, to := range []client.Target{private, client.ToUser("bot"), client.ToThread(first.RoomID, first.Seq)} {
			ask(t, alice, to, "two")
			expectAnswers(t, alice, to, "re: two")
		}
		thread := answers(t, alice, client.ToThread(first.RoomID, first.Seq))[0]
		if want := []string{"true", "key help", "3"}; !slices.Equal(thread.Choices, want) {
			t.Errorf("in a thread, the bot has seen %q, want %q", thread.Choices, want)
		}

		slow := must.Get(alice.CreatePrivateRoom(ctx, "slow", "bot")).ID
		must.Get(alice.UpdateRoom(ctx, slow, client.RoomUpdate{Rules: &client.Rules{SlowMode: time.Hour}}))
		ask(t, alice, client.ToRoom(slow), "one")
		ask(t, alice, client.ToRoom(slow), "two")
		expectAnswers(t, alice, client.ToRoom(slow), "re: one", "re: two")

		without := roomWith(t, c, "without", "alice")
		ask(t, alice, without, "three")
		expectAnswers(t, alice, without)

		must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "bot", Disabled: new(true)}))
		ask(t, alice, room, "disabled")
		expectAnswers(t, alice, room, "re: one")
		must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "bot", Disabled: new(false)}))
		ask(t, alice, room, "enabled")
		expectAnswers(t, alice, room, "re: one", "re: enabled")
	})
}

// TestBot_BeforeJoin lets a bot read old events again after it has joined a
// room, because a slow answer holds its stored position during a restart. It
// expects no call for the messages from before the bot's arrival.
func TestBot_BeforeJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			if q.Room.Key == "slow" {
				<-ctx.Done()
			}
			return echo(ctx, q, a)
		}
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		alice := c.Client("alice")
		n := c.Leader()

		ask(t, alice, roomWith(t, c, "slow", "alice", "bot"), "hold the position")
		room := roomWith(t, c, "help", "alice")
		root := ask(t, alice, room, "private")
		thread := client.ToThread(root.RoomID, root.Seq)
		ask(t, alice, thread, "private")
		roomWith(t, c, "help", "alice", "bot")

		n.Kill()
		n.Restart()
		must.Do(n.Ready(t.Context()))
		for _, to := range []client.Target{room, thread} {
			ask(t, alice, to, "public")
			expectAnswers(t, alice, to, "re: public")
		}
	})
}

// TestBot_AfterInvitation expects answers to the messages that a bot has missed
// between an invitation and its acceptance, and to no earlier ones.
func TestBot_AfterInvitation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := c.Client("alice")
		n := c.Leader()
		restart := func(bots map[string]chat.Bot) {
			n.Stop()
			n.Options.Bots = bots
			n.Restart()
			must.Do(n.Ready(t.Context()))
		}

		bots := map[string]chat.Bot{"bot": {Answer: echo}}
		restart(bots)
		restart(nil) // the events now wait for the bot

		id := must.Get(alice.CreatePrivateRoom(t.Context(), "private")).ID
		ask(t, alice, client.ToRoom(id), "private")
		must.Do(alice.Invite(t.Context(), id, "bot"))
		ask(t, alice, client.ToRoom(id), "one")
		ask(t, alice, client.ToRoom(id), "two")

		restart(bots)
		expectAnswers(t, alice, client.ToRoom(id), "re: one", "re: two")
	})
}

// TestBot_Name expects that a bot and a user never share an account.
func TestBot_Name(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		c.Client("alice")
		n := c.Leader()
		n.Stop()
		n.Options.Bots = map[string]chat.Bot{"alice": {Answer: echo}, "bot": {Answer: echo}}
		n.Restart()
		must.Do(n.Ready(t.Context()))

		waitForSinkFinding(c, "SINK_FAILS", `"alice" is the account of a user`)
		_, err := c.Dial().Register(t.Context(), "Bot", chattest.Password)
		expectError(t, err, client.ErrNameTaken)
		_, err = n.Admin().EnsureRoom(t.Context(), admin.Room{Key: "help", Members: []string{"alice"}})
		expectError(t, err, client.ErrNameTaken)
	})
}

// TestBot_Authenticator expects that the application cannot authenticate a user
// as the bot, and that the account of the bot returns after its deletion.
func TestBot_Authenticator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHostCluster(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: echo}}))
		_, err := c.Client("bot").OwnAccount(t.Context())
		expectError(t, err, client.ErrNotAllowed)

		alice := c.Client("alice")
		for range 2 {
			ask(t, alice, client.ToUser("bot"), "one")
			expectAnswers(t, alice, client.ToUser("bot"), "re: one")
			must.Get(c.Leader().Admin().DeleteAccount(t.Context(), &adminpb.DeleteAccountRequest{User: "bot"}))
			time.Sleep(time.Second)
		}
	})
}

// TestBot_KilledLeaders expects exactly one answer to each of 200 questions, in
// their order, although five leaders are killed and one is cut off.
func TestBot_KilledLeaders(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		c := chattest.New(t, 3, withBots(map[string]chat.Bot{"bot": {
			Answer: func(_ context.Context, _ chat.Question, a *chat.Answer) error {
				time.Sleep(70 * time.Millisecond)
				_, err := fmt.Fprint(a, "call ", calls.Add(1))
				time.Sleep(70 * time.Millisecond)
				return err
			},
		}}))
		alice := c.Client("alice")
		rooms := []client.Target{roomWith(t, c, "a", "alice", "bot"), roomWith(t, c, "b", "alice", "bot")}

		want := make([][]uint64, len(rooms))
		for i := range 200 {
			want[i%2] = append(want[i%2], ask(t, alice, rooms[i%2], "question").Seq)
			time.Sleep(40 * time.Millisecond)

			old := c.Leader()
			if i == 10 {
				c.Isolate(old)
				c.Leader(old)
				c.Heal()
			} else if i%35 == 34 {
				old.Kill()
				c.Leader(old)
				old.Restart()
			}
		}

		time.Sleep(20 * time.Second)
		for i, room := range rooms {
			var got []uint64
			for _, m := range answers(t, alice, room) {
				got = append(got, m.ReplyTo)
				if m.StreamState == client.StreamOpen {
					t.Errorf("answer %d is still open", m.Seq)
				}
			}
			if !slices.Equal(got, want[i]) {
				t.Errorf("the answers are for the questions\n%v, want\n%v", got, want[i])
			}
		}
	})
}

// TestBot_Resume ends leaders in the middle of an answer, while a later
// question in another room is already answered.
func TestBot_Resume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withBots(map[string]chat.Bot{"bot": {
			Answer: func(ctx context.Context, q chat.Question, a *chat.Answer) error {
				err := echo(ctx, q, a)
				if q.Message.Text == "long" {
					<-ctx.Done()
				}
				return err
			},
			Resume: func(_ context.Context, q chat.Question, a *chat.Answer) error {
				_, err := fmt.Fprintf(a, "after %q", q.Interrupted.Text)
				return err
			},
		}}))
		alice := c.Client("alice")
		stop := func(n *chattest.Node) {
			must.Do(n.Close()) // gives up before the bot's Timeout
			n.Stop()
		}

		for i, end := range []func(*chattest.Node){(*chattest.Node).Kill, stop} {
			long := roomWith(t, c, fmt.Sprint("long", i), "alice", "bot")
			short := roomWith(t, c, fmt.Sprint(i), "alice", "bot")
			ask(t, alice, long, "long")
			ask(t, alice, long, "next")
			ask(t, alice, short, "short")
			expectAnswers(t, alice, long, "re: long (open)")

			old := c.Leader()
			end(old)
			c.Leader(old)
			expectAnswers(t, alice, long, "re: long (interrupted)", `after "re: long"`, "re: next")
			expectAnswers(t, alice, short, "re: short")
			old.Restart()
		}
	})
}

// TestBot_ManyCustomers lets 100 rooms ask concurrently, and each answer takes
// 20 s. It expects that all answers begin within a second.
func TestBot_ManyCustomers(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		if spread := measureFirstWords(t, 20*time.Second); spread > time.Second {
			t.Errorf("the last answer has begun %v after the first, want at most 1s", spread)
		}
	})
}

// measureFirstWords returns the time between the beginnings of the first and
// the last of 100 answers, as a reader sees them.
func measureFirstWords(t *testing.T, answerTime time.Duration) time.Duration {
	c := chattest.New(t, 3, withBots(map[string]chat.Bot{"bot": {
		Answer: func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			err := echo(ctx, q, a)
			select {
			case <-time.After(answerTime):
			case <-ctx.Done():
			}
			return err
		},
	}}))

	alice := c.Client("alice")
	var rooms []client.Target
	for i := range 100 {
		rooms = append(rooms, roomWith(t, c, fmt.Sprint(i), "alice", "bot"))
	}

	sub := must.Get(alice.Subscribe(t.Context(), client.SubscribeOptions{}))
	defer sub.Close()
	var askers sync.WaitGroup
	defer askers.Wait()
	for _, room := range rooms {
		askers.Go(func() { ask(t, alice, room, "question") })
	}

	var times []time.Time
	for len(times) < len(rooms) {
		if e := must.Get(sub.Next(t.Context())); e.Kind == client.MessageSent && e.Message.Sender == "bot" {
			times = append(times, time.Now())
		}
	}
	return times[len(times)-1].Sub(times[0])
}

// TestBot_Faults has a bot that fails in each way. It expects that the room
// continues, that other rooms do not wait, and that the log names the bot.
func TestBot_Faults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		causes := make(chan error, 1)
		defer close(release)
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			err := echo(ctx, q, a)
			switch q.Message.Text {
			case "panic":
				panic("a defect")
			case "error":
				return errors.New("the model is down")
			case "hang":
				<-release
			case "think":
				<-ctx.Done()
				causes <- context.Cause(ctx)
			}
			return err
		}

		core, logs := observer.New(zap.WarnLevel)
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer, Timeout: 10 * time.Second}}),
			chattest.WithOptions(func(_ int, o *chat.Options) { o.Logger = zap.New(core) }))
		alice := c.Client("alice")
		room := roomWith(t, c, "room", "alice", "bot")
		other := roomWith(t, c, "other", "alice", "bot")

		asked := ask(t, alice, other, "think")
		expectAnswers(t, alice, other, "re: think (open)")
		must.Do(alice.Stop(t.Context(), asked.RoomID, asked.Seq+1))
		expectError(t, <-causes, client.ErrStreamEnded)

		for _, text := range []string{"panic", "error", "hang", "last"} {
			ask(t, alice, room, text)
		}
		ask(t, alice, other, "meanwhile")
		expectAnswers(t, alice, other, "re: think (stopped)", "re: meanwhile")
		time.Sleep(10 * time.Second)
		expectAnswers(t, alice, room,
			"re: panic (interrupted)", "re: error (interrupted)", "re: hang (interrupted)", "re: last")

		log := fmt.Sprint(logs.FilterField(zap.String("bot", "bot")).All())
		for _, want := range []string{"a defect", "the model is down", "has not returned", "Timeout of 10s"} {
			if !strings.Contains(log, want) {
				t.Errorf("the log lacks %q: %s", want, log)
			}
		}
	})
}

// TestBot_Threads lets a bot hang in more threads of one user than it answers
// at a time. It expects that other rooms and users get their answers.
func TestBot_Threads(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			if q.Room.Key != "other" {
				<-ctx.Done()
			}
			return echo(ctx, q, a)
		}
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		alice := c.Client("alice")
		bob := c.Client("bob")
		other := roomWith(t, c, "other", "alice", "bob", "bot")

		flood := func(key string, threads int) {
			room := roomWith(t, c, key, "alice", "bot")
			for range threads {
				root := ask(t, alice, room, "root")
				ask(t, alice, client.ToThread(root.RoomID, root.Seq), "reply")
			}
		}

		flood("large", 130)
		ask(t, alice, other, "one")
		expectAnswers(t, alice, other, "re: one")

		for i := range 15 {
			flood(fmt.Sprint(i), 15)
		}
		ask(t, bob, other, "two")
		expectAnswers(t, alice, other, "re: one", "re: two")
	})
}
