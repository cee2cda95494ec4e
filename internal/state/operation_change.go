package state

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"google.golang.org/protobuf/proto"
)

// A device without a network sends its changes hours later. By then, the user
// may have made the same change on another device, and undone it. The state
// then looks untouched, so each account has a record of its recent changes, and
// their times order such calls as in operation_order.go.

const (
	// maxRecentChanges limits that record. An object that has dropped out of it
	// accepts a late change.
	maxRecentChanges = 64

	// recentChangeSize is the size of a recentChange in the record, in bytes.
	recentChangeSize = 16
)

// recentChange has the hash of an object, and the time of its newest change.
type recentChange struct {
	object uint64
	timeMS int64
}

// orderChange rejects a late command that would undo a newer change of the same
// account, and otherwise records its time. It runs after all other writes.
func (t *tx) orderChange(payload proto.Message) (rejection *Result) {
	if t.batch.meta.Level < 3 || t.account == 0 {
		return nil
	}
	objects, noun := changedObjects(payload)
	if len(objects) == 0 {
		return nil
	}

	changes := t.recentChanges(t.account)
	for _, object := range objects {
		var newestMS int64
		if i := slices.IndexFunc(changes, func(c recentChange) bool { return c.object == object }); i >= 0 {
			newestMS = changes[i].timeMS
			changes = slices.Delete(changes, i, i+1)
		}
		if t.isOvertaken(newestMS) && len(t.changes) > 0 {
			return overtaken(noun)
		}
		changes = append(changes, recentChange{object, t.newestTime(newestMS)})
	}

	t.putRecentChanges(t.account, changes)
	return nil
}

// changedObjects returns the hashes of the objects that a command sets, if its
// user can undo that, and a noun for them.
func changedObjects(payload proto.Message) (objects []uint64, noun string) {
	switch c := payload.(type) {
	case *React:
		return []uint64{hashObject("react"+c.Key, c.Room, c.Seq)}, "reaction"
	case *PinMessage:
		return []uint64{hashObject("pin", c.Room, c.Seq)}, "pin"
	case *SaveMessage:
		return []uint64{hashObject("save", c.Room, c.Seq)}, "saved message"
	case *UpdateNotificationSettings:
		// A later level must keep these numbers for the commands of this level.
		for _, field := range []uint64{1, 2, 3, 4} {
			if c.Mask == 0 || c.Mask&(1<<field) != 0 {
				objects = append(objects, hashObject("settings", c.Room, field))
			}
		}
		return objects, "settings"
	default:
		return nil, ""
	}
}

func hashObject(name string, room, number uint64) uint64 {
	h := fnv.New64a()
	h.Write(appendNumbers([]byte(name), room, number))
	return h.Sum64()
}

// recentChanges omits the changes that no acceptable operation ID precedes.
func (t *tx) recentChanges(account uint64) (changes []recentChange) {
	oldestMS := t.batch.meta.TimeMs - OperationWindow.Milliseconds()
	t.readValue(recentChangesKey(account), func(value []byte) error {
		for ; len(value) >= recentChangeSize; value = value[recentChangeSize:] {
			c := recentChange{binary.BigEndian.Uint64(value), int64(binary.BigEndian.Uint64(value[8:]))}
			if c.timeMS >= oldestMS {
				changes = append(changes, c)
			}
		}
		return nil
	})
	return changes
}

func (t *tx) putRecentChanges(account uint64, changes []recentChange) {
	var value []byte
	for _, c := range changes[max(0, len(changes)-maxRecentChanges):] {
		value = appendNumbers(value, c.object, uint64(c.timeMS))
	}
	t.set(recentChangesKey(account), value)
}

// removeRecentChanges is for the deletion of an account.
func (t *tx) removeRecentChanges(account uint64) {
	if k := recentChangesKey(account); t.has(k) {
		t.remove(k)
	}
}
