package handler

import (
	"cmp"
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// Action is a call of a user. chat.Action describes the fields. The names are
// canonical, and the labels and texts of Request are cleaned.
type Action struct {
	User, Method              string
	RoomID, RoomName, RoomKey string
	Target                    string
	Attachments               []*chatpb.Attachment
	Request                   proto.Message
}

// hookCall is a call of a user about which the application is asked.
type hookCall struct {
	action Action

	// rejection is the error with which the application has rejected a change,
	// or nil. A rejected change continues until its command is known, because
	// propose has to record the rejection in the log.
	rejection error
}

// hookCallKey is the context key of a *hookCall.
type hookCallKey struct{}

// hookCallFromContext returns the hookCall that authorizeByHook has stored, or
// nil if the application is not asked about the call.
func hookCallFromContext(ctx context.Context) *hookCall {
	call, _ := ctx.Value(hookCallKey{}).(*hookCall)
	return call
}

// maxActionBytes limits the size of a request about which the application is
// asked. Such a request waits in memory before its handler validates it. The
// largest valid request names maxPresenceUsers users.
const maxActionBytes = maxSubscribeBytes

// authorizeByHook asks the application whether the caller may make a call, and
// creates the account of the user whom the call names. The application is not
// asked about its own calls, unless it relays them for a user.
//
// The handler must use the returned context. If the application rejects a
// change, authorizeByHook usually returns no error. The context then carries
// the rejection to propose, which records and returns it; see hookCall.reject.
func (s *Service) authorizeByHook(ctx context.Context, method string, req any) (context.Context, error) {
	if callerFromContext(ctx) == (state.Actor{}) { // the method needs no authentication
		return ctx, nil
	}

	// Applications that list the allowed methods need not know these.
	switch r := req.(type) {
	case *chatpb.GetOperationRequest, *chatpb.CancelOperationRequest:
		return ctx, nil
	case *chatpb.PreviewChangeRequest:
		change := previewedChange(r)
		if change == nil {
			return nil, errNoChange
		}
		method = chatpb.RoomService_GetRoom_FullMethodName
		req = &chatpb.GetRoomRequest{RoomId: change.GetRoomId()}
	}

	if err := s.checkReach(ctx, req); err != nil {
		return nil, err
	}

	hasHooks := s.options.Authorizer != nil || s.options.BeforeCommit != nil
	if isPrivileged(ctx) || !hasHooks {
		if _, err := s.findRequestedRoom(ctx, req); err != nil { // only for its wait
			return nil, err
		}
		return ctx, s.prepareTarget(ctx, req)
	}

	if size := proto.Size(req.(proto.Message)); size > maxActionBytes {
		return nil, grpcerr.Invalid("request", "is %d bytes long, at most %d are allowed", size, maxActionBytes)
	}
	a, err := s.newAction(ctx, method, req)
	if err != nil {
		return nil, err
	}
	call := &hookCall{action: a}
	ctx = context.WithValue(ctx, hookCallKey{}, call)

	// The caller could become a member before the command is applied, and the
	// application would not have been asked about that room.
	if requestedKey(req) != "" && a.RoomID == "" {
		return ctx, call.reject(ctx, grpcerr.ToStatus(chaterr.ErrNoSuchRoom), req)
	}

	if s.options.Authorizer != nil {
		err := s.callAuthorizer(ctx, a)
		// Ask about the new name too. Otherwise a user could evade the
		// application's rules for names by renaming a room.
		if r, ok := req.(*chatpb.UpdateRoomRequest); ok && r.Name != nil && err == nil {
			a.RoomName, _ = canonicalName("name", *r.Name) // the handler rejects invalid names
			err = s.callAuthorizer(ctx, a)
		}
		if err != nil {
			return ctx, call.reject(ctx, err, req)
		}
	}
	return ctx, s.prepareTarget(ctx, req)
}

// prepareTarget checks the user whom a request names, and creates the account.
// It runs after the Authorizer, so that a denied caller cannot tell missing
// users, guests and other users apart.
func (s *Service) prepareTarget(ctx context.Context, req any) error {
	if err := s.checkGuestTarget(ctx, req); err != nil {
		return err
	}
	return s.ensureTargetAccount(ctx, req)
}

func (s *Service) callAuthorizer(ctx context.Context, a Action) error {
	return s.callHook(ctx, "Authorizer", a, func(ctx context.Context) error { return s.options.Authorizer(ctx, a) })
}

// newAction returns the Action that describes a request.
func (s *Service) newAction(ctx context.Context, method string, req any) (Action, error) {
	a := Action{Method: method, Request: withoutSecrets(req).(proto.Message)}
	if r, ok := req.(*adminpb.PreviewChangeRequest); ok { // it has the room and the user of its change
		req = previewedChange(r)
	}
	if r, ok := req.(interface{ GetRoomId() string }); ok {
		a.RoomID = r.GetRoomId()
	}
	if r, ok := req.(interface{ GetTarget() *chatpb.Target }); ok {
		a.RoomID = cmp.Or(r.GetTarget().GetRoomId(), r.GetTarget().GetThreadRoot().GetRoomId())
	}
	if id, err := s.findRequestedRoom(ctx, req); err != nil {
		return a, err
	} else if id != 0 {
		a.RoomID = formatRoomID(id)
	}

	if r, ok := req.(interface{ GetAttachments() []*chatpb.Attachment }); ok {
		a.Attachments = r.GetAttachments()
		if err := s.describeStoredFiles(ctx, a.Attachments); err != nil {
			return a, err
		}
	}

	a.Target = s.targetName(req)
	switch r := req.(type) {
	case *chatpb.UploadFileRequest:
		a.Attachments = []*chatpb.Attachment{{Name: r.Name, MediaType: r.MediaType, SizeBytes: r.SizeBytes}}
	case *chatpb.CreateRoomRequest:
		a.RoomName, _ = canonicalName("name", r.Name)
	case *chatpb.JoinRoomRequest:
		a.RoomName, _ = canonicalName("name", r.GetName())
		if id, err := (roomService{Service: s}).resolveRoomID(ctx, r); err == nil {
			a.RoomID = formatRoomID(id)
		} else if !errors.Is(err, chaterr.ErrNoSuchRoom) {
			return a, err
		}
	}

	if err := s.requireKnownRoom(ctx, a.RoomID); err != nil {
		return a, err
	}
	err := s.completeAction(ctx, &a)
	return a, err
}

// namesDirectRoom reports whether a request names a direct room by its other
// user.
func namesDirectRoom(req proto.Message) bool {
	r, hasTarget := req.(interface{ GetTarget() *chatpb.Target })
	_, opens := req.(*chatpb.OpenDirectRoomRequest)
	return opens || (hasTarget && r.GetTarget().GetUser() != "")
}

// completeAction adds to an Action what only the state knows: the names of the
// caller and of the room, and the ID and the other user of a direct room. It
// replaces a thread by its parent room, so that the application's rules for a
// room also apply to its threads.
//
// It returns ErrNoSuchRoom for an ID that has no room yet, because the ID could
// belong to a thread by the time that the command is applied.
func (s *Service) completeAction(ctx context.Context, a *Action) error {
	account := callerFromContext(ctx).Account
	room, _ := parseRoomID(a.RoomID) // the handler returns the error
	return s.withViewOfRooms(ctx, func(v *state.View) error {
		name, ok, err := v.AccountName(account)
		if !ok {
			return cmp.Or(err, chaterr.ErrUnauthenticated)
		}
		a.User = name

		if room == 0 && a.Target != "" && namesDirectRoom(a.Request) {
			if room, err = v.DirectRoom(account, a.Target); errors.Is(err, chaterr.ErrNoSuchUser) {
				return nil
			}
		}
		if room == 0 {
			return err
		}

		names, err := v.RoomNames(account, room)
		if err == nil {
			a.setRoom(names)
		}
		return err
	})
}

// setRoom describes a room that exists. A Target that the call names stays.
func (a *Action) setRoom(names state.RoomNames) {
	a.RoomID = formatRoomID(names.ID)
	a.RoomKey = names.Key
	a.RoomName = cmp.Or(names.Name, a.RoomName)
	a.Target = cmp.Or(a.Target, names.Peer)
}

// withViewOfRooms is withView for rooms that may be newer than the state of
// this node. If read returns ErrNoSuchRoom, it runs again on the newest state.
func (s *Service) withViewOfRooms(ctx context.Context, read func(*state.View) error) error {
	if err := s.withView(read); !errors.Is(err, chaterr.ErrNoSuchRoom) {
		return err
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return err
	}
	return s.withView(read)
}

// reject handles an error of callHook for req.
//
// For a change with an operation ID, reject stores the error in c.rejection and
// returns nil, so that the call continues to propose. In the other cases it
// returns the error, and the call ends immediately: if the call only reads, if
// it has no operation ID, or if the error is not a rejection.
func (c *hookCall) reject(ctx context.Context, err error, req any) error {
	if !isRejection(ctx, err) {
		return err
	}
	if r, isChange := req.(interface{ GetOperationId() string }); !isChange || r.GetOperationId() == "" {
		return err
	}

	c.rejection = err
	return nil
}

// proposeCommand proposes a command for the caller and returns its result.
func (s *Service) proposeCommand(
	ctx context.Context, operationID string, payload proto.Message,
) (*state.Result, error) {
	command, err := newCommand(callerFromContext(ctx), operationID, payload)
	if err != nil {
		return nil, err
	}
	return s.propose(ctx, command)
}

func newCommand(caller state.Actor, operationID string, payload proto.Message) (*state.Command, error) {
	id, err := parseOperationID(operationID)
	if err != nil {
		return nil, err
	}
	return state.NewCommand(caller, id, payload)
}

// propose proposes a command and returns its result. If the state rejects the
// command, propose returns that rejection as an error.
func (s *Service) propose(ctx context.Context, c *state.Command) (*state.Result, error) {
	c, err := s.prepareProposal(ctx, c)
	if err != nil {
		return nil, err
	}

	s.options.Signals.Flush(c.Account)
	result, err := s.options.Replica.Propose(ctx, c)
	if err = proposalError(ctx, result, err); err != nil {
		return nil, err
	}
	return result, nil
}

// proposeChecked is proposeCommand with checkUserRule.
func (s *Service) proposeChecked(
	ctx context.Context, operationID string, payload proto.Message, check func(*state.View) error,
) error {
	ctx, err := s.checkUserRule(ctx, operationID, check)
	if err == nil {
		_, err = s.proposeCommand(ctx, operationID, payload)
	}
	return err
}

// checkUserRule checks a rule for users that the state does not enforce, and
// returns the context for the proposal. check reads the newest state, and returns
// an error to reject the call. The rule does not apply to privileged calls.
//
// The state may have changed since an earlier attempt passed the check. So a
// rejection takes the same path as one by the application, on which a retry
// gets the result of that attempt; see prepareProposal.
func (s *Service) checkUserRule(
	ctx context.Context, operationID string, check func(*state.View) error,
) (context.Context, error) {
	if isPrivileged(ctx) || isRejectedRetry(ctx) {
		return ctx, nil
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return nil, err
	}

	var rejection error
	if err := s.withQueuedView(ctx, func(v *state.View) error {
		rejection = check(v)
		return v.Err()
	}); err != nil {
		return nil, err
	}

	if rejection == nil || operationID == "" {
		return ctx, rejection
	}
	return context.WithValue(ctx, hookCallKey{}, &hookCall{rejection: rejection}), nil
}

// prepareProposal returns the command that goes into the log for c.
//
// If the application has rejected the call, an earlier attempt that the
// application has accepted may still be on its way, and could succeed after the
// caller has received the rejection. Therefore the rejection is recorded under
// the operation ID, in the place of the command. If the earlier attempt has
// succeeded already, the result is that of the earlier attempt.
func (s *Service) prepareProposal(ctx context.Context, c *state.Command) (*state.Command, error) {
	stallErr := s.checkStall(ctx)
	loginErr := s.requireRecentLogin(ctx, c) // logs an old login
	if err := cmp.Or(stallErr, loginErr); err != nil {
		return nil, err
	}

	if call := hookCallFromContext(ctx); call != nil && call.rejection != nil {
		record, err := state.NewCommand(callerFromContext(ctx), c.OperationId, &state.RecordRejection{})
		if err != nil {
			return nil, err
		}
		record.RequestHash = state.RequestHash(c)
		c = record
	}

	if err := s.hideReusedNumbers(ctx, c, c.OperationId); err != nil {
		return nil, err
	}

	s.setLimits(ctx, c)
	if err := s.setRequester(ctx, c); err != nil {
		return nil, err
	}
	return c, nil
}

// proposalError returns the error of a call, for the outcome of a command from
// prepareProposal.
func proposalError(ctx context.Context, result *state.Result, err error) error {
	if err == nil {
		err = state.Err(result)
	}

	call := hookCallFromContext(ctx)
	if call == nil || call.rejection == nil {
		return err
	}

	isFirstAttempt := err == nil && !result.Duplicate
	if isFirstAttempt || errors.Is(err, chaterr.ErrNotAllowed) {
		return call.rejection
	}
	return err
}

// isRejectedRetry reports whether the application has rejected a call. If such
// a call succeeds, it is the retry of an attempt that was allowed. The caller
// has lost the permission since, so the response must not contain the current
// state.
func isRejectedRetry(ctx context.Context) bool {
	call := hookCallFromContext(ctx)
	return call != nil && call.rejection != nil
}
