package webpush

import (
	"maps"
	"slices"
	"time"
)

// maxRemembered is the number of notifications at which devices
// forgets everything.
const maxRemembered = 500_000

// devices remembers what the devices of users show. A deletion appears as a
// notification of its own, so the Sender sends it only to users whose devices
// may show the deleted text.
//
// This memory belongs to one process. A notification from the time before since
// may come from another leader, so its deletion is always sent.
type devices struct {
	term  uint64    // of raft
	since time.Time // from then on, shown has all notifications
	size  int       // of shown and leftovers, in notifications

	shown     map[slot]*notification         // without the texts
	leftovers map[string]map[string]leftover // by tag and user

	// Only the end of a room or of a membership concerns the threads of that
	// room. No other event examines more than one tag.
	shownThreads    threadIndex[slot]   // by user and room
	leftoverThreads threadIndex[string] // by room
}

// slot is the place of one notification on the devices of a user.
type slot struct{ user, tag string }

// threadIndex has the tags of some threads of each room.
type threadIndex[Room comparable] map[Room]map[string]bool

func (x threadIndex[Room]) add(room Room, thread string) {
	if x[room] == nil {
		x[room] = map[string]bool{}
	}
	x[room][thread] = true
}

func (x threadIndex[Room]) remove(room Room, thread string) {
	delete(x[room], thread)
	if len(x[room]) == 0 {
		delete(x, room)
	}
}

// beginTerm prepares for events of a term. In another term, another node may
// have sent notifications.
func (d *devices) beginTerm(term uint64) {
	if d.shown == nil || term != d.term || d.size >= maxRemembered {
		*d = devices{
			term:      term,
			since:     time.Now(),
			shown:     map[slot]*notification{},
			leftovers: map[string]map[string]leftover{},

			shownThreads:    threadIndex[slot]{},
			leftoverThreads: threadIndex[string]{},
		}
	}
}

// apply records a push message for a user, and returns the message to queue in
// its place. ok is false if it changes no notification. The notifications that
// n updates or closes are not older than since.
func (d *devices) apply(user string, n notification, since time.Time) (_ notification, ok bool) {
	if n.closesLeftover {
		d.removeLeftover(user, &n)
		return n, true
	}

	old := d.shown[slot{user, n.Tag}]
	if n.Action == actionShow {
		d.removeLeftover(user, &n)
		if old == nil {
			d.size++
		}
		if n.Tag != n.RoomID {
			d.shownThreads.add(slot{user, n.RoomID}, n.Tag)
		}
		d.shown[slot{user, n.Tag}] = &notification{ID: n.ID, Tag: n.Tag, RoomID: n.RoomID, FirstSeq: n.FirstSeq}
		return n, old == nil || old.ID != n.ID
	}

	isCovered := false
	for _, tag := range d.affectedTags(user, &n) {
		shown := d.shown[slot{user, tag}]
		if shown == nil || !n.covers(shown) {
			continue
		}
		isCovered = true
		if n.Action != actionClose {
			continue
		}

		// Most members have no notification of a bulk of messages, so only a
		// known notification makes that a deletion.
		n.IsDeletion = n.IsDeletion || n.isBulkDeletion
		if !n.IsDeletion {
			d.addLeftover(user, shown, n.tokens)
		}
		delete(d.shown, slot{user, tag})
		d.shownThreads.remove(slot{user, shown.RoomID}, tag)
		d.size--
	}

	if isCovered && n.Action == actionClose {
		// A device still shows an earlier message if the push message with the
		// last one is waiting or was lost.
		n.FirstSeq = min(n.FirstSeq, 1)
	}
	mayBeFromOtherLeader := !since.After(d.since) && (old == nil || n.closesRoom())
	return n, isCovered || mayBeFromOtherLeader
}

// affectedTags returns the tags of the notifications that n may update or close.
func (d *devices) affectedTags(user string, n *notification) []string {
	tags := []string{n.Tag}
	if n.closesRoom() {
		tags = slices.AppendSeq(tags, maps.Keys(d.shownThreads[slot{user, n.Tag}]))
	}
	return tags
}
