package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// expectingRequest is a change that can say what its user has seen.
type expectingRequest interface {
	GetOperationId() string
	GetExpected() *chatpb.Expectation
}

// proposeExpecting is proposeCommand for a request with an expectation.
//
// A page always sends one, and its use must not end the possibility of a
// rollback. So below state.SeenLevel, this node checks the expectation on the
// newest state, and the command has none.
func (s *Service) proposeExpecting(ctx context.Context, r expectingRequest, payload proto.Message) error {
	command, err := newExpectingCommand(ctx, r, payload)
	if err != nil {
		return err
	}

	if command.Expected != nil && !s.hasLevel(state.SeenLevel) {
		if err := s.checkExpectation(ctx, command); err != nil {
			return err
		}
		command.Expected = nil
	}

	_, err = s.propose(ctx, command)
	return err
}

func newExpectingCommand(ctx context.Context, r expectingRequest, payload proto.Message) (*state.Command, error) {
	expected := r.GetExpected()
	if err := checkSize("new_owner", expected.GetConsequences().GetNewOwner(), maxInputBytes); err != nil {
		return nil, err
	}

	command, err := newCommand(callerFromContext(ctx), r.GetOperationId(), payload)
	if err == nil {
		command.Expected = toStateExpectation(expected)
	}
	return command, err
}

// checkExpectation returns an error if the state would reject a command for its
// expectation. It leaves all other rejections to the log.
func (s *Service) checkExpectation(ctx context.Context, c *state.Command) error {
	if isRejectedRetry(ctx) {
		return nil
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return err
	}

	s.setLimits(ctx, c)
	return s.withQueuedView(ctx, func(v *state.View) error {
		level := max(v.Level(), state.RequiredLevel(c, v.Level()))
		if err := v.DryRun(c, level, s.nowMS()); errors.Is(err, chaterr.ErrChangedElsewhere) {
			return err
		}
		return nil
	})
}

// hasLevel reports whether the state of this node has a feature level.
func (s *Service) hasLevel(level uint32) (has bool) {
	// Without a state, the call fails later.
	_ = s.withView(func(v *state.View) error {
		has = v.Level() >= level
		return nil
	})
	return has
}

var errNoChange = grpcerr.Invalid("change", "is not set; set the request whose preview you want")

func (s roomService) PreviewChange(
	ctx context.Context, r *chatpb.PreviewChangeRequest,
) (*chatpb.PreviewChangeResponse, error) {
	change := previewedChange(r)
	if change == nil {
		return nil, errNoChange
	}
	room, err := parseRoomID(change.GetRoomId())
	if err != nil {
		return nil, err
	}

	var payload proto.Message
	switch c := change.(type) {
	case *chatpb.LeaveRoomRequest:
		payload = &state.LeaveRoom{Room: room}
	case *chatpb.DeleteRoomRequest:
		payload = &state.DeleteRoom{Room: room}
	case *chatpb.SetRoleRequest:
		payload, err = s.newSetRole(c)
	case *chatpb.UpdateRoomRequest: // only rules have consequences, and a name could reveal a hidden room
		payload, err = newUpdateRoom(&chatpb.UpdateRoomRequest{RoomId: c.RoomId, Rules: c.Rules, RulesMask: c.RulesMask})
	}
	if err != nil {
		return nil, err
	}

	resp := &chatpb.PreviewChangeResponse{}
	return resp, s.preview(ctx, change, payload, func(v *state.View, c *state.Command) error {
		p, err := previewAsMember(v, c, payload, s.nowMS())
		resp.Expected = toExpectation(p.Expected)
		resp.InvitedUsers = p.Invited
		return err
	})
}

// roomChange is a request that has a preview.
type roomChange interface {
	expectingRequest
	GetRoomId() string
}

// previewedChange returns the request in the field "change" of a
// PreviewChangeRequest of either service, or nil.
func previewedChange(r proto.Message) roomChange {
	m := r.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().ByName("change"))
	if field == nil {
		return nil
	}
	return m.Get(field).Message().Interface().(roomChange)
}

// preview calls read with the newest state, and with the command of a request.
func (s *Service) preview(
	ctx context.Context, r expectingRequest, payload proto.Message, read func(*state.View, *state.Command) error,
) error {
	command, err := newExpectingCommand(ctx, r, payload)
	if err != nil {
		return err
	}
	command.OperationId = nil // a retry would have no preview
	s.setLimits(ctx, command)

	if err := s.waitLinearizable(ctx); err != nil {
		return err
	}
	return s.withQueuedView(ctx, func(v *state.View) error { return read(v, command) })
}

// previewAsMember is [state.View.Preview] for a user. The application is not asked
// about the user whom a SetRole names. So the preview of a role reveals only what
// the lists of a moderator show, and not whether any other account exists.
func previewAsMember(v *state.View, c *state.Command, payload proto.Message, nowMS int64) (state.Preview, error) {
	change, changesRole := payload.(*state.SetRole)
	if !changesRole {
		return v.Preview(c, nowMS)
	}

	own, err := v.MemberRole(c.Account, change.Room)
	if err != nil {
		return state.Preview{}, err
	}
	account, _ := v.AccountID(change.Name) // Role returns the error
	role, err := v.Role(account, change.Room)

	switch seen := cmp.Or(c.Expected.GetRole(), role); {
	case err != nil:
		return state.Preview{}, err
	case account != c.Account && own < state.RoleModerator:
		return state.Preview{}, fmt.Errorf("%w: only moderators can preview the role of another user", chaterr.ErrNotAllowed)
	case role == state.RoleNone && seen != role:
		return state.Preview{}, fmt.Errorf("%w: the user has no role in the room", chaterr.ErrChangedElsewhere)
	case role == state.RoleNone:
		return state.Preview{Expected: &state.Expectation{Role: role}}, nil
	}
	return v.Preview(c, nowMS)
}

func (s adminService) PreviewChange(
	ctx context.Context, r *adminpb.PreviewChangeRequest,
) (*adminpb.PreviewChangeResponse, error) {
	change := previewedChange(r)
	if change == nil {
		return nil, errNoChange
	}
	room, err := parseRoomID(change.GetRoomId())
	if err != nil {
		return nil, err
	}

	var payload proto.Message
	switch c := change.(type) {
	case *adminpb.DeleteRoomRequest:
		payload = &state.AdminDeleteRoom{Room: room}
	case *adminpb.SetRecordKeepingRequest:
		payload = &state.AdminSetRecordKeeping{Room: room, KeepVersions: c.KeepVersions, LegalHold: c.LegalHold}
	case *adminpb.SetRoleRequest:
		payload, err = s.newSetRole(c)
		if err == nil {
			err = s.ensureTargetAccount(ctx, c)
		}
	}
	if err != nil {
		return nil, err
	}

	resp := &adminpb.PreviewChangeResponse{}
	return resp, s.preview(ctx, change, payload, func(v *state.View, c *state.Command) error {
		p, err := v.Preview(c, s.nowMS())
		if err != nil {
			return err
		}

		before, err := v.ManagedRoom(room)
		resp.Expected = toExpectation(p.Expected)
		resp.InvitedUsers = p.Invited
		resp.Room = toRoom(before)
		return err
	})
}

func toStateExpectation(e *chatpb.Expectation) *state.Expectation {
	if e == nil {
		return nil
	}

	out := &state.Expectation{Role: state.Role(e.Role), KeepsVersions: e.KeepsVersions, LegalHold: e.LegalHold}
	if c := e.Consequences; c != nil {
		out.Consequences = &state.Consequences{
			DeletesRoom:      c.DeletesRoom,
			DeletesRecord:    c.DeletesRecord,
			NewOwner:         c.NewOwner,
			EndedInvitations: c.EndedInvitations,
			RetentionMs:      c.Retention.AsDuration().Milliseconds(),
		}
	}
	return out
}

func toExpectation(e *state.Expectation) *chatpb.Expectation {
	if e == nil {
		return nil
	}

	c := cmp.Or(e.Consequences, &state.Consequences{})
	out := &chatpb.Expectation{
		Role:          chatpb.MemberRole(e.Role),
		KeepsVersions: e.KeepsVersions,
		LegalHold:     e.LegalHold,
		Consequences: &chatpb.Consequences{
			DeletesRoom:      c.DeletesRoom,
			DeletesRecord:    c.DeletesRecord,
			NewOwner:         c.NewOwner,
			EndedInvitations: c.EndedInvitations,
		},
	}
	if c.RetentionMs != 0 {
		out.Consequences.Retention = toDuration(c.RetentionMs)
	}
	return out
}
