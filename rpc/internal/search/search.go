// Package search finds messages by their words, their sender and their time.
//
// A search reads the stored messages, and skips the blocks of messages whose
// word records rule out a match; see [Rules]. The work for one page is limited,
// so a page may have few results, or none, and still have a next page.
// DESIGN.md describes the order of the results and the limits.
package search

import (
	"cmp"
	"container/heap"
	"math"
	"slices"
	"sort"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

// A search counts its work in units. One unit is the work to compare one short
// message with the query.
const (
	// pageBudget is the work for one page. A page may have to repeat the first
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
	// messages beyond its end. See also pageSearch.stepSize.
	firstStepSize = 8

	// A step skips up to minSkip messages, and each further step four times as
	// many, up to maxSkip. What it skips beyond the end of the page is lost
	// work.
	minSkip, maxSkip = 4 * state.BlockSize, 1024 * state.BlockSize
)

// maxKeptBytes limits the stored size of the matches that a page keeps in memory.
// It reads further matches again when it is their turn.
const maxKeptBytes = 1 << 20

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
	// check each room. nil means false.
	MayContinue func() bool

	testGroupSize int // replaces groupSize unless it is 0
}

// pageSearch is the state of one call of ReadPage. A part of it outlasts the
// call; see pause.go.
type pageSearch struct {
	Query
	view   *state.View
	from   Cursor
	hashes []uint32 // of the words and the sender; nil if no block can be skipped
	yield  func(state.Message) bool

	conditions uint64 // replaces Query between two pages

	unopened []state.SearchRoom          // the room with the newest event first
	opened   map[uint64]state.SearchRoom // by ID

	kept map[messageID]*state.MessageRecord // matches; see maxKeptBytes

	steps      stepHeap
	isFull     bool   // yield has returned false
	budget     int    // remaining work
	extensions int    // remaining; see maxExtensions
	keptBytes  int    // see maxKeptBytes
	words      []byte // memory for foldMessage

	compared, matched int         // numbers of messages; see stepSize
	lastSent          sentMessage // see sentAt
}

type messageID struct{ room, seq uint64 }

// sentMessage says when a message was sent.
type sentMessage struct {
	id       messageID
	position state.Position
	timeMS   int64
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

	isDenied := func(r state.SearchRoom) bool { return q.AllowedRooms != nil && !q.AllowedRooms[r.ID] }
	s := resume(v, q, from, slices.DeleteFunc(rooms, isDenied))
	s.yield = yield
	if v.HasWords(new(Rules)) {
		s.hashes = q.hashes()
	}
	slices.SortFunc(s.unopened, func(a, b state.SearchRoom) int { return cmp.Compare(b.LastIndex, a.LastIndex) })

	s.budget = pageBudget
	s.extensions = maxExtensions
	s.openRooms()
	for len(s.steps) > 0 && v.Err() == nil {
		s.extendBudget()
		// All steps with the first key run regardless of the budget, so that
		// each page makes progress.
		if s.budget <= 0 && s.steps[0].key.compare(s.from.Key) < 0 {
			break
		}
		heap.Pop(&s.steps).(step).run()
		s.openRooms()
	}

	if len(s.steps) == 0 || v.Err() != nil {
		return from.nextGroup(), v.Err()
	}
	from.Key = s.steps[0].key
	s.from = from
	s.pause()
	return from, nil
}

// openRooms adds the first steps of all rooms that may have a message before the
// next step. A page thus reads nothing in the rooms that it does not reach.
func (s *pageSearch) openRooms() {
	for len(s.unopened) > 0 && (len(s.steps) == 0 || s.unopened[0].LastIndex >= s.steps[0].key.Position.Index) {
		budget := s.budget
		steps := len(s.steps)
		s.addRoom(s.unopened[0])
		s.unopened = s.unopened[1:]

		if !s.isFull {
			s.budget = budget + roomBudget*(len(s.steps)-steps)
		}
	}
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
	if !s.isInLaterGroup(next.key) {
		heap.Push(&s.steps, next)
	}
}

func (s *pageSearch) isInLaterGroup(key SortKey) bool {
	return s.from.isRecent() && key.Position.Index < s.from.Since
}

// sentAt is [state.View.SentAt]. A lookup passes all tables of the store, and most
// calls ask for the message that the search has read last. So it remembers that one.
func (s *pageSearch) sentAt(room, seq uint64) (p state.Position, timeMS int64) {
	if id := (messageID{room, seq}); id != s.lastSent.id {
		p, timeMS = s.view.SentAt(room, seq)
		s.lastSent = sentMessage{id, p, timeMS}
	}
	return s.lastSent.position, s.lastSent.timeMS
}

// addRoom adds the first steps for the messages and for the threads of a room.
func (s *pageSearch) addRoom(room state.SearchRoom) {
	s.opened[room.ID] = room
	firstRecent := room.FirstRecent(s.from.Since)
	if s.from.isRecent() {
		room.First = max(room.First, firstRecent)
		room.FirstRoot = max(room.FirstRoot, firstRecent)
	}

	last := s.findStart(room, firstRecent)

	s.addMessages(source{SearchRoom: room}, last, firstStepSize)
	s.addThreads(room, state.Roots{First: last + 1, Last: last}, minSkip)
}

// findStart returns the number of the last message of a room that is not too new
// for the page. The cursor names that message in the room in which the previous
// page ended, but a caller can forge it.
func (s *pageSearch) findStart(room state.SearchRoom, firstRecent uint64) uint64 {
	wasSearched := func(seq uint64, p state.Position) bool {
		wasInRecentGroup := s.from.isAfterRecent() && seq >= firstRecent && p.Index >= s.from.Since
		return wasInRecentGroup || SortKey{p, room.ID, seq, 0}.compare(s.from.Key) > 0
	}
	isTooNew := func(seq uint64) bool {
		p, timeMS := s.sentAt(room.ID, seq)
		return wasSearched(seq, p) || timeMS >= s.EndMS
	}
	// Each page returns to the rooms that earlier pages have finished.
	isFinished := func() bool {
		p, _ := s.sentAt(room.ID, room.FirstRoot)
		return wasSearched(room.FirstRoot, p)
	}

	named := s.from.Key.Seq
	isInRoom := s.from.Key.Room == room.ID && room.FirstRoot <= named && named < room.Last
	wasRecent := s.from.isAfterRecent() && firstRecent <= room.FirstRoot // and so is probably finished
	switch {
	case isInRoom && !isTooNew(named) && isTooNew(named+1):
		return named
	case room.Last < room.FirstRoot:
		return room.Last
	case wasRecent && isFinished():
		return room.FirstRoot - 1
	case !isTooNew(room.Last):
		return room.Last
	case !wasRecent && isFinished():
		return room.FirstRoot - 1
	}

	oldEnough := sort.Search(int(room.Last-room.FirstRoot), func(i int) bool {
		return isTooNew(room.FirstRoot + uint64(i))
	})
	return room.FirstRoot - 1 + uint64(oldEnough)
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

	p, _ := s.sentAt(room.ID, root)
	key := SortKey{p, room.ID, root, math.MaxUint64}
	if key.compare(s.from.Key) > 0 { // the previous page has ended in this thread
		key.Reply = s.from.Key.Reply
	}

	s.addStep(step{key, func() {
		s.opened[room.ID] = state.SearchRoom{} // the next page opens it again; see pause.go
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
	if p, timeMS := s.sentAt(r.ID, last); timeMS >= s.StartMS {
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
	first := max(blockStart, r.First, last+1-min(s.stepSize(count), last))

	// Read one further message, which has the key of the next step.
	next := first - 1
	s.view.MessageRecords(r.ID, max(next, r.First), last, func(seq uint64, m *state.MessageRecord, bytes int) bool {
		id := messageID{r.ID, seq}
		s.lastSent = sentMessage{id, state.Position{Index: m.Index, Number: m.Number}, m.TimeMs}
		key := r.sortKey(s.lastSent.position, seq)
		if seq < first || m.TimeMs < s.StartMS || s.isInLaterGroup(key) {
			next = seq
			return false
		}

		s.compared++
		if s.matches(m) {
			s.matched++
			s.keep(id, m, bytes)
			s.addStep(step{key, func() { s.yieldMessage(id) }})
		}

		s.budget -= messageCost(bytes)
		if s.budget <= 0 {
			first = seq // the step ends here
		}
		return true
	})

	s.addMessages(r, next, min(2*count, state.BlockSize))
}

// stepSize returns how many messages a step reads instead of count. Each step costs
// a lookup, so it reads as many as the page has compared for each match.
func (s *pageSearch) stepSize(count uint64) uint64 {
	return max(count, uint64(s.compared/(s.matched+1)))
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

// keep keeps a copy of a match, unless the page has kept too many.
func (s *pageSearch) keep(id messageID, m *state.MessageRecord, bytes int) {
	s.keptBytes += bytes
	if s.keptBytes <= maxKeptBytes {
		s.kept[id] = proto.CloneOf(m)
	}
}

// yieldMessage passes a match to s.yield. Like a list of messages, it omits
// hidden messages and the messages of blocked accounts.
func (s *pageSearch) yieldMessage(id messageID) {
	s.budget -= 4 * lookupCost
	m, isListed := s.view.ListedMessage(s.Account, id.room, id.seq, s.kept[id])
	if isListed && !s.yield(m) {
		s.isFull = true
		s.budget = 0
		s.extensions = 0
	}
}

func messageCost(bytes int) int { return 1 + bytes/bytesPerUnit }
