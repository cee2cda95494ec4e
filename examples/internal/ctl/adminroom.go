package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const deletedUser = "(deleted user)"

func listRooms(ctx context.Context, a *adminCall) error {
	rooms, err := requestRooms(ctx, a, &adminpb.ListRoomsRequest{Pattern: strings.TrimPrefix(a.pattern(), "#"), User: a.user})
	if err != nil {
		return err
	}
	a.printRow(nil, "ID", "KIND", "MEMBERS", "MESSAGES", "ROLE", "NAME")
	for _, r := range rooms {
		a.printRow(r, r.Id, formatEnum(r.Kind), fmt.Sprint(r.Members), fmt.Sprint(r.LastSeq), formatEnum(r.Role), describeRoom(r))
	}
	return nil
}

func requestRooms(ctx context.Context, a *adminCall, req *adminpb.ListRoomsRequest) ([]*chatpb.Room, error) {
	return listAll(ctx, a.api.ListRooms, req, &req.PageToken, (*adminpb.ListRoomsResponse).GetRooms)
}

func describeRoom(r *chatpb.Room) string {
	if r.Kind == chatpb.RoomKind_ROOM_KIND_DIRECT {
		return cmp.Or(r.Peer, "a direct room")
	}
	return "#" + r.Name
}

// findRoomID returns the ID for an argument ROOM. Names need a #, because a
// user can name a room like the ID of another one.
func findRoomID(ctx context.Context, a *adminCall, room string) (string, error) {
	name, isName := strings.CutPrefix(room, "#")
	if !isName {
		if strings.TrimRight(room, "0123456789") != "r" {
			return "", a.wrapUsage(fmt.Errorf("%q is neither the ID of a room, such as r7, nor a name such as '#lobby'", room))
		}
		return room, nil
	}
	rooms, err := requestRooms(ctx, a, &adminpb.ListRoomsRequest{Pattern: name})
	rooms = slices.DeleteFunc(rooms, func(r *chatpb.Room) bool { return !strings.EqualFold(r.Name, name) })
	switch len(rooms) {
	case 0:
		return "", cmp.Or(err, client.ErrNoSuchRoom)
	case 1:
		return rooms[0].Id, nil
	default:
		return "", fmt.Errorf("%d rooms have the name %q; use an ID from admin list-rooms", len(rooms), room)
	}
}

func listRoomMembers(ctx context.Context, a *adminCall) error {
	room, err := findRoomID(ctx, a, a.arguments[0])
	if err != nil {
		return err
	}
	req := &adminpb.ListMembersRequest{RoomId: room, Role: a.role}
	members, err := listAll(ctx, a.api.ListMembers, req, &req.PageToken, (*adminpb.ListMembersResponse).GetMembers)
	if err != nil {
		return err
	}
	a.printRow(nil, "NAME", "ROLE")
	for _, m := range members {
		a.printRow(m, cmp.Or(m.Name, deletedUser), formatEnum(m.Role))
	}
	return nil
}

func setRole(ctx context.Context, a *adminCall) error {
	user := a.arguments[1]
	role, err := parseRole(a.arguments[2], chatpb.MemberRole_MEMBER_ROLE_NONE)
	if err != nil {
		return a.wrapUsage(fmt.Errorf("role %q: %w", a.arguments[2], err))
	}
	room, err := findRoomID(ctx, a, a.arguments[0])
	if err == nil && role < chatpb.MemberRole_MEMBER_ROLE_READER {
		err = confirmLastMember(ctx, a, room, user)
	}
	if err != nil {
		return err
	}
	return a.printDone(a.api.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: room, User: user, Role: role}))
}

// confirmLastMember requires --yes if the removal of a user deletes a room.
func confirmLastMember(ctx context.Context, a *adminCall, room, user string) error {
	rooms, err := requestRooms(ctx, a, &adminpb.ListRoomsRequest{User: user})
	for _, r := range rooms {
		if r.Id == room && r.Kind == chatpb.RoomKind_ROOM_KIND_PRIVATE && r.Members == 1 && r.Role >= chatpb.MemberRole_MEMBER_ROLE_READER {
			return a.confirm("remove the last member of " + describeRoom(r) + ", which deletes this private room")
		}
	}
	// SetRole creates the account for a user of a host program
	if errors.Is(err, client.ErrNoSuchUser) {
		return nil
	}
	return err
}

// parseRole accepts the roles of members, banned, and one other role.
func parseRole(word string, other chatpb.MemberRole) (chatpb.MemberRole, error) {
	return parseEnum(word, chatpb.MemberRole_MEMBER_ROLE_BANNED, other, chatpb.MemberRole_MEMBER_ROLE_READER,
		chatpb.MemberRole_MEMBER_ROLE_MEMBER, chatpb.MemberRole_MEMBER_ROLE_MODERATOR, chatpb.MemberRole_MEMBER_ROLE_OWNER)
}

func deleteRoom(ctx context.Context, a *adminCall) error {
	room, err := findRoomID(ctx, a, a.arguments[0])
	if err == nil {
		err = a.confirm("delete the room " + a.arguments[0] + " with its messages and threads")
	}
	if err != nil {
		return err
	}
	return a.printDone(a.api.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room}))
}

func deleteMessages(ctx context.Context, a *adminCall) error {
	var place string
	var seqs []uint64
	for _, id := range a.arguments {
		i := strings.LastIndexByte(id, ':')
		seq, err := strconv.ParseUint(id[i+1:], 10, 64)
		if err != nil || i < 1 {
			return a.wrapUsage(fmt.Errorf("%q is not the ID of a message, such as r7:5 or '#lobby:5'", id))
		}
		if place != "" && place != id[:i] { // one call deletes all messages or none
			return a.wrapUsage(errors.New("the messages name several rooms; run the command once for each room"))
		}
		place, seqs = id[:i], append(seqs, seq)
	}
	action := "delete " + strings.Join(a.arguments, " ") + " for everybody"
	if a.erase {
		action += ", and all messages and reactions of senders whose accounts are deleted"
	}
	room, err := findRoomID(ctx, a, place)
	if err == nil {
		err = a.confirm(action)
	}
	if err != nil {
		return err
	}
	return a.printDone(a.api.DeleteMessages(ctx, &adminpb.DeleteMessagesRequest{RoomId: room, Seqs: seqs, EraseDeletedSenders: a.erase}))
}

func listReports(ctx context.Context, a *adminCall) error {
	req := &adminpb.ListReportsRequest{Resolved: a.resolved}
	reports, err := listAll(ctx, a.api.ListReports, req, &req.PageToken, (*adminpb.ListReportsResponse).GetReports)
	for _, m := range reports {
		r := m.Report
		a.printRow(m, fmt.Sprintf("report %s, %s, by %s in %s: %s", r.Id, formatTimestamp(m.CreateTime), cmp.Or(r.Reporter, deletedUser), describeRoom(m.Room), r.Reason))
		messages := append(r.Context, r.Message)
		slices.SortFunc(messages, func(x, y *chatpb.Message) int { return cmp.Compare(x.GetSeq(), y.GetSeq()) })
		for _, message := range messages {
			mark := "    "
			if message == r.Message {
				mark = "  > "
			}
			a.printRow(nil, mark+describeMessage(message))
		}
		if m.MessageDeleted {
			a.printRow(nil, "  the message is deleted")
		}
		if m.ResolveTime != nil {
			a.printRow(nil, fmt.Sprintf("  resolved %s by %s: %s", formatTimestamp(m.ResolveTime), cmp.Or(m.Resolver, "an operator"), cmp.Or(m.Resolution, "-")))
		}
	}
	if err == nil && len(reports) == 0 {
		a.printRow(nil, "no reports")
	}
	return err
}

func describeMessage(m *chatpb.Message) string {
	words := []string{fmt.Sprintf("%s:%d %s: %s", m.GetRoomId(), m.GetSeq(), cmp.Or(m.GetSender(), deletedUser), m.GetText())}
	for _, file := range m.GetAttachments() {
		words = append(words, "[attachment "+file.Uri+"]")
	}
	return strings.Join(words, " ")
}

func resolveReport(ctx context.Context, a *adminCall) error {
	return a.printDone(a.api.ResolveReport(ctx, &adminpb.ResolveReportRequest{ReportId: a.arguments[0], Resolution: a.resolution}))
}

func listAttachments(ctx context.Context, a *adminCall) error {
	req := &adminpb.ListAttachmentsRequest{}
	uris, err := listAll(ctx, a.api.ListAttachments, req, &req.PageToken, (*adminpb.ListAttachmentsResponse).GetUris)
	for _, uri := range uris {
		a.printRow(map[string]any{"uri": uri}, uri)
	}
	return err
}
