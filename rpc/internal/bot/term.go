package bot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/client"
)

const (
	// maxRunning is the number of conversations that a bot answers at a time.
	maxRunning = 256

	// maxWaiting is the number of conversations at which a bot stops reading
	// events.
	maxWaiting = 20_000

	// One user can create many rooms, and any number of threads. So a room with
	// its threads, and a user, have only a share of maxRunning and maxWaiting.
	// A user can exceed runningShare while half of maxRunning is free.
	runningShare     = 16
	maxWaitingInRoom = 2000
	maxWaitingOfUser = 1000

	// maxCalls limits the calls of a bot that have not returned, which includes
	// those that ignore the end of their context.
	maxCalls = 4096

	// leaderInterval is the time between two checks whether the node leads.
	leaderInterval = 100 * time.Millisecond
)

// term is the work of a bot during one term in which this node leads. After the
// end of the term, its conversations stay unfinished, and so hold the position
// of the sink for the next leader.
type term struct {
	*worker
	number  uint64
	account state.Account
	client  *client.Client
	ctx     context.Context
	cancel  context.CancelFunc
	stops   stopListener

	mu            sync.Mutex               // guards the fields below, and what they point to
	conversations map[uint64]*conversation // unfinished ones, by ID
	loads         map[owner]*load          // of their rooms and users
	ready         []*conversation          // those that wait for their turn
	running       int
}

// conversation is a room or thread with unfinished work. Its questions are read
// from the state when their turn comes, so that any number needs no memory.
type conversation struct {
	id         uint64
	room, user *load // the user is the one who has begun the work
	work
	finished state.Position // all events of the conversation up to here

	// stop cancels the current call, or is nil. The answer of that call follows
	// the message stopAfter.
	stop      context.CancelCauseFunc
	stopAfter uint64
}

// work is what a conversation has left to do.
type work struct {
	invitation state.Position // zero if there is none to accept
	next, last uint64         // range of messages; empty if next is 0 or above last

	// invitedUpTo is the last message between an invitation and its acceptance,
	// or 0. Other messages from before the bot has joined are not questions.
	invitedUpTo uint64
}

func (w work) hasMessages() bool { return w.next != 0 && w.next <= w.last }

// owner is either a room, which includes its threads, or a user.
type owner struct {
	room uint64
	user string
}

// load counts the conversations of an owner.
type load struct {
	owner
	unfinished, running int
}

// watch ends the term when the node no longer leads.
func (t *term) watch() {
	for t.checkLeading() == nil {
		t.mu.Lock()
		t.startReady() // in case maxCalls has kept them waiting
		t.mu.Unlock()
		wait.Sleep(t.ctx, leaderInterval)
	}
	_ = t.client.Close() // its connection is a pipe in memory
}

// checkLeading returns an error if the term has ended.
func (t *term) checkLeading() error {
	if r := t.runner.options.Replica; !r.Leading() || r.Term() != t.number {
		t.cancel()
	}
	return t.ctx.Err()
}

// add notes the work that events bring, and starts it.
func (t *term) add(events []state.SinkEvent) error {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.calls.Load() >= maxCalls {
		return fmt.Errorf("%d calls of the bot have not returned; return when their context is done", maxCalls)
	}
	if len(t.conversations) >= maxWaiting {
		return fmt.Errorf("the bot is too slow: %d rooms are waiting for it", len(t.conversations))
	}

	defer t.startReady()
	// The view must be newer than each accepted invitation whose conversation
	// is gone, so it is taken under the lock.
	return t.withView(func(v *state.View) error {
		if self, _, err := v.Account(t.account.ID); !self.HostBot {
			t.cancel() // Begin restores the account
			return cmp.Or(err, errors.New("the account of the bot was deleted or changed"))
		}
		for i := range events {
			t.addEvent(v, &events[i])
		}
		return nil
	})
}

func (t *term) addEvent(v *state.View, e *state.SinkEvent) {
	switch object := e.Object.(type) {
	case state.Member:
		if object.Account == t.account.ID && object.Role == state.RoleInvited {
			room, _ := v.VisibleRoom(t.account.ID, e.Room) // withView returns the error
			if c := t.ensureConversation(e, room.Inviter); c != nil {
				c.invitation = e.Position
			}
		}
	case state.Message:
		if object.Sender == t.account.Name {
			t.conversations[e.Room].stopIfEnded(&object)
			return
		}

		// The bot may have joined after the event, and can then read it too.
		canRead, _ := v.CanRead(t.account.ID, &e.Event) // withView returns the error
		if !canRead || !t.isAfterJoin(v, &object) || !t.isQuestion(v, &object) {
			return
		}
		if c := t.ensureConversation(e, object.Sender); c != nil {
			c.next = cmp.Or(c.next, object.Seq)
			c.last = max(c.last, object.Seq)
		}
	}

	if e.Kind == state.EventsSkipped {
		t.warn("a bot has skipped messages", zap.Time("since", time.UnixMilli(e.TimeMS)))
	}
}

// isCurrentAnswer reports whether a message of the bot belongs to the current
// call. c may be nil.
func (c *conversation) isCurrentAnswer(seq uint64) bool {
	return c != nil && c.stop != nil && seq > c.stopAfter
}

// stopIfEnded cancels the current call if m is its answer, and somebody else
// has ended m. So a function learns of that even while it writes nothing. c may
// be nil.
func (c *conversation) stopIfEnded(m *state.Message) {
	switch {
	case !c.isCurrentAnswer(m.Seq):
	case m.StreamState == state.StreamStopped:
		c.stop(client.ErrStreamEnded)
	case m.StreamState == state.StreamInterrupted:
		c.stop(errInterrupted)
	}
}

// ensureConversation returns the conversation of an event that a user has
// caused. It returns nil for a thread if its room or the user has too many.
func (t *term) ensureConversation(e *state.SinkEvent, user string) *conversation {
	if c := t.conversations[e.Room]; c != nil {
		return c
	}

	loadOf := func(o owner) *load { return cmp.Or(t.loads[o], &load{owner: o}) }
	parent := e.CurrentRoom.Parent
	c := &conversation{
		id:   e.Room,
		room: loadOf(owner{room: cmp.Or(parent, e.Room)}),
		user: loadOf(owner{user: user}),
	}
	c.finished, _ = e.Before()

	tooManyWait := c.room.unfinished >= maxWaitingInRoom || c.user.unfinished >= maxWaitingOfUser
	if parent != 0 && tooManyWait {
		t.warn("a bot has skipped a message, because too many threads of its room or its sender are waiting",
			zap.Uint64("room", parent), zap.String("user", user))
		return nil
	}

	for _, l := range []*load{c.room, c.user} {
		l.unfinished++
		t.loads[l.owner] = l
	}
	t.conversations[c.id] = c
	t.ready = append(t.ready, c)
	return c
}

// startReady starts the conversations whose turn has come. The caller holds mu.
func (t *term) startReady() {
	isStopping := t.ctx.Err() != nil || t.runner.draining.Load()
	isFull := t.calls.Load() >= maxCalls || t.running == maxRunning
	if isStopping || isFull {
		return
	}

	t.ready = slices.DeleteFunc(t.ready, func(c *conversation) bool {
		roomAtLimit := c.room.running == runningShare
		userAtLimit := t.running >= maxRunning/2 && c.user.running >= runningShare
		if t.running == maxRunning || roomAtLimit || userAtLimit {
			return false
		}

		t.running++
		c.room.running++
		c.user.running++
		w := c.work
		t.runner.goroutines.Go(func() { t.serve(c, w) })
		return true
	})
}

// serve takes one step of the work w of a conversation. Then the conversation
// waits behind the others, so that a busy room cannot keep its place.
func (t *term) serve(c *conversation, w work) {
	var finished state.Position
	var first, last uint64
	var err error
	accepts := w.invitation != state.Position{}
	if accepts {
		first, last, err = t.acceptInvitation(c.id, w.invitation)
	} else {
		finished, err = t.answerNext(c, w)
	}
	if err != nil && t.checkLeading() == nil {
		t.warn("a bot restarts at its stored position", zap.Error(err))
		t.cancel()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.running--
	c.room.running--
	c.user.running--
	if t.checkLeading() != nil {
		return
	}

	if !accepts {
		c.next++
	} else if c.invitation == w.invitation {
		c.invitation = state.Position{}
	}
	if first != 0 {
		c.next = min(cmp.Or(c.next, first), first)
		c.last = max(c.last, last)
		c.invitedUpTo = last
	}
	hasInvitation := c.invitation != state.Position{}
	if finished.After(c.finished) && !hasInvitation {
		c.finished = finished
	}

	if c.hasMessages() || hasInvitation {
		t.ready = append(t.ready, c)
	} else {
		delete(t.conversations, c.id)
		for _, l := range []*load{c.room, c.user} {
			l.unfinished--
			if l.unfinished == 0 {
				delete(t.loads, l.owner)
			}
		}
	}
	t.startReady()
}

// finished returns the position before the oldest unfinished event.
func (t *term) finished(delivered state.Position) state.Position {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.conversations {
		if delivered.After(c.finished) {
			delivered = c.finished
		}
	}
	return delivered
}

func (t *term) isBusy() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.running > 0
}

func (t *term) isWriting(m state.OpenStream) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return m.Sender == t.account.ID && t.conversations[m.Room].isCurrentAnswer(m.Seq)
}

// setStop sets the function that cancels the current call in a conversation.
func (t *term) setStop(c *conversation, stop context.CancelCauseFunc, after uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.stop = stop
	c.stopAfter = after
}
