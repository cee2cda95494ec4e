package webhook

import (
	"net/http"
	"strings"
	"time"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// Two signs of a poison event are weak, because an outage behind the receiver
// looks the same: a status such as 404, and the success of a stub. They count
// only after a grace period, which is longer than such an outage should last.

const (
	gracePeriod = 15 * time.Minute

	// maxRejectionGap is the time without a rejection that ends a series of
	// them. It is longer than the backoff of a sink.
	maxRejectionGap = 5 * time.Minute
)

// recordRejection notes a 4xx for a request that begins with e. It reports
// whether the status counts as a verdict on the events of that request.
func (s *sender) recordRejection(status int, e *element) (isVerdict bool) {
	if time.Since(s.lastRejection) > maxRejectionGap {
		s.firstRejection = time.Now()
		s.search = probeSearch{}
	}
	s.lastRejection = time.Now()

	switch status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return true // validations and firewalls
	default:
		return s.isOverdue(e)
	}
}

// isOverdue reports whether the grace period of e is over. An old backlog gets
// the whole period too, but the events of a flood do not each get their own.
func (s *sender) isOverdue(e *element) bool {
	return time.Since(e.Time) > s.options.Delay+gracePeriod && time.Since(s.firstRejection) > gracePeriod
}

// probeSearch says since when the searches for a real probe have failed, with no
// accepted message in between. A zero time means that they have not. A message
// that notifies nobody is no probe for one that does, so each kind has its time.
type probeSearch struct{ silent, notifying time.Time }

func (p *probeSearch) failingSince(e *element) *time.Time {
	if len(e.notify) > 0 {
		return &p.notifying
	}
	return &p.silent
}

// recordFailure notes that the receiver has accepted no probe for e.
func (p *probeSearch) recordFailure(e *element) {
	if since := p.failingSince(e); since.IsZero() {
		*since = time.Now()
	}
}

// recordAccepted notes that the receiver has accepted e, which is not a stub.
func (p *probeSearch) recordAccepted(e *element) {
	if e.Kind == client.MessageSent && e.Message.Text != "" {
		p.silent = time.Time{}
		*p.failingSince(e) = time.Time{}
	}
}

// mayUseStub reports whether a stub is a valid probe for e. Real probes must have
// had the whole grace period first.
func (s *sender) mayUseStub(e *element) bool {
	since := *s.search.failingSince(e)
	return s.isOverdue(e) && !since.IsZero() && time.Since(since) > gracePeriod
}

// newStub returns a message without real content. It is the last resort if the
// batch has no probe for e, because a sink cannot see beyond its batch. Its text
// has an ordinary size, so that a receiver with too low a limit rejects it too.
func (s *sender) newStub(e *element) *element {
	message := &chatpb.Message{
		RoomId:     e.RoomID,
		Seq:        e.Message.Seq,
		Sender:     e.User,
		Text:       "(omitted)" + strings.Repeat(" ", min(len(e.Message.Text), 500)),
		CreateTime: e.Proto.Time,
	}
	stub := &chatpb.Event{
		Cursor: e.Cursor + ".stub", // so that the event itself is not a duplicate of it
		Time:   e.Proto.Time,
		Kind:   &chatpb.Event_Message{Message: message},
	}
	head, _ := s.encodeHead(stub) // the event itself could be encoded
	return &element{Event: e.Event, head: head, tail: []byte(`"notify":[],"probe":true}`), isStub: true}
}
