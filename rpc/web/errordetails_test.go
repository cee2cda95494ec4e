package web_test

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/genproto/googleapis/rpc/errdetails"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// rejectMuted is a BeforeCommit that rejects the text "muted" with details.
func rejectMuted(_ context.Context, _ chat.Action, d *client.Draft) error {
	if d.Text != "muted" {
		return nil
	}
	return chat.RejectWith("you are muted", client.ErrorDetails{
		Reason:     "MUTED",
		Metadata:   map[string]string{"until": "noon"},
		RetryDelay: 2 * time.Second,
	})
}

// TestErrorDetails expects the details of a rejection in JSON and on a socket,
// apart from those of chat.
func TestErrorDetails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{chat: func(o *chat.Options) { o.BeforeCommit = rejectMuted }})
		alice := h.login("alice")

		type debug struct {
			Domain, Reason, RetryDelay string
			Metadata                   map[string]string
		}
		var response struct{ Details []struct{ Debug debug } }
		code, body := h.post("MessageService/Send", `{"target": {"user": "alice"}, "text": "muted"}`, alice...)
		assert.Equal(t, http.StatusForbidden, code)
		assert.NoError(t, json.Unmarshal([]byte(body), &response))
		assert.Equal(t, []struct{ Debug debug }{
			{debug{Domain: "chat", Reason: "NOT_ALLOWED", Metadata: map[string]string{"source": "application"}}},
			{debug{RetryDelay: "2s"}},
			{debug{Domain: "application", Reason: "MUTED", Metadata: map[string]string{"until": "noon"}}},
		}, response.Details)

		s := h.openSocket()
		request := client.Draft{Text: "muted"}.Proto(client.ToUser("alice"))
		s.start("MessageService/Send", request, withToken(alice[1]))
		failure := s.receive().GetFailure()
		assert.Equal(t, "NOT_ALLOWED", failure.GetReason())
		assert.Equal(t, 2*time.Second, failure.GetRetryDelay().AsDuration())
		assert.Equal(t, 1, len(failure.GetDetails()))

		var info errdetails.ErrorInfo
		assert.NoError(t, failure.Details[0].UnmarshalTo(&info))
		assert.Equal(t, "MUTED", info.Reason)
		assert.Equal(t, map[string]string{"until": "noon"}, info.Metadata)
	})
}
