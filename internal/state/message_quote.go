package state

import "example.com/chat/internal/base/cursor"

// Quoted returns the message to which the new message of an event replies, for
// all receivers of the event. ok is false if there is no such message, or if a
// receiver might not be allowed to read it. The caller must omit the result for
// a receiver who has hidden it or blocks its sender.
func (v *View) Quoted(e *Event) (quoted Message, ok bool, err error) {
	reply, _ := e.Object.(Message)
	if reply.ReplyTo == 0 {
		return quoted, false, v.err
	}

	room := v.room(reply.Room)
	switch {
	case room == nil, room.DeleteTimeMs != 0:
		return quoted, false, v.err
	case room.Rules.GetHideHistory():
		return quoted, false, v.err
	case reply.ReplyTo < firstSeq(room): // expired
		return quoted, false, v.err
	}

	// A receiver may have been removed since the reply, and must not profit from
	// a later change of the message or of the rules.
	m := v.message(reply.Room, reply.ReplyTo)
	details := v.details(reply.Room)
	switch {
	case m == nil:
		return quoted, false, v.err
	case cursor.At(m.ChangeIndex, m.ChangeNumber).After(e.Position):
		return quoted, false, v.err
	case cursor.At(details.ChangeIndex, details.ChangeNumber).After(e.Position):
		return quoted, false, v.err
	}
	return newMessage(reply.Room, reply.ReplyTo, m, v.accountName), true, v.err
}
