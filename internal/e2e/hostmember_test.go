package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/oklog/ulid/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// assignedTo describes the room of an order with the buyer and one seller.
func assignedTo(key, seller string) admin.Room {
	return admin.Room{Key: key, Topic: "with " + seller, Members: []string{"buyer", seller}, RemoveOthers: true}
}

// callHostService posts JSON with the host key, and returns the response.
func callHostService(n *chattest.Node, method, body string) string {
	r := httptest.NewRequest(http.MethodPost, "/raftchat.admin.v1.HostService/"+method, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	r.Header = http.Header{"Authorization": {"Bearer " + hostKey}, "Content-Type": {"application/json"}}
	w := httptest.NewRecorder()
	n.Handler("/").ServeHTTP(w, r)
	return w.Body.String()
}

// TestHostRoom_RemoveOthers moves an order from Sam to Tom. Sam gets the event of
// his removal and nothing more, and loses the files of the room.
func TestHostRoom_RemoveOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHostCluster(t, 1)
		ctx := t.Context()
		host := c.Nodes[0].Admin()
		room := must.Get(host.EnsureRoom(ctx, assignedTo("order", "sam")))
		other := must.Get(host.EnsureRoom(ctx, admin.Room{Key: "other", Members: []string{"sam"}}))
		buyer := c.Client("buyer")
		sam := c.Client("sam")

		file := must.Get(buyer.Upload(ctx, strings.NewReader("invoice"), client.UploadOptions{Name: "a.txt"}))
		must.Get(buyer.Send(ctx, client.ToRoom(room.ID), client.Draft{Attachments: []client.Attachment{file}}))
		must.Do(must.Get(sam.Download(ctx, file.URI)).Close())
		events := must.Get(sam.Subscribe(ctx, client.SubscribeOptions{}))

		moved := assignedTo("order", "tom")
		moved.AvatarURI = "https://shop.example/1.png"
		must.Get(host.EnsureRoom(ctx, moved))
		must.Get(buyer.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "for Tom"}))
		must.Get(host.Post(ctx, client.ToRoom(other.ID), client.Draft{Text: "for Sam"}))

		e := must.Get(events.Next(ctx))
		assert.Equal(t, []any{client.MemberChanged, "sam", client.RoleNone}, []any{e.Kind, e.Member.Name, e.Member.Role})
		assert.Equal(t, "for Sam", must.Get(events.Next(ctx)).Message.Text)
		assert.IsError(t, errorOf(sam.Download(ctx, file.URI)), client.ErrNoSuchFile)
		assert.IsError(t, errorOf(sam.RoomByKey(ctx, "order")), client.ErrNoSuchRoom)

		r := must.Get(c.Client("tom").RoomByKey(ctx, "order"))
		assert.Equal(t, []any{"with tom", moved.AvatarURI, true}, []any{r.Topic, r.AvatarURI, r.AvatarFromHost})
		r = must.Get(host.EnsureRoom(ctx, admin.Room{Key: "order", ClearTopic: true, ClearAvatarURI: true}))
		assert.Equal(t, []any{"", "", false, uint64(2)}, []any{r.Topic, r.AvatarURI, r.AvatarFromHost, r.Members})
	})
}

// TestHostRoom_Assignments: of concurrent calls, one wins entirely. A backend's
// request that arrives late, on any node, does not undo a newer call.
func TestHostRoom_Assignments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withBackend(nil)...)
		ctx := t.Context()
		buyer := c.Client("buyer")
		sellerOf := func(key string) string {
			t.Helper()
			r := must.Get(buyer.RoomByKey(client.WithConsistency(ctx, client.Linearizable), key))
			assert.Equal(t, "with "+strings.Join(r.OtherMembers, " and "), r.Topic)
			return r.OtherMembers[0]
		}

		sellers := []string{"sam", "tom", "uma"}
		for i := range 5 {
			key := fmt.Sprint("ticket:", i)
			var wg sync.WaitGroup
			for j, n := range c.Nodes {
				wg.Go(func() { must.Get(n.Admin().EnsureRoom(ctx, assignedTo(key, sellers[j]))) })
			}
			wg.Wait()
			assert.True(t, slices.Contains(sellers, sellerOf(key)))
		}

		newRequest := func(seller string) string {
			return fmt.Sprintf(`{"operationId": %q, "key": "order", "topic": "with %s", "members": ["buyer", %[2]q], "removeOthers": true}`,
				ulid.MustNewDefault(time.Now()), seller)
		}
		first := newRequest("sam")
		unchanged := newRequest("sam")
		delayed := newRequest("uma")
		assert.Contains(t, callHostService(c.Nodes[0], "EnsureRoom", first), "with sam")
		assert.Contains(t, callHostService(c.Nodes[1], "EnsureRoom", unchanged), "with sam")

		time.Sleep(2 * time.Second)
		must.Get(newBackend(t, c, hostKey, c.Nodes...).EnsureRoom(ctx, assignedTo("order", "tom")))
		for _, n := range c.Nodes {
			assert.Contains(t, callHostService(n, "EnsureRoom", first), "with tom")
			assert.Contains(t, callHostService(n, "EnsureRoom", unchanged), "with tom")
			assert.Contains(t, callHostService(n, "EnsureRoom", delayed), "would undo a newer call")
		}
		assert.Equal(t, "tom", sellerOf("order"))
	})
}

// TestHostData: a backend sets the data of users and rooms, in Go and over HTTP.
// No user changes it.
func TestHostData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withBackend(nil)...)
		ctx := t.Context()
		host := newBackend(t, c, hostKey, c.Nodes...)
		must.Do(host.EnsureUser(ctx, admin.User{ID: "ann", Data: "new"}))
		ann := c.Client("ann")
		expect := func(data string) {
			t.Helper()
			assert.Equal(t, data, must.Get(ann.OwnAccount(ctx)).Data)
		}
		expect("new")

		for _, data := range []string{"verified", ""} {
			assert.IsError(t, errorOf(ann.UpdateAccount(ctx, client.AccountUpdate{Data: &data})), client.ErrNotAllowed)
		}
		must.Get(ann.UpdateAccount(ctx, client.AccountUpdate{Data: new("new"), HidePresence: new(true)}))
		must.Do(host.EnsureUser(ctx, admin.User{ID: "ann", DisplayName: "Ann"}))
		assert.IsError(t, host.EnsureUser(ctx, admin.User{ID: "ann", Data: strings.Repeat("d", 4097)}), client.ErrInvalid)
		expect("new")

		callHostService(c.Nodes[0], "EnsureUser", `{"user": "ann", "data": "verified"}`)
		expect("verified")
		must.Do(host.EnsureUser(ctx, admin.User{ID: "ann", ClearData: true}))
		expect("")

		own := must.Get(c.Nodes[0].Client(ctx, "ann"))
		defer func() { _ = own.Close() }()
		must.Get(own.UpdateAccount(ctx, client.AccountUpdate{Data: new("own")}))
		expect("own")

		callHostService(c.Nodes[0], "EnsureRoom", `{"key": "order", "members": ["ann"], "data": "open"}`)
		room := must.Get(ann.RoomByKey(ctx, "order"))
		assert.Equal(t, "open", room.Data)
		must.Get(host.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: room.ID, User: "ann", Role: chatpb.MemberRole_MEMBER_ROLE_MODERATOR}))
		must.Get(ann.UpdateRoom(ctx, room.ID, client.RoomUpdate{Topic: new("mine")}))
		assert.IsError(t, errorOf(ann.UpdateRoom(ctx, room.ID, client.RoomUpdate{Data: new("paid")})), client.ErrNotAllowed)
		assert.Equal(t, "paid", must.Get(own.UpdateRoom(ctx, room.ID, client.RoomUpdate{Data: new("paid")})).Data)
	})
}
