// Package search finds messages by their words, their sender and their time.
//
// A search reads the stored messages, and skips the blocks of messages whose
// word records rule out a match; see [Rules]. The work for one page is limited,
// so a page may have few results, or none, and still have a next page.
// DESIGN.md describes the order of the results and the limits.
package search

import (
	"container/heap"
	"math"
	"sort"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

// A search counts its work in units. One unit is the work to compare one short
// message with the query.
const (
	// pageBudget is the work for one page. Each page has to repeat the first
	// steps in each room, one for its messages and one for its threads. So each
	// of these steps adds roomBudget.
	pageBudget = 20_000
	roomBudget = 32

	// maxExtensions is the number of times that a page may get pageBudget
	// again; see [Query.MayContinue].
	maxExtensions = 50

	// lookupCost is the work to find a record by its key.
	lookupCost = 8

	// Reading bytesPerUnit stored bytes costs one unit. Text that is not ASCII
	// must also be folded, which costs one unit for foldedBytesPerUnit.
	bytesPerUnit, foldedBytesPerUnit = 128, 16
)

const (
	// firstStepSize is the number of messages that the first step in a room
	// reads. Each further step reads twice as many, so that a page reads few
	// messages beyond its end.
	firstStepSize = 8

	// A step skips up to minSkip messages, and each further step four times as
	// many, up to maxSkip. What it skips beyond the end of the page is lost
	// work.
	minSkip, maxSkip = 4 * state.BlockSize, 1024 * state.BlockSize
)

// Query selects the messages that meet all its conditions.
type Query struct {
	// Account is the account that searches. It finds only messages that it may
	// read.
	Account uint64

	// Room restricts the search to a room with its threads, or to one thread. 0
	// means all rooms of the account.
	Room uint64

	// AllowedRooms restricts the search to the rooms whose value is true. nil
	// allows all rooms.
	AllowedRooms map[uint64]bool

	// Terms must all occur in the text of a message or in the names of its
	// attachments.
	Terms []text.Term

	// Sender is the account that has sent the messages. 0 means all senders.
	Sender uint64

	// StartMS and EndMS limit the times of the messages, in Unix milliseconds.
	// StartMS is inclusive, and EndMS is exclusive. For no upper limit, set
	// EndMS to [math.MaxInt64].
	StartMS, EndMS int64

	// MayContinue is called when a page has used up its work without being
	// full. If it returns true, the page gets some milliseconds of further
	// work, at most 50 times. That is cheaper than a new page, which has to
	// find its position in each room. nil means false.
	MayContinue func() bool

	testGroupSize int // replaces groupSize unless it is 0
}

// pageSearch is the state of one call of ReadPage.
type pageSearch struct {
	Query
	view   *state.View
	from   Cursor
	hashes []uint32 // of the words and the sender; nil if no block can be skipped
	yield  func(state.Message) bool

	steps      stepHeap
	budget     int    // remaining work
	extensions int    // remaining; see maxExtensions
	words      []byte // memory for foldMessage
}

// ReadPage calls yield for each result, from the cursor from on, until yield
// returns false or the work for one page is used up. next is the start of the
// following page, or the zero Cursor at the end of the search.
//
// It returns chaterr.ErrNoSuchRoom or chaterr.ErrNotMember if the account
// cannot search q.Room, and otherwise only errors of the view.
func ReadPage(v *state.View, q Query, from Cursor, yield func(state.Message) bool) (next Cursor, err error) {
	rooms, from, err := ReadRooms(v, q, from)
	if err != nil {
		return Cursor{}, err
	}

	s := &pageSearch{Query: q, view: v, from: from, yield: yield}
	if v.HasWords(new(Rules)) {
		s.hashes = q.hashes()
	}
	for _, room := range rooms {
		if q.AllowedRooms == nil || q.AllowedRooms[room.ID] {
			s.addRoom(room)
		}
	}

	s.budget = pageBudget + roomBudget*len(s.steps)
	s.extensions = maxExtensions
	for len(s.steps) > 0 && v.Err() == nil {
		s.extendBudget()
		// All steps with the first key run regardless of the budget, so that
		// each page makes progress.
		if s.budget <= 0 && s.steps[0].key.compare(s.from.Key) < 0 {
			break
		}
		heap.Pop(&s.steps).(step).run()
	}

	if len(s.steps) == 0 {
		return from.nextGroup(), v.Err()
	}
	from.Key = s.steps[0].key
	return from, v.Err()
}

// extendBudget gives the page more work if its budget is used up, and it may
// continue.
func (s *pageSearch) extendBudget() {
	for s.budget <= 0 && s.extensions > 0 && s.MayContinue != nil && s.MayContinue() {
		s.budget += pageBudget
		s.extensions--
	}
}

// addStep adds a step, unless a later group has its messages.
func (s *pageSearch) addStep(next step) {
	if !s.from.isRecent() || next.key.Position.Index >= s.from.Since {
		heap.Push(&s.steps, next)
	}
}

// addRoom adds the first steps for the messages and for the threads of a room.
func (s *pageSearch) addRoom(room state.SearchRoom) {
	firstRecent := room.FirstRecent(s.from.Since)
	if s.from.isRecent() {
		room.First = max(room.First, firstRecent)
		room.FirstRoot = max(room.FirstRoot, firstRecent)
	}

	isTooNew := func(seq uint64) bool {
		p, timeMS := s.view.SentAt(room.ID, seq)
		wasSearched := s.from.isAfterRecent() && seq >= firstRecent && p.Index >= s.from.Since
		return wasSearched || timeMS >= s.EndMS || SortKey{p, room.ID, seq, 0}.compare(s.from.Key) > 0
	}
	last := room.Last
	if last >= room.FirstRoot && isTooNew(last) {
		oldEnough := sort.Search(int(last-room.FirstRoot), func(i int) bool {
			return isTooNew(room.FirstRoot + uint64(i))
		})
		last = room.FirstRoot - 1 + uint64(oldEnough)
	}

	s.addMessages(source{SearchRoom: room}, last, firstStepSize)
	s.addThreads(room, state.Roots{First: last + 1, Last: last}, minSkip)
}

// addThreads adds a step for the threads whose root messages have sequence
// numbers up to next.Last. The step skips the threads of up to skip messages,
// or else reads the newest thread. It then adds the step for the remaining
// threads. An earlier step has found that the threads in next must be read.
func (s *pageSearch) addThreads(room state.SearchRoom, next state.Roots, skip uint64) {
	s.budget -= 2 * lookupCost
	root, thread := s.view.LastThread(room, next.Last)
	if root == 0 {
		return
	}

	p, _ := s.view.SentAt(room.ID, root)
	key := SortKey{p, room.ID, root, math.MaxUint64}
	if key.compare(s.from.Key) > 0 { // the previous page has ended in this thread
		key.Reply = s.from.Key.Reply
	}

	s.addStep(step{key, func() {
		if root < next.First {
			next = s.skipThreads(room, root, skip)
		}
		if root <= next.Last {
			s.readThread(thread, key)
			next.Last = root - 1
		}
		s.addThreads(room, next, min(4*skip, maxSkip))
	}})
}

// skipThreads skips the threads that cannot match, for up to count root messages
// from last downwards. It returns the roots of the next threads to read.
func (s *pageSearch) skipThreads(room state.SearchRoom, last, count uint64) state.Roots {
	if len(s.hashes) == 0 {
		return state.Roots{First: room.FirstRoot, Last: last}
	}

	// As in skipBlocks, a block with hidden threads is never skipped.
	first := max(room.FirstRoot, last+1-min(count, last))
	next, reads := s.view.SkipThreads(room.ID, first, last, s.hashes)
	s.budget -= lookupCost + reads
	return next
}

// readThread begins to read the replies whose keys are at most from.
func (s *pageSearch) readThread(id uint64, from SortKey) {
	s.budget -= lookupCost
	thread := s.view.SearchThread(id)
	if last := min(thread.Last, from.Reply); last >= thread.First {
		s.readMessages(source{thread, from}, last, state.BlockSize)
	}
}

// source is a room or a thread whose messages a search reads.
type source struct {
	state.SearchRoom
	root SortKey // zero unless the messages are sorted with a root message
}

func (r source) sortKey(p state.Position, seq uint64) SortKey {
	if r.root.Seq != 0 {
		return SortKey{r.root.Position, r.root.Room, r.root.Seq, seq}
	}
	return SortKey{p, r.ID, seq, 0}
}

// addMessages adds a step that calls readMessages, unless the remaining
// messages are too old.
func (s *pageSearch) addMessages(r source, last, count uint64) {
	if last < r.First {
		return
	}
	s.budget -= lookupCost
	if p, timeMS := s.view.SentAt(r.ID, last); timeMS >= s.StartMS {
		s.addStep(step{r.sortKey(p, last), func() { s.readMessages(r, last, count) }})
	}
}

// readMessages compares up to count messages of one block with the query, from
// the sequence number last downwards, or else skips blocks that have no match.
// It adds a step for each match, and one step for the remaining messages.
func (s *pageSearch) readMessages(r source, last, count uint64) {
	skip := max(count, minSkip)
	if next := s.skipBlocks(r.SearchRoom, last, skip); next < last {
		s.addMessages(r, next, min(4*skip, maxSkip))
		return
	}

	s.budget -= lookupCost
	blockStart := last - (last-1)%state.BlockSize
	first := max(blockStart, r.First, last+1-min(count, last))
	s.view.MessageRecords(r.ID, first, last, func(seq uint64, m *state.MessageRecord, bytes int) bool {
		if s.matches(m) {
			key := r.sortKey(state.Position{Index: m.Index, Number: m.Number}, seq)
			s.addStep(step{key, func() { s.yieldMessage(r.ID, seq) }})
		}
		first = seq
		s.budget -= messageCost(bytes)
		return s.budget > 0
	})

	s.addMessages(r, first-1, min(2*count, state.BlockSize))
}

// skipBlocks skips up to count messages that cannot match, from last downwards,
// and returns the number of the next one.
func (s *pageSearch) skipBlocks(room state.SearchRoom, last, count uint64) (next uint64) {
	inIncompleteBlock := last > room.Last-room.Last%state.BlockSize // which has no records
	if len(s.hashes) == 0 || inIncompleteBlock {
		return last
	}

	// A partly hidden block is never skipped. Page tokens would otherwise
	// reveal which words the hidden messages contain.
	first := max(room.First, last+1-min(count, last))
	next, reads := s.view.SkipBlocks(room.ID, first, last, s.hashes)
	s.budget -= lookupCost + reads
	return next
}

// yieldMessage passes a match to s.yield. It reads the match as a list of
// messages does, and thus omits hidden messages and the messages of blocked
// accounts.
func (s *pageSearch) yieldMessage(room, seq uint64) {
	s.budget -= 4 * lookupCost
	// A rejection only omits the message, and the view keeps all other errors.
	_, _ = s.view.Messages(s.Account, room, seq, seq, state.AllMessages, false, 1, func(m state.Message) bool {
		if !s.yield(m) {
			s.budget = 0
			s.extensions = 0
		}
		return true
	})
}

func messageCost(bytes int) int { return 1 + bytes/bytesPerUnit }
