package e2e

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestSession_Replaced changes the password and logs in again, while the same
// client sends, reads and subscribes. It expects that a copy of the old token
// is worthless, and that the client itself misses nothing.
func TestSession_Replaced(t *testing.T) {
	const newPassword = "another horse"
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		ctx := t.Context()
		alice := c.Client("alice")
		room := client.ToRoom(must.Get(alice.CreateRoom(ctx, "lobby")).ID)
		events := connect(t, alice)
		expectError(t, alice.ChangePassword(ctx, chattest.Password, "Password123"), client.ErrInvalid)

		for _, replace := range []func() error{
			func() error { return alice.ChangePassword(ctx, chattest.Password, newPassword) },
			func() error { return errorOf(alice.Login(ctx, "alice", newPassword)) },
		} {
			thief := must.Get(client.Dial(ctx, []string{c.Leader().Addr},
				client.WithDialer(c.Dialer("thief")), client.WithToken(alice.Token())))
			stolen := connect(t, thief)

			var want []string
			var calls sync.WaitGroup
			calls.Go(func() {
				for i := range 10 {
					want = append(want, fmt.Sprint(i))
					must.Get(alice.Send(ctx, room, client.Draft{Text: want[i]}))
				}
			})
			calls.Go(func() {
				for range 20 {
					must.Get(alice.OwnAccount(ctx))
				}
			})
			must.Do(replace())
			calls.Wait()

			expectTexts(t, takeEvents(t, events), want...)
			if sessions := must.Get(alice.Sessions(ctx)); len(sessions) != 1 {
				t.Errorf("got %+v, want one session", sessions)
			}

			expectError(t, errorOf(thief.OwnAccount(ctx)), client.ErrUnauthenticated)
			var err error
			for err == nil {
				_, err = stolen.Next(within(t, time.Second))
			}
			expectError(t, err, client.ErrUnauthenticated)
			must.Do(thief.Close())
		}
	})
}

// TestSession_RetriedLogin: the response to a second login is lost, so its retry
// finds no session to replace. The subscription continues all the same.
func TestSession_RetriedLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		ctx := t.Context()
		node := c.Leader()
		c.Client("alice")
		alice := must.Get(client.Dial(ctx, []string{node.Addr}, client.WithDialer(c.Dialer("phone.sim:8443"))))
		defer func() { _ = alice.Close() }()
		must.Get(alice.Login(ctx, "alice", chattest.Password))
		events := connect(t, alice)

		c.CutOneWay(node.Name, "phone")
		time.AfterFunc(time.Second, func() {
			c.Reset(node.Name, "phone")
			c.Heal()
		})
		must.Get(alice.Login(ctx, "alice", chattest.Password))

		must.Get(alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: "after the login"}))
		expectTexts(t, takeEvents(t, events), "after the login")
	})
}
