package handler

import (
	"context"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

func (s roomService) ArchiveRoom(
	ctx context.Context, r *chatpb.ArchiveRoomRequest,
) (*chatpb.ArchiveRoomResponse, error) {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}
	_, err = s.proposeCommand(ctx, r.OperationId, &state.ArchiveRoom{Room: id, Restore: r.Restore})
	return &chatpb.ArchiveRoomResponse{}, err
}

func (s roomService) ListRooms(ctx context.Context, r *chatpb.ListRoomsRequest) (*chatpb.ListRoomsResponse, error) {
	if r.Archived {
		return s.listArchivedRooms(ctx, r)
	}

	size, err := parsePageSize(r.PageSize)
	if err != nil {
		return nil, err
	}
	ids, err := parseRoomsToken(r)
	if err != nil {
		return nil, err
	}

	account := callerFromContext(ctx).Account
	resp := &chatpb.ListRoomsResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) (err error) {
		if r.PageToken == "" {
			resp.Cursor = cursor.Cursor{Cluster: v.ClusterID(), Position: cursor.EndOf(v.Applied())}.String()
			ids = s.readRoomOrder(v, account, r.Unread)
		}
		ids, err = v.Rooms(account, ids, maxExaminedRecords, s.addRooms(ctx, v, &resp.Rooms, size))
		return err
	})
	resp.NextPageToken = encodeRoomsToken(r, ids)
	return resp, err
}

// readRoomOrder returns the rooms of all pages. The view keeps an error.
func (s roomService) readRoomOrder(v *state.View, account uint64, onlyUnread bool) (ids []uint64) {
	if onlyUnread {
		ids, _ = v.UnreadRoomOrder(account, max(s.nowMS(), v.TimeMS()))
	} else {
		ids, _ = v.RoomOrder(account)
	}
	return ids
}

func (s roomService) listArchivedRooms(
	ctx context.Context, r *chatpb.ListRoomsRequest,
) (*chatpb.ListRoomsResponse, error) {
	size, belowID, err := parseNumberedPage(r)
	if err != nil {
		return nil, err
	}

	account := callerFromContext(ctx).Account
	resp := &chatpb.ListRoomsResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) error {
		next, err := v.ArchivedRooms(account, belowID, maxExaminedRecords, s.addRooms(ctx, v, &resp.Rooms, size))
		resp.NextPageToken = encodeNumberToken(r, next)
		return err
	})
	return resp, err
}
