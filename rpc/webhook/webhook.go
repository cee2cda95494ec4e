// Package webhook sends the events of a chat to another program, signed as
// Standard Webhooks (https://www.standardwebhooks.com):
//
//	sink, err := webhook.New(webhook.Options{URL: url, Secrets: []string{secret}})
//	options.Sinks = map[string]chat.Sink{"webhook": sink}
//
// A request is a POST with many events in order, in up to 64 KiB unless one
// event is larger:
//
//	{"events": [{"id": "01J…", "event": {"message": {…}}, "notify": ["sam"]}]}
//
// event is a raftchat.v1.Event. Those that are private to one user, such as
// read markers, are not sent. Mutes and bans are sent with their reasons, as
// restrictionChanged. notify has the users with
// [chat.ShowNotification]. An element has at most 100 users, and further
// elements repeat the event. After a timeout, the requests get smaller.
//
// Delivery is at least once, and each retry of an event has the same id.
// For 24 hours, id is also an operation ID: a reply that uses it appears once.
//
// The receiver responds within 15 seconds with one of these statuses:
//
//   - 2xx if it has processed the events, also those that it ignores.
//   - 422 if it can never process one of the events.
//   - 5xx or 429 if it cannot process them now.
//
// After a failure, the events are retried with backoff. Later events wait, and
// the finding SINK_FAILS names the first waiting event. A failure with
// Retry-After lets the events wait for that time, up to an hour.
//
// An event that always gets a 4xx is skipped and logged once the receiver
// accepts a later message. So a receiver that rejects all messages for ten
// minutes loses none, whatever its status.
// examples/docs/howto/events.md has the details.
package webhook

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/internal/base/zaplog"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/retryafter"
	"example.com/chat/rpc/internal/sink"
)

// Options configure a webhook. URL and Secrets are required.
type Options struct {
	// URL is the address of the receiver, with https or http. Redirects are not
	// followed. Errors and logs have only its host.
	URL string

	// Secrets sign the requests. Each is "whsec_" and at least 24 random bytes
	// in base64. While the secret changes, list the new and the old one, and
	// each request has both signatures.
	Secrets []string

	// Delay is the [chat.Sink.Delay]. With a delay, notify has the users who
	// have still not read the message. 0 means none.
	Delay time.Duration

	// Transport sends the requests. nil means [http.DefaultTransport].
	Transport http.RoundTripper

	// Logger receives a warning for each skipped event. nil writes it to
	// [log/slog.Default].
	Logger *zap.Logger
}

const (
	// maxBodyBytes is below the limit that common web frameworks have for a
	// body.
	maxBodyBytes = 64 << 10

	// maxQueued is the number of elements from which they are sent before more
	// events are encoded. Only events for hundreds of users reach it.
	maxQueued = 1024

	// maxProgress limits sender.progress, which keeps the events of a failed
	// call if another node delivers them.
	maxProgress = 4096

	// maxSkippedParts is how many parts of a split element must be poison in a row
	// before their whole event is. Thousands of parts would block the sink for hours.
	// It does not apply if the receiver has accepted any part of the event.
	maxSkippedParts = 3

	// maxSendTime is how long a call sends before it has its events read again. A
	// message may have been deleted meanwhile, or a user may have left its room.
	maxSendTime = time.Minute

	// minTimeout is the time below which a failure is not a timeout.
	minTimeout = time.Second

	requestTimeout = 15 * time.Second
	minSecretBytes = 24 // as Standard Webhooks demands
)

// errRejected stands for a status with which a receiver blames the events of a
// request. No other failure lets an event be skipped.
var errRejected = errors.New("the request was rejected")

// errFlaky ends a call in which a suspect was not poison.
var errFlaky = errors.New("the receiver accepts an event that it has rejected before; check all its instances")

// sender sends events to one receiver.
type sender struct {
	options Options
	client  *http.Client
	signers []*standardwebhooks.Webhook

	// elements and users limit a request for a slow receiver. They are separate,
	// because many fast events do not show that a notification is fast.
	elements, users *sink.BatchSize

	// progress has what failed calls have delivered or skipped, by cursor. The
	// node passes these events again, but perhaps without the later events that
	// have exposed a poison event. Calls never overlap.
	progress map[string]progress

	// sendTime is the time that the requests of the current call have taken.
	sendTime time.Duration

	// lastContradiction is when the receiver has last both rejected and accepted
	// an element, as it does if some of its instances are broken.
	lastContradiction time.Time

	// firstRejection and lastRejection enclose the latest series of responses
	// that blame events.
	firstRejection, lastRejection time.Time
	search                        probeSearch

	// rejectsAll is true from a search for a probe that has failed until the next
	// accepted request. Meanwhile, a call makes only a few requests.
	rejectsAll bool

	// The receiver wants no request before pauseEnd. pauseErr is the failure with
	// which it has asked for that.
	pauseEnd time.Time
	pauseErr error
}

// progress describes the delivery of one event.
type progress struct {
	isDone       bool
	isAccepted   bool // with some of its users, so its content is not poison
	skippedParts int  // see maxSkippedParts
	failedProbes int  // how often the event was rejected as a probe

	// notified has the users of the elements that are done. A call can fail in
	// the middle of an event for many users.
	notified map[string]bool
}

// New returns a sink for [chat.Options.Sinks], or an error that names the
// invalid option. Each node needs a sink of its own, and so does each receiver,
// so that a slow receiver does not delay the others. Events wait for seven days
// unless you change MaxLag.
func New(o Options) (chat.Sink, error) {
	s, err := newSender(o)
	if err != nil {
		return chat.Sink{}, fmt.Errorf("webhook: invalid options: %w", err)
	}
	deliver := func(ctx context.Context, node *chat.Node, events []chat.Event) error {
		return s.deliver(ctx, events, func(e chat.Event) ([]string, error) { return usersToNotify(ctx, node, e) })
	}
	return chat.Sink{Deliver: deliver, Delay: o.Delay}, nil
}

func newSender(o Options) (*sender, error) {
	if u, err := url.Parse(o.URL); err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, errors.New("want a URL such as https://shop.example/webhook")
	}
	if len(o.Secrets) == 0 {
		return nil, errors.New("want Secrets, because the receiver could not tell our requests from forged ones")
	}

	o.Logger = cmp.Or(o.Logger, zaplog.NewDefault().Named("chat.webhook"))
	httpClient := &http.Client{
		Transport: o.Transport,
		Timeout:   requestTimeout,
		// A redirect could turn the POST into a GET, which would succeed
		// without delivering the events.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	s := &sender{
		options:  o,
		client:   httpClient,
		elements: sink.NewBatchSize(math.MaxInt, requestTimeout),
		users:    sink.NewBatchSize(math.MaxInt, requestTimeout),
		progress: map[string]progress{},
	}

	for i, text := range o.Secrets {
		secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, "whsec_"))
		if err != nil || len(secret) < minSecretBytes {
			return nil, fmt.Errorf("secret %d of Secrets: want whsec_ and at least %d random bytes in base64",
				i+1, minSecretBytes)
		}
		signer, _ := standardwebhooks.NewWebhookRaw(secret) // fails only without a secret
		s.signers = append(s.signers, signer)
	}
	return s, nil
}

func usersToNotify(ctx context.Context, node *chat.Node, e chat.Event) (users []string, err error) {
	for r, err := range node.Recipients(ctx, e) {
		if err != nil {
			return nil, err
		}
		if r.Action == chat.ShowNotification {
			users = append(users, r.User)
		}
	}
	return users, nil
}

// deliver needs no backoff, because the node retries the call after an error.
func (s *sender) deliver(ctx context.Context, events []chat.Event, notify func(chat.Event) ([]string, error)) error {
	if time.Now().Before(s.pauseEnd) {
		return s.explainWaiting(s.pauseErr, events)
	}

	s.sendTime = 0
	if len(s.progress) > maxProgress {
		clear(s.progress)
	}

	var queue []*element
	for _, e := range events {
		p := s.progress[e.Cursor]
		if isPrivate(e) || p.isDone {
			continue
		}

		users, err := notify(e)
		if err != nil {
			return err
		}
		users = slices.DeleteFunc(users, func(user string) bool { return p.notified[user] })
		elements, err := s.newElements(e, users)
		if err != nil {
			return err
		}

		queue = append(queue, elements...)
		if len(queue) >= maxQueued {
			if err := s.sendAll(ctx, queue); err != nil {
				return s.explainWaiting(err, events)
			}
			queue = nil
		}
	}
	if err := s.sendAll(ctx, queue); err != nil {
		return s.explainWaiting(err, events)
	}

	for _, e := range events {
		delete(s.progress, e.Cursor)
	}
	return nil
}

// explainWaiting adds the first waiting event and the next step to the error of
// a request. Only the operator can tell whether that event or an outage is the
// cause.
func (s *sender) explainWaiting(err error, events []chat.Event) error {
	i := slices.IndexFunc(events, func(e chat.Event) bool { return !isPrivate(e) && !s.progress[e.Cursor].isDone })
	if i < 0 || errors.Is(err, sink.ErrReadAgain) {
		return err
	}

	next := "if the receiver fails only for this event, correct the receiver, " +
		"or let it respond with 422 so that the event is skipped"
	if errors.Is(err, errRejected) {
		next = "it is skipped once the receiver accepts a later message, or a stub after 15 minutes; " +
			"if the receiver rejects all messages, check its URL, its secret and its size limit, and let it respond with 500"
	}
	return fmt.Errorf("%w; the first waiting event is %s; %s", err, s.describeEvent(events[i]), next)
}

// describeEvent identifies an event for an operator, without its content.
func (s *sender) describeEvent(e chat.Event) string {
	text := e.Kind.String()
	if e.Message.Seq != 0 {
		text += fmt.Sprint(" of message ", e.Message.Seq)
	}
	if e.RoomID != "" {
		text += " in room " + e.RoomID
	}
	return fmt.Sprintf("%s (id %s, cursor %s)", text, s.eventID(e.Proto), e.Cursor)
}

// isPrivate reports whether an event concerns only its own user. Read markers
// would also be most of the events. A mute or a ban also concerns the backend.
func isPrivate(e chat.Event) bool {
	return e.Kind == client.MarkerMoved || e.Kind == client.MessagesHidden || e.Kind == client.SettingsChanged ||
		e.Kind == client.BlocksChanged
}

func (s *sender) markAccepted(elements []*element) {
	for _, e := range elements {
		if e.isStub {
			continue
		}

		p := s.progress[e.Cursor]
		p.isAccepted = true
		s.progress[e.Cursor] = p
		s.search.recordAccepted(e)
	}
}

func (s *sender) markDone(elements ...*element) {
	for _, e := range elements {
		p := s.progress[e.Cursor]
		if !p.isAccepted && len(e.notify) < maxNotify {
			p.skippedParts++
		}

		p.isDone = p.isDone || e.isLast || p.skippedParts == maxSkippedParts
		if !p.isDone {
			if p.notified == nil {
				p.notified = map[string]bool{}
			}
			for _, user := range e.notify {
				p.notified[user] = true
			}
		}
		s.progress[e.Cursor] = p
	}
}

// post sends one request. Its errors appear in the log and in the status of the
// cluster, so they do not contain the URL, which often has a secret.
func (s *sender) post(ctx context.Context, elements ...*element) error {
	if time.Now().Before(s.pauseEnd) {
		return s.pauseErr
	}

	body := encodeBody(elements)
	now := time.Now()
	id := fmt.Sprintf("%.16x", sha256.Sum256(body))
	var signatures []string
	for _, signer := range s.signers {
		signature, err := signer.Sign(id, now, body)
		if err != nil {
			return err
		}
		signatures = append(signatures, signature)
	}

	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, s.options.URL, bytes.NewReader(body)) // New has parsed the URL
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(standardwebhooks.HeaderWebhookID, id)
	req.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	req.Header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))

	res, err := s.client.Do(req)
	s.adaptLimits(elements, time.Since(now), res, err)
	err = s.checkResponse(ctx, elements[0], req, res, err)
	s.sendTime += time.Since(now)
	if err != nil {
		return err
	}

	s.rejectsAll = false
	s.markAccepted(elements)
	chat.ReportProgress(ctx)
	return nil
}

// checkResponse closes a response, and returns the error for the result of a
// request that begins with e. It begins the pause for which a failure asks.
func (s *sender) checkResponse(ctx context.Context, e *element, req *http.Request, res *http.Response, err error) error {
	if errors.Is(err, context.DeadlineExceeded) || (ctx.Err() != nil && err != nil) {
		return fmt.Errorf("%s does not respond", req.URL.Host)
	} else if err != nil {
		return fmt.Errorf("%s: %.300s", req.URL.Host, errors.Unwrap(err).Error()) // it can quote the response
	}

	// Only the status counts, but a connection with an unread body is closed.
	// No timeout applies to an upgraded connection.
	if res.StatusCode != http.StatusSwitchingProtocols {
		_, _ = io.CopyN(io.Discard, res.Body, 4<<10)
	}
	_ = res.Body.Close()

	status := fmt.Sprint(res.StatusCode, " ", http.StatusText(res.StatusCode)) // res.Status has any text
	pause, asksForRetry := retryafter.Parse(res.Header)
	switch {
	case res.StatusCode/100 == 2:
		return nil
	case asksForRetry:
		s.pauseEnd = time.Now().Add(pause)
		s.pauseErr = fmt.Errorf("%s responds with %s and Retry-After, so requests pause for %v", req.URL.Host, status, pause)
		return s.pauseErr
	case blamesEvents(res.StatusCode) && s.recordRejection(res.StatusCode, e):
		return fmt.Errorf("%w by %s with %s", errRejected, req.URL.Host, status)
	default:
		return fmt.Errorf("%s responds with %s", req.URL.Host, status)
	}
}

// blamesEvents reports whether a status can be a verdict on the events of a
// request. Some 4xx are about something else. 403 and 406 can be verdicts of a
// firewall, and 404 that of a receiver which does not find the order of a room.
func blamesEvents(status int) bool {
	const clientClosedRequest = 499 // of nginx and of gateways for gRPC

	switch status {
	case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusProxyAuthRequired: // the sender
		return false
	case http.StatusMethodNotAllowed, http.StatusGone, http.StatusMisdirectedRequest, http.StatusUpgradeRequired: // the URL
		return false
	case http.StatusRequestTimeout, http.StatusLocked, http.StatusFailedDependency, http.StatusTooEarly,
		http.StatusTooManyRequests, clientClosedRequest: // the moment
		return false
	default:
		return status/100 == 4
	}
}

// adaptLimits adapts the size of the next requests to the result of one.
func (s *sender) adaptLimits(sent []*element, took time.Duration, res *http.Response, err error) {
	users := countUsers(sent)
	switch {
	case err == nil && res.StatusCode/100 == 2:
		s.elements.RecordSuccess(len(sent), took)
		s.users.RecordSuccess(users, took)
	case isTimeout(took, res, err):
		s.elements.RecordTimeout(len(sent), took)
		s.users.RecordTimeout(users, took)
	}
}

// isTimeout reports whether a request may have failed for lack of time. Servers and
// proxies have timeouts of their own, and end them with any 5xx or with a reset.
func isTimeout(took time.Duration, res *http.Response, err error) bool {
	switch {
	case took < minTimeout, errors.Is(err, context.Canceled):
		return false
	case err != nil:
		return true
	default:
		return res.StatusCode/100 == 5 || res.StatusCode == http.StatusRequestTimeout
	}
}
