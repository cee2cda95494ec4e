package state

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
)

// pushUser is a member with random settings.
type pushUser struct {
	Actor
	name                        string
	level                       NotificationLevel
	muted, blocks, online, left bool
	read                        uint64
	tokens                      []string
}

// applyToAll applies one command for each user, in one entry. A nil payload
// omits the user.
func (h *harness) applyToAll(users []pushUser, payload func(*pushUser) proto.Message) []*Result {
	h.t.Helper()
	var commands []*Command
	for i := range users {
		if p := payload(&users[i]); p != nil {
			commands = append(commands, h.newCommand(users[i].Actor, nil, p))
		}
	}
	return h.applyEntry(commands...)
}

func (h *harness) addPushUsers(n int, room uint64) []pushUser {
	users := make([]pushUser, n)
	for i := range users {
		users[i].name = fmt.Sprint("user", i)
	}
	for i, r := range h.applyToAll(users, func(u *pushUser) proto.Message { return &RegisterAccount{Name: u.name, PasswordHash: "hash"} }) {
		users[i].Account = r.Account
	}
	for session, token := range []string{"phone", "phone", "tablet"} {
		for i, r := range h.applyToAll(users, func(u *pushUser) proto.Message {
			return &CreateSession{Account: u.Account, TokenHash: tokenHash(fmt.Sprint(u.name, "/", session)), PasswordVersion: 1}
		}) {
			users[i].Session, users[i].tokens = r.Session, []string{"phone", "tablet"}
		}
		h.applyToAll(users, func(*pushUser) proto.Message { return &UpdateSession{PushToken: &token} })
	}
	h.applyToAll(users, func(*pushUser) proto.Message { return &JoinRoom{Room: room} })
	return users
}

// TestPush compares Recipients with the rules in the schema.
func TestPush(t *testing.T) {
	for _, members := range []int{20, 100, 101, 1001} {
		t.Run(fmt.Sprint(members, " members"), func(t *testing.T) { testPush(t, members, false) })
	}
	t.Run("thread", func(t *testing.T) { testPush(t, 150, true) })
}

func testPush(t *testing.T, members int, thread bool) {
	h, random := newHarness(t), rand.New(rand.NewPCG(1, uint64(members)))
	sender := h.addUser("sender")
	parent := h.mustApply(sender, &CreateRoom{Name: "room"}).Room
	users, room := h.addPushUsers(members-1, parent), parent
	if h.mustApply(sender, &SendMessage{Target: ToRoom(room), Text: "first"}); thread {
		room = h.mustApply(sender, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "first"}).Room
		h.applyToAll(users, func(*pushUser) proto.Message { return &UpdateNotificationSettings{Room: room} })
	}
	messages := []*SendMessage{2: {}, {}, {MentionsEveryone: true}, {MentionsEveryone: true, Silent: true}, {MentionsEveryone: true}}
	const deleted = 6
	for _, u := range users[:15] {
		messages[3].Mentions = append(messages[3].Mentions, u.name)
	}
	for _, m := range messages[2:] {
		m.Target, m.Text = ToRoom(room), "hello"
		h.mustApply(sender, m)
	}
	h.mustApply(sender, &DeleteMessages{Room: room, Seqs: []uint64{deleted}})
	h.applyToAll(users, func(u *pushUser) proto.Message {
		muteEnd := h.nowMS + 1 - random.Int64N(5)
		u.level, u.muted, u.online = NotificationLevel(random.IntN(4)), muteEnd > h.nowMS, random.IntN(6) == 0
		return &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: u.level, MuteEndTimeMs: muteEnd}}
	})
	h.applyToAll(users, func(u *pushUser) proto.Message {
		switch n := random.IntN(7); {
		case n == 0:
			u.blocks = true
			return &BlockAccount{Name: "sender"}
		case n == 1:
			u.read = 1 + random.Uint64N(4)
			return &MarkRead{Room: room, Seq: u.read}
		case n == 2:
			u.tokens = u.tokens[:1]
			return &RevokeSession{}
		case n == 3 && thread:
			u.left = true
			return &LeaveRoom{Room: parent}
		}
		return nil
	})
	v := h.newView()
	online := func(account uint64) bool { return users[account-users[0].Account].online }
	for seq := uint64(2); seq <= deleted; seq++ {
		var got, want []Recipient
		for _, u := range users {
			m := messages[seq]
			mentioned := m.MentionsEveryone || slices.Contains(m.Mentions, u.name)
			all := u.level == 0 && (thread || members <= 100) || u.level == NotifyAll && (thread || members <= 1000)
			if (all || mentioned) && u.level != NotifyNone && !u.muted && !u.blocks && !u.online && !u.left && u.read < seq && !m.Silent && seq != deleted {
				want = append(want, Recipient{u.name, mentioned, u.tokens})
			}
		}
		for next, more := uint64(0), true; more; more = next != 0 {
			var page []Recipient
			page, next, _ = v.Recipients(room, seq, next, 30, online)
			got = append(got, page...)
		}
		if v.err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("message %d notifies %v, %v, want %v", seq, got, v.err, want)
		}
	}
}

func TestBadge(t *testing.T) {
	h := newHarness(t)
	alice, bob := h.addUser("alice"), h.addUser("bob")
	room := h.mustApply(alice, &SendMessage{Target: ToUser("bob"), Text: "plain"}).Room
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "mention", Mentions: []string{"bob"}})
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "reply", Mentions: []string{"bob"}, ThreadRoot: 1})
	for level, want := range map[NotificationLevel]int{NotifyAll: 3, NotifyMentions: 2, NotifyNone: 1} {
		h.mustApply(bob, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: level}})
		if got, err := h.newView().Badge(bob.Account); got != want || err != nil {
			t.Errorf("%v: got %d, %v, want %d", level, got, err, want)
		}
	}
}

// BenchmarkRecipients finds the recipients of a message to 1,000 members with
// three sessions each.
func BenchmarkRecipients(b *testing.B) {
	h := newHarness(b)
	sender := h.addUser("sender")
	room := h.mustApply(sender, &CreateRoom{Name: "room"}).Room
	h.addPushUsers(999, room)
	h.mustApply(sender, &SendMessage{Target: ToRoom(room), Text: "hello", MentionsEveryone: true})
	for v := h.newView(); b.Loop(); {
		if _, _, err := v.Recipients(room, 1, 0, 1000, func(uint64) bool { return false }); err != nil {
			b.Fatal(err)
		}
	}
}
