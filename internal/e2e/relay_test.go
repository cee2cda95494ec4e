package e2e

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// newRelay returns the client of a program that relays the calls of ann.
func newRelay(t *testing.T, c *chattest.Cluster) *client.Client {
	t.Helper()
	relay := must.Get(c.Nodes[0].Client(t.Context(), "ann"))
	t.Cleanup(func() { assert.NoError(t, relay.Close()) })
	return relay
}

// TestRelay_BeforeCommit: with WithUserLimits, the sends and edits of
// Node.Client pass BeforeCommit. Its other calls and those of Node.Admin do not.
func TestRelay_BeforeCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.BeforeCommit = func(_ context.Context, a chat.Action, d *client.Draft) error {
				if d.Text == "spam" {
					return chat.Reject("no spam")
				}
				d.Text = strings.ReplaceAll(d.Text, "damn", "**** of "+a.User)
				return nil
			}
		}))
		ctx := t.Context()
		relayed := client.WithUserLimits(ctx)
		relay := newRelay(t, c)
		guild := roomWith(t, c, "guild", "ann")

		must.Get(relay.Send(relayed, guild, client.Draft{Text: "damn"}))
		edited := must.Get(relay.Send(relayed, guild, client.Draft{Text: "hi"}))
		must.Get(relay.Edit(relayed, edited.RoomID, edited.Seq, client.Draft{Text: "damn, an edit"}))
		expectError(t, errorOf(relay.Send(relayed, guild, client.Draft{Text: "spam"})), client.ErrNotAllowed)
		must.Get(relay.Send(ctx, guild, client.Draft{Text: "damn, the application"}))
		must.Get(c.Nodes[0].Admin().Post(relayed, guild, client.Draft{Text: "damn, a post"}))

		var texts []string
		for _, m := range collect(t, relay.History(ctx, guild, client.Query{})) {
			texts = append(texts, m.Text)
		}
		slices.Reverse(texts)
		assert.Equal(t, []string{"**** of ann", "**** of ann, an edit", "damn, the application", "damn, a post"}, texts)
	})
}

// TestRelay_Authorizer: with WithUserLimits, Node.Client gets nothing of a room
// that the Authorizer denies, whereas without it, the same client gets all.
func TestRelay_Authorizer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isDown atomic.Bool
		c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				switch {
				case isDown.Load():
					return hookFailures[0]
				case a.RoomKey == "secret":
					return chat.Reject("not for " + a.User)
				default:
					return nil
				}
			}
		}))
		ctx := t.Context()
		relayed := client.WithUserLimits(ctx)
		relay := newRelay(t, c)
		host := c.Nodes[0].Admin()
		secretID := must.Get(host.EnsureRoom(ctx, admin.Room{Key: "secret", Members: []string{"ann"}})).ID
		secret := client.ToRoom(secretID)
		open := roomWith(t, c, "open", "ann")
		filtered := must.Get(relay.Subscribe(relayed, client.SubscribeOptions{}))
		unfiltered := must.Get(relay.Subscribe(ctx, client.SubscribeOptions{}))

		file := must.Get(relay.Upload(ctx, strings.NewReader("plans"), client.UploadOptions{}))
		must.Get(relay.Send(ctx, secret, client.Draft{Text: "hidden", Attachments: []client.Attachment{file}}))
		must.Get(host.Post(ctx, open, client.Draft{Text: "one"}))

		for name, call := range map[string]func(context.Context) error{
			"Send": func(ctx context.Context) error {
				return errorOf(relay.Send(ctx, secret, client.Draft{Text: "hidden too"}))
			},
			"History": func(ctx context.Context) error { return firstError(relay.History(ctx, secret, client.Query{})) },
			"Upload": func(ctx context.Context) error {
				return errorOf(relay.Upload(ctx, strings.NewReader("x"), client.UploadOptions{RoomID: secretID}))
			},
			"Download": func(ctx context.Context) error {
				r, err := relay.Download(ctx, file.URI)
				if err != nil {
					return err
				}
				defer r.Close()
				return errorOf(io.ReadAll(r))
			},
		} {
			assert.IsError(t, call(relayed), client.ErrNotAllowed, "%s", name)
			assert.NoError(t, call(ctx), "%s", name)
		}
		assert.Equal(t, 1, len(collect(t, relay.Rooms(relayed))))
		assert.Equal(t, 2, len(collect(t, relay.Rooms(ctx))))

		// The subscription keeps its limits when it resumes after a failure.
		time.Sleep(2 * time.Minute)
		isDown.Store(true)
		must.Get(host.Post(ctx, secret, client.Draft{Text: "still hidden"}))
		must.Get(host.Post(ctx, open, client.Draft{Text: "two"}))
		time.Sleep(3 * time.Second)
		isDown.Store(false)
		time.Sleep(time.Minute)

		expectTexts(t, takeEvents(t, filtered), "one", "two")
		expectTexts(t, takeEvents(t, unfiltered), "hidden", "one", "hidden too", "still hidden", "two")
	})
}

// TestRelay_Audience: a relayed subscription does not learn who joins a room that
// hides its audience. Metadata that a service has passed on relays no call.
func TestRelay_Audience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator = func(context.Context) (chat.Identity, error) {
				return chat.Identity{}, chat.Reject("only relayed users")
			}
		}))
		ctx := t.Context()
		relay := newRelay(t, c)
		news := admin.Room{Key: "news", Members: []string{"ann"}, Rules: &client.Rules{Send: client.RoleModerator}}
		must.Get(c.Nodes[0].Admin().EnsureRoom(ctx, news))

		forwarded := metadata.AppendToOutgoingContext(ctx, "chat-user-limits", "true")
		relayed := must.Get(relay.Subscribe(client.WithUserLimits(ctx), client.SubscribeOptions{}))
		own := must.Get(relay.Subscribe(forwarded, client.SubscribeOptions{}))
		news.Members = []string{"bob"}
		must.Get(c.Nodes[0].Admin().EnsureRoom(ctx, news))

		namesBob := func(e client.Event) bool { return e.Member.Name == "bob" }
		assert.False(t, slices.ContainsFunc(takeEvents(t, relayed), namesBob))
		assert.True(t, slices.ContainsFunc(takeEvents(t, own), namesBob))
	})
}

// TestRelay_NoPrivileges: a relayed call cannot do what only the application
// may do, and its signals and other changes count towards the rate limits.
func TestRelay_NoPrivileges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.Limits.MessagesPerSecond = 2 }))
		ctx := t.Context()
		relayed := client.WithUserLimits(ctx)
		relay := newRelay(t, c)
		guild := roomWith(t, c, "guild", "ann")

		preview := client.Attachment{URI: "https://bank.example", MediaType: client.LinkPreviewType}
		sent := must.Get(relay.Send(relayed, guild, client.Draft{Text: "hi", Attachments: []client.Attachment{preview}}))
		assert.Zero(t, collect(t, relay.History(ctx, guild, client.Query{}))[0].Attachments)

		for name, call := range map[string]func(context.Context) error{
			"any text as a reaction": func(ctx context.Context) error { return errorOf(relay.React(ctx, sent.RoomID, sent.Seq, "damn")) },
			"the account's data": func(ctx context.Context) error {
				update := &chatpb.UpdateAccountRequest{Data: new(`{"verified":true}`)}
				return relay.Invoke(ctx, chatpb.AccountService_UpdateAccount_FullMethodName, update, &chatpb.UpdateAccountResponse{})
			},
		} {
			assert.Error(t, call(relayed), "%s", name)
			assert.NoError(t, call(ctx), "%s", name)
		}

		deleted := must.Get(relay.Send(ctx, guild, client.Draft{Text: "oops"}))
		for name, call := range map[string]func() error{
			"signals":   func() error { return relay.SendSignal(relayed, guild, "typing", nil) },
			"deletions": func() error { return relay.Delete(relayed, sent.RoomID, deleted.Seq) },
		} {
			for i := 0; !errors.Is(call(), client.ErrRateLimited); i++ {
				assert.True(t, i < 5000, "%s have no rate limit", name)
			}
		}

		must.Get(c.Nodes[0].Admin().EnsureRoom(ctx, admin.Room{Key: "guild", Members: []string{"bob"}, RemoveOthers: true}))
		assert.Error(t, relay.Delete(relayed, sent.RoomID, sent.Seq))
		assert.NoError(t, relay.Delete(ctx, sent.RoomID, sent.Seq))
	})
}
