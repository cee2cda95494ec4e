package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// deletedUser replaces the name of a user whose account is deleted.
const deletedUser = "(deleted user)"

// keyMark precedes the key of a room in arguments and lists.
const keyMark = "key="

func listRooms(ctx context.Context, c *call) error {
	req := &adminpb.ListRoomsRequest{Pattern: strings.TrimPrefix(c.pattern(), "#"), User: c.user}
	rooms, err := requestRooms(ctx, c, req)
	if err != nil {
		return err
	}
	c.printRow(nil, "ID", "KIND", "MEMBERS", "MESSAGES", "ROLE", "NAME")
	for _, r := range rooms {
		name := describeRoom(r)
		if r.LegalHold {
			name += " (legal hold)"
		}
		c.printRow(r, r.Id, formatEnum(r.Kind), fmt.Sprint(r.Members), fmt.Sprint(r.LastSeq), formatEnum(r.Role), name)
	}
	return nil
}

func requestRooms(ctx context.Context, c *call, req *adminpb.ListRoomsRequest) ([]*chatpb.Room, error) {
	return listAll(ctx, c.cluster.ListRooms, req, &req.PageToken, (*adminpb.ListRoomsResponse).GetRooms)
}

func describeRoom(r *chatpb.Room) string {
	if r.Kind == chatpb.RoomKind_ROOM_KIND_DIRECT {
		return cmp.Or(r.Peer, strings.Join(r.OtherMembers, ", "), "a direct room")
	}
	if r.Key != "" {
		return keyMark + r.Key
	}
	return "#" + r.Name
}

// findRoomID returns the ID for an argument ROOM. A name must begin with #,
// because a user could give a room a name that is the ID of another room.
func findRoomID(ctx context.Context, c *call, room string) (string, error) {
	if key, isKey := strings.CutPrefix(room, keyMark); isKey {
		r, err := c.cluster.RoomByKey(ctx, key)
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
		return "", cmp.Or(err, client.ErrNoSuchRoom)
	case 1:
		return rooms[0].Id, nil
	default:
		return "", fmt.Errorf("%d rooms have the name %q; use an ID from admin list-rooms", len(rooms), room)
	}
}

func listRoomMembers(ctx context.Context, c *call) error {
	room, err := findRoomID(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	req := &adminpb.ListMembersRequest{RoomId: room, Role: c.role}
	members, err := listAll(ctx, c.cluster.ListMembers, req, &req.PageToken, (*adminpb.ListMembersResponse).GetMembers)
	if err != nil {
		return err
	}

	c.printRow(nil, "NAME", "ROLE")
	for _, m := range members {
		c.printRow(m, cmp.Or(m.Name, deletedUser), formatEnum(m.Role))
	}
	return nil
}

func setRole(ctx context.Context, c *call) error {
	user := c.arguments[1]
	role, err := parseRole(c.arguments[2], chatpb.MemberRole_MEMBER_ROLE_NONE)
	if err != nil {
		return config.UsageErrorf("role %q: %w", c.arguments[2], err)
	}

	room, err := findRoomID(ctx, c, c.arguments[0])
	if err == nil && role < chatpb.MemberRole_MEMBER_ROLE_READER {
		err = confirmLastMember(ctx, c, room, user)
	}
	if err != nil {
		return err
	}
	return c.printDone(c.cluster.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: room, User: user, Role: role}))
}

func endBan(ctx context.Context, c *call) error {
	room, err := findRoomID(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	return c.printDone(c.cluster.SetRole(ctx, &adminpb.SetRoleRequest{
		RoomId: room,
		User:   c.arguments[1],
		Role:   chatpb.MemberRole_MEMBER_ROLE_NONE,
		EndBan: true,
	}))
}

// confirmLastMember requires --yes if the removal of a user deletes a room.
func confirmLastMember(ctx context.Context, c *call, room, user string) error {
	rooms, err := requestRooms(ctx, c, &adminpb.ListRoomsRequest{User: user})
	for _, r := range rooms {
		isLastMember := r.Members == 1 && r.Role >= chatpb.MemberRole_MEMBER_ROLE_READER
		if r.Id == room && r.Kind == chatpb.RoomKind_ROOM_KIND_PRIVATE && r.Key == "" && isLastMember && !r.KeepsVersions {
			return c.confirm("remove the last member of " + describeRoom(r) + ", which deletes this private room")
		}
	}

	// A user of an application may have no account yet. SetRole creates it.
	if errors.Is(err, client.ErrNoSuchUser) {
		return nil
	}
	return err
}

// parseRole accepts the four roles of members, the role banned, and the role
// other, which depends on the command.
func parseRole(word string, other chatpb.MemberRole) (chatpb.MemberRole, error) {
	return parseEnum(word, chatpb.MemberRole_MEMBER_ROLE_BANNED, other, chatpb.MemberRole_MEMBER_ROLE_READER,
		chatpb.MemberRole_MEMBER_ROLE_MEMBER, chatpb.MemberRole_MEMBER_ROLE_MODERATOR,
		chatpb.MemberRole_MEMBER_ROLE_OWNER)
}

func deleteRoom(ctx context.Context, c *call) error {
	room, err := findRoomID(ctx, c, c.arguments[0])
	if err == nil {
		err = c.confirm("delete the room " + c.arguments[0] + " with its messages and threads")
	}
	if err != nil {
		return err
	}
	return c.printDone(c.cluster.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room}))
}

func deleteMessages(ctx context.Context, c *call) error {
	var place string
	var seqs []uint64
	for _, id := range c.arguments {
		room, seq, err := parseMessageID(id)
		if err != nil {
			return err
		}
		// One call deletes all its messages or none, but only in one room.
		if place != "" && place != room {
			return config.UsageErrorf("the messages name several rooms; run the command once for each room")
		}
		place = room
		seqs = append(seqs, seq)
	}

	action := "delete " + strings.Join(c.arguments, " ") + " for everybody"
	if c.erase {
		action += ", and all messages and reactions of senders whose accounts are deleted"
	}
	room, err := findRoomID(ctx, c, place)
	if err == nil {
		err = c.confirm(action)
	}
	if err != nil {
		return err
	}

	req := &adminpb.DeleteMessagesRequest{RoomId: room, Seqs: seqs, EraseDeletedSenders: c.erase}
	return c.printDone(c.cluster.DeleteMessages(ctx, req))
}

// listReports prints each report with the messages around the reported message.
func listReports(ctx context.Context, c *call) error {
	req := &adminpb.ListReportsRequest{Resolved: c.resolved}
	reports, err := listAll(ctx, c.cluster.ListReports, req, &req.PageToken, (*adminpb.ListReportsResponse).GetReports)
	for _, m := range reports {
		r := m.Report
		c.printRow(m, fmt.Sprintf("report %s, %s, by %s in %s: %s",
			r.Id, formatTimestamp(m.CreateTime), cmp.Or(r.Reporter, deletedUser), describeRoom(m.Room), r.Reason))

		messages := append(r.Context, r.Message)
		slices.SortFunc(messages, func(x, y *chatpb.Message) int { return cmp.Compare(x.GetSeq(), y.GetSeq()) })
		for _, message := range messages {
			mark := "    "
			if message == r.Message {
				mark = "  > "
			}
			c.printRow(nil, mark+describeMessage(message))
		}

		if len(filesOfReport(r)) > 0 {
			c.printRow(nil, "  admin download-report "+r.Id+" saves the files")
		}
		if m.MessageDeleted {
			c.printRow(nil, "  the message is deleted")
		}
		if m.ResolveTime != nil {
			c.printRow(nil, fmt.Sprintf("  resolved %s by %s: %s",
				formatTimestamp(m.ResolveTime), cmp.Or(m.Resolver, "an operator"), cmp.Or(m.Resolution, "-")))
		}
	}

	if err == nil && len(reports) == 0 {
		c.printRow(nil, "no reports")
	}
	return err
}

func describeMessage(m *chatpb.Message) string {
	sender := cmp.Or(m.GetSender(), deletedUser)
	words := []string{fmt.Sprintf("%s:%d %s: %s", m.GetRoomId(), m.GetSeq(), sender, m.GetText())}
	for _, file := range m.GetAttachments() {
		if client.IsStoredFile(file.Uri) {
			words = append(words, "[file "+file.Name+", "+cli.FormatSize(int64(file.SizeBytes))+"]")
		} else {
			// A link preview has its title and its description in these fields.
			texts := slices.DeleteFunc([]string{file.Uri, file.Name, file.Data}, func(text string) bool { return text == "" })
			words = append(words, "[attachment "+strings.Join(texts, ", ")+"]")
		}
	}
	return strings.Join(words, " ")
}

// downloadReport saves the files of a reported message.
func downloadReport(ctx context.Context, c *call) error {
	report, err := findReport(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}

	files := filesOfReport(report)
	if len(files) == 0 {
		c.printRow(nil, "the report has no files")
	}
	for _, file := range files {
		path, err := cli.SaveFile(strings.Join(c.arguments[1:], ""), file, func(w io.Writer) error {
			return c.cluster.Download(ctx, file.URI, w)
		})
		if err != nil {
			return err
		}
		c.printRow(map[string]any{"uri": file.URI, "file": path}, "saved "+path)
	}
	return nil
}

// findReport returns an open or a resolved report.
func findReport(ctx context.Context, c *call, id string) (*chatpb.Report, error) {
	for _, resolved := range []bool{false, true} {
		req := &adminpb.ListReportsRequest{Resolved: resolved}
		reports, err := listAll(ctx, c.cluster.ListReports, req, &req.PageToken,
			(*adminpb.ListReportsResponse).GetReports)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(reports, func(m *adminpb.ManagedReport) bool { return m.Report.Id == id }); i >= 0 {
			return reports[i].Report, nil
		}
	}
	return nil, admin.ErrNoSuchReport
}

// filesOfReport returns the URIs and names of the stored files and thumbnails
// of a reported message. The messages around it have no attachments.
func filesOfReport(r *chatpb.Report) (files []client.Attachment) {
	for _, a := range r.Message.GetAttachments() {
		file := client.AttachmentFromProto(a)
		files = append(files, file, client.Attachment{URI: a.ThumbnailUri, Name: "thumbnail-" + file.SafeName()})
	}
	return slices.DeleteFunc(files, func(a client.Attachment) bool { return !client.IsStoredFile(a.URI) })
}

func resolveReport(ctx context.Context, c *call) error {
	req := &adminpb.ResolveReportRequest{ReportId: c.arguments[0], Resolution: c.resolution}
	return c.printDone(c.cluster.ResolveReport(ctx, req))
}
