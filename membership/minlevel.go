package membership

import (
	"errors"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// MinLevel is the lowest feature level at which this version serves clients. It
// opens a state of a lower level, and raises that state first. It does not run
// beside a server that supports only a lower level.
const MinLevel = 3

var errBelowMinLevel = fmt.Errorf("%w: waiting for the cluster to reach feature level %d", chaterr.ErrNoLeader, MinLevel)

// minLevel returns [MinLevel], or 0 if a test lets the node act as an older
// version.
func (m *Membership) minLevel() uint32 {
	if m.options.Self.Level < MinLevel {
		return 0
	}
	return MinLevel
}

// CheckMinLevel returns an error that wraps [chaterr.ErrNoLeader] while the
// node's state is below [MinLevel], so that the node must not serve clients. It
// does not block.
func (m *Membership) CheckMinLevel() error {
	if m.options.Raft.Level() < m.minLevel() {
		return errBelowMinLevel
	}
	return nil
}

// minLevelLoop runs until the node's state has reached MinLevel.
func (m *Membership) minLevelLoop() {
	var lastError string
	for m.CheckMinLevel() != nil && wait.Sleep(m.ctx, joinInterval) {
		if !m.options.Raft.Formed() || m.options.Raft.Leader() == "" {
			continue
		}

		err := m.raiseToMinLevel()
		if errors.Is(err, errTooOld) {
			m.options.Raft.Fail(err)
			return
		}
		if err != nil && err.Error() != lastError {
			lastError = err.Error()
			m.log.Warn("cannot raise the feature level yet", zap.Uint32("level", MinLevel), zap.Error(err))
		}
	}
}

// raiseToMinLevel makes one attempt to raise the cluster to MinLevel. It returns
// errTooOld if a running server prevents that.
//
// Unlike a later level, MinLevel does not wait for a voter that is down. No node
// of this version serves meanwhile, so that voter would cause an outage.
func (m *Membership) raiseToMinLevel() error {
	servers, version, err := m.options.Raft.Servers()
	if err != nil {
		return err
	}
	levels := m.probeLevels(m.ctx, servers)

	// If only this node lags, an old server stops itself at the new level. A node
	// that is still joining cannot tell, and has nothing to report.
	isCurrent := m.options.Raft.Linearizable(m.ctx) == nil
	if !isCurrent || m.CheckMinLevel() == nil {
		return nil
	}

	if err := checkMinSupport(servers, levels); err != nil {
		return err
	}
	if !m.options.Raft.Leading() { // a leader of release cedade1b must be asked
		return m.options.Raft.RequestLevel(m.ctx, MinLevel)
	}
	return m.commitLevel(m.ctx, MinLevel, version, zap.String("reason", "this version serves no lower level"))
}

// checkMinSupport returns nil if a quorum of the voters responds, and all
// servers that respond support MinLevel. levels has their levels, by server ID.
func checkMinSupport(servers []nodeinfo.Server, levels map[string]uint32) error {
	var voters, responding int
	for _, s := range servers {
		level, responds := levels[s.ServerID]
		if responds && level < MinLevel {
			return newTooOldError(s.ID, level)
		}

		if s.Voter {
			voters++
		}
		if s.Voter && responds {
			responding++
		}
	}

	if responding <= voters/2 {
		return fmt.Errorf("only %d of the %d voters respond", responding, voters)
	}
	return nil
}

// omitTooOld removes the members through which this node must not join. It
// returns errTooOld if there are no others.
func (m *Membership) omitTooOld(members []nodeinfo.Info) ([]nodeinfo.Info, error) {
	first := members[0]
	members = slices.DeleteFunc(members, func(n nodeinfo.Info) bool { return n.Level < m.minLevel() })
	if len(members) == 0 {
		return nil, newTooOldError(first.ID, first.Level)
	}
	return members, nil
}

// errTooOld means that another node does not support MinLevel.
var errTooOld = fmt.Errorf("%w: this version cannot run beside a release before cedade1b", chaterr.ErrUpgradeNeeded)

func newTooOldError(id string, level uint32) error {
	return fmt.Errorf("%w, and %s supports only feature level %d; "+
		"stop all nodes and start them with this version, or first upgrade them one by one to cedade1b",
		errTooOld, id, level)
}
