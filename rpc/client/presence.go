package client

import (
	"context"
	"errors"
	"slices"
	"time"
	"unicode/utf8"

	"example.com/chat/internal/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// MaxPresenceUsers is the number of users whose presence one subscription or
// call can ask for.
const MaxPresenceUsers = 500

// maxNameBytes is the length above which nodes accept no name.
const maxNameBytes = 256

// PresenceState says whether a user is connected.
type PresenceState int

const (
	// PresenceUnknown: the user does not exist, or this user may not see the
	// presence; see Privacy and Client.Block.
	PresenceUnknown PresenceState = iota
	// Offline: the user has no subscription. A closed one counts for 2 more
	// seconds, and one on a failed node for up to 25.
	Offline
	// Away: all subscriptions of the user are away, see Subscription.SetAway.
	Away
	// Online: the user has a subscription that is not away.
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
	State PresenceState
	// LastActivityTime is when a user who is offline or away was last online.
	// If the node has started since then, it is the time of the last login. It
	// is zero in the other states, and before the first login.
	LastActivityTime time.Time
}

// Presences returns the current presence of up to MaxPresenceUsers users, by
// their names as in Account.Name. To receive changes, use
// SubscribeOptions.PresenceUsers.
func (c *Client) Presences(ctx context.Context, users ...string) (map[string]Presence, error) {
	resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.BatchGetPresences, &chatpb.BatchGetPresencesRequest{Users: users})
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

// errOptionsChanged ends a stream, which the subscription resumes with its new
// options.
var errOptionsChanged = errors.New("the options of the subscription have changed")

// WatchPresence replaces SubscribeOptions.PresenceUsers. It does not wait. If
// the users have changed, the subscription resumes on a new stream, and misses
// the signals of that moment. Errors: ErrInvalid for more than MaxPresenceUsers
// users.
func (s *Subscription) WatchPresence(users ...string) error {
	users = slices.Compact(slices.Sorted(slices.Values(users)))
	// No user has such a name, and a request that cannot be sent would end the
	// subscription.
	users = slices.DeleteFunc(users, func(name string) bool { return len(name) > maxNameBytes || !utf8.ValidString(name) })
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

// SetAway replaces SubscribeOptions.Away, in the same way as WatchPresence.
// Others see Away after 2 seconds, and Online at once.
func (s *Subscription) SetAway(away bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if away != s.away {
		s.away = away
		s.cancelStream(errOptionsChanged)
	}
}

// WatchPresence replaces MirrorOptions.PresenceUsers, see
// Subscription.WatchPresence.
func (m *Mirror) WatchPresence(users ...string) error { return m.events.WatchPresence(users...) }

// SetAway replaces MirrorOptions.Away, see Subscription.SetAway.
func (m *Mirror) SetAway(away bool) { m.events.SetAway(away) }
