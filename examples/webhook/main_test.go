package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

func Example() {
	main()
	// Output:
	// verified member_changed of alice in notes
	// verified message of alice in notes
}

// The receiver rejects a request that was changed, or that is replayed later.
func TestReceiver_Signature(t *testing.T) {
	for _, c := range []struct {
		body string
		age  time.Duration
		want int
	}{{"{}", 0, http.StatusOK}, {"{ }", 0, http.StatusBadRequest}, {"{}", time.Hour, http.StatusBadRequest}} {
		sent := time.Now().Add(-c.age)
		signature, err := testSecret.Sign("msg_1", sent, []byte("{}"))
		assert.NoError(t, err)
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader(c.body))
		r.Header = http.Header{
			"Webhook-Id": {"msg_1"}, "Webhook-Timestamp": {strconv.FormatInt(sent.Unix(), 10)}, "Webhook-Signature": {signature},
		}
		newReceiver(testSecret, func(client.Event) error { return nil })(w, r)
		if w.Code != c.want {
			t.Errorf("%q after %v: got %d, want %d", c.body, c.age, w.Code, c.want)
		}
	}
}

// An event that the receiver has not processed is an error, so that the node
// retries it.
func TestDeliver_Fails(t *testing.T) {
	other, err := standardwebhooks.NewWebhookRaw([]byte("other"))
	assert.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle("/other-secret", newReceiver(other, func(client.Event) error { return nil }))
	mux.Handle("/down", newReceiver(testSecret, func(client.Event) error { return errors.New("down") }))
	mux.Handle("/moved", http.RedirectHandler("/", http.StatusFound))
	mux.HandleFunc("/broken", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(mux)
	defer server.Close()
	for _, path := range []string{"/other-secret", "/down", "/moved", "/broken", "/%"} {
		err := newSender(server.URL+path+"?key=confidential", testSecret).deliver(t.Context(), nil, []chat.Event{newEvent("alice", "hi")})
		if err == nil || strings.Contains(err.Error(), "confidential") {
			t.Errorf("%s: got %v, want an error without the URL", path, err)
		}
	}
}

// The receiver does not learn what a user has read, or whom the user blocks.
func TestDeliver_Private(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("a private event was sent")
	}))
	defer server.Close()
	events := []chat.Event{
		{Event: client.Event{Kind: client.MarkerMoved}}, {Event: client.Event{Kind: client.BlocksChanged}},
	}
	assert.NoError(t, newSender(server.URL, testSecret).deliver(t.Context(), nil, events))
}
