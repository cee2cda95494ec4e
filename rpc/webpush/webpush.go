// Package webpush notifies browsers of new messages and invitations with Web
// Push (RFC 8030, 8291 and 8292). It also removes the text of a deleted message
// from the screen. Add a [Sender] to the sinks of each node:
//
//	push, err := webpush.New(secret, "mailto:admin@example.com", logger)
//	defer push.Close()
//	options.Sinks = map[string]chat.Sink{
//		"push": {Deliver: push.Deliver, MaxLag: time.Hour},
//	}
//
// The page of [chat.Node.Handler] needs only [Sender.PublicKey] in
// [chat.Page.PushKey]. A page with the web components passes that key to
// configure as pushKey. Any other page subscribes with the key, and stores its
// PushSubscription as JSON in the push token of its session. All of this also
// works for the users of a [chat.Options.Authenticator].
//
// Users choose the URLs to which notifications go. So the package calls only
// the push services of Chrome, Edge, Firefox and Safari, follows no redirect,
// and removes a token that its service does not know.
//
// A slow service must not delay the notifications of everybody else. So the
// sink does not wait, and notifications are sent in the background. If a push
// service fails, a notification is retried with backoff for about an hour,
// unless its message is read or deleted meanwhile. The Sender follows a
// Retry-After of up to an hour, and does not retry a request that the service
// calls wrong, as with 400 or 403. Waiting notifications are only in memory, so
// a failover drops them. The message stays unread in any case.
//
// A retry, or a first attempt that has waited for five seconds, goes only to
// the devices that [chat.Node.PushTokens] still returns, and waits while that
// call fails. So a device that has logged out gets only what was already on its
// way; a push service keeps that for up to a day.
//
// # Only news and deletions
//
// Browsers demand a notification for each push message, and Firefox and Safari
// otherwise end the subscription. So devices get only news, and deletions, which
// appear as "Message deleted". A message that is edited, or read on another
// device, keeps its notification and its badge. No iPhone was tried; see
// examples/docs/reference/known-issues.md.
//
// # FCM and APNs
//
// This package does not notify mobile apps, but your own [chat.Sink] can do so
// with [chat.Node.Recipients]. The app stores its device token as the push
// token, with a prefix such as "fcm:" or "apns:". The sink selects the service
// by this prefix.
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
// number of the message, and let the app load the message. Send the other
// actions as data messages (FCM) or background notifications (APNs).
//
// A user who is online gets no notifications. So an app in the background must
// close its event stream, or subscribe with away. In JavaScript, it sets
// Client.background; see examples/docs/howto/mobile.md.
package webpush

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

const (
	// maxRequests is the maximum number of concurrent requests. Each user has
	// at most one request at a time.
	maxRequests = 256

	// maxUsers is the maximum number of users with waiting notifications.
	maxUsers = 10_000

	// maxQueued is the maximum number of notifications that wait for one user.
	maxQueued = 32

	// The backoff of a notification doubles from minBackoff to maxBackoff.
	// After maxRetries, the notification is dropped.
	minBackoff = time.Second
	maxBackoff = 2048 * time.Second
	maxRetries = 12

	// maxRetryTime ends the retries that Retry-After has delayed. Without such a
	// delay, they take 68 minutes.
	maxRetryTime = 75 * time.Minute

	// maxTokenAge is the time for which a first attempt trusts its tokens. Most
	// notifications thus need no check, and can be sent after the node stops.
	maxTokenAge = 5 * time.Second

	// closeTimeout is the time for which Close waits for notifications.
	closeTimeout = 2 * time.Second
)

// Sender sends push notifications. Create it with [New]. It runs one goroutine
// for each user with waiting notifications.
type Sender struct {
	*identity
	client          *http.Client
	log             *zap.Logger
	requests, users chan struct{} // semaphores

	// pauseEnds has the end of each Retry-After, by push token. A pause for the
	// whole service would let one user delay the notifications of all others.
	pauseEnds cache[time.Time]

	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup

	mu sync.Mutex // guards queues and devices

	// queues has the waiting notifications by user. An entry exists while the
	// goroutine of its user runs.
	queues  map[string][]notification
	devices devices
}

// cache is an LRU cache. With its generic type in a field, each application
// would compile that type again.
type cache[V any] interface {
	Add(key string, value V) (hasEvicted bool)
	Get(key string) (value V, ok bool)
}

// The actions of push messages.
const (
	actionShow   = "show"   // show the notification, and alert the user
	actionUpdate = "update" // replace its texts, if it is still waiting
	actionClose  = "close"  // close it, if it is shown
)

// notification is the content of a push message, for push-worker.js of
// rpc/web/page.
type notification struct {
	Action string `json:"action"`
	Title  string `json:"title,omitempty"`
	Body   string `json:"body,omitempty"`

	// ID is the cursor of the event, by which a device recognizes a duplicate.
	ID string `json:"id,omitempty"`

	// Tag is the ID of the room or thread. A notification replaces an earlier
	// notification with the same tag.
	Tag string `json:"tag,omitempty"`

	RoomID string `json:"roomId,omitempty"` // room to open

	// FirstSeq and LastSeq select the messages, as in [chat.Recipient].
	FirstSeq uint64 `json:"firstSeq"`
	LastSeq  uint64 `json:"lastSeq"`

	Badge *int `json:"badge,omitempty"` // nil if the node cannot count

	// IsDeletion is true if the push message removes the text of a deleted or
	// expired message from the screen.
	IsDeletion bool `json:"isDeletion,omitempty"`

	tokens         []string
	tokenTime      time.Time // when tokens were read; zero for a leftover
	term           uint64    // of the leader that received the event
	isBulkDeletion bool      // of a room, or of its expired messages
	closesLeftover bool      // see [leftover]

	// These fields are zero until an attempt has failed.
	retries   int
	failTime  time.Time // of the first attempt
	retryTime time.Time
}

// isVisible reports whether a device shows a notification for n. Browsers punish
// any other push message: Firefox unsubscribes after at most 16 of them and
// Safari after three, and Chrome shows a text of its own.
func (n *notification) isVisible() bool { return n.Action == actionShow || n.IsDeletion }

// covers reports whether n updates or closes the notification shown.
func (n *notification) covers(shown *notification) bool {
	isInRange := n.FirstSeq <= shown.FirstSeq && shown.FirstSeq <= n.LastSeq
	return (shown.Tag == n.Tag && isInRange) || (shown.RoomID == n.Tag && n.closesRoom())
}

// closesRoom reports whether n closes all notifications of a room and of its
// threads.
func (n *notification) closesRoom() bool { return n.Action == actionClose && n.FirstSeq == 0 }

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
		identity: id,
		client:   newClient(),
		log:      log,
		queues:   map[string][]notification{},
		requests: make(chan struct{}, maxRequests),
		users:    make(chan struct{}, maxUsers),
	}
	s.pauseEnds, _ = lru.New[string, time.Time](maxUsers) // fails only for a size below 1
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// PublicKey returns the key that a page passes to PushManager.subscribe as
// applicationServerKey.
func (s *Sender) PublicKey() string { return s.publicKey }

// Close waits up to two seconds for the remaining notifications, and ends the
// goroutines. Call it after the node has stopped.
func (s *Sender) Close() {
	timer := time.AfterFunc(closeTimeout, s.cancel)
	defer timer.Stop()

	s.goroutines.Wait()
	s.cancel()
	s.client.CloseIdleConnections()
}

// Deliver queues push messages for the users that [chat.Node.Recipients]
// returns for the events. Call it from [chat.Sink.Deliver]. It does not wait
// for the push services, unless 10,000 users already have waiting
// notifications.
func (s *Sender) Deliver(ctx context.Context, node *chat.Node, events []chat.Event) error {
	term := node.Status().Term
	s.mu.Lock()
	s.devices.beginTerm(term)
	s.mu.Unlock()

	for _, e := range omitReplaced(events) {
		for r, err := range node.Recipients(ctx, e) {
			if len(r.PushTokens) > 0 {
				err = s.enqueue(ctx, node, r, newNotification(e, r))
			}
			if err != nil {
				return err
			}
		}
		if err := s.closeLeftovers(ctx, node, e); err != nil {
			return err
		}
	}
	return nil
}

// closeLeftovers queues a push message for each [leftover] whose message an
// event deletes.
func (s *Sender) closeLeftovers(ctx context.Context, node *chat.Node, e chat.Event) error {
	s.mu.Lock()
	deletions := s.devices.findDeletedLeftovers(e)
	s.mu.Unlock()

	for place, n := range deletions {
		if err := s.enqueue(ctx, node, chat.Recipient{User: place.user}, n); err != nil {
			return err
		}
		chat.ReportProgress(ctx)
	}
	return nil
}

// omitReplaced returns the events without the new messages whose notifications
// a later message would replace anyway. A user who floods a large room would
// otherwise cause many calls of Recipients. A streamed message can arrive after
// newer messages. It does not replace them, because it may be read already.
func omitReplaced(events []chat.Event) (kept []chat.Event) {
	for _, e := range events {
		if m := e.Message; e.Kind == client.MessageSent && !m.Silent && m.DeleteTime.IsZero() {
			kept = slices.DeleteFunc(kept, func(old chat.Event) bool {
				hasMentions := old.Message.MentionsEveryone || len(old.Message.Mentions) > 0
				hasSameSource := old.Kind == client.MessageSent && old.RoomID == e.RoomID && old.User == e.User
				wouldLoseMentions := hasMentions && !m.MentionsEveryone
				return hasSameSource && old.Message.Seq < m.Seq && !wouldLoseMentions
			})
		}
		kept = append(kept, e)
	}
	return kept
}

// newNotification returns the push message for a recipient of an event. It
// shortens the texts, because a push message has at most 4 KiB.
func newNotification(e chat.Event, r chat.Recipient) notification {
	n := notification{
		Action:    actionClose,
		Tag:       r.RoomID,
		FirstSeq:  r.FirstSeq,
		LastSeq:   r.LastSeq,
		tokens:    r.PushTokens,
		tokenTime: time.Now(),
	}

	switch r.Action {
	case chat.ShowNotification:
		n.Action = actionShow
		n.ID = e.Cursor
	case chat.UpdateNotification:
		n.Action = actionUpdate
	default:
		isExpiry := e.Kind == client.RoomChanged
		n.IsDeletion = deletesMessage(e)
		n.isBulkDeletion = deletesRoom(e) || isExpiry
		return n
	}

	n.Title = fmt.Sprintf("%.64s", cmp.Or(r.From, "Somebody"))
	n.RoomID = cmp.Or(e.Room.ParentID, e.RoomID)
	n.Body = fmt.Sprintf("%.300s", cmp.Or(e.Message.Text, "New message"))
	if e.Kind == client.MemberChanged {
		n.Body = "You were invited to this room."
	}

	switch room := e.Room; {
	case room.Kind == client.Thread:
		n.Title += " in a thread"
	case room.DisplayName != "":
		n.Title += fmt.Sprintf(" in %.60s", room.DisplayName)
	case room.Name != "" && room.Key == "": // a key is not for users
		n.Title += fmt.Sprintf(" in %.60s", room.Name)
	}
	return n
}
