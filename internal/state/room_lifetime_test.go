package state

import (
	"fmt"
	"maps"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
)

// cleanDeletedRooms does the leader's work for deleted rooms, without regard to
// sinks.
func (h *harness) cleanDeletedRooms() {
	for rooms := []uint64{0}; len(rooms) > 0; {
		rooms = must.Get(h.newView().DeletedRooms())
		for _, room := range rooms {
			h.mustApply(Actor{}, &CleanRoom{Room: room})
		}
	}
}

// forgetRooms forgets all ended rooms, and returns their number.
func (h *harness) forgetRooms() (n int) {
	var at ExpiryPosition
	for {
		c := must.Get(h.newView().NextForgetRoom(h.nowMS+1, &at))
		if c == nil {
			return n
		}
		h.mustApply(Actor{}, c)
		if h.newView().room(c.Room) == nil {
			n++
		}
	}
}

// checkBatches checks that a node which applies the log in batches of a size gets
// the same state.
func (h *harness) checkBatches(t *testing.T, size int) {
	batched := newHarness(t)
	for len(batched.log) < len(h.log) {
		batched.applyBatch(batched.missingEntries(h, size))
	}
	checkEqual(t, batched, h)
}

func TestLifetime(t *testing.T) {
	h := newHarness(t)
	ann := h.addUser("ann")
	match := &EnsureRoom{Key: "match", Members: []string{"ann"}, DeleteAfterMs: new(int64(10 * minuteMS)), MustExist: true}
	h.checkRejected(Actor{}, nil, match, chaterr.ErrNoSuchRoom)
	h.checkRejected(Actor{}, nil, &EnsureRoom{Key: "match", DeleteAfterMs: new(int64(1))}, chaterr.ErrInvalid)
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "match", Members: match.Members}).Room
	h.mustApply(ann, &SendMessage{Target: ToRoom(room), Text: "root"})

	existsAfter := func(minutes int64) bool {
		h.nowMS += minutes * minuteMS
		h.mustApply(Actor{}, &ExpireRooms{BeforeMs: h.nowMS})
		h.checkUsage()
		return isManaged(h.newView().room(room))
	}
	assert.True(t, existsAfter(60))
	late := h.newULID()
	h.nowMS += minuteMS
	h.apply(Actor{}, h.newULID(), match)
	h.checkRejected(Actor{}, late, &EnsureRoom{Key: "match", DeleteAfterMs: new(int64(minuteMS))}, chaterr.ErrOperationTooOld)
	assert.True(t, existsAfter(9), "the lifetime counts from the call")

	h.mustApply(ann, &SendMessage{Target: ToRoom(room), Text: "more"})
	assert.True(t, existsAfter(9))
	h.mustApply(ann, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "reply"})
	assert.True(t, existsAfter(9))
	h.mustApply(Actor{}, match) // which must not restart the lifetime

	h.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, LegalHold: new(true)})
	assert.True(t, existsAfter(2))
	h.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, LegalHold: new(false)})
	assert.False(t, existsAfter(0))
	h.checkRejected(Actor{}, nil, match, chaterr.ErrNoSuchRoom)
}

// TestLifetime_Restarts: a call that changes a room grants the whole lifetime
// that it names.
func TestLifetime_Restarts(t *testing.T) {
	h := newHarness(t)
	h.addUser("ann")
	for _, c := range []*EnsureRoom{{}, {Members: []string{"ann"}}, {Archived: new(true)}} {
		c.Key = "match"
		c.DeleteAfterMs = new(int64(10 * minuteMS))
		room := h.mustApply(Actor{}, c).Room
		h.nowMS += 9 * minuteMS
		h.mustApply(Actor{}, &ExpireRooms{BeforeMs: h.nowMS})
		assert.True(t, isManaged(h.newView().room(room)), "%v", c)
	}
}

// TestLifetime_EndOfHold: the end of a hold deletes an overdue room only with
// consent.
func TestLifetime_EndOfHold(t *testing.T) {
	h := newHarness(t)
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "match", DeleteAfterMs: new(int64(minuteMS))}).Room
	hold := func(isHeld bool) *AdminSetRecordKeeping {
		return &AdminSetRecordKeeping{Room: room, LegalHold: &isHeld}
	}
	h.mustApply(Actor{}, hold(true))
	assert.NoError(t, Err(h.applyEntry(h.expecting(Actor{}, hold(false), &Expectation{}))[0]))

	h.mustApply(Actor{}, hold(true))
	h.nowMS += 2 * minuteMS
	found := h.confirm(Actor{}, hold(false)).Expected.Consequences
	assert.True(t, found.DeletesRoom && found.DeletesRecord)
}

// TestLifetime_Audience: the viewers of a forgotten room have still not met,
// even those whose records stay because they had left before it got a lifetime.
func TestLifetime_Audience(t *testing.T) {
	SetTestMemberEventLimit(1)
	defer SetTestMemberEventLimit(0)

	h := newHarness(t)
	ann, ben := h.addUser("ann"), h.addUser("ben")
	h.addUser("cem")
	h.addUser("dan")
	names := []string{"cem", "dan", "ann", "ben"}
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "live", Members: names, Rules: &Rules{Send: RoleModerator}}).Room
	h.mustApply(Actor{}, &RemoveMembers{Room: room, Members: names[2:]})
	h.mustApply(Actor{}, &EnsureRoom{Key: "live", DeleteAfterMs: new(int64(minuteMS))})

	h.nowMS += 2 * minuteMS
	h.mustApply(Actor{}, &ExpireRooms{BeforeMs: h.nowMS})
	h.cleanDeletedRooms()
	assert.Equal(t, 1, h.forgetRooms())
	assert.False(t, must.Get(h.newView().Viewer(ann.Account, SeesNoAudience).HasMet(ben.Account)))
}

// TestLifetime_LeavesNothing: after each round of matches, the state has as
// many records as after the first.
func TestLifetime_LeavesNothing(t *testing.T) {
	SetTestMemberEventLimit(maxForgottenMembers / 2)
	defer SetTestMemberEventLimit(0)

	h := newHarness(t)
	var names []string
	for i := range maxForgottenMembers {
		names = append(names, fmt.Sprint("user", i))
		h.addUser(names[i])
	}
	ann := h.addUser("ann")
	h.addUser("bot")
	customer := h.addUser("customer")

	var first map[string]int
	for range 2 {
		room := h.mustApply(Actor{}, &EnsureRoom{Key: "match", Members: names}).Room
		h.mustApply(Actor{}, &EnsureRoom{Key: "match", Members: []string{"ann"}, DeleteAfterMs: new(int64(minuteMS))})
		h.mustApply(ann, &SendMessage{Target: ToRoom(room), Text: "gg", Mentions: names[:1]})
		h.mustApply(ann, &React{Room: room, Seq: 1, Key: "a"})
		post := func(root uint64) *Result {
			m := &SendMessage{Target: ToRoom(room), ThreadRoot: root, Text: "x", Mentions: names[:1]}
			c := h.newCommand(Actor{}, nil, &PostMessage{Sender: "bot", Message: m})
			c.Requester = &customer.Account
			r := h.applyEntry(c)[0]
			assert.NoError(t, Err(r))
			return r
		}
		for range maxCleanup + 1 {
			h.mustApply(ann, &HideMessages{Room: room, Seqs: []uint64{post(0).Seq}})
		}
		expired := post(1).Room
		h.mustApply(ann, &HideMessages{Room: post(2).Room, Seqs: []uint64{1}})
		for range minRange + 1 {
			post(3)
		}
		h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 4})
		h.mustApply(Actor{}, &TrimRoom{Room: expired, FirstSeq: 2})
		h.mustApply(Actor{}, &TrimRoom{Room: post(3).Room, FirstSeq: 2})
		h.mustApply(ann, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Favorite: true}})
		h.mustApply(Actor{}, &AdminRestrict{Restrict: &Restrict{Room: room, Name: "ann", Kind: Mute}})
		h.mustApply(Actor{}, &AdminRestrict{Restrict: &Restrict{Room: room, Name: "user1", Kind: Ban}})
		h.mustApply(Actor{}, &RemoveMembers{Room: room, Members: names[2:4]})
		h.mustApply(Actor{}, &EnsureRoom{Key: "match", Archived: new(true)})

		h.nowMS += 2 * minuteMS
		h.mustApply(Actor{}, &ExpireRooms{BeforeMs: h.nowMS})
		h.cleanDeletedRooms()
		assert.Equal(t, 1, h.forgetRooms())

		counts := map[string]int{}
		for letter, kind := range recordKinds {
			if kind.name != "" && letter != keyWords {
				counts[kind.name] = h.countRecords(byte(letter))
			}
		}
		if first == nil {
			first = maps.Clone(counts)
		}
		assert.Equal(t, first, counts)
		assert.Equal(t, 0, counts["Room"]+counts["Member"]+counts["Follower"]+counts["HiddenMessage"])
		h.checkUsage()
	}
	h.checkBatches(t, 1000)
}

// TestLifetime_Random: whatever has happened in a room, no later command or
// read fails after the state has forgotten it.
func TestLifetime_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 50)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		forgotten := 0
		for range 8 {
			h.applyRandom(g, 100)
			for _, key := range []string{"key0", "key1"} {
				h.mustApply(Actor{}, &EnsureRoom{Key: key, DeleteAfterMs: new(int64(minuteMS))})
			}
			h.nowMS += 2 * minuteMS
			h.mustApply(Actor{}, &ExpireRooms{BeforeMs: h.nowMS})
			h.cleanDeletedRooms()
			forgotten += h.forgetRooms()
			h.checkUsage()

			v := h.newView()
			for _, account := range g.Accounts {
				events, _, _, err := v.EventsSince(account, Position{}, 10_000, &Backlog{})
				assert.NoError(t, err)
				for _, e := range events {
					assert.NotZero(t, e.Kind, "%+v", e)
				}
				must.Get(v.Export(account, ExportCursor{Index: h.index}, func(any) bool { return true }))
				for _, other := range g.Accounts {
					must.Get(v.Viewer(account, SeesNoAudience).HasMet(other))
				}
			}
		}
		h.checkBatches(t, 2+g.IntN(40))
		assert.NotZero(t, forgotten)
		assert.Zero(t, h.state.meta.Quarantined)
	})
}

// TestLifetime_OpenStreams: the end of many rooms reads the open messages of
// other rooms once, and still interrupts the message of an ending room for the
// sinks.
func TestLifetime_OpenStreams(t *testing.T) {
	const rooms, streams = 100, 500
	h := newHarness(t)
	h.addSink("sink")
	stream := func(key string) *PostMessage {
		return &PostMessage{Message: &SendMessage{Target: ToKey(key), Text: key, Stream: true}}
	}
	h.mustApply(Actor{}, &EnsureRoom{Key: "world"})
	for range streams {
		h.mustApply(Actor{}, stream("world"))
	}

	endRooms := func(n int, change func()) {
		for i := range n {
			h.mustApply(Actor{}, &EnsureRoom{Key: fmt.Sprint("match", i), DeleteAfterMs: new(int64(minuteMS))})
		}
		change()
		h.nowMS += 2 * minuteMS
		h.mustApply(Actor{}, &ExpireRooms{BeforeMs: h.nowMS})
	}

	var reads atomic.Int64
	endRooms(rooms, func() { h.state.CountReads(&reads) })
	assert.Equal(t, rooms, len(must.Get(h.newView().DeletedRooms())))
	assert.True(t, reads.Load() < 4*streams+30*rooms, "%d reads", reads.Load())

	var open uint64
	endRooms(1, func() { open = h.mustApply(Actor{}, stream("match0")).Room })
	assert.Equal(t, StreamInterrupted, h.newView().message(open, 1).StreamState)
}
