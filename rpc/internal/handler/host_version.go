package handler

import (
	"cmp"
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
)

func (s adminService) SetRecordKeeping(
	ctx context.Context, r *adminpb.SetRecordKeepingRequest,
) (*adminpb.SetRecordKeepingResponse, error) {
	if r.KeepVersions == nil && r.LegalHold == nil {
		return nil, grpcerr.Invalid("request", "changes nothing; set keep_versions or legal_hold")
	}
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	change := &state.AdminSetRecordKeeping{Room: id, KeepVersions: r.KeepVersions, LegalHold: r.LegalHold}
	if err := s.proposeExpecting(ctx, r, change); err != nil {
		return nil, err
	}

	resp := &adminpb.SetRecordKeepingResponse{}
	return resp, errorAfterChange(s.withView(func(v *state.View) error {
		room, err := v.HostRoom(id)
		resp.Room = toRoom(room)
		return err
	}))
}

func (s hostService) ReadVersions(
	ctx context.Context, r *adminpb.ReadVersionsRequest,
) (*adminpb.ReadVersionsResponse, error) {
	room, err := parseRoomID(r.RoomId)
	if err != nil {
		return nil, err
	}

	resp := &adminpb.ReadVersionsResponse{}
	return resp, s.withQueuedView(ctx, func(v *state.View) error {
		versions, err := v.Versions(room, r.Seq)
		resp.Versions = toVersions(versions)
		return err
	})
}

func toVersions(versions []state.Version) (out []*adminpb.MessageVersion) {
	for _, v := range versions {
		out = append(out, &adminpb.MessageVersion{
			Text:             v.Content.Text,
			Mentions:         v.Content.Mentions,
			MentionsEveryone: v.Content.MentionsEveryone,
			Attachments:      toAttachments(v.Content.Attachments),
			Data:             v.Content.Data,
			Type:             v.Content.Type,
			Choices:          v.Content.Choices,
			ReplyTo:          v.Content.ReplyTo,
			CreateTime:       toTimestamp(v.Content.TimeMS),
			ReplaceTime:      toTimestamp(v.ReplaceTimeMS),
			Editor:           v.Editor,
			ByApplication:    v.ByApplication,
			Deleted:          v.Deleted,
		})
	}
	return out
}

// addVersions validates the versions of an imported message, and adds them to its
// converted form.
func (c *importCall) addVersions(m *state.ImportedMessage, versions []*adminpb.MessageVersion) error {
	if len(versions) > state.MaxVersions+1 {
		return grpcerr.Invalid("versions", "has %d elements, at most %d and a deletion are allowed; omit some",
			len(versions), state.MaxVersions)
	}

	for _, v := range versions {
		out, err := c.convertVersion(v)
		if err != nil {
			return fmt.Errorf("%w (in a version)", err)
		}
		m.Versions = append(m.Versions, out)
	}
	return state.ValidateVersions(m)
}

func (c *importCall) convertVersion(v *adminpb.MessageVersion) (out *state.ImportedVersion, err error) {
	cleanContent(&v.Text, v.Attachments)
	cleanChoices(v.Choices)
	out = &state.ImportedVersion{
		Text:             v.Text,
		MentionsEveryone: v.MentionsEveryone,
		Data:             v.Data,
		Type:             v.Type,
		Choices:          v.Choices,
		TimeMs:           v.CreateTime.AsTime().UnixMilli(),
		ReplaceTimeMs:    v.ReplaceTime.AsTime().UnixMilli(),
		ByApplication:    v.ByApplication,
		Deleted:          v.Deleted,
	}

	// A streamed message can end with any text, even an empty one. ValidateVersions
	// checks the size.
	sample := proto.CloneOf(v)
	sample.Text = "text"
	out.Mentions, out.Attachments, err = c.convertContent(sample)
	if err := cmp.Or(err, checkMessageType(v.Type, sample.Text), checkChoices(v.Choices)); err != nil || v.Editor == "" {
		return out, err
	}

	editor, err := c.addUser("editor", v.Editor)
	out.Editor = &editor
	return out, err
}

// versionsCost is at least what the versions of a message add to its
// [state.ImportCost].
func versionsCost(versions []*adminpb.MessageVersion) (cost int) {
	for _, v := range versions {
		cost += 1 + 2*len(v.Attachments) // with thumbnails
	}
	return min(cost, state.MaxVersionsCost)
}
