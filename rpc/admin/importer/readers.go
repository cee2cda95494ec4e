package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/text"
)

// The cluster rejects a request that would add to a private room with a reader
// whom the request does not list. A list of all members in each request would
// make an import quadratic, so a request lists only the first ones. That is enough
// for a small room, and for the messages of a new room, whose members join last.
//
// A shorter list can only make the cluster reject more. After such a rejection,
// the importer itself compares the readers with the whole list, and sends the
// request again with the ID of the room. It compares them again after as many
// messages as the room has readers, so that the work stays linear.

const (
	// maxListedMembers is the length of the list in a request.
	maxListedMembers = 100
	// maxNamedUsers is the largest number of names in an error.
	maxNamedUsers = 20
	// pageSize is the largest page of a list.
	pageSize = 500
)

// comparedRoom is a private room in which the importer has found only listed
// readers. Only the worker of the room uses it.
type comparedRoom struct {
	id           string
	messagesLeft int // until the next comparison
}

// listReaders lets the cluster check that a batch shows its messages to nobody
// else, and opens no history of another source to its members.
//
// A source ID rules the latter out for member lines. Only the first batch with
// such lines is checked, because the later ones would have to repeat its users.
func (im *importer) listReaders(b *batch) {
	if b.room.sourceID == "" && !b.isMemberList && !im.hasJoins[b.room] {
		for _, m := range b.request.Memberships {
			if m.ThreadRoot == "" && m.Role >= chatpb.MemberRole_MEMBER_ROLE_INVITED {
				b.joining = append(b.joining, m.User)
				im.hasJoins[b.room] = true
			}
		}
	}

	if len(b.request.Messages)+len(b.request.Members)+len(b.joining) == 0 {
		return
	}
	b.listed = im.members[b.room]
	b.request.OtherMembers = b.firstListed(maxListedMembers)

	if len(b.listed)+len(b.joining) > maxListedMembers && b.room.name+b.room.key != "" {
		if im.compared[b.room] == nil {
			im.compared[b.room] = &comparedRoom{}
		}
		b.compared = im.compared[b.room]
	}
}

// firstListed returns at most n of the users who may read the room of a batch.
func (b *batch) firstListed(n int) []string {
	users := slices.Concat(b.listed[:min(len(b.listed), n)], b.joining)
	return users[:min(len(users), n)]
}

// importBatch sends the request of a batch, unless its room has other readers.
func (im *importer) importBatch(ctx context.Context, b *batch) (*adminpb.ImportMessagesResponse, error) {
	known := b.compared
	if known != nil && known.id != "" && b.isMemberList {
		return im.call(ctx, withRoomID(b.request, known.id))
	}

	resp, err := im.call(ctx, b.request)
	if known == nil || !errors.Is(err, client.ErrInvalid) {
		return resp, err
	}

	if known.messagesLeft > 0 && len(b.joining) == 0 {
		known.messagesLeft -= len(b.request.Messages)
		return im.call(ctx, withRoomID(b.request, known.id))
	}

	rejection := err
	id, err := im.findPrivateRoom(ctx, b.room)
	if err != nil {
		return nil, err
	}
	if id == "" { // the rejection has another reason
		return nil, rejection
	}

	readers, err := im.compareReaders(ctx, id, slices.Concat(b.listed, b.joining))
	if err != nil {
		return nil, err
	}
	if len(b.joining) == 0 { // later batches do not list these users
		*known = comparedRoom{id: id, messagesLeft: readers - len(b.request.Messages)}
	}
	return im.call(ctx, withRoomID(b.request, id))
}

// withRoomID returns a copy of a request that accepts all readers of a room.
func withRoomID(r *adminpb.ImportMessagesRequest, id string) *adminpb.ImportMessagesRequest {
	r = proto.CloneOf(r)
	r.RoomId = id
	r.RoomName = ""
	r.RoomKey = ""
	r.SourceId = ""
	r.Public = false
	r.OtherMembers = nil
	return r
}

// findPrivateRoom returns "" unless an import has created a room as a private one.
func (im *importer) findPrivateRoom(ctx context.Context, r room) (id string, err error) {
	resp, err := im.call(ctx, &adminpb.ImportMessagesRequest{
		RoomName:     r.name,
		RoomKey:      r.key,
		SourceId:     r.sourceID,
		ExportTime:   im.exportTime,
		ValidateOnly: true,
	})
	return resp.GetRoomId(), err
}

// compareReaders counts the readers of a room, and fails if one is not listed.
func (im *importer) compareReaders(ctx context.Context, roomID string, listed []string) (count int, err error) {
	unlisted, err := im.readReaders(ctx, roomID)
	if err != nil {
		return 0, err
	}
	count = len(unlisted)
	for _, user := range listed {
		delete(unlisted, user)
	}

	// Only the cluster knows whether "Ada" means the account "ada".
	var spellings []string
	for _, user := range listed {
		if len(unlisted) > 0 && unlisted[text.CanonicalName(user)] {
			spellings = append(spellings, user)
		}
	}
	for len(spellings) > 0 {
		request := &adminpb.ExportUsersRequest{Names: spellings[:min(len(spellings), pageSize)]}
		page, err := migration.Retry(ctx, func() (*adminpb.ExportUsersResponse, error) {
			return im.cluster.ExportUsers(ctx, request)
		})
		if err != nil {
			return 0, err
		}
		for _, u := range page.Users {
			delete(unlisted, u.Name)
		}
		spellings = spellings[len(page.Users):]
	}

	if names := slices.Sorted(maps.Keys(unlisted)); len(names) > 0 {
		return 0, grpcerr.Invalid("members", "lacks %q, who would read the new messages in the room %s; "+
			"remove these users from the room, list them as members, use room_id, or choose another name or key",
			names[:min(len(names), maxNamedUsers)], roomID)
	}
	return count, nil
}

// readReaders returns the names of the members and the invited users of a room.
func (im *importer) readReaders(ctx context.Context, roomID string) (map[string]bool, error) {
	readers := map[string]bool{}
	// Whoever accepts an invitation meanwhile is in the second list.
	for _, role := range []chatpb.MemberRole{chatpb.MemberRole_MEMBER_ROLE_INVITED, 0} {
		request := &adminpb.ListMembersRequest{RoomId: roomID, Role: role, PageSize: pageSize}
		for more := true; more; more = request.PageToken != "" {
			page, err := migration.Retry(ctx, func() (*adminpb.ListMembersResponse, error) {
				return im.cluster.ListMembers(ctx, request)
			})
			if err != nil {
				return nil, fmt.Errorf("list the members of the room %s: %w", roomID, err)
			}
			for _, m := range page.Members {
				readers[m.Name] = true
			}
			request.PageToken = page.NextPageToken
		}
	}

	delete(readers, "") // deleted accounts
	return readers, nil
}
