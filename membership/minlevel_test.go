package membership

import (
	"context"
	"errors"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

func TestRaiseToMinLevel(t *testing.T) {
	for name, tt := range map[string]struct {
		levels   map[string]uint32
		want     uint32
		isTooOld bool
	}{
		"all support it":      {map[string]uint32{"b": 3, "c": 4}, MinLevel, false},
		"a voter is down":     {map[string]uint32{"b": 3, "c": 0}, MinLevel, false},
		"no quorum responds":  {map[string]uint32{"b": 0, "c": 0, "standby": 3}, 1, false},
		"a voter is old":      {map[string]uint32{"b": 3, "c": 2}, 1, true},
		"a non-voter is old":  {map[string]uint32{"b": 3, "standby": 1}, 1, true},
		"a non-voter is down": {map[string]uint32{"standby": 0}, MinLevel, false},
	} {
		m, raft, _ := newLevelTest(tt.levels)
		err := m.raiseToMinLevel()
		assert.Equal(t, tt.want, raft.level, name)
		assert.Equal(t, tt.isTooOld, errors.Is(err, errTooOld), name)
		assert.Equal(t, tt.want == MinLevel, m.CheckMinLevel() == nil, name)
	}
}

// fakeFollower is the raft of a follower. Its leader has leaderLevel.
type fakeFollower struct {
	*fakeServers
	leaderLevel uint32
}

func (*fakeFollower) Leading() bool { return false }

func (f *fakeFollower) Linearizable(context.Context) error {
	f.level = f.leaderLevel
	return nil
}

func (f *fakeFollower) RequestLevel(_ context.Context, level uint32) error {
	f.leaderLevel = level
	return nil
}

// A leader of release cedade1b raises the level only if it is asked to.
func TestRaiseToMinLevel_AsksLeader(t *testing.T) {
	m, raft, _ := newLevelTest(map[string]uint32{"b": 3, "c": 3})
	follower := &fakeFollower{raft, 2}
	m.options.Raft = follower
	assert.NoError(t, m.raiseToMinLevel())
	assert.Equal(t, MinLevel, follower.leaderLevel)
}

// An old server does not stop a node that only lags behind its cluster.
func TestRaiseToMinLevel_Lagging(t *testing.T) {
	m, raft, _ := newLevelTest(map[string]uint32{"b": 3, "c": 2})
	m.options.Raft = &fakeFollower{raft, MinLevel}
	assert.NoError(t, m.raiseToMinLevel())
	assert.NoError(t, m.CheckMinLevel())
}

// An old node that joined before the level has risen would stop all others.
func TestAdmitNode_BelowMinLevel(t *testing.T) {
	m, _, _ := newLevelTest(nil)
	assert.IsError(t, m.admitNode(t.Context(), nodeinfo.Info{ID: "d", Address: "d:1", Level: 2}), chaterr.ErrUpgradeNeeded)
}
