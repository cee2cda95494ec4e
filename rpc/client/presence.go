package client

import (
	"context"
	"errors"
	"slices"
	"time"
	"unicode/utf8"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// MaxPresenceUsers is the maximum number of users whose presence one
// subscription or one call can ask for.
const MaxPresenceUsers = 500

// maxNameBytes is the maximum length of a name that a node accepts in a
// request.
const maxNameBytes = 256

// PresenceState says whether a user is connected.
type PresenceState int

const (
	// PresenceUnknown means that the user does not exist, or that this user may
	// not see the presence; see [Privacy] and [Client.Block].
	PresenceUnknown PresenceState = iota

	// Offline means that the user has no subscription. So that a reconnect goes
	// unnoticed, a closed subscription counts for 2 more seconds, and a
	// subscription on a failed node for up to 25 seconds.
	Offline

	// Away means that all subscriptions of the user are away; see
	// [Subscription.SetAway].
	Away

	// Online means that the user has a subscription that is not away.
	Online
)

// String returns "unknown", "offline", "away" or "online".
func (s PresenceState) String() string {
	switch s {
	case Offline:
		return "offline"
	case Away:
		return "away"
	case Online:
		return "online"
	default:
		return "unknown"
	}
}

// Presence says whether a user is connected, as one node knows it.
type Presence struct {
	// State is [PresenceUnknown] if this user may not see the presence.
	State PresenceState

	// LastActivityTime is when a user who is offline or away was last online.
	// Nodes do not store this time, so a node that has started since then
	// reports the time of the last login instead. The time is zero in the other
	// states, and before the first login.
	LastActivityTime time.Time
}

// Presences returns the current presence of up to [MaxPresenceUsers] users. The
// keys of the map are names in the form of [Account.Name]. To receive changes
// instead of polling, use [SubscribeOptions.PresenceUsers].
func (c *Client) Presences(ctx context.Context, users ...string) (map[string]Presence, error) {
	resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.BatchGetPresences,
		&chatpb.BatchGetPresencesRequest{Users: users})
	if err != nil {
		return nil, err
	}
	presences := map[string]Presence{}
	for _, p := range resp.Presences {
		presences[p.User] = toPresence(p)
	}
	return presences, nil
}

func toPresence(p *chatpb.Presence) Presence {
	return Presence{PresenceState(p.State), toTime(p.LastActivityTime)}
}

// errOptionsChanged ends the current stream of a subscription, so that the
// subscription resumes on a new stream with its new options.
var errOptionsChanged = errors.New("the options of the subscription have changed")

// WatchPresence replaces [SubscribeOptions.PresenceUsers], and returns without
// waiting for a node. If the users differ from the current list, the
// subscription resumes on a new stream. It loses no event, except the signals
// of that moment (see [EventKind.IsSignal]).
//
// Errors: [ErrInvalid] for more than [MaxPresenceUsers] users.
func (s *Subscription) WatchPresence(users ...string) error {
	users = slices.Compact(slices.Sorted(slices.Values(users)))
	// Drop names that no user can have. They could make the request impossible
	// to send, which would end the subscription.
	users = slices.DeleteFunc(users, func(name string) bool {
		return len(name) > maxNameBytes || !utf8.ValidString(name)
	})
	if len(users) > MaxPresenceUsers {
		return grpcerr.Invalid("presence_users", "has %d users, at most %d are allowed", len(users), MaxPresenceUsers)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(users, s.presenceUsers) {
		s.presenceUsers = users
		s.cancelStream(errOptionsChanged)
	}
	return nil
}

// SetAway replaces [SubscribeOptions.Away]. Like [Subscription.WatchPresence],
// it does not wait, and resumes the subscription on a new stream. Other users
// see the change to [Away] after 2 seconds, and the change to [Online]
// immediately.
func (s *Subscription) SetAway(away bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if away != s.away {
		s.away = away
		s.cancelStream(errOptionsChanged)
	}
}
