package handler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// maxExportedUserBytes is the size at which a response of ExportUsers ends.
const maxExportedUserBytes = 512 << 10

func (s hostService) ExportRooms(
	ctx context.Context, r *adminpb.ExportRoomsRequest,
) (*adminpb.ExportRoomsResponse, error) {
	from, tokenErr := decodeCursor[state.RoomExportCursor](r)
	err := cmp.Or(tokenErr, checkImportCount("room_ids", len(r.RoomIds)))
	rooms := make([]uint64, len(r.RoomIds))
	for i := 0; i < len(rooms) && err == nil; i++ {
		rooms[i], err = parseRoomID(r.RoomIds[i])
	}
	if err != nil {
		return nil, err
	}

	resp := &adminpb.ExportRoomsResponse{}
	return resp, s.withScanView(ctx, func(v *state.View) error {
		records, next, err := v.ExportRooms(rooms, from, s.nowMS())
		for _, record := range records {
			resp.Records = append(resp.Records, toExportedRecord(record))
		}
		resp.NextPageToken = encodeCursor(r, next)
		return err
	})
}

func toExportedRecord(record any) *adminpb.ExportedRecord {
	out := &adminpb.ExportedRecord{}
	switch r := record.(type) {
	case state.ExportedRoom:
		out.Kind = &adminpb.ExportedRecord_Room{Room: toExportedRoom(r)}
	case state.ExportedMessage:
		out.Kind = &adminpb.ExportedRecord_Message{Message: toExportedMessage(r)}
	case state.ExportedMembership:
		out.Kind = &adminpb.ExportedRecord_Membership{Membership: toExportedMembership(r)}
	}
	return out
}

func toExportedRoom(r state.ExportedRoom) *adminpb.ImportMessagesRequest {
	room := toRoom(r.Room)
	out := &adminpb.ImportMessagesRequest{
		DisplayName: r.DisplayName,
		Topic:       r.Topic,
		Public:      r.Kind == state.PublicRoom,
		Details: &adminpb.ImportedRoomDetails{
			Rules:          room.Rules,
			AvatarUri:      room.AvatarUri,
			AvatarFromHost: room.AvatarFromHost,
			Data:           room.Data,
			CreateTime:     room.CreateTime,
			HidesAudience:  room.HidesAudience,
			KeepsVersions:  room.KeepsVersions,
			LegalHold:      room.LegalHold,
			Archived:       room.Archived,
			DeleteAfter:    room.DeleteAfter,
		},
	}

	switch {
	case r.Kind == state.DirectRoom:
		out.DirectUsers = r.Direct
	case r.Key != "":
		out.RoomKey = r.Key
		out.SourceId = r.SourceID
	default:
		out.RoomName = r.Name
		out.SourceId = r.SourceID
	}
	return out
}

func toExportedMessage(m state.ExportedMessage) *adminpb.ImportedMessage {
	out := &adminpb.ImportedMessage{
		Id:               formatPlace(m.Place),
		Deleted:          m.IsGone || m.DeleteTimeMS != 0,
		Sender:           m.Sender,
		System:           m.System,
		CreateTime:       toTimestamp(m.TimeMS),
		UpdateTime:       toTimestamp(m.UpdateTimeMS),
		Text:             m.Text,
		Type:             m.Type,
		Data:             m.Data,
		Mentions:         m.Mentions,
		MentionsEveryone: m.MentionsEveryone,
		Silent:           m.Silent,
		Choices:          m.Choices,
		Pinned:           m.PinTimeMS != 0,
		Requester:        m.Requester,
		ShowsRequester:   m.ShowsRequester && m.Requester != "",
		Attachments:      toAttachments(m.Attachments),
		Versions:         toVersions(m.Versions),
	}

	quoted := state.MessagePlace{Seq: m.ReplyTo}
	if m.Place.Reply != 0 {
		out.ThreadRoot = formatPlace(state.MessagePlace{Seq: m.Place.Seq})
		quoted = state.MessagePlace{Seq: m.Place.Seq, Reply: m.ReplyTo}
	}
	if m.ReplyTo != 0 {
		out.ReplyTo = formatPlace(quoted)
	}

	for _, key := range slices.Sorted(maps.Keys(m.Reactors)) {
		out.Reactions = append(out.Reactions, &adminpb.ImportedReaction{Key: key, Users: m.Reactors[key]})
	}
	return out
}

func toExportedMembership(m state.ExportedMembership) *adminpb.ImportedMembership {
	out := &adminpb.ImportedMembership{
		User:                 m.User,
		Role:                 chatpb.MemberRole(m.Role),
		RestrictedBy:         chatpb.MemberRole(m.RestrictedBy),
		Inviter:              m.Inviter,
		ThreadRoot:           formatPlace(state.MessagePlace{Seq: m.ThreadRoot}),
		FirstVisible:         formatPlace(m.FirstVisible),
		FirstVisibleTime:     toTimestamp(m.VisibleTimeMS),
		FirstUnread:          formatPlace(m.FirstUnread),
		NotificationSettings: toNotificationSettings(m.Settings),
		Archived:             m.Archived,
		Mute:                 toExportedRestriction(m.Mute),
		Ban:                  toExportedRestriction(m.Ban),
	}
	for _, place := range m.Hidden {
		out.Hidden = append(out.Hidden, formatPlace(place))
	}
	return out
}

// toExportedRestriction returns the fields of a restriction that an import
// takes, or nil.
func toExportedRestriction(r state.Restriction) *chatpb.Restriction {
	out := toRestriction(r)
	if out != nil {
		out.Kind = 0
		out.User = ""
		out.RoomId = ""
	}
	return out
}

// formatPlace returns the ID that a message has in an export: "7" for the
// seventh message of its room, and "7.2" for the second reply in its thread.
func formatPlace(p state.MessagePlace) string {
	switch {
	case p.Seq == 0:
		return ""
	case p.Reply == 0:
		return strconv.FormatUint(p.Seq, 10)
	default:
		return strconv.FormatUint(p.Seq, 10) + "." + strconv.FormatUint(p.Reply, 10)
	}
}

func (s hostService) ExportUsers(
	ctx context.Context, r *adminpb.ExportUsersRequest,
) (*adminpb.ExportUsersResponse, error) {
	if len(r.Names) == 0 {
		return nil, grpcerr.Invalid("names", "is empty; name at least one user")
	}
	if err := checkImportCount("names", len(r.Names)); err != nil {
		return nil, err
	}

	resp := &adminpb.ExportUsersResponse{}
	return resp, s.withScanView(ctx, func(v *state.View) error {
		for i, bytes := 0, 0; i < len(r.Names) && bytes < maxExportedUserBytes; i++ {
			user, err := s.exportUser(v, r.Names[i])
			if err != nil {
				return err
			}
			resp.Users = append(resp.Users, user)
			bytes += proto.Size(user)
		}
		return nil
	})
}

func (s hostService) exportUser(v *state.View, user string) (*adminpb.ImportedUser, error) {
	// The rules for names may have changed since the account was created.
	a, exists, err := v.ExportAccountByName(user)
	if name, _ := s.accountName("names", user); !exists && name != user {
		a, exists, err = v.ExportAccountByName(name)
	}
	if !exists {
		return &adminpb.ImportedUser{Name: user, Deleted: true}, err
	}

	own := toOwnAccount(a.Account)
	return &adminpb.ImportedUser{
		Name:                a.Name,
		SourceId:            a.SourceID,
		Kind:                own.Kind,
		HostBot:             a.HostBot,
		Disabled:            a.Disabled,
		DisplayName:         a.DisplayName,
		DisplayNameFromHost: a.DisplayNameFromHost,
		AvatarUri:           a.AvatarURI,
		AvatarFromHost:      a.AvatarFromHost,
		Data:                a.Data,
		Privacy:             own.Privacy,
		CreateTime:          own.CreateTime,
		LoginTime:           own.LoginTime,
		Blocked:             a.Blocked,
		StorageKey:          a.StorageKey,
		Mute:                toExportedRestriction(a.Mute),
		Ban:                 toExportedRestriction(a.Ban),
	}, err
}
