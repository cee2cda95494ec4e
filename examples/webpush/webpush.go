// Package webpush notifies browsers of new messages with Web Push (RFC 8030,
// 8291 and 8292). It is meant to be copied into other programs.
// examples/standalone uses this package, and push.js in examples/page is the
// part for the browser.
//
//	push, err := webpush.New(secret, "mailto:admin@example.com", logger)
//	defer push.Close()
//	var node *chat.Node
//	options.Sinks = map[string]chat.Sink{"push": {
//		MaxLag: time.Hour,
//		Deliver: func(ctx context.Context, events []chat.Event) error {
//			return push.Deliver(ctx, node, events)
//		},
//	}}
//	node, err = chat.New(options)
//
// A page subscribes with [Sender.PublicKey], and stores its PushSubscription as
// JSON in the push token of its session. With [chat.Options.Authenticator],
// there are no push tokens. Store the subscriptions in your own database then,
// and look them up by [chat.Recipient.User].
//
// Users choose the URLs to which notifications go, and a slow URL must not
// delay the notifications of everybody else. So the sink does not wait, and
// each notification gets one attempt in the background. The notification is
// lost if the push service refuses it, or if the process is killed during the
// attempt. The message stays unread in any case.
//
// # FCM and APNs
//
// This package does not notify mobile apps, but a copy can do so with few
// changes. The app stores its device token as the push token, with a prefix
// such as "fcm:" or "apns:". postMessage selects the service by this prefix.
//
// For Android, send this request with the OAuth token of a service account:
//
//	POST https://fcm.googleapis.com/v1/projects/PROJECT/messages:send
//	{"message": {"token": …, "notification": {"title": …, "body": …}}}
//
// For iOS, send this request over HTTP/2, with a JWT of your team, the bundle
// ID in the header apns-topic, and "alert" in the header apns-push-type:
//
//	POST https://api.push.apple.com/3/device/TOKEN
//	{"aps": {"alert": {"title": …, "body": …}, "badge": …}}
//
// Put the room ID into android.notification.tag or apns-collapse-id, so that a
// later notification for the room replaces the earlier notification. Both
// services can read the content. To avoid that, send only the room and the
// number of the message, and let the app load the message.
//
// A user who is online gets no notifications. So an app in the background must
// close its event stream, or subscribe with away.
package webpush

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

const (
	// maxRequests is the maximum number of concurrent requests. Each user has
	// at most one request at a time.
	maxRequests = 256

	// maxUsers is the maximum number of users with waiting notifications, and
	// maxQueued is the maximum number of notifications that wait for one user.
	maxUsers, maxQueued = 10_000, 8

	// Hostile users could occupy all requests with slow URLs. So after a
	// request that takes longer than slowRequest, the same user must pause for
	// slowFactor times its duration. Occupying all requests permanently then
	// takes thousands of accounts.
	slowRequest, slowFactor = time.Second, 10

	// closeTimeout is the time for which Close waits for notifications.
	closeTimeout = 2 * time.Second
)

// Sender sends push notifications. Create it with [New]. It runs one goroutine
// for each user with waiting notifications.
type Sender struct {
	identity
	client          *http.Client
	log             *zap.Logger
	requests, users chan struct{} // semaphores

	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup

	mu sync.Mutex // guards queues

	// queues has the waiting notifications by user. An entry exists while the
	// goroutine of its user runs.
	queues map[string][]notification
}

// notification is the content of a push message, for push-worker.js of
// examples/page.
type notification struct {
	Title string `json:"title"`
	Body  string `json:"body"`

	// Tag is the ID of the room or thread. A notification replaces an earlier
	// notification with the same tag.
	Tag string `json:"tag"`

	RoomID string `json:"roomId"` // room to open
	Badge  int    `json:"badge"`

	tokens []string
}

// New returns a Sender.
//
// The key of the Sender is derived from secret, which must have at least 32
// random bytes and be the same on all nodes. After a change of the secret, a
// browser receives nothing until it opens the page again. So do not use the
// cluster secret, which operators may have to change.
//
// contact is a mailto: or https: URL at which push services can reach the
// operator. log must not be nil, and receives an info line for each failed
// request.
func New(secret []byte, contact string, log *zap.Logger) (*Sender, error) {
	id, err := newIdentity(secret, contact)
	if err != nil {
		return nil, err
	}
	s := &Sender{
		identity: id, client: newPublicClient(), log: log, queues: map[string][]notification{},
		requests: make(chan struct{}, maxRequests), users: make(chan struct{}, maxUsers),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// PublicKey returns the key that a page passes to PushManager.subscribe as
// applicationServerKey.
func (s *Sender) PublicKey() string { return s.publicKey }

// Close waits up to two seconds for the remaining notifications, and ends the
// goroutines. Call it after the node has stopped.
func (s *Sender) Close() {
	defer time.AfterFunc(closeTimeout, s.cancel).Stop()
	s.goroutines.Wait()
	s.cancel()
	s.client.CloseIdleConnections()
}

// Deliver queues notifications for the new messages among events, for the users
// that [chat.Node.Recipients] returns. Call it from [chat.Sink.Deliver]. It
// does not wait for the push services, unless 10,000 users already have waiting
// notifications.
func (s *Sender) Deliver(ctx context.Context, node *chat.Node, events []chat.Event) error {
	for _, e := range selectMessages(events) {
		n := newNotification(e)
		for r, err := range node.Recipients(ctx, e.Message) {
			if n.tokens = r.PushTokens; len(n.tokens) > 0 {
				err = s.enqueue(ctx, node, r.User, n)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// selectMessages returns the events of new messages. A user who floods a large
// room would cause many calls of Recipients. So selectMessages omits a message
// if a later message would replace its notifications anyway.
func selectMessages(events []chat.Event) (selected []chat.Event) {
	for _, e := range events {
		m := e.Message
		if e.Kind != client.MessageSent || m.Silent || !m.DeleteTime.IsZero() {
			continue
		}
		selected = append(slices.DeleteFunc(selected, func(old chat.Event) bool {
			hasMentions := old.Message.MentionsEveryone || len(old.Message.Mentions) > 0
			return old.RoomID == e.RoomID && old.User == e.User && (m.MentionsEveryone || !hasMentions)
		}), e)
	}
	return selected
}

// newNotification returns the notification for a message. It shortens the
// texts, because a push message has at most 4 KiB.
func newNotification(e chat.Event) notification {
	n := notification{
		Title:  e.Message.Sender,
		Body:   fmt.Sprintf("%.300s", cmp.Or(e.Message.Text, "New message")),
		Tag:    e.RoomID,
		RoomID: e.RoomID,
	}
	if e.Room.Kind == client.Thread {
		n.Title, n.RoomID = n.Title+" in a thread", e.Room.ParentID
	} else if name := cmp.Or(e.Room.DisplayName, e.Room.Name); name != "" {
		n.Title += fmt.Sprintf(" in %.60s", name)
	}
	return n
}

// enqueue adds a notification to the queue of a user. The notification replaces
// a waiting notification with the same tag. If the queue is full, the oldest
// notification is dropped.
func (s *Sender) enqueue(ctx context.Context, node *chat.Node, user string, n notification) error {
	select {
	case s.users <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("notifications of %d users wait: %w", maxUsers, ctx.Err())
	}
	s.mu.Lock()
	queue, running := s.queues[user]
	queue = append(slices.DeleteFunc(queue, func(old notification) bool { return old.Tag == n.Tag }), n)
	s.queues[user] = queue[max(0, len(queue)-maxQueued):]
	s.mu.Unlock()
	if running {
		<-s.users
		return nil
	}
	s.goroutines.Go(func() {
		defer func() { <-s.users }()
		for n, ok := s.dequeue(user); ok; n, ok = s.dequeue(user) {
			s.notifyUser(node, user, n)
		}
	})
	return nil
}

func (s *Sender) dequeue(user string) (n notification, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.queues[user]
	if len(queue) == 0 || s.ctx.Err() != nil {
		delete(s.queues, user)
		return n, false
	}
	s.queues[user] = queue[1:]
	return queue[0], true
}

// notifyUser sends a notification to each device of a user, the newest session
// first.
func (s *Sender) notifyUser(node *chat.Node, user string, n notification) {
	content := sync.OnceValue(func() []byte {
		n.Badge, _ = node.Badge(user) // 0 if the node has stopped
		b, _ := json.Marshal(n)       // never fails
		return b
	})
	for _, token := range slices.Backward(n.tokens) {
		s.requests <- struct{}{}
		start := time.Now()
		err := s.postMessage(s.ctx, token, content())
		<-s.requests
		if s.ctx.Err() != nil {
			return
		}
		if err != nil {
			s.log.Info("cannot send a push notification", zap.String("user", user), zap.Error(err))
		}
		if d := time.Since(start); d > slowRequest {
			select {
			case <-time.After(slowFactor * d):
			case <-s.ctx.Done():
			}
		}
	}
}
