package ctl

import (
	"context"
	"fmt"
	"strings"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// isOldNode reports whether a call has failed because the node lacks its method.
func isOldNode(err error) bool { return client.Reason(err) == "UNIMPLEMENTED" }

// previewChange asks the node what a request would do. The response is nil during
// an upgrade, if the node has no previews yet.
func previewChange(ctx context.Context, c *call, request any) (*adminpb.PreviewChangeResponse, error) {
	req := &adminpb.PreviewChangeRequest{}
	switch r := request.(type) {
	case *adminpb.SetRoleRequest:
		req.Change = &adminpb.PreviewChangeRequest_SetRole{SetRole: r}
	case *adminpb.SetRecordKeepingRequest:
		req.Change = &adminpb.PreviewChangeRequest_SetRecordKeeping{SetRecordKeeping: r}
	case *adminpb.DeleteRoomRequest:
		req.Change = &adminpb.PreviewChangeRequest_DeleteRoom{DeleteRoom: r}
	}

	resp, err := c.cluster.PreviewChange(ctx, req)
	if isOldNode(err) {
		return nil, nil
	}
	return resp, err
}

// expectation keeps a command without --yes from deleting anything, whatever
// others change after its preview.
func (c *call) expectation(preview *adminpb.PreviewChangeResponse) *chatpb.Expectation {
	if c.yes {
		return nil
	}
	return preview.GetExpected()
}

// describeSideEffects says what a change of a role does to other users.
func describeSideEffects(preview *adminpb.PreviewChangeResponse) (effects []string) {
	consequences := preview.GetExpected().GetConsequences()
	switch {
	case consequences == nil || consequences.NewOwner == nil:
	case *consequences.NewOwner == "":
		effects = append(effects, "nobody owns the room afterwards")
	default:
		effects = append(effects, *consequences.NewOwner+" becomes the owner")
	}

	if count := consequences.GetEndedInvitations(); count > 0 {
		effects = append(effects, "this ends the invitations of "+formatSample(preview.InvitedUsers, count))
	}
	return effects
}

// formatSample lists the first names of a longer list, and counts the others.
func formatSample(names []string, count uint32) string {
	text := strings.Join(names, ", ")
	if others := int(count) - len(names); others > 0 {
		text += fmt.Sprintf(" and %d more", others)
	}
	return text
}
