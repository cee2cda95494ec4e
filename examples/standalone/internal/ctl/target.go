package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// This file reads the accounts, rooms and messages that arguments name. Many
// calls of the API succeed for any name, so the commands check their targets.

// keyMark precedes the key of a room in arguments and lists.
const keyMark = "key="

// accountSearch is the result of the search for an argument NAME.
type accountSearch struct {
	name    string
	account *adminpb.ManagedAccount  // nil if there is none
	similar string                   // the name of another account, or empty
	preview *adminpb.DeletionPreview // nil unless it was requested, and the node knows that request
}

func searchAccount(ctx context.Context, c *call, name string, previewsDeletion bool) (accountSearch, error) {
	s := accountSearch{name: name}
	req := &adminpb.ListAccountsRequest{Pattern: name, PageSize: 1, PreviewDeletion: previewsDeletion}
	resp, err := c.cluster.ListAccounts(ctx, req)
	if err != nil {
		return s, err
	}
	s.preview = resp.DeletionPreview
	if len(resp.Accounts) == 0 || name == "" {
		return s, nil
	}

	// The account with the whole name comes first.
	first := resp.Accounts[0].Account
	if first.Name == name || (!first.NameIsId && client.SameName(first.Name, name)) {
		s.account = resp.Accounts[0]
	} else {
		s.similar = first.Name
	}
	return s, nil
}

// suggestion returns the end of an error about a name without an account.
func (s accountSearch) suggestion() string {
	if s.similar == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", s.similar)
}

// lockoutError is the error after a mute or a ban has created an account. As for
// a deletion, the restriction stays, because the ID may be right.
func (s accountSearch) lockoutError(adjective string) error {
	return fmt.Errorf("%q had no account, so it has got a %s one; if the ID is wrong, repeat the command with the right one%s",
		s.name, adjective, s.suggestion())
}

// checkAccount returns an error if a user has no account.
func checkAccount(ctx context.Context, c *call, name string) error {
	found, err := searchAccount(ctx, c, name, false)
	if err == nil && found.account == nil {
		err = fmt.Errorf("%w: %q%s", client.ErrNoSuchUser, name, found.suggestion())
	}
	return err
}

// findUsersWithoutAccount returns those users who have no account. If the
// application has its own users, a call that names such a user creates one.
func findUsersWithoutAccount(ctx context.Context, c *call, users ...string) (unknown []string, err error) {
	for _, user := range users {
		_, err := c.cluster.ListRooms(ctx, &adminpb.ListRoomsRequest{User: user, PageSize: 1})
		if errors.Is(err, client.ErrNoSuchUser) {
			unknown = append(unknown, user)
		} else if err != nil {
			return nil, err
		}
	}
	return unknown, nil
}

func (c *call) noteNewAccount(user string) {
	c.note("%q had no account, and has got one; check the spelling of this ID", user)
}

// findRole returns the role of a user in a room, or roleOfNoAccount.
func findRole(ctx context.Context, c *call, roomID, user string) (chatpb.MemberRole, error) {
	if user == "" { // it would list the rooms of everybody
		return roleOfNoAccount, nil
	}

	room, err := requestRoom(ctx, c, roomID, user)
	if errors.Is(err, client.ErrNoSuchUser) {
		return roleOfNoAccount, nil
	}
	return cmp.Or(room.GetRole(), roleNone), err
}

// unknownUsersError returns the error for the names of users without an account.
func unknownUsersError(names []string) error {
	var quoted []string
	hint := ""
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
		if strings.Contains(name, ",") {
			hint = "; separate names with spaces"
		}
	}
	return fmt.Errorf("%w: %s%s", client.ErrNoSuchUser, strings.Join(quoted, ", "), hint)
}

// requestRoom returns the room with an ID, or nil. With a user, it searches only
// the rooms of that user.
func requestRoom(ctx context.Context, c *call, id, user string) (*chatpb.Room, error) {
	resp, err := c.cluster.ListRooms(ctx, &adminpb.ListRoomsRequest{Pattern: id, User: user, PageSize: 1})
	if err != nil || len(resp.Rooms) == 0 || resp.Rooms[0].Id != id {
		return nil, err
	}
	return resp.Rooms[0], nil
}

// requestParent returns the room with an ID, or the room of the thread with this
// ID. An old node finds no room for a thread.
func requestParent(ctx context.Context, c *call, id string) (*chatpb.Room, error) {
	resp, err := c.cluster.ListRooms(ctx, &adminpb.ListRoomsRequest{Pattern: id, PageSize: 1})
	if err != nil || len(resp.Rooms) == 0 {
		return nil, err
	}
	return resp.Rooms[0], nil
}

func requestRooms(ctx context.Context, c *call, req *adminpb.ListRoomsRequest) ([]*chatpb.Room, error) {
	req.PageSize = maxPageSize
	return listAll(ctx, c.cluster.ListRooms, req, &req.PageToken, (*adminpb.ListRoomsResponse).GetRooms)
}

// findRoom returns the room for an argument ROOM, which is not a thread.
func findRoom(ctx context.Context, c *call, argument string) (*chatpb.Room, error) {
	id, err := findRoomID(ctx, c, argument)
	if err != nil {
		return nil, err
	}

	room, err := requestRoom(ctx, c, id, "")
	if err == nil && room == nil {
		err = fmt.Errorf("%w: %s", client.ErrNoSuchRoom, argument)
	}
	return room, err
}

// findRoomID returns the ID for an argument ROOM, and does not check an argument
// that is an ID. A name must begin with #, because a user could give a room a
// name that is the ID of another room.
func findRoomID(ctx context.Context, c *call, room string) (string, error) {
	errNotFound := fmt.Errorf("%w: %s", client.ErrNoSuchRoom, room)
	if key, isKey := strings.CutPrefix(room, keyMark); isKey {
		r, err := c.cluster.RoomByKey(ctx, key)
		if errors.Is(err, client.ErrNoSuchRoom) {
			return "", errNotFound
		}
		return r.ID, err
	}

	name, isName := strings.CutPrefix(room, "#")
	if !isName {
		if strings.TrimRight(room, "0123456789") != "r" {
			return "", config.UsageErrorf("%q is neither the ID of a room, such as r482913057716, "+
				"nor a name such as '#lobby'", room)
		}
		return room, nil
	}

	rooms, err := requestRooms(ctx, c, &adminpb.ListRoomsRequest{Pattern: name})
	rooms = slices.DeleteFunc(rooms, func(r *chatpb.Room) bool { return r.Name == "" || !client.SameName(r.Name, name) })
	switch len(rooms) {
	case 0:
		return "", cmp.Or(err, errNotFound)
	case 1:
		return rooms[0].Id, nil
	default:
		return "", fmt.Errorf("%d rooms have the name %q; use an ID from admin list-rooms", len(rooms), room)
	}
}

// findConversationID is findRoomID for a room or a thread. The name of a thread
// is that of its message, such as #lobby:5. A room with such a name has priority.
func findConversationID(ctx context.Context, c *call, argument string) (id string, isThread bool, err error) {
	id, err = findRoomID(ctx, c, argument)
	parent, seq, parseErr := parseMessageID(argument)
	isNoRoom := errors.Is(err, client.ErrNoSuchRoom) || errors.As(err, new(config.UsageError))
	if !isNoRoom || parseErr != nil {
		return id, false, err
	}

	parentID, err := findRoomID(ctx, c, parent)
	var replies []client.Message
	if err == nil {
		replies, err = requestMessages(ctx, c, client.ToThread(parentID, seq), client.Query{Limit: 1})
	}
	switch {
	case len(replies) > 0:
		return replies[0].RoomID, true, nil
	case err == nil, errors.Is(err, client.ErrNoSuchRoom), errors.Is(err, client.ErrNoSuchMessage):
		return "", false, fmt.Errorf("%w: %s", client.ErrNoSuchRoom, argument)
	default:
		return "", false, err
	}
}

// findConversationToChange is findConversationID for a change. The key of a
// deleted room, such as order:17, can look like a thread of the room with the key
// order. So a change does not take a key for a thread.
func findConversationToChange(ctx context.Context, c *call, argument string) (string, error) {
	id, isThread, err := findConversationID(ctx, c, argument)
	if isThread && strings.HasPrefix(argument, keyMark) {
		return "", fmt.Errorf("no such room: %s; if you mean the thread of that message, use its ID %s", argument, id)
	}
	return id, err
}

// findMessage returns the message for an argument MESSAGE.
func findMessage(ctx context.Context, c *call, argument string) (client.Message, error) {
	place, seq, err := parseMessageID(argument)
	if err != nil {
		return client.Message{}, err
	}
	room, _, err := findConversationID(ctx, c, place)
	if err != nil {
		return client.Message{}, err
	}
	return requestMessage(ctx, c, room, seq, argument)
}

// requestMessage returns a message, which may be deleted. argument is for errors.
func requestMessage(ctx context.Context, c *call, room string, seq uint64, argument string) (client.Message, error) {
	messages, err := requestMessages(ctx, c, client.ToRoom(room), client.Query{After: seq - 1, Before: seq + 1, Limit: 1})
	if err == nil && (len(messages) == 0 || messages[0].Seq != seq) {
		err = fmt.Errorf("%w: %s", client.ErrNoSuchMessage, argument)
	}
	if err != nil {
		return client.Message{}, err
	}
	return messages[0], nil
}

func requestMessages(ctx context.Context, c *call, target client.Target, q client.Query) (messages []client.Message, err error) {
	for m, err := range c.cluster.History(ctx, target, q) {
		if err != nil {
			return nil, err
		}
		messages = append(messages, m)
	}
	return messages, nil
}

// parseMessageID splits an argument MESSAGE into a room or thread, and a number.
func parseMessageID(id string) (room string, seq uint64, err error) {
	i := strings.LastIndexByte(id, ':')
	seq, err = strconv.ParseUint(id[i+1:], 10, 63)
	if err != nil || i < 1 || seq == 0 {
		return "", 0, config.UsageErrorf("%q is not the ID of a message, such as r482913057716:5 or '#lobby:5'", id)
	}
	return id[:i], seq, nil
}
