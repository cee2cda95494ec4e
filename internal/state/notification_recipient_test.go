package state

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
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
	register := func(u *pushUser) proto.Message { return &RegisterAccount{Name: u.name, PasswordHash: "hash"} }
	for i, r := range h.applyToAll(users, register) {
		users[i].Account = r.Account
	}

	for session, token := range []string{"phone", "phone", "tablet"} {
		sessions := h.applyToAll(users, func(u *pushUser) proto.Message {
			return &CreateSession{Account: u.Account, TokenHash: tokenHash(fmt.Sprint(u.name, "/", session)), PasswordVersion: 1}
		})
		for i, r := range sessions {
			users[i].Session = r.Session
			users[i].tokens = []string{users[i].name + "/phone", users[i].name + "/tablet"}
		}
		h.applyToAll(users, func(u *pushUser) proto.Message { return &UpdateSession{PushToken: new(u.name + "/" + token)} })
	}

	h.applyToAll(users, func(*pushUser) proto.Message { return &JoinRoom{Room: room} })
	return users
}

func sentEvent(v *View, room, seq uint64) *SinkEvent {
	return &SinkEvent{Event: newMessageEvent(room, seq, v.message(room, seq))}
}

// TestPush compares Recipients with the rules in the schema.
func TestPush(t *testing.T) {
	random := randomized.Rand(t)
	for _, members := range []int{20, 100, 101, 1001} {
		t.Run(fmt.Sprint(members, " members"), func(t *testing.T) { testPush(t, random, members, false) })
	}
	t.Run("thread", func(t *testing.T) { testPush(t, random, 150, true) })
}

func testPush(t *testing.T, random *rand.Rand, members int, thread bool) {
	h := newHarness(t)
	sender := h.addUser("sender")
	parent := h.mustApply(sender, &CreateRoom{Name: "room"}).Room
	users := h.addPushUsers(members-1, parent)
	room := parent
	h.mustApply(sender, &SendMessage{Target: ToRoom(room), Text: "first"})
	if thread {
		room = h.mustApply(sender, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "first"}).Room
		h.applyToAll(users, func(*pushUser) proto.Message { return &UpdateNotificationSettings{Room: room} })
	}

	messages := []*SendMessage{2: {}, {}, {MentionsEveryone: true}, {MentionsEveryone: true, Silent: true}, {MentionsEveryone: true}}
	const deleted = 6
	for _, u := range users[:15] {
		messages[3].Mentions = append(messages[3].Mentions, u.name)
	}
	for _, m := range messages[2:] {
		m.Target = ToRoom(room)
		m.Text = "hello"
		h.mustApply(sender, m)
	}
	h.mustApply(sender, &DeleteMessages{Room: room, Seqs: []uint64{deleted}})

	h.applyToAll(users, func(u *pushUser) proto.Message {
		muteEnd := h.nowMS + 1 - random.Int64N(5)
		u.level = NotificationLevel(random.IntN(4))
		u.muted = muteEnd > h.nowMS
		u.online = random.IntN(6) == 0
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
			all := (u.level == 0 && (thread || members <= 100)) || (u.level == NotifyAll && (thread || members <= 1000))
			isReachable := u.level != NotifyNone && !u.muted && !u.blocks && !u.online && !u.left
			isUnread := u.read < seq && !m.Silent && seq != deleted
			if (all || mentioned) && isReachable && isUnread {
				want = append(want, Recipient{
					User:       u.name,
					Action:     ShowNotification,
					Room:       room,
					FirstSeq:   seq,
					LastSeq:    seq,
					SinceMS:    v.message(room, seq).TimeMs,
					Mentioned:  mentioned,
					PushTokens: u.tokens,
				})
			}
		}

		for next, more := uint64(0), true; more; more = next != 0 {
			var page []Recipient
			page, next, _ = v.Recipients(sentEvent(v, room, seq), next, 30, online)
			got = append(got, page...)
		}
		if v.err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("message %d notifies %v, %v, want %v", seq, got, v.err, want)
		}
	}
}

func TestBadge(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	room := h.mustApply(alice, &SendMessage{Target: ToUser("bob"), Text: "plain"}).Room
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "mention", Mentions: []string{"bob"}})
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "reply", Mentions: []string{"bob"}, ThreadRoot: 1})

	for level, want := range map[NotificationLevel]int{NotifyAll: 3, NotifyMentions: 2, NotifyNone: 0} {
		h.mustApply(bob, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: level}})
		if got, err := badgeOf(h.newView(), bob.Account, h.nowMS); got != want || err != nil {
			t.Errorf("%v: got %d, %v, want %d", level, got, err, want)
		}
	}

	end := h.nowMS + dayMS
	h.mustApply(bob, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{MuteEndTimeMs: end}})
	for nowMS, want := range map[int64]int{end - 1: 0, end: 3} {
		if got, err := badgeOf(h.newView(), bob.Account, nowMS); got != want || err != nil {
			t.Errorf("%d ms before the end of a mute: got %d, %v, want %d", end-nowMS, got, err, want)
		}
	}
}

// expectActions checks the recipients of the events that wait for the sink
// "push". They have the form "bob show 1-1". The end of an open range is 99.
func (h *harness) expectActions(want ...string) {
	h.t.Helper()
	var got []string
	events := h.takeEvents("push")
	v := h.newView()
	for i := range events {
		for next, more := uint64(0), true; more; more = next != 0 {
			var page []Recipient
			page, next, _ = v.Recipients(&events[i], next, 300, func(uint64) bool { return false })
			for _, r := range page {
				action := []string{"", "show", "update", "close"}[r.Action]
				got = append(got, fmt.Sprintf("%s %s %d-%d", r.User, action, r.FirstSeq, min(r.LastSeq, 99)))
			}
		}
	}
	if v.err != nil || !slices.Equal(got, want) {
		h.t.Errorf("got %q, %v, want %q", got, v.err, want)
	}
}

// A user is told once of a mention, however late the sink is, and learns when
// the notification is out of date. In a large room, that needs the mentions
// that the message no longer has.
func TestRecipients_Mention(t *testing.T) {
	for _, others := range heavy.Choose([]int{0}, []int{0, maxMembersAll}) {
		h := newHarness(t)
		ada := h.addUser("ada")
		ben := h.addUser("ben")
		room := h.mustApply(ada, &CreateRoom{Name: "room"}).Room
		h.mustApply(ben, &JoinRoom{Room: room})
		h.mustApply(ben, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: NotifyMentions}})
		if others > 0 {
			h.addPushUsers(others, room)
		}
		h.addSink("push")
		send := func(mentions ...string) {
			h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "text", Mentions: mentions})
		}
		edit := func(seq uint64, mentions ...string) {
			h.mustApply(ada, &UpdateMessage{Room: room, Seq: seq, Text: "edited", Mentions: mentions})
		}

		send()
		edit(1, "ben")
		h.mustApply(ada, &React{Room: room, Seq: 1, Key: "x"})
		h.mustApply(ada, &PinMessage{Room: room, Seq: 1})
		h.expectActions("ben show 1-1")
		edit(1)
		h.expectActions("ben close 1-1")
		edit(1, "ben")
		h.expectActions("ben update 1-1")

		send()
		h.mustApply(ben, &MarkRead{Room: room, Seq: 2})
		h.expectActions("ada close 1-1", "ben close 1-2") // the marker of ada was before the edit
		edit(1, "ben")
		edit(2, "ben")
		h.expectActions("ben show 2-2")
		h.mustApply(ada, &DeleteMessages{Room: room, Seqs: []uint64{1, 2}})
		h.expectActions("ben close 2-2")

		send("ben")
		h.expectActions("ada close 1-2", "ben show 3-3")
		h.mustApply(ada, &DeleteAccount{PasswordVersion: 1, Erase: true})
		h.mustApply(Actor{}, &EraseMessages{Account: ada.Account, Room: room, Seqs: []uint64{3}})
		h.expectActions("ben close 3-3")
	}
}

func TestRecipients_InvitationAndRoom(t *testing.T) {
	h := newHarness(t)
	ada := h.addUser("ada")
	ben := h.addUser("ben")
	cem := h.addUser("cem")
	room := h.mustApply(ada, &CreateRoom{Name: "room"}).Room
	h.mustApply(cem, &JoinRoom{Room: room})
	h.addSink("push")

	h.mustApply(cem, &SetRole{Room: room, Name: "ben", Role: RoleInvited})
	h.mustApply(ada, &SetRole{Room: room, Name: "ben", Role: RoleInvited}) // replaces that of cem
	h.expectActions("ben show 0-0")
	h.mustApply(ada, &SetRole{Room: room, Name: "ben", Role: RoleNone})
	h.expectActions("ben close 0-99")
	for _, role := range []Role{RoleBanned, RoleNone} {
		h.mustApply(ada, &SetRole{Room: room, Name: "ben", Role: role, EndBan: role == RoleNone})
	}
	h.mustApply(ben, &JoinRoom{Room: room})
	h.mustApply(ada, &SetRole{Room: room, Name: "ben", Role: RoleModerator})
	h.mustApply(ben, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Favorite: true}})
	h.expectActions()

	h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "expires"})
	h.expectActions("ben show 1-1", "cem show 1-1")
	h.mustApply(cem, &MarkRead{Room: room, Seq: 1})
	h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 2})
	h.expectActions("cem close 1-1", "ben close 1-1")
	h.mustApply(ada, &DeleteRoom{Room: room})
	h.mustApply(Actor{}, &CleanRoom{Room: room})
	h.expectActions("ada close 0-99", "ben close 0-99", "cem close 0-99")
}

// A block closes the notifications of the blocked account, also if other
// messages follow them, and no other notification.
func TestRecipients_Block(t *testing.T) {
	for level, want := range map[NotificationLevel][]string{
		NotifyAll:      {"ben close 1-1", "ben close 3-4"},
		NotifyMentions: {"ben close 1-1", "ben close 4-4"},
		NotifyNone:     nil,
	} {
		r := newUnreadRoom(t)
		r.mustApply(r.ben, &UpdateNotificationSettings{Room: r.id, Settings: &NotificationSettings{Level: level}})
		r.send(r.ada, 2, &SendMessage{})
		r.mustApply(r.ben, &MarkRead{Room: r.id, Seq: 2})
		r.edit(r.id, 1, "ben")
		r.send(r.ada, 1, &SendMessage{})
		r.send(r.ada, 1, &SendMessage{Mentions: []string{"ben"}})
		r.send(r.cleo, 1, &SendMessage{Mentions: []string{"ben"}})

		r.addSink("push")
		r.mustApply(r.ben, &BlockAccount{Name: "ada"})
		r.expectActions(want...)
	}
}

// An expiry closes the notifications of mentions in a room of any size. Members
// who cannot have been notified get nothing, because messages expire all the
// time.
func TestRecipients_Expiry(t *testing.T) {
	for _, others := range []int{0, maxMembersAll} {
		r := newUnreadRoom(t)
		for _, a := range []Actor{r.ben, r.cleo} {
			r.mustApply(a, &UpdateNotificationSettings{Room: r.id, Settings: &NotificationSettings{Level: NotifyMentions}})
		}
		if others > 0 {
			r.addPushUsers(others, r.id)
		}

		r.send(r.ada, 1, &SendMessage{Mentions: []string{"cleo"}, Silent: true})
		r.send(r.ada, 1, &SendMessage{Mentions: []string{"cleo"}})
		r.send(r.ada, 1, &SendMessage{})
		r.mustApply(r.ben, &MarkRead{Room: r.id, Seq: 3})
		r.edit(r.id, 3, "ben")

		r.addSink("push")
		for i, want := range [][]string{nil, {"cleo close 2-2"}, {"ben close 3-3"}} {
			r.mustApply(Actor{}, &TrimRoom{Room: r.id, FirstSeq: uint64(i) + 2})
			r.expectActions(want...)
		}
	}
}

// The messages of large rooms do not keep the badge from a direct message, and
// long messages of a blocked account cause limited work.
func TestBadge_Cost(t *testing.T) {
	heavy.Only(t)
	r := newUnreadRoom(t)
	r.mustApply(r.ben, &BlockAccount{Name: "ada"})
	var rooms []uint64
	for i := range maxBadgeReads/maxCountCost + 2 {
		room := r.mustApply(r.ada, &CreateRoom{Name: fmt.Sprint("room", i)}).Room
		r.mustApply(r.ben, &JoinRoom{Room: room})
		r.send(r.ada, maxCountCost/16, &SendMessage{Target: ToRoom(room), Text: strings.Repeat("x", MaxText-1)})
		rooms = append(rooms, room)
	}
	r.send(r.cleo, 1, &SendMessage{Target: ToUser("ben")})

	v := r.newView()
	if _, err := badgeOf(v, r.ben.Account, r.nowMS); err != nil || v.countCost > maxBadgeReads+maxCountCost {
		t.Errorf("the badge has cost %d, %v, want about %d", v.countCost, err, maxBadgeReads)
	}

	for _, room := range rooms {
		r.mustApply(r.ben, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: NotifyMentions}})
	}
	v = r.newView()
	if got, err := badgeOf(v, r.ben.Account, r.nowMS); got != 1 || err != nil || v.countCost > 10 {
		t.Errorf("got the badge %d for the cost %d, %v, want 1 for almost nothing", got, v.countCost, err)
	}
}

// Whatever happens, Recipients tells nobody of a message more than twice: when
// it is sent, and when an edit adds the mention. Only an account that can read
// a message receives its text.
func TestRecipients_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(1, 10)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		told := map[string]bool{}
		h.addSink("push")

		for range 40 {
			h.applyRandom(g, g.IntN(30))
			events := h.takeEvents("push")
			v := h.newView()
			for _, e := range events {
				page, _, err := v.Recipients(&e, 0, 1000, func(uint64) bool { return false })
				assert.NoError(t, err)
				for _, r := range page {
					if r.Action == CloseNotification || r.FirstSeq == 0 {
						continue
					}
					if ok, _ := v.CanRead(v.accountID(r.User), &Event{Room: r.Room, Seq: r.FirstSeq}); !ok {
						t.Errorf("%+v cannot read the message", r)
					}
					if r.Action == ShowNotification {
						id := fmt.Sprint(r.User, " ", r.Room, r.FirstSeq, e.Kind)
						if told[id] {
							t.Errorf("%+v is told again", r)
						}
						told[id] = true
					}
				}
			}
		}
	})
}

func TestRemovePushToken(t *testing.T) {
	h := newHarness(t)
	users := h.addPushUsers(2, h.mustApply(h.addUser("owner"), &CreateRoom{Name: "room"}).Room)
	for _, name := range []string{"user0", "user0", "nobody"} {
		h.mustApply(Actor{}, &RemovePushToken{Name: name, PushToken: "user0/phone"})
	}
	v := h.newView()
	if got := fmt.Sprint(v.pushTokens(users[0].Account), v.pushTokens(users[1].Account)); got != "[user0/tablet] [user1/phone user1/tablet]" {
		t.Errorf("the users have the tokens %s", got)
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
		if _, _, err := v.Recipients(sentEvent(v, room, 1), 0, 1000, func(uint64) bool { return false }); err != nil {
			b.Fatal(err)
		}
	}
}

// badgeOf returns the sum of the unread counts of an account, up to MaxUnread.
func badgeOf(v *View, account uint64, nowMS int64) (badge int, err error) {
	counts, err := v.UnreadCounts(account, nowMS, MaxUnread)
	for _, c := range counts {
		badge += c.Messages
	}
	return min(badge, MaxUnread), err
}
