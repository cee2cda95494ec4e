package handler

import (
	"cmp"
	"context"
	"errors"
	"time"

	"example.com/chat/internal/base/background"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/sink"
)

// recipientsPerView is the number of accounts that Recipients examines in one
// view.
const recipientsPerView = 256

// pushTokenRetryTime is enough for several elections.
const pushTokenRetryTime = 5 * time.Second

// Recipients calls f for each account whose notifications an event affects,
// until f returns false; see [state.View.Recipients]. A user who may not list
// the messages of the room according to [Options.Authorizer] gets no text: a
// new notification is omitted, and an existing one is closed. f may be slow,
// because no view of the state is open while f runs, and each account counts as
// progress of the sink.
func (s *Service) Recipients(
	ctx context.Context, e *state.SinkEvent, online func(account uint64) bool,
	f func(r state.Recipient, roomID string) bool,
) error {
	for next, more := uint64(0), true; more; more = next != 0 {
		var page []state.Recipient
		var from string
		if err := s.withCancelableView(ctx, func(v *state.View) (err error) {
			page, next, err = v.Recipients(e, next, recipientsPerView, online)
			if err != nil || len(page) == 0 {
				return err
			}
			// An invitation has only one recipient.
			from, err = s.shownName(v, cmp.Or(page[0].Inviter, senderOf(e)))
			return err
		}); err != nil {
			return err
		}

		for _, r := range page {
			if err := chaterr.FromContext(ctx); err != nil {
				return err
			}

			sink.ReportProgress(ctx)
			if r.Action != state.CloseNotification {
				switch ok, err := s.authorizeRecipient(ctx, r.User, r.Room); {
				case err != nil:
					return err
				case !ok && r.Action == state.ShowNotification:
					continue
				case !ok:
					r.Action = state.CloseNotification
				}
			}

			r.From = from
			if !f(r, formatRoomID(r.Room)) {
				return nil
			}
		}
		sink.ReportProgress(ctx)
	}
	return nil
}

// senderOf returns the sender of the message of an event, or an empty name.
func senderOf(e *state.SinkEvent) string {
	switch m := e.Object.(type) {
	case state.Message:
		return m.Sender
	case state.ChangedMessage:
		return m.Sender
	default:
		return ""
	}
}

// authorizeRecipient reports whether the Authorizer lets a user list the
// messages of a room.
func (s *Service) authorizeRecipient(ctx context.Context, user string, room uint64) (bool, error) {
	if s.options.Authorizer == nil {
		return true, nil
	}

	a := Action{User: user, Method: chatpb.MessageService_ListMessages_FullMethodName}
	a.Request = &chatpb.ListMessagesRequest{
		Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(room)}},
	}
	err := s.withView(func(v *state.View) error {
		account, ok, err := v.AccountByName(user)
		if !ok {
			return err
		}
		names, err := v.RoomNames(account.ID, room)
		if err == nil {
			a.setRoom(names)
		} else if errors.Is(err, chaterr.ErrNoSuchRoom) {
			return nil
		}
		return err
	})
	if err != nil || a.RoomID == "" { // the account or the room may have just been deleted
		return false, err
	}

	err = s.runHook(ctx, "Authorizer", a, func(ctx context.Context) error { return s.options.Authorizer(ctx, a) })
	if isRejection(ctx, err) {
		return false, nil
	}
	return err == nil, err
}

// PushTokens returns the push tokens of a user. The read is linearizable,
// because a node that is cut off would not know of a logout.
func (s *Service) PushTokens(ctx context.Context, user string) (tokens []string, err error) {
	name, err := s.accountName("user", user)
	if err != nil {
		return nil, err
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return nil, err
	}

	err = s.withView(func(v *state.View) error {
		account, ok, err := v.AccountByName(name)
		if ok {
			tokens, err = v.PushTokens(account.ID)
		}
		return err
	})
	return tokens, err
}

// RemovePushToken removes a push token of a user.
func (s *Service) RemovePushToken(ctx context.Context, user, token string) error {
	name, err := s.accountName("user", user)
	if err := cmp.Or(err, checkSize("token", token, state.MaxPushToken)); err != nil {
		return err
	}
	c, err := state.NewCommand(state.Actor{}, nil, &state.RemovePushToken{Name: name, PushToken: token})
	if err != nil {
		return err
	}

	// The command is idempotent, so it is retried during a change of the
	// leader.
	return retryForLeader(ctx, pushTokenRetryTime, func() error {
		_, err := s.options.Replica.Propose(background.Mark(ctx), c) // the state never rejects it
		return err
	})
}
