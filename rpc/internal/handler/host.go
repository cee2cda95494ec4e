package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// hostService implements raftchat.admin.v1.HostService. No account can call it,
// not even that of an operator.
type hostService struct {
	adminpb.UnsafeHostServiceServer
	*Service
}

var _ adminpb.HostServiceServer = hostService{}

func (s hostService) EnsureUser(
	ctx context.Context, r *adminpb.EnsureUserRequest,
) (*adminpb.EnsureUserResponse, error) {
	name, err := s.accountName("user", r.User)
	if err := cmp.Or(
		err,
		checkSize("display_name", r.DisplayName, state.MaxDisplayName),
		checkHostAvatar(r.AvatarUri),
		checkSize("data", r.GetData(), state.MaxData),
	); err != nil {
		return nil, err
	}

	user := Identity{ID: name, DisplayName: r.DisplayName, AvatarURI: r.AvatarUri}
	return &adminpb.EnsureUserResponse{}, s.ensureUser(ctx, r, user)
}

// checkHostAvatar validates the address of a picture from the application. A
// file of the cluster belongs to its uploader, and is deleted with its use.
func checkHostAvatar(uri string) error {
	if _, isStored := state.FileID(uri); isStored {
		return grpcerr.Invalid("avatar_uri", "names a file of the cluster; use a URL")
	}
	return checkSize("avatar_uri", uri, state.MaxTopic)
}

// ensureUser either creates the account of a user, or changes its profile.
func (s hostService) ensureUser(ctx context.Context, r *adminpb.EnsureUserRequest, user Identity) error {
	a, err := s.findHostAccount(user.ID)
	if err != nil {
		return err
	}

	if a.ID == 0 {
		if err := s.createUser(ctx, r, user); !errors.Is(err, chaterr.ErrNameTaken) {
			return err
		}
		// Another call has created the account in the meantime.
		if err := s.waitLinearizable(ctx); err != nil {
			return err
		}
		if a, err = s.findHostAccount(user.ID); err != nil {
			return err
		}
	}

	// Even a call that changes nothing needs its command. Otherwise its retry
	// would count as a new call, and could undo a deletion.
	change := &state.SetHostProfile{Account: a.ID, Data: r.Data, ReplacesAvatar: r.ClearAvatarUri}
	change.DisplayName, change.AvatarUri = user.profile()
	return s.proposeForUser(ctx, r.OperationId, user, change)
}

// createUser creates the account of a user. A deleted user of the application
// gets none, because the call may come from a job that has missed the deletion.
func (s hostService) createUser(ctx context.Context, r *adminpb.EnsureUserRequest, user Identity) error {
	known, err := s.requireHostUser(ctx, user.ID)
	if err != nil {
		return err
	}
	known.DisplayName = cmp.Or(user.DisplayName, known.DisplayName)
	if user.AvatarURI != "" || r.ClearAvatarUri {
		known.AvatarURI = user.AvatarURI
	}

	change := newRegistration(known)
	change.Recreates = !s.hasHostUsers() // the account is the application's own
	change.Data = r.GetData()

	err = s.proposeForUser(ctx, r.OperationId, user, change)
	if errors.Is(err, chaterr.ErrNoSuchUser) {
		return deletedUserError(user.ID, false)
	}
	return err
}

// proposeForUser proposes a command of EnsureUser. A retry can choose another
// command than the first attempt, and must not undo a deletion between the two.
// So all commands for a user have the same request hash.
func (s hostService) proposeForUser(ctx context.Context, operationID string, user Identity, payload proto.Message) error {
	command, err := newCommand(state.Actor{}, operationID, payload)
	if err != nil {
		return err
	}
	registration, err := newCommand(state.Actor{}, operationID, newRegistration(user))
	if err != nil {
		return err
	}

	command.RequestHash = state.RequestHash(registration)
	_, err = s.propose(ctx, command)
	return err
}

func (s hostService) EnsureRoom(
	ctx context.Context, r *adminpb.EnsureRoomRequest,
) (*adminpb.EnsureRoomResponse, error) {
	mask, rules, maskErr := parseMask("rules_mask", r.RulesMask, r.Rules)
	deleteAfterMS, lifetimeErr := parseTimeLimit("delete_after", r.DeleteAfter)
	if err := cmp.Or(maskErr, lifetimeErr); err != nil {
		return nil, err
	}

	command := &state.EnsureRoom{
		Key:          r.Key,
		DisplayName:  r.DisplayName,
		Topic:        r.Topic,
		AvatarUri:    r.AvatarUri,
		Data:         r.Data,
		Rules:        toStateRules(rules),
		RulesMask:    mask,
		RemoveOthers: r.RemoveOthers,
		Unread:       r.Unread,
		KeepVersions: r.KeepVersions,
		Archived:     r.Archived,
		MustExist:    r.MustExist,

		DeleteAfterMs: deleteAfterMS,
	}
	if r.RemoveOthers && len(r.Members) > state.MaxNamedMembers { // "make several calls" would be bad advice
		return nil, grpcerr.Invalid("members", "has %d users, at most %d are allowed; "+
			"omit remove_others, make several calls, and call RemoveMembers", len(r.Members), state.MaxNamedMembers)
	}

	var err error
	command.Members, err = s.memberNames(r.Members)
	if err := cmp.Or(
		checkRoomKey("key", r.Key),
		checkRoomFields(command.Rules, r.GetDisplayName(), r.GetTopic(), "", r.GetData()),
		checkHostAvatar(r.GetAvatarUri()),
		err,
	); err != nil {
		return nil, err
	}

	// Even a call that changes nothing needs its command. Otherwise its retry
	// would count as a new call, and could undo a newer one.
	result, err := s.proposeWithAccounts(ctx, r.OperationId, command, command.Members...)
	if err != nil {
		return nil, err
	}

	resp := &adminpb.EnsureRoomResponse{}
	return resp, errorAfterChange(s.withView(func(v *state.View) error {
		room, err := v.HostRoom(result.Room)
		resp.Room = toRoom(room)
		return err
	}))
}

// memberNames returns the names of the accounts in the field members.
func (s hostService) memberNames(members []string) (names []string, err error) {
	if len(members) > state.MaxNamedMembers {
		return nil, grpcerr.Invalid("members",
			"has %d users, at most %d are allowed; make several calls", len(members), state.MaxNamedMembers)
	}

	names = make([]string, len(members))
	for i, member := range members {
		if names[i], err = s.accountName(fmt.Sprintf("members[%d]", i), member); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// proposeWithAccounts proposes a command that needs the accounts of users. It
// first creates those of the application's users who have never made a call.
//
// An unknown user does not prevent the proposal, because a retry must get its
// first result.
func (s hostService) proposeWithAccounts(
	ctx context.Context, operationID string, payload proto.Message, names ...string,
) (*state.Result, error) {
	var unknown string
	for _, name := range names {
		a, err := s.accountByName(name)
		if err == nil && a.ID == 0 && s.hasHostUsers() {
			a, err = s.ensureHostAccount(ctx, Identity{ID: name}, false)
		}
		if err != nil && !errors.Is(err, chaterr.ErrNoSuchUser) {
			return nil, err
		}

		if s.isRegistered(a) && s.IsReservedName(name) {
			// The user would read the rooms that are meant for a bot.
			return nil, fmt.Errorf("%w: a user has registered %q before it was reserved; "+
				"reserve another name, or delete that account", chaterr.ErrNameTaken, name)
		}
		if a.ID != 0 {
			continue
		}

		// If the command skips this user, the next users need their accounts.
		unknown = name
		if isSkipped, err := s.skipsUser(ctx, payload, name); err != nil {
			return nil, err
		} else if !isSkipped {
			break
		}
	}

	result, err := s.proposeCommand(ctx, operationID, payload)
	if errors.Is(err, chaterr.ErrNoSuchUser) && unknown != "" {
		err = s.explainUnknownUser(err, unknown)
	}
	return result, err
}

// skipsUser reports whether a command continues without a user who has no account.
func (s hostService) skipsUser(ctx context.Context, payload proto.Message, name string) (skips bool, err error) {
	c, isEnsureRoom := payload.(*state.EnsureRoom)
	if !isEnsureRoom || !c.RemoveOthers {
		return s.isDeletedName(name)
	}

	// Another node may have created the room just now.
	if err := s.waitLinearizable(ctx); err != nil {
		return false, err
	}
	err = s.withView(func(v *state.View) (err error) {
		skips, err = v.SkipsMember(c, name)
		return err
	})
	return skips, err
}

// explainUnknownUser adds the user and the next step to an ErrNoSuchUser.
func (s hostService) explainUnknownUser(err error, name string) error {
	if isDeleted, _ := s.isDeletedHostUser(name); isDeleted { // a failure only makes the text less exact
		return fmt.Errorf("%w: %q was deleted; omit the user, or call ReleaseName to let the user return", err, name)
	}
	return fmt.Errorf("%w: %q; correct the name, or create the user first", err, name)
}

func (s hostService) FindRoom(ctx context.Context, r *adminpb.FindRoomRequest) (*adminpb.FindRoomResponse, error) {
	if err := checkRoomKey("key", r.Key); err != nil {
		return nil, err
	}

	resp := &adminpb.FindRoomResponse{}
	return resp, s.withView(func(v *state.View) error {
		id, _ := v.RoomByKey(state.Host, r.Key) // HostRoom returns the same errors
		room, err := v.HostRoom(id)
		resp.Room = toRoom(room)
		return err
	})
}

func (s hostService) RemoveMembers(
	ctx context.Context, r *adminpb.RemoveMembersRequest,
) (*adminpb.RemoveMembersResponse, error) {
	room, roomErr := parseRoomID(r.RoomId)
	names, err := s.memberNames(r.Members)
	if err = cmp.Or(roomErr, err); err == nil {
		_, err = s.proposeCommand(ctx, r.OperationId, &state.RemoveMembers{Room: room, Members: names})
	}
	return &adminpb.RemoveMembersResponse{}, err
}

func (s hostService) Post(ctx context.Context, r *adminpb.PostRequest) (*adminpb.PostResponse, error) {
	if target := r.Message.GetTarget(); target.GetTo() == nil || target.GetUser() != "" {
		return nil, grpcerr.Invalid("message.target",
			"is neither a room nor a thread; set room_id, room_key or thread_root")
	}
	message, err := s.newSendPayload(r.Message)
	if err := cmp.Or(rejectNestedID("message", r.Message.OperationId), err); err != nil {
		return nil, err
	}

	command := &state.PostMessage{Message: message}
	var senders []string
	if r.Sender != "" {
		if command.Sender, err = s.accountName("sender", r.Sender); err != nil {
			return nil, err
		}
		senders = append(senders, command.Sender)
	}

	result, err := s.proposeWithAccounts(ctx, r.OperationId, command, senders...)
	if err != nil {
		return nil, explainUploader(err)
	}
	return &adminpb.PostResponse{Receipt: toReceipt(result)}, nil
}

func (s hostService) UpdatePost(
	ctx context.Context, r *adminpb.UpdatePostRequest,
) (*adminpb.UpdatePostResponse, error) {
	u := r.Update
	room, err := parseRoomID(u.GetRoomId())
	if err := cmp.Or(rejectNestedID("update", u.GetOperationId()), err); err != nil {
		return nil, err
	}

	update := &state.UpdateMessage{
		Room:             room,
		Seq:              u.Seq,
		Text:             u.Text,
		MentionsEveryone: u.MentionsEveryone,
		Data:             u.Data,
		Revision:         u.Revision,
	}
	if update.Mentions, update.Attachments, err = s.convertContent(u); err == nil {
		_, err = s.proposeCommand(ctx, r.OperationId, &state.UpdatePost{Update: update})
	}
	return &adminpb.UpdatePostResponse{}, explainUploader(err)
}

// rejectNestedID rejects the operation ID of a request within a request. If it
// were ignored, its caller would wrongly believe that a retry is safe.
func rejectNestedID(field, id string) error {
	if id == "" {
		return nil
	}
	return grpcerr.Invalid(field+".operation_id", "must be empty; set operation_id at the top level of the request")
}

func (s hostService) ReadMessages(
	ctx context.Context, r *adminpb.ReadMessagesRequest,
) (*adminpb.ReadMessagesResponse, error) {
	if r.Query == nil || r.Query.Target.GetUser() != "" {
		return nil, grpcerr.Invalid("query.target",
			"is neither a room nor a thread; set room_id, room_key or thread_root")
	}
	page, err := messageService{Service: s.Service}.ListMessages(ctx, r.Query)
	return &adminpb.ReadMessagesResponse{Page: page}, err
}

// readerOf returns the account as which a call reads messages. It is state.Host
// for the callers of HostService.
func readerOf(ctx context.Context) uint64 {
	if caller, _ := ctx.Value(adminCallerKey{}).(adminCaller); caller.isTrusted {
		return state.Host
	}
	return callerFromContext(ctx).Account
}

// checkRoomKey validates a field with the key of a room.
func checkRoomKey(field, key string) error {
	switch {
	case key == "":
		return grpcerr.Invalid(field, "is empty; use a key such as order:4711")
	case strings.ContainsFunc(key, unicode.IsControl):
		return grpcerr.Invalid(field, "contains a control character; encode or hash such a key")
	}
	return checkSize(field, key, state.MaxRoomKey)
}

// checkMessageType validates the type of a new message with a text.
func checkMessageType(messageType, text string) error {
	switch {
	case strings.ContainsFunc(messageType, func(r rune) bool { return r <= ' ' || r > '~' }):
		return grpcerr.Invalid("type", "contains a space or a non-ASCII character; use a name such as order")
	case messageType != "" && text == "":
		return grpcerr.Invalid("text", "is empty; add a text for the clients that do not know the type")
	}
	return checkSize("type", messageType, state.MaxMessageType)
}

// requestedKey returns the key by which a request names a room, if any.
func requestedKey(req any) string {
	switch r := req.(type) {
	case interface{ GetTarget() *chatpb.Target }:
		return r.GetTarget().GetRoomKey()
	case interface{ GetRoomKey() string }:
		return r.GetRoomKey()
	default:
		return ""
	}
}

// findRequestedRoom returns the caller's room that a request names by its key,
// or 0. Clients know a key before its room exists, and often use it right after
// the application has created the room through another node. So a key counts as
// unknown only after this node has the newest state.
func (s *Service) findRequestedRoom(ctx context.Context, req any) (room uint64, err error) {
	key := requestedKey(req)
	if key == "" {
		return 0, nil
	}

	err = s.withViewOfRooms(ctx, func(v *state.View) (err error) {
		room, err = v.RoomByKey(callerFromContext(ctx).Account, key)
		return err
	})
	if errors.Is(err, chaterr.ErrNoSuchRoom) {
		return 0, nil
	}
	return room, err
}
