package handler

import (
	"context"
	"slices"
	"sync/atomic"
	"weak"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/fanout"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

// A new event reaches its streams in three steps. It is converted once for all
// of them. Then each stream selects the events that its user may see. Finally,
// streams with the same selection share one frame, and thus its encodings.

const (
	// maxFrameEvents is the largest number of events in one frame.
	maxFrameEvents = 256

	// maxFrameBytes limits the binary size of these events. A browser sees the
	// progress of a WebSocket only in whole frames, and gives up after seven
	// seconds without one. At 48 kbit/s, such a frame takes less.
	maxFrameBytes = 32 << 10

	// maxQuoteBytes limits Event.quoted_message, so that a short reply cannot
	// cause a large event. It also limits Event.thread_reply.
	maxQuoteBytes = 4 << 10
)

// frameEvent is an event as clients receive it. Streams share it, so nobody may
// modify it.
type frameEvent struct {
	source       *state.Event
	event        *chatpb.Event
	bytes        int    // binary size of event
	quotedSender uint64 // the account that has sent event.QuotedMessage or event.ThreadReply

	// withoutMember replaces a MemberChanged for the users from whom its room
	// hides the member. It is nil if the room hides nobody.
	withoutMember *frameEvent
}

// convertBatch returns the events of a batch, which all its streams share.
func (s *eventStream) convertBatch(b *fanout.Batch) ([]*frameEvent, error) {
	result, err := b.Convert(func(events []state.Event) (any, error) {
		var converted []*frameEvent
		err := s.withView(func(v *state.View) error {
			converted = s.convertEvents(v, events)
			return v.Err()
		})
		return converted, err
	})
	return result.([]*frameEvent), err
}

func (s *eventStream) convertEvents(v *state.View, events []state.Event) []*frameEvent {
	profiles := s.newProfileReader(v)
	converted := make([]*frameEvent, len(events))
	for i := range events {
		converted[i] = s.convertEvent(profiles, &events[i])
	}
	return converted
}

// convertEvent converts an event, and adds what clients need to show it without
// a call. The result does not depend on the user of the stream. The view keeps
// any error.
func (s *eventStream) convertEvent(profiles *profileReader, source *state.Event) *frameEvent {
	e := &frameEvent{source: source, event: toEvent(source, profiles.view.EventCursor(source.Position).String())}

	switch kind := e.event.Kind.(type) {
	case *chatpb.Event_Message:
		m, _ := source.Object.(state.Message) // a plain text has no object
		profiles.addProfiles(kind.Message, source.Account, m.MentionIDs)
		e.event.QuotedMessage = e.readQuote(profiles, profiles.view.Quoted)
	case *chatpb.Event_MessageChanged:
		m := source.Object.(state.ChangedMessage)
		profiles.addProfiles(kind.MessageChanged.Message, m.SenderID, m.MentionIDs)
		e.event.ThreadReply = e.readQuote(profiles, profiles.view.ThreadReply)
	case *chatpb.Event_MemberChanged:
		if profiles.view.MayHideMembers(source.Room) {
			e.withoutMember = e.removeMember()
		}
	case *chatpb.Event_AccountChanged:
		s.markID(kind.AccountChanged)
	}

	e.bytes = proto.Size(e.event)
	return e
}

// readQuote returns the second message that an event carries, and records its
// sender. It returns nil if find has no such message, or if it is too large.
func (e *frameEvent) readQuote(
	profiles *profileReader, find func(*state.Event) (state.Message, bool, error),
) *chatpb.Message {
	quoted, ok, _ := find(e.source) // the view keeps the error
	if !ok {
		return nil
	}

	m := profiles.toMessage(quoted)
	if proto.Size(m) > maxQuoteBytes {
		return nil
	}

	e.quotedSender = quoted.SenderID
	return m
}

// appendVisible appends an event as the user of the stream sees it, if at all.
// A user who has hidden any message gets no quotes, because each quote would
// need a read of the state.
func (s *eventStream) appendVisible(selected []*frameEvent, e *frameEvent) []*frameEvent {
	switch {
	case s.blocks.Hides(e.source):
		return selected
	case e.event.QuotedMessage != nil && (s.hasHidden || s.blocks.Has(e.quotedSender)):
		return append(selected, e.withoutQuote())
	case e.event.ThreadReply != nil && s.blocks.Has(e.quotedSender):
		return append(selected, e.withoutQuote())
	default:
		return append(selected, e)
	}
}

func (e *frameEvent) withoutQuote() *frameEvent {
	event := &chatpb.Event{Cursor: e.event.Cursor, Time: e.event.Time, Kind: e.event.Kind}
	return &frameEvent{source: e.source, event: event, bytes: e.bytes}
}

// removeMember returns a MemberChanged that says only that some membership has
// changed, so that clients keep the number of members current.
func (e *frameEvent) removeMember() *frameEvent {
	change := &chatpb.MemberChanged{RoomId: formatRoomID(e.source.Room), Member: &chatpb.Member{}}
	event := &chatpb.Event{
		Cursor: e.event.Cursor,
		Time:   e.event.Time,
		Kind:   &chatpb.Event_MemberChanged{MemberChanged: change},
	}
	return &frameEvent{source: e.source, event: event, bytes: proto.Size(event)}
}

// hideAudience replaces the events that name a member whom a room hides from
// the caller.
func (s *eventStream) hideAudience(ctx context.Context, events []*frameEvent) error {
	mayHide := func(e *frameEvent) bool { return e.withoutMember != nil }
	if !slices.ContainsFunc(events, mayHide) || s.callerSight(ctx) != state.SeesNoAudience {
		return nil
	}

	return s.withView(func(v *state.View) error {
		viewer := s.viewerOf(ctx, v)
		for i, e := range events {
			if mayHide(e) && viewer.HidesMember(e.source) {
				events[i] = e.withoutMember
			}
		}
		return v.Err()
	})
}

// cutFrame divides events into those of the first frame, and the rest.
func cutFrame(events []*frameEvent) (first, rest []*frameEvent) {
	bytes := 0
	for i, e := range events {
		bytes += e.bytes
		if i == maxFrameEvents || (i > 0 && bytes > maxFrameBytes) {
			return events[:i], events[i:]
		}
	}
	return events, nil
}

// newFrame returns a frame with the cursor of its last event.
func newFrame(events []*frameEvent) *chatpb.SubscribeResponse {
	frame := &chatpb.SubscribeResponse{Events: make([]*chatpb.Event, len(events))}
	for i, e := range events {
		frame.Events[i] = e.event
		frame.Cursor = e.event.Cursor
	}
	return frame
}

// frameCache has the frames that streams have recently sent. The pointers are
// weak, so that the cache keeps no messages in memory. It is safe for concurrent
// use.
type frameCache [251]atomic.Pointer[weak.Pointer[httpcall.SharedFrame]]

// share returns a frame with exactly these events, of which there must be at
// least one. Calls with the same events usually get the same frame.
func (c *frameCache) share(events []*frameEvent) *httpcall.SharedFrame {
	slot := &c[hashPositions(events)%uint64(len(c))]
	if pointer := slot.Load(); pointer != nil {
		if shared := pointer.Value(); shared != nil && hasEvents(shared, events) {
			return shared
		}
	}

	shared := httpcall.Share(newFrame(events))
	slot.Store(new(weak.Make(shared)))
	return shared
}

func hashPositions(events []*frameEvent) (hash uint64) {
	for _, e := range events {
		hash = 31*hash + e.source.Index
		hash = 31*hash + uint64(e.source.Number)
	}
	return hash
}

// hasEvents compares pointers, because two conversions of an event may differ.
func hasEvents(shared *httpcall.SharedFrame, events []*frameEvent) bool {
	frame := shared.Frame.(*chatpb.SubscribeResponse)
	return slices.EqualFunc(frame.Events, events, func(a *chatpb.Event, b *frameEvent) bool { return a == b.event })
}
