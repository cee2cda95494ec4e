package handler

import (
	"cmp"
	"context"
	"errors"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// SaveMessage makes room in a full list. The state also counts the entries
// whose messages are gone, which the caller neither sees nor can remove.
func (s messageService) SaveMessage(
	ctx context.Context, r *chatpb.SaveMessageRequest,
) (*chatpb.SaveMessageResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	for { // a concurrent call can take the free place
		_, saveErr := s.proposeCommand(ctx, r.OperationId, &state.SaveMessage{Room: id, Seq: r.Seq, Remove: r.Remove})
		if !errors.Is(saveErr, chaterr.ErrLimit) {
			return &chatpb.SaveMessageResponse{}, saveErr
		}
		if hasRoom, err := s.unsaveLostMessage(ctx); !hasRoom {
			return nil, cmp.Or(err, saveErr)
		}
	}
}

// unsaveLostMessage removes one message that the caller has lost from the saved
// messages. It returns false if it has removed none.
func (s messageService) unsaveLostMessage(ctx context.Context) (bool, error) {
	var lost state.SavedMessage
	err := s.withQueuedView(ctx, func(v *state.View) (err error) {
		lost, err = v.LostSavedMessage(callerFromContext(ctx).Account)
		return err
	})
	if err != nil || lost.Room == 0 {
		return false, err
	}

	_, err = s.proposeCommand(ctx, "", &state.SaveMessage{Room: lost.Room, Seq: lost.Seq, Remove: true})
	return err == nil, err
}

func (s messageService) ListSavedMessages(
	ctx context.Context, r *chatpb.ListSavedMessagesRequest,
) (*chatpb.ListSavedMessagesResponse, error) {
	size, err := parsePageSize(r.PageSize)
	if err != nil {
		return nil, err
	}
	after, err := decodeCursor[state.SavedMessage](r)
	if err != nil {
		return nil, err
	}

	resp := &chatpb.ListSavedMessagesResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) error {
		saved, err := v.SavedMessages(callerFromContext(ctx).Account, after, state.MaxSaved)
		if err != nil {
			return err
		}

		for i, entry := range saved {
			m, err := s.readExistingMessage(ctx, v, entry.Room, entry.Seq)
			switch {
			case err != nil: // the caller cannot read the message, or the view has the error
			case len(resp.Messages) == min(size, maxBatch):
				resp.NextPageToken = encodeCursor(r, saved[i-1])
				return nil
			default:
				resp.Messages = append(resp.Messages, m)
			}
		}
		return v.Err()
	})
	return resp, err
}
