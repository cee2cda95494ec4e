package exporter

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

func (e *exporter) writeUser(ctx context.Context, u *adminpb.ImportedUser) (err error) {
	if e.out == nil {
		return nil
	}

	l := &migration.Line{
		User:    u.Name,
		Deleted: u.Deleted,
		Time:    formatTime(u.CreateTime),
		Data:    u.Data,
		UserFields: migration.UserFields{
			SourceID:            u.SourceId,
			Kind:                migration.Kinds[u.Kind],
			HostBot:             u.HostBot,
			Disabled:            u.Disabled,
			DisplayNameFromHost: u.DisplayNameFromHost,
			HidePresence:        u.Privacy.GetHidePresence(),
			HideReadMarkers:     u.Privacy.GetHideReadMarkers(),
			RejectNewContacts:   u.Privacy.GetRejectNewContacts(),
			LoginTime:           formatTime(u.LoginTime),
			StorageKey:          u.StorageKey,
		},
	}
	l.DisplayName = u.DisplayName
	l.AvatarFromHost = u.AvatarFromHost
	if l.AvatarURI, l.AvatarFile, err = e.saveFile(ctx, u.AvatarUri); err != nil {
		return err
	}

	if err := setRestrictions(l, u.Mute, u.Ban); err != nil {
		return err
	}

	if len(u.Blocked) > 0 {
		blocks := migration.UserFields{SourceID: u.SourceId, Blocks: u.Blocked}
		e.blocks = append(e.blocks, migration.Line{User: u.Name, UserFields: blocks})
	}
	if !u.Deleted {
		e.summary.Users++
	}
	e.out.write(l)
	return nil
}

func (e *exporter) writeRecord(ctx context.Context, record *adminpb.ExportedRecord) error {
	switch r := record.Kind.(type) {
	case *adminpb.ExportedRecord_Room:
		return e.writeRoom(ctx, r.Room)
	case *adminpb.ExportedRecord_Message:
		return e.writeMessage(ctx, r.Message)
	case *adminpb.ExportedRecord_Membership:
		return e.writeMember(r.Membership)
	default:
		return errors.New("the cluster runs a newer version, whose export format this program does not support; upgrade it")
	}
}

func (e *exporter) writeRoom(ctx context.Context, r *adminpb.ImportMessagesRequest) (err error) {
	e.room = migration.Selector{Room: r.RoomName, RoomKey: r.RoomKey, Direct: r.DirectUsers, RoomSourceID: r.SourceId}
	e.lastTime = time.Time{}
	e.roomsBegun++

	l := &migration.Line{Selector: e.room, Time: formatTime(r.Details.CreateTime), Data: r.Details.Data}
	l.DisplayName = r.DisplayName
	l.Topic = r.Topic
	l.AvatarFromHost = r.Details.AvatarFromHost
	l.HidesAudience = r.Details.HidesAudience
	l.KeepsVersions = r.Details.KeepsVersions
	l.LegalHold = r.Details.LegalHold
	l.ArchivedForAll = r.Details.Archived
	if r.Details.DeleteAfter != nil {
		l.DeleteAfter = r.Details.DeleteAfter.AsDuration().String()
	}
	if r.RoomName != "" { // also if it is false, so that no option makes the room public
		l.Public = &r.Public
	}
	if l.Rules, err = formatProto(r.Details.Rules); err != nil {
		return err
	}
	if l.AvatarURI, l.AvatarFile, err = e.saveFile(ctx, r.Details.AvatarUri); err != nil {
		return err
	}

	e.summary.Rooms++
	e.out.write(l)
	return nil
}

func (e *exporter) writeMessage(ctx context.Context, m *adminpb.ImportedMessage) (err error) {
	sent := e.orderTime(m)
	l := &migration.Line{Selector: e.room, ID: m.Id, Thread: m.ThreadRoot, Time: migration.FormatTime(sent)}

	attachments, err := e.saveAttachments(ctx, m.Attachments)
	if err != nil {
		return err
	}
	versions, err := e.saveVersions(ctx, m.Versions)
	if err != nil {
		return err
	}

	l.Deleted = m.Text == "" && m.Data == "" && len(attachments) == 0
	if l.Deleted && len(versions) == 0 { // a thread may still need its root
		e.out.write(l)
		return nil
	}

	l.Data = m.Data
	l.MessageFields = migration.MessageFields{
		Text:             m.Text,
		ReplyTo:          m.ReplyTo,
		Pinned:           m.Pinned,
		Mentions:         m.Mentions,
		MentionsEveryone: m.MentionsEveryone,
		Silent:           m.Silent,
		Type:             m.Type,
		Choices:          m.Choices,
		Requester:        m.Requester,
		ShowsRequester:   m.ShowsRequester,
		Attachments:      attachments,
		Versions:         versions,
	}
	if !m.System {
		l.Sender = &m.Sender
	}
	if m.UpdateTime != nil {
		l.EditTime = migration.FormatTime(later(m.UpdateTime.AsTime(), sent))
	}
	if len(m.Reactions) > 0 {
		l.Reactions = map[string][]string{}
		for _, r := range m.Reactions {
			l.Reactions[r.Key] = r.Users
		}
	}

	e.summary.Messages++
	e.out.write(l)
	return e.countOmittedReactions(ctx, m)
}

// orderTime returns the time of a message, or that of its predecessor if that is
// later. An import rejects times that go back, as they can after a restore that
// has reset the clock.
func (e *exporter) orderTime(m *adminpb.ImportedMessage) time.Time {
	if m.ThreadRoot == "" {
		e.lastTime = later(e.lastTime, m.CreateTime.AsTime())
		e.lastInThread = e.lastTime
	} else {
		e.lastInThread = later(e.lastInThread, m.CreateTime.AsTime())
	}
	return e.lastInThread
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// saveAttachments omits the attachments whose files are gone.
func (e *exporter) saveAttachments(
	ctx context.Context, attachments []*chatpb.Attachment,
) (saved []migration.Attachment, err error) {
	for _, a := range attachments {
		out := migration.Attachment{
			Name:      a.Name,
			MediaType: a.MediaType,
			SizeBytes: a.SizeBytes,
			SHA256:    hex.EncodeToString(a.Sha256),
			Width:     a.Width,
			Height:    a.Height,
			Data:      a.Data,
		}
		if out.URI, out.File, err = e.saveFile(ctx, a.Uri); err != nil {
			return nil, err
		}
		if cmp.Or(out.URI, out.File) == "" {
			continue
		}

		if out.ThumbnailURI, out.ThumbnailFile, err = e.saveFile(ctx, a.ThumbnailUri); err != nil {
			return nil, err
		}
		saved = append(saved, out)
	}
	return saved, nil
}

func (e *exporter) writeMember(m *adminpb.ImportedMembership) error {
	notifications, err := formatProto(m.NotificationSettings)
	if err != nil {
		return err
	}

	l := &migration.Line{
		Selector: e.room,
		Member:   m.User,
		Thread:   m.ThreadRoot,
		MemberFields: migration.MemberFields{
			Role:             migration.Roles[m.Role],
			RestrictedBy:     migration.Roles[m.RestrictedBy],
			Inviter:          m.Inviter,
			FirstVisible:     m.FirstVisible,
			FirstVisibleTime: formatTime(m.FirstVisibleTime),
			FirstUnread:      m.FirstUnread,
			Notifications:    notifications,
			Archived:         m.Archived,
			Hidden:           m.Hidden,
		},
	}
	if err := setRestrictions(l, m.Mute, m.Ban); err != nil {
		return err
	}

	e.out.write(l)
	return nil
}

func setRestrictions(l *migration.Line, mute, ban *chatpb.Restriction) (err error) {
	if l.Mute, err = formatProto(mute); err != nil {
		return err
	}
	l.Ban, err = formatProto(ban)
	return err
}

// formatTime returns "" for nil.
func formatTime(t *timestamppb.Timestamp) string {
	if t == nil {
		return ""
	}
	return migration.FormatTime(t.AsTime())
}

// formatProto returns the JSON that the HTTP API accepts, or nil for a nil
// message.
func formatProto(m proto.Message) (json.RawMessage, error) {
	if !m.ProtoReflect().IsValid() {
		return nil, nil
	}
	return protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
}
