package state

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// Message is the data of a message that a View returns.
type Message struct {
	Position
	Room             uint64
	Seq              uint64
	Sender           string // empty if the account is deleted, or with System
	System           bool   // the application has posted it without a sender
	Requester        string // on whose behalf it was sent, if readers may know that
	Type             string
	Text             string
	TimeMS           int64
	Revision         uint32
	UpdateTimeMS     int64
	DeleteTimeMS     int64 // 0 if the message is not deleted
	ReplyTo          uint64
	Mentions         []string // names of accounts
	MentionsEveryone bool
	Silent           bool
	Attachments      []*Attachment
	Data             string
	Reactions        []*Reaction
	PinTimeMS        int64
	OwnReactions     []string // of the account that reads the message
	StreamState      StreamState
	Choices          []string
	KeepsReadMarker  bool // it does not show what its sender has read

	// These are the accounts of Sender and Mentions. SenderID stays after the
	// deletion of its account.
	SenderID   uint64
	MentionIDs []uint64

	Thread            uint64 // 0 if the message has no thread
	ThreadReplies     uint64 // without deleted ones
	ThreadReplyTimeMS int64
}

// Bytes returns the approximate size of the message in memory.
func (m *Message) Bytes() int {
	n := len(m.Sender) + len(m.Requester) + len(m.Text) + len(m.Type) + len(m.Data)
	for _, a := range m.Attachments {
		n += len(a.Uri) + len(a.ThumbnailUri) + len(a.Name) + len(a.MediaType) + len(a.Data)
	}
	for _, name := range m.Mentions {
		n += len(name)
	}
	for _, label := range m.Choices {
		n += len(label)
	}
	for _, r := range m.Reactions {
		n += len(r.Key)
	}
	return n
}

// ChangedMessage is the current state of a message after a change.
type ChangedMessage struct {
	Message
	// Reactor is the name of an account, and Reactions are its current
	// reactions. They are empty if the change was not a reaction.
	Reactor   string
	Reactions []string
}

// newMessage converts a record. name returns the name of an account.
func newMessage(room, seq uint64, m *fsmpb.Message, name func(uint64) string) Message {
	out := Message{
		Position:          cursor.At(m.Index, m.Number),
		Room:              room,
		Seq:               seq,
		Sender:            name(m.Sender),
		SenderID:          m.Sender,
		System:            m.Sender == 0,
		Type:              m.Type,
		Text:              m.Text,
		TimeMS:            m.TimeMs,
		Revision:          m.Revision,
		UpdateTimeMS:      m.UpdateTimeMs,
		DeleteTimeMS:      m.DeleteTimeMs,
		ReplyTo:           m.ReplyTo,
		MentionsEveryone:  m.MentionsEveryone,
		Silent:            m.Silent,
		Attachments:       m.Attachments,
		Data:              m.Data,
		Reactions:         m.Reactions,
		PinTimeMS:         m.PinTimeMs,
		Thread:            m.Thread,
		ThreadReplies:     m.ThreadReplies,
		ThreadReplyTimeMS: m.ThreadReplyTimeMs,
		StreamState:       m.StreamState,
		Choices:           m.Choices,
		KeepsReadMarker:   m.KeepsReadMarker,
	}

	if m.ShowsRequester {
		out.Requester = name(m.Requester)
	}
	for _, account := range m.Mentions {
		if mentioned := name(account); mentioned != "" {
			out.Mentions = append(out.Mentions, mentioned)
			out.MentionIDs = append(out.MentionIDs, account)
		}
	}
	return out
}

// message returns nil if the room has no message with this number.
func (r *reader) message(room, seq uint64) *fsmpb.Message {
	m := new(fsmpb.Message)
	if !r.get(messageKey(room, seq), m) {
		return nil
	}
	return m
}

// Filter selects messages of a room.
type Filter uint8

const (
	AllMessages Filter = iota
	PinnedMessages
	MessagesWithFiles
	// MessagesWithMention selects messages that mention the account.
	MessagesWithMention
)

// newFilterIterator returns an iterator for the list that belongs to a filter,
// or nil for AllMessages.
func (v *View) newFilterIterator(filter Filter, account, room, first, last uint64, descending bool) *seqIterator {
	switch filter {
	case PinnedMessages:
		return v.newSeqIterator(pinnedPrefix(room), first, last, descending)
	case MessagesWithFiles:
		return v.newSeqIterator(attachmentsPrefix(room), first, last, descending)
	case MessagesWithMention:
		return v.newSeqIterator(mentionPrefix(account, room), first, last, descending)
	default:
		return nil
	}
}

// Messages calls f for the messages first to last of a room that match a
// filter, in ascending or descending order, until f returns false. It skips
// messages that the account has hidden or may not read, and those of blocked
// accounts. It examines at most limit messages, including skipped ones. next is
// the first message that was not examined or for which f returned false. It is
// 0 at the end.
func (v *View) Messages(
	account, room, first, last uint64, filter Filter, descending bool, limit int, f func(Message) bool,
) (next uint64, err error) {
	a, rejection := v.access(account, room)
	if rejection != nil {
		return 0, cmp.Or(v.err, Err(rejection))
	}
	first = max(first, a.firstReadable())

	names := map[uint64]string{}
	name := func(id uint64) string {
		n, ok := names[id]
		if !ok {
			n = v.accountName(id)
			names[id] = n
		}
		return n
	}

	seq := first
	step := uint64(1)
	if descending {
		seq = last
		step = ^uint64(0) // minus one
	}

	hidden := v.newSeqIterator(hideRoomPrefix(account, room), first, last, descending)
	messages := v.newSeqIterator(messagePrefix(room), first, last, descending)
	matching := v.newFilterIterator(filter, account, room, first, last, descending)
	defer func() {
		hidden.close()
		messages.close()
		matching.close()
		err = v.err
	}()

	for ; first <= seq && seq <= last && v.err == nil; seq += step {
		if matching != nil {
			if _, ok := matching.seek(seq); !ok {
				if matching.value == nil {
					return 0, v.err
				}
				seq = matching.seq
			}
		}
		limit--
		if limit < 0 {
			return seq, v.err
		}

		if _, ok := hidden.seek(seq); ok {
			continue
		}
		var m fsmpb.Message
		value, ok := messages.seek(seq)
		if !ok || !v.decode(messageKey(room, seq), value, &m) || v.cachedBlocks(account).Has(m.Sender) {
			continue
		}

		out := newMessage(room, seq, &m, name)
		out.OwnReactions = v.ownReactions(account, room, seq, &m)
		if !f(out) {
			return seq, v.err
		}
	}
	return 0, v.err
}

// ListedMessage returns one message as [View.Messages] would, or false if that
// list omits it. m is the record of the message if the caller has read it in this
// view, and otherwise nil. Errors are in [View.Err].
//
// A list seeks in each table of the store, and a large state has more tables. So
// this method is cheaper than a list of one message.
func (v *View) ListedMessage(account, room, seq uint64, m *MessageRecord) (Message, bool) {
	a, rejection := v.access(account, room)
	if rejection != nil || seq < a.firstReadable() || v.isHidden(account, room, seq) {
		return Message{}, false
	}

	if m == nil {
		m = v.message(room, seq)
	}
	if m == nil || v.cachedBlocks(account).Has(m.Sender) {
		return Message{}, false
	}

	out := newMessage(room, seq, m, v.accountName)
	out.OwnReactions = v.ownReactions(account, room, seq, m)
	return out, v.err == nil
}

// HasHiddenMessages reports whether an account has hidden any message.
func (v *View) HasHiddenMessages(account uint64) (bool, error) {
	return v.hasHidden(account), v.err
}

// hasHidden remembers its result. Most accounts hide nothing, and a list then
// need not look for hidden messages in each of its rooms.
func (v *View) hasHidden(account uint64) bool {
	if v.hiddenOwner != account {
		v.hiddenOwner = account
		v.ownerHasHidden = v.countEntries(hidePrefix(account), 1) > 0
	}
	return v.ownerHasHidden
}

// isHidden reports whether an account has hidden a message.
func (v *View) isHidden(account, room, seq uint64) bool {
	return v.hasHidden(account) && v.has(hideKey(account, room, seq))
}

// ChangesHiddenMessage reports whether an event changes or extends a message
// that an account has hidden.
func (v *View) ChangesHiddenMessage(account uint64, e *Event) (bool, error) {
	isChange := e.Kind == MessageChanged || e.Kind == MessageAppended
	return isChange && v.has(hideKey(account, e.Room, e.Seq)), v.err
}

// maxLastMessages and maxLastBytes limit the messages that lastMessage
// examines.
const maxLastMessages, maxLastBytes = 100, 128 << 10

// lastMessage returns the newest message of a room that a member can read. It
// returns nil if there is none, or if the examined messages are hidden or from
// blocked accounts.
func (v *View) lastMessage(room uint64, rec *fsmpb.Room, account uint64, member *fsmpb.Member) *Message {
	first := firstReadable(rec, member)
	bytes := 0
	for seq := rec.LastSeq; seq >= first && seq+maxLastMessages > rec.LastSeq && bytes < maxLastBytes; seq-- {
		if v.isHidden(account, room, seq) {
			continue
		}
		m := v.message(room, seq)
		if m == nil {
			return nil // v.err has the reason
		}
		if v.cachedBlocks(account).Has(m.Sender) {
			bytes += proto.Size(m)
			continue
		}

		out := newMessage(room, seq, m, v.accountName)
		out.OwnReactions = v.ownReactions(account, room, seq, m)
		return &out
	}
	return nil
}

// ownReactions returns the reactions of an account to a message.
func (r *reader) ownReactions(account, room, seq uint64, m *fsmpb.Message) []string {
	var own fsmpb.Reactions
	if len(m.Reactions) > 0 {
		r.get(reactionsKey(room, seq, account), &own)
	}
	return currentReactions(m, &own)
}

// Reactions calls f for each account that has reacted to a message and whose ID
// is greater than above, sorted by ID, until f returns false. It examines at
// most limit accounts. next is the value of above for the following call, and 0
// at the end.
func (v *View) Reactions(
	room, seq, above uint64, limit int, f func(name string, keys []string) bool,
) (next uint64, err error) {
	prefix := reactionsPrefix(room, seq)
	m := v.message(room, seq)
	return v.scanIDs(prefix, above, limit, func(account uint64, value []byte) bool {
		var own fsmpb.Reactions
		if !v.decode(reactionsKey(room, seq, account), value, &own) {
			return false
		}
		keys := currentReactions(m, &own)
		return len(keys) == 0 || f(v.accountName(account), keys)
	})
}

// SavedMessage is the room and the number of a saved message.
type SavedMessage struct{ Room, Seq uint64 }

// SavedMessages returns up to limit messages that an account has saved, after
// the given one, sorted by room. It includes messages that the account can no
// longer read.
func (v *View) SavedMessages(account uint64, after SavedMessage, limit int) (saved []SavedMessage, err error) {
	lower := keyAfter(savedKey(account, after.Room, after.Seq))
	upper := prefixEnd(savedPrefix(account))
	v.scan(lower, upper, func(k, _ []byte) bool {
		room, seq := parseSavedKey(k)
		saved = append(saved, SavedMessage{room, seq})
		return len(saved) < limit
	})
	return saved, v.err
}

// LostSavedMessage returns a saved message that an account cannot get back by
// itself, or the zero value. It prefers a message that is gone for good to one
// that a moderator could show to the account again.
func (v *View) LostSavedMessage(account uint64) (lost SavedMessage, err error) {
	saved, _ := v.SavedMessages(account, SavedMessage{}, MaxSaved) // v.err has the error
	for _, m := range saved {
		if v.isGone(m) || v.isHidden(account, m.Room, m.Seq) {
			return m, v.err
		}
		if lost.Room == 0 && v.isLockedOut(account, m) {
			lost = m
		}
	}
	return lost, v.err
}

// isGone reports whether a message has expired, or was deleted by itself or
// with its room.
func (v *View) isGone(m SavedMessage) bool {
	rec := v.room(m.Room)
	if rec == nil || rec.DeleteTimeMs != 0 || v.parentOf(rec).GetDeleteTimeMs() != 0 {
		return true
	}
	return m.Seq < firstSeq(rec) || v.message(m.Room, m.Seq).GetDeleteTimeMs() != 0
}

// isLockedOut reports whether an account can neither read a message nor join
// its room again.
func (v *View) isLockedOut(account uint64, m SavedMessage) bool {
	if a, rejection := v.access(account, m.Room); rejection == nil {
		return m.Seq < a.firstReadable()
	}

	room := cmp.Or(v.room(m.Room).GetParent(), m.Room)
	rec := v.room(room)
	member := v.member(account, room)
	return !isVisible(rec, member) || member.GetRole() == RoleBanned || rec.Rules.GetHideHistory()
}
