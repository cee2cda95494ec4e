package admin_test

import (
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func setHold(t *testing.T, c *admin.Client, room string, isHeld bool) {
	must.Get(c.SetRecordKeeping(t.Context(), &adminpb.SetRecordKeepingRequest{RoomId: room, LegalHold: &isHeld}))
}

// The filter for holds works together with pages, patterns and users.
func TestListRooms_LegalHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 1).Leader().Admin()
		must.Get(c.CreateAccount(t.Context(), &adminpb.CreateAccountRequest{Name: "ada"}))
		create := func(key string, isHeld bool, members ...string) string {
			id := must.Get(c.EnsureRoom(t.Context(), admin.Room{Key: key, Members: members})).ID
			setHold(t, c, id, isHeld)
			return id
		}
		free := create("case:1", false, "ada")
		create("case:2", true)
		held := create("case:3", true, "ada")
		create("order:1", true, "ada")
		setHold(t, c, create("case:4", true, "ada"), false)

		list := func(pattern, user string) (keys []string) {
			req := &adminpb.ListRoomsRequest{Pattern: pattern, User: user, LegalHold: true, PageSize: 1}
			for {
				page := must.Get(c.ListRooms(t.Context(), req))
				for _, r := range page.Rooms {
					keys = append(keys, r.Key)
				}
				if page.NextPageToken == "" {
					return keys
				}
				req.PageToken = page.NextPageToken
			}
		}
		assert.Equal(t, []string{"case:2", "case:3", "order:1"}, list("", ""))
		assert.Equal(t, []string{"case:2", "case:3"}, list("case", ""))
		assert.Equal(t, []string{"case:3", "order:1"}, list("", "ada"))
		assert.Equal(t, []string{"case:3"}, list(held, ""))
		assert.Zero(t, list(free, ""))
		assert.Zero(t, list(free, "ada"))
	})
}

// The preview agrees with DeleteAccount, also for a hold that begins after the
// deletion of an account.
func TestListAccounts_DeletionPreview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 1).Leader().Admin()
		expect := func(want *adminpb.DeletionPreview) {
			t.Helper()
			req := &adminpb.ListAccountsRequest{Pattern: "Ada", PreviewDeletion: true}
			assert.Equal(t, want.String(), must.Get(c.ListAccounts(t.Context(), req)).DeletionPreview.String())
		}
		deleteAda := func(erase bool) error {
			_, err := c.DeleteAccount(t.Context(), &adminpb.DeleteAccountRequest{User: "Ada", Erase: erase})
			return err
		}
		expect(&adminpb.DeletionPreview{})

		must.Get(c.CreateAccount(t.Context(), &adminpb.CreateAccountRequest{Name: "ada"}))
		room := must.Get(c.EnsureRoom(t.Context(), admin.Room{Key: "case", Members: []string{"ada"}})).ID
		must.Get(c.PostAs(t.Context(), "ada", client.ToRoom(room), client.Draft{Text: "hello"}))
		setHold(t, c, room, true)
		expect(&adminpb.DeletionPreview{HeldRoomId: room, ErasureHeldRoomId: room})
		assert.IsError(t, deleteAda(false), client.ErrLegalHold)

		setHold(t, c, room, false)
		assert.NoError(t, deleteAda(false))
		setHold(t, c, room, true)
		expect(&adminpb.DeletionPreview{Deleted: true, Erasable: true, ErasureHeldRoomId: room})
		assert.IsError(t, deleteAda(true), client.ErrLegalHold)

		setHold(t, c, room, false)
		assert.NoError(t, deleteAda(true))
		expect(&adminpb.DeletionPreview{Deleted: true})
	})
}
