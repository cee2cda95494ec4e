package presence

import (
	"slices"
	"time"

	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer/nodeinfo"
)

// Almost each message follows a signal "typing", which wakes every node of the
// cluster. Nobody notices if that signal is a little late. So a busy node holds
// these signals back, and sends them to each other node in one frame.

// SendSoon is like [Exchange.Send], but holds the signal until the next slot of
// the hub begins, unless the node has been quiet for the length of a slot. Call
// [Exchange.Flush] before anything that must not overtake the signal.
func (e *Exchange) SendSoon(s nodeinfo.Signal) {
	e.mu.Lock()
	defer e.mu.Unlock()

	now := time.Now()
	wasQuiet := now.Sub(e.lastHeldTime) > fanout.SlotTime
	e.lastHeldTime = now
	e.held = append(e.held, s)

	switch {
	case wasQuiet || len(e.held) == maxFrameSignals:
		e.sendHeldLocked()
	case e.heldTimer == nil:
		nextSlot := e.options.Hub.SlotOf(now).Add(fanout.SlotTime)
		e.heldTimer = time.AfterFunc(nextSlot.Sub(now), e.sendHeld)
	}
}

// Flush sends the signals that [Exchange.SendSoon] holds, if one of them is from
// an account. Otherwise "typing" could follow the message that it announces.
func (e *Exchange) Flush(account uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.ContainsFunc(e.held, func(s nodeinfo.Signal) bool { return s.Account == account }) {
		e.sendHeldLocked()
	}
}

func (e *Exchange) sendHeld() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sendHeldLocked()
}

// sendHeldLocked publishes the held signals, and queues them for the other
// nodes. A link takes its frame with the same mutex, so they share that frame.
func (e *Exchange) sendHeldLocked() {
	for _, s := range e.held {
		e.publish(s)
		for _, l := range e.links {
			l.queueSignalLocked(s)
		}
	}

	e.held = nil
	if e.heldTimer != nil {
		e.heldTimer.Stop()
		e.heldTimer = nil
	}
}
