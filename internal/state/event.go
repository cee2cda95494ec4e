package state

import (
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// Position is the position of an event in the log.
type Position = cursor.Position

// Kind is the kind of an event.
type Kind uint8

const (
	// MessageSent: Account sent Text to Room, as message Seq. Sinks receive
	// this event for a streamed message when the message has ended.
	MessageSent Kind = iota + 1
	// MessageChanged: message Seq of Room, which Account has sent, was edited
	// or deleted, its stream has ended, or its reactions, its pin or its thread
	// have changed. Object is a ChangedMessage.
	MessageChanged
	// MessageAppended: the open message Seq of Room, which Account has sent,
	// has grown by Text after its first Offset bytes. Only live subscribers
	// receive this event. [View.EventsSince] returns a MessageChanged instead.
	MessageAppended
	// MemberChanged: the role of Account in Room has changed. Object is a
	// Member with its current state. Account receives this event even if it is
	// not a member, but not if it has the room in its archive. The other
	// members receive it unless AccountOnly is set.
	MemberChanged
	// RoomChanged: the name, the details or the rules of Room have changed,
	// or the members of a large room. Object is the current Room, without the
	// fields that depend on an account.
	RoomChanged
	// MarkerMoved: Account has read Room up to message Seq. Only Account
	// receives this event. Sinks also receive it if a message of Account has
	// moved the marker over unread messages.
	MarkerMoved
	// MessagesHidden: Account hid the messages Seqs in Room. Only Account
	// receives this event.
	MessagesHidden
	// SettingsChanged: the notification settings of Account for Room have
	// changed. Object is the *NotificationSettings, which may be nil. Only
	// Account receives this event.
	SettingsChanged
	// AccountChanged: the profile, the privacy settings or the restriction of
	// Account have changed. Object is the Account. Only Account receives this
	// event.
	AccountChanged
	// BlocksChanged: Account has blocked another account, or has ended a block.
	// Only Account receives this event.
	BlocksChanged
	// ArchiveChanged: Room was archived for Account, or has become active
	// again. Object is a bool, which is true if it is archived. Only Account
	// receives this event, and no sink does.
	ArchiveChanged
	// SavedChanged: Account has saved a message, or has removed one from its
	// saved messages. Only Account receives this event, and no sink does.
	SavedChanged
	// RestrictionChanged: a mute or a ban of Account in Room has begun, changed
	// or ended. Object is the Restriction that the account now has there. Only
	// Account receives this event.
	RestrictionChanged
	// SessionEnded: Session of Account ended. The event ends the streams of the
	// session. It is not stored and not sent to clients.
	SessionEnded

	// Only sinks receive the kinds below.

	// AccountDeleted: the account with Name was deleted.
	AccountDeleted
	// MessageReported: a message of Room was reported. Seq is the ID of the
	// report, and Object is the Report.
	MessageReported
	// EventsSkipped: the sink has missed events since TimeMS.
	EventsSkipped
)

// Private reports whether an event is only for its account, and not for the
// other members of the room.
func (k Kind) Private() bool {
	switch k {
	case MarkerMoved, MessagesHidden, SessionEnded, SettingsChanged, AccountChanged, BlocksChanged, ArchiveChanged,
		SavedChanged, RestrictionChanged:
		return true
	default:
		return false
	}
}

// Event is a committed change that subscribers may receive.
type Event struct {
	Position
	Kind Kind
	// Restricted is true if the rules of the room hide the event from some
	// members. Check each receiver with [View.CanRead] then. [View.EventsSince]
	// does this check itself, and does not set the field.
	Restricted bool
	// IsReadReceipt is true for a MarkerMoved that other members may receive as
	// a signal. EventsSince does not set it.
	IsReadReceipt bool
	// AccountOnly is true for a MemberChanged in a room of more than
	// MaxMembersWithEvents members. EventsSince does not set it.
	AccountOnly bool
	// Imported is true for a RoomChanged that stands for imported messages.
	Imported        bool
	sinksOnly       bool // see emitToSinks
	subscribersOnly bool // reaches no sink
	TimeMS          int64
	Room            uint64
	// Parent is the parent room if Room is a thread, and otherwise 0. Only
	// members of the parent may receive the events of a thread.
	Parent  uint64
	Account uint64
	Name    string // of Account; empty if the account is deleted
	Seq     uint64
	Seqs    []uint64
	Text    string
	Offset  uint32
	Session uint64
	// Object is the changed object in its current state: see the kinds. For
	// MessageSent, it is a Message, or nil if the message has only a text.
	Object any

	effect *fsmpb.Effect // only for sinks; see addEffect
}

// Bytes returns the approximate size of the event in memory.
func (e *Event) Bytes() int {
	switch o := e.Object.(type) {
	case Message:
		return o.Bytes()
	case ChangedMessage:
		return o.Bytes()
	case Room:
		return len(o.Topic) + len(o.AvatarURI) + len(o.Data)
	case Account:
		return len(o.AvatarURI) + len(o.Data)
	default:
		return len(e.Text)
	}
}

// recordChange announces a change in a room, and moves the entry of the changed
// object in the index of changes from the old position to that of the change.
// So the index has one entry for each object. The caller passes the returned
// position to putRoom, which EventsSince needs to find the event.
func (t *tx) recordChange(room uint64, object *fsmpb.RoomEvent, old Position, e Event) Position {
	e.Room = room
	object.TimeMs = t.batch.meta.TimeMs
	return t.moveIndexEntry(roomEventKey, room, object, old, t.emit(e))
}

// recordAccountChange is recordChange for a change that only e.Account
// receives.
func (t *tx) recordAccountChange(object *fsmpb.AccountEvent, old Position, e Event) Position {
	object.TimeMs = t.batch.meta.TimeMs
	return t.moveIndexEntry(accountEventKey, e.Account, object, old, t.emit(e))
}

func (t *tx) moveIndexEntry(
	keyOf func(owner uint64, p Position) []byte, owner uint64, entry proto.Message, from, to Position,
) Position {
	if from != (Position{}) {
		t.remove(keyOf(owner, from))
	}
	t.put(keyOf(owner, to), entry)
	return to
}

// The functions below convert stored records to events. Commands use them for
// live subscribers and EventsSince for resumed ones, so that both receive the
// same events. The caller adds the name.

func newMessageEvent(room, seq uint64, rec *fsmpb.Message) Event {
	return Event{
		Position: cursor.At(rec.Index, rec.Number),
		Kind:     MessageSent,
		TimeMS:   rec.TimeMs,
		Room:     room,
		Account:  rec.Sender,
		Seq:      seq,
		Text:     rec.Text,
	}
}

func newMarkerEvent(account, room uint64, rec *fsmpb.Member) Event {
	return Event{
		Position: cursor.At(rec.ReadIndex, rec.ReadNumber),
		Kind:     MarkerMoved,
		TimeMS:   rec.ReadTimeMs,
		Room:     room,
		Account:  account,
		Seq:      rec.ReadSeq,
	}
}

func newHiddenEvent(account uint64, p Position, rec *fsmpb.Hidden) Event {
	return Event{
		Position: p,
		Kind:     MessagesHidden,
		TimeMS:   rec.TimeMs,
		Room:     rec.Room,
		Account:  account,
		Seqs:     rec.Seqs,
	}
}
