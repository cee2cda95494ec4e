package e2e

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// helpDesk is an application whose guest "vera" is in a room with "sam".
type helpDesk struct {
	*chattest.Cluster
	host  *admin.Client
	guest *client.Client
	room  client.Room
}

// newHelpDesk starts a helpDesk. A client with the name "cookie:ID" is the guest
// with that ID.
func newHelpDesk(t *testing.T, configure func(*chat.Options)) helpDesk {
	c := newIdentityCluster(t, func(o *chat.Options) {
		authenticate := o.Authenticator
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			user, err := authenticate(ctx)
			user.ID, user.Guest = strings.CutPrefix(user.ID, "cookie:")
			return user, err
		}
		configure(o)
	})

	d := helpDesk{Cluster: c, host: c.Nodes[0].Admin(), guest: c.Client("cookie:vera")}
	must.Get(d.guest.OwnAccount(t.Context()))
	d.room = must.Get(d.host.EnsureRoom(t.Context(), admin.Room{Key: "help", Members: []string{"vera", "sam"}}))
	return d
}

// TestGuest_OwnAccount: like a customer, a guest can neither choose a name nor
// delete the account, which would end a ban.
func TestGuest_OwnAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d := newHelpDesk(t, func(*chat.Options) {})

		assert.IsError(t, errorOf(d.guest.UpdateAccount(ctx, client.AccountUpdate{DisplayName: new("Sam")})), client.ErrNotAllowed)
		assert.IsError(t, d.guest.EraseAccount(ctx, ""), client.ErrHostAccounts)
		assert.IsError(t, d.guest.DeleteAccount(ctx, ""), client.ErrHostAccounts)
	})
}

// withDirectory gives a helpDesk a public directory. Only LookupUser knows the
// guest "absent" and the employee "newcomer".
func withDirectory(o *chat.Options) {
	users := map[string]chat.Identity{"sam": {ID: "sam"}, "newcomer": {ID: "newcomer"}, "absent": {ID: "absent", Guest: true}}
	o.PublicDirectory = true
	o.LookupUser = func(_ context.Context, id string) (chat.Identity, error) { return users[id], nil }
}

// checkLikeMissingUsers expects that no method lets "joe" tell some users from
// one who does not exist.
func (d helpDesk) checkLikeMissingUsers(t *testing.T, users ...string) {
	joe := d.Client("joe")
	own := must.Get(joe.CreatePrivateRoom(t.Context(), "own"))
	must.Get(joe.Send(t.Context(), client.ToRoom(own.ID), client.Draft{Text: "hello"}))

	conn := dialRaw(t, d.Cluster, d.Nodes[0]).cc
	for _, method := range userMethods() {
		for _, probe := range expandTargets(reachProbes[method.Name()]) {
			if !strings.Contains(probe, "$USER") {
				continue
			}

			probe = strings.ReplaceAll(probe, "$OWN", own.ID)
			want := probeGoal{user: "nobody", room: d.room.ID}.call(t, conn, method, probe)
			for _, user := range users {
				if got := (probeGoal{user: user, room: d.room.ID}).call(t, conn, method, probe); got != want {
					t.Errorf("%s {%s} with %s: got %s, want %s", method.Name(), probe, user, got, want)
				}
			}
		}
	}
}

// TestGuest_Hidden: with a public directory, each method treats a guest whom the
// caller has not met like a missing user. That includes a guest without an
// account, whom only LookupUser knows.
func TestGuest_Hidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d := newHelpDesk(t, withDirectory)
		d.checkLikeMissingUsers(t, "vera", "absent")

		var listed []string
		for a, err := range d.Client("joe").SearchAccounts(ctx, "") {
			assert.NoError(t, err)
			listed = append(listed, a.Name)
		}
		assert.Equal(t, []string{"joe", "sam"}, listed)
	})
}

// TestGuest_HiddenByAuthorizer: an Authorizer that keeps a caller from other
// users also keeps the caller from learning which of them exist, or are guests.
func TestGuest_HiddenByAuthorizer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHelpDesk(t, func(o *chat.Options) {
			withDirectory(o)
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if a.Target != "" && a.Target != a.User {
					return chat.Reject("not in your team")
				}
				return nil
			}
		})
		d.checkLikeMissingUsers(t, "vera", "absent", "sam", "newcomer")
	})
}

// TestGuest_NoNewRooms: an employee who has met a guest sees the profile, but
// only the application gives the guest another room.
func TestGuest_NoNewRooms(t *testing.T) {
	for name, configure := range map[string]func(*chat.Options){
		"UsersStartConversations": func(o *chat.Options) { o.UsersStartConversations = true },
		"PublicDirectory":         func(o *chat.Options) { o.PublicDirectory = true },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				d := newHelpDesk(t, configure)
				sam := d.Client("sam")
				own := must.Get(sam.CreatePrivateRoom(ctx, "own"))
				hello := client.Draft{Text: "hello"}

				assert.Equal(t, 1, len(must.Get(sam.Accounts(ctx, "vera"))))
				assert.IsError(t, errorOf(sam.OpenDirect(ctx, "vera")), client.ErrNotAllowed)
				assert.IsError(t, errorOf(sam.Send(ctx, client.ToUser("vera"), hello)), client.ErrNotAllowed)
				assert.IsError(t, sam.Invite(ctx, own.ID, "vera"), client.ErrNotAllowed)

				application := must.Get(d.Nodes[0].Client(ctx, "sam"))
				defer application.Close()
				assert.NoError(t, errorOf(application.OpenDirect(ctx, "vera")))
				assert.NoError(t, errorOf(sam.Send(ctx, client.ToUser("vera"), hello)))
				assert.NoError(t, sam.Block(ctx, "vera"))
			})
		})
	}
}

// TestGuest_BanAfterSignUp: a guest learns the reason of a ban, but the cookie of
// a guest who has signed up no longer stands for that user.
func TestGuest_BanAfterSignUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d := newHelpDesk(t, func(*chat.Options) {})
		must.Get(d.Client("vera").OwnAccount(ctx))
		must.Get(d.Client("cookie:walt").OwnAccount(ctx))
		must.Get(d.host.EnsureRoom(ctx, admin.Room{Key: "help", Members: []string{"absent"}}))

		for guest, want := range map[string]string{"vera": "", "walt": "fraud", "absent": "fraud"} {
			must.Get(d.host.Ban(ctx, admin.Everywhere, guest, time.Hour, "fraud"))
			_, err := d.Client("cookie:" + guest).OwnAccount(ctx)
			ban, _ := client.RestrictionOf(err)
			assert.Error(t, err)
			assert.Equal(t, want, ban.Reason, "%s gets %v", guest, err)
		}
	})
}

// TestGuest_Promotion: after UpdateAccount with PERSON, the old cookie has no
// access, and the user finds the room after the lifetime of a guest.
func TestGuest_Promotion(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d := newHelpDesk(t, func(*chat.Options) {})
		promote := func(user string) {
			request := &adminpb.UpdateAccountRequest{User: user, Kind: chatpb.AccountKind_ACCOUNT_KIND_PERSON}
			assert.NoError(t, errorOf(d.host.UpdateAccount(ctx, request)))
		}
		sam := d.Client("sam")
		events := must.Get(d.guest.Subscribe(ctx, client.SubscribeOptions{}))

		promote("vera")
		must.Get(sam.Send(ctx, client.ToRoom(d.room.ID), client.Draft{Text: "secret"}))
		assert.IsError(t, errorOf(events.Next(ctx)), client.ErrUnauthenticated)
		assert.IsError(t, errorOf(d.guest.OwnAccount(ctx)), client.ErrUnauthenticated)

		// This visitor signs up before the first call.
		must.Do(d.host.EnsureUser(ctx, admin.User{ID: "victor"}))
		promote("victor")
		victor := d.Client("cookie:victor")
		assert.IsError(t, errorOf(victor.OwnAccount(ctx)), client.ErrUnauthenticated)

		absent := d.Client("cookie:absent")
		must.Get(absent.OwnAccount(ctx))
		for _, c := range []*client.Client{d.guest, sam, victor, absent} {
			must.Do(c.Close())
		}
		n := d.Nodes[0]
		n.Stop() // a running node would make the days slow
		time.Sleep(state.GuestLifetime + 48*time.Hour)
		n.Restart()
		must.Do(n.Ready(ctx))
		time.Sleep(time.Hour + 90*time.Second) // until the node trusts its clock

		assert.Zero(t, must.Get(n.Admin().ListAccounts(ctx, &adminpb.ListAccountsRequest{Pattern: "absent"})).Accounts)
		assert.NoError(t, errorOf(d.Client("vera").Send(ctx, client.ToRoom(d.room.ID), client.Draft{Text: "back"})))
	})
}
