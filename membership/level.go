package membership

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// RaiseLevel raises the feature level of the cluster at the request of an
// operator. It has no effect if the cluster has this level. by names the
// operator for the audit log.
//
// It fails with [chaterr.ErrUpgradeNeeded] if a server does not support the
// level or does not respond, and with [chaterr.ErrInvalid] if the cluster has a
// higher level. On a node that is not the leader, it fails with
// [chaterr.ErrNoLeader].
func (m *Membership) RaiseLevel(ctx context.Context, level uint32, by nodeinfo.Operator) error {
	if err := m.options.Raft.Linearizable(ctx); err != nil {
		return err
	}
	if current := m.options.Raft.Level(); level < current {
		return fmt.Errorf("%w: the cluster is at feature level %d, and its level never decreases; "+
			"to return to an older version, restore an earlier backup", chaterr.ErrInvalid, current)
	}
	return m.raiseLevel(ctx, level, zap.String("operator", by.Name), zap.String("address", by.Address))
}

// RaiseLevelForCommand is like [Membership.RaiseLevel], for a command that
// needs the level.
func (m *Membership) RaiseLevelForCommand(ctx context.Context, level uint32) error {
	return m.raiseLevel(ctx, level, zap.String("reason", "a call uses a feature of this level"))
}

// raiseLevel raises the feature level if all servers support it. cause goes to
// the audit log.
//
// It calls the servers, because gossip and the contacts may still have the
// level of the binary that a server ran before its restart.
func (m *Membership) raiseLevel(ctx context.Context, level uint32, cause ...zap.Field) error {
	if !m.options.Raft.Leading() {
		return chaterr.ErrNoLeader
	}
	if m.options.Raft.Level() >= level {
		return nil
	}

	// The calls come before the lock, so that requests that must fail do not
	// keep servers from joining.
	servers, version, err := m.options.Raft.Servers()
	if err != nil {
		return err
	}
	if err := m.checkSupport(level, servers, m.probeLevels(ctx, servers)); err != nil {
		return err
	}
	return m.commitLevel(ctx, level, version, cause...)
}

// commitLevel raises the feature level, unless raft's configuration has changed
// since the version whose servers the caller has checked.
func (m *Membership) commitLevel(ctx context.Context, level uint32, version uint64, cause ...zap.Field) error {
	_, newest, err := m.lockConfig(ctx) // keeps servers with a lower level out
	if err != nil {
		return err
	}
	defer m.unlockConfig()

	if m.options.Raft.Level() >= level {
		return nil
	}
	if newest != version {
		return errServersChanged
	}

	// A caller that gives up must not release the lock before the level has
	// risen, or cause a change without a line in the audit log.
	if err := m.options.Raft.RaiseLevel(m.ctx, level); err != nil {
		return err
	}
	m.audit.Info("raised the feature level of the cluster", append(cause, zap.Uint32("level", level))...)
	return nil
}

// probeLevels calls all servers concurrently. It returns the levels of those
// that respond, by server ID. It does not wait for a server that both the
// leader and gossip have given up.
func (m *Membership) probeLevels(ctx context.Context, servers []nodeinfo.Server) map[string]uint32 {
	var mu sync.Mutex // guards levels
	levels := map[string]uint32{}

	contacts := m.currentContacts()
	var calls sync.WaitGroup
	for _, s := range servers {
		if contacts[s.ServerID].unanswered >= silentAfter && !m.isAlive(s.ID) {
			continue
		}
		calls.Go(func() {
			info, works := m.checkServer(ctx, s)
			if !works {
				return
			}

			mu.Lock()
			defer mu.Unlock()
			levels[s.ServerID] = info.Level
		})
	}
	calls.Wait()
	return levels
}

// checkSupport returns an error if a server prevents a level. levels has the
// levels of the servers that respond, by server ID.
//
// A voter that does not respond prevents each level. A non-voter that does not
// respond does so only while gossip sees it. If that non-voter returns with an
// older binary, it stops until it is upgraded, but the cluster has as many
// voters as before.
func (m *Membership) checkSupport(level uint32, servers []nodeinfo.Server, levels map[string]uint32) error {
	for _, s := range servers {
		switch supported, responds := levels[s.ServerID]; {
		case responds && supported < level:
			return fmt.Errorf("%w: the call needs feature level %d, and %s supports only level %d; upgrade %[3]s",
				chaterr.ErrUpgradeNeeded, level, s.ID, supported)
		case !responds && (s.Voter || m.isAlive(s.ID)):
			return fmt.Errorf("%w: the call needs feature level %d, and %s does not respond, "+
				"so it may have an older version; start %[3]s with the new version, or remove it",
				chaterr.ErrUpgradeNeeded, level, s.ID)
		}
	}
	return nil
}

// pendingLevel returns the highest level to which the cluster could rise,
// judging by the leader's last calls, or 0 if it cannot rise.
func (m *Membership) pendingLevel(servers []nodeinfo.Server, contacts map[string]contact) uint32 {
	level := m.options.Self.Level
	levels := map[string]uint32{}
	for serverID, c := range contacts {
		if c.unanswered == 0 {
			levels[serverID] = c.info.Level
			level = min(level, c.info.Level)
		}
	}

	if len(levels) == 0 || level <= m.options.Raft.Level() || m.checkSupport(level, servers, levels) != nil {
		return 0
	}
	return level
}

// isAlive reports whether gossip considers a node alive.
func (m *Membership) isAlive(id string) bool {
	return slices.ContainsFunc(m.Alive(), func(n nodeinfo.Info) bool { return n.ID == id })
}
