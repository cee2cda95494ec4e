package admission

import (
	"sync/atomic"
	"time"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/limit"
)

// Rates limit how much one account can do. A negative value means no limit.
type Rates struct {
	MessagesPerSecond, MessageBytesPerSecond int // with a burst of five seconds
	RoomsPerDay                              int
}

// Limiter decides which commands the leader writes to the log. The leader
// receives the commands of all nodes, so it can count them in memory. A new
// leader starts from zero.
//
// Only one goroutine may call [Limiter.Admit]. The other methods are safe for
// concurrent use.
type Limiter struct {
	view    func() (*state.View, error)
	noSpace atomic.Bool

	messages, messageBytes, rooms *limit.Rates[uint64]     // by account
	changes                       *limit.Rates[changeKind] // commands that do not count as messages
	changesWithoutSpace           *limit.Rates[changeKind] // all commands while the disks are full
	knownRooms                    map[directRoom]struct{}  // exist, or were counted
}

// changeKind is a kind of command of an account. Each kind has its own rate, so
// that no other command can keep an account from logging out, blocking or
// deleting.
type changeKind struct {
	account uint64
	kind    int32
}

const (
	// minChangesPerSecond is the rate of a changeKind, unless the rate of
	// messages is higher. The burst lets an account make one change in each of
	// its rooms.
	minChangesPerSecond = 50
	changeBurst         = state.MaxRooms / minChangesPerSecond * time.Second

	// A large command counts as one more change for each bytesPerChange of its
	// payload, and for each extraBytesPerChange of Result.ExtraBytes.
	bytesPerChange      = 512
	extraBytesPerChange = 5 << 10

	// Even a command without an effect stores the ID of its operation for a
	// day. While the disks are full, the rate of a changeKind is therefore
	// divided by noSpaceSlowdown. The burst stays the same.
	noSpaceSlowdown = 500
)

// directRoom is the direct room of an account and the user with this name.
type directRoom struct {
	account uint64
	name    string
}

// maxKnownRooms is the number of direct rooms that a Limiter remembers. When it
// knows so many, a further room replaces a random room.
const maxKnownRooms = 65_536

// NewLimiter returns a Limiter. view returns a view of the state, in which the
// Limiter looks up whether a message creates a direct room.
func NewLimiter(r Rates, view func() (*state.View, error)) *Limiter {
	const messageBurst, day = 5 * time.Second, 24 * time.Hour
	changesPerSecond := r.MessagesPerSecond
	if changesPerSecond > 0 {
		changesPerSecond = max(changesPerSecond, minChangesPerSecond)
	}
	withoutSpace := limit.NewRates[changeKind](
		changesPerSecond, noSpaceSlowdown*time.Second, noSpaceSlowdown*changeBurst)
	return &Limiter{
		view:                view,
		changes:             limit.NewRates[changeKind](changesPerSecond, time.Second, changeBurst),
		changesWithoutSpace: withoutSpace,
		messages:            limit.NewRates[uint64](r.MessagesPerSecond, time.Second, messageBurst),
		messageBytes:        limit.NewRates[uint64](r.MessageBytesPerSecond, time.Second, messageBurst),
		rooms:               limit.NewRates[uint64](r.RoomsPerDay, day, day),
		knownRooms:          map[directRoom]struct{}{},
	}
}

// SetNoSpace says whether the disks of the cluster are full. It reports whether
// that is a change.
func (l *Limiter) SetNoSpace(noSpace bool) (changed bool) { return l.noSpace.Swap(noSpace) != noSpace }

// Admit counts a proposal from [Queue.NextBatch], and returns nil if the leader
// may write it to the log. Otherwise it returns a [chaterr.RateError] or, while
// the disks are full, [chaterr.ErrNoSpace].
func (l *Limiter) Admit(p *Proposal) error {
	switch {
	case l.noSpace.Load() && !l.allowWithoutSpace(p):
		return chaterr.ErrNoSpace
	case p.Exempt:
		return nil
	default:
		return l.checkRates(p)
	}
}

// allowWithoutSpace counts a command while the disks are full, and reports
// whether it may be proposed.
func (l *Limiter) allowWithoutSpace(p *Proposal) bool {
	c := p.Command
	if state.AddsData(c) {
		return false
	}
	return p.Exempt || c.Account == 0 || l.changesWithoutSpace.Take(changeKind{c.Account, int32(c.Kind)}) == 0
}

// checkRates counts a command, or returns a chaterr.RateError.
func (l *Limiter) checkRates(p *Proposal) error {
	c := p.Command
	if state.NotifiesOthers(c) {
		if wait := l.messages.Take(c.Account); wait > 0 {
			return &chaterr.RateError{Limit: "messages", Scope: "account", Delay: wait}
		}
		if wait := l.messageBytes.TakeN(c.Account, len(c.Payload)); wait > 0 {
			l.messages.Return(c.Account)
			return &chaterr.RateError{Limit: "message_bytes", Scope: "account", Delay: wait}
		}
	} else if c.Account != 0 { // package rpc limits logins and registrations by address
		n := 1 + p.extraWork + len(c.Payload)/bytesPerChange
		if wait := l.changes.TakeN(changeKind{c.Account, int32(c.Kind)}, n); wait > 0 {
			return &chaterr.RateError{Limit: "changes", Scope: "account", Delay: wait}
		}
	}
	switch creates, directName := state.CreatesRoom(c); {
	case creates:
		return l.countNamedRoom(p)
	case len(directName) > 0:
		return l.countDirectRoom(c.Account, directName)
	}
	return nil
}

// CountExtraBytes counts work that the size of a command does not show, after
// the command was applied. For example, a small reaction writes and delivers
// its whole message again. results has the result of each proposal in batch.
func (l *Limiter) CountExtraBytes(batch []*Proposal, results []*state.Result) {
	for i, p := range batch {
		switch c, n := p.Command, int(results[i].ExtraBytes); {
		case n == 0 || p.Exempt:
		case state.NotifiesOthers(c):
			l.messageBytes.CountN(c.Account, n)
		default:
			l.changes.CountN(changeKind{c.Account, int32(c.Kind)}, n/extraBytesPerChange)
		}
	}
}

// countNamedRoom counts a public or private room. The room does not count after
// all if the command turns out to be a retry, or if the state refuses the
// command.
func (l *Limiter) countNamedRoom(p *Proposal) error {
	account, done := p.Command.Account, p.Done
	if err := l.countRoom(account); err != nil {
		return err
	}
	p.Done = func(o Outcome) {
		if o.Err == nil && (o.Result.Duplicate || state.Err(o.Result) != nil) {
			l.rooms.Return(account)
		}
		done(o)
	}
	return nil
}

// countDirectRoom counts a direct room unless it exists. It counts each room
// once, although many messages may arrive before the first message has created
// the room.
func (l *Limiter) countDirectRoom(account uint64, name []byte) error {
	if _, ok := l.knownRooms[directRoom{account, string(name)}]; ok {
		return nil
	}
	v, err := l.view()
	if err != nil {
		return nil // the node has failed
	}
	defer func() { _ = v.Close() }() // the view is only read
	id, err := v.DirectRoom(account, string(name))
	if err != nil {
		return nil // there is no such account, so the state refuses the command
	}
	if id == 0 {
		if err := l.countRoom(account); err != nil {
			return err
		}
	}
	for other := range l.knownRooms {
		if len(l.knownRooms) < maxKnownRooms {
			break
		}
		delete(l.knownRooms, other)
	}
	l.knownRooms[directRoom{account, string(name)}] = struct{}{}
	return nil
}

func (l *Limiter) countRoom(account uint64) error {
	if wait := l.rooms.Take(account); wait > 0 {
		return &chaterr.RateError{Limit: "rooms", Scope: "account", Delay: wait}
	}
	return nil
}
