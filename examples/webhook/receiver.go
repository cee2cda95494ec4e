package main

import (
	"crypto/hmac"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const (
	maxBodyBytes = 1 << 20

	// maxAge limits the time in which somebody who has recorded a request can
	// repeat it.
	maxAge = 5 * time.Minute
)

// newReceiver returns a handler that calls process for each event with a valid
// signature. An event can arrive more than once. If that matters, process
// should store the cursor of the event in the same transaction as its result,
// and ignore events whose cursor it has stored before. It must ignore unknown
// kinds of events, and return an error only if a retry can help.
func newReceiver(secret []byte, process func(client.Event) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
		if err == nil {
			err = verify(secret, r.Header, body, time.Now())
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

// verify checks the signature and the age of a request. body must be exactly
// the bytes that were received.
func verify(secret []byte, h http.Header, body []byte, now time.Time) error {
	timestamp := h.Get("Webhook-Timestamp")
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	if err != nil || now.Sub(time.Unix(seconds, 0)).Abs() > maxAge {
		return errors.New("the timestamp is not the current time")
	}
	want := sign(secret, h.Get("Webhook-Id"), timestamp, body)
	// The header has several signatures while a sender changes its secret.
	for signature := range strings.FieldsSeq(h.Get("Webhook-Signature")) {
		if hmac.Equal([]byte(signature), []byte(want)) {
			return nil
		}
	}
	return errors.New("the signature is wrong")
}
