package state

import (
	"cmp"
	"slices"
	"time"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// Sink is the stored state of a sink of the application.
type Sink = fsmpb.Sink

// sinkTrimAge is the age of the oldest processed event at which all processed
// events are removed. The store is slow while it has many deleted ranges in
// memory.
const sinkTrimAge = 10 * time.Minute

// registerSink creates a sink or resumes a suspended one, and sets the time for
// which its events are kept.
func (t *tx) registerSink(c *RegisterSink) *Result {
	switch {
	case !validName(c.Name):
		return invalidSize("name", MaxName)
	case c.MaxLagMs <= 0:
		return malformed("max_lag_ms is not positive")
	}

	all := t.sinks()
	s := findSink(all, c.Name)
	if s == nil {
		if len(all.Sinks) == MaxSinks {
			i := slices.IndexFunc(all.Sinks, (*Sink).GetSuspended)
			if i < 0 {
				return limitReached("a cluster can have at most %d sinks; remove one, and wait until it is suspended", MaxSinks)
			}
			all.Sinks = slices.Delete(all.Sinks, i, i+1)
		}
		s = &Sink{Name: c.Name, Suspended: true}
		all.Sinks = append(all.Sinks, s)
	}

	if s.Suspended {
		setSinkPosition(s, cursor.EndOf(t.batch.meta.Index))
	}
	s.Suspended = false
	s.MaxLagMs = c.MaxLagMs
	return t.putSinks(all)
}

// advanceSink moves the position of a sink forward. An earlier position, such
// as that of a deposed leader, has no effect.
func (t *tx) advanceSink(c *AdvanceSink) *Result {
	all := t.sinks()
	s := findSink(all, c.Name)
	if r := t.checkSinkMove(s, c.Index); r != nil {
		return r
	}

	if p := cursor.At(c.Index, c.Number); !s.Suspended && !sinkPosition(s).After(p) {
		setSinkPosition(s, p)
		// The sink no longer needs to learn of a gap: it has received either
		// EventsSkipped, or the events themselves before they were skipped.
		s.GapTimeMs = 0
	}
	return t.putSinks(all)
}

// skipSinkEvents moves the position of a sink over events that it has not
// processed.
func (t *tx) skipSinkEvents(c *SkipSinkEvents) *Result {
	all := t.sinks()
	s := findSink(all, c.Name)
	if r := t.checkSinkMove(s, c.Index); r != nil {
		return r
	}

	if p := cursor.EndOf(c.Index); !s.Suspended && p.After(sinkPosition(s)) {
		setSinkPosition(s, p)
		addGap(s, c.TimeMs)
		s.Suspended = c.Suspend
	}
	return t.putSinks(all)
}

// checkSinkMove returns a rejection if a sink, which may be nil, cannot move to
// the log entry with an index.
func (t *tx) checkSinkMove(s *Sink, index uint64) *Result {
	switch {
	case s == nil:
		return outdated("no sink has this name")
	case index >= t.batch.meta.Index:
		return malformed("the position is in the future")
	}
	return nil
}

// trimSinkEvents removes the events that no sink needs, and some of the messages
// that were kept for them. The deleted ranges do not overlap, which would have a
// quadratic cost.
func (t *tx) trimSinkEvents(*TrimSinkEvents) *Result {
	all := t.sinks()
	from, to := processedRange(all, t.batch.meta.Index-1)
	t.releaseMessages(to) // below level 4, there are none
	if to.After(from) {
		t.removeRange(sinkEventsAfter(from), sinkEventsAfter(to))
		all.TrimmedIndex = to.Index
		all.TrimmedNumber = to.Number
	}
	return t.putSinks(all)
}

// processedRange returns the positions between which events are stored but not
// needed, up to the entry lastIndex.
func processedRange(all *fsmpb.Sinks, lastIndex uint64) (from, to Position) {
	to = cursor.EndOf(lastIndex)
	for _, s := range all.Sinks {
		if !s.Suspended && to.After(sinkPosition(s)) {
			to = sinkPosition(s)
		}
	}
	return cursor.At(all.TrimmedIndex, all.TrimmedNumber), to
}

func (t *tx) putSinks(all *fsmpb.Sinks) *Result {
	t.put(sinksKey(), all)
	t.batch.meta.HasSinks = slices.ContainsFunc(all.Sinks, func(s *Sink) bool { return !s.Suspended })
	return &Result{}
}

func (r *reader) sinks() *fsmpb.Sinks {
	all := &fsmpb.Sinks{}
	r.get(sinksKey(), all)
	return all
}

// findSink returns nil if no sink has the name.
func findSink(all *fsmpb.Sinks, name string) *Sink {
	for _, s := range all.Sinks {
		if s.Name == name {
			return s
		}
	}
	return nil
}

func sinkPosition(s *Sink) Position { return cursor.At(s.Index, s.Number) }

func setSinkPosition(s *Sink, p Position) {
	s.Index = p.Index
	s.Number = p.Number
}

func addGap(s *Sink, timeMS int64) { s.GapTimeMs = min(cmp.Or(s.GapTimeMs, timeMS), timeMS) }

// Sink returns the sink with a name. The result is nil if the sink is suspended
// or was never registered.
func (v *View) Sink(name string) (*Sink, error) {
	if s := findSink(v.sinks(), name); !s.GetSuspended() {
		return s, v.err
	}
	return nil, v.err
}

// SinkBacklog describes the events that wait for a sink.
type SinkBacklog struct {
	Name         string
	MaxLagMS     int64
	OldestTimeMS int64
	OverdueIndex uint64 // last entry whose events are older than MaxLagMS, or 0
}

// SinkBacklogs returns the sinks for which events wait. nowMS may be later than
// log time.
func (v *View) SinkBacklogs(nowMS int64) (backlogs []SinkBacklog, err error) {
	for _, s := range v.sinks().Sinks {
		if s.Suspended {
			continue
		}

		b := SinkBacklog{Name: s.Name, MaxLagMS: s.MaxLagMs}
		v.scanSinkEvents(sinkPosition(s), func(last Position, rec *fsmpb.SinkEvents) bool {
			b.OldestTimeMS = cmp.Or(b.OldestTimeMS, rec.TimeMs)
			if !isOlder(rec.TimeMs, nowMS, s.MaxLagMs) {
				return false
			}
			b.OverdueIndex = last.Index
			return true
		})
		if b.OldestTimeMS != 0 {
			backlogs = append(backlogs, b)
		}
	}
	return backlogs, v.err
}

// NeedsSinkTrim reports whether the leader should propose TrimSinkEvents. nowMS
// may be later than log time.
func (v *View) NeedsSinkTrim(nowMS int64) (needed bool, err error) {
	from, to := processedRange(v.sinks(), v.meta.Index)
	v.scanSinkEvents(from, func(last Position, rec *fsmpb.SinkEvents) bool {
		needed = !last.After(to) && isOlder(rec.TimeMs, nowMS, sinkTrimAge.Milliseconds())
		return false
	})
	return needed, v.err
}
