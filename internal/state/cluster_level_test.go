package state

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/golden"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

var writeRelease = flag.Bool("write-release", false, "record the current level as released; see make baseline")

// payloadFields returns the fields in the payloads of all commands.
func payloadFields() (all []string) {
	for _, k := range commandKinds {
		// fieldsWithoutLevel enters only known fields, so each round finds the
		// next layer of messages.
		for missing := []string{}; missing != nil; all = append(all, missing...) {
			missing = fieldsWithoutLevel(&commandKind{payload: k.payload}, CurrentLevel, all)
		}
	}
	slices.Sort(all)
	return all
}

// fieldsWithoutLevel returns the fields in the payload of k that a release with
// the given level and fields does not know, and that have no higher level.
func fieldsWithoutLevel(k *commandKind, level uint32, known []string) (missing []string) {
	checked := map[protoreflect.FullName]bool{}
	var check func(protoreflect.MessageDescriptor)
	check = func(m protoreflect.MessageDescriptor) {
		if checked[m.FullName()] {
			return
		}
		checked[m.FullName()] = true

		for i := range m.Fields().Len() {
			f := m.Fields().Get(i)
			switch name := strings.TrimPrefix(string(f.FullName()), "raftchat.fsm.v1."); {
			case k.fields[f.FullName()] > level: // also covers the fields in f
			case !slices.Contains(known, name):
				missing = append(missing, name)
			case f.Message() != nil:
				check(f.Message())
			}
		}
	}

	if max(k.level, firstLevel) <= level {
		check(k.payload.ProtoReflect().Descriptor())
	}
	return missing
}

// TestCommandKinds_NewFieldHasLevel: a field that was added to a released
// command has a level of its own in commandKinds. Without that level, a node
// would propose the field to nodes that do not know it, and they would stop.
func TestCommandKinds_NewFieldHasLevel(t *testing.T) {
	if *writeRelease {
		golden.Release(t, CurrentLevel, payloadFields())
	}

	releasedLevel, releasedFields := golden.Released(t)
	for kind, k := range commandKinds {
		if missing := fieldsWithoutLevel(k, uint32(releasedLevel), releasedFields); missing != nil {
			t.Errorf("%v: the fields %q need a level above %d in commandKinds", kind, missing, releasedLevel)
		}
		if level := max(k.level, k.newestField()); level > CurrentLevel {
			t.Errorf("%v needs level %d, but CurrentLevel is %d", kind, level, CurrentLevel)
		}
	}

	// The check itself finds a field that a release did not have.
	k := &commandKind{payload: new(MarkRead)}
	known := []string{"MarkRead.room"}
	if got := fieldsWithoutLevel(k, 1, known); !slices.Equal(got, []string{"MarkRead.seq"}) {
		t.Errorf("a new field without a level: got %q", got)
	}
	k.fields = map[protoreflect.FullName]uint32{"raftchat.fsm.v1.MarkRead.seq": 2}
	if got := fieldsWithoutLevel(k, 1, known); got != nil {
		t.Errorf("a new field with a level: got %q", got)
	}
}

// addNextLevelCommand calls AddTestCommand, and removes the kind of the command
// at the end of the test.
func addNextLevelCommand(t *testing.T) *Command {
	c := AddTestCommand()
	t.Cleanup(func() { delete(commandKinds, c.Kind) })
	return c
}

// TestRaiseLevel: a node stops before a level that it does not support, and
// before a command above the level of the cluster. The level never falls, and
// an old version does not open a state with a higher level.
func TestRaiseLevel(t *testing.T) {
	h := newHarness(t)
	next := addNextLevelCommand(t)
	raise := h.newCommand(Actor{}, nil, &RaiseLevel{Level: CurrentLevel + 1})
	checkStops := func(what string, c *Command) {
		t.Helper()
		data, err := EncodeEntry(h.nowMS, []*Command{c})
		assert.NoError(t, err)
		before := dumpRecords(t, h.db)
		b := h.state.NewBatch()
		if _, err := b.Apply(h.index+1, 1, data); !errors.Is(err, chaterr.ErrUpgradeNeeded) {
			t.Errorf("%s: got %v", what, err)
		}
		if err := b.Close(); err != nil || !bytes.Equal(before, dumpRecords(t, h.db)) {
			t.Errorf("%s has changed the state: %v", what, err)
		}
	}

	checkStops("a level that the node does not support", raise)
	h.state.maxLevel++
	checkStops("a command above the level of the cluster", next)

	h.applyEntry(raise)
	h.mustApply(Actor{}, &RaiseLevel{Level: CurrentLevel})
	if err := Err(h.applyEntry(next)[0]); err != nil || h.state.Level() != CurrentLevel+1 {
		t.Errorf("at level %d: got %v", h.state.Level(), err)
	}
	if _, err := Open(h.db, CurrentLevel); !errors.Is(err, chaterr.ErrUpgradeNeeded) {
		t.Errorf("the old version opens the state: got %v", err)
	}
}

// TestRequiredLevel: a command needs the level of the newest field that it
// uses, not of all fields that it has.
func TestRequiredLevel(t *testing.T) {
	k := commandKinds[fsmpb.Kind_KIND_HIDE_MESSAGES]
	k.fields = map[protoreflect.FullName]uint32{"raftchat.fsm.v1.HideMessages.seqs": 99}
	t.Cleanup(func() { k.fields = nil })

	for name, tt := range map[string]struct {
		payload proto.Message
		want    uint32
	}{
		"a command of level 1":    {&SendMessage{Text: "x"}, 1},
		"a raise of the level":    {&RaiseLevel{Level: 7}, 7},
		"a new field, not set":    {&HideMessages{Room: 1}, 1},
		"a new field that is set": {&HideMessages{Room: 1, Seqs: []uint64{1}}, 99},
	} {
		c, err := NewCommand(Actor{}, nil, tt.payload)
		assert.NoError(t, err)
		if got := RequiredLevel(c, 0); got != tt.want {
			t.Errorf("%s: needs level %d, want %d", name, got, tt.want)
		}
	}

	if got := RequiredLevel(addNextLevelCommand(t), 0); got != CurrentLevel+1 {
		t.Errorf("a command of the next version needs level %d", got)
	}
	if got := RequiredLevel(&Command{Kind: 999}, 0); got != 0 {
		t.Errorf("an unknown command needs level %d, want 0", got)
	}
}

// TestDryRun: for random commands, a dry run has the error that the command
// then has in the log, and leaves no trace in the state.
func TestDryRun(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 3, Regressions: []uint64{270110000003}}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		for range 400 {
			for _, c := range h.randomCommands(g) {
				v := must.Get(h.state.NewView(func() {}))
				got := v.DryRun(c, CurrentLevel, h.nowMS)
				must.Do(v.Close())

				results := h.applyEntry(c)
				g.Learn([]*Command{c}, results)
				if want := Err(results[0]); fmt.Sprint(got) != fmt.Sprint(want) {
					t.Fatalf("%v: got %v, want %v", c.Kind, got, want)
				}
			}
		}

		withoutDryRuns := newHarness(t)
		withoutDryRuns.applyBatch(withoutDryRuns.missingEntries(h, len(h.log)))
		if !bytes.Equal(dumpRecords(t, h.db), dumpRecords(t, withoutDryRuns.db)) {
			t.Error("the dry runs have changed the state")
		}
	})
}

// TestUnknownFields_Nested: a field that only a newer version knows is found in
// a message inside a payload as well.
func TestUnknownFields_Nested(t *testing.T) {
	payload := new(fsmpb.Operation) // any message that contains one
	k := &commandKind{payload: payload, messages: []protoreflect.FieldDescriptor{payload.ProtoReflect().Descriptor().Fields().ByName("result")}}
	for _, field := range [][]byte{nil, unknownField} {
		result, err := proto.Marshal(&fsmpb.Result{Room: 1})
		assert.NoError(t, err)
		p := &fsmpb.Operation{Result: new(Result)}
		assert.NoError(t, proto.Unmarshal(append(result, field...), p.Result))
		if got := k.hasUnknownFields(p); got != (field != nil) {
			t.Errorf("with the field %x: unknown fields: %v", field, got)
		}
	}
}

// TestRaiseLevel_SkipsIDs: a cluster skips IDs once, when it reaches level 3.
func TestRaiseLevel_SkipsIDs(t *testing.T) {
	h := newHarnessAt(t, 2)
	newRoom := func(key string) uint64 { return h.mustApply(Actor{}, &EnsureRoom{Key: key}).Room }
	assert.Equal(t, 1, newRoom("old"))

	h.mustApply(Actor{}, &RaiseLevel{Level: 3, SkippedIds: 1e11})
	h.mustApply(Actor{}, &RaiseLevel{Level: 3, SkippedIds: 2e11})
	assert.Equal(t, 1e11+2, newRoom("new"))
	assert.Equal(t, 1, newRoom("old"))
}
