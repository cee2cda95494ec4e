package state

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// CurrentLevel is the highest feature level that this version supports.
//
// During a rolling upgrade, old and new versions apply the same log, and a node
// stops at an entry that it does not understand. So each release that adds to
// the log has a higher level. Once all its servers support that level, a
// cluster rises to it when a command or an operator needs it, or after three days.
//
// Level 2 lets a member who may no longer react remove an earlier reaction.
// Level 3 has the rules that keep hidden users hidden, and deleted users
// deleted, and changes that name their fields; CHANGELOG.md lists them.
// Level 4 keeps expired messages until the sinks have received them, remembers
// that a deleted account was a bot, and acts only on what a user has seen. It
// has mutes, bans with an end, rooms with a lifetime, and reports that outlast
// their room.
const CurrentLevel = 4

// firstLevel is the level of a state without entries, in every version.
const firstLevel = 1

// raiseLevel raises the level of the cluster. It never lowers the level. A node
// whose version does not support the new level stops before this entry.
func (t *tx) raiseLevel(c *RaiseLevel) *Result {
	if supported := t.batch.state.maxLevel; c.Level > supported {
		t.failEntry(fmt.Errorf("the cluster goes to level %d, this binary supports level %d: %w",
			c.Level, supported, chaterr.ErrUpgradeNeeded))
	}

	if t.batch.meta.Level < 3 && c.Level >= 3 {
		// An application may keep the IDs of rooms that it has moved to another
		// cluster, where they must not name the rooms of others.
		t.lastID += c.SkippedIds
		t.putStorageSecret(c.StorageSecret)
	}
	t.batch.meta.Level = max(t.batch.meta.Level, c.Level)
	return &Result{}
}

// RequiredLevel returns the level that the cluster must have before a command
// may be proposed: the level of the command, or that of the newest field that
// the command uses. It returns 0 if this binary does not know the command. A
// [RaiseLevel] needs the level that it sets, so that a node can forward one to
// ask the leader for that level.
//
// cluster is the level that the cluster has. If this level allows all fields of
// the command, RequiredLevel saves the time to decode the payload, and returns
// the level of the command.
func RequiredLevel(c *Command, cluster uint32) uint32 {
	k := commandKinds[c.Kind]
	if k == nil {
		return 0
	}
	level := max(k.level, firstLevel)
	if k.newestField() <= cluster && c.Kind != fsmpb.Kind_KIND_RAISE_LEVEL {
		return level // without decoding the payload
	}

	p, err := k.decodePayload(c)
	if err != nil {
		return level // applying the command rejects the payload
	}
	if raise, ok := p.(*RaiseLevel); ok {
		return max(level, raise.Level)
	}

	// Range fails only if the function returns an error.
	_ = protorange.Range(p.ProtoReflect(), func(v protopath.Values) error {
		if step := v.Index(-1).Step; step.Kind() == protopath.FieldAccessStep {
			level = max(level, k.fields[step.FieldDescriptor().FullName()])
		}
		return nil
	})
	return level
}

// newestField returns the highest level of the fields that were added to the
// command, or 0.
func (k *commandKind) newestField() (level uint32) {
	for _, l := range k.fields {
		level = max(level, l)
	}
	return level
}

// DryRun returns the error with which the state would reject a command if the
// cluster had a higher level, or nil. It changes nothing. nowMS is the time of
// the cluster. This binary must support the command and the level.
func (v *View) DryRun(c *Command, level uint32, nowMS int64) error {
	return v.newDryRun(level, nowMS).dryRun(c)
}

// newDryRun returns a tx that reads the view, and whose writes go nowhere. It
// finds the state that the first command of the next entry would find.
func (v *View) newDryRun(level uint32, nowMS int64) *tx {
	meta := proto.CloneOf(v.meta)
	meta.Index++
	meta.Level = level
	meta.TimeMs = max(meta.TimeMs, nowMS)

	// The command gets a State of its own, which has no store to write to and
	// shares no memory with the State that applies the log.
	s := &State{
		meta:             meta,
		maxLevel:         level,
		cache:            newCache(cacheGenerationBytes),
		recentOperations: &recentOperations{knownSince: math.MaxInt64},
		names:            newNameCaches(),
		importFilter:     importFilter{size: importFilterWords},
	}
	b := &Batch{state: s, pebbleBatch: new(pebble.Batch), meta: meta, hasSinks: meta.HasSinks}
	t := &b.tx
	t.batch = b
	t.reader = reader{
		store:   v.store,
		cache:   s.cache,
		records: &s.scratch.records,
		written: &writtenRecords{batch: b.pebbleBatch},
	}
	t.err = b.endDueRestrictions()
	t.freeResults = make([]Result, 1)
	return t
}

func (t *tx) dryRun(c *Command) error {
	d := decodedCommand{command: c, kind: commandKinds[c.Kind]}
	if p, err := d.kind.decodePayload(c); err == nil {
		d.payload = p
	}

	t.reset(d)
	r, _ := t.runWithRecover(d) // a panic is a rejection
	return cmp.Or(t.err, Err(r))
}

// Supported reports whether a node that supports the feature level maxLevel can
// apply a command that another node has encoded. It cannot if the other node
// runs a newer version, and the command has a kind, a field or a level that
// only the newer version knows.
func Supported(c *Command, maxLevel uint32) bool {
	k := commandKinds[c.Kind]
	if k == nil || isNewerCommand(c) {
		return false
	}

	p, err := k.decodePayload(c)
	if err != nil {
		return true // applying the command rejects the payload
	}
	if raise, ok := p.(*RaiseLevel); ok && raise.Level > maxLevel {
		return false
	}
	return !k.hasUnknownFields(p)
}

// isNewerCommand reports whether a command has fields outside of its payload that
// this binary does not know.
func isNewerCommand(c *Command) bool {
	return hasUnknownFields(c) || (c.Expected != nil && containsUnknownFields(c.Expected.ProtoReflect()))
}

// hasUnknownFields reports whether a payload, or a message in it, has fields
// that this binary does not know.
func (k *commandKind) hasUnknownFields(p proto.Message) bool {
	// The search below is slow, and most payloads contain no other message.
	if !slices.ContainsFunc(k.messages, p.ProtoReflect().Has) {
		return hasUnknownFields(p)
	}
	return containsUnknownFields(p.ProtoReflect())
}

// containsUnknownFields visits only the fields with messages. It is several
// times as fast as protorange, which matters for an import.
func containsUnknownFields(m protoreflect.Message) bool {
	found := len(m.GetUnknown()) > 0
	fields := m.Descriptor().Fields()
	for i := 0; i < fields.Len() && !found; i++ {
		switch f := fields.Get(i); {
		case f.Kind() != protoreflect.MessageKind || !m.Has(f):
		case f.IsList():
			list := m.Get(f).List()
			for j := 0; j < list.Len() && !found; j++ {
				found = containsUnknownFields(list.Get(j).Message())
			}
		default: // payloads have no maps, whose order is random
			found = containsUnknownFields(m.Get(f).Message())
		}
	}
	return found
}

// AddTestCommand lets tests of rolling upgrades act as the next version. It
// adds a kind of command that needs the level CurrentLevel+1, and returns a
// command of this kind. The command needs no session, and has no effect except
// on the hash of the state. If it names an account, that account must be an
// operator.
//
// Only a node whose level a test has raised through internal/base/testknobs can
// apply the command. AddTestCommand is not safe for concurrent use with the
// rest of this package, so call it to initialize a package variable of the
// test.
func AddTestCommand() *Command {
	const kind fsmpb.Kind = 10000
	commandKinds[kind] = newKind(func(*tx, *emptypb.Empty) *Result { return &Result{} },
		commandKind{admin: true, level: CurrentLevel + 1})
	return &Command{Kind: kind}
}
