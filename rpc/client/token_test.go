package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// A service passes the token of its caller on to other services.
func TestToken_InContext(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+n.Client("eve").Token())

		account, err := n.ann.OwnAccount(ctx)
		assert.NoError(t, err)
		assert.Equal(t, "ann", account.Name)
		assert.IsError(t, errorOf(n.Dial().OwnAccount(ctx)), client.ErrUnauthenticated)
		assert.NoError(t, errorOf(n.backend(t).EnsureRoom(ctx, admin.Room{Key: "order:1"})))
	})
}

// No work that ann has begun continues with the token of the next user.
func TestToken_LoginDuringCall(t *testing.T) {
	for name, logsOut := range map[string]bool{"login": false, "logout and login": true} {
		t.Run(name, func(t *testing.T) {
			runWithNode(t, func(t *testing.T, n *realNode) {
				ctx := t.Context()
				to := client.ToRoom(n.room)
				want := "Bearer " + n.ann.Token()
				n.setFault(func(ctx context.Context, method string, handle func() error) error {
					if strings.Contains(method, "/Log") || strings.HasSuffix(method, "/GetStatus") {
						return handle()
					}
					if got := metadata.ValueFromIncomingContext(ctx, "authorization"); len(got) != 1 || got[0] != want {
						t.Errorf("%s has the token of another user", method)
					}
					return errLost
				})

				var calls sync.WaitGroup
				calls.Go(func() { _, _ = n.ann.Send(ctx, to, hello) })
				calls.Go(func() { _, _ = n.ann.Upload(ctx, strings.NewReader("a"), client.UploadOptions{}) })
				calls.Go(func() { _, _ = n.ann.Download(ctx, "chat-file:a") })
				calls.Go(func() { _, _ = admin.New(n.ann).DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: n.room}) })
				rooms := n.ann.Rooms(ctx)
				writer := n.ann.Stream(ctx, to, hello)
				time.Sleep(time.Second)

				if logsOut {
					must.Do(n.ann.Logout(ctx))
				}
				must.Get(n.ann.Login(ctx, "bob", password))

				for _, err := range rooms {
					assert.Equal(t, logsOut, errors.Is(err, client.ErrUnauthenticated))
				}
				assert.Error(t, writer.Close())
				calls.Wait()
			})
		})
	}
}

// The request or the response of a logout is slower than the next login.
func TestToken_LateLogoutKeepsNextLogin(t *testing.T) {
	for name, tt := range map[string]struct {
		user              string
		request, response time.Duration
	}{
		"other user":               {"bob", time.Second, 0},
		"same user, late request":  {"ann", time.Second, 0},
		"same user, late response": {"ann", 0, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNode(t, func(t *testing.T, n *realNode) {
				ctx := t.Context()
				n.setFault(func(_ context.Context, method string, handle func() error) error {
					if strings.HasSuffix(method, "/Logout") {
						time.Sleep(tt.request)
						defer time.Sleep(tt.response)
					}
					return handle()
				})
				result := make(chan error)
				go func() { result <- n.ann.Logout(ctx) }()
				synctest.Wait()

				must.Get(n.ann.Login(ctx, tt.user, password))
				assert.NoError(t, <-result)
				assert.NoError(t, errorOf(n.ann.OwnAccount(ctx)))
			})
		})
	}
}

// A client has ann's token from an option, and the first response to its login is
// lost. Its subscription continues as ann, whoever has logged in.
func TestToken_FromOptionAndLoginRetried(t *testing.T) {
	for _, user := range []string{"ann", "bob"} {
		t.Run(user, func(t *testing.T) {
			runWithNode(t, func(t *testing.T, n *realNode) {
				ctx := t.Context()
				c := must.Get(client.Dial(ctx, n.ann.Endpoints(),
					client.WithToken(n.ann.Token()), client.WithDialer(n.Dialer("client"))))
				defer func() { must.Do(c.Close()) }()
				events := must.Get(c.Subscribe(ctx, client.SubscribeOptions{}))

				var wasLost atomic.Bool
				n.setFault(func(_ context.Context, method string, handle func() error) error {
					err := handle()
					if strings.HasSuffix(method, "/Login") && !wasLost.Swap(true) {
						return errLost
					}
					return err
				})
				must.Get(c.Login(ctx, user, password))

				sender := n.Dial()
				must.Get(sender.Login(ctx, "ann", password))
				must.Get(sender.Send(ctx, client.ToRoom(n.room), hello))
				event, err := events.Next(ctx)
				assert.NoError(t, err)
				assert.Equal(t, client.MessageSent, event.Kind)
			})
		})
	}
}
