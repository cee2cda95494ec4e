package membership

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/peer/nodeinfo"
)

// promotingRaft is the raft of the leader "a". It records a promotion.
type promotingRaft struct {
	fakeServers
	promoted string
}

func (*promotingRaft) Leader() string                     { return "a" }
func (*promotingRaft) Applied() uint64                    { return 0 }
func (*promotingRaft) Clock() (wall, now time.Time)       { return time.Now(), time.Now() }
func (*promotingRaft) SetUsageLimit(int64)                {}
func (*promotingRaft) RemovedServers() []nodeinfo.Removal { return nil }

func (r *promotingRaft) AddVoter(serverID, _ string, _ uint64) error {
	r.promoted = serverID
	return nil
}

// dyingPeers are servers of which some die at a given time. The server "e"
// needs a second to respond, and the others respond at once.
type dyingPeers struct {
	Peers
	dying []string
	death time.Time
}

func (p dyingPeers) Probe(_ context.Context, id, _ string) (nodeinfo.Info, error) {
	if id == "e" {
		time.Sleep(time.Second)
	}
	if slices.Contains(p.dying, id) && time.Now().After(p.death) {
		return nodeinfo.Info{}, errLost
	}
	return nodeinfo.Info{ID: id, ServerID: id}, nil
}

// TestReconcileServers_DeathBeforePromotion: servers respond to the leader, and
// die while it waits for a slow one. The leader then promotes a standby only if
// a quorum of the future voters is still alive.
func TestReconcileServers_DeathBeforePromotion(t *testing.T) {
	servers := []nodeinfo.Server{
		{ID: "a", ServerID: "a", Voter: true},
		{ID: "b", ServerID: "b", Voter: true},
		{ID: "c", ServerID: "c", Voter: true},
		{ID: "d", ServerID: "d"},
		{ID: "e", ServerID: "e"},
	}

	for name, tt := range map[string]struct {
		dying    []string
		promoted string
	}{
		"a voter":                 {[]string{"c"}, "d"},
		"a voter and the standby": {[]string{"c", "d"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := &promotingRaft{}
				peers := &dyingPeers{}
				m := New(Options{
					Self:        nodeinfo.Info{ID: "a", ServerID: "a", MaxVoters: 5},
					Raft:        leader,
					Peers:       peers,
					Store:       &memoryStore{},
					AddressBook: NewAddressBook(),
					Logger:      zap.NewNop(),
				})
				m.contactServers(servers)
				time.Sleep(stableFor)

				peers.dying = tt.dying
				peers.death = time.Now().Add(time.Second / 2)
				m.reconcileServers(servers, 1)

				assert.Equal(t, tt.promoted, leader.promoted)
			})
		})
	}
}
