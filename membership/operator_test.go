package membership

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/node"
)

// otherWins is the raft of a leader. If the leader transfers the leadership to
// b, c becomes the leader.
type otherWins struct{ Raft }

func (otherWins) Leading() bool                                    { return true }
func (otherWins) Leader() string                                   { return "c" }
func (otherWins) TransferLeadership(context.Context, string) error { return nil }
func (otherWins) Servers() ([]node.Server, uint64, error) {
	return []node.Server{{ID: "b", ServerID: "b", Voter: true}}, 1, nil
}

// TestTransferLeadership_OtherWins: the call ends if another voter has won the
// election.
func TestTransferLeadership_OtherWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Options{Self: node.Info{ID: "a", ServerID: "a"}, Raft: otherWins{}, Logger: zap.NewNop()})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		start := time.Now()
		if err := m.TransferLeadership(ctx, "b", node.Operator{}); !errors.Is(err, chaterr.ErrUnknownOutcome) || time.Since(start) > time.Minute {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}
