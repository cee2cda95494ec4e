package state

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/gob"
	"flag"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"example.com/chat/internal/dev/golden"
	"example.com/chat/internal/dev/must"
)

// A rule that changes without a feature level makes old and new nodes diverge.
// The test of that rule would not tell, because it changes together with the
// rule. So -write-golden records the logs that this package's tests apply, and
// each later version must get the same states from them. These logs reach many
// rules that the random commands of package store's TestGolden miss.
const (
	recordedFile = "recorded.gz"

	// maxRecordedBytes leaves out the long logs of random and bulk tests.
	maxRecordedBytes = 20_000
)

// recordedLog is the log of one test.
type recordedLog struct {
	Test    string
	Entries [][]byte
	Hash    uint64 // of the state after the last entry; covers the rejections
}

// recorder collects the logs while the tests run with -write-golden.
var recorder struct {
	sync.Mutex
	logs []recordedLog
}

// TestGolden replays the recorded logs of each level.
func TestGolden(t *testing.T) {
	lastLevel := CurrentLevel
	if golden.ShouldWrite(t, CurrentLevel) {
		assert.Zero(t, flag.Lookup("test.run").Value.String(), "omit -run, so that all tests are recorded")
		lastLevel-- // TestMain writes this level
	}

	db := openDB(t)
	for level := firstLevel; level <= lastLevel; level++ {
		file := must.Get(os.ReadFile(golden.Path(level, recordedFile)))
		var logs []recordedLog
		must.Do(gob.NewDecoder(must.Get(gzip.NewReader(bytes.NewReader(file)))).Decode(&logs))
		assert.NotZero(t, logs)

		for _, l := range logs {
			if hash, err := l.replay(db); err != nil || hash != l.Hash {
				t.Errorf("level %d: the log of %s leads to another state (error: %v); see Feature levels in CONTRIBUTING.md",
					level, l.Test, err)
			}
		}
	}
}

// replay applies the log to an empty state, and commits nothing.
func (l recordedLog) replay(empty *pebble.DB) (hash uint64, err error) {
	b := must.Get(Open(empty, CurrentLevel)).NewBatch()
	defer b.Close()
	for i, data := range l.Entries {
		if _, err := b.Apply(uint64(i+1), 1, data); err != nil {
			return 0, err
		}
	}
	return b.meta.Hash, nil
}

// recordLog adds the log of a harness to the recorder, unless it is long.
func (h *harness) recordLog() {
	l := recordedLog{Test: h.t.Name()}
	size := 0
	for _, e := range h.log {
		l.Entries = append(l.Entries, e.data)
		size += len(e.data)
	}
	if size > maxRecordedBytes {
		return
	}

	recorder.Lock()
	defer recorder.Unlock()
	recorder.logs = append(recorder.logs, l)
}

// TestMain writes the recorded logs after all tests, when no test changes a
// limit or a command any more. TestGolden fails if they must not be written.
func TestMain(m *testing.M) {
	flag.Parse()
	hasRunAll := flag.Lookup("test.run").Value.String() == ""
	if m.Run() != 0 || !golden.IsWriting() || !hasRunAll {
		return
	}

	db := must.Get(pebble.Open("", &pebble.Options{FS: vfs.NewMem(), Logger: quietLogger{}}))
	var logs []recordedLog
	for _, l := range recorder.logs {
		var err error
		if l.Hash, err = l.replay(db); err == nil { // some tests apply invalid entries
			logs = append(logs, l)
		}
	}
	slices.SortStableFunc(logs, func(a, b recordedLog) int { return cmp.Compare(a.Test, b.Test) })
	must.Do(db.Close())

	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	must.Do(gob.NewEncoder(w).Encode(logs))
	must.Do(w.Close())
	must.Do(os.WriteFile(golden.Path(CurrentLevel, recordedFile), file.Bytes(), 0o666))
}
