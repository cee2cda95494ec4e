package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// errRetryLater is the only failure that cannot be the fault of an event.
var errRetryLater = errors.New("the receiver asks for a later retry")

// errRejected stands for a status with which a receiver blames the request.
var errRejected = errors.New("the request was rejected")

// A redirect could turn the POST into a GET, which would succeed without
// delivering the event. So httpClient follows no redirect.
var httpClient = &http.Client{
	Timeout:       10 * time.Second,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// sender sends events to one receiver. Give each receiver its own sink, so that
// a slow receiver does not delay the others.
type sender struct {
	url    string
	secret *standardwebhooks.Webhook

	// done has the cursors of the events that failed calls have delivered or
	// skipped. The node passes these events again, but perhaps without the
	// later events that have exposed a poison event. Calls never overlap.
	done map[string]bool
}

func newSender(url string, secret *standardwebhooks.Webhook) sender {
	return sender{url: url, secret: secret, done: map[string]bool{}}
}

// deliver is the function for [chat.Sink.Deliver]. It needs no queue and no
// backoff, because the node retries the call after an error.
func (s sender) deliver(ctx context.Context, _ *chat.Node, events []chat.Event) error {
	var queue []*delivery
	for _, e := range events {
		switch e.Kind {
		case client.MarkerMoved, client.MessagesHidden, client.SettingsChanged, client.BlocksChanged:
			// These events are private to their user. Read markers would also
			// cause most of the requests.
		default:
			if !s.done[e.Cursor] {
				queue = append(queue, &delivery{Event: e})
			}
		}
	}
	for i, d := range queue {
		if err := s.post(ctx, d.Proto); err != nil {
			if err := s.retryOrSkip(ctx, d, queue[i+1:], err); err != nil {
				return err
			}
		}
		s.done[d.Cursor] = true
	}
	for _, e := range events {
		delete(s.done, e.Cursor)
	}
	return nil
}

// post sends one request. Its errors appear in the log and in the status of the
// cluster, so they do not contain the URL, which often has a secret.
func (s sender) post(ctx context.Context, e *chatpb.Event) error {
	body, err := protojson.Marshal(e)
	if err != nil {
		return err
	}
	id := strings.ReplaceAll(e.Cursor, ".", "_") // dots separate the signed parts
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL of the webhook is invalid")
	}
	now := time.Now()
	signature, err := s.secret.Sign(id, now, body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(standardwebhooks.HeaderWebhookID, id)
	req.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	req.Header.Set(standardwebhooks.HeaderWebhookSignature, signature)
	res, err := httpClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", req.URL.Host, errors.Unwrap(err))
	}
	_ = res.Body.Close() // only the status counts
	switch code := res.StatusCode; {
	case code/100 == 2:
		return nil
	case code == http.StatusTooManyRequests, code/100 == 5 && res.Header.Get("Retry-After") != "":
		return fmt.Errorf("%s responds with %s: %w", req.URL.Host, res.Status, errRetryLater)
	case code/100 != 4, code == http.StatusRequestTimeout, code == http.StatusTooEarly:
		return fmt.Errorf("%s responds with %s", req.URL.Host, res.Status)
	default:
		return fmt.Errorf("%w by %s with %s", errRejected, req.URL.Host, res.Status)
	}
}
