package handler

import (
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// toTimestamp converts Unix milliseconds. It returns nil for 0, which means
// that the time is not set.
func toTimestamp(ms int64) *timestamppb.Timestamp {
	if ms == 0 {
		return nil
	}
	return timestamppb.New(time.UnixMilli(ms))
}

func toDuration(ms int64) *durationpb.Duration {
	return durationpb.New(time.Duration(ms) * time.Millisecond)
}

// toPeriodMS converts a duration for which 0 means forever. Any other duration
// below a millisecond becomes 1, which the validation rejects.
func toPeriodMS(d *durationpb.Duration) int64 {
	if ms := d.AsDuration().Milliseconds(); ms != 0 || d.AsDuration() == 0 {
		return ms
	}
	return 1
}

// toOwnAccount converts an account for its owner. Use toAccount for other
// callers.
func toOwnAccount(a state.Account) *chatpb.Account {
	return &chatpb.Account{
		Name:        a.Name,
		CreateTime:  toTimestamp(a.CreateTimeMS),
		LoginTime:   toTimestamp(a.LoginTimeMS),
		DisplayName: a.DisplayName,
		AvatarUri:   a.AvatarURI,
		Data:        a.Data,
		Kind:        chatpb.AccountKind(a.Kind),
		Operator:    a.Operator,
		Restriction: toRestriction(a.Restriction),

		DisplayNameFromHost: a.DisplayNameFromHost,
		AvatarFromHost:      a.AvatarFromHost,

		Privacy: &chatpb.Privacy{
			HidePresence:      a.Privacy.HidePresence,
			HideReadMarkers:   a.Privacy.HideReadMarkers,
			RejectNewContacts: a.Privacy.RejectNewContacts,
		},
	}
}

// toAccount converts the fields of an account that a viewer may see.
func toAccount(viewer *state.Viewer, a state.Account) *chatpb.Account {
	out := toOwnAccount(a)
	if a.ID != viewer.Account() {
		out.Privacy = nil
		out.Operator = false
		out.Restriction = nil
	}

	seesData, seesPresence, _ := viewer.Sees(a.ID) // both are false after an error
	if !seesData {
		out.Data = ""
	}
	if !seesPresence {
		out.LoginTime = nil
	}
	return out
}

func toNotificationSettings(s *state.NotificationSettings) *chatpb.NotificationSettings {
	if s == nil {
		return nil
	}
	return &chatpb.NotificationSettings{
		Level:        chatpb.NotificationLevel(s.Level),
		MuteEndTime:  toTimestamp(s.MuteEndTimeMs),
		MarkedUnread: s.MarkedUnread,
		Favorite:     s.Favorite,
	}
}

func toRoom(r state.Room) *chatpb.Room {
	out := &chatpb.Room{
		Id:                   formatRoomID(r.ID),
		Kind:                 chatpb.RoomKind(r.Kind),
		Name:                 r.Name,
		Key:                  r.Key,
		DisplayName:          r.DisplayName,
		Topic:                r.Topic,
		AvatarUri:            r.AvatarURI,
		AvatarFromHost:       r.AvatarFromHost,
		HidesAudience:        r.HidesAudience,
		KeepsVersions:        r.KeepsVersions,
		LegalHold:            r.LegalHold,
		HasVersions:          r.HasVersions,
		Data:                 r.Data,
		Peer:                 r.Peer,
		CreateTime:           toTimestamp(r.CreateTimeMS),
		DeleteTime:           toTimestamp(r.DeleteTimeMS),
		Members:              r.Members,
		FirstSeq:             r.FirstSeq,
		LastSeq:              r.LastSeq,
		Role:                 chatpb.MemberRole(r.Role),
		Inviter:              r.Inviter,
		OtherMembers:         r.OtherMembers,
		ReadSeq:              r.ReadSeq,
		Unread:               r.Unread,
		UnreadMentions:       r.UnreadMentions,
		NotificationSettings: toNotificationSettings(r.Settings),
		Archived:             r.Archived,
		Restriction:          toRestriction(r.Restriction),
	}

	if r.DeleteAfterMS != 0 {
		out.DeleteAfter = toDuration(r.DeleteAfterMS)
	}
	if r.Parent != 0 {
		out.ThreadRoot = &chatpb.MessageId{RoomId: formatRoomID(r.Parent), Seq: r.RootSeq}
	}
	if r.LastMessage != nil {
		out.LastMessage = toMessage(*r.LastMessage)
	}

	if r.Rules != nil {
		out.Rules = &chatpb.Rules{
			Send:            chatpb.MemberRole(r.Rules.Send),
			Invite:          chatpb.MemberRole(r.Rules.Invite),
			Update:          chatpb.MemberRole(r.Rules.Update),
			React:           chatpb.MemberRole(r.Rules.React),
			MentionEveryone: chatpb.MemberRole(r.Rules.MentionEveryone),
			Pin:             chatpb.MemberRole(r.Rules.Pin),
			HideHistory:     r.Rules.HideHistory,
			ThreadReply:     chatpb.MemberRole(r.Rules.ThreadReply),
			GuestsAllowed:   r.Rules.GuestsAllowed,
			SetSlowMode:     chatpb.MemberRole(r.Rules.SetSlowMode),
		}
		if r.Rules.SlowModeMs > 0 {
			out.Rules.SlowMode = toDuration(r.Rules.SlowModeMs)
		}
		if r.Rules.RetentionMs != nil {
			out.Rules.Retention = toDuration(*r.Rules.RetentionMs)
		}
	}
	return out
}

// toStateRules converts the rules in a request. It returns nil for nil.
func toStateRules(r *chatpb.Rules) *state.Rules {
	if r == nil {
		return nil
	}

	out := &state.Rules{
		Send:            state.Role(r.Send),
		Invite:          state.Role(r.Invite),
		Update:          state.Role(r.Update),
		React:           state.Role(r.React),
		MentionEveryone: state.Role(r.MentionEveryone),
		Pin:             state.Role(r.Pin),
		SlowModeMs:      r.SlowMode.AsDuration().Milliseconds(),
		HideHistory:     r.HideHistory,
		ThreadReply:     state.Role(r.ThreadReply),
		GuestsAllowed:   r.GuestsAllowed,
		SetSlowMode:     state.Role(r.SetSlowMode),
	}

	if r.Retention != nil {
		out.RetentionMs = new(toPeriodMS(r.Retention))
	}
	return out
}

func toMember(m state.Member) *chatpb.Member {
	return &chatpb.Member{Name: m.Name, ReadSeq: m.ReadSeq, Role: chatpb.MemberRole(m.Role)}
}

func toMessage(m state.Message) *chatpb.Message {
	out := &chatpb.Message{
		RoomId:           formatRoomID(m.Room),
		Seq:              m.Seq,
		Sender:           m.Sender,
		System:           m.System,
		Requester:        m.Requester,
		Type:             m.Type,
		Text:             m.Text,
		CreateTime:       toTimestamp(m.TimeMS),
		Revision:         m.Revision,
		UpdateTime:       toTimestamp(m.UpdateTimeMS),
		DeleteTime:       toTimestamp(m.DeleteTimeMS),
		ReplyTo:          m.ReplyTo,
		Mentions:         m.Mentions,
		MentionsEveryone: m.MentionsEveryone,
		Silent:           m.Silent,
		KeepsReadMarker:  m.KeepsReadMarker,
		Data:             m.Data,
		PinTime:          toTimestamp(m.PinTimeMS),
		OwnReactions:     m.OwnReactions,
		StreamState:      chatpb.StreamState(m.StreamState),
		Choices:          m.Choices,
		Attachments:      toAttachments(m.Attachments),
	}

	if m.Thread != 0 {
		out.ThreadId = formatRoomID(m.Thread)
		out.ThreadReplies = m.ThreadReplies
		out.ThreadReplyTime = toTimestamp(m.ThreadReplyTimeMS)
	}

	for _, r := range m.Reactions {
		out.Reactions = append(out.Reactions, &chatpb.Reaction{Key: r.Key, Count: r.Count})
	}
	return out
}

func toAttachments(attachments []*state.Attachment) (out []*chatpb.Attachment) {
	for _, a := range attachments {
		out = append(out, &chatpb.Attachment{
			Uri:          a.Uri,
			Name:         a.Name,
			MediaType:    a.MediaType,
			SizeBytes:    a.SizeBytes,
			Sha256:       a.Sha256,
			Data:         a.Data,
			ThumbnailUri: a.ThumbnailUri,
			Width:        a.Width,
			Height:       a.Height,
		})
	}
	return out
}

func toMessageChanged(m state.ChangedMessage) *chatpb.MessageChanged {
	out := &chatpb.MessageChanged{Message: toMessage(m.Message)}
	if m.Reactor != "" {
		out.UserReactions = &chatpb.UserReactions{User: m.Reactor, Keys: m.Reactions}
	}
	return out
}

func toReport(r state.Report) *chatpb.Report {
	out := &chatpb.Report{
		Id:       strconv.FormatUint(r.ID, 10),
		Reporter: r.Reporter,
		Reason:   r.Reason,
		Message:  toMessage(r.Message),
	}
	for _, m := range r.Context {
		out.Context = append(out.Context, toMessage(m))
	}
	for _, m := range r.Versions {
		out.Versions = append(out.Versions, toMessage(m))
	}
	return out
}

func toReceipt(r *state.Result) *chatpb.Receipt { return toOutcome(0, r).GetReceipt() }

// toOutcome returns the outcome of a successful send on a Connect stream. The
// four parts of the outcome are fields of one struct, so that they need only
// one allocation.
func toOutcome(number uint64, r *state.Result) *chatpb.SendOutcome {
	var messages struct {
		outcome chatpb.SendOutcome
		oneof   chatpb.SendOutcome_Receipt
		receipt chatpb.Receipt
		time    timestamppb.Timestamp
	}
	out := &messages

	out.outcome.Number = number
	out.outcome.Outcome = &out.oneof
	out.oneof.Receipt = &out.receipt
	out.receipt.RoomId = formatRoomID(r.Room)
	out.receipt.Seq = r.Seq
	out.receipt.Duplicate = r.Duplicate

	if r.TimeMs != 0 {
		at := time.UnixMilli(r.TimeMs)
		out.time.Seconds = at.Unix()
		out.time.Nanos = int32(at.Nanosecond())
		out.receipt.CreateTime = &out.time
	}
	return &out.outcome
}

func toEvent(e *state.Event, cursor string) *chatpb.Event {
	out := &chatpb.Event{Cursor: cursor, Time: toTimestamp(e.TimeMS)}
	room := formatRoomID(e.Room)

	switch e.Kind {
	case state.MessageSent:
		if m, ok := e.Object.(state.Message); ok {
			out.Kind = &chatpb.Event_Message{Message: toMessage(m)}
			break
		}
		out.Kind = &chatpb.Event_Message{Message: &chatpb.Message{
			RoomId:     room,
			Seq:        e.Seq,
			Sender:     e.Name,
			Text:       e.Text,
			CreateTime: out.Time,
		}}
	case state.MessageChanged:
		out.Kind = &chatpb.Event_MessageChanged{MessageChanged: toMessageChanged(e.Object.(state.ChangedMessage))}
	case state.MessageAppended:
		out.Kind = &chatpb.Event_MessageAppended{
			MessageAppended: &chatpb.MessageAppended{RoomId: room, Seq: e.Seq, Offset: e.Offset, Text: e.Text},
		}
	case state.MemberChanged:
		member := toMember(e.Object.(state.Member))
		// All members receive the same event, including the members who may not
		// see read markers.
		member.ReadSeq = 0
		out.Kind = &chatpb.Event_MemberChanged{MemberChanged: &chatpb.MemberChanged{RoomId: room, Member: member}}
	case state.RoomChanged:
		out.Kind = &chatpb.Event_RoomChanged{
			RoomChanged: &chatpb.RoomChanged{Room: toRoom(e.Object.(state.Room)), Imported: e.Imported},
		}
	case state.MarkerMoved:
		out.Kind = &chatpb.Event_MarkerMoved{MarkerMoved: &chatpb.MarkerMoved{RoomId: room, Seq: e.Seq}}
	case state.MessagesHidden:
		out.Kind = &chatpb.Event_MessagesHidden{MessagesHidden: &chatpb.MessagesHidden{RoomId: room, Seqs: e.Seqs}}
	case state.SettingsChanged:
		settings := toNotificationSettings(e.Object.(*state.NotificationSettings))
		out.Kind = &chatpb.Event_SettingsChanged{
			SettingsChanged: &chatpb.SettingsChanged{RoomId: room, NotificationSettings: settings},
		}
	case state.AccountChanged:
		out.Kind = &chatpb.Event_AccountChanged{AccountChanged: toOwnAccount(e.Object.(state.Account))}
	case state.BlocksChanged:
		out.Kind = &chatpb.Event_BlocksChanged{BlocksChanged: &chatpb.BlocksChanged{}}
	case state.SavedChanged:
		out.Kind = &chatpb.Event_SavedChanged{SavedChanged: &chatpb.SavedChanged{}}
	case state.RestrictionChanged:
		restriction := toRestriction(e.Object.(state.Restriction))
		out.Kind = &chatpb.Event_RestrictionChanged{
			RestrictionChanged: &chatpb.RestrictionChanged{RoomId: room, Restriction: restriction},
		}
	case state.ArchiveChanged:
		out.Kind = &chatpb.Event_ArchiveChanged{
			ArchiveChanged: &chatpb.ArchiveChanged{RoomId: room, Archived: e.Object.(bool)},
		}
	case state.MessageReported:
		out.Kind = &chatpb.Event_MessageReported{MessageReported: toReport(e.Object.(state.Report))}
	case state.AccountDeleted:
		out.Kind = &chatpb.Event_AccountDeleted{AccountDeleted: &chatpb.Account{Name: e.Name}}
	case state.EventsSkipped:
		out.Kind = &chatpb.Event_EventsSkipped{EventsSkipped: &chatpb.EventsSkipped{}}
	}
	return out
}

// ToSinkEvent converts an event of the state to the form that a sink of the
// application receives. The result has the cursor of the event, and the current
// room if e has one.
func ToSinkEvent(e *state.SinkEvent) *chatpb.Event {
	out := toEvent(&e.Event, e.Cursor.String())
	if e.Kind.Private() {
		out.User = e.Name
	}
	if e.CurrentRoom != nil {
		out.Room = toRoom(*e.CurrentRoom)
	}
	return out
}
