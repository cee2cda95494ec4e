package maintenance

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

// hashedCluster has the voters a, b and c, and the non-voter d. a leads, and
// has the hash 1.
type hashedCluster struct {
	consistencyReplica
	hashes   map[string]uint64 // of the other servers that respond
	verified uint64            // the hash that the leader has proposed
}

func (*hashedCluster) Consistency() state.Consistency {
	return state.Consistency{RecordedAt: 7, RecordedHash: 1}
}

func (*hashedCluster) Servers() (servers []nodeinfo.Server, _ uint64, _ error) {
	for _, id := range []string{"a", "b", "c", "d"} {
		servers = append(servers, nodeinfo.Server{ServerID: id, Voter: id != "d"})
	}
	return servers, 0, nil
}

func (m *hashedCluster) GetStateHash(_ context.Context, s nodeinfo.Server, _ uint64) (uint64, error) {
	if hash, ok := m.hashes[s.ServerID]; ok {
		return hash, nil
	}
	return 0, errors.New("no answer")
}

func (m *hashedCluster) ProposeInternal(_ context.Context, payload proto.Message) (*state.Result, error) {
	m.verified = payload.(*state.VerifyState).Hash
	return &state.Result{}, nil
}

// The leader proposes the hash of the majority of the voters. It reports
// STATES_DIFFER if there is no such hash although voters have responded.
func TestConsistencyCheck_Majority(t *testing.T) {
	for name, tt := range map[string]struct {
		hashes   map[string]uint64
		verified uint64
		differ   bool
	}{
		"a follower differs": {hashes: map[string]uint64{"b": 2, "c": 1}, verified: 1},
		"the leader differs": {hashes: map[string]uint64{"b": 2, "c": 2}, verified: 2},
		"no majority":        {hashes: map[string]uint64{"b": 2, "d": 1}, differ: true},
		"no answers":         {},
	} {
		m := &hashedCluster{hashes: tt.hashes}
		c := &ConsistencyCheck{replica: m, peers: m, serverID: "a"}
		err := c.verifyState(t.Context(), m.Consistency())

		findings := c.Findings()
		differ := len(findings) == 1 && findings[0].Code == cluster.StatesDiffer
		if m.verified != tt.verified || (err == nil) != (tt.verified != 0) || differ != tt.differ {
			t.Errorf("%s: verified the hash %d, %v, with the findings %v", name, m.verified, err, findings)
		}
	}
}
