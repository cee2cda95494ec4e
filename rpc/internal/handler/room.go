package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/namecache"
	"example.com/chat/rpc/chatpb"
)

// roomService implements raftchat.v1.RoomService.
type roomService struct {
	chatpb.UnsafeRoomServiceServer
	*Service
}

var _ chatpb.RoomServiceServer = roomService{}

func (s roomService) OpenDirectRoom(
	ctx context.Context, r *chatpb.OpenDirectRoomRequest,
) (*chatpb.OpenDirectRoomResponse, error) {
	name, err := s.accountName("name", r.Name)
	if err != nil {
		return nil, err
	}

	result, err := s.proposeCommand(ctx, r.OperationId, &state.OpenDirectRoom{Name: name})
	if err != nil {
		return nil, err
	}

	room, err := s.readChangedRoom(ctx, result.Room)
	return &chatpb.OpenDirectRoomResponse{Room: room}, err
}

func (s roomService) CreateRoom(ctx context.Context, r *chatpb.CreateRoomRequest) (*chatpb.CreateRoomResponse, error) {
	name, skeleton, err := canonicalNewName(r.Name)
	if err != nil {
		return nil, err
	}

	command := &state.CreateRoom{
		Name:        name,
		Skeleton:    skeleton,
		Kind:        state.RoomKind(r.Kind),
		Rules:       toStateRules(r.Rules),
		DisplayName: r.DisplayName,
		Topic:       r.Topic,
		AvatarUri:   r.AvatarUri,
		Data:        r.Data,
	}
	if command.Kind == 0 && s.callerReach(ctx) != reachEverybody {
		command.Kind = state.PrivateRoom
	}
	if command.Kind == state.PublicRoom {
		command.Kind = 0 // the state takes 0 as PublicRoom
	}
	if err := checkRoomFields(command.Rules, r.DisplayName, r.Topic, r.AvatarUri, r.Data); err != nil {
		return nil, err
	}

	result, err := s.proposeCommand(ctx, r.OperationId, command)
	if err != nil {
		return nil, explainTakenRoomName(err)
	}

	room, err := s.readChangedRoom(ctx, result.Room)
	return &chatpb.CreateRoomResponse{Room: room}, err
}

// checkRoomFields validates the fields of a room.
func checkRoomFields(rules *state.Rules, displayName, topic, avatarURI, data string) error {
	return cmp.Or(
		state.ValidateRules(rules),
		checkSize("display_name", displayName, state.MaxDisplayName),
		checkSize("topic", topic, state.MaxTopic),
		checkSize("avatar_uri", avatarURI, state.MaxTopic),
		checkSize("data", data, state.MaxData),
	)
}

func (s roomService) GetRoom(ctx context.Context, r *chatpb.GetRoomRequest) (*chatpb.GetRoomResponse, error) {
	if r.RoomId != "" && r.RoomKey != "" {
		return nil, grpcerr.Invalid("room_key", "is set together with room_id; set one of them")
	}

	resp := &chatpb.GetRoomResponse{}
	account := callerFromContext(ctx).Account
	err := s.withQueuedView(ctx, func(v *state.View) error {
		id, err := parseRoomID(r.RoomId)
		if r.RoomKey != "" {
			id, err = v.RoomByKey(account, r.RoomKey)
		}
		if err != nil {
			return v.ExplainBan(err, account, id, r.RoomKey)
		}

		room, err := v.VisibleRoom(account, id)
		if err == nil && room.Role < state.RoleInvited {
			err = chaterr.ErrNotMember
		}
		if err != nil {
			return v.ExplainBan(err, account, id, "")
		}

		resp.Room = s.newProfileReader(v).toRoom(room.WithSight(s.callerSight(ctx)))
		return nil
	})
	return resp, err
}

func (s roomService) UpdateRoom(ctx context.Context, r *chatpb.UpdateRoomRequest) (*chatpb.UpdateRoomResponse, error) {
	command, err := newUpdateRoom(r)
	if err != nil {
		return nil, err
	}

	checked, err := s.checkUserRule(ctx, r.OperationId, func(v *state.View) error {
		return v.CheckRoomTexts(callerFromContext(ctx).Account, command)
	})
	if err == nil {
		err = s.proposeExpecting(checked, r, command)
	}
	if err != nil {
		return nil, explainTakenRoomName(err)
	}

	room, err := s.readChangedRoom(ctx, command.Room)
	return &chatpb.UpdateRoomResponse{Room: room}, err
}

// newUpdateRoom validates a request, and returns the payload of its command.
func newUpdateRoom(r *chatpb.UpdateRoomRequest) (*state.UpdateRoom, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	mask, rules, err := parseMask("rules_mask", r.RulesMask, r.Rules)
	if err != nil {
		return nil, err
	}

	command := &state.UpdateRoom{
		Room:        id,
		Rules:       toStateRules(rules),
		RulesMask:   mask,
		DisplayName: r.DisplayName,
		Topic:       r.Topic,
		AvatarUri:   r.AvatarUri,
		Data:        r.Data,
	}
	if r.Name != nil {
		name, skeleton, err := canonicalNewName(*r.Name)
		if err != nil {
			return nil, err
		}
		command.Name = &name
		command.Skeleton = skeleton
	}
	return command, checkRoomFields(command.Rules, r.GetDisplayName(), r.GetTopic(), r.GetAvatarUri(), r.GetData())
}

func (s roomService) DeleteRoom(ctx context.Context, r *chatpb.DeleteRoomRequest) (*chatpb.DeleteRoomResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	started := time.Now()
	if err := s.proposeExpecting(ctx, r, &state.DeleteRoom{Room: id}); err != nil {
		return nil, err
	}

	// If this was a mistake, an operator needs the time for a restore. That is
	// useful even if the name cannot be read.
	a, _ := s.accountByID(callerFromContext(ctx).Account)
	s.logSecurity(ctx, roomDeleted, a.Name, zap.String("room", r.RoomId), zap.Time("started", started))
	return &chatpb.DeleteRoomResponse{}, nil
}

func (s roomService) SetRole(ctx context.Context, r *chatpb.SetRoleRequest) (*chatpb.SetRoleResponse, error) {
	command, err := s.newSetRole(r)
	if err != nil {
		return nil, err
	}
	return &chatpb.SetRoleResponse{}, s.proposeExpecting(ctx, r, command)
}

// newSetRole validates a request, and returns the payload of its command.
func (s roomService) newSetRole(r *chatpb.SetRoleRequest) (*state.SetRole, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	name, err := s.accountName("user", r.User)
	if err != nil {
		return nil, err
	}
	if r.Role < chatpb.MemberRole_MEMBER_ROLE_BANNED || r.Role > chatpb.MemberRole_MEMBER_ROLE_OWNER {
		return nil, grpcerr.Invalid("role", "is not BANNED, NONE, INVITED, READER, MEMBER, MODERATOR or OWNER")
	}
	if err := checkEndBan(r.EndBan, r.Role); err != nil {
		return nil, err
	}
	return &state.SetRole{Room: id, Name: name, Role: state.Role(r.Role), EndBan: r.EndBan}, nil
}

// checkEndBan validates the field end_ban of a request that sets a role.
func checkEndBan(endBan bool, role chatpb.MemberRole) error {
	if endBan && role != chatpb.MemberRole_MEMBER_ROLE_NONE {
		return grpcerr.Invalid("end_ban", "needs the role NONE")
	}
	return nil
}

func (s roomService) JoinRoom(ctx context.Context, r *chatpb.JoinRoomRequest) (*chatpb.JoinRoomResponse, error) {
	id, err := s.resolveRoomID(ctx, r)
	// The application was asked about the room that had this name at that time.
	// Reject the call if the name has moved to another room since, or if it had
	// no room.
	if call := hookCallFromContext(ctx); call != nil && call.action.RoomID != formatRoomID(id) {
		err = cmp.Or(call.rejection, err, chaterr.ErrNoSuchRoom)
	}
	if err != nil {
		return nil, err
	}

	_, err = s.proposeCommand(ctx, r.OperationId, &state.JoinRoom{Room: id})
	if err != nil {
		return nil, err
	}

	room, err := s.readChangedRoom(ctx, id)
	return &chatpb.JoinRoomResponse{Room: room}, err
}

// resolveRoomID returns the ID of the room that a request names by its ID or by
// its name. IDs are small numbers that callers could guess. So if the caller
// has no access to the directory, an ID is accepted only for a room that the
// caller knows.
func (s roomService) resolveRoomID(ctx context.Context, r *chatpb.JoinRoomRequest) (id uint64, err error) {
	name := ""
	if _, ok := r.Room.(*chatpb.JoinRoomRequest_RoomId); ok {
		id, err = parseRoomID(r.GetRoomId())
	} else {
		name, err = canonicalName("name", r.GetName())
	}
	if err != nil || (id != 0 && s.hasDirectory(ctx)) {
		return id, err
	}

	// The room or the invitation may be newer than the state of this node.
	if err := s.waitLinearizable(ctx); err != nil {
		return 0, err
	}

	errUnknown := chaterr.ErrNoSuchRoom
	if s.callerReach(ctx) != reachEverybody {
		errUnknown = errUnknownRoom
	}

	err = s.withView(func(v *state.View) error {
		known := false
		if name == "" {
			known, err = v.KnowsRoom(callerFromContext(ctx).Account, id)
		} else {
			id, err = v.RoomByName(name)
			known = id != 0
		}
		if err != nil || !known {
			return cmp.Or(err, errUnknown)
		}

		isHidden, err := s.hidesPublicRoom(ctx, v, id)
		if isHidden {
			return cmp.Or(err, errUnknown)
		}
		return err
	})
	return id, err
}

func (s roomService) LeaveRoom(ctx context.Context, r *chatpb.LeaveRoomRequest) (*chatpb.LeaveRoomResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	return &chatpb.LeaveRoomResponse{}, s.proposeExpecting(ctx, r, &state.LeaveRoom{Room: id})
}

// addRooms returns a function that adds rooms to a page, and returns false when
// the page is full.
func (s *Service) addRooms(ctx context.Context, v *state.View, page *[]*chatpb.Room, size int) func(state.Room) bool {
	sight := s.callerSight(ctx)
	profiles := s.newProfileReader(v)
	bytes := 0
	return func(r state.Room) bool {
		room := profiles.toRoom(r.WithSight(sight))
		*page = append(*page, room)
		bytes += proto.Size(room)
		return len(*page) < size && bytes < maxPageBytes
	}
}

func (s roomService) SearchRooms(
	ctx context.Context, r *chatpb.SearchRoomsRequest,
) (*chatpb.SearchRoomsResponse, error) {
	size, start, err := parseNamedPage(r)
	if err != nil {
		return nil, err
	}
	pattern, err := parseNamePattern(r.Pattern)
	if err != nil {
		return nil, err
	}

	account := callerFromContext(ctx).Account
	hasDirectory := s.hasDirectory(ctx)
	query := pattern.query()
	page := &matchPage[*chatpb.Room, string]{service: s.Service, size: size, isSearch: hasDirectory && query != nil}
	hideRooms(ctx, page)
	page.read = func(v *state.View, after string, limit int, add func(*chatpb.Room, string) bool) (string, error) {
		profiles := s.newProfileReader(v)
		if hasDirectory {
			return v.PublicRooms(account, after, limit, query, func(room state.Room) bool {
				return add(profiles.toRoom(room), room.Name)
			})
		}

		name, _ := canonicalName("pattern", r.Pattern) // no room has an empty name
		id, err := v.RoomByName(name)
		if err != nil || id == 0 {
			return "", err
		}
		if isHidden, err := s.hidesPublicRoom(ctx, v, id); isHidden || err != nil {
			return "", err
		}

		room, err := v.VisibleRoom(account, id)
		add(profiles.toRoom(room), "")
		return "", err
	}

	next, err := page.fill(ctx, start, roundDownName)
	return &chatpb.SearchRoomsResponse{Rooms: page.results, NextPageToken: encodeNameToken(r, next)}, err
}

func (s roomService) ListMembers(
	ctx context.Context, r *chatpb.ListMembersRequest,
) (*chatpb.ListMembersResponse, error) {
	size, afterID, err := parseNumberedPage(r)
	if err != nil {
		return nil, err
	}
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	pattern, err := parseNamePattern(r.Pattern)
	if err != nil {
		return nil, err
	}
	pattern.mentions, err = parseMentionTexts(r.MentionTexts)
	if err != nil {
		return nil, err
	}

	var query *state.NameQuery
	page := &matchPage[*chatpb.Member, uint64]{service: s.Service, size: size}
	if r.Pattern != "" || pattern.mentions != nil {
		page.isSearch = true
		query = s.userQuery(pattern, namecache.Disabled)
		hideUsers(ctx, page, chatpb.AccountService_BatchGetAccounts_FullMethodName) // a match reveals a part of a profile
	}

	page.read = func(v *state.View, above uint64, limit int, add func(*chatpb.Member, uint64) bool) (uint64, error) {
		room, err := v.VisibleRoom(callerFromContext(ctx).Account, id)
		if err != nil {
			return 0, err
		}
		isMember := room.Role >= state.RoleReader
		listsModerators := r.Role >= chatpb.MemberRole_MEMBER_ROLE_MODERATOR
		mayList := isMember || (room.Role >= state.RoleInvited && listsModerators)
		if !mayList {
			return 0, chaterr.ErrNotMember
		}

		// SearchMembers returns the errors of these reads.
		parent, _ := v.Parent(id)
		caller, _, _ := v.Account(callerFromContext(ctx).Account)
		viewer := s.viewerOf(ctx, v)
		return viewer.SearchMembers(parent, above, state.Role(r.Role), limit, query, func(m state.Member) bool {
			if room.Kind == state.Thread {
				m.ReadSeq, _ = viewer.ThreadMarker(m.Account, id)
			}
			if !isMember || caller.Privacy.HideReadMarkers || v.IsBlockedBy(caller.ID, m.Account) {
				m.ReadSeq = 0
			}
			return add(toMember(m), m.Account)
		})
	}

	next, err := page.fill(ctx, afterID, roundDownNumber)
	return &chatpb.ListMembersResponse{Members: page.results, NextPageToken: encodeNumberToken(r, next)}, err
}

// readChangedRoom returns a room as the caller sees it, after the caller's
// change was committed. In a retry, the caller may have left the room already.
// If the room is private or a thread, the result then has only the ID.
func (s *Service) readChangedRoom(ctx context.Context, id uint64) (room *chatpb.Room, err error) {
	if isRejectedRetry(ctx) {
		return toRoom(state.Room{ID: id}), nil
	}

	err = s.readAfterChange(ctx, func(v *state.View) error {
		r, err := v.VisibleRoom(callerFromContext(ctx).Account, id)
		if errors.Is(err, chaterr.ErrNoSuchRoom) || errors.Is(err, chaterr.ErrNotMember) {
			r = state.Room{ID: id}
			err = nil
		}
		room = s.newProfileReader(v).toRoom(r.WithSight(s.callerSight(ctx)))
		return err
	})
	return room, err
}

// readAfterChange is withQueuedView for a read after a committed change. See
// errorAfterChange for its errors.
func (s *Service) readAfterChange(ctx context.Context, f func(*state.View) error) error {
	return errorAfterChange(s.withQueuedView(ctx, f))
}

// errorAfterChange converts the error of a read that follows a committed
// change. Some errors would tell the client that the change was not made, so
// errorAfterChange wraps these errors in ErrUnknownOutcome.
func errorAfterChange(err error) error {
	for _, notDone := range []error{
		chaterr.ErrClosed, chaterr.ErrFault, chaterr.ErrOverloaded, chaterr.ErrUnauthenticated,
	} {
		if errors.Is(err, notDone) {
			return fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, err)
		}
	}
	return err
}
