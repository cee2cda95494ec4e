package handler

import (
	"context"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

func (s roomService) UpdateNotificationSettings(
	ctx context.Context, r *chatpb.UpdateNotificationSettingsRequest,
) (*chatpb.UpdateNotificationSettingsResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	mask, selected, err := parseMask("update_mask", r.UpdateMask, r.NotificationSettings)
	if err != nil {
		return nil, err
	}
	settings, err := parseNotificationSettings(selected)
	if err != nil {
		return nil, err
	}

	command := &state.UpdateNotificationSettings{Room: id, Settings: settings, Mask: mask}
	if _, err := s.proposeCommand(ctx, r.OperationId, command); err != nil {
		return nil, err
	}

	room, err := s.readChangedRoom(ctx, id)
	return &chatpb.UpdateNotificationSettingsResponse{Room: room}, err
}

func parseNotificationSettings(s *chatpb.NotificationSettings) (*state.NotificationSettings, error) {
	out := &state.NotificationSettings{
		Level:        state.NotificationLevel(s.GetLevel()),
		MarkedUnread: s.GetMarkedUnread(),
		Favorite:     s.GetFavorite(),
	}
	if out.Level < 0 || out.Level > state.NotifyNone {
		return nil, grpcerr.Invalid("notification_settings.level", "is %d; use a value of NotificationLevel", out.Level)
	}

	if end := s.GetMuteEndTime(); end != nil {
		if !end.IsValid() { // JSON could not encode it in responses
			return nil, grpcerr.Invalid("notification_settings.mute_end_time", "is not a time in the years 1 to 9999")
		}
		out.MuteEndTimeMs = end.AsTime().UnixMilli()
	}
	return out, nil
}
