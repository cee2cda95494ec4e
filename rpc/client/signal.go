package client

import (
	"context"
	"time"

	"example.com/chat/rpc/chatpb"
)

const (
	// Typing is the name of the signal that says that a user is writing a
	// message.
	Typing = "typing"
	// TypingInterval is the time after which a program sends Typing again if
	// the user still writes.
	TypingInterval = 3 * time.Second
	// TypingTimeout is how long a program shows Typing, unless a message of the
	// user arrives earlier.
	TypingTimeout = 6 * time.Second
)

// Signal is a short-lived notice of a user, see Client.SendSignal.
type Signal struct {
	Name string
	Data []byte
}

// SendSignal sends a notice to the other members of a room who have a
// subscription with RoomSignals at this moment. name is Typing or a name of the
// program, with 1 to 32 of the characters a-z, 0-9, ".", "_" and "-". data has
// at most 1,024 bytes.
//
// Signals are not stored. If a node fails, a signal may be lost or arrive
// twice. Nobody receives a signal for a direct room or a thread that does not
// exist yet. A user can send 50 signals at once, and then 10 per second.
//
// Errors: ErrNoSuchRoom, ErrNoSuchUser, ErrNoSuchMessage, ErrNotMember,
// ErrNotAllowed if this user may not send messages to the room, ErrLimit if it
// has more than 100 members, ErrRateLimited.
func (c *Client) SendSignal(ctx context.Context, to Target, name string, data []byte) error {
	_, err := callUnary(ctx, c, chatpb.NewEventServiceClient, chatpb.EventServiceClient.SendSignal,
		&chatpb.SendSignalRequest{Target: to.proto(), Name: name, Data: data})
	return err
}

// IsSignal reports whether events of this kind are short-lived. A subscription
// delivers them only if its options ask for them, and does not deliver those
// that it has missed. Their Cursor is the current one of the subscription, and
// their Time is that of their arrival.
func (k EventKind) IsSignal() bool {
	return k == PresenceChanged || k == SignalSent || k == MemberRead
}

// toSignalEvent leaves Kind zero if this version does not know the signal.
func toSignalEvent(s *chatpb.Signal, cursor string) Event {
	e := Event{Cursor: cursor, Time: time.Now()}
	switch k := s.Kind.(type) {
	case *chatpb.Signal_Presence:
		e.Kind, e.User, e.Presence = PresenceChanged, k.Presence.User, toPresence(k.Presence)
	case *chatpb.Signal_UserSignal:
		e.Kind, e.RoomID, e.User, e.Signal = SignalSent, k.UserSignal.RoomId, k.UserSignal.User, Signal{k.UserSignal.Name, k.UserSignal.Data}
	case *chatpb.Signal_ReadMarker:
		e.Kind, e.RoomID, e.User, e.Seqs = MemberRead, k.ReadMarker.RoomId, k.ReadMarker.User, []uint64{k.ReadMarker.Seq}
	}
	return e
}
