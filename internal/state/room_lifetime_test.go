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
		if c.Last {
			n++
		}
	}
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

// TestLifetime_LeavesNothing: after each round of matches, the state has as
// many records as after the first.
func TestLifetime_LeavesNothing(t *testing.T) {
	h := newHarness(t)
	var names []string
	for i := range maxForgottenMembers {
		names = append(names, fmt.Sprint("user", i))
		h.addUser(names[i])
	}
	ann := h.addUser("ann")

	var first map[string]int
	for range 2 {
		room := h.mustApply(Actor{}, &EnsureRoom{Key: "match", Members: names}).Room
		h.mustApply(Actor{}, &EnsureRoom{Key: "match", Members: []string{"ann"}, DeleteAfterMs: new(int64(minuteMS))})
		h.mustApply(ann, &SendMessage{Target: ToRoom(room), Text: "gg", Mentions: names[:1]})
		h.mustApply(ann, &React{Room: room, Seq: 1, Key: "a"})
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
		assert.Equal(t, 0, counts["Room"]+counts["Member"])
		h.checkUsage()
	}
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
