package handler

import (
	"context"
	"math/bits"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// matchPage collects one page of the accounts, rooms or members that match a
// pattern. P is a position in the list: a name, or a number. Its zero value is
// the start, and also the end.
//
// If records that the caller may not see could end a page, its token would reveal
// that they match, and a caller could guess their display names letter by letter.
// So a page continues until it is full, and its token is the position of its last
// result. It reads in rounds, because the Authorizer cannot be asked while a view
// is open, and so that other callers get their turns.
type matchPage[T proto.Message, P string | uint64] struct {
	service  *Service
	size     int
	isSearch bool // read has a query, which can take milliseconds

	// read calls add for up to limit matches after a position, until add returns
	// false. It returns the position at which it has stopped.
	read func(v *state.View, after P, limit int, add func(T, P) bool) (next P, err error)

	// hideUsers and hideRooms set these fields.
	visibility *visibility // nil if nothing is hidden
	omitHidden func([]match[T, P]) []match[T, P]

	results []T
	bytes   int // of the results
	last    P   // position of the last result

	// work is the time in read and in the Authorizer. It excludes the time in
	// the queue, which a caller could prolong.
	work time.Duration
}

type match[T, P any] struct {
	result   T
	position P
}

// userResult is an account or a member.
type userResult interface {
	proto.Message
	GetName() string
}

// hideUsers makes a page omit the users for whom the Authorizer denies a method.
func hideUsers[T userResult, P string | uint64](ctx context.Context, p *matchPage[T, P], method string) {
	p.visibility = p.service.newVisibility(ctx)
	p.omitHidden = func(matches []match[T, P]) []match[T, P] {
		return omitHiddenUsers(ctx, p.visibility, method, matches, func(m match[T, P]) string { return m.result.GetName() })
	}
}

// hideRooms makes a page omit the rooms that the Authorizer hides.
func hideRooms(ctx context.Context, p *matchPage[*chatpb.Room, string]) {
	type roomMatch = match[*chatpb.Room, string]
	p.visibility = p.service.newVisibility(ctx)
	p.omitHidden = func(matches []roomMatch) []roomMatch {
		return omitHiddenRooms(ctx, p.visibility, matches, func(m roomMatch) uint64 { return idOfRoom(m.result) })
	}
}

// fill adds the results after a position, and returns the position of the next
// page. roundDown is roundDownName or roundDownNumber.
func (p *matchPage[T, P]) fill(ctx context.Context, after P, roundDown func(low, high P) P) (next P, err error) {
	var end P
	next, err = p.readRound(ctx, after, p.size) // which usually fills the page

	p.work = 0 // the first round may have filled the cache of names
	for err == nil && next != end && !p.isFull() {
		// With rounds of a known size, an early end would tell the caller exactly
		// how many hidden records match.
		limit := maxExaminedRecords - rand.IntN(maxExaminedRecords/2)
		after = next
		next, err = p.readRound(ctx, after, limit)

		// The Authorizer may need minutes to reject all matches, and the client
		// would give up. The match at next may be hidden, so it is not a token.
		if next != end && !p.isFull() && p.work >= maxSearchTime {
			return max(roundDown(after, next), p.last), err
		}
	}
	return next, err
}

func (p *matchPage[T, P]) readRound(ctx context.Context, after P, limit int) (next P, err error) {
	var undecided []match[T, P]
	add := p.add
	if p.visibility != nil {
		add = func(result T, position P) bool {
			undecided = append(undecided, match[T, P]{result, position})
			return true
		}
	}

	withView := p.service.withQueuedView
	if p.isSearch {
		withView = p.service.withScanView
	}
	err = withView(ctx, func(v *state.View) (err error) {
		defer p.addWorkSince(time.Now())
		next, err = p.read(v, after, limit, add)
		return err
	})
	if err != nil {
		return next, err
	}

	defer p.addWorkSince(time.Now())

	// Doubling the step keeps the number of questions to the application small.
	for from, step := 0, p.size; from < len(undecided); from, step = from+step, 2*step {
		for _, m := range p.omitHidden(undecided[from:min(from+step, len(undecided))]) {
			if !p.add(m.result, m.position) {
				return m.position, p.visibility.Err()
			}
		}
	}
	return next, p.visibility.Err()
}

func (p *matchPage[T, P]) addWorkSince(start time.Time) { p.work += time.Since(start) }

// add adds a result, and reports whether the page has room for more.
func (p *matchPage[T, P]) add(result T, position P) bool {
	p.results = append(p.results, result)
	p.bytes += proto.Size(result)
	p.last = position
	return !p.isFull()
}

func (p *matchPage[T, P]) isFull() bool { return len(p.results) >= p.size || p.bytes >= maxPageBytes }

// roundDownName returns the shortest prefix of high that comes after low, such as
// "m" for "kim" and "marta".
func roundDownName(low, high string) string {
	for size := range len(high) {
		if high[:size] > low {
			return high[:size]
		}
	}
	return high
}

// roundDownNumber is roundDownName for the bits of numbers.
func roundDownNumber(low, high uint64) uint64 {
	zeros := bits.Len64((low ^ high) >> 1)
	return high >> zeros << zeros
}
