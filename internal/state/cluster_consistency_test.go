package state

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// testKind is the kind of a command that exists only in tests.
const testKind = fsmpb.Kind(1000)

// addTestCommand adds testKind to commandKinds until the end of the test, and
// returns a command that calls f.
func addTestCommand(t *testing.T, h *harness, a Actor, f func(*tx)) *Command {
	t.Helper()
	commandKinds[testKind] = newKind(func(x *tx, _ *fsmpb.StateHash) *Result {
		f(x)
		return &Result{}
	}, commandKind{})
	t.Cleanup(func() { delete(commandKinds, testKind) })
	return &Command{Kind: testKind, Account: a.Account, Session: a.Session, OperationId: h.newULID(), Payload: []byte{8, 1}}
}

// TestQuarantine: a command that panics changes nothing and is not remembered
// as carried out. The commands before and after it take effect. The state
// counts it.
func TestQuarantine(t *testing.T) {
	h := newHarness(t)
	want := newHarness(t)
	alice := h.addUser("alice")
	want.addUser("alice")

	bad := addTestCommand(t, h, alice, func(x *tx) {
		x.put(accountNameKey("half"), &fsmpb.Account{Name: "half"})
		x.newID()
		x.emit(Event{Kind: MessageSent})
		var none *fsmpb.StateHash
		none.Index++
	})
	before := h.newCommand(alice, h.newULID(), &CreateRoom{Name: "before"})
	after := h.newCommand(alice, h.newULID(), &CreateRoom{Name: "after"})

	for i := range 2 {
		rs := h.applyEntry(before, bad, after)
		if Err(rs[0]) != nil || Err(rs[2]) != nil || !errors.Is(Err(rs[1]), chaterr.ErrQuarantined) || rs[1].Duplicate {
			t.Fatalf("round %d: got %v", i, rs)
		}
		want.applyEntry(before, after)
		if a := h.state.Consistency(); a.Quarantined != uint64(i+1) || a.QuarantinedAt != h.index || !a.HasUncheckedPanic() {
			t.Errorf("the state says %+v", a)
		}
	}

	if string(dumpRecords(t, h.db)) != string(dumpRecords(t, want.db)) {
		t.Error("the command has changed the state")
	}
	if len(h.events) != len(want.events) {
		t.Errorf("%d events, want %d", len(h.events), len(want.events))
	}
	if h.state.meta.Hash == want.state.meta.Hash {
		t.Error("a comparison would not find the only node on which the command panics")
	}
}

type panickingStore struct{ pebble.Reader }

func (panickingStore) Get([]byte) ([]byte, io.Closer, error) { panic("of the store") }

// TestQuarantine_Store: a panic of the store is an error, because the command
// is not the cause.
func TestQuarantine_Store(t *testing.T) {
	r := reader{store: panickingStore{}}
	if r.has([]byte("k")) || !errors.Is(r.err, chaterr.ErrCorrupt) || !strings.Contains(r.err.Error(), "of the store") {
		t.Errorf("got %v", r.err)
	}
}

// recordStateHash applies that command, and returns the Consistency after it.
func recordStateHash(h *harness) Consistency {
	h.t.Helper()
	h.mustApply(Actor{}, &RecordStateHash{})
	return h.state.Consistency()
}

// TestConsistencyCheck_Diverged: if a record of one node differs, the next
// consistency check after the difference has had an effect finds it, and the
// node stops at that entry.
func TestConsistencyCheck_Diverged(t *testing.T) {
	set := func(k []byte, m proto.Message) func(*harness) {
		return func(x *harness) {
			v, err := proto.Marshal(m)
			if err == nil {
				err = x.db.Set(k, v, pebble.NoSync)
			}
			assert.NoError(x.t, err)
		}
	}
	remove := func(k []byte) func(*harness) {
		return func(x *harness) {
			assert.NoError(x.t, x.db.Delete(k, pebble.NoSync))
		}
	}

	first := append(minULID(1767225600000), make([]byte, 0)...)
	for name, corrupt := range map[string]func(*harness){
		"another last number": set(roomKey(5), &fsmpb.Room{Kind: PublicRoom, Name: "room", LastSeq: 7, Members: 1}),
		"no room":             remove(roomKey(5)),
		"no member":           remove(memberKey(1, 5)),
		"no session": func(x *harness) {
			remove(tokenKey(tokenHash("1")))(x)
			remove(sessionKey(1, 2))(x)
		},
		"a name that is not":      func(x *harness) { set(accountNameKey("carol"), nil)(x) },
		"an operation not known":  func(x *harness) { remove(operationKey(append(first[:8:8], 0, 0, 0, 0, 0, 0, 0, 3), 1))(x) },
		"a command that panicked": func(x *harness) { _ = x.db.Set(sessionKey(1, 2), []byte("x"), pebble.NoSync) },
		"a counter":               func(x *harness) { x.state.meta.LastId++ },
		"log time":                func(x *harness) { x.state.meta.TimeMs += 1000_000 },
	} {
		t.Run(name, func(t *testing.T) {
			a := newHarness(t)
			b := newHarness(t)
			var send *Command
			for _, h := range []*harness{a, b} {
				alice := h.addUser("alice")
				h.addUser("bob")
				h.mustApply(alice, &CreateRoom{Name: "room"})
				h.counter = 2
				send = h.newCommand(alice, h.newULID(), &SendMessage{Target: ToRoom(5), Text: "once"})
				h.applyEntry(send)
			}

			corrupt(b)
			// Read all records from the store again, including the corrupt one.
			b.state.cache.clear()
			x, y := recordStateHash(a), recordStateHash(b)
			isInMeta := name == "a counter" || name == "log time"
			if !isInMeta && x != y {
				t.Errorf("differ before there was an effect: %+v, %+v", x, y)
			}

			for _, h := range []*harness{a, b} {
				alice := Actor{1, 2}
				h.applyEntry(send, h.newCommand(alice, h.newULID(), &SendMessage{Target: ToRoom(5), Text: "again"}),
					h.newCommand(Actor{}, nil, &RegisterAccount{Name: "carol", PasswordHash: "h"}))
				// rejected on both
				h.applyEntry(h.newCommand(Actor{3, 4}, nil, &MarkRead{Room: 99, Seq: 1}))
			}

			x, y = recordStateHash(a), recordStateHash(b)
			if x.RecordedHash == y.RecordedHash || x.RecordedHash == 0 || x.RecordedAt != y.RecordedAt {
				t.Fatalf("the comparisons are %+v, %+v", x, y)
			}

			verify := &VerifyState{Index: x.RecordedAt, Hash: x.RecordedHash}
			a.mustApply(Actor{}, verify)
			if got := a.state.Consistency(); got.Verified != x.RecordedAt || got.Pending() {
				t.Errorf("verified is %+v", got)
			}

			data, err := EncodeEntry(b.nowMS, []*Command{b.newCommand(Actor{}, nil, verify)})
			assert.NoError(t, err)
			batch := b.state.NewBatch()
			defer func() { _ = batch.Close() }()
			_, err = batch.Apply(b.index+1, 1, data)
			if !errors.Is(err, chaterr.ErrDiverged) || !strings.Contains(err.Error(), fmt.Sprintf("before entry %d ", y.RecordedAt)) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// TestConsistencyCheck: its own commands do not count as changes, so
// that an idle cluster needs no further consistency checks. A verification of
// an old hash is rejected.
func TestConsistencyCheck(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.checkRejected(Actor{}, nil, &VerifyState{}, chaterr.ErrInvalid)

	first := recordStateHash(h)
	if first.Changes != 0 || !first.Pending() || first.RecordedHash == 0 {
		t.Errorf("after RecordStateHash: %+v", first)
	}

	h.mustApply(Actor{}, &VerifyState{Index: first.RecordedAt, Hash: first.RecordedHash})
	if a := h.state.Consistency(); a.Changes != 0 || a.Pending() || a.Verified != first.RecordedAt {
		t.Errorf("verified: %+v", a)
	}

	h.mustApply(alice, &CreateRoom{Name: "room"})
	h.apply(alice, nil, &CreateRoom{Name: "room"}) // rejected
	if a := h.newView().Consistency(); a.Changes != 1 || a != h.state.Consistency() {
		t.Errorf("after a change: %+v", a)
	}

	second := recordStateHash(h)
	h.checkRejected(Actor{}, nil, &VerifyState{Index: first.RecordedAt, Hash: first.RecordedHash}, chaterr.ErrInvalid)
	if a := h.state.Consistency(); a.RecordedAt != second.RecordedAt || a.Verified != first.RecordedAt || !a.Pending() {
		t.Errorf("after a late verification: %+v", a)
	}
}
