package client

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/chatpb"
)

// NotificationSettings determine which messages of a room notify this user.
// They change no count of the room.
type NotificationSettings struct {
	Level       NotificationLevel
	MuteEndTime time.Time // until this time, no message notifies the user
	// the user has marked the room as unread; MarkRead and Send clear the mark
	MarkedUnread bool
	Favorite     bool // programs show the room before others
}

// Muted reports whether no message notifies the user at the moment.
func (s NotificationSettings) Muted() bool {
	return s.Level == NotifyNone || time.Now().Before(s.MuteEndTime)
}

// NotificationLevel selects the messages that notify a user.
type NotificationLevel int

const (
	// NotifyDefault is NotifyAll in threads and in rooms of up to 100 members,
	// and NotifyMentions in larger rooms.
	NotifyDefault NotificationLevel = iota
	// NotifyAll selects all messages except silent ones. In rooms of more than
	// 1,000 members, it is NotifyMentions.
	NotifyAll
	// NotifyMentions selects the messages that mention the user or everyone.
	NotifyMentions
	// NotifyNone selects no message. In a thread, the user does not follow it.
	NotifyNone
)

// UpdateNotificationSettings replaces the settings of this user for a room, on
// all devices. Room.Notifications has the current ones. Errors: ErrNoSuchRoom,
// ErrNotMember, ErrInvalid.
func (c *Client) UpdateNotificationSettings(ctx context.Context, roomID string, s NotificationSettings) error {
	settings := &chatpb.NotificationSettings{Level: chatpb.NotificationLevel(s.Level), MarkedUnread: s.MarkedUnread, Favorite: s.Favorite}
	if !s.MuteEndTime.IsZero() {
		settings.MuteEndTime = timestamppb.New(s.MuteEndTime)
	}
	_, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.UpdateNotificationSettings,
		&chatpb.UpdateNotificationSettingsRequest{OperationId: c.NewOperationID(), RoomId: roomID, NotificationSettings: settings})
	return err
}

func toNotificationSettings(s *chatpb.NotificationSettings) NotificationSettings {
	return NotificationSettings{NotificationLevel(s.GetLevel()), toTime(s.GetMuteEndTime()), s.GetMarkedUnread(), s.GetFavorite()}
}
