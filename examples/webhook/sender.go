package main

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

const (
	// confirmations is the number of equal responses in a row that the sender
	// believes. During a deployment, only some instances behind a load balancer
	// may work.
	confirmations = 3

	// pingBytes is the size of an ordinary event. A receiver with a lower size
	// limit is misconfigured, and must reject pings too.
	pingBytes = 1 << 10
)

// errRejected stands for a status with which a receiver blames the request.
var errRejected = errors.New("the request was rejected")

// A redirect could turn the POST into a GET, which would succeed without
// delivering the event. So httpClient follows no redirect.
var httpClient = &http.Client{
	Timeout:       15 * time.Second,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// sender sends events to one receiver. Give each receiver its own sink, so that
// a slow receiver does not delay the others.
type sender struct {
	url    string
	secret []byte
}

// deliver is the function for [chat.Sink.Deliver]. It needs no queue and no
// backoff, because the node retries the call after an error.
func (s sender) deliver(ctx context.Context, _ *chat.Node, events []chat.Event) error {
	for _, e := range events {
		switch e.Kind {
		case client.MarkerMoved, client.MessagesHidden, client.SettingsChanged, client.BlocksChanged:
			// These events are private to their user. Read markers would also
			// cause most of the requests.
			continue
		}
		if err := s.postEvent(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// postEvent sends one event, or skips it if a working receiver rejects it.
//
// Users choose the content of events, so one rejected event must not block the
// others. But after a wrong deployment, a receiver rejects every event with the
// same statuses, and these events must wait. Pings tell the two cases apart,
// and need no state that a failover would lose.
func (s sender) postEvent(ctx context.Context, e chat.Event) error {
	body, err := protojson.Marshal(e.Proto)
	if err != nil {
		return err
	}
	id := strings.ReplaceAll(e.Cursor, ".", "_") // dots separate the signed parts
	// The second round covers a receiver that has recovered just before the
	// first pings.
	for range 2 {
		for range confirmations {
			if err = s.post(ctx, id, body); !errors.Is(err, errRejected) {
				return err
			}
		}
		if pingErr := s.ping(ctx); pingErr != nil {
			return fmt.Errorf("the receiver accepts neither an event nor a ping: %w", pingErr)
		}
	}
	slog.Warn("skipped an event that the webhook receiver rejects; check its size limit and its validation",
		"id", id, "kind", e.Kind, "user", e.User, "room", e.RoomID, "seq", e.Message.Seq,
		"bytes", len(body), "error", err)
	return nil
}

// ping checks that the receiver works. A ping is an event without any field.
func (s sender) ping(ctx context.Context) error {
	body := fmt.Appendf(nil, "%-*s", pingBytes, "{}")
	for range confirmations {
		if err := s.post(ctx, "ping_"+rand.Text(), body); err != nil {
			return err
		}
	}
	return nil
}

// post sends one request. Its errors appear in the log and in the status of the
// cluster, so they do not contain the URL, which often has a secret.
func (s sender) post(ctx context.Context, id string, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL of the webhook is invalid")
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", timestamp)
	req.Header.Set("Webhook-Signature", sign(s.secret, id, timestamp, body))
	res, err := httpClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", req.URL.Host, errors.Unwrap(err))
	}
	_ = res.Body.Close() // only the status counts
	switch code := res.StatusCode; {
	case code/100 == 2:
		return nil
	case code/100 != 4, code == http.StatusRequestTimeout, code == http.StatusTooEarly,
		code == http.StatusTooManyRequests:
		return fmt.Errorf("%s responds with %s", req.URL.Host, res.Status)
	default:
		return fmt.Errorf("%w by %s with %s", errRejected, req.URL.Host, res.Status)
	}
}

func sign(secret []byte, id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, secret)
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body) // never fails
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
