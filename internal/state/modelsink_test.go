package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// This file has the parts of the model for sinks and reports.

type modelSink struct {
	position    Position
	active, gap bool
}

func (m *model) changeSink(payload proto.Message) fsmpb.Reason {
	s := m.sinks[payload.(interface{ GetName() string }).GetName()]
	if p, ok := payload.(interface{ GetIndex() uint64 }); ok && (s == nil || p.GetIndex() >= m.index) {
		return fsmpb.Reason_REASON_INVALID
	}

	switch p := payload.(type) {
	case *RegisterSink:
		if p.MaxLagMs == 0 {
			return fsmpb.Reason_REASON_INVALID
		}
		s = cmp.Or(s, &modelSink{})
		if !s.active {
			m.sinks[p.Name] = &modelSink{cursor.EndOf(m.index), true, s.gap}
		}
	case *AdvanceSink:
		if to := cursor.At(p.Index, p.Number); s.active && to.Compare(s.position) >= 0 {
			*s = modelSink{to, true, false}
		}
	case *SkipSinkEvents:
		if to := cursor.EndOf(p.Index); s.active && to.After(s.position) {
			*s = modelSink{to, !p.Suspend, true}
		}
	}
	return 0
}

// mayBeStoredForSinks reports whether a message has expired or lost its room in a
// cluster that has had sinks.
func (m *model) mayBeStoredForSinks(room, seq uint64) bool {
	r := m.rooms[room]
	return len(m.sinks) > 0 && r != nil && (r.top().deleted || seq < r.first)
}

// isEndedByDeletion reports whether the deletion of its room has ended a message.
// Only sinks receive that event, so completeMessages lacks it.
func (h *harness) isEndedByDeletion(e SinkEvent) bool {
	wasOpen := func(sent Event) bool {
		m, _ := sent.Object.(Message)
		return sent.Kind == MessageSent && sent.Room == e.Room && sent.Seq == e.Seq && m.StreamState == StreamOpen
	}
	if e.CurrentRoom.DeleteTimeMS == 0 || !slices.ContainsFunc(h.events, wasOpen) {
		return false
	}

	hasEnded := func(end Event) bool { return end.Room == e.Room && end.Seq == e.Seq }
	return !slices.ContainsFunc(h.completeMessages(), hasEnded)
}

// checkSinks checks the gaps and the new messages that wait for each sink, and
// the IDs of the reports.
func (m *model) checkSinks(h *harness, v *View) {
	h.t.Helper()
	if got := v.lastNumbers(kindPrefix(keyReport)); !slices.Equal(got, m.reports) {
		h.t.Fatalf("the reports are %v, want %v", got, m.reports)
	}

	for name, s := range m.sinks {
		var got, want []Position
		if s.active && s.gap {
			want = append(want, s.position)
		}
		for _, e := range h.completeMessages() {
			if s.active && e.After(s.position) {
				want = append(want, e.Position)
			}
		}

		for _, e := range h.waitingEvents(name) {
			if (e.Kind == MessageSent && !h.isEndedByDeletion(e)) || e.Kind == EventsSkipped {
				got = append(got, e.Position)
			}
		}
		if !slices.Equal(got, want) {
			h.t.Fatalf("%v wait for %s, want %v", got, name, want)
		}
	}
}
