package maintenance

import (
	"cmp"
	"container/heap"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// erasureInterval is the time between two passes of the eraser.
	erasureInterval = time.Second

	// erasureTurn is the length of each of the two turns of a pass. The eraser
	// rests for the other half of the time, because any user can cause its work.
	erasureTurn = erasureInterval / 4

	// erasurePageSize is the number of messages in a page. It is also about the
	// number of deletions for which a send may have to wait.
	erasurePageSize = 200

	// maxErasuresInFlight is the number of EraseMessages commands that are
	// proposed together. Each room and each account needs a command of its own.
	maxErasuresInFlight = 16
)

// eraser deletes the messages and reactions of erased accounts, and then their
// other data. DESIGN.md explains the order of this work.
//
// Its fields only save work: an account stays listed in the state until its
// erasure is complete, and a new eraser begins again. An eraser is not safe for
// concurrent use, but several erasers can run at the same time.
type eraser struct {
	cleanup *Cleanup

	erasures map[uint64]*erasure    // by account
	listings int                    // number of calls of listAccounts
	pages    map[page]pageRead      // the last read of each page
	commands []*state.EraseMessages // have not succeeded yet
}

// erasure is the progress with one account.
type erasure struct {
	account uint64
	listing int // the listing in which the eraser has found the account
	steps   int

	rooms         []uint64  // former rooms whose ranges are not known yet
	ranges        rangeHeap // what is left to read in the other rooms
	afterReaction []byte    // see state.View.ReactionsToErase
}

// page identifies erasurePageSize messages. The pages of a room are the same for
// all accounts, so that one read serves them all.
type page struct{ room, first uint64 }

// pageRead describes the read of a page.
type pageRead struct {
	listing int   // the read has served the accounts of this listing
	firstMS int64 // time of the first message
}

func newEraser(c *Cleanup) *eraser {
	return &eraser{cleanup: c, erasures: map[uint64]*erasure{}, pages: map[page]pageRead{}}
}

// reset forgets all progress, and frees its memory.
func (e *eraser) reset() { *e = *newEraser(e.cleanup) }

// run makes a pass every second while this node leads, until ctx ends. A pass
// needs no linearizable read, because nothing undoes an erasure.
func (e *eraser) run(ctx context.Context) {
	replica := e.cleanup.replica
	hasFailed := false
	for range wait.Ticks(ctx, erasureInterval) {
		// A follower can miss that an erasure has ended and another one of the
		// same account has begun, so a former leader forgets its progress.
		if !replica.Leading() || replica.Err() != nil {
			e.reset()
			continue
		}

		err := e.listAccounts()
		if err == nil {
			err = e.runPass(ctx)
		}
		if err != nil && !hasFailed && ctx.Err() == nil {
			e.cleanup.log.Info("cannot erase the data of accounts; trying again", zap.Error(err))
		}
		hasFailed = err != nil
	}
}

// finishAccounts makes passes without a rest until the accounts that are erased
// now are finished. It gives up after cleanupTurn and a second for each account.
func (e *eraser) finishAccounts(ctx context.Context) error {
	if err := e.listAccounts(); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, cleanupTurn+time.Duration(len(e.erasures))*time.Second)
	defer cancel()
	for len(e.erasures) > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := e.runPass(ctx); err != nil {
			return err
		}
	}
	return nil
}

// listAccounts adds the newly erased accounts, and forgets the finished accounts
// and the reads that have served only these.
func (e *eraser) listAccounts() error {
	accounts, err := readState(e.cleanup, (*state.View).ErasedAccounts)
	if err != nil {
		return err
	}
	if len(accounts) == 0 {
		e.reset()
		return nil
	}

	e.listings++
	oldest := e.listings
	erasures := make(map[uint64]*erasure, len(accounts))
	for _, account := range accounts {
		a := e.erasures[account]
		if a == nil {
			a = &erasure{account: account, listing: e.listings}
		}
		erasures[account] = a
		oldest = min(oldest, a.listing)
	}

	e.erasures = erasures
	maps.DeleteFunc(e.pages, func(_ page, read pageRead) bool { return read.listing < oldest })
	return nil
}

// runPass gives one turn to the newest erasures, and one to the oldest.
func (e *eraser) runPass(ctx context.Context) error {
	if err := e.proposeCommands(ctx); err != nil { // those of a failed pass
		return err
	}
	if err := e.serveNewest(ctx); err != nil {
		return err
	}
	return e.serveOldest(ctx)
}

// serveNewest serves the accounts round-robin for one turn. It begins with those
// that have had the fewest steps, so a new erasure does not wait for long ones.
func (e *eraser) serveNewest(ctx context.Context) error {
	queue := slices.SortedFunc(maps.Values(e.erasures), func(a, b *erasure) int {
		return cmp.Or(cmp.Compare(a.steps, b.steps), compareArrival(b, a))
	})

	for end := time.Now().Add(erasureTurn); len(queue) > 0 && time.Now().Before(end); {
		a := queue[0]
		queue = queue[1:]
		if err := e.step(ctx, a); err != nil {
			return err
		}
		if e.isErasing(a.account) {
			queue = append(queue, a)
		}
	}
	return nil
}

// serveOldest serves the accounts in the order of their arrival for one turn, so
// that each erasure ends, however many new ones follow.
func (e *eraser) serveOldest(ctx context.Context) error {
	queue := slices.SortedFunc(maps.Values(e.erasures), compareArrival)

	for end := time.Now().Add(erasureTurn); len(queue) > 0 && time.Now().Before(end); {
		a := queue[0]
		if err := e.step(ctx, a); err != nil {
			return err
		}
		if !e.isErasing(a.account) {
			queue = queue[1:]
		}
	}
	return nil
}

// step does a small part of an erasure. All earlier commands must have
// succeeded, because CleanAccount removes the lists that lead to the messages.
func (e *eraser) step(ctx context.Context, a *erasure) error {
	isListed, err := readState(e.cleanup, func(v *state.View) (bool, error) {
		if isListed, err := v.IsBeingErased(a.account); !isListed {
			return false, err
		}
		return true, e.findCommands(v, a)
	})
	if err != nil || !isListed {
		delete(e.erasures, a.account) // after an error, the account begins again
		return err
	}

	a.steps++
	if len(a.rooms) == 0 && len(a.ranges) == 0 && len(e.commands) == 0 {
		return e.cleanup.propose(ctx, &state.CleanAccount{Account: a.account})
	}
	return e.proposeCommands(ctx)
}

// findCommands adds the commands for the next reactions of an account, and for
// the newest messages that are left to read.
func (e *eraser) findCommands(v *state.View, a *erasure) error {
	command, next, err := v.ReactionsToErase(a.account, a.afterReaction)
	if err != nil {
		return err
	}
	a.afterReaction = next
	if command != nil {
		e.commands = append(e.commands, command)
	}

	if err := a.findRanges(v); err != nil {
		return err
	}

	// Most direct rooms and threads are short, so a step reads several of them.
	for examined := uint64(0); examined < erasurePageSize && len(a.ranges) > 0; {
		r := heap.Pop(&a.ranges).(state.ErasureRange)
		p := page{room: r.Room, first: r.Last - r.Last%erasurePageSize}
		if e.pages[p].listing < a.listing {
			if err := e.readPage(v, p); err != nil {
				return err
			}
			examined += r.Last - p.first
		}
		examined++

		// The messages that are kept for sinks can have empty pages between them.
		if firstMS := cmp.Or(e.pages[p].firstMS, r.NewestMS); p.first > r.First && firstMS >= r.OldestMS {
			r.Last = p.first - 1
			r.NewestMS = firstMS
			heap.Push(&a.ranges, r)
		}
	}
	return nil
}

// findRanges adds the ranges of the next rooms. An account can have too many
// rooms for one step, so the newest rooms come first.
func (a *erasure) findRanges(v *state.View) (err error) {
	if a.steps == 0 {
		if a.rooms, err = v.FormerRooms(a.account); err != nil {
			return err
		}
	}

	left := max(len(a.rooms)-pageSize, 0)
	for _, room := range a.rooms[left:] {
		r, ok, err := v.ErasureRange(a.account, room)
		if err != nil {
			return err
		}
		if ok {
			heap.Push(&a.ranges, r)
		}
	}
	a.rooms = a.rooms[:left]
	return nil
}

// readPage adds the commands for the messages of all accounts in a page.
func (e *eraser) readPage(v *state.View, p page) error {
	commands, firstMS, err := v.MessagesToErase(p.room, p.first, p.first+erasurePageSize-1, e.isErasing)
	if err != nil {
		return err
	}
	e.commands = append(e.commands, commands...)
	e.pages[p] = pageRead{listing: e.listings, firstMS: firstMS}
	return nil
}

// proposeCommands executes the commands. It keeps those that fail, because their
// pages count as read. A full queue rejects only some commands, so
// proposeCommands fails only if all concurrent commands fail.
func (e *eraser) proposeCommands(ctx context.Context) error {
	for len(e.commands) > 0 {
		batch := e.commands[:min(len(e.commands), maxErasuresInFlight)]
		errs := make([]error, len(batch))
		var goroutines sync.WaitGroup
		for i, command := range batch {
			goroutines.Go(func() { errs[i] = e.cleanup.propose(ctx, command) })
		}
		goroutines.Wait()
		if !slices.Contains(errs, nil) {
			return errs[0]
		}

		e.commands = e.commands[len(batch):]
		for i, command := range batch {
			if errs[i] != nil {
				e.commands = append(e.commands, command)
			}
		}
	}
	return nil
}

func (e *eraser) isErasing(account uint64) bool { return e.erasures[account] != nil }

func compareArrival(a, b *erasure) int {
	return cmp.Or(cmp.Compare(a.listing, b.listing), cmp.Compare(a.account, b.account))
}

// rangeHeap has the range with the newest message at its top.
type rangeHeap []state.ErasureRange

var _ heap.Interface = (*rangeHeap)(nil)

func (h *rangeHeap) Len() int           { return len(*h) }
func (h *rangeHeap) Less(i, j int) bool { return (*h)[i].NewestMS > (*h)[j].NewestMS }
func (h *rangeHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *rangeHeap) Push(r any)         { *h = append(*h, r.(state.ErasureRange)) }

func (h *rangeHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
