package e2e

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestBeforeCommit_ReadsFile: the hook can scan a file before any reader gets it,
// on any node, as hooks.md says.
func TestBeforeCommit_ReadsFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *chattest.Cluster
		c = chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.BeforeCommit = func(ctx context.Context, _ chat.Action, d *client.Draft) error {
				for _, n := range c.Nodes {
					var content strings.Builder
					if err := n.Admin().Download(ctx, d.Attachments[0].URI, &content); err != nil {
						return err
					}
					if content.String() == "infected" {
						return chat.Reject("the file is infected")
					}
				}
				return nil
			}
		}))

		ann := c.Client("ann")
		send := func(content string) error {
			file := must.Get(ann.Upload(t.Context(), strings.NewReader(content), client.UploadOptions{Name: "a.txt"}))
			_, err := ann.Send(t.Context(), client.ToUser("ann"), client.Draft{Attachments: []client.Attachment{file}})
			return err
		}
		assert.NoError(t, send("clean"))
		assert.IsError(t, send("infected"), client.ErrNotAllowed)
	})
}
