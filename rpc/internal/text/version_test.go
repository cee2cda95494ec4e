package text

import (
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cespare/xxhash/v2"
)

// TestVersion pins the keys of texts in 14 languages to rulesVersion. A node
// with word records of other rules would miss messages.
func TestVersion(t *testing.T) {
	sum := xxhash.New()
	for _, language := range declarations {
		for _, sentence := range append(readSentences(t, language.name), "O'Neill's e-mail: C++ 👍🏽 ｆｕｌｌ") {
			for key := range Keys(AppendWords(nil, sentence, false)) {
				_, _ = sum.Write(append(key[:len(key):len(key)], ' '))
			}
		}
	}
	assert.Equal(t, map[int]uint64{1: 5981969170659236019}[rulesVersion], sum.Sum64(), "raise rulesVersion, and note the new hash")
}
