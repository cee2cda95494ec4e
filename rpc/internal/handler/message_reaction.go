package handler

import (
	"context"
	"slices"
	"strings"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/text"
)

// maxReactionBytes is the largest size of a reaction that is not an emoji,
// without its variation selectors, which the node adds itself.
const maxReactionBytes = 32

// reactionAdvice ends each rejection of a key.
const reactionAdvice = "use one emoji, or a reaction that the message already has"

func (s messageService) React(ctx context.Context, r *chatpb.ReactRequest) (*chatpb.ReactResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	if err := checkReaction(r.Key); err != nil {
		return nil, err
	}
	if r.Everybody && !r.Remove {
		return nil, grpcerr.Invalid("everybody", "needs remove; set both, or omit everybody")
	}

	command := &state.React{Room: id, Seq: r.Seq, Key: r.Key, Remove: r.Remove, Everybody: r.Everybody}
	if r.Remove || text.IsEmoji(r.Key) {
		_, err = s.proposeCommand(ctx, r.OperationId, command)
	} else {
		err = s.proposeChecked(ctx, r.OperationId, command, func(v *state.View) error {
			return s.requireReaction(ctx, v, command)
		})
	}
	if err != nil {
		return nil, err
	}

	message, err := s.readChangedMessage(ctx, id, r.Seq)
	return &chatpb.ReactResponse{Message: message}, err
}

// checkReaction validates the key of a reaction after cleanRequest.
func checkReaction(key string) error {
	size := len(strings.ReplaceAll(key, "\ufe0f", ""))
	switch {
	case key == "":
		return grpcerr.Invalid("key", "has no visible character; %s", reactionAdvice)
	case len(key) > state.MaxReactionKey, size > maxReactionBytes && !text.IsEmoji(key):
		return grpcerr.Invalid("key", "is longer than %d bytes; %s", maxReactionBytes, reactionAdvice)
	}
	return nil
}

// requireReaction returns an error unless the caller sees the reaction on its
// message already. A new text would bypass the right to send, BeforeCommit and
// reports.
func (s messageService) requireReaction(ctx context.Context, v *state.View, c *state.React) error {
	m, err := s.readExistingMessage(ctx, v, c.Room, c.Seq)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(m.Reactions, func(r *chatpb.Reaction) bool { return r.Key == c.Key }) {
		return grpcerr.Invalid("key", "is not one emoji; %s", reactionAdvice)
	}
	return nil
}

func (s messageService) ListReactions(
	ctx context.Context, r *chatpb.ListReactionsRequest,
) (*chatpb.ListReactionsResponse, error) {
	size, afterID, err := parseNumberedPage(r)
	if err != nil {
		return nil, err
	}
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	resp := &chatpb.ListReactionsResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) error {
		if _, err := s.readExistingMessage(ctx, v, id, r.Seq); err != nil {
			return err
		}

		next, err := v.Reactions(id, r.Seq, afterID, maxExaminedRecords, func(user string, keys []string) bool {
			resp.Users = append(resp.Users, &chatpb.UserReactions{User: user, Keys: keys})
			return len(resp.Users) < size
		})
		resp.NextPageToken = encodeNumberToken(r, next)
		return err
	})
	return resp, err
}
