//go:build unix

package readmetest

import (
	"context"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/need"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestPython_ErrorDetails expects that the example client reports the details
// of a rejection, and does not take their reason for one of chat.
func TestPython_ErrorDetails(t *testing.T) {
	heavy.Only(t)
	_, err := exec.LookPath("python3")
	need.Python(t, err)

	c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.PublicDirectory = true
		o.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{ID: "ann"}, nil }
		o.BeforeCommit = func(context.Context, chat.Action, *client.Draft) error {
			return chat.RejectWith("wait", client.ErrorDetails{Reason: "SLOW_DOWN", RetryDelay: 2 * time.Second})
		}
	}))
	server := httptest.NewServer(c.Nodes[0].Handler("/"))
	defer server.Close()

	program := readDocument(t, "examples/python/chat.py") + `
try:
    Client(["` + server.URL + `"]).call("raftchat.v1.MessageService/Send", target={"user": "ann"}, text="hi")
except Rejected as error:
    print(error.reason, error.details["reason"], error.delay)
`
	python := exec.CommandContext(t.Context(), "python3", "-S", "-B", "-")
	python.Stdin = strings.NewReader(program)
	out, err := python.CombinedOutput()
	assert.NoError(t, err, "%s", out)
	assert.Equal(t, "NOT_ALLOWED SLOW_DOWN 2.0", strings.TrimSpace(string(out)))
}
