package webpush

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// tokenBytesPerEntry is the number of bytes of push tokens that count as one
// notification toward maxRemembered.
const tokenBytesPerEntry = 200

// leftover is a notification that is out of date, usually because its message
// was read, and that devices may still show. [chat.Node.Recipients] omits the
// readers of a message when it is deleted, so the Sender must remember them.
type leftover struct {
	seq    uint64
	tokens []string
	size   int // its share of devices.size
}

// addLeftover records that the devices with these tokens keep a notification.
func (d *devices) addLeftover(user string, shown *notification, tokens []string) {
	if isInvitation := shown.FirstSeq == 0; isInvitation {
		return
	}

	if d.leftovers[shown.Tag] == nil {
		d.leftovers[shown.Tag] = map[string]leftover{}
	}
	if shown.Tag != shown.RoomID {
		d.leftoverThreads.add(shown.RoomID, shown.Tag)
	}

	size := 1 + len(strings.Join(tokens, ""))/tokenBytesPerEntry
	d.leftovers[shown.Tag][user] = leftover{seq: shown.FirstSeq, tokens: tokens, size: size}
	d.size += size
}

// removeLeftover forgets the leftover that n replaces or closes, if any.
func (d *devices) removeLeftover(user string, n *notification) {
	users := d.leftovers[n.Tag]
	d.size -= users[user].size
	delete(users, user)
	if len(users) == 0 {
		delete(d.leftovers, n.Tag)
		d.leftoverThreads.remove(n.RoomID, n.Tag)
	}
}

// findDeletedLeftovers returns the push messages that close the leftovers whose
// messages an event deletes. The expiry of a message does not count, because
// each pause in a room with a retention would then end with a needless
// notification.
func (d *devices) findDeletedLeftovers(e chat.Event) map[slot]notification {
	if !deletesMessage(e) && !deletesRoom(e) {
		return nil
	}

	found := map[slot]notification{}
	for _, tag := range d.deletedTags(e) {
		for user, l := range d.leftovers[tag] {
			if !deletesRoom(e) && l.seq != e.Message.Seq {
				continue
			}
			found[slot{user, tag}] = notification{
				Action:         actionClose,
				Tag:            tag,
				RoomID:         cmp.Or(e.Room.ParentID, e.RoomID),
				FirstSeq:       1,
				LastSeq:        l.seq,
				IsDeletion:     true,
				tokens:         l.tokens,
				closesLeftover: true,
			}
		}
	}
	return found
}

// deletedTags returns the tags of the leftovers that a deletion may concern.
func (d *devices) deletedTags(e chat.Event) []string {
	tags := []string{e.RoomID}
	if deletesRoom(e) {
		tags = slices.AppendSeq(tags, maps.Keys(d.leftoverThreads[e.RoomID]))
	}
	return tags
}

func deletesMessage(e chat.Event) bool {
	return e.Kind == client.MessageChanged && !e.Message.DeleteTime.IsZero()
}

func deletesRoom(e chat.Event) bool { return !e.Room.DeleteTime.IsZero() }
