package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/internal/dev/mirrortest"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestArchive gives a user more rooms than can be active. It expects that a
// message brings the oldest room to the top of the list, the badge and a
// mirror, and that a direct room leaves the list when the user leaves it.
func TestArchive(t *testing.T) {
	state.SetTestRoomLimit(4)
	defer state.SetTestRoomLimit(0)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		ctx := t.Context()
		seller := c.Client("seller")
		buyer := c.Client("buyer")
		var rooms []string
		for i := range 7 {
			rooms = append(rooms, must.Get(seller.CreateRoom(ctx, fmt.Sprint("order", i))).ID)
		}
		must.Get(buyer.JoinRoom(ctx, "order0"))

		m := must.Get(mirrortest.New(ctx, seller, mirrortest.Options{Rooms: 2}))
		defer m.Close()
		want := func(what string, got []client.Room, ids ...string) {
			t.Helper()
			if !slices.EqualFunc(got, ids, func(r client.Room, id string) bool { return r.ID == id }) {
				t.Fatalf("%s: got %+v, want the IDs %v", what, got, ids)
			}
		}
		update := func() []client.Room {
			limited, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			for _, err := range m.All(limited) {
				expectError(t, err, nil)
			}
			return m.Rooms()
		}

		want("archived", collect(t, seller.ArchivedRooms(ctx)), rooms[2], rooms[1], rooms[0])
		if got := update(); len(got) != 2 || !m.HasMoreRooms() {
			t.Errorf("the mirror starts with %+v", got)
		}

		time.Sleep(time.Second)
		must.Get(buyer.Send(ctx, client.ToRoom(rooms[0]), client.Draft{Text: "where is it?"}))
		want("active", collect(t, seller.Rooms(ctx)), rooms[0], rooms[6], rooms[5], rooms[4])
		expectError(t, m.LoadRooms(ctx), nil) // its page has a room that is archived by now
		got := update()
		if len(got) != 4 || got[0].ID != rooms[0] || got[0].Unread != 1 || m.HasMoreRooms() {
			t.Errorf("the mirror has %+v", got)
		}
		if n := must.Get(seller.UnreadCount(ctx)); n != 1 {
			t.Errorf("the badge is %d, want 1", n)
		}

		direct := must.Get(buyer.Send(ctx, client.ToUser("seller"), client.Draft{Text: "hello?"})).RoomID
		want("with a stranger", update()[:1], direct)
		expectError(t, seller.Block(ctx, "buyer"), nil)
		expectError(t, seller.LeaveRoom(ctx, direct), nil)
		if got := update(); len(got) != 4 || !must.Get(seller.Room(ctx, direct)).Archived {
			t.Errorf("after leaving the direct room, the mirror has %+v", got)
		}
	})
}
