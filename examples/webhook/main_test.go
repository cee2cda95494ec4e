package main

import (
	"encoding/base64"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

func Example() {
	main()
	// Output:
	// verified member_changed of alice in notes
	// verified message of alice in notes
}

// TestVerify uses the test vector of the libraries for Standard Webhooks.
func TestVerify(t *testing.T) {
	secret, _ := base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	body, sent := []byte(`{"test": 2432232314}`), time.Unix(1614265330, 0)
	h := http.Header{
		"Webhook-Id": {"msg_p5jXN8AQM9LWM0D4loKWxJek"}, "Webhook-Timestamp": {"1614265330"},
		"Webhook-Signature": {"v1,b2xk v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="},
	}
	if err := verify(secret, h, body, sent); err != nil {
		t.Error(err)
	}
	if verify(secret, h, body[1:], sent) == nil || verify(secret, h, body, sent.Add(time.Hour)) == nil {
		t.Error("a changed or old request is accepted")
	}
}

// FuzzVerify: the signature of one request is valid for no other request.
func FuzzVerify(f *testing.F) {
	const sentID, sentTimestamp, sentBody = "msg_1", "1614265330", "{}"
	secret := []byte("secret")
	signature := sign(secret, sentID, sentTimestamp, []byte(sentBody))
	f.Add(sentID, sentTimestamp, sentBody, "v1,b2xk "+signature)
	f.Add(sentID, "+"+sentTimestamp, sentBody, signature)
	f.Add(sentID, sentTimestamp, sentBody, signature[:10])
	f.Fuzz(func(t *testing.T, id, timestamp, body, signatures string) {
		h := http.Header{"Webhook-Id": {id}, "Webhook-Timestamp": {timestamp}, "Webhook-Signature": {signatures}}
		want := id == sentID && timestamp == sentTimestamp && body == sentBody && slices.Contains(strings.Fields(signatures), signature)
		if err := verify(secret, h, []byte(body), time.Unix(1614265330, 0)); (err == nil) != want {
			t.Errorf("got %v, want success %v", err, want)
		}
	})
}

// An event that the receiver has not processed is an error, so that the node
// repeats it.
func TestDeliver_Fails(t *testing.T) {
	secret, mux := []byte("secret"), http.NewServeMux()
	mux.Handle("/other-secret", newReceiver([]byte("other"), func(client.Event) error { return nil }))
	mux.Handle("/down", newReceiver(secret, func(client.Event) error { return errors.New("down") }))
	mux.Handle("/moved", http.RedirectHandler("/", http.StatusFound))
	mux.HandleFunc("/broken", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(mux)
	defer server.Close()
	for _, path := range []string{"/other-secret", "/down", "/moved", "/broken", "/%"} {
		err := newSender(server.URL+path+"?key=confidential", secret).deliver(t.Context(), nil, []chat.Event{{Proto: &chatpb.Event{}}})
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
	if err := newSender(server.URL, []byte("secret")).deliver(t.Context(), nil, events); err != nil {
		t.Error(err)
	}
}
