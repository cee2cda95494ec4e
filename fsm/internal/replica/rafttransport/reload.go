package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"
)

// [raft.Raft.ReloadConfig] replaces all settings together, so concurrent callers
// would undo each other's changes. Only this file calls it.

// SetTrailingLogs changes [raft.Config.TrailingLogs]. Call it after
// [Transport.Start].
func (t *Transport) SetTrailingLogs(entries uint64) error {
	t.reloadMu.Lock()
	defer t.reloadMu.Unlock()

	r := t.raft.Load()
	c := r.ReloadableConfig()
	if c.TrailingLogs == entries {
		return nil
	}
	c.TrailingLogs = entries
	return r.ReloadConfig(c)
}

// setElectionTimeout changes [raft.Config.ElectionTimeout], also for an election
// that has begun. timeout must not be below the heartbeat timeout.
func (t *Transport) setElectionTimeout(timeout time.Duration) {
	t.reloadMu.Lock()
	defer t.reloadMu.Unlock()

	r := t.raft.Load()
	if r == nil || r.ReloadableConfig().ElectionTimeout == timeout {
		return
	}

	// A candidate restarts its timer only if the heartbeat timeout falls, so that
	// timeout first rises by a nanosecond.
	final := r.ReloadableConfig()
	final.ElectionTimeout = timeout
	raised := final
	raised.HeartbeatTimeout++
	raised.ElectionTimeout++

	for _, c := range []raft.ReloadableConfig{raised, final} {
		_ = r.ReloadConfig(c) // both are valid
	}
}
