package main

import (
	"io"
	"net/http"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const maxBodyBytes = 1 << 20

// newReceiver returns a handler that calls process for each event with a valid
// signature that is at most five minutes old. An event can arrive more than
// once. For deduplication, process should store the cursor of the event in the
// same transaction as its result, and ignore events whose cursor it has stored
// before. It must ignore unknown kinds of events, and return an error only if a
// retry can help.
func newReceiver(secret *standardwebhooks.Webhook, process func(client.Event) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
		if err == nil {
			err = secret.Verify(body, r.Header)
		}
		var e chatpb.Event
		if err == nil {
			// A newer sender may add fields.
			err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, &e)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if err := process(client.EventFromProto(&e)); err != nil {
			w.Header().Set("Retry-After", "1") // the sender must not skip the event
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}
