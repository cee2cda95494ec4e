package state

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// entryFormat is the only entry format that this version writes and reads.
const entryFormat = 1

// EncodeEntry encodes commands, which NewCommand has returned, as the data of a
// log entry. timeMS is the time on the leader's clock.
func EncodeEntry(timeMS int64, commands []*fsmpb.Command) ([]byte, error) {
	return fsmpb.Append(nil, &fsmpb.Entry{Format: entryFormat, TimeMs: timeMS, Commands: commands})
}

// Batch applies log entries and writes all their changes atomically, together
// with the operations and the applied index. After a crash, the store therefore
// never contains half an entry. Commit or close a batch before you call
// NewBatch again.
type Batch struct {
	state *State
	// pebbleBatch has the writes of uncached records. The cache holds all other
	// writes until Commit.
	pebbleBatch     *pebble.Batch
	meta            *fsmpb.Meta
	tx              tx // the current command
	hash            stateHash
	events          []Event
	panics          []Panic
	touched         []block // whose messages the batch writes or deletes
	nextEventNumber uint32  // number of the next event in the entry
	hasSinks        bool    // at the start of the entry
	quota           *int64  // of the cluster, or nil if it was not read yet

	settingsChanged, removedServersChanged bool
}

// NewBatch starts a batch.
func (s *State) NewBatch() *Batch {
	if s.batchPending { // it was closed without a commit, but the cache has its writes
		s.cache.clear()
	}
	s.batchPending = true

	b := &Batch{state: s, pebbleBatch: s.db.NewBatch(), meta: proto.CloneOf(s.meta)}
	b.tx = tx{
		reader: reader{
			store:     s.db,
			cache:     s.cache,
			records:   &s.scratch.records,
			written:   &writtenRecords{batch: b.pebbleBatch},
			readCount: s.readCount,
		},
		batch: b,
	}
	return b
}

// Apply carries out the commands of one entry and returns a result for each.
//
// It fails with [chaterr.ErrUpgradeNeeded] if the entry needs a newer version,
// with [chaterr.ErrCorrupt] if the entry or a record is corrupt, with
// [chaterr.ErrDiverged] if a consistency check finds that this node has another
// state than most voters, and with another error if the store fails. After an
// error, the batch may contain half of the entry and must be closed.
func (b *Batch) Apply(index, term uint64, data []byte) ([]*Result, error) {
	commands, timeMS, err := b.decodeEntry(index, data)
	if err != nil {
		return nil, err
	}

	b.hash.reset(b.meta.Hash)
	b.SetApplied(index, term)
	b.meta.TimeMs = max(b.meta.TimeMs, timeMS)
	b.nextEventNumber = 0
	b.hasSinks = b.meta.HasSinks
	eventsBefore := len(b.events)
	if err := b.deleteOldOperations(); err != nil {
		return nil, err
	}
	if err := b.endDueRestrictions(); err != nil {
		return nil, fmt.Errorf("entry %d: %w", index, err)
	}

	b.events = slices.Grow(b.events, len(commands))
	b.tx.freeResults = make([]Result, len(commands))
	results := make([]*Result, len(commands))
	for i, d := range commands {
		if results[i], err = b.applyCommand(i, d); err != nil {
			return nil, fmt.Errorf("entry %d, command %d: %w", index, i, err)
		}
		b.hash.addNumber(uint64(results[i].Reason))
	}

	if b.hasSinks {
		if err := b.writeSinkEvents(eventsBefore); err != nil {
			return nil, err
		}
	}
	b.finishHash()
	return results, nil
}

// SetApplied records that an entry was applied. Call it for entries without
// commands, such as a change of raft's configuration. [Batch.Apply] calls it
// for entries with commands.
func (b *Batch) SetApplied(index, term uint64) {
	b.meta.Index = index
	b.meta.Term = term
}

// Commit writes the batch and returns its events in log order. It does not wait
// for the disk. After a crash, the lost entries are applied again from the raft
// log.
func (b *Batch) Commit() ([]Event, error) {
	v, err := proto.Marshal(b.meta)
	if err != nil {
		return nil, err
	}
	if err := b.writePebble(change{key: metaKey(), value: v}); err != nil {
		return nil, err
	}
	for _, entries := range &b.state.cache.dirty {
		for _, e := range entries {
			if err := b.writePebble(change{key: []byte(e.key), value: e.value}); err != nil {
				return nil, err
			}
		}
	}
	hasPendingWords, err := b.invalidateWords()
	if err != nil {
		return nil, err
	}

	if err := b.state.shared.commit(b.pebbleBatch, b.state.cache, b.meta); err != nil {
		return nil, fmt.Errorf("commit a batch of the state: %w", err)
	}
	if hasPendingWords {
		b.state.words.isDone.Store(false)
	}
	b.state.cache.markCommitted()
	b.state.importFilter.expire(b.meta.TimeMs)
	b.state.meta = b.meta
	b.state.batchPending = false

	if b.settingsChanged {
		if err := b.state.readBackupWindow(); err != nil {
			return nil, err
		}
	}
	if b.removedServersChanged {
		if err := b.state.readRemovedServers(); err != nil {
			return nil, err
		}
	}
	if b.state.deletedRanges >= maxDeletedRanges {
		b.state.deletedRanges = 0
		if _, err := b.state.db.AsyncFlush(); err != nil {
			return nil, fmt.Errorf("flush the state: %w", err)
		}
	}
	return b.events, b.pebbleBatch.Close()
}

// maxDeletedRanges is the number of deleted ranges after which the memtable is
// flushed. Pebble sorts all ranges of the memtable again after each new one,
// which takes 18 ms for 20,000.
const maxDeletedRanges = 1000

// Panics returns the commands of the batch that were quarantined because they
// panicked.
func (b *Batch) Panics() []Panic { return b.panics }

// Close discards a batch that was not committed.
func (b *Batch) Close() error { return b.pebbleBatch.Close() }

// decodedCommand is a command of an entry with its decoded payload.
type decodedCommand struct {
	command *fsmpb.Command
	kind    *commandKind
	payload proto.Message // nil if it cannot be decoded
}

// decodeEntry decodes all commands of an entry before the first one is carried
// out. It returns [chaterr.ErrUpgradeNeeded] if the entry has unknown fields: a
// newer version, which knows them, would apply the entry differently.
func (b *Batch) decodeEntry(index uint64, data []byte) ([]decodedCommand, int64, error) {
	e, err := b.state.scratch.decodeEntry(data)
	if err != nil {
		return nil, 0, fmt.Errorf("entry %d: %w: %w", index, chaterr.ErrCorrupt, err)
	}
	if e.Format != entryFormat || hasUnknownFields(e) {
		return nil, 0, fmt.Errorf("entry %d has format %d, this binary knows format %d: %w",
			index, e.Format, entryFormat, chaterr.ErrUpgradeNeeded)
	}

	commands := b.state.scratch.commands[:0]
	for i, c := range e.Commands {
		k := commandKinds[c.Kind]
		if k == nil || k.level > b.meta.Level || isNewerCommand(c) {
			return nil, 0, fmt.Errorf("entry %d, command %d is of kind %d, "+
				"this binary supports level %d and the cluster is at level %d: %w",
				index, i, c.Kind, b.state.maxLevel, b.meta.Level, chaterr.ErrUpgradeNeeded)
		}

		p, err := k.decodePayload(c)
		if err != nil {
			p = nil // every node rejects the command
		} else if k.hasUnknownFields(p) {
			return nil, 0, fmt.Errorf("entry %d, command %d: a %v with unknown fields: %w",
				index, i, c.Kind, chaterr.ErrUpgradeNeeded)
		}
		commands = append(commands, decodedCommand{c, k, p})
	}

	b.state.scratch.commands = commands
	return commands, e.TimeMs, nil
}

func hasUnknownFields(m proto.Message) bool { return len(m.ProtoReflect().GetUnknown()) > 0 }

// applyCommand carries out one command. A rejected command changes nothing.
func (b *Batch) applyCommand(number int, d decodedCommand) (*Result, error) {
	t := &b.tx
	t.reset(d)
	r, p := t.runWithRecover(d)
	if t.err != nil {
		return nil, t.err
	}
	if p != nil {
		b.quarantineCommand(number, p)
	}
	if r.Reason != fsmpb.Reason_REASON_UNSPECIFIED || r.Duplicate {
		b.events = b.events[:t.eventsBefore]
		return r, nil
	}

	for _, c := range t.changes {
		if err := b.writeChange(c); err != nil {
			return nil, err
		}
	}
	if len(d.command.OperationId) > 0 {
		b.state.recentOperations.add(&t.operationID)
	}
	b.nextEventNumber += uint32(len(b.events) - t.eventsBefore)
	b.meta.LastId = t.lastID
	b.meta.RestrictionEndMs = t.restrictionEndMS

	// A deletion counts too, because deleting a reply writes the root message
	// of its thread again.
	if d.kind.notifies || d.command.Kind == fsmpb.Kind_KIND_DELETE_MESSAGES {
		r.ExtraBytes = t.extraBytes(d.command)
	}
	r.FreedSpace = t.freedSpace()
	r.OverQuota = t.overQuota && !r.FreedSpace
	if !d.kind.compares {
		b.meta.Changes++
	}
	return r, nil
}

// writeChange adds a change of a command that succeeded. It copies the change,
// because the next command reuses the memory.
func (b *Batch) writeChange(c change) error {
	b.hash.addChange(c)
	if c.key[0] == keyMessage {
		b.touchBlocks(c)
	}
	b.dropChangedNames(c)

	switch {
	case !isCached(c.key):
		return b.writePebble(c)
	case c.key[0] == keyUsage:
		b.state.cache.overwrite(c.key, c.value)
	default:
		b.state.cache.write(c.key, bytes.Clone(c.value))
	}
	return nil
}

func (b *Batch) writePebble(c change) error {
	if c.end != nil {
		b.state.deletedRanges++
		return b.pebbleBatch.DeleteRange(c.key, c.end, nil)
	}
	if c.value == nil {
		return b.pebbleBatch.Delete(c.key, nil)
	}
	return b.pebbleBatch.Set(c.key, c.value, nil)
}

// deleteOldOperations deletes the operations that are older than
// OperationWindow. Their IDs are rejected for their age, so the records are no
// longer needed.
func (b *Batch) deleteOldOperations() error {
	cutoff := b.meta.TimeMs - OperationWindow.Milliseconds()
	if cutoff < b.meta.ForgottenMs+operationCleanupInterval.Milliseconds() {
		return nil
	}
	from := b.meta.ForgottenMs // ranges that begin at 0 would be nested, at a quadratic cost
	b.meta.ForgottenMs = cutoff
	return b.pebbleBatch.DeleteRange(operationKey(minULID(from), 0), operationKey(minULID(cutoff), 0), nil)
}
