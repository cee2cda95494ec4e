package exporter_test

import (
	"context"
	"errors"
	"log"
	"strings"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// This example locks a tenant's users out, exports the tenant, and deletes it.
// See examples/docs/howto/tenants.md for the steps of a move.
func Example_tenant() {
	var host *admin.Client // node.Admin(), or a client with a host key
	ctx := context.Background()
	users := []string{"ann", "ben"}

	locked, err := listEnabled(ctx, host, users)
	if err != nil {
		log.Fatal(err)
	}
	if err := setDisabled(ctx, host, locked, true); err != nil {
		log.Fatal(err)
	}

	_, err = exporter.Export(ctx, host, "acme.jsonl", exporter.Options{KeyPrefix: "acme:", Users: users})
	if err != nil {
		log.Fatal(err)
	}

	if err := deleteTenant(ctx, host, "acme", users); err != nil {
		log.Fatal(err)
	}
}

// listEnabled returns those users who have an account that is not disabled.
func listEnabled(ctx context.Context, host *admin.Client, users []string) (enabled []string, err error) {
	for _, user := range users {
		page, err := host.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: []string{user}})
		if err != nil {
			return nil, err
		}
		if u := page.Users[0]; !u.Deleted && !u.Disabled {
			enabled = append(enabled, user)
		}
	}
	return enabled, nil
}

// setDisabled disables or enables accounts. Call it again after an error.
func setDisabled(ctx context.Context, host *admin.Client, users []string, disabled bool) error {
	for _, user := range users {
		_, err := host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: user, Disabled: &disabled})
		if err != nil && !errors.Is(err, client.ErrNoSuchUser) { // the export may lack a shared user
			return err
		}
	}
	return nil
}

// deleteTenant deletes the users of a tenant, their direct and private rooms,
// the other rooms that only they use, and the rooms whose keys begin with its ID
// and a colon.
func deleteTenant(ctx context.Context, host *admin.Client, tenant string, users []string) error {
	extraRooms, err := exporter.FindExtraRooms(ctx, host, exporter.Options{KeyPrefix: tenant + ":", Users: users})
	if err != nil {
		return err
	}
	return deleteTenantWith(ctx, host, tenant, users, extraRooms)
}

// deleteTenantWith is deleteTenant with a given list of those other rooms.
func deleteTenantWith(ctx context.Context, host *admin.Client, tenant string, users, extraRooms []string) error {
	for _, id := range extraRooms {
		_, err := host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: id})
		if err != nil && !errors.Is(err, client.ErrNoSuchRoom) {
			return err
		}
	}

	isPersonal := func(r *chatpb.Room) bool {
		isMember := r.Role >= chatpb.MemberRole_MEMBER_ROLE_READER // not just invited or banned
		return isMember && r.Key == "" && r.Kind != chatpb.RoomKind_ROOM_KIND_PUBLIC
	}

	for _, user := range users {
		// The rooms come first, because a retry finds them through the account.
		err := deleteRooms(ctx, host, user, isPersonal)
		if err == nil || errors.Is(err, client.ErrNoSuchUser) { // a deleted user may still have messages
			_, err = host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: user, Erase: true})
		}
		if err != nil && !errors.Is(err, client.ErrNoSuchUser) {
			return err
		}
	}

	return deleteRooms(ctx, host, "", func(r *chatpb.Room) bool { return strings.HasPrefix(r.Key, tenant+":") })
}

// deleteRooms deletes the matching rooms of a user, or of the cluster for "".
func deleteRooms(ctx context.Context, host *admin.Client, user string, matches func(*chatpb.Room) bool) error {
	request := &adminpb.ListRoomsRequest{User: user, PageSize: 500}
	for {
		page, err := host.ListRooms(ctx, request)
		if err != nil {
			return err
		}

		for _, room := range page.Rooms {
			if !matches(room) {
				continue
			}
			_, err := host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room.Id})
			if err != nil && !errors.Is(err, client.ErrNoSuchRoom) {
				return err
			}
		}

		if page.NextPageToken == "" {
			return nil
		}
		request.PageToken = page.NextPageToken
	}
}
