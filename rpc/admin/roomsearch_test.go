package admin_test

import (
	"cmp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// A search finds a direct room by its users, with exact matches first, and with
// each size of a page.
func TestListRooms_DirectRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		cluster := chattest.Start(t, 1)
		c := cluster.Leader().Admin()
		users := map[string]*client.Client{}
		for _, name := range []string{"erin", "katerina", "kim"} {
			users[name] = cluster.Dial()
			must.Get(users[name].Register(ctx, name, chattest.Password))
			must.Get(users[name].Login(ctx, name, chattest.Password))
		}
		open := func(from, to string) string {
			return must.Get(users[from].Send(ctx, client.ToUser(to), client.Draft{Text: "hello"})).RoomID
		}

		must.Get(c.EnsureRoom(ctx, admin.Room{Key: "gathering"}))
		open("katerina", "kim")
		must.Get(c.EnsureRoom(ctx, admin.Room{Key: "catering"}))
		held := open("erin", "kim")
		must.Get(c.EnsureRoom(ctx, admin.Room{Key: "team", DisplayName: "Erin"}))
		open("erin", "katerina")
		setHold(t, c, held, true)
		thread := must.Get(users["kim"].Send(ctx, client.ToThread(held, 1), client.Draft{Text: "a reply"})).RoomID

		for req, want := range map[*adminpb.ListRoomsRequest]string{
			{Pattern: "Erin"}:                  "erin, kim; team; erin, katerina; gathering; katerina, kim; catering",
			{Pattern: "erin, kim"}:             "erin, kim; katerina, kim",
			{Pattern: "kim kat"}:               "katerina, kim",
			{Pattern: "erin", User: "kim"}:     "erin; katerina",
			{Pattern: "erin", LegalHold: true}: "erin, kim",
			{Pattern: thread}:                  "erin, kim",
			{Pattern: "nobody"}:                "",
			{Pattern: ","}:                     "",
		} {
			for req.PageSize = 1; req.PageSize <= 7; req.PageSize++ {
				var got []string
				for more := true; more; more = req.PageToken != "" {
					page := must.Get(c.ListRooms(ctx, req))
					for _, r := range page.Rooms {
						got = append(got, cmp.Or(r.Name, r.Peer, strings.Join(r.OtherMembers, ", ")))
					}
					req.PageToken = page.NextPageToken
				}
				assert.Equal(t, want, strings.Join(got, "; "), "%v", req)
			}
		}
	})
}
