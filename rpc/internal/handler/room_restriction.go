package handler

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/text"
)

// restrictRequest is the request of Restrict for moderators, or for operators.
type restrictRequest interface {
	GetUser() string
	GetKind() chatpb.RestrictionKind
	GetDuration() *durationpb.Duration
	GetReason() string
	GetLift() bool
}

// newRestrictPayload validates a request, and returns its payload without the
// room.
func (s *Service) newRestrictPayload(r restrictRequest) (*state.Restrict, error) {
	name, err := s.accountName("user", r.GetUser())
	c := &state.Restrict{
		Name:       name,
		Kind:       state.RestrictionKind(r.GetKind()),
		DurationMs: toPeriodMS(r.GetDuration()),
		Reason:     r.GetReason(),
		Lift:       r.GetLift(),
	}
	return c, cmp.Or(err, state.ValidateRestrict(c))
}

func (s roomService) Restrict(ctx context.Context, r *chatpb.RestrictRequest) (*chatpb.RestrictResponse, error) {
	room, roomErr := parseRoomID(r.RoomId)
	command, err := s.newRestrictPayload(r)
	if err = cmp.Or(roomErr, err); err != nil {
		return nil, err
	}

	command.Room = room
	result, err := s.proposeCommand(ctx, r.OperationId, command)
	if err != nil || isRejectedRetry(ctx) {
		return &chatpb.RestrictResponse{}, err
	}

	resp := &chatpb.RestrictResponse{}
	return resp, s.readAfterChange(ctx, func(v *state.View) error {
		// In a retry, the caller may no longer be a moderator.
		if rank, err := v.ModeratorRank(callerFromContext(ctx).Account, room, "restrict users"); err == nil {
			id := state.RestrictionID{Room: room, Kind: command.Kind, Account: result.Account}
			resp.Restriction = toRestriction(v.Restriction(id, rank))
		}
		return nil
	})
}

func (s adminService) Restrict(ctx context.Context, r *adminpb.RestrictRequest) (*adminpb.RestrictResponse, error) {
	command, err := s.newRestrictPayload(r)
	switch {
	case err != nil:
	case r.Everywhere == (r.RoomId != ""):
		err = grpcerr.Invalid("request", "needs exactly one of room_id and everywhere")
	case !r.Everywhere:
		command.Room, err = parseRoomID(r.RoomId)
	}
	if err != nil {
		return nil, err
	}
	if _, err := s.resolveUser(ctx, r); err != nil {
		return nil, err
	}

	change := &state.AdminRestrict{Restrict: command}
	result, err := s.proposeCommand(ctx, r.OperationId, change)
	if errors.Is(err, chaterr.ErrNoSuchUser) && !r.Lift && s.hasHostUsers() {
		if _, err = s.registerForLockout(ctx, command.Name); err == nil {
			result, err = s.proposeCommand(ctx, r.OperationId, change)
		}
	}
	if err != nil || isRejectedRetry(ctx) {
		return &adminpb.RestrictResponse{}, err
	}

	// This read skips requireAccess, because operators can ban themselves.
	resp := &adminpb.RestrictResponse{}
	return resp, errorAfterChange(s.withView(func(v *state.View) error {
		id := state.RestrictionID{Room: command.Room, Kind: command.Kind, Account: result.Account}
		resp.Restriction = toRestriction(v.Restriction(id, state.RankOfOperator))
		return v.Err()
	}))
}

func (s roomService) ListRestrictions(
	ctx context.Context, r *chatpb.ListRestrictionsRequest,
) (*chatpb.ListRestrictionsResponse, error) {
	room, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	resp := &chatpb.ListRestrictionsResponse{}
	return resp, s.withQueuedView(ctx, func(v *state.View) error {
		rank, err := v.ModeratorRank(callerFromContext(ctx).Account, room, "list the restrictions")
		if err != nil {
			return err
		}
		resp.Restrictions, resp.NextPageToken, err = s.readRestrictions(v, r, state.RestrictionQuery{Room: room, Rank: rank})
		return err
	})
}

func (s adminService) ListRestrictions(
	ctx context.Context, r *adminpb.ListRestrictionsRequest,
) (*adminpb.ListRestrictionsResponse, error) {
	room, err := parseRoomID(r.RoomId)
	if err != nil && r.RoomId != "" {
		return nil, err
	}

	resp := &adminpb.ListRestrictionsResponse{}
	return resp, s.withQueuedView(ctx, func(v *state.View) (err error) {
		query := state.RestrictionQuery{Room: room, Rank: state.RankOfOperator}
		resp.Restrictions, resp.NextPageToken, err = s.readRestrictions(v, r, query)

		previous := "" // the list is sorted by room
		for _, restriction := range resp.Restrictions {
			if restriction.RoomId != previous {
				id, _ := parseRoomID(restriction.RoomId)
				room, _ := v.HostRoom(id) // the view keeps the error
				resp.Rooms = append(resp.Rooms, toRoom(room))
			}
			previous = restriction.RoomId
		}
		return err
	})
}

// restrictionListRequest is the request of either ListRestrictions.
type restrictionListRequest interface {
	listRequest
	GetUser() string
}

// readRestrictions reads a page, and returns the token of the next one. It adds
// the user of the request to the query.
func (s *Service) readRestrictions(
	v *state.View, r restrictionListRequest, query state.RestrictionQuery,
) (page []*chatpb.Restriction, token string, err error) {
	size, sizeErr := parsePageSize(r.GetPageSize())
	after, tokenErr := decodeCursor[state.RestrictionID](r)
	if err := cmp.Or(sizeErr, tokenErr); err != nil {
		return nil, "", err
	}

	if r.GetUser() != "" {
		name, err := s.accountName("user", r.GetUser())
		if err != nil {
			return nil, "", err
		}
		if query.Account, err = v.AccountID(name); query.Account == 0 {
			return nil, "", cmp.Or(err, chaterr.ErrNoSuchUser)
		}
	}

	next, err := v.Restrictions(query, after, 2*maxExaminedRecords, func(restriction state.Restriction) bool {
		page = append(page, toRestriction(restriction))
		return len(page) < size
	})
	return page, encodeCursor(r, next), err
}

// toRestriction returns nil for the zero value.
func toRestriction(r state.Restriction) *chatpb.Restriction {
	if r.Kind == 0 {
		return nil
	}

	out := &chatpb.Restriction{
		Kind:         chatpb.RestrictionKind(r.Kind),
		User:         r.User,
		EndTime:      toTimestamp(r.EndTimeMS),
		Reason:       r.Reason,
		CreateTime:   toTimestamp(r.CreateTimeMS),
		Moderator:    r.Moderator,
		RestrictedBy: chatpb.MemberRole(r.Rank),
	}
	if r.Room != state.Everywhere {
		out.RoomId = formatRoomID(r.Room)
	}
	return out
}

// toImportedRestriction validates and converts a restriction of an import. It
// returns nil for nil.
func toImportedRestriction(field string, r *chatpb.Restriction) (*state.ImportedRestriction, error) {
	if r == nil {
		return nil, nil
	}
	if r.EndTime != nil && (!r.EndTime.IsValid() || r.EndTime.AsTime().Before(time.UnixMilli(1))) {
		return nil, grpcerr.Invalid(field+".end_time", "is not a time after 1970; correct it, or omit it")
	}

	out := &state.ImportedRestriction{
		EndTimeMs:     r.EndTime.AsTime().UnixMilli(),
		Reason:        text.CleanText(r.Reason),
		CreateTimeMs:  r.CreateTime.AsTime().UnixMilli(),
		Rank:          state.Role(r.RestrictedBy),
		ModeratorName: r.Moderator,
	}
	return out, state.ValidateImportedRestriction(out)
}
