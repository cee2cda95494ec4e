package handler

import (
	"cmp"
	"context"
	"errors"
	"math"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
)

// maxRecentMessages is the number of messages among which DeleteMessages finds
// those of a user.
const maxRecentMessages = 100_000

// deletionRequest is the request of either DeleteMessages.
type deletionRequest interface {
	changeRequest
	GetRoomId() string
	GetSeqs() []uint64
	GetUser() string
	GetMaxAge() *durationpb.Duration
}

// namesSender reports whether a request deletes the recent messages of a user.
func namesSender(r deletionRequest) bool { return r.GetUser() != "" || r.GetMaxAge() != nil }

// deleteRecent deletes the recent messages of a user, and returns their number.
// newPayload returns the command for some of them.
//
// A deletion is idempotent, so only the last command has the operation ID. A
// retry thus continues after a failure, and deletes nothing after a success.
func (s *Service) deleteRecent(
	ctx context.Context, r deletionRequest, newPayload func(state.MessageBatch) proto.Message,
) (deleted uint32, err error) {
	room, roomErr := parseRoomID(r.GetRoomId())
	sender, senderErr := s.accountName("user", r.GetUser())
	if err := cmp.Or(roomErr, senderErr, checkRecentDeletion(r)); err != nil {
		return 0, err
	}

	// This command is equal in all attempts, and has the kind of those that it
	// stands for. It is proposed only for a remembered result, or for a
	// rejection.
	caller := callerFromContext(ctx)
	request, err := newCommand(caller, r.GetOperationId(), newPayload(state.MessageBatch{Room: room}))
	if err != nil {
		return 0, err
	}
	request.RequestHash = state.ExtendedRequestHash(request, sender+"\x00"+r.GetMaxAge().AsDuration().String())

	batches, isDecided, err := s.findRecent(ctx, r, request, room, sender)
	if err != nil {
		return 0, err
	}
	if isDecided {
		_, err := s.propose(ctx, request)
		return 0, err
	}

	for i, batch := range batches {
		command, err := state.NewCommand(caller, nil, newPayload(batch))
		if err != nil {
			return 0, err
		}
		if i == len(batches)-1 {
			command.OperationId = request.OperationId
			command.RequestHash = request.RequestHash
		}
		if _, err := s.propose(ctx, command); err != nil {
			return 0, err
		}
		deleted += uint32(len(batch.Seqs))
	}
	return deleted, nil
}

func checkRecentDeletion(r deletionRequest) error {
	switch {
	case len(r.GetSeqs()) > 0:
		return grpcerr.Invalid("user", "cannot be combined with seqs; set one of them")
	case r.GetMaxAge().AsDuration() <= 0:
		return grpcerr.Invalid("max_age", "is missing or not positive; say how old the messages may be, such as 3600s")
	}
	return nil
}

// findRecent returns the messages that a request deletes. isDecided is true
// instead if an earlier attempt or the application has decided about the
// request.
func (s *Service) findRecent(
	ctx context.Context, r deletionRequest, request *state.Command, room uint64, sender string,
) (batches []state.MessageBatch, isDecided bool, err error) {
	if isRejectedRetry(ctx) {
		return nil, true, nil
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return nil, false, err
	}

	// A late call must spare what the user has sent since, but a caller whose
	// clock is a little slow must not miss the newest messages.
	firstMS := s.nowMS() - r.GetMaxAge().AsDuration().Milliseconds()
	lastMS := int64(math.MaxInt64)
	if madeMS := state.OperationTimeMS(request.OperationId); madeMS != 0 {
		lastMS = madeMS + state.OperationSkew.Milliseconds()
	}

	_, isAdminCall := ctx.Value(adminCallerKey{}).(adminCaller)
	err = s.withScanView(ctx, func(v *state.View) (err error) {
		if isDecided, err = wasCarriedOut(ctx, v, r); isDecided || err != nil {
			return err
		}
		if err := s.checkOperationTime(v, request); err != nil {
			return err
		}

		moderator := uint64(state.Host)
		if !isAdminCall {
			moderator = request.Account
			if _, err := v.ModeratorRank(moderator, room, "delete the recent messages of a user"); err != nil {
				return err
			}
		}
		batches, err = v.MessagesOf(moderator, room, sender, firstMS, lastMS, maxRecentMessages)
		return err
	})
	return batches, isDecided, err
}

// checkOperationTime returns an error if the state would reject a command for the
// time in its operation ID. The steps before the last have no ID, and would
// otherwise take effect.
func (s *Service) checkOperationTime(v *state.View, c *state.Command) error {
	err := v.DryRun(c, v.Level(), s.nowMS())
	if errors.Is(err, chaterr.ErrOperationTooOld) || errors.Is(err, chaterr.ErrOperationFromFuture) {
		return err
	}
	return nil
}
