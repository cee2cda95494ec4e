package handler

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// draftCommand returns a command that sends or edits a message. newCommand
// builds the command from the current content of draft. [Options.BeforeCommit]
// can change the draft, or reject it like the Authorizer.
func (s *Service) draftCommand(
	ctx context.Context, draft *chatpb.SendRequest, newCommand func() (*state.Command, error),
) (*state.Command, error) {
	command, err := newCommand()
	call := hookCallFromContext(ctx)
	if err != nil || s.options.BeforeCommit == nil || call == nil || call.rejection != nil {
		return command, err
	}

	changed, err := s.callBeforeCommit(ctx, call.action, draft, newCommand)
	switch {
	case err != nil:
		if err := call.reject(ctx, err, draft); err != nil {
			return nil, err
		}
	case !bytes.Equal(changed.Payload, command.Payload):
		// BeforeCommit may change a retry in another way, so the state must
		// compare a retry with the original request.
		changed.RequestHash = state.RequestHash(command)
		command = changed
	}
	return command, nil
}

// callBeforeCommit returns the command for the draft as the hook has left it. A
// change that the command cannot carry rejects the call, because it may be the
// removal of a secret.
func (s *Service) callBeforeCommit(
	ctx context.Context, a Action, draft *chatpb.SendRequest, newCommand func() (*state.Command, error),
) (*state.Command, error) {
	written := proto.CloneOf(draft)
	if err := s.callHook(ctx, "BeforeCommit", a, func(ctx context.Context) error {
		return s.options.BeforeCommit(ctx, a, draft)
	}); err != nil {
		return nil, err
	}

	field := findFixedChange(written, draft)
	draft.OperationId = written.OperationId
	if edit, ok := a.Request.(*chatpb.UpdateMessageRequest); ok && field == "" {
		var err error
		if field, err = s.findUneditableChange(ctx, edit, draft); err != nil {
			return nil, err
		}
	}
	if field != "" {
		return nil, &chaterr.HookError{Err: fmt.Errorf("the application's BeforeCommit cannot change %s", field)}
	}

	cleanRequest(draft)
	changed, err := newCommand()
	if err != nil { // the new content is invalid
		return nil, &chaterr.HookError{Err: err}
	}
	return changed, nil
}

// findFixedChange names a difference between two drafts that no command can
// carry, or returns "".
func findFixedChange(written, changed *chatpb.SendRequest) string {
	switch {
	case cmp.Or(changed.OperationId, written.OperationId) != written.OperationId:
		return "the operation ID"
	case written.Stream && changed.Text != written.Text: // its writer has counted the bytes
		return "the text of a streamed message"
	}

	for _, now := range changed.Attachments {
		_, isStored := state.FileID(now.Uri)
		i := slices.IndexFunc(written.Attachments, func(a *chatpb.Attachment) bool { return a.GetUri() == now.Uri })
		if isStored && i >= 0 && changesFile(written.Attachments[i], now) {
			return "the name, type or size of an uploaded file"
		}
	}
	return ""
}

// changesFile reports whether an attachment claims other facts about a stored
// file, which the state would replace with its own. An empty field claims none.
func changesFile(before, now *chatpb.Attachment) bool {
	return cmp.Or(now.Name, before.Name) != before.Name ||
		cmp.Or(now.MediaType, before.MediaType) != before.MediaType ||
		cmp.Or(now.SizeBytes, before.SizeBytes) != before.SizeBytes
}

// findUneditableChange is findFixedChange for the fields that only a send can
// set. A hook may set them in each draft, as long as the message has these
// values already.
func (s *Service) findUneditableChange(
	ctx context.Context, edit *chatpb.UpdateMessageRequest, draft *chatpb.SendRequest,
) (field string, err error) {
	if draft.ReplyTo == 0 && !draft.Silent && draft.Type == "" && len(draft.Choices) == 0 {
		return "", nil
	}

	if err := s.waitLinearizable(ctx); err != nil {
		return "", err
	}
	stored, err := messageService{Service: s}.readChangedMessage(ctx, roomNumber(edit.RoomId), edit.Seq)
	switch {
	case err != nil:
		return "", err
	case cmp.Or(draft.ReplyTo, stored.GetReplyTo()) != stored.GetReplyTo():
		return "ReplyTo in an edit", nil
	case draft.Silent && !stored.GetSilent():
		return "Silent in an edit", nil
	case cmp.Or(draft.Type, stored.GetType()) != stored.GetType():
		return "Type in an edit", nil
	case len(draft.Choices) > 0 && !slices.Equal(draft.Choices, stored.GetChoices()):
		return "Choices in an edit", nil
	default:
		return "", nil
	}
}
