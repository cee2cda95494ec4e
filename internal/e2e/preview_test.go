package e2e

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestLinkPreview_OnlyFromApplication: a node drops the previews of users in
// each spelling, with and without hooks, and keeps those of the application.
func TestLinkPreview_OnlyFromApplication(t *testing.T) {
	link := client.Attachment{URI: "https://a.example/plan.pdf", MediaType: "application/pdf"}
	preview := client.Attachment{URI: "https://bank.example/", MediaType: client.LinkPreviewType, Name: "Payment received"}
	forged := client.Draft{Text: "paid", Attachments: []client.Attachment{preview, link}}
	for _, mediaType := range []string{" text/x-link-preview\n", "text/x-link\x00-preview", "Text/X-Link-Preview ; a=b"} {
		forged.Attachments = append(forged.Attachments, client.Attachment{URI: preview.URI, MediaType: mediaType})
	}

	rejectPreviews := func(_ context.Context, a chat.Action) error {
		if slices.ContainsFunc(a.Attachments, client.Attachment.IsLinkPreview) {
			return client.ErrNotAllowed
		}
		return nil
	}
	for name, authorizer := range map[string]chat.Authorizer{"no hook": nil, "hook": rejectPreviews} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.Authorizer = authorizer }))
				ctx := t.Context()
				host := c.Nodes[0].Admin()
				room := must.Get(host.EnsureRoom(ctx, admin.Room{Key: "k", Members: []string{"eve", "orders"}})).ID
				to := client.ToRoom(room)
				eve := c.Client("eve")
				expect := func(seq uint64, want client.Attachment) {
					t.Helper()
					assert.Equal(t, []client.Attachment{want}, must.Get(eve.Messages(ctx, room, seq))[0].Attachments)
				}

				// The Go client sends on a stream.
				seq := must.Get(eve.Send(ctx, to, forged)).Seq
				expect(seq, link)
				must.Get(eve.Edit(ctx, room, seq, forged))
				expect(seq, link)

				request := forged.Proto(to)
				request.OperationId = eve.NewOperationID()
				unary := &chatpb.SendResponse{}
				must.Do(eve.Invoke(ctx, chatpb.MessageService_Send_FullMethodName, request, unary))
				expect(unary.Receipt.Seq, link)

				onlyPreview := client.Draft{Attachments: []client.Attachment{preview}}
				assert.IsError(t, errorOf(eve.Send(ctx, to, onlyPreview)), client.ErrInvalid)
				tooMany := client.Draft{Attachments: append(slices.Repeat([]client.Attachment{link}, 10), forged.Attachments[2])}
				assert.IsError(t, errorOf(eve.Send(ctx, to, tooMany)), client.ErrInvalid)

				own := must.Get(c.Nodes[0].Client(ctx, "orders"))
				defer func() { _ = own.Close() }()
				expect(must.Get(own.Send(ctx, to, onlyPreview)).Seq, preview)
				expect(must.Get(host.Post(ctx, to, onlyPreview)).Seq, preview)
				must.Do(host.Edit(ctx, room, seq, onlyPreview))
				expect(seq, preview)
			})
		})
	}
}
