package handler

import (
	"context"

	"example.com/chat/rpc/chatpb"
)

// Freshness says how old the state of a node may be after its start.
type Freshness int

const (
	// Replaying means that a crash may have taken the state back, so that it has
	// sessions which have ended and texts which were deleted.
	Replaying Freshness = iota
	// CatchingUp means that the state lacks only what has happened while the node
	// was stopped.
	CatchingUp
	// Isolated is CatchingUp for a node that finds no leader.
	Isolated
	// CaughtUp means that the state has all that was acknowledged before the
	// start.
	CaughtUp
)

// awaitFreshState keeps a restart from bringing the past back. It waits for the
// newest state, or fails with ErrNoLeader, unless the call may see the present
// state. It runs before the authentication, which reads the state, too.
func (s *Service) awaitFreshState(ctx context.Context, method string) error {
	if !s.isFreshEnough(ctx, method) {
		if err := s.waitLinearizableAnonymous(ctx); err != nil {
			return err
		}
	}

	if s.options.Freshness() == CaughtUp {
		s.servingSinceMS() // records the first call
	}
	return nil
}

func (s *Service) isFreshEnough(ctx context.Context, method string) bool {
	switch freshness := s.options.Freshness(); {
	case freshness == CaughtUp:
		return true
	case freshness == Replaying:
		return false
	case method == chatpb.EventService_Subscribe_FullMethodName, method == connectMethod:
		return false // the missed entries would arrive as new events
	case freshness == Isolated:
		return true // like a node that has lost its leader while it ran
	default:
		return firstValue(ctx, consistencyKey) == "local"
	}
}
