package store

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/golden"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// goldenLog is the log of one level, with the states that every build must get
// from it.
type goldenLog struct {
	level  int
	logs   []*raft.Log
	hashes []string // hash of the state after each entry
}

// readGolden reads a golden log. A line has index, term, type, the hash of the
// state after the entry, and data.
func readGolden(t *testing.T, level int) *goldenLog {
	t.Helper()
	f, err := os.Open(golden.Path(level, "log"))
	assert.NoError(t, err)
	defer f.Close()

	g := &goldenLog{level: level}
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		l := &raft.Log{}
		var hash, data string
		if _, err := fmt.Sscan(lines.Text(), &l.Index, &l.Term, &l.Type, &hash, &data); err != nil {
			t.Fatal(err)
		}
		if l.Data, err = hex.DecodeString(strings.TrimPrefix(data, "x")); err != nil {
			t.Fatal(err)
		}
		g.logs = append(g.logs, l)
		g.hashes = append(g.hashes, hash)
	}
	assert.NoError(t, lines.Err())
	return g
}

func (g *goldenLog) writeFiles(t *testing.T) {
	t.Helper()
	fsm := newTestFSM(t)
	var b bytes.Buffer
	for _, l := range g.logs {
		fsm.applyAll([]*raft.Log{l}, 1)
		fmt.Fprintln(&b, l.Index, l.Term, uint8(l.Type), hashState(t, fsm), fmt.Sprintf("x%x", l.Data))
	}
	assert.NoError(t, os.RemoveAll(golden.Path(g.level, "dir")))
	assert.NoError(t, os.WriteFile(golden.Path(g.level, "log"), b.Bytes(), 0o666))

	fsm.takeSnapshot(g.logs[len(g.logs)-1])
	var backup bytes.Buffer
	assert.NoError(t, fsm.WriteBackup(&backup))
	assert.NoError(t, os.WriteFile(golden.Path(g.level, "backup"), backup.Bytes(), 0o666))

	partial := newTestFSM(t)
	partial.applyAll(g.logs[:len(g.logs)/2], 7)
	partial.takeSnapshot(g.logs[len(g.logs)/2-1])
	partial.applyAll(g.logs[len(g.logs)/2:len(g.logs)*3/4], 7)
	assert.NoError(t, partial.Close())
	assert.NoError(t, os.CopyFS(golden.Path(g.level, "dir"), os.DirFS(partial.dir)))
}

// hashState returns a hash of all records of the state.
func hashState(t testing.TB, fsm *testFSM) string {
	t.Helper()
	sum := sha256.Sum256(dumpState(t, fsm.FSM))
	return hex.EncodeToString(sum[:8])
}

// This build gets the same states from the log of each level as the build that
// wrote the log, after each entry, with any batches, and with a snapshot
// installed at any entry. It also continues in the directory of that build, and
// reads its backup.
func TestGolden(t *testing.T) {
	if golden.ShouldWrite(t, state.CurrentLevel) {
		makeGolden(t)
	}

	for level := 1; level <= state.CurrentLevel; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			g := readGolden(t, level)
			succeeded := map[fsmpb.Kind]bool{}
			fsm := newTestFSM(t)
			for i, l := range g.logs {
				answer := fsm.Apply(l)
				for j, k := range commandKinds(t, l) {
					rs, err := Results(answer)
					assert.NoError(t, err)
					succeeded[k] = succeeded[k] || state.Err(rs[j]) == nil
				}
				if got := hashState(t, fsm); got != g.hashes[i] {
					t.Fatalf("after entry %d: hash %s, want %s", l.Index, got, g.hashes[i])
				}
			}

			for number := range fsmpb.Kind_name {
				k := fsmpb.Kind(number)
				isInLevel := k != 0 && state.RequiredLevel(&state.Command{Kind: k}, 0) <= uint32(level)
				if isInLevel && !succeeded[k] {
					t.Errorf("no command of kind %v in the log succeeds; see Feature levels in CONTRIBUTING.md", k)
				}
			}

			t.Run("divided", func(t *testing.T) { g.testDivided(t, randomized.Rand(t)) })
			t.Run("directory", func(t *testing.T) { g.testDirectory(t) })
			t.Run("backup", func(t *testing.T) { g.testBackup(t) })
		})
	}
}

// testDivided sends a snapshot of a part of the log to another FSM, which
// applies the rest.
func (g *goldenLog) testDivided(t *testing.T, r *rand.Rand) {
	sender := newTestFSM(t)
	for at := 1; at < len(g.logs); at += 1 + r.IntN(len(g.logs)/heavy.Choose(4, 12)) {
		sender.applyAll(g.logs[sender.Applied():at], 1+r.IntN(9))
		receiver := newTestFSM(t)
		receiver.applyAll(g.logs[:r.IntN(at)], 5)
		receiver.installStream(sender.readStream(sender.takeSnapshot(g.logs[at-1])))
		receiver.applyAll(g.logs[at:], 1+r.IntN(20))
		if got, want := hashState(t, receiver), g.hashes[len(g.hashes)-1]; got != want {
			t.Errorf("snapshot at entry %d: hash %s, want %s", at, got, want)
		}
		if err := receiver.Close(); err != nil {
			t.Error(err)
		}
	}
}

func (g *goldenLog) testDirectory(t *testing.T) {
	dir := t.TempDir()
	assert.NoError(t, os.CopyFS(dir, os.DirFS(golden.Path(g.level, "dir"))))
	fsm := openFSM(t, dir)
	at := fsm.Applied()
	if at == 0 || at >= uint64(len(g.logs)) {
		t.Fatalf("the state is at entry %d of %d", at, len(g.logs))
	}
	if got, want := hashState(t, fsm), g.hashes[at-1]; got != want {
		t.Errorf("at entry %d: hash %s, want %s", at, got, want)
	}

	fsm.applyAll(g.logs[at:], 10)
	if got, want := hashState(t, fsm), g.hashes[len(g.hashes)-1]; got != want {
		t.Errorf("after the last entry: hash %s, want %s", got, want)
	}

	newest, ok := fsm.Snapshots().Newest()
	if !ok {
		t.Fatal("no snapshot")
	}
	other := newTestFSM(t)
	meta, stream := fsm.readStream(newest.ID)
	if !bytes.Equal(stream, goldenStream(t, filepath.Join(golden.Path(g.level, "dir"), "snapshots", newest.ID))) {
		t.Error("the stream of the snapshot has another format")
	}

	other.installStream(meta, stream)
	other.applyAll(g.logs[other.Applied():], 10)
	if got, want := hashState(t, other), g.hashes[len(g.hashes)-1]; got != want {
		t.Errorf("from the snapshot: hash %s, want %s", got, want)
	}
}

// goldenStream returns the bytes that released versions send for a snapshot.
func goldenStream(t *testing.T, dir string) []byte {
	stream, err := os.ReadFile(filepath.Join(dir, "manifest"))
	assert.NoError(t, err)
	names, _ := filepath.Glob(filepath.Join(dir, "state", "*")) // the pattern is valid
	for _, name := range names {
		data, err := os.ReadFile(name)
		assert.NoError(t, err)
		stream = binary.BigEndian.AppendUint64(append(stream, data...), xxhash.Sum64(data))
	}
	return stream
}

func (g *goldenLog) testBackup(t *testing.T) {
	backup, err := os.ReadFile(golden.Path(g.level, "backup"))
	assert.NoError(t, err)
	want := newTestFSM(t)
	want.applyAll(g.logs, 100)
	want.omitHashes()
	compareStates(t, importBackup(t, backup), want)
}

func commandKinds(t *testing.T, l *raft.Log) (kinds []fsmpb.Kind) {
	t.Helper()
	if l.Type != raft.LogCommand {
		return nil
	}
	var e fsmpb.Entry
	assert.NoError(t, proto.Unmarshal(l.Data, &e))
	for _, c := range e.Commands {
		kinds = append(kinds, c.Kind)
	}
	return kinds
}

// makeGolden creates the golden files of the current level from random commands
// of all kinds. Most of them succeed.
func makeGolden(t *testing.T) {
	for seed := range uint64(100) {
		if logs, complete := makeGoldenLog(t, seed); complete {
			(&goldenLog{level: state.CurrentLevel, logs: logs}).writeFiles(t)
			return
		}
	}
	t.Fatal("in no log do commands of all kinds succeed; add the missing kind to the generator")
}

// makeGoldenLog returns a short log, and reports whether a command of each kind
// succeeds in it.
func makeGoldenLog(t *testing.T, seed uint64) (logs []*raft.Log, complete bool) {
	g := &goldenGenerator{Generator: statetest.NewGenerator(seed), now: logStart}
	fsm := newTestFSM(t)
	succeeded := map[fsmpb.Kind]bool{fsmpb.Kind_KIND_UNSPECIFIED: true}

	for len(logs) < 400 || (len(succeeded) < len(fsmpb.Kind_name) && len(logs) < 1000) {
		i := uint64(len(logs) + 1)
		l := &raft.Log{Index: i, Term: 1 + i/50, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers)}
		var cs []*state.Command
		if i > 1 && (i <= 3 || g.IntN(30) > 0) { // entries 2 and 3 form the cluster, and raise its level
			cs = g.nextCommands(t, i)
			l = newEntry(t, i, g.now, cs...)
		}
		logs = append(logs, l)

		answer := fsm.Apply(l)
		g.comparison = fsm.Consistency()
		if l.Type != raft.LogCommand {
			continue
		}

		rs, err := Results(answer)
		assert.NoError(t, err)
		g.Learn(cs, rs)
		for j, c := range cs {
			if state.Err(rs[j]) == nil {
				succeeded[c.Kind] = true
			}
		}
	}
	return logs, len(succeeded) == len(fsmpb.Kind_name)
}

// goldenGenerator generates the commands of users and those of the cluster
// itself.
type goldenGenerator struct {
	*statetest.Generator
	now        int64
	last       *state.Command
	comparison state.Consistency
}

// next returns the next command. Some belong to consistency checks.
func (g *goldenGenerator) next() (state.Actor, proto.Message) {
	if g.IntN(20) == 0 {
		if g.comparison.Pending() {
			return state.Actor{}, &state.VerifyState{Index: g.comparison.RecordedAt, Hash: g.comparison.RecordedHash}
		}
		return state.Actor{}, &state.RecordStateHash{}
	}
	account, session, payload := g.Next()
	return state.Actor{Account: account, Session: session}, payload
}

func (g *goldenGenerator) nextCommands(t *testing.T, index uint64) (cs []*state.Command) {
	if index == 2 {
		return []*state.Command{newCommand(t, state.Actor{}, nil, &state.FormCluster{ClusterId: "golden"})}
	}
	if index == 3 {
		return []*state.Command{newCommand(t, state.Actor{}, nil, &state.RaiseLevel{Level: state.CurrentLevel})}
	}

	g.now += g.Int64N(60_000)
	if g.IntN(100) == 0 {
		g.now += state.OperationWindow.Milliseconds() / 2
	}

	for range 1 + g.IntN(3) {
		if g.last == nil || g.IntN(12) > 0 { // otherwise a retry
			op := binary.BigEndian.AppendUint64(nil, uint64(g.now)<<16)
			op = binary.BigEndian.AppendUint64(op, g.Uint64())
			a, p := g.next()
			g.last = newCommand(t, a, op, p)
		}
		cs = append(cs, g.last)
	}
	return cs
}
