package state

import (
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// oneWordRules give all messages the same hash.
type oneWordRules struct{}

func (oneWordRules) Version() string { return "1" }

func (oneWordRules) AppendHashes(hashes []uint32, _ *MessageRecord) []uint32 {
	return append(hashes, 1)
}

// TestTrimRoom_WordRecords: hashes reveal the words of removed messages. So a
// command that removes a range of messages deletes the word records of all
// blocks in the range. Other blocks keep theirs.
func TestTrimRoom_WordRecords(t *testing.T) {
	const blocks = 4
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	for range blocks * BlockSize {
		h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"})
	}

	indexedBlocks := func() (numbers []uint64) {
		v := h.newView()
		for number := range uint64(blocks) {
			if v.has(wordsKey(sliceOf(1), block{room: room, number: number})) {
				numbers = append(numbers, number)
			}
		}
		return numbers
	}
	must.Get(h.state.IndexWords(Indexer{Rules: oneWordRules{}, Commits: &sync.Mutex{}}))
	assert.Equal(t, []uint64{0, 1, 2, 3}, indexedBlocks())

	h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 3*BlockSize + 1})
	assert.Equal(t, []uint64{3}, indexedBlocks())
}
