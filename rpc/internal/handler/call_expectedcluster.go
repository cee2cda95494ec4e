package handler

import (
	"context"

	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// expectedClusterKey is the key of optional request metadata. Its value is the
// ID of the cluster from which the caller has read what it shows.
const expectedClusterKey = "chat-cluster"

// checkExpectedCluster rejects a call whose metadata names another cluster.
// After a restore, new messages can have the sequence numbers of lost ones, so a
// call that is meant for the old cluster could change the wrong message. The
// status methods respond in any case, because they must work without a state.
func (s *Service) checkExpectedCluster(ctx context.Context, method string) error {
	values := metadata.ValueFromIncomingContext(ctx, expectedClusterKey)
	if len(values) == 0 || accessOf(method) == accessStatus {
		return nil
	}

	// Pages send the metadata with each call, and the ID never changes.
	if id := s.knownCluster.Load(); id != nil && *id == values[0] {
		return nil
	}

	return s.withView(func(v *state.View) error {
		switch id := v.ClusterID(); id {
		case "":
			return chaterr.ErrNoLeader
		case values[0]:
			s.knownCluster.Store(&id)
			return nil
		default:
			return &chaterr.ClusterError{ID: id}
		}
	})
}
