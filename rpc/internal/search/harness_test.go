package search

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

// testState is a state with three users, who are members of one room. The log
// time is the index of the entry.
type testState struct {
	t     testing.TB
	db    *pebble.DB
	state *state.State
	users []state.Actor
	lobby uint64

	commits sync.Mutex
}

var userNames = []string{"alice", "bob", "carol"}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

func newTestState(t testing.TB) *testState {
	db := must.Get(pebble.Open("", &pebble.Options{
		FS:         vfs.NewMem(),
		DisableWAL: true,
		CacheSize:  64 << 20,
		Logger:     quietLogger{pebble.DefaultLogger},
	}))
	t.Cleanup(func() { must.Get(0, db.Close()) })

	s := &testState{t: t, db: db, state: must.Get(state.Open(db, state.CurrentLevel))}
	s.apply(state.Actor{}, &state.FormCluster{ClusterId: "c"})
	for _, name := range userNames {
		s.users = append(s.users, s.addUser(name))
	}
	s.lobby = s.createRoom("lobby")
	return s
}

func (s *testState) addUser(name string) state.Actor {
	account := s.apply(state.Actor{}, &state.RegisterAccount{Name: name, PasswordHash: "none"}).Account
	hash := sha256.Sum256([]byte(name))
	session := s.apply(state.Actor{}, &state.CreateSession{Account: account, TokenHash: hash[:], PasswordVersion: 1}).Session
	return state.Actor{Account: account, Session: session}
}

// mustApply applies a command that must not be rejected.
func (s *testState) mustApply(a state.Actor, payload proto.Message) *state.Result {
	r := s.apply(a, payload)
	must.Do(state.Err(r))
	return r
}

// apply applies commands in one entry, and returns the first result. They may
// be rejected.
func (s *testState) apply(a state.Actor, payloads ...proto.Message) *state.Result {
	var commands []*state.Command
	for _, payload := range payloads {
		commands = append(commands, must.Get(state.NewCommand(a, nil, payload)))
	}

	index := s.state.Applied() + 1
	b := s.state.NewBatch()
	results := must.Get(b.Apply(index, 1, must.Get(state.EncodeEntry(int64(index), commands))))

	s.commits.Lock()
	defer s.commits.Unlock()
	must.Get(b.Commit())
	return results[0]
}

func (s *testState) createRoom(name string) uint64 {
	room := s.apply(s.users[0], &state.CreateRoom{Name: name}).Room
	for _, u := range s.users {
		s.apply(u, &state.JoinRoom{Room: room})
	}
	return room
}

// send sends a text n times as alice.
func (s *testState) send(room uint64, n int, text string) {
	for range n {
		must.Get(0, state.Err(s.apply(s.users[0], &state.SendMessage{Target: state.ToRoom(room), Text: text})))
	}
}

// reply sends a text n times to the thread of a message as alice, and returns
// the thread.
func (s *testState) reply(room, root uint64, n int, text string) (thread uint64) {
	send := &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: root, Text: text}
	r := s.apply(s.users[0], slices.Repeat([]proto.Message{send}, n)...)
	must.Do(state.Err(r))
	return r.Room
}

// derivedRecords returns the word records, with their marks and their version.
func (s *testState) derivedRecords() map[string]string {
	records := map[string]string{}
	it := must.Get(s.db.NewIter(nil))
	for ok := it.First(); ok; ok = it.Next() {
		if state.IsDerived(it.Key()) {
			records[string(it.Key())] = string(it.Value())
		}
	}
	must.Do(it.Close())
	return records
}

// rollBack makes changes as the release of feature level 2, and then restarts.
// That release deletes stale records as we do. But it uses the records only if
// the version record ends with the index of the last entry, and then keeps that
// index current. Otherwise it replaces all records, if it has the time.
func (s *testState) rollBack(hasTime bool, change func()) {
	isTrusted := s.isTrustedByLevel2()
	if !isTrusted && hasTime {
		for k := range s.derivedRecords() {
			must.Do(s.db.Delete([]byte(k), pebble.NoSync))
		}
		s.restart()
		s.index(new(Rules))
		isTrusted = true
	}

	change()
	if isTrusted {
		key, _ := s.versionRecord()
		must.Do(s.db.Set([]byte(key), s.stampOfLevel2(), pebble.NoSync))
	}
	s.restart()
}

func (s *testState) isTrustedByLevel2() bool {
	_, value := s.versionRecord()
	return value == string(s.stampOfLevel2())
}

func (s *testState) stampOfLevel2() []byte {
	return binary.BigEndian.AppendUint64([]byte(new(Rules).Version()), s.state.Applied())
}

// versionRecord returns the only derived record whose key names no block.
func (s *testState) versionRecord() (key, value string) {
	for k, v := range s.derivedRecords() {
		if len(k) == 2 {
			return k, v
		}
	}
	return "", ""
}

// index writes the word records of all pending blocks.
func (s *testState) index(rules state.WordRules) {
	for range 2 { // the first round may have begun earlier
		for s.indexStep(s.t.Context(), rules) {
		}
	}
}

func (s *testState) indexStep(ctx context.Context, rules state.WordRules) (more bool) {
	more, err := s.state.IndexWords(state.Indexer{Rules: rules, Commits: &s.commits, Stopped: ctx.Err})
	if ctx.Err() == nil {
		must.Do(err)
	}
	return more
}

// restart forgets what the state keeps in memory.
func (s *testState) restart() { s.state = must.Get(state.Open(s.db, state.CurrentLevel)) }

// openView returns a view that lasts until the end of the test.
func (s *testState) openView() *state.View {
	v := must.Get(s.state.NewView(func() {}))
	s.t.Cleanup(func() { must.Get(0, v.Close()) })
	return v
}

// newQuery returns a query of bob.
func (s *testState) newQuery(words string) Query {
	return Query{Account: s.users[1].Account, Terms: text.ParseTerms(words), EndMS: math.MaxInt64}
}

// searchResult is the outcome of all pages of a search.
type searchResult struct {
	found        []messageID
	pages, reads int
}

// readAllPages uses pages of any size if pageSize is 0.
func readAllPages(v *state.View, q Query, pageSize int) (r searchResult) {
	v.StopWhen(func() error {
		r.reads++
		return nil
	})

	for next := (Cursor{}); r.pages == 0 || next != (Cursor{}); r.pages++ {
		left := cmp.Or(pageSize, math.MaxInt)
		next = must.Get(ReadPage(v, q, next, func(m state.Message) bool {
			r.found = append(r.found, messageID{m.Room, m.Seq})
			left--
			return left > 0
		}))
	}
	return r
}
