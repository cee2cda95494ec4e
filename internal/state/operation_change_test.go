package state

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// newChangeScene returns a user, and a room of that user with one message.
func newChangeScene(t *testing.T, level uint32) (h *harness, ann Actor, room uint64) {
	t.Helper()
	h = newHarnessAt(t, level)
	ann = h.addUser("ann")
	room = h.mustApply(ann, &CreateRoom{Name: "team"}).Room
	h.mustApply(ann, &SendMessage{Target: ToRoom(room), Text: "hello"})
	return h, ann, room
}

// TestOrder_LateChange: a change from a device without a network does not undo
// two newer ones that cancel each other.
func TestOrder_LateChange(t *testing.T) {
	const favorite, level = 1 << 4, 1 << 1
	changes := map[string]func(room uint64, isOn bool) proto.Message{
		"reaction": func(room uint64, isOn bool) proto.Message {
			return &React{Room: room, Seq: 1, Key: "👍", Remove: !isOn}
		},
		"pin":  func(room uint64, isOn bool) proto.Message { return &PinMessage{Room: room, Seq: 1, Remove: !isOn} },
		"save": func(room uint64, isOn bool) proto.Message { return &SaveMessage{Room: room, Seq: 1, Remove: !isOn} },
		"favorite": func(room uint64, isOn bool) proto.Message {
			return &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Favorite: isOn}, Mask: favorite}
		},
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			h, ann, room := newChangeScene(t, 3)
			old := h.newCommand(ann, h.newULID(), change(room, true))
			unrelated := []*Command{
				h.newCommand(ann, h.newULID(), &React{Room: room, Seq: 1, Key: "🎉"}),
				h.newCommand(ann, h.newULID(), &UpdateNotificationSettings{
					Room:     room,
					Settings: &NotificationSettings{Level: NotifyNone},
					Mask:     level,
				}),
			}

			h.nowMS += 60_000
			h.mustApply(ann, change(room, true))
			h.mustApply(ann, change(room, false))
			assert.Equal(t, fsmpb.Reason_REASON_OPERATION_TOO_OLD, h.applyEntry(old)[0].Reason)
			for _, r := range h.applyEntry(unrelated...) {
				assert.NoError(t, Err(r))
			}

			// The late changes of one device arrive in their order.
			h.nowMS += 1000
			on := h.newCommand(ann, h.newULID(), change(room, true))
			off := h.newCommand(ann, h.newULID(), change(room, false))
			h.nowMS += 60_000
			for _, r := range h.applyEntry(on, off) {
				assert.NoError(t, Err(r))
			}
		})
	}
}

// TestOrder_RandomChanges: in whatever order late changes arrive, the newest one
// of each object wins.
func TestOrder_RandomChanges(t *testing.T) {
	h, ann, room := newChangeScene(t, 3)
	keys := []string{"🎉", "👍"}
	for seed := range uint64(20) {
		g := rand.New(rand.NewPCG(seed, 0))
		want := map[string]bool{}
		var calls []*Command
		for i := range 8 {
			h.nowMS++
			key := keys[i%2]
			want[key] = g.IntN(2) == 0
			calls = append(calls, h.newCommand(ann, h.newULID(), &React{Room: room, Seq: 1, Key: key, Remove: !want[key]}))
		}

		h.nowMS += lateAfter.Milliseconds()
		for _, i := range g.Perm(len(calls)) {
			h.applyEntry(calls[i])
		}
		v := h.newView()
		var m fsmpb.Message
		v.get(messageKey(room, 1), &m)
		for key, isOn := range want {
			assert.Equal(t, isOn, slices.Contains(v.ownReactions(ann.Account, room, 1, &m), key), "seed %d", seed)
		}
	}
}

// TestOrder_RecentChanges: the record has a limit, ends with its account, and
// does not exist at level 2.
func TestOrder_RecentChanges(t *testing.T) {
	for level, want := range map[uint32]int{2: 0, 3: maxRecentChanges} {
		h, ann, room := newChangeScene(t, level)
		for i := range maxRecentChanges + 1 {
			seq := h.mustApply(ann, &SendMessage{Target: ToRoom(room), Text: strconv.Itoa(i)}).Seq
			h.mustApply(ann, &SaveMessage{Room: room, Seq: seq})
		}

		size := 0
		h.newView().readValue(recentChangesKey(ann.Account), func(value []byte) error {
			size = len(value)
			return nil
		})
		assert.Equal(t, want*recentChangeSize, size)

		h.mustApply(ann, &DeleteAccount{PasswordVersion: h.newView().account(ann.Account).PasswordVersion})
		assert.Equal(t, 0, h.countRecords(keyRecentChanges))
	}
}
