package client

import (
	"context"
	"time"

	"example.com/chat/rpc/chatpb"
)

const (
	// Typing is the name of the signal that says that a user is writing a
	// message; see [Client.SendSignal].
	Typing = "typing"

	// TypingInterval is how often a program should send Typing while the user
	// keeps writing.
	TypingInterval = 3 * time.Second

	// TypingTimeout is how long a program should show that a user is writing,
	// unless a message of that user arrives earlier.
	TypingTimeout = 6 * time.Second
)

// Signal is a short-lived notice from a user; see [Client.SendSignal].
type Signal struct {
	Name string // such as [Typing]; 1 to 32 bytes
	Data []byte // custom data; at most 1,024 bytes
}

// SendSignal sends a short-lived notice to the other members of a room. Only
// members who have a subscription with [SubscribeOptions.RoomSignals] at this
// moment receive it.
//
// name is [Typing] or a name that the program chooses, with 1 to 32 of the
// characters a-z, 0-9, ".", "_" and "-". data has at most 1,024 bytes. A user
// can send a burst of 50 signals, and then 10 per second.
//
// Signals are not stored. If a node fails, a signal may be lost or arrive
// twice. While the cluster is slow or elects a leader, the client or the node
// drops signals without an error. So does a client whose subscription is looking
// for another node. Nobody receives a signal for a direct room or a thread that
// does not exist yet.
//
// Errors: [ErrNoSuchRoom], [ErrNoSuchUser], [ErrNoSuchMessage], [ErrNotMember],
// [ErrNotAllowed] if this user may not send messages to the room, [ErrLimit] if
// the room has more than 100 members.
func (c *Client) SendSignal(ctx context.Context, to Target, name string, data []byte) error {
	_, err := callUnary(ctx, c, chatpb.NewEventServiceClient, chatpb.EventServiceClient.SendSignal,
		&chatpb.SendSignalRequest{Target: to.proto(), Name: name, Data: data})
	return err
}

// IsSignal reports whether events of this kind are signals, which the cluster
// does not store. A subscription delivers signals only if its options ask for
// them, and does not deliver the signals that it missed while it was
// disconnected. The [Event.Cursor] of a signal is the current position of the
// subscription, and its [Event.Time] is the time of its arrival.
func (k EventKind) IsSignal() bool {
	return k == PresenceChanged || k == SignalSent || k == MemberRead
}

// toSignalEvent converts a signal. It leaves Kind zero if this version does not
// know the signal.
func toSignalEvent(s *chatpb.Signal, cursor string) Event {
	e := Event{Cursor: cursor, Time: time.Now()}
	switch k := s.Kind.(type) {
	case *chatpb.Signal_Presence:
		e.Kind = PresenceChanged
		e.User = k.Presence.User
		e.Presence = toPresence(k.Presence)
	case *chatpb.Signal_UserSignal:
		e.Kind = SignalSent
		e.RoomID = k.UserSignal.RoomId
		e.User = k.UserSignal.User
		e.Signal = Signal{k.UserSignal.Name, k.UserSignal.Data}
	case *chatpb.Signal_ReadMarker:
		e.Kind = MemberRead
		e.RoomID = k.ReadMarker.RoomId
		e.User = k.ReadMarker.User
		e.Seqs = []uint64{k.ReadMarker.Seq}
	}
	return e
}
