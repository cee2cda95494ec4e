package handler

import (
	"context"
	"encoding/base64"
	"encoding/binary"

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

	p, err := parsePageRequest(r.PageSize, "")
	if err != nil {
		return nil, err
	}
	ids, err := parseRoomsToken(r.PageToken)
	if err != nil {
		return nil, err
	}

	account := callerFromContext(ctx).Account
	resp := &chatpb.ListRoomsResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) (err error) {
		if r.PageToken == "" {
			resp.Cursor = cursor.Cursor{Cluster: v.ClusterID(), Position: cursor.EndOf(v.Applied())}.String()
			ids, _ = v.RoomOrder(account) // Rooms returns the error
		}
		ids, err = v.Rooms(account, ids, maxExaminedRecords, s.addRooms(v, &resp.Rooms, p))
		return err
	})
	resp.NextPageToken = encodeRoomsToken(ids)
	return resp, err
}

func (s roomService) listArchivedRooms(
	ctx context.Context, r *chatpb.ListRoomsRequest,
) (*chatpb.ListRoomsResponse, error) {
	p, belowID, err := parseNumberedPage(r.PageSize, r.PageToken)
	if err != nil {
		return nil, err
	}

	account := callerFromContext(ctx).Account
	resp := &chatpb.ListRoomsResponse{}
	err = s.withQueuedView(ctx, func(v *state.View) error {
		next, err := v.ArchivedRooms(account, belowID, maxExaminedRecords, s.addRooms(v, &resp.Rooms, p))
		resp.NextPageToken = encodeNumberToken(next)
		return err
	})
	return resp, err
}

// roomsTokenTag is the first byte of a token of encodeRoomsToken. The tokens of
// other lists begin with a printable character.
const roomsTokenTag = 1

// encodeRoomsToken returns the page token for the active rooms that are left.
// Each message changes their order, so a token with a position in the list
// would skip rooms. Therefore the token has all their IDs. It needs no
// signature, because each page checks the memberships.
func encodeRoomsToken(ids []uint64) string {
	if len(ids) == 0 {
		return ""
	}
	b := []byte{roomsTokenTag}
	for _, id := range ids {
		b = binary.AppendUvarint(b, id)
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// parseRoomsToken is the inverse of encodeRoomsToken.
func parseRoomsToken(token string) (ids []uint64, err error) {
	if token == "" {
		return nil, nil
	}

	b, err := base64.RawURLEncoding.DecodeString(token)
	isValid := err == nil && len(b) > 1 && b[0] == roomsTokenTag
	for at := 1; isValid && at < len(b); {
		id, n := binary.Uvarint(b[at:])
		ids = append(ids, id)
		at += n
		isValid = n > 0 && len(ids) <= state.MaxRoomOrder
	}
	if !isValid {
		return nil, errPageToken
	}
	return ids, nil
}
