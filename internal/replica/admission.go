package replica

import (
	"time"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/limit"
)

// Rates limit how much one account does. A negative value means no limit.
type Rates struct {
	MessagesPerSecond, MessageBytesPerSecond int // with a burst of five seconds
	RoomsPerDay                              int
}

// admission decides which commands the leader proposes. Only proposeLoop uses
// it, except for countExtraBytes.
type admission struct {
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
	// minChangesPerSecond is the rate of a changeKind, unless that of messages
	// is higher. The burst allows a change in each room.
	minChangesPerSecond = 50
	changeBurst         = state.MaxRooms / minChangesPerSecond * time.Second
	// bytesPerChange is the size of a payload that counts as one more change.
	bytesPerChange = 512
	// extraBytesPerChange is the same for Result.ExtraBytes.
	extraBytesPerChange = 5 << 10
	// noSpaceSlowdown divides the rate of a changeKind while the disks are
	// full, but not its burst. Even a command without an effect stores the ID
	// of its operation for a day.
	noSpaceSlowdown = 500
)

// directRoom is the direct room of an account and another one.
type directRoom struct {
	account uint64
	name    string
}

// maxKnownRooms is the number of direct rooms that an admission remembers.
// Another room replaces any of them.
const maxKnownRooms = 65_536

func newAdmission(r Rates) admission {
	const messageBurst, day = 5 * time.Second, 24 * time.Hour
	changesPerSecond := r.MessagesPerSecond
	if changesPerSecond > 0 {
		changesPerSecond = max(changesPerSecond, minChangesPerSecond)
	}
	return admission{
		changes:             limit.NewRates[changeKind](changesPerSecond, time.Second, changeBurst),
		changesWithoutSpace: limit.NewRates[changeKind](changesPerSecond, noSpaceSlowdown*time.Second, noSpaceSlowdown*changeBurst),
		messages:            limit.NewRates[uint64](r.MessagesPerSecond, time.Second, messageBurst),
		messageBytes:        limit.NewRates[uint64](r.MessageBytesPerSecond, time.Second, messageBurst),
		rooms:               limit.NewRates[uint64](r.RoomsPerDay, day, day),
		knownRooms:          map[directRoom]struct{}{},
	}
}

// admit returns the commands of a batch that this node, as the leader, may
// propose. It finishes the others.
func (r *Replica) admit(batch []*proposal) []*proposal {
	noSpace := r.noSpace.Load()
	admitted := batch[:0]
	for _, p := range batch {
		var err error
		if noSpace && !r.admission.allowWithoutSpace(p) {
			err = chaterr.ErrNoSpace
		} else if !p.exempt {
			err = r.admission.checkRates(p, r.options.FSM.View)
		}
		if err != nil {
			r.failBatch([]*proposal{p}, err)
			continue
		}
		admitted = append(admitted, p)
	}
	return admitted
}

// allowWithoutSpace counts a command while the disks are full, and reports
// whether it may be proposed.
func (a *admission) allowWithoutSpace(p *proposal) bool {
	c := p.command
	return !state.AddsData(c) && (p.exempt || c.Account == 0 || a.changesWithoutSpace.Take(changeKind{c.Account, int32(c.Kind)}) == 0)
}

// checkRates counts a command, or returns a chaterr.RateError.
func (a *admission) checkRates(p *proposal, view func() (*state.View, error)) error {
	c := p.command
	if state.NotifiesOthers(c) {
		if wait := a.messages.Take(c.Account); wait > 0 {
			return &chaterr.RateError{Limit: "messages", Scope: "account", Delay: wait}
		}
		if wait := a.messageBytes.TakeN(c.Account, len(c.Payload)); wait > 0 {
			a.messages.Return(c.Account)
			return &chaterr.RateError{Limit: "message_bytes", Scope: "account", Delay: wait}
		}
	} else if c.Account != 0 { // package rpc limits logins and registrations by address
		if wait := a.changes.TakeN(changeKind{c.Account, int32(c.Kind)}, 1+p.extraWork+len(c.Payload)/bytesPerChange); wait > 0 {
			return &chaterr.RateError{Limit: "changes", Scope: "account", Delay: wait}
		}
	}
	switch creates, directName := state.CreatesRoom(c); {
	case creates:
		return a.countNamedRoom(p)
	case len(directName) > 0:
		return a.countDirectRoom(c.Account, directName, view)
	}
	return nil
}

// countExtraBytes counts bytes that the size of a command does not show. A
// reaction writes and delivers its whole message again.
func (a *admission) countExtraBytes(batch []*proposal, results []*state.Result) {
	for i, p := range batch {
		switch c, n := p.command, int(results[i].ExtraBytes); {
		case n == 0 || p.exempt:
		case state.NotifiesOthers(c):
			a.messageBytes.CountN(c.Account, n)
		default:
			a.changes.CountN(changeKind{c.Account, int32(c.Kind)}, n/extraBytesPerChange)
		}
	}
}

// countNamedRoom counts a public or private room. It undoes that if the command
// is a retry, or if the state refuses it.
func (a *admission) countNamedRoom(p *proposal) error {
	account, done := p.command.Account, p.done
	if err := a.countRoom(account); err != nil {
		return err
	}
	p.done = func(o outcome) {
		if o.err == nil && (o.result.Duplicate || state.Err(o.result) != nil) {
			a.rooms.Return(account)
		}
		done(o)
	}
	return nil
}

// countDirectRoom counts a direct room unless it exists. It counts each room
// once, although many messages may arrive before the first one has created it.
func (a *admission) countDirectRoom(account uint64, name []byte, view func() (*state.View, error)) error {
	if _, ok := a.knownRooms[directRoom{account, string(name)}]; ok {
		return nil
	}
	v, err := view()
	if err != nil {
		return nil // the node has failed
	}
	defer v.Close()
	id, err := v.DirectRoom(account, string(name))
	if err != nil {
		return nil // there is no such account, so the state refuses the command
	}
	if id == 0 {
		if err := a.countRoom(account); err != nil {
			return err
		}
	}
	for other := range a.knownRooms {
		if len(a.knownRooms) < maxKnownRooms {
			break
		}
		delete(a.knownRooms, other)
	}
	a.knownRooms[directRoom{account, string(name)}] = struct{}{}
	return nil
}

func (a *admission) countRoom(account uint64) error {
	if wait := a.rooms.Take(account); wait > 0 {
		return &chaterr.RateError{Limit: "rooms", Scope: "account", Delay: wait}
	}
	return nil
}
