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

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

var textFile = flag.String("texts", "", "file with one message on each line, instead of random words")

var messageCount = flag.Int("messages", 50_000, "number of messages in BenchmarkFirstSearch")

// readTexts returns the texts of the flag, or n texts whose words have Zipf's
// distribution.
func readTexts(n int) (texts []string) {
	if *textFile != "" {
		return strings.FieldsFunc(string(must.Get(os.ReadFile(*textFile))), func(r rune) bool { return r == '\n' })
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
	var keys hashSet
	for block := range slices.Chunk(texts, blockSize) {
		keys.reset()
		for _, hash := range appendHashes(nil, seed, text.AppendWords(nil, strings.Join(block, " "), false)) {
			keys.add(hash)
		}
		f := newFilter(0, keys.hashes)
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
		must.Get(0, s.db.Flush())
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

// BenchmarkFirstSearch searches 1,000 rooms without any filters, as after the
// start of a node. The flag -messages sets the size of the state.
func BenchmarkFirstSearch(b *testing.B) {
	const rooms = 1000
	s, texts := newTestState(b), readTexts(20_000)
	for i := range rooms - 1 {
		s.createRoom(fmt.Sprint("room", i))
	}
	s.apply(state.Actor{}, &state.AdminUpdateSettings{Settings: &state.Settings{QuotaBytes: new(int64(0))}})
	for turn := range *messageCount / rooms {
		sends := make([]proto.Message, rooms)
		for i := range sends {
			text := texts[(i*7919+turn)%len(texts)]
			sends[i] = &state.SendMessage{Target: state.ToRoom(s.lobby + uint64(i)), Text: text}
		}
		must.Get(0, state.Err(s.apply(s.users[0], sends...)))
	}
	must.Get(0, s.db.Compact(b.Context(), nil, []byte{0xff}, false))
	v, q := s.openView(), s.newQuery("absentword")
	for _, isIdle := range []bool{false, true} {
		b.Run(fmt.Sprint("idle=", isIdle), func(b *testing.B) {
			q.MayContinue = func() bool { return isIdle }
			b.ReportAllocs()
			for b.Loop() {
				b.ReportMetric(float64(readAllPages(v, NewCache(64<<20), q, 0).pages), "pages")
			}
		})
	}
}
