package datadir

import (
	"time"

	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/internal/peer/nodeinfo"
)

// upgradeEntry is the part of node.json that says since when all servers have
// supported a feature level.
//
// A return to an older version must begin that time again. Release cedade1b ignores
// the entry, and need not rewrite the file. But unless a newer leader sees that
// release, it takes part in an election. So the entry counts only in its term.
type upgradeEntry struct {
	nodeinfo.Upgrade
	Term uint64 `json:"term"`
}

// Upgrade returns the stored time since which all servers have supported a level,
// or the zero value.
func (d *Dir) Upgrade() nodeinfo.Upgrade { return d.Identity().Upgrade.Upgrade }

// SupportedSince returns the time of [Dir.Upgrade] if that is for a level.
func (d *Dir) SupportedSince(level uint32) time.Time { return d.Upgrade().SinceFor(level) }

// SetSupportedSince changes [Dir.Upgrade] durably. It writes only if the value or
// raft's term has changed.
func (d *Dir) SetSupportedSince(level uint32, since time.Time) error {
	var entry upgradeEntry
	if !since.IsZero() {
		term, err := raftlog.Term(d.log)
		if err != nil {
			return err
		}
		entry = upgradeEntry{nodeinfo.Upgrade{Level: level, SinceMS: since.UnixMilli()}, term}
	}

	if entry == d.Identity().Upgrade {
		return nil
	}
	return d.updateIdentity(func(id *Identity) { id.Upgrade = entry })
}

// CheckUpgrade forgets [Dir.Upgrade] if it is not for the level of this version, or
// if another version may have run since it was stored. Call it before raft starts.
func (d *Dir) CheckUpgrade(level uint32) error {
	entry := d.Identity().Upgrade
	term, err := raftlog.Term(d.log)
	if err != nil || (entry.Level == level && entry.Term == term) {
		return err
	}
	return d.SetSupportedSince(0, time.Time{})
}

// ConfirmUpgrade records that this version has run until raft's present term. Call
// it after raft has stopped, because a shutdown can cause an election.
func (d *Dir) ConfirmUpgrade() error {
	level := d.Upgrade().Level
	return d.SetSupportedSince(level, d.SupportedSince(level))
}
