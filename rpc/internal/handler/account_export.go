package handler

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

func (s accountService) ExportAccount(
	ctx context.Context, r *chatpb.ExportAccountRequest,
) (*chatpb.ExportAccountResponse, error) {
	from, err := decodeCursor[state.ExportCursor](r)
	if err != nil {
		return nil, err
	}

	if from.Index > s.options.Replica.Applied() { // the export has begun on another node
		if err := s.waitApplied(ctx, from.Index); err != nil {
			return nil, err
		}
	}

	resp := &chatpb.ExportAccountResponse{}
	return resp, s.withScanView(ctx, func(v *state.View) (err error) {
		if from == (state.ExportCursor{}) {
			from.Index = v.Applied()
			if resp.Records, err = s.exportProfile(ctx, v); err != nil {
				return err
			}
		}

		pageBytes := 0
		next, err := v.Export(callerFromContext(ctx).Account, from, func(item any) bool {
			record := toExportRecord(item)
			resp.Records = append(resp.Records, record)
			pageBytes += proto.Size(record)
			return pageBytes < maxPageBytes
		})
		resp.NextPageToken = encodeCursor(r, next)
		return err
	})
}

// exportProfile returns the account and the sessions of the caller.
func (s *Service) exportProfile(ctx context.Context, v *state.View) ([]*chatpb.ExportRecord, error) {
	caller := callerFromContext(ctx)
	a, exists, err := v.ExportAccount(caller.Account)
	if err != nil || !exists {
		return nil, cmp.Or(err, chaterr.ErrUnauthenticated)
	}
	records := []*chatpb.ExportRecord{{Kind: &chatpb.ExportRecord_Account{Account: s.markID(toOwnAccount(a))}}}

	// Only the application knows the logins of its users.
	if s.hasIdentity(ctx) {
		return records, nil
	}
	sessions, err := v.Sessions(caller.Account)
	for _, session := range sessions {
		records = append(records, &chatpb.ExportRecord{
			Kind: &chatpb.ExportRecord_Session{Session: toSession(session, caller)},
		})
	}
	return records, err
}

// toExportRecord converts an item of [state.View.Export].
func toExportRecord(item any) *chatpb.ExportRecord {
	id := func(room, seq uint64) *chatpb.MessageId {
		return &chatpb.MessageId{RoomId: formatRoomID(room), Seq: seq}
	}

	out := &chatpb.ExportRecord{}
	switch i := item.(type) {
	case state.Room:
		out.Kind = &chatpb.ExportRecord_Room{Room: toRoom(i)}
	case state.Restriction:
		out.Kind = &chatpb.ExportRecord_Restriction{Restriction: toRestriction(i)}
	case state.Message:
		out.Kind = &chatpb.ExportRecord_Message{Message: toMessage(i)}
	case state.OwnReactions:
		out.Kind = &chatpb.ExportRecord_Reactions{Reactions: &chatpb.ExportedReactions{
			MessageId: id(i.Room, i.Seq),
			Keys:      i.Keys,
		}}
	case state.SavedMessage:
		out.Kind = &chatpb.ExportRecord_SavedMessage{SavedMessage: id(i.Room, i.Seq)}
	case state.HiddenMessage:
		out.Kind = &chatpb.ExportRecord_HiddenMessage{HiddenMessage: id(i.Room, i.Seq)}
	case state.BlockedName:
		out.Kind = &chatpb.ExportRecord_BlockedUser{BlockedUser: string(i)}
	case state.OwnReport:
		out.Kind = &chatpb.ExportRecord_Report{Report: &chatpb.ExportedReport{
			MessageId:  id(i.Room, i.Seq),
			Reason:     i.Reason,
			CreateTime: toTimestamp(i.TimeMS),
		}}
	}
	return out
}
