package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/presence"
)

const (
	// heartbeatInterval is the time after which an idle stream sends a frame
	// without events. HTTP/2 pings cannot replace these frames, because a
	// server with default options closes connections that ping so often.
	heartbeatInterval = 5 * time.Second

	// heartbeatSlot is the time by which a heartbeat may be early. All
	// heartbeats of a slot are sent together, because waking the process for
	// each heartbeat costs much CPU time.
	heartbeatSlot = 100 * time.Millisecond

	// minStreamTime is how long a new stream continues on a stalled node.
	// Clients can thus read stored events and signals even if no node has a
	// leader.
	minStreamTime = 2 * time.Second

	// timePerStream extends that time on a node with many streams, whose
	// clients would all subscribe again and again. A new stream continues for
	// at least timePerStream times the number of open streams.
	timePerStream = time.Millisecond

	// maxSubscribeBytes limits the request of Subscribe, because the stream
	// keeps its request in memory. The limit leaves room for maxPresenceUsers
	// names of the greatest length.
	maxSubscribeBytes = 136 << 10

	// maxCursorBytes is longer than any valid cursor.
	maxCursorBytes = 256

	// sessionCheckInterval is the time between two checks whether the session
	// of a stream has expired. A logout ends the stream immediately, but there
	// is no event for the expiry of a session.
	sessionCheckInterval = time.Minute
)

// eventService implements raftchat.v1.EventService.
type eventService struct {
	chatpb.UnsafeEventServiceServer
	*Service
}

var _ chatpb.EventServiceServer = eventService{}

// Subscribe streams the events and signals of the caller. EventService in
// raftchat.v1 documents the protocol.
//
// A node has many streams that wait, and Go shrinks the stack of a goroutine
// only if less than a quarter of the stack is in use. Therefore Subscribe and
// the functions down to sendLive keep their stack frames small, and leave most
// work to other functions. The profile fanout of examples/bench shows the
// effect.
func (s eventService) Subscribe(
	r *chatpb.SubscribeRequest, stream grpc.ServerStreamingServer[chatpb.SubscribeResponse],
) (err error) {
	ctx, cancel := s.withRejection(stream.Context())
	events, err := s.openEventStream(ctx, r, stream)
	if err != nil {
		cancel()
		return err
	}
	events.cancel = cancel

	isDetached := false
	defer func() {
		if !isDetached {
			err = events.close(ctx, err)
		}
	}()

	if err := events.setStartPosition(ctx, r.Cursor); err != nil {
		return err
	}
	if err := events.subscribe(ctx); err != nil {
		return err
	}

	isDetached = events.tryDetach(ctx)
	if isDetached {
		return nil
	}
	return events.sendLive(ctx)
}

// openEventStream checks a request, counts the stream, and makes the user
// online or away. The caller must close the returned stream.
func (s *Service) openEventStream(
	ctx context.Context, r *chatpb.SubscribeRequest, stream grpc.ServerStreamingServer[chatpb.SubscribeResponse],
) (*eventStream, error) {
	// A cursor that is too long fails later, with ErrBadCursor.
	if size := proto.Size(r); size > maxSubscribeBytes && len(r.Cursor) <= maxCursorBytes {
		return nil, grpcerr.Invalid("request", "is %d bytes long, at most %d are allowed", size, maxSubscribeBytes)
	}
	ctx, err := s.authorizeByHook(ctx, chatpb.EventService_Subscribe_FullMethodName, r)
	if err != nil {
		return nil, err
	}

	events := &eventStream{
		Service:          s,
		caller:           callerFromContext(ctx),
		sight:            s.callerSight(ctx),
		stream:           stream,
		presence:         nodeinfo.Online,
		roomSignals:      r.RoomSignals,
		omitOffline:      r.Cursor != "" && s.options.Signals.Recovering(),
		visibility:       s.newVisibility(ctx),
		openTime:         time.Now(),
		lastSessionCheck: time.Now(),
		expiry:           s.newStreamExpiry(ctx),
	}
	if r.Away {
		events.presence = nodeinfo.Away
	}
	if events.watched, err = s.parseWatchedUsers(ctx, "presence_users", r.PresenceUsers); err != nil {
		return nil, err
	}

	if err := s.openStream(s.subscribeStreams, events.caller, maxSubscribeStreams); err != nil {
		return nil, err
	}
	streams := s.eventStreams.Add(1)
	events.earliestEnd = time.Now().Add(max(minStreamTime, time.Duration(streams)*timePerStream))
	s.options.Signals.Connect(events.caller.Account, events.presence)
	return events, nil
}

// close undoes openEventStream and subscribe. reason is the error with which
// the stream has ended, and the result is the error for the client.
func (s *eventStream) close(ctx context.Context, reason error) error {
	defer s.cancel()
	s.unsubscribe()

	delay := presence.ResumeTime
	mustChangeNode := s.gateOf(ctx).rejection.Load().reason() != nil || errors.Is(reason, chaterr.ErrDraining) ||
		errors.Is(reason, chaterr.ErrFault) || errors.Is(reason, chaterr.ErrNoLeader)
	if mustChangeNode {
		delay = presence.FailoverTime
	}
	s.reportDeparture(ctx, s.openTime)
	s.options.Signals.Disconnect(s.caller.Account, s.presence, delay)

	s.closeStream(s.subscribeStreams, s.caller)
	s.eventStreams.Add(-1)
	return s.retryIfHostUser(ctx, reason)
}

// Streams returns the number of open Subscribe and Connect streams.
func (s *Service) Streams() (subscribe, connect int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return countSessionStreams(s.subscribeStreams), countSessionStreams(s.connectStreams)
}

func countSessionStreams(streams map[state.Actor]int) (count int) {
	for owner, n := range streams {
		if owner.Session != 0 { // otherwise it is the sum of an account
			count += n
		}
	}
	return count
}

// openStream counts a new stream of a session and of its account. It returns
// ErrLimit if the session has limit streams already, or if the account has
// maxAccountStreams. streams is s.subscribeStreams or s.connectStreams.
func (s *Service) openStream(streams map[state.Actor]int, caller state.Actor, limit int) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	account := state.Actor{Account: caller.Account}
	if streams[caller] >= limit {
		return fmt.Errorf("%w: a session can have %d streams of this method; close one first", chaterr.ErrLimit, limit)
	}
	if streams[account] >= maxAccountStreams {
		return fmt.Errorf("%w: an account can have %d streams of this method; close one first",
			chaterr.ErrLimit, maxAccountStreams)
	}

	streams[caller]++
	streams[account]++
	return nil
}

func (s *Service) closeStream(streams map[state.Actor]int, caller state.Actor) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range []state.Actor{caller, {Account: caller.Account}} {
		streams[key]--
		if streams[key] == 0 {
			delete(streams, key)
		}
	}
}

// eventStream is one Subscribe stream.
type eventStream struct {
	*Service
	caller    state.Actor
	sight     state.Sight // of the caller
	stream    grpc.ServerStreamingServer[chatpb.SubscribeResponse]
	clusterID string
	position  state.Position // events up to here are sent
	blocks    state.Blocks   // of the caller

	// hasHidden is true if the caller has hidden any message. Only then does
	// the stream need a view to decide about a changed message.
	hasHidden bool

	visibility *visibility

	cancel context.CancelFunc // ends the context of the stream
	resume func()             // nil unless the stream is detached; see tryDetach

	// sub is the current subscription of the hub. timer wakes it at timerEnd,
	// and the end of the context wakes it unless stopWake was called.
	sub      *fanout.Subscription
	timer    *time.Timer
	timerEnd time.Time
	stopWake func() bool

	openTime                        time.Time
	earliestEnd                     time.Time // on a stalled node; see minStreamTime
	nextHeartbeat, lastSessionCheck time.Time
	expiry                          streamExpiry
	saidElecting                    bool // in the last frame

	presence           nodeinfo.Presence // of the caller on this stream
	roomSignals        bool              // of the request
	signals            []*chatpb.Signal  // for the next sendEvents
	watched            []*watchedUser
	nextPresenceUpdate time.Time // see presenceInterval

	// updateAll makes the next update read the presence of all watched users,
	// for example because the caller's privacy settings have changed.
	updateAll bool

	// hasStale is true if a watched user has isStale. watchesHidden is true
	// once the presence of any watched user has been hidden.
	hasStale, watchesHidden bool

	// omitOffline keeps the stream from reporting a user as offline in the
	// first update. After a restart of this node, a client that resumes may
	// know better than the node who is connected; see
	// [presence.Exchange.Recovering].
	omitOffline bool
}

// setStartPosition sets s.position to the position of a cursor, or to the end
// of the applied log if the cursor is empty. If the cursor is newer than the
// state of this node, it waits for that state. It rejects the cursor of another
// cluster, unless a restore has kept that position.
func (s *eventStream) setStartPosition(ctx context.Context, cursorText string) error {
	if err := s.setPositionToNow(); err != nil || cursorText == "" {
		return err
	}

	if len(cursorText) > maxCursorBytes {
		return chaterr.ErrBadCursor
	}
	c, err := cursor.Parse(cursorText)
	if err != nil {
		return err
	}
	if err := s.withView(func(v *state.View) error { return v.CheckCursor(c) }); err != nil {
		return err
	}

	s.position = c.Position
	return s.waitApplied(ctx, c.Index)
}

func (s *eventStream) setPositionToNow() error {
	return s.withView(func(v *state.View) error {
		s.clusterID = v.ClusterID()
		s.position = cursor.EndOf(v.Applied())
		return nil
	})
}

// subscribe replaces the subscription of the stream, and sends the stored
// events after s.position. The new subscription has all later events.
func (s *eventStream) subscribe(ctx context.Context) error {
	s.unsubscribe()
	s.sub = s.options.Hub.Subscribe(s.caller)
	if err := s.setUpSubscription(ctx); err != nil {
		return err
	}
	if err := s.sendStored(ctx); err != nil {
		return err
	}

	now := time.Now()
	s.nextHeartbeat = s.heartbeatAfter(now)
	s.timerEnd = s.nextWake(now)
	s.timer = time.AfterFunc(s.timerEnd.Sub(now), s.sub.Wake)
	s.stopWake = context.AfterFunc(ctx, s.sub.Wake)
	if s.saidElecting != s.electing.Load() {
		s.sub.Wake()
	}
	return nil
}

func (s *eventStream) unsubscribe() {
	if s.timer != nil {
		s.timer.Stop()
		s.stopWake()
	}
	if s.sub != nil {
		s.sub.Close()
	}
	s.sub = nil
	s.timer = nil
}

// setUpSubscription makes a new subscription receive the events of the caller's
// rooms, and the signals that the request has asked for.
func (s *eventStream) setUpSubscription(ctx context.Context) error {
	var rooms []uint64
	if err := s.withReplayView(ctx, func(v *state.View) (err error) {
		rooms, err = v.RoomsOf(s.caller.Account)
		return err
	}); err != nil {
		return err
	}

	s.sub.Follow(rooms)
	if s.roomSignals {
		s.sub.EnableSignals()
	}

	// A pending timer would wake only the previous subscription, so the next
	// update must not wait for it.
	s.nextPresenceUpdate = time.Time{}
	return s.watchUsers(ctx, s.watched)
}

// sendStored sends the stored events after s.position. It sends at least one
// frame, which may be empty, so that the client gets a cursor immediately.
func (s *eventStream) sendStored(ctx context.Context) error {
	var backlog state.Backlog
	for more := true; more; {
		// Check the caller here too, because a slow stream may never reach
		// sendLive.
		if err := s.checkCaller(ctx, time.Now()); err != nil {
			return err
		}

		var page []*frameEvent
		if err := s.withReplayView(ctx, func(v *state.View) (err error) {
			page, more, err = s.readStored(v, &backlog)
			return err
		}); err != nil {
			return err
		}

		page = omitHiddenRooms(ctx, s.visibility, page, func(e *frameEvent) uint64 {
			return s.visibility.roomOfEvent(e.source)
		})
		if err := s.visibility.Err(); err != nil {
			return err
		}
		if err := s.hideAudience(ctx, page); err != nil {
			return err
		}

		if err := s.sendEvents(ctx, page); err != nil {
			return err
		}
	}
	return nil
}

// readStored returns the next page of stored events, and advances s.position to
// the end of that page. A page stays in memory until the client reads it, so it
// ends early if profiles and quotes make it larger than a frame.
func (s *eventStream) readStored(v *state.View, backlog *state.Backlog) (page []*frameEvent, more bool, err error) {
	if err := requireSession(v, s.caller); err != nil { // also for host users
		return nil, false, err
	}

	// The view keeps its first error.
	s.blocks, _ = v.Blocks(s.caller.Account)
	s.hasHidden, _ = v.HasHiddenMessages(s.caller.Account)
	events, end, more, err := v.EventsSince(s.caller.Account, s.position, maxFrameEvents, backlog)
	if err != nil {
		return nil, false, err
	}

	profiles := s.newProfileReader(v)
	bytes := 0
	for i := range events {
		e := s.convertEvent(profiles, &events[i])
		bytes += e.bytes
		if i > 0 && bytes > maxFrameBytes {
			end = events[i-1].Position
			more = true
			break
		}

		if isHidden, _ := v.ChangesHiddenMessage(s.caller.Account, e.source); !isHidden {
			page = s.appendVisible(page, e)
		}
	}

	s.position = end
	return page, more, v.Err()
}

// requireSession returns ErrUnauthenticated if the session of the caller has
// ended.
func requireSession(v *state.View, caller state.Actor) error {
	ok, err := v.SessionActive(caller)
	if err == nil && !ok {
		err = chaterr.ErrUnauthenticated
	}
	return err
}

// sendLive sends new events as they are committed, as well as signals and
// heartbeats, until ctx or the session ends. A frame has all events that are
// ready. For speed, the loop waits in only one place, Next. The heartbeat timer
// and the end of ctx wake the loop there. A detached stream returns errParked
// instead of waiting, and must not be touched afterwards.
func (s *eventStream) sendLive(ctx context.Context) error {
	for {
		if s.resume != nil {
			if isParked := s.sub.Park(s.resume); isParked {
				return errParked
			}
		}

		batches, err := s.sub.Next()
		switch {
		case err == nil:
			err = s.handleWake(ctx, batches)
		case errors.Is(err, fanout.ErrLagged): // the state has the missed events
			err = s.subscribe(ctx)
		case errors.Is(err, fanout.ErrEnded):
			err = chaterr.ErrUnauthenticated
		case errors.Is(err, fanout.ErrClosed):
			err = chaterr.ErrDraining
		}
		if err != nil {
			return err
		}
	}
}

// handleWake sends what is ready, and sets the timer for the next wake-up.
func (s *eventStream) handleWake(ctx context.Context, batches []*fanout.Batch) error {
	now := time.Now()
	if err := s.sendReady(ctx, batches, now); err != nil || ctx.Err() != nil {
		// A client that polls with short deadlines must learn of a stall too.
		if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			err = s.checkStall(ctx)
		}
		return cmp.Or(err, context.Cause(ctx))
	}

	// The timer moves when half of its time has passed. Moving it after each frame
	// would be slow. If it fired instead, it would take the events that wait in a
	// crowded room, in a frame that no other stream shares.
	if s.timerEnd.Sub(now) < heartbeatInterval/2 {
		s.timerEnd = s.nextWake(now)
		s.timer.Reset(time.Until(s.timerEnd))
	}
	return nil
}

// nextWake returns when the stream must wake even without an event. That is
// usually the next heartbeat. But updateStall wakes a stream only once,
// possibly before earliestEnd, so the stream also wakes at earliestEnd.
func (s *eventStream) nextWake(now time.Time) time.Time {
	if now.Before(s.earliestEnd) && s.earliestEnd.Before(s.nextHeartbeat) {
		return s.earliestEnd
	}
	return s.nextHeartbeat
}

// sendReady sends batches and the queued signals, or a heartbeat if one is due.
func (s *eventStream) sendReady(ctx context.Context, batches []*fanout.Batch, now time.Time) error {
	if err := s.checkCaller(ctx, now); err != nil {
		return err
	}

	if len(batches) > 0 {
		s.nextHeartbeat = s.heartbeatAfter(now)
		if err := s.sendBatches(ctx, batches); err != nil {
			return err
		}
	}

	if s.stalled.Load() && !now.Before(s.earliestEnd) {
		if err := s.checkStall(ctx); err != nil {
			return err
		}
	}

	if err := s.collectSignals(ctx); err != nil {
		return err
	}
	switch {
	case len(s.signals) > 0 || !now.Before(s.nextHeartbeat):
		s.nextHeartbeat = s.heartbeatAfter(now)
	case s.saidElecting != s.electing.Load():
		// All streams send this news together. If it moved their heartbeats, these
		// would come in bursts from then on.
	default:
		return nil
	}
	return s.sendEvents(ctx, nil)
}

// checkCaller repeats the checks of the caller once in sessionCheckInterval. It
// checks the session, discards the decisions of the Authorizer, and looks for
// watched users who have got an account since the last check.
func (s *eventStream) checkCaller(ctx context.Context, now time.Time) error {
	if now.Sub(s.lastSessionCheck) < sessionCheckInterval {
		return nil
	}
	s.lastSessionCheck = now

	s.visibility.forgetRooms()
	for _, u := range s.watched {
		u.mustAsk = !u.rejected
	}
	// No event tells the caller that a user has read their direct room.
	s.markStale((*watchedUser).isHidden)

	if err := s.checkSession(ctx, s.caller); err != nil {
		return err
	}
	if err := s.expiry.check(); err != nil {
		return err
	}
	return s.watchUsers(ctx, s.selectWatched((*watchedUser).needsAccount))
}

// heartbeatAfter returns when the next heartbeat is due if a frame was sent at
// this time. The result is rounded down to a heartbeatSlot.
func (s *Service) heartbeatAfter(sent time.Time) time.Time {
	return sent.Add(heartbeatInterval - sent.Sub(s.createTime)%heartbeatSlot)
}

// sendBatches sends the events of batches that the caller may see.
func (s *eventStream) sendBatches(ctx context.Context, batches []*fanout.Batch) error {
	batches, err := s.omitUnreadable(ctx, batches)
	if err != nil {
		return err
	}

	selected := make([]*frameEvent, 0, 16) // on the stack
	areCrowded := true
	for _, b := range batches {
		events, err := s.convertBatch(b)
		if err != nil {
			return err
		}

		areCrowded = areCrowded && b.IsCrowded
		for _, e := range events {
			if e.source.After(s.position) { // otherwise sendStored has sent it
				selected = s.appendVisible(selected, e)
			}
		}
	}
	if len(selected) == 0 {
		return s.sendEvents(ctx, nil)
	}
	if err := s.hideAudience(ctx, selected); err != nil {
		return err
	}
	s.position = selected[len(selected)-1].source.Position

	if areCrowded {
		return s.sendShared(ctx, selected)
	}

	// Waiting signals join the frame, which saves a write. It also keeps "typing"
	// from arriving after its message.
	if err := s.collectRoomSignals(ctx); err != nil {
		return err
	}

	// Few streams have the same signals, or the same batches from small rooms.
	if len(batches) == 1 && len(s.signals) == 0 {
		return s.sendShared(ctx, selected)
	}
	return s.sendEvents(ctx, selected)
}

// omitUnreadable removes the batches that the rules of their room or the
// Authorizer hide from the caller, and the changes of messages that the caller
// has hidden. It also keeps s.blocks, s.updateAll and s.hasHidden up to date
// with the events that it sees.
func (s *eventStream) omitUnreadable(
	ctx context.Context, batches []*fanout.Batch,
) (readable []*fanout.Batch, err error) {
	// The first event decides for its batch, because any further events are
	// messages in the same room.
	for _, b := range batches {
		s.updateAll = s.updateAll || b.Events[0].Kind == state.AccountChanged
		s.hasHidden = s.hasHidden || b.Events[0].Kind == state.MessagesHidden
		s.noteSharedRooms(b.Events)
	}

	batches = omitHiddenRooms(ctx, s.visibility, batches, func(b *fanout.Batch) uint64 {
		return s.visibility.roomOfEvent(&b.Events[0])
	})
	readable = slices.DeleteFunc(batches, func(b *fanout.Batch) bool {
		e := &b.Events[0]
		changesMessage := e.Kind == state.MessageChanged || e.Kind == state.MessageAppended
		needsView := e.Restricted || e.Kind == state.BlocksChanged || (s.hasHidden && changesMessage)
		if !needsView || err != nil {
			return false
		}

		canRead := true
		hidden := false
		err = s.withView(func(v *state.View) (err error) {
			// After an error, the later calls of the view return the same
			// error.
			hidden, err = v.ChangesHiddenMessage(s.caller.Account, e)
			if e.Restricted {
				canRead, err = v.CanRead(s.caller.Account, e)
			} else if e.Kind == state.BlocksChanged {
				s.blocks, err = v.Blocks(s.caller.Account)
			}
			return err
		})
		return hidden || !canRead
	})
	return readable, cmp.Or(err, s.visibility.Err())
}

// sendShared sends events in frames that other streams may send too.
func (s *eventStream) sendShared(ctx context.Context, events []*frameEvent) error {
	for len(events) > 0 {
		first, rest := cutFrame(events)
		shared := s.frames.share(first)
		if err := s.sendFrame(ctx, shared.Frame.(*chatpb.SubscribeResponse)); err != nil {
			return err
		}

		runtime.KeepAlive(shared) // the transport finds the encodings by a weak pointer
		events = rest
	}
	return nil
}

// sendEvents sends the events up to s.position, and s.signals, in frames that no
// other stream shares. A frame without events serves as a heartbeat, has the
// time of the node, and tells of an election.
func (s *eventStream) sendEvents(ctx context.Context, events []*frameEvent) error {
	events, rest := cutFrame(events)
	for len(rest) > 0 {
		frame := newFrame(events)
		frame.Cursor = s.cursorAt(events[len(events)-1].source.Position)
		if err := s.sendFrame(ctx, frame); err != nil {
			return err
		}
		events, rest = cutFrame(rest)
	}

	last := newFrame(events)
	last.Cursor = s.cursorAt(s.position)
	last.Signals = s.signals
	s.signals = nil
	if len(events) == 0 {
		last.ServerTime = toTimestamp(s.nowMS())
		last.Electing = s.electing.Load()
	}
	return s.sendFrame(ctx, last)
}

func (s *eventStream) sendFrame(ctx context.Context, frame *chatpb.SubscribeResponse) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.saidElecting = frame.Electing
	return s.stream.Send(frame)
}

// cursorAt returns the cursor of a frame. Unlike the cursor of an event from
// before a restore, it names the present cluster, which clients learn in this way.
func (s *eventStream) cursorAt(p state.Position) string {
	return cursor.Cursor{Cluster: s.clusterID, Position: p}.String()
}
