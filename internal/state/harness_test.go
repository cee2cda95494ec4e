package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/golden"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// harness applies commands to a state in memory, with increasing log indexes
// and a clock that the test sets.
type harness struct {
	t       testing.TB
	db      *pebble.DB
	state   *State
	index   uint64
	nowMS   int64
	log     []loggedEntry // all applied entries
	events  []Event       // all committed events
	counter uint64

	lastCommand *Command // of randomCommands
}

// loggedEntry is an entry and the results of its commands.
type loggedEntry struct {
	index   uint64
	data    []byte
	results []*Result
}

func openDB(t testing.TB) *pebble.DB {
	t.Helper()
	// Pebble subtracts its memtables from the cache. Nothing would be left of
	// the default size, and benchmarks would decompress blocks for each read.
	db, err := pebble.Open("", &pebble.Options{FS: vfs.NewMem(), DisableWAL: true, Logger: quietLogger{}, CacheSize: 16 << 20})
	assert.NoError(t, err)
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return db
}

type quietLogger struct{}

func (quietLogger) Infof(string, ...any)      {}
func (quietLogger) Errorf(string, ...any)     {}
func (quietLogger) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }

func newHarness(t testing.TB) *harness {
	t.Helper()
	return newHarnessAt(t, CurrentLevel)
}

// atLevels runs a test below a feature level, and at that level.
func atLevels(t *testing.T, level uint32, test func(h *harness, hasLevel bool)) {
	for _, l := range []uint32{level - 1, level} {
		t.Run(fmt.Sprint("level ", l), func(t *testing.T) { test(newHarnessAt(t, l), l == level) })
	}
}

func newHarnessAt(t testing.TB, level uint32) *harness {
	t.Helper()
	return newHarnessOn(t, openDB(t), level)
}

func newHarnessOn(t testing.TB, db *pebble.DB, level uint32) *harness {
	t.Helper()
	s, err := Open(db, CurrentLevel)
	assert.NoError(t, err)

	// These limits are so small that entries are often dropped.
	s.cache.limit = 2000
	s.cache.listStarts.limit = 20
	s.recentOperations.limit = 10
	s.importFilter.size = 1

	h := &harness{t: t, db: db, state: s, nowMS: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()}
	h.applyEntry(h.newCommand(Actor{}, nil, &FormCluster{ClusterId: "c"}),
		h.newCommand(Actor{}, nil, &RaiseLevel{Level: level}))
	t.Cleanup(h.checkAllDecoded)
	if golden.IsWriting() {
		t.Cleanup(h.recordLog)
	}
	return h
}

// applyEntry applies commands as one entry in a batch of its own.
func (h *harness) applyEntry(cs ...*Command) []*Result {
	h.t.Helper()
	data, err := EncodeEntry(h.nowMS, cs)
	assert.NoError(h.t, err)
	h.applyBatch([]loggedEntry{{index: h.index + 1, data: data}})
	return h.log[len(h.log)-1].results
}

// applyBatch applies entries in one batch. If they have results, it checks that
// the results are the same.
func (h *harness) applyBatch(entries []loggedEntry) {
	h.t.Helper()
	b := h.state.NewBatch()
	for _, e := range entries {
		results, err := b.Apply(e.index, 1, e.data)
		assert.NoError(h.t, err)
		for i, want := range e.results {
			if !proto.Equal(results[i], want) {
				h.t.Fatalf("entry %d, command %d: got %v, want %v", e.index, i, results[i], want)
			}
		}
		h.index = e.index
		h.log = append(h.log, loggedEntry{e.index, e.data, results})
	}

	for k := range h.state.cache.writes {
		h.checkDecoded([]byte(k))
	}
	events, err := b.Commit()
	assert.NoError(h.t, err)
	h.events = append(h.events, events...)
}

// missingEntries returns up to n entries that another harness has applied after
// the last entry of this one.
func (h *harness) missingEntries(from *harness, n int) []loggedEntry {
	return from.log[len(h.log):min(len(h.log)+n, len(from.log))]
}

// randomCommands returns commands for one entry, with retries. Sometimes much
// time has passed before them, so that old operations are deleted.
func (h *harness) randomCommands(g *statetest.Generator) (cs []*Command) {
	h.t.Helper()
	h.nowMS += g.Int64N(1000)
	if g.IntN(40) == 0 {
		h.nowMS += OperationWindow.Milliseconds() / 2
	}

	for range g.IntN(6) {
		if h.lastCommand == nil || g.IntN(8) > 0 { // otherwise a retry
			account, session, payload := g.Next()
			h.lastCommand = h.newCommand(Actor{account, session}, h.newULID(), payload)
		}
		cs = append(cs, h.lastCommand)
	}
	return cs
}

// applyRandom applies n entries of random commands.
func (h *harness) applyRandom(g *statetest.Generator, n int) {
	h.t.Helper()
	for range n {
		cs := h.randomCommands(g)
		g.Learn(cs, h.applyEntry(cs...))
	}
}

func (h *harness) newCommand(a Actor, op []byte, p proto.Message) *Command {
	h.t.Helper()
	c, err := NewCommand(a, op, p)
	assert.NoError(h.t, err)
	return c
}

// apply applies one command as an entry.
func (h *harness) apply(a Actor, op []byte, p proto.Message) *Result {
	h.t.Helper()
	return h.applyEntry(h.newCommand(a, op, p))[0]
}

// mustApply applies a command that must succeed.
func (h *harness) mustApply(a Actor, p proto.Message) *Result {
	h.t.Helper()
	r := h.apply(a, nil, p)
	if err := Err(r); err != nil {
		h.t.Fatalf("%T: %v", p, err)
	}
	return r
}

// newULID returns an operation ID with the current time.
func (h *harness) newULID() []byte {
	h.counter++
	id := minULID(h.nowMS)
	binary.BigEndian.PutUint64(id[8:], h.counter)
	return id
}

func tokenHash(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

// addUser registers an account and logs it in.
func (h *harness) addUser(name string) Actor {
	h.t.Helper()
	r := h.mustApply(Actor{}, &RegisterAccount{Name: name, PasswordHash: "hash of " + name})
	return h.login(r.Account, 1)
}

func (h *harness) login(account, version uint64) Actor {
	h.t.Helper()
	h.counter++
	r := h.mustApply(Actor{}, &CreateSession{Account: account, TokenHash: tokenHash(fmt.Sprint(h.counter)), PasswordVersion: version})
	return Actor{account, r.Session}
}

// newView returns a view that is closed at the end of the test.
func (h *harness) newView() *View {
	h.t.Helper()
	v, err := h.state.NewView(func() {})
	assert.NoError(h.t, err)
	h.t.Cleanup(func() {
		if err := v.Close(); err != nil {
			h.t.Error(err)
		}
	})
	return v
}

// countReads adds 1 to *reads for each record that a view reads.
func countReads(v *View, reads *int) {
	v.StopWhen(func() error {
		*reads++
		return nil
	})
}

// checkRejected checks that a command is rejected with an error, changes no
// record, and causes no event.
func (h *harness) checkRejected(a Actor, op []byte, p proto.Message, want error) {
	h.t.Helper()
	before := dumpRecords(h.t, h.db)
	events := len(h.events)
	if got := Err(h.apply(a, op, p)); !errors.Is(got, want) {
		h.t.Errorf("%T: got %v, want %v", p, got, want)
	}
	if after := dumpRecords(h.t, h.db); !bytes.Equal(before, after) {
		h.t.Errorf("%T: the state has changed", p)
	}
	if len(h.events) != events {
		h.t.Errorf("%T: there were events", p)
	}
}

// dumpRecords returns all replicated records as text. Of the meta record, it
// includes only the cluster ID and the last ID.
func dumpRecords(t testing.TB, db *pebble.DB) []byte {
	t.Helper()
	it, err := db.NewIter(nil)
	assert.NoError(t, err)
	defer it.Close()

	var b bytes.Buffer
	for ok := it.First(); ok; ok = it.Next() {
		v := it.Value()
		if IsDerived(it.Key()) {
			continue
		}
		if it.Key()[0] == keyMeta {
			var meta fsmpb.Meta
			assert.NoError(t, proto.Unmarshal(v, &meta))
			v = fmt.Appendf(nil, "%d %s", meta.LastId, meta.ClusterId)
		}
		fmt.Fprintf(&b, "%x=%x\n", it.Key(), v)
	}
	assert.NoError(t, it.Error())
	return b.Bytes()
}

// checkEqual checks that two harnesses have the same records, hash and events.
func checkEqual(t *testing.T, got, want *harness) {
	t.Helper()
	if x, y := dumpRecords(t, got.db), dumpRecords(t, want.db); !bytes.Equal(x, y) {
		t.Errorf("the states differ:\n%s\nwant\n%s", x, y)
	}
	if got.state.meta.Hash != want.state.meta.Hash || want.state.meta.Hash == 0 {
		t.Errorf("the hash is %x, want %x", got.state.meta.Hash, want.state.meta.Hash)
	}
	if x, y := fmt.Sprintf("%+v", got.events), fmt.Sprintf("%+v", want.events); x != y {
		t.Errorf("the events are\n%s\nwant\n%s", x, y)
	}
}

// countRecords returns the number of records of a kind.
func (h *harness) countRecords(letter byte) (n int) {
	h.t.Helper()
	v := h.newView()
	v.scanPrefix(kindPrefix(letter), func(_, _ []byte) bool {
		n++
		return true
	})
	if v.err != nil {
		h.t.Fatal(v.err)
	}
	return n
}
