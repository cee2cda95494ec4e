package state

import (
	"math/rand/v2"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
)

func (h *harness) sendHavingSeen(a Actor, c *SendMessage, seen uint64) *Result {
	h.t.Helper()
	command := h.newCommand(a, nil, c)
	command.SeenSeq = &seen
	r := h.applyEntry(command)[0]
	assert.NoError(h.t, Err(r))
	return r
}

// TestSeenSeq_Random: a user's unread messages are exactly those of others after
// the last one that the user has seen, whatever the user has sent meanwhile.
func TestSeenSeq_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 20)}, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newTeamOf(newHarness(t), PrivateRoom)
		r.setRole(r.alice, "eve", RoleModerator)
		r.mustApply(r.eve, &UpdateAccount{HideReadMarkers: new(true)})
		users := []Actor{r.alice, r.eve}

		type sent struct {
			sender   Actor
			mentions bool
		}
		var messages []sent
		seen := map[Actor]uint64{}
		for range 80 {
			user := users[random.IntN(2)]
			last := uint64(len(messages))
			seq := random.Uint64N(last + 1)
			c := &SendMessage{Target: ToRoom(r.room), Text: "x", MentionsEveryone: random.IntN(3) == 0}

			switch n := random.IntN(8); {
			case n == 0:
				seq = last
				r.mustApply(user, c)
				messages = append(messages, sent{user, c.MentionsEveryone})
			case n == 1 && seq > 0:
				r.mustApply(user, &MarkRead{Room: r.room, Seq: seq})
			default:
				r.sendHavingSeen(user, c, seq)
				messages = append(messages, sent{user, c.MentionsEveryone})
			}
			seen[user] = max(seen[user], seq)

			for _, user := range users {
				var unread, mentions uint64
				for _, m := range messages[seen[user]:] {
					if m.sender != user {
						unread++
					}
					if m.sender != user && m.mentions {
						mentions++
					}
				}
				room := must.Get(r.newView().Room(user.Account, r.room))
				assert.Equal(t, []uint64{unread, mentions}, []uint64{room.Unread, room.UnreadMentions})
			}
		}
	})
}

// TestSeenSeq_Flag: a message says whether it shows what its sender has read.
func TestSeenSeq_Flag(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	c := &SendMessage{Target: ToRoom(r.room), Text: "x"}
	flag := func(seen uint64) bool {
		seq := r.sendHavingSeen(r.eve, c, seen).Seq
		return r.newView().message(r.room, seq).KeepsReadMarker
	}

	assert.False(t, flag(0))
	assert.False(t, flag(0), "she has missed only her own message")
	r.mustApply(r.alice, c)
	assert.True(t, flag(2))
	assert.False(t, flag(4))

	r.mustApply(r.alice, &UpdateMessage{Room: r.room, Seq: 3, Text: "@eve", Mentions: []string{"eve"}})
	assert.True(t, flag(5))
	assert.Equal(t, 1, must.Get(r.newView().Room(r.eve.Account, r.room)).UnreadMentions)
}

// TestSeenSeq_Thread: a reply does not mark the replies as read that have crossed it.
func TestSeenSeq_Thread(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "root"})
	reply := &SendMessage{Target: ToRoom(r.room), ThreadRoot: 1, Text: "x"}
	r.mustApply(r.alice, reply)

	thread := r.sendHavingSeen(r.eve, reply, 0).Room
	assert.Equal(t, 1, must.Get(r.newView().Room(r.eve.Account, thread)).Unread)

	r.mustApply(r.eve, &MarkRead{Room: r.room, Seq: 1})
	assert.Equal(t, []uint64{r.room}, must.Get(r.newView().UnreadRoomOrder(r.eve.Account, r.nowMS)))
	r.mustApply(r.eve, &MarkRead{Room: thread, Seq: 2})
	assert.Zero(t, len(must.Get(r.newView().UnreadRoomOrder(r.eve.Account, r.nowMS))))
}
