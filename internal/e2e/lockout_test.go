package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// withHostUsers runs a test in fake time, on a node whose application
// authenticates the users.
func withHostUsers(t *testing.T, test func(t *testing.T, c *chattest.Cluster, host *admin.Client)) {
	synctest.Test(t, func(t *testing.T) {
		c := newIdentityCluster(t, func(*chat.Options) {})
		test(t, c, c.Nodes[0].Admin())
	})
}

// TestLockout_BeforeFirstCall deletes or disables a user who has no account yet.
// Calls of the application that have missed this do not let the user in.
func TestLockout_BeforeFirstCall(t *testing.T) {
	withHostUsers(t, func(t *testing.T, c *chattest.Cluster, host *admin.Client) {
		ctx := t.Context()
		open := func(user string) error {
			connection := must.Get(client.New([]string{c.Nodes[0].Addr}, withHostToken(user), client.WithDialer(c.Dialer(user))))
			defer connection.Close()
			return errorOf(connection.OwnAccount(ctx))
		}

		disable := func(user string) error {
			return errorOf(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: user, Disabled: new(true)}))
		}
		for range 2 {
			_, err := host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "deleted", Erase: true})
			assert.IsError(t, err, client.ErrNoSuchUser)
			assert.NoError(t, disable("disabled"))
		}
		assert.IsError(t, disable("deleted"), client.ErrNoSuchUser)

		assert.IsError(t, host.EnsureUser(ctx, admin.User{ID: "deleted", DisplayName: "Eve"}), client.ErrNoSuchUser)
		assert.NoError(t, host.EnsureUser(ctx, admin.User{ID: "disabled", DisplayName: "Eve"}))
		must.Get(host.EnsureRoom(ctx, admin.Room{Key: "team", Members: []string{"deleted", "disabled"}}))
		assert.IsError(t, open("deleted"), client.ErrUnauthenticated)
		assert.IsError(t, open("disabled"), client.ErrAccountDisabled)

		must.Get(host.ReleaseName(ctx, &adminpb.ReleaseNameRequest{Name: "deleted"}))
		must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "disabled", Disabled: new(false)}))
		assert.NoError(t, errors.Join(open("deleted"), open("disabled")))
	})
}

// TestLockout_EraseAfterDeletion erases a user who was deleted before.
func TestLockout_EraseAfterDeletion(t *testing.T) {
	withHostUsers(t, func(t *testing.T, c *chattest.Cluster, host *admin.Client) {
		ctx := t.Context()
		must.Get(host.EnsureRoom(ctx, admin.Room{Key: "order", Members: []string{"ann", "sam"}}))
		must.Get(c.Client("ann").Send(ctx, client.ToKey("order"), client.Draft{Text: "my address"}))
		must.Get(host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann"}))
		time.Sleep(2 * time.Minute)

		_, err := host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true})
		assert.NoError(t, err)
		time.Sleep(5 * time.Minute)
		assert.Zero(t, collect(t, host.History(ctx, client.ToKey("order"), client.Query{}))[0].Text)
	})
}

// TestEnsureUser_Avatar: an empty field keeps the avatar, unless it is cleared.
func TestEnsureUser_Avatar(t *testing.T) {
	withHostUsers(t, func(t *testing.T, c *chattest.Cluster, host *admin.Client) {
		const picture = "https://shop.example/ann.png"
		ensure := func(u admin.User) (avatar string) {
			u.ID = "ann"
			must.Do(host.EnsureUser(t.Context(), u))
			return must.Get(c.Client("ann").OwnAccount(t.Context())).AvatarURI
		}

		assert.Equal(t, picture, ensure(admin.User{AvatarURI: picture}))
		assert.Equal(t, picture, ensure(admin.User{DisplayName: "Ann Lee"}))
		assert.Equal(t, "", ensure(admin.User{ClearAvatarURI: true}))
	})
}

// TestReach_Announcements: the few customers in a room of announcements do not
// learn of each other, not even from read markers.
func TestReach_Announcements(t *testing.T) {
	withHostUsers(t, func(t *testing.T, c *chattest.Cluster, host *admin.Client) {
		ctx := t.Context()
		rules := &client.Rules{Send: client.RoleModerator}
		room := must.Get(host.EnsureRoom(ctx, admin.Room{Key: "news", Rules: rules, Members: []string{"ann", "ben"}}))
		must.Get(host.Post(ctx, client.ToRoom(room.ID), client.Draft{Text: "sale"}))
		ann := c.Client("ann")
		events := must.Get(ann.Subscribe(ctx, client.SubscribeOptions{RoomSignals: true}))
		must.Do(c.Client("ben").MarkRead(ctx, room.ID, 1))
		must.Get(host.EnsureRoom(ctx, admin.Room{Key: "news", Members: []string{"cat"}}))

		assert.Zero(t, collect(t, ann.Members(ctx, room.ID)))
		assert.Zero(t, must.Get(ann.Accounts(ctx, "ben")))
		seen := collect(t, ann.Rooms(ctx))[0]
		assert.True(t, seen.HidesAudience)
		assert.Zero(t, seen.OtherMembers)

		application := must.Get(c.Nodes[0].Client(ctx, "ann"))
		defer application.Close()
		assert.Equal(t, []string{"ben", "cat"}, collect(t, application.Rooms(ctx))[0].OtherMembers)

		wait, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		assert.Equal(t, client.MemberChanged, must.Get(events.Next(wait)).Kind)
		_, err := events.Next(wait)
		assert.IsError(t, err, context.DeadlineExceeded)
	})
}

// TestMove_KeepsProtections moves a tenant to a cluster with other rooms. An open
// invitation arrives, a hidden audience stays hidden, and old IDs name no room.
func TestMove_KeepsProtections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		a := newIdentityCluster(t, func(o *chat.Options) { o.UsersStartConversations = true })
		b := newIdentityCluster(t, func(*chat.Options) {})
		source, target := a.Nodes[0].Admin(), b.Nodes[0].Admin()
		users := []string{"ann", "ben"}
		setDisabled := func(host *admin.Client, isDisabled bool) {
			for _, user := range users {
				must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: user, Disabled: &isDisabled}))
			}
		}

		for i := range 20 {
			must.Get(target.EnsureRoom(ctx, admin.Room{Key: fmt.Sprint("globex:", i)}))
		}
		news := must.Get(source.EnsureRoom(ctx, admin.Room{Key: "news", Members: users, Rules: &client.Rules{Send: client.RoleModerator}}))
		must.Get(source.EnsureRoom(ctx, admin.Room{Key: "news", Rules: &client.Rules{}}))
		must.Get(a.Client("ann").CreatePrivateRoom(ctx, "plans", "ben"))

		setDisabled(source, true)
		file := filepath.Join(t.TempDir(), "acme.jsonl")
		must.Get(exporter.Export(ctx, source, file, exporter.Options{}))
		must.Get(importer.Import(ctx, target, file, importer.Options{}))
		setDisabled(target, false)

		_, err := target.Post(ctx, client.ToRoom(news.ID), client.Draft{Text: "for acme"})
		assert.IsError(t, err, client.ErrNoSuchRoom)

		ben := b.Client("ben")
		rooms := collect(t, ben.Rooms(ctx))
		assert.Equal(t, "ann", rooms[0].Inviter)
		must.Get(ben.AcceptInvitation(ctx, rooms[0].ID))
		assert.Zero(t, collect(t, ben.Members(ctx, rooms[1].ID)))
	})
}
