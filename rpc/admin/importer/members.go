package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// A room takes imports only until its first live message, and a member can write
// as soon as the room appears in the member's list. So members join after the
// messages: at the first member line of their room, or at the end of the file.

// listMembers records the members of a room's line, which is in batch b.
func (im *importer) listMembers(b *batch, r record) {
	isFirstList := len(im.members[r.room]) == 0
	im.members[r.room] = append(im.members[r.room], r.members...)
	if len(r.members) == 0 || r.room.direct != [2]string{} {
		return
	}

	// With details, the room is created although it has no members yet.
	b.request.Details = cmp.Or(r.details, &adminpb.ImportedRoomDetails{})

	// The owner cannot wait if a stranger could join first and become the owner,
	// or if a hidden history would keep a late member from becoming the owner.
	hidesHistory := r.room.name != "" && r.details.GetRules().GetHideHistory()
	if (im.isPublic(r.room) || hidesHistory) && isFirstList {
		b.request.Members = r.members[:1]
	}

	im.waiting[r.room] = append(im.waiting[r.room], r)
	im.newMembers = append(im.newMembers, r)
}

// createMembers creates the accounts of the listed members, because a message can
// mention only users who have accounts. The requests that add the members report
// what is wrong with them.
func (im *importer) createMembers() {
	if im.DryRun {
		return
	}

	for _, r := range im.newMembers {
		for _, user := range r.members {
			if im.isMember[user] {
				continue
			}
			im.isMember[user] = true

			if im.accounts == nil {
				im.accounts = &batch{first: r.place, request: &adminpb.ImportMessagesRequest{}, isImplicit: true}
			}
			account := &adminpb.ImportedUser{Name: user, DisplayName: im.displayNames[user]}
			im.addAccount(record{place: r.place, user: user, account: account})
		}
	}
	im.newMembers = nil
	im.flushAccounts()
}

func (im *importer) addMembership(r record) {
	isRestriction := r.membership.Role == chatpb.MemberRole_MEMBER_ROLE_BANNED || r.membership.Mute != nil
	if !isRestriction { // which precede the messages
		im.addWaitingMembers(r.room)
	}

	b := im.batchOf(r)
	b.request.Memberships = append(b.request.Memberships, r.membership)
	b.add(r)
	im.grow(b, proto.Size(r.membership))
	if b.isFull() {
		im.flush(r.room)
	}
}

func (im *importer) addAllWaitingMembers() {
	for _, r := range slices.Collect(maps.Keys(im.waiting)) {
		im.addWaitingMembers(r)
	}
}

// addWaitingMembers sends the members that the lines of a room have listed.
//
// A room with a live message ignores members without a note. So each member also
// gets a membership, which has no effect if the member has joined, and otherwise
// causes a note.
func (im *importer) addWaitingMembers(in room) {
	for _, r := range im.waiting[in] {
		im.flush(in)
		for members := range slices.Chunk(r.members, maxBatchMembers) {
			b := im.batchOf(r)
			b.isMemberList = true
			b.request.Members = members
			for _, user := range members {
				m := &adminpb.ImportedMembership{User: user, Role: chatpb.MemberRole_MEMBER_ROLE_MEMBER}
				b.request.Memberships = append(b.request.Memberships, m)
				b.places = append(b.places, r.place)
			}
			im.flush(in)
		}
	}
	delete(im.waiting, in)
}

// addLateMembers handles the members of a batch whom the room has rejected because
// of a live message, and updates their notes.
//
// If this pass has added messages to the room, one of the first members has
// written just before the others could join, and they are added as an operator
// would add them. Any other room may have the history of another source.
func (im *importer) addLateMembers(ctx context.Context, b *batch, resp *adminpb.ImportMessagesResponse) (err error) {
	if resp.RoomId == "" || b.room.direct != [2]string{} { // a dry run, or the room was deleted
		return nil
	}

	im.mu.Lock()
	hasGrown := im.grown[b.room]
	im.mu.Unlock()

	for _, n := range resp.Notes {
		i := int(n.Index) - len(b.request.Messages)
		if i < 0 || n.Kind != rejected {
			continue
		}

		m := b.request.Memberships[i]
		hasJoined := false
		if isValid := b.isMemberList || !im.SkipErrors; hasGrown && isValid { // otherwise the line may be the cause
			hasJoined, err = migration.Retry(ctx, func() (bool, error) { return im.joinLate(ctx, b, resp.RoomId, m) })
		}

		switch {
		case err != nil:
			return fmt.Errorf("add the member %q: %w", m.User, err)
		case hasJoined:
			n.Kind = cleaned
			n.Text = "the room received a message during the import, so a member has joined like a new one, " +
				"without a read marker, settings or a hidden history"
		case b.isMemberList:
			n.Text = fmt.Sprintf("the member %q is not added, because the room has a message that was not imported; "+
				"run admin set-role %s NAME member", m.User, resp.RoomId)
		}
	}
	return nil
}

// joinLate gives a user of a batch the role of a membership, if an operator can.
func (im *importer) joinLate(
	ctx context.Context, b *batch, roomID string, m *adminpb.ImportedMembership,
) (hasJoined bool, err error) {
	const owner = chatpb.MemberRole_MEMBER_ROLE_OWNER
	if m.ThreadRoot != "" || m.Role < chatpb.MemberRole_MEMBER_ROLE_READER {
		return false, nil
	}

	// Whoever is added to a room without an owner becomes its owner. That is right
	// only for the first of the listed members.
	if b.room.key == "" && !b.isMemberList && m.Role != owner {
		owners, err := im.cluster.ListMembers(ctx, &adminpb.ListMembersRequest{RoomId: roomID, Role: owner})
		if err != nil || len(owners.Members) == 0 {
			return false, err
		}
	}

	_, err = im.cluster.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: roomID, User: m.User, Role: m.Role})
	return err == nil, err
}
