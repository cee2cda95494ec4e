package handler

import (
	"context"
	"errors"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

func (s accountService) GetOperation(
	ctx context.Context, r *chatpb.GetOperationRequest,
) (*chatpb.GetOperationResponse, error) {
	id, err := parseEarlierOperation(r.Id)
	if err != nil {
		return nil, err
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return nil, err
	}

	outcome, receipt, err := s.readOutcome(ctx, id)
	return &chatpb.GetOperationResponse{Outcome: outcome, Receipt: receipt}, err
}

// CancelOperation records a rejection under the ID, as if the application had
// rejected the call. So it needs no feature level.
func (s accountService) CancelOperation(
	ctx context.Context, r *chatpb.CancelOperationRequest,
) (*chatpb.CancelOperationResponse, error) {
	id, err := parseEarlierOperation(r.Id)
	if err != nil {
		return nil, err
	}

	_, err = s.proposeCommand(ctx, r.Id, &state.RecordRejection{})
	isFinal := err == nil || errors.Is(err, chaterr.ErrNotAllowed) ||
		errors.Is(err, chaterr.ErrOperationMismatch) || errors.Is(err, chaterr.ErrOperationTooOld)
	if !isFinal {
		return nil, err
	}

	outcome, receipt, err := s.readOutcome(ctx, id)
	return &chatpb.CancelOperationResponse{Outcome: outcome, Receipt: receipt}, errorAfterChange(err)
}

func parseEarlierOperation(text string) ([]byte, error) {
	id, err := parseOperationID(text)
	if err != nil || id == nil {
		return nil, grpcerr.Invalid("id", "is not a ULID; use the operation_id of the earlier call")
	}
	return id, nil
}

func (s accountService) readOutcome(
	ctx context.Context, id []byte,
) (outcome chatpb.OperationOutcome, receipt *chatpb.Receipt, err error) {
	err = s.withCancelableView(ctx, func(v *state.View) error {
		found, sent, err := v.Outcome(callerFromContext(ctx).Account, id)
		outcome = chatpb.OperationOutcome(found)
		if sent != nil {
			receipt = toReceipt(sent)
		}
		return err
	})
	return outcome, receipt, err
}
