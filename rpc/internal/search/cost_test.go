package search

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// TestSearch_LinearCost: a page reads as many records in a large room as in a
// small one.
func TestSearch_LinearCost(t *testing.T) {
	readsPerPage := func(messages int) float64 {
		s := newTestState(t)
		s.send(s.lobby, messages, "parcel")

		r := readAllPages(s.openView(), s.newQuery("parcel"), 1)
		assert.Equal(t, messages, len(r.found))
		return float64(r.reads) / float64(r.pages)
	}

	small, large := readsPerPage(2*state.BlockSize), readsPerPage(20*state.BlockSize)
	assert.True(t, large < small+1, "a page reads %.1f records, and %.1f at ten times the size", small, large)
}

// TestSearch_ManyRooms: apart from the list of the rooms for each page, a result
// costs as many reads in many rooms as in a few.
func TestSearch_ManyRooms(t *testing.T) {
	readsPerResult := func(count int) float64 {
		s := newTestState(t)
		var sends []proto.Message
		for i := range count {
			sends = append(sends, &state.SendMessage{Target: state.ToRoom(s.createRoom(fmt.Sprint("order", i))), Text: "parcel"})
		}
		for range 20 {
			s.apply(s.users[0], sends...)
		}

		v := s.openView()
		r := readAllPages(v, s.newQuery("parcel"), 10)
		assert.Equal(t, 20*count, len(r.found))

		forRooms := 0
		v.StopWhen(func() error {
			forRooms++
			return nil
		})
		_, _, err := ReadRooms(v, s.newQuery("parcel"), Cursor{})
		must.Do(err)
		return float64(r.reads-r.pages*forRooms) / float64(len(r.found))
	}

	small, large := readsPerResult(5), readsPerResult(50)
	assert.True(t, large < small+1, "a result costs %.1f reads, and %.1f in ten times the rooms", small, large)
}

// TestSearch_OlderRooms: a page reads only the membership and the record of a room
// whose messages are older than its results.
func TestSearch_OlderRooms(t *testing.T) {
	countReads := func(rooms int) (reads int) {
		s := newTestState(t)
		for i := range rooms {
			s.send(s.createRoom(fmt.Sprint("order", i)), 1, "parcel")
		}

		v := s.openView()
		v.StopWhen(func() error {
			reads++
			return nil
		})
		_, _, err := ReadRooms(v, s.newQuery("parcel"), Cursor{})
		must.Do(err)
		forRooms := reads
		must.Get(ReadPage(v, s.newQuery("parcel"), Cursor{}, func(state.Message) bool { return false }))
		return reads - 2*forRooms
	}

	assert.Equal(t, countReads(10), countReads(100))
}

// TestSearch_FinishedRooms: a room that earlier pages have finished costs a page
// the same number of reads, however many messages it has.
func TestSearch_FinishedRooms(t *testing.T) {
	countReads := func(messages int) (reads int) {
		s := newTestState(t)
		s.send(s.lobby, 2, "parcel")
		s.send(s.createRoom("order"), messages, "letter")

		v := s.openView()
		secondPage := must.Get(ReadPage(v, s.newQuery("parcel"), Cursor{}, func(state.Message) bool { return false }))
		v.PausedSearches().Take(s.users[1].Account) // as on another node
		v.StopWhen(func() error {
			reads++
			return nil
		})
		must.Get(ReadPage(v, s.newQuery("parcel"), secondPage, func(state.Message) bool { return true }))
		return reads
	}

	assert.Equal(t, countReads(10), countReads(100))
}

// TestSearch_ResultsEqualList: a search returns the same messages as a list, also
// those that it cannot keep in memory.
func TestSearch_ResultsEqualList(t *testing.T) {
	const size, count = 16_000, maxKeptBytes/16_000 + 12
	s := newTestState(t)
	bob := s.users[1]
	for i := range uint64(count) {
		text := fmt.Sprint("parcel ", i, strings.Repeat(" ", size), ".")
		s.mustApply(s.users[i%3], &state.SendMessage{Target: state.ToRoom(s.lobby), Text: text, Mentions: []string{"bob"}})
		switch i % 4 {
		case 0:
			s.mustApply(bob, &state.HideMessages{Room: s.lobby, Seqs: []uint64{i + 1}})
		case 1:
			s.mustApply(bob, &state.React{Room: s.lobby, Seq: i + 1, Key: "x"})
		}
	}
	s.mustApply(bob, &state.BlockAccount{Name: "carol"})

	describeTo := func(list *[]string) func(state.Message) bool {
		return func(m state.Message) bool {
			*list = append(*list, fmt.Sprint(m.Seq, m.Sender, strings.Fields(m.Text), m.Mentions, m.OwnReactions))
			return true
		}
	}

	var listed, found []string
	v := s.openView()
	must.Get(v.Messages(bob.Account, s.lobby, 1, count, state.AllMessages, true, math.MaxInt, describeTo(&listed)))
	q := s.newQuery("parcel")
	q.MayContinue = func() bool { return true }
	must.Get(ReadPage(v, q, Cursor{}, describeTo(&found)))

	assert.Equal(t, count/2, len(listed))
	assert.Equal(t, listed, found)
}

// TestSearch_RareWord: beside its newest messages, a room costs a search for a rare
// word only a few lookups, each of which passes all tables of the store. That also
// holds if the room is in two groups.
func TestSearch_RareWord(t *testing.T) {
	const rooms, unindexed = 40, 40
	s := newTestState(t)
	for i := range rooms {
		send := &state.SendMessage{Target: state.ToRoom(s.createRoom(fmt.Sprint("order", i))), Text: "parcel"}
		s.apply(s.users[0], slices.Repeat([]proto.Message{send}, state.BlockSize+unindexed)...)
	}
	s.index(new(Rules))

	for groupSize, want := range map[int]int{2 * rooms: 7, rooms / 2: 12} {
		q := s.newQuery("zeppelin")
		q.testGroupSize = groupSize
		got := readAllPages(s.openView(), q, 0).reads/rooms - unindexed
		assert.True(t, got <= want, "in groups of %d, a room costs %d further reads, want at most %d", groupSize, got, want)
	}
}
