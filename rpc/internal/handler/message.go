package handler

import (
	"cmp"
	"context"
	"errors"
	"math"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// messageService implements raftchat.v1.MessageService.
type messageService struct {
	chatpb.UnsafeMessageServiceServer
	*Service
}

var _ chatpb.MessageServiceServer = messageService{}

func (s messageService) Send(ctx context.Context, r *chatpb.SendRequest) (*chatpb.SendResponse, error) {
	command, err := s.draftSendCommand(ctx, r)
	if err != nil {
		return nil, err
	}

	result, err := s.propose(ctx, command)
	if err != nil {
		return nil, err
	}
	return &chatpb.SendResponse{Receipt: toReceipt(result)}, nil
}

// draftSendCommand is newSendCommand with the changes of BeforeCommit.
func (s *Service) draftSendCommand(ctx context.Context, r *chatpb.SendRequest) (*state.Command, error) {
	return s.draftCommand(ctx, r, func() (*state.Command, error) { return s.newSendCommand(ctx, r) })
}

// newSendCommand validates a request and returns its command.
func (s *Service) newSendCommand(ctx context.Context, r *chatpb.SendRequest) (*state.Command, error) {
	payload, err := s.newSendPayload(r)
	if err != nil {
		return nil, err
	}
	payload.HideAudience = s.hidesAudience(ctx, payload.Mentions)

	command, err := newCommand(callerFromContext(ctx), r.OperationId, payload)
	if err == nil && r.SeenSeq != nil && s.hasLevel(state.SeenLevel) {
		command.SeenSeq = new(*r.SeenSeq)
	}
	return command, err
}

// hidesAudience returns the field HideAudience for a message of the caller. It
// matters only for mentions.
func (s *Service) hidesAudience(ctx context.Context, mentions []string) bool {
	return len(mentions) > 0 && s.callerSight(ctx) == state.SeesNoAudience
}

// newSendPayload validates a request and returns the payload of its command.
func (s *Service) newSendPayload(r *chatpb.SendRequest) (*state.SendMessage, error) {
	if r == nil { // package guard leaves nil for a send that it cannot decode
		return nil, grpcerr.Invalid("send",
			"cannot be decoded, for example because a string is not UTF-8 or a list is too long")
	}

	command := &state.SendMessage{
		Text:             r.Text,
		ReplyTo:          r.ReplyTo,
		MentionsEveryone: r.MentionsEveryone,
		Silent:           r.Silent,
		Data:             r.Data,
		Type:             r.Type,
		Stream:           r.Stream,
		Choices:          r.Choices,
	}

	err := cmp.Or(checkMessageType(r.Type, r.Text), checkChoices(r.Choices))
	if err != nil {
		return nil, err
	}
	if command.Mentions, command.Attachments, err = s.convertContent(r); err != nil {
		return nil, err
	}
	if err := s.setTarget(command, r.Target); err != nil {
		return nil, err
	}
	return command, nil
}

// content is the content of a message in a request.
type content interface {
	GetText() string
	GetMentions() []string
	GetAttachments() []*chatpb.Attachment
	GetData() string
}

// convertContent validates the content of a message, and converts the parts
// that have another form in the state.
func (s *Service) convertContent(c content) (mentions []string, attachments []*state.Attachment, err error) {
	needsText := len(c.GetAttachments()) == 0 && c.GetData() == ""
	if send, _ := c.(*chatpb.SendRequest); send.GetStream() {
		err = checkStreamedText(c.GetText())
	} else if c.GetText() != "" || needsText {
		err = checkText(c.GetText())
	}
	if err != nil {
		return nil, nil, err
	}

	if n := len(c.GetMentions()); n > state.MaxMentions {
		return nil, nil, grpcerr.Invalid("mentions", "has %d users, at most %d are allowed", n, state.MaxMentions)
	}
	if n := len(c.GetAttachments()); n > state.MaxAttachments {
		return nil, nil, grpcerr.Invalid("attachments", "has %d files, at most %d are allowed", n, state.MaxAttachments)
	}
	if n := len(c.GetData()); n > state.MaxData {
		return nil, nil, grpcerr.Invalid("data", "is %d bytes long, at most %d are allowed", n, state.MaxData)
	}

	for _, user := range c.GetMentions() {
		// A mention that cannot be a name is omitted, as the state omits an
		// unknown user.
		if name, err := s.accountName("mentions", user); err == nil {
			mentions = append(mentions, name)
		}
	}

	for _, a := range c.GetAttachments() {
		out := &state.Attachment{
			Uri:          a.GetUri(),
			Data:         a.GetData(),
			ThumbnailUri: a.GetThumbnailUri(),
			Width:        a.GetWidth(),
			Height:       a.GetHeight(),
		}
		// The state has these facts about a stored file. Without them, a retry
		// has the same command whatever describeStoredFiles has found.
		if _, isStored := state.FileID(out.Uri); !isStored {
			out.Name = a.GetName()
			out.MediaType = a.GetMediaType()
			out.SizeBytes = a.GetSizeBytes()
			out.Sha256 = a.GetSha256()
		}
		if err := state.ValidateAttachment(out); err != nil {
			return nil, nil, err
		}
		attachments = append(attachments, out)
	}
	return mentions, attachments, nil
}

func (s messageService) ListMessages(
	ctx context.Context, r *chatpb.ListMessagesRequest,
) (*chatpb.ListMessagesResponse, error) {
	size, firstOfPage, err := parseNumberedPage(r)
	if err != nil {
		return nil, err
	}
	if r.Order < chatpb.Order_ORDER_UNSPECIFIED || r.Order > chatpb.Order_ORDER_OLDEST_FIRST {
		return nil, grpcerr.Invalid("order", "is %d; use a value of Order", r.Order)
	}
	if r.Filter < chatpb.MessageFilter_MESSAGE_FILTER_UNSPECIFIED ||
		r.Filter > chatpb.MessageFilter_MESSAGE_FILTER_MENTIONS {
		return nil, grpcerr.Invalid("filter", "is %d; use a value of MessageFilter", r.Filter)
	}

	newestFirst := r.Order != chatpb.Order_ORDER_OLDEST_FIRST
	resp := &chatpb.ListMessagesResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) error {
		id, err := s.resolveTarget(ctx, v, r.Target)
		if err != nil || id == 0 {
			return err
		}
		lastSeq, err := v.LastSeq(readerOf(ctx), id)
		if err != nil {
			return err
		}

		filter := state.Filter(r.Filter) // both have the same numbers
		first, last := messageRange(r, lastSeq)
		if firstOfPage != 0 && newestFirst {
			last = min(last, firstOfPage)
		} else if firstOfPage != 0 {
			first = max(first, firstOfPage)
		}

		profiles := s.newProfileReader(v)
		pageBytes := 0
		add := func(m state.Message) bool {
			if len(resp.Messages) == size {
				return false
			}

			out := profiles.toMessage(m)
			pageBytes += proto.Size(out)
			if pageBytes > maxPageBytes { // never for the first message
				return false
			}
			resp.Messages = append(resp.Messages, out)
			return true
		}

		next, err := v.Messages(readerOf(ctx), id, first, last, filter, newestFirst, maxExaminedRecords, add)
		if err != nil {
			return err
		}
		resp.NextPageToken = encodeNumberToken(r, next)
		resp.QuotedMessages, err = s.readMessages(ctx, v, id, quotedSeqs(resp.Messages), maxPageBytes)
		return err
	})
	return resp, s.ignoreMissingAccount(ctx, r.Target, err)
}

// ignoreMissingAccount returns nil instead of ErrNoSuchUser if the target is a
// user of the application who has no account yet. It returns other errors
// unchanged.
func (s *Service) ignoreMissingAccount(ctx context.Context, target *chatpb.Target, err error) error {
	if errors.Is(err, chaterr.ErrNoSuchUser) {
		name, _ := s.accountName("user", target.GetUser()) // resolveTarget has checked it
		if user, lookupErr := s.lookUpHostUser(ctx, name); user.ID != "" || lookupErr != nil {
			return lookupErr
		}
	}
	return err
}

// quotedSeqs returns the sequence numbers of the messages to which the messages
// of a page reply. It omits the messages that are on the page themselves.
func quotedSeqs(page []*chatpb.Message) (quoted []uint64) {
	done := map[uint64]bool{0: true}
	for _, m := range page {
		done[m.Seq] = true
	}

	for _, m := range page {
		if !done[m.ReplyTo] {
			quoted = append(quoted, m.ReplyTo)
			done[m.ReplyTo] = true
		}
	}
	return quoted
}

// readMessages returns the messages of a room with these sequence numbers. It
// omits the messages that the caller has hidden or may not read, and all
// further messages once their total size exceeds maxBytes.
func (s *Service) readMessages(
	ctx context.Context, v *state.View, room uint64, seqs []uint64, maxBytes int,
) (messages []*chatpb.Message, err error) {
	account := readerOf(ctx)
	profiles := s.newProfileReader(v)
	bytes := 0
	for _, seq := range seqs {
		if _, err := v.Messages(account, room, seq, seq, state.AllMessages, false, 1, func(m state.Message) bool {
			out := profiles.toMessage(m)
			bytes += proto.Size(out)
			if bytes <= maxBytes {
				messages = append(messages, out)
			}
			return true
		}); err != nil {
			return nil, err
		}
	}
	return messages, nil
}

// readExistingMessage returns one message. It returns ErrNoSuchMessage if the
// message is deleted, or if readMessages omits it.
func (s *Service) readExistingMessage(ctx context.Context, v *state.View, room, seq uint64) (*chatpb.Message, error) {
	messages, err := s.readMessages(ctx, v, room, []uint64{seq}, math.MaxInt)
	if err != nil {
		return nil, err
	}
	if len(messages) == 0 || messages[0].DeleteTime != nil {
		return nil, chaterr.ErrNoSuchMessage
	}
	return messages[0], nil
}

func (s messageService) BatchGetMessages(
	ctx context.Context, r *chatpb.BatchGetMessagesRequest,
) (*chatpb.BatchGetMessagesResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	if err := checkSeqs(r.Seqs, maxBatch); err != nil {
		return nil, err
	}

	resp := &chatpb.BatchGetMessagesResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) error {
		resp.Messages, err = s.readMessages(ctx, v, id, r.Seqs, math.MaxInt)
		return err
	})
	return resp, err
}

// maxBatch is the largest number of messages in a response of BatchGetMessages
// or ListSavedMessages. So many messages fit into a response even if each has
// the largest size, 66 KB.
const maxBatch = 50

func checkSeqs(seqs []uint64, most int) error {
	if len(seqs) == 0 || len(seqs) > most {
		return grpcerr.Invalid("seqs", "has %d numbers, 1 to %d are allowed", len(seqs), most)
	}
	return nil
}

func (s messageService) UpdateMessage(
	ctx context.Context, r *chatpb.UpdateMessageRequest,
) (*chatpb.UpdateMessageResponse, error) {
	room, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	draft := &chatpb.SendRequest{
		OperationId:      r.OperationId,
		Text:             r.Text,
		Mentions:         r.Mentions,
		MentionsEveryone: r.MentionsEveryone,
		Attachments:      r.Attachments,
		Data:             r.Data,
	}
	command, err := s.draftCommand(ctx, draft, func() (*state.Command, error) {
		mentions, attachments, err := s.convertContent(draft)
		if err != nil {
			return nil, err
		}
		return newCommand(callerFromContext(ctx), r.OperationId, &state.UpdateMessage{
			Room:             room,
			Seq:              r.Seq,
			Text:             draft.Text,
			Mentions:         mentions,
			MentionsEveryone: draft.MentionsEveryone,
			Attachments:      attachments,
			Data:             draft.Data,
			Revision:         r.Revision,
			HideAudience:     s.hidesAudience(ctx, mentions),
		})
	})
	if err != nil {
		return nil, err
	}

	if _, err := s.propose(ctx, command); err != nil {
		return nil, err
	}
	message, err := s.readChangedMessage(ctx, room, r.Seq)
	return &chatpb.UpdateMessageResponse{Message: message}, err
}

// readChangedMessage returns a message after the caller's change was committed.
// It returns nil if the caller cannot read the message any more.
func (s messageService) readChangedMessage(ctx context.Context, room, seq uint64) (*chatpb.Message, error) {
	if isRejectedRetry(ctx) {
		return nil, nil
	}

	var messages []*chatpb.Message
	err := s.readAfterChange(ctx, func(v *state.View) (err error) {
		messages, err = s.readMessages(ctx, v, room, []uint64{seq}, math.MaxInt)
		return err
	})
	// The caller may have left the room since the change.
	if errors.Is(err, chaterr.ErrNoSuchRoom) || errors.Is(err, chaterr.ErrNotMember) {
		err = nil
	}
	if len(messages) == 0 {
		return nil, err
	}
	return messages[0], err
}

func (s messageService) DeleteMessages(
	ctx context.Context, r *chatpb.DeleteMessagesRequest,
) (*chatpb.DeleteMessagesResponse, error) {
	if namesSender(r) {
		deleted, err := s.deleteRecent(ctx, r, func(b state.MessageBatch) proto.Message {
			return &state.DeleteMessages{Room: b.Room, Seqs: b.Seqs}
		})
		return &chatpb.DeleteMessagesResponse{Deleted: deleted}, err
	}

	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	if err := checkSeqs(r.Seqs, state.MaxDelete); err != nil {
		return nil, err
	}

	command := &state.DeleteMessages{Room: id, Seqs: r.Seqs, ByApplication: isPrivileged(ctx)}
	_, err = s.proposeCommand(ctx, r.OperationId, command)
	return &chatpb.DeleteMessagesResponse{}, err
}

func (s messageService) PinMessage(
	ctx context.Context, r *chatpb.PinMessageRequest,
) (*chatpb.PinMessageResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	_, err = s.proposeCommand(ctx, r.OperationId, &state.PinMessage{Room: id, Seq: r.Seq, Remove: r.Remove})
	return &chatpb.PinMessageResponse{}, err
}

func (s messageService) ReportMessage(
	ctx context.Context, r *chatpb.ReportMessageRequest,
) (*chatpb.ReportMessageResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	if err := checkSize("reason", r.Reason, state.MaxReportReason); err != nil {
		return nil, err
	}

	if r.Sender != "" {
		return &chatpb.ReportMessageResponse{}, s.reportSender(ctx, id, r)
	}

	_, err = s.proposeCommand(ctx, r.OperationId, &state.ReportMessage{Room: id, Seq: r.Seq, Reason: r.Reason})
	return &chatpb.ReportMessageResponse{}, err
}

// maxReportDistance is the number of a room's last messages among which a report
// finds the message of a sender.
const maxReportDistance = 10_000

// reportSender reports the newest message of a sender. A retry may find another
// message or none, and still gets the result of an earlier attempt.
func (s messageService) reportSender(ctx context.Context, room uint64, r *chatpb.ReportMessageRequest) error {
	if r.Seq != 0 {
		return grpcerr.Invalid("sender", "cannot be combined with seq; set one of them")
	}
	sender, err := s.accountName("sender", r.Sender)
	if err != nil {
		return err
	}

	// This command is equal in all attempts. Only its hash reaches the log.
	caller := callerFromContext(ctx)
	request, err := newCommand(caller, r.OperationId, &state.ReportMessage{Room: room, Reason: sender + "\x00" + r.Reason})
	if err != nil {
		return err
	}
	if isRejectedRetry(ctx) {
		_, err = s.propose(ctx, request)
		return err
	}

	report := &state.ReportMessage{Room: room, Reason: r.Reason}
	err = s.withScanView(ctx, func(v *state.View) (err error) {
		report.Seq, err = v.LastMessageOf(caller.Account, room, sender, maxReportDistance)
		return err
	})
	isRejected := errors.Is(err, chaterr.ErrNoSuchMessage) || errors.Is(err, chaterr.ErrNotMember)
	if isRejected && r.OperationId != "" { // as in proposeChecked
		_, err = s.propose(context.WithValue(ctx, hookCallKey{}, &hookCall{rejection: err}), request)
		return err
	}
	if err != nil {
		return err
	}

	command, err := state.NewCommand(caller, request.OperationId, report)
	if err != nil {
		return err
	}
	command.RequestHash = state.RequestHash(request)
	_, err = s.propose(ctx, command)
	return err
}

// maxPageBytes is the size at which a page of messages, rooms or exported
// records is full. It is far below the 4 MiB that a gRPC client accepts.
const maxPageBytes = 1 << 20

// messageRange returns the first and the last sequence number that a request
// asks for.
func messageRange(r *chatpb.ListMessagesRequest, lastSeq uint64) (first, last uint64) {
	if r.AfterSeq == math.MaxUint64 {
		return 1, 0
	}
	if r.BeforeSeq > 0 {
		lastSeq = min(lastSeq, r.BeforeSeq-1)
	}
	return r.AfterSeq + 1, lastSeq
}

func (s messageService) HideMessages(
	ctx context.Context, r *chatpb.HideMessagesRequest,
) (*chatpb.HideMessagesResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	if err := checkSeqs(r.Seqs, state.MaxHide); err != nil {
		return nil, err
	}

	_, err = s.proposeCommand(ctx, r.OperationId, &state.HideMessages{Room: id, Seqs: r.Seqs})
	return &chatpb.HideMessagesResponse{}, err
}

func (s messageService) MarkRead(ctx context.Context, r *chatpb.MarkReadRequest) (*chatpb.MarkReadResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	_, err = s.proposeCommand(ctx, r.OperationId, &state.MarkRead{Room: id, Seq: r.Seq})
	return &chatpb.MarkReadResponse{}, err
}

// setTarget sets the target of a command to that of a request.
func (s *Service) setTarget(command *state.SendMessage, t *chatpb.Target) error {
	switch to := t.GetTo().(type) {
	case *chatpb.Target_RoomId:
		id, err := parseRoomID(to.RoomId)
		command.Target = state.ToRoom(id)
		return err
	case *chatpb.Target_RoomKey:
		command.Target = state.ToKey(to.RoomKey)
		return checkRoomKey("target.room_key", to.RoomKey)
	case *chatpb.Target_User:
		name, err := s.accountName("target.user", to.User)
		command.Target = state.ToUser(name)
		return err
	case *chatpb.Target_ThreadRoot:
		id, err := parseRoomID(to.ThreadRoot.GetRoomId())
		command.Target = state.ToRoom(id)
		command.ThreadRoot = to.ThreadRoot.GetSeq()
		if err == nil && command.ThreadRoot == 0 {
			err = chaterr.ErrNoSuchMessage
		}
		return err
	default:
		return grpcerr.Invalid("target", "is missing; set room_id, room_key, user or thread_root")
	}
}

// resolveTarget returns the ID of the room that a request means. It returns 0
// if the target is a user with whom the caller has no direct room yet, or a
// message without a thread.
func (s *Service) resolveTarget(ctx context.Context, v *state.View, t *chatpb.Target) (uint64, error) {
	command := &state.SendMessage{}
	if err := s.setTarget(command, t); err != nil {
		return 0, err
	}

	if name := command.GetName(); name != "" {
		return v.DirectRoom(callerFromContext(ctx).Account, name)
	}
	if key := command.GetRoomKey(); key != "" {
		return v.RoomByKey(readerOf(ctx), key)
	}
	if command.ThreadRoot != 0 {
		return v.ThreadOf(readerOf(ctx), command.GetRoom(), command.ThreadRoot)
	}
	return command.GetRoom(), nil
}
