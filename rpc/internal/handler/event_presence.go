package handler

import (
	"context"
	"slices"
	"time"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

const (
	// maxPresenceUsers is the number of users whose presence one call or stream
	// may ask for.
	maxPresenceUsers = 500

	// presenceInterval is the shortest time between two updates of the
	// presences on a stream.
	presenceInterval = 500 * time.Millisecond

	// maxUnqueuedPresences is the number of users whose presence a stream may
	// read without waiting in the fair queue.
	maxUnqueuedPresences = 32
)

// watchedUser is a user whose presence a caller has asked for.
type watchedUser struct {
	name string
	// account is 0 if the user has no account yet, or is rejected.
	account uint64

	// rejected is true if the Authorizer has rejected the user when the call
	// began.
	rejected bool

	// mustAsk is true if the permission of the Authorizer has expired. The
	// stream must ask again before it sends the next presence.
	mustAsk bool

	// isStale is true if the user may have begun or ceased to share a room with
	// the caller.
	isStale bool

	// isSent is true if the stream has sent a presence of the user, and last is
	// the latest presence that it has sent.
	isSent bool
	last   visiblePresence
}

// visiblePresence is the presence of a user as a caller may see it. The zero
// value means that the presence is hidden or unknown.
type visiblePresence struct {
	state          chatpb.PresenceState
	lastActivityMS int64
}

func (s accountService) BatchGetPresences(
	ctx context.Context, r *chatpb.BatchGetPresencesRequest,
) (*chatpb.BatchGetPresencesResponse, error) {
	users, err := s.parseWatchedUsers(ctx, "users", r.Users)
	if err != nil {
		return nil, err
	}

	resp := &chatpb.BatchGetPresencesResponse{}
	return resp, s.withQueuedView(ctx, func(v *state.View) error {
		if err := findAccounts(v, users); err != nil {
			return err
		}

		viewer := s.viewerOf(ctx, v)
		for _, u := range users {
			p, err := s.readPresence(v, viewer, u.account)
			if err != nil {
				return err
			}
			resp.Presences = append(resp.Presences, toPresence(u.name, p))
		}
		return nil
	})
}

// parseWatchedUsers returns a watchedUser for each valid name, sorted and
// without duplicates. It asks the Authorizer about each user.
func (s *Service) parseWatchedUsers(
	ctx context.Context, field string, names []string,
) (users []*watchedUser, err error) {
	if len(names) > maxPresenceUsers {
		return nil, grpcerr.Invalid(field, "has %d users, at most %d are allowed", len(names), maxPresenceUsers)
	}

	var valid []string
	for _, name := range names {
		if name, err := s.accountName(field, name); err == nil {
			valid = append(valid, name)
		}
	}
	slices.Sort(valid)
	for _, name := range slices.Compact(valid) {
		users = append(users, &watchedUser{name: name, rejected: true})
	}

	visibility := s.newVisibility(ctx)
	for _, u := range omitHiddenPresences(ctx, visibility, slices.Clone(users)) {
		u.rejected = false
	}
	return users, visibility.Err()
}

// omitHiddenPresences deletes the users whose presence the Authorizer hides.
func omitHiddenPresences(ctx context.Context, v *visibility, users []*watchedUser) []*watchedUser {
	const method = chatpb.AccountService_BatchGetPresences_FullMethodName
	return omitHiddenUsers(ctx, v, method, users, func(u *watchedUser) string { return u.name })
}

func (u *watchedUser) needsAccount() bool { return u.account == 0 && !u.rejected }

// findAccounts looks up the account of each user for whom needsAccount is true.
func findAccounts(v *state.View, users []*watchedUser) (err error) {
	for _, u := range users {
		if u.needsAccount() && err == nil {
			u.account, err = v.AccountID(u.name)
		}
	}
	return err
}

// readPresence returns the presence of an account as the viewer may see it. It
// returns the zero presence if the account is 0 or deleted.
func (s *Service) readPresence(v *state.View, viewer *state.Viewer, account uint64) (visiblePresence, error) {
	a, exists, err := v.Account(account)
	if err != nil || !exists {
		return visiblePresence{}, err
	}
	if _, sees, err := viewer.Sees(account); err != nil || !sees {
		return visiblePresence{}, err
	}

	p, lastOnlineMS := s.options.Signals.Presence(account)
	if a.Disabled { // its streams have ended, and cannot resume
		p = nodeinfo.Offline
	}

	switch p {
	case nodeinfo.Online:
		return visiblePresence{state: chatpb.PresenceState_PRESENCE_STATE_ONLINE}, nil
	case nodeinfo.Away:
		return visiblePresence{chatpb.PresenceState_PRESENCE_STATE_AWAY, max(lastOnlineMS, a.LoginTimeMS)}, nil
	default:
		return visiblePresence{chatpb.PresenceState_PRESENCE_STATE_OFFLINE, max(lastOnlineMS, a.LoginTimeMS)}, nil
	}
}

func toPresence(user string, p visiblePresence) *chatpb.Presence {
	return &chatpb.Presence{User: user, State: p.state, LastActivityTime: toTimestamp(p.lastActivityMS)}
}

// watchUsers makes the subscription report when the presence of these users
// changes, and adds their current presences to s.signals.
func (s *eventStream) watchUsers(ctx context.Context, users []*watchedUser) error {
	if err := s.withViewFor(ctx, users, func(v *state.View) error { return findAccounts(v, users) }); err != nil {
		return err
	}

	var accounts []uint64
	for _, u := range users {
		if u.account != 0 {
			accounts = append(accounts, u.account)
		}
	}
	s.sub.WatchPresence(accounts...)

	// Read the presences in a new view, which begins after WatchPresence, so
	// that no change of the privacy settings is missed.
	return s.updatePresences(ctx, users)
}

// noteSharedRooms finds the watched users who begin or cease to share a room
// with the caller through these events. The first message of a user in a direct
// room has that effect, too.
func (s *eventStream) noteSharedRooms(events []state.Event) {
	if len(s.watched) == 0 {
		return
	}

	for i := range events {
		switch e := &events[i]; {
		case e.Kind == state.MemberChanged && e.Account == s.caller.Account:
			s.updateAll = true
		case e.Kind == state.MemberChanged, e.Kind == state.MessageSent && s.watchesHidden:
			s.markStale(func(u *watchedUser) bool {
				return u.account == e.Account && (e.Kind == state.MemberChanged || u.isHidden())
			})
		}
	}
}

// markStale makes the next update read the presence of the users that match.
func (s *eventStream) markStale(match func(*watchedUser) bool) {
	for _, u := range s.watched {
		if match(u) {
			u.isStale = true
			s.hasStale = true
		}
	}
}

func (u *watchedUser) isHidden() bool { return u.account != 0 && u.last == visiblePresence{} }

// collectPresences adds the presences that have changed to s.signals, at most
// once in presenceInterval.
func (s *eventStream) collectPresences(ctx context.Context) error {
	if len(s.watched) == 0 || time.Now().Before(s.nextPresenceUpdate) {
		return nil
	}
	if s.omitOffline && !s.options.Signals.Recovering() {
		s.omitOffline = false
		s.updateAll = true
	}

	changed := s.sub.TakePresenceChanges()
	if len(changed) == 0 && !s.updateAll && !s.hasStale {
		return nil
	}
	users := s.selectWatched(func(u *watchedUser) bool {
		return s.updateAll || u.isStale || slices.Contains(changed, u.account)
	})

	s.updateAll = false
	s.hasStale = false
	s.nextPresenceUpdate = time.Now().Add(presenceInterval)
	// Changes that arrive during the interval need a wake-up at its end. The
	// timer is harmless if the stream has ended by then.
	time.AfterFunc(presenceInterval, s.sub.Wake)
	return s.updatePresences(ctx, users)
}

// updatePresences adds the presences of users to s.signals, except those that
// the client has already. A repeated presence would reveal the moment at which
// a user with hidden presence connects.
func (s *eventStream) updatePresences(ctx context.Context, users []*watchedUser) error {
	unknown := slices.DeleteFunc(slices.Clone(users), func(u *watchedUser) bool { return !u.mustAsk })
	for _, u := range omitHiddenPresences(ctx, s.visibility, unknown) {
		u.mustAsk = false
	}
	if err := s.visibility.Err(); err != nil {
		return err
	}

	return s.withViewFor(ctx, users, func(v *state.View) error {
		viewer := s.viewerOf(ctx, v)
		for _, u := range users {
			u.isStale = false
			if u.mustAsk { // the Authorizer has just rejected
				continue
			}

			p, err := s.readPresence(v, viewer, u.account)
			if err != nil {
				return err
			}
			if u.account != 0 && p == (visiblePresence{}) {
				s.watchesHidden = true
			}

			if s.omitOffline && !u.isSent && p.state == chatpb.PresenceState_PRESENCE_STATE_OFFLINE {
				continue
			}
			if !u.isSent || p != u.last {
				u.isSent = true
				u.last = p
				s.signals = append(s.signals, &chatpb.Signal{
					Kind: &chatpb.Signal_Presence{Presence: toPresence(u.name, p)},
				})
			}
		}
		return nil
	})
}

// withViewFor calls read, which reads the records of these users, with a view.
// It does nothing if there are no users. Many users cost as much as a list, so
// the read then waits in the fair queue; see withQueuedView.
func (s *eventStream) withViewFor(ctx context.Context, users []*watchedUser, read func(*state.View) error) error {
	switch {
	case len(users) == 0:
		return nil
	case len(users) <= maxUnqueuedPresences:
		return s.withView(read)
	default:
		return s.withQueuedView(ctx, read)
	}
}

func (s *eventStream) selectWatched(match func(*watchedUser) bool) (users []*watchedUser) {
	for _, u := range s.watched {
		if match(u) {
			users = append(users, u)
		}
	}
	return users
}
