package search

import (
	"flag"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"example.com/chat/internal/text"
)

var textFile = flag.String("texts", "", "file with one message on each line, instead of random words")

// readTexts returns the texts of the flag, or n texts whose words have Zipf's
// distribution.
func readTexts(n int) (texts []string) {
	if *textFile != "" {
		return strings.FieldsFunc(string(must(os.ReadFile(*textFile))), func(r rune) bool { return r == '\n' })
	}
	words := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.3, 4, 50_000)
	for range n {
		var text []byte
		for range 11 {
			text = fmt.Append(text, " w", words.Uint64())
		}
		texts = append(texts, string(text))
	}
	return texts
}

func TestFilter_FalsePositives(t *testing.T) {
	texts, seed := readTexts(8*blockSize), maphash.MakeSeed()
	var bytes, tries, positives float64
	for block := range slices.Chunk(texts, blockSize) {
		f := newFilter(0, appendHashes(nil, seed, text.AppendWords(nil, strings.Join(block, " "), false)))
		bytes += float64(len(f.bits) + filterOverhead)
		for range 5000 {
			if tries++; f.mayContain([]uint64{rand.Uint64()}) {
				positives++
			}
		}
	}
	t.Logf("%.2f %% false positives, %.1f bytes for each message", 100*positives/tries, bytes/float64(len(texts)))
	if positives/tries > 0.006 {
		t.Error("want at most 0.6 %")
	}
}

// BenchmarkSearch searches all messages for a word that does not occur.
func BenchmarkSearch(b *testing.B) {
	texts := readTexts(20_000)
	for _, rooms := range []int{1, 50, 1000} {
		s := newTestState(b)
		for i := range rooms - 1 {
			s.createRoom(fmt.Sprint("room", i))
		}
		for i, text := range texts {
			s.send(s.lobby+uint64(i%rooms), 1, text)
		}
		must(0, s.db.Flush())
		v, q, complete := s.openView(), s.newQuery("absentword"), NewCache(32<<20)
		readAllPages(v, complete, q, 0)
		run := func(filters string, cache func() *Cache) {
			b.Run(fmt.Sprintf("rooms=%d/filters=%s", rooms, filters), func(b *testing.B) {
				for b.Loop() {
					b.ReportMetric(float64(readAllPages(v, cache(), q, 0).pages), "pages")
				}
			})
		}
		run("none", func() *Cache { return NewCache(0) })
		run("new", func() *Cache { return NewCache(32 << 20) })
		run("complete", func() *Cache { return complete })
	}
}
