package e2e

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestDisabled_HidesProfile expects that no call shows or finds the profile of
// a disabled account, except its export, and that the profile returns with the
// account.
func TestDisabled_HidesProfile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.PublicDirectory = true }))
		ctx := t.Context()
		host := c.Leader().Admin()
		alice := c.Client("alice")
		eve := must.Get(c.Leader().Client(ctx, "eve"))
		defer eve.Close()
		room := must.Get(alice.CreateRoom(ctx, "lobby")).ID
		must.Get(eve.JoinRoom(ctx, "lobby"))

		const pixel = "GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff" +
			",\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;"
		avatar := must.Get(eve.Upload(ctx, strings.NewReader(pixel), client.UploadOptions{})).URI
		must.Get(eve.UpdateAccount(ctx, client.AccountUpdate{DisplayName: new("Rude"), AvatarURI: &avatar, Data: new("x")}))

		for _, disabled := range []bool{true, false} {
			managed := must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "eve", Disabled: &disabled}))
			a := must.Get(alice.Accounts(ctx, "eve"))[0]
			file, err := alice.Download(ctx, avatar)
			if err == nil {
				file.Close()
			}

			for what, isShown := range map[string]bool{
				"display name":    a.DisplayName != "",
				"avatar":          a.AvatarURI != "",
				"data":            a.Data != "",
				"file":            err == nil,
				"operator's view": strings.Contains(managed.String(), "Rude"),
				"account search":  len(collect(t, alice.SearchAccounts(ctx, "rude"))) > 0,
				"member search":   len(collect(t, alice.SearchMembers(ctx, room, "rude"))) > 0,
			} {
				if isShown == disabled {
					t.Errorf("disabled is %v, and the %s is shown: %v", disabled, what, isShown)
				}
			}

			var export strings.Builder
			must.Do(eve.Export(ctx, &export))
			if !strings.Contains(export.String(), "Rude") {
				t.Errorf("the export lacks the profile: %s", &export)
			}
			must.Get(eve.Download(ctx, avatar)).Close()
		}
	})
}

// TestDisabled_KeepsSuppliedName: the messages of an employee who has left keep
// the name, which only the application can replace. No search finds the account.
func TestDisabled_KeepsSuppliedName(t *testing.T) {
	for _, hasDirectory := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCompanies(t, func(o *chat.Options) { o.PublicDirectory = hasDirectory })
			ctx := t.Context()
			host := c.Leader().Admin()
			must.Get(host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "u2", Disabled: new(true)}))
			assert.Equal(t, "Bob Roy", must.Get(c.joe.Accounts(ctx, "u2"))[0].DisplayName)

			for _, pattern := range []string{"Roy", "u2"} {
				assert.Zero(t, collect(t, c.joe.SearchAccounts(ctx, pattern)))
				assert.Zero(t, collect(t, c.joe.SearchMembers(ctx, c.acme.ID, pattern)))
			}

			must.Do(host.EnsureUser(ctx, admin.User{ID: "u2", DisplayName: "Former user"}))
			assert.Equal(t, "Former user", must.Get(c.joe.Accounts(ctx, "u2"))[0].DisplayName)
		})
	}
}

// TestDisabled_IsOffline: the end of a stream usually leaves its user online for
// a while, because the client may resume. A disabled user cannot.
func TestDisabled_IsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanies(t, func(*chat.Options) {})
		must.Get(c.Client("u2").Subscribe(t.Context(), client.SubscribeOptions{}))
		seen := recordPresence(t, c.joe, "u2")
		time.Sleep(time.Second)

		must.Get(c.Leader().Admin().UpdateAccount(t.Context(), &adminpb.UpdateAccountRequest{User: "u2", Disabled: new(true)}))
		time.Sleep(time.Second)
		seen.expect([]string{"u2"}, client.Online, client.Offline)
	})
}
