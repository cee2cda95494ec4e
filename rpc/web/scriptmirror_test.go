package web_test

import (
	"context"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chattest"
)

// TestScript_Mirror runs testdata/mirror.mjs in Node.js. It moves the window of
// a long room, counts a badge, and shares unsent messages between tabs.
func TestScript_Mirror(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	if _, err := exec.LookPath("node"); err != nil && os.Getenv("CHAT_BROWSER") != "required" {
		t.Skip("no Node.js; install it with: apt-get install nodejs")
	}
	c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
			return chat.Identity{ID: strings.TrimPrefix(header, "Bearer ")}, nil
		}
	}))
	server := httptest.NewServer(c.Nodes[0].Handler("/"))
	defer server.Close()
	cmd := exec.CommandContext(t.Context(), "node", "--experimental-websocket", "testdata/mirror.mjs", server.URL)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%.4000s", err, out)
	}
}
