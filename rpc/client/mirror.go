package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// maxRoomLoads is the number of rooms that Client.Mirror loads at the same
// time.
const maxRoomLoads = 16

// maxUnread is the number at which a node stops the counts of a room.
const maxUnread = 100

// MirrorOptions configures a [Mirror].
type MirrorOptions struct {
	// Recent is the number of newest messages that the mirror holds for each
	// room. Zero means 50. [Mirror.Load] changes the number for one room.
	Recent int

	// Rooms is the number of rooms that the mirror loads at the start, and with
	// each call of [Mirror.LoadRooms]. Zero means 50, and the maximum is 500.
	Rooms int

	// OnLive is called when the connection is lost or restored; see
	// [SubscribeOptions.OnLive].
	OnLive func(live bool)

	// RoomSignals is as in [SubscribeOptions]. [Mirror.Next] returns the
	// signals, but the mirror does not store them.
	RoomSignals bool

	// PresenceUsers is as in [SubscribeOptions]. The mirror does not store
	// presences either.
	PresenceUsers []string

	// Away is as in [SubscribeOptions].
	Away bool
}

// Mirror is a local copy of the active rooms and followed threads of this user,
// and of their newest messages. It saves a program with a chat window the work
// of combining lists and events. Create it with [Client.Mirror].
//
// The mirror starts with the first page of [Client.Rooms]. It adds each other
// room at its next event, or with [Mirror.LoadRooms]. It drops a room that is
// archived, and reads the room again when it becomes active.
//
// The copy changes only in [Mirror.Next] and [Mirror.All], which apply the
// events of a subscription. A program that iterates over All thus has a current
// copy, and can draw it after each change.
//
// The copy differs from the results of [Client.Room] and [Client.History] in a
// few ways:
//
//   - Above 1,000 members, [Room.Members] can be wrong by up to 1 %.
//   - A room to which this user is invited keeps the fields that it had at the
//     time of the invitation.
//   - [Room.LastMessage] and [Message.Quoted] are always nil.
//   - [Room.LastSeq] may omit the newest messages of blocked users.
//   - The name of a deleted account remains until the mirror reads the room
//     again.
//
// A Mirror is safe for concurrent use. Do not modify the slices in the messages
// that it returns.
type Mirror struct {
	client *Client
	user   string
	recent int
	page   int32 // MirrorOptions.Rooms
	events *Subscription
	turn   chan struct{} // one slot; full while Next runs

	mu    sync.Mutex // guards the fields below
	rooms map[string]*mirroredRoom

	// stale has the rooms that must be read again. The value says whether their
	// messages must be read, too.
	stale map[string]bool

	nextPage string // token of the rooms that are not loaded; empty if there are none
}

type mirroredRoom struct {
	Room
	messages []Message // the newest readable messages, sorted by Seq
	limit    int       // maximum number of messages
}

// Mirror loads the first rooms of this user and their newest messages into a
// new [Mirror]. The mirror lasts until [Mirror.Close], or until the session
// ends. ctx limits only the call of this method.
//
// Errors: as for [Client.Subscribe].
func (c *Client) Mirror(ctx context.Context, opts MirrorOptions) (*Mirror, error) {
	account, err := c.OwnAccount(ctx)
	if err != nil {
		return nil, err
	}

	m := &Mirror{
		client: c,
		user:   account.Name,
		recent: cmp.Or(max(opts.Recent, 0), 50),
		page:   int32(min(max(opts.Rooms, 0), 500)),
		turn:   make(chan struct{}, 1),
		rooms:  map[string]*mirroredRoom{},
		stale:  map[string]bool{},
	}

	m.events, err = c.Subscribe(ctx, SubscribeOptions{
		OnLive:        opts.OnLive,
		RoomSignals:   opts.RoomSignals,
		PresenceUsers: opts.PresenceUsers,
		Away:          opts.Away,
	})
	if err != nil {
		return nil, err
	}

	if err := m.loadAll(ctx); err != nil { // after Subscribe, so that no change is missing
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// Close ends the subscription of the mirror. The copy remains readable.
func (m *Mirror) Close() error { return m.events.Close() }

// Next waits for the next change, applies it to the copy and returns it.
//
// Some events make the mirror read a room again, for example when this user
// joins the room. Next then returns an additional event that has only the kind
// [RoomChanged] and the RoomID. If this user has left the room, the room is
// missing from [Mirror.Rooms] afterwards.
//
// If ctx ends, Next returns the error of ctx and may be called again. All other
// errors are final, such as [ErrUnauthenticated] if the session has ended, and
// [ErrClosed] after Close.
func (m *Mirror) Next(ctx context.Context) (Event, error) {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return Event{}, context.Cause(ctx)
	}

	for {
		e, ok, err := m.events.queue.pop()
		if ok {
			m.apply(&e)
		}
		if ok || err != nil {
			return e, err
		}

		// Read stale rooms only when no event is waiting, so that many changes
		// of a room cause only one read.
		room, err := m.loadStaleRoom(ctx, true)
		switch {
		case err == nil && room != "":
			return Event{Kind: RoomChanged, RoomID: room}, nil
		case err != nil && ctx.Err() == nil:
			if classifyError(err) == rejected || errors.Is(err, chaterr.ErrClosed) {
				return Event{}, err
			}
			continue // no node has responded
		}

		select {
		case <-m.events.queue.ready:
		case <-ctx.Done():
			return Event{}, context.Cause(ctx)
		}
	}
}

// All returns the changes of [Mirror.Next] as a sequence. When ctx ends, the
// sequence ends without an error. Any other error is the last element of the
// sequence.
func (m *Mirror) All(ctx context.Context) iter.Seq2[Event, error] { return allEvents(ctx, m.Next) }

// Rooms returns the rooms of this user, and the rooms to which this user is
// invited. The room with the newest message is first.
func (m *Mirror) Rooms() []Room {
	return slices.DeleteFunc(m.sortedRooms(), func(r Room) bool { return r.Kind == Thread })
}

// Threads returns the threads that this user follows. The thread with the
// newest message is first. Read other threads with [Client.History].
func (m *Mirror) Threads() []Room {
	return slices.DeleteFunc(m.sortedRooms(), func(r Room) bool { return r.Kind != Thread })
}

func (m *Mirror) sortedRooms() []Room {
	m.mu.Lock()
	defer m.mu.Unlock()
	sorted := slices.SortedFunc(maps.Values(m.rooms), func(a, b *mirroredRoom) int {
		return cmp.Or(b.lastTime().Compare(a.lastTime()), cmp.Compare(a.ID, b.ID))
	})
	rooms := make([]Room, len(sorted))
	for i, r := range sorted {
		rooms[i] = r.Room
	}
	return rooms
}

// Messages returns the newest messages of a room, oldest first, or nil if the
// mirror does not have the room. For older messages, use [Mirror.Load] or
// [Client.History].
func (m *Mirror) Messages(roomID string) []Message {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rooms[roomID]; r != nil {
		return slices.Clone(r.messages)
	}
	return nil
}

// Unread returns the number of unread messages in the rooms and threads of the
// mirror that are not muted, and how many of them mention this user or
// everyone. [Client.UnreadCount] also counts the rooms that are not loaded.
func (m *Mirror) Unread() (messages, mentions uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.rooms {
		parent := m.rooms[r.ParentID]
		isMuted := r.Notifications.Muted() || (parent != nil && parent.Notifications.Muted())
		if !isMuted {
			messages += r.Unread
			mentions += r.UnreadMentions
		}
	}
	return messages, mentions
}

// Load makes the mirror hold the newest n messages of a room instead of
// [MirrorOptions.Recent], for example when the user scrolls up. Load does not
// wait: [Mirror.Next] reads the messages and then returns [RoomChanged].
func (m *Mirror) Load(roomID string, n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rooms[roomID]; r != nil {
		r.limit = max(n, 1)
		m.stale[roomID] = true
		signal(m.events.queue.ready)
	}
}

// HasMoreRooms reports whether [Mirror.LoadRooms] may find further rooms.
func (m *Mirror) HasMoreRooms() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nextPage != ""
}

// LoadRooms adds the next [MirrorOptions.Rooms] rooms to the mirror, for
// example when the user scrolls down. It only waits for their list:
// [Mirror.Next] reads each room and then returns [RoomChanged]. LoadRooms has
// no effect unless [Mirror.HasMoreRooms] is true. After an error, it may be
// called again.
func (m *Mirror) LoadRooms(ctx context.Context) error {
	m.mu.Lock()
	token := m.nextPage
	m.mu.Unlock()
	if token == "" {
		return nil
	}
	return m.markPageStale(ctx, token)
}

// markPageStale makes the mirror read the rooms of a page that it lacks.
func (m *Mirror) markPageStale(ctx context.Context, token string) error {
	resp, err := callUnary(WithConsistency(ctx, ReadYourWrites), m.client, chatpb.NewRoomServiceClient,
		chatpb.RoomServiceClient.ListRooms, &chatpb.ListRoomsRequest{PageSize: m.page, PageToken: token})
	if err != nil {
		return err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	for _, room := range resp.Rooms {
		if m.rooms[room.Id] == nil {
			m.stale[room.Id] = true
		}
	}
	if m.nextPage == token { // otherwise a concurrent call was faster
		m.nextPage = resp.NextPageToken
	}
	signal(m.events.queue.ready)
	return nil
}

// loadAll reads the first page of rooms, and all followed threads.
func (m *Mirror) loadAll(ctx context.Context) error {
	ctx = WithConsistency(ctx, ReadYourWrites)
	if err := m.markPageStale(ctx, ""); err != nil {
		return err
	}
	if err := m.markThreadsStale(ctx, ""); err != nil {
		return err
	}

	var workers sync.WaitGroup
	errs := make([]error, min(maxRoomLoads, len(m.stale)))
	for i := range errs {
		workers.Go(func() {
			for {
				room, err := m.loadStaleRoom(ctx, false)
				if room == "" || err != nil {
					errs[i] = err
					return
				}
			}
		})
	}
	workers.Wait()
	return errors.Join(errs...)
}

// markStale makes the mirror read the rooms of a list with their messages.
func (m *Mirror) markStale(rooms iter.Seq2[Room, error]) error {
	for room, err := range rooms {
		if err != nil {
			return err
		}
		m.mu.Lock()
		m.stale[room.ID] = true
		m.mu.Unlock()
	}
	return nil
}

// markThreadsStale makes the mirror read the followed threads of a room, or of
// all rooms if roomID is empty. That is necessary because no events report the
// threads that the user gains or loses together with a room or its history.
func (m *Mirror) markThreadsStale(ctx context.Context, roomID string) error {
	m.mu.Lock()
	for id, r := range m.rooms {
		if r.Kind == Thread && r.ParentID == roomID {
			m.stale[id] = true
		}
	}
	m.mu.Unlock()

	return m.markStale(m.client.listThreads(ctx, roomID, true))
}

// loadStaleRoom reads one of the stale rooms and returns its ID, or "" if no
// room is stale. If withThreads is set and the messages of the room are stale
// or have expired, the threads of the room become stale, too.
//
// The room that is read includes all events that the subscription has received,
// and perhaps later changes. The events of these later changes are then applied
// a second time. That is harmless, because the last event of each object has
// its current state.
func (m *Mirror) loadStaleRoom(ctx context.Context, withThreads bool) (id string, err error) {
	m.mu.Lock()
	var withMessages bool
	for id, withMessages = range m.stale {
		delete(m.stale, id)
		break
	}
	r := m.rooms[id]
	if r == nil {
		r = &mirroredRoom{limit: m.recent}
		withMessages = true
	}
	old := *r
	m.mu.Unlock()
	if id == "" {
		return "", nil
	}

	ctx = WithConsistency(ctx, ReadYourWrites)
	room, err := m.client.Room(ctx, id) // before the messages, so that they include LastSeq
	withMessages = withMessages || room.Rules.HideHistory != old.Rules.HideHistory
	isUnfollowed := room.Kind == Thread && room.Notifications.Level == NotifyNone
	if room.Archived || isUnfollowed {
		err = chaterr.ErrNotMember // no events would update the room
	}

	var messages []Message
	if err == nil && withMessages && room.Role >= RoleReader {
		messages, err = m.loadMessages(ctx, id, old.limit)
	}

	hasExpired := room.FirstSeq != old.FirstSeq
	isThread := cmp.Or(room.Kind, old.Kind) == Thread
	threadsMayDiffer := withMessages || hasExpired || err != nil
	if withThreads && !isThread && threadsMayDiffer {
		threadsErr := m.markThreadsStale(ctx, id)
		err = cmp.Or(threadsErr, err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case isRoomLost(err):
		delete(m.rooms, id)
		return id, nil
	case err != nil:
		m.stale[id] = m.stale[id] || withMessages
		return id, err
	}

	room.LastMessage = nil // it would be outdated soon
	r.Room = room
	if withMessages {
		r.messages = messages
	}
	r.messages = slices.DeleteFunc(r.messages, func(m Message) bool { return m.Seq < room.FirstSeq })
	m.rooms[id] = r
	return id, nil
}

// isRoomLost reports whether a read has failed because the user has lost the
// room. The Authorizer of the application may say so with any final status.
func isRoomLost(err error) bool {
	if grpcerr.Reason(err) == grpcerr.HostRejected {
		return status.Code(err) != codes.Unauthenticated // which is about the user, not the room
	}
	return errors.Is(err, chaterr.ErrNoSuchRoom) || errors.Is(err, chaterr.ErrNotMember) ||
		errors.Is(err, chaterr.ErrNotAllowed)
}

func (m *Mirror) loadMessages(ctx context.Context, roomID string, limit int) (messages []Message, err error) {
	for message, err := range m.client.History(ctx, ToRoom(roomID), Query{Limit: limit}) {
		if err != nil {
			return nil, err
		}
		message.Quoted = nil
		messages = append(messages, message)
	}
	slices.Reverse(messages)
	return messages, nil
}

// apply changes the copy according to an event. If the event does not contain
// enough for that, the room becomes stale.
func (m *Mirror) apply(e *Event) {
	m.mu.Lock()
	defer m.mu.Unlock()

	r := m.rooms[e.RoomID]
	switch {
	case e.Kind == BlocksChanged:
		for id := range m.rooms {
			m.stale[id] = true
		}
		return
	case e.RoomID == "", e.Kind.IsSignal():
		return
	case e.Kind == ArchiveChanged && e.Room.Archived:
		delete(m.stale, e.RoomID)
		maps.DeleteFunc(m.rooms, func(id string, r *mirroredRoom) bool {
			return id == e.RoomID || r.ParentID == e.RoomID
		})
		return
	case r == nil, e.Kind == MessagesHidden, e.Kind == ArchiveChanged,
		// Events were omitted for the messages that become readable.
		e.Kind == RoomChanged && (e.Imported || e.Room.Rules.HideHistory != r.Rules.HideHistory),
		e.Kind == MemberChanged && e.User == m.user,
		e.Kind == SettingsChanged && r.Kind == Thread:
		m.stale[e.RoomID] = true
		return
	}

	isStale := false
	switch e.Kind {
	case MessageSent:
		r.addMessage(e.Message, m.user)
	case MemberChanged:
		isStale = true // the number of members may have changed
	case RoomChanged:
		// Only the node knows the counts after messages have expired.
		isStale = e.Room.FirstSeq != r.FirstSeq || !e.Room.DeleteTime.IsZero()
		if !isStale {
			r.setSharedFields(&e.Room)
		}
	case SettingsChanged:
		r.Notifications = e.Room.Notifications
	case MessageChanged:
		r.replaceMessage(e.Message, e.Reactions, m.user)
		isStale = r.mayChangeCounts(e, m.user)
	case MessageAppended:
		if i, ok := r.find(e.Appended.Seq); ok {
			if isComplete := r.messages[i].Append(e.Appended); !isComplete {
				m.stale[e.RoomID] = true
			}
		}
	case MarkerMoved:
		if seq := e.Seqs[0]; seq > r.ReadSeq && seq >= r.LastSeq {
			r.markRead(seq)
		} else {
			// Even a marker that stays clears the mentions that edits added.
			isStale = r.Unread > 0 || seq > r.ReadSeq
		}
	}

	if _, isMarked := m.stale[e.RoomID]; isStale && !isMarked {
		m.stale[e.RoomID] = false // the room without its messages
	}
}

// setSharedFields copies the fields that RoomChanged can change without an
// effect on the messages.
func (r *mirroredRoom) setSharedFields(from *Room) {
	r.Name = from.Name
	r.DisplayName = from.DisplayName
	r.Topic = from.Topic
	r.AvatarURI = from.AvatarURI
	r.Data = from.Data
	r.Rules = from.Rules
	r.Members = from.Members
}

// mayChangeCounts reports whether the change of a message may have changed the
// unread counts. Only the node knows whether an edit has mentioned the user for
// the first time.
func (r *mirroredRoom) mayChangeCounts(e *Event, user string) bool {
	m := &e.Message
	reactor := e.Reactions.User
	isOriginal := m.Revision == 0 && m.DeleteTime.IsZero()
	// An event with the user's own reactions may stand for several changes.
	isOthersReaction := reactor != "" && reactor != user
	if isOriginal || isOthersReaction {
		return false
	}
	return m.Seq > r.ReadSeq || r.UnreadMentions > 0 || isMentioned(m, user)
}

func isMentioned(m *Message, user string) bool {
	return m.MentionsEveryone || slices.Contains(m.Mentions, user)
}

func (r *mirroredRoom) lastTime() time.Time {
	if n := len(r.messages); n > 0 {
		return r.messages[n-1].Time
	}
	return r.CreateTime
}

func (r *mirroredRoom) find(seq uint64) (i int, ok bool) {
	return slices.BinarySearchFunc(r.messages, seq, func(m Message, seq uint64) int { return cmp.Compare(m.Seq, seq) })
}

// addMessage adds a new message. If the room was read after the message was
// sent, the unread counts include the message already and stay as they are.
func (r *mirroredRoom) addMessage(m Message, user string) {
	m.Quoted = nil // no event would update this copy
	if i, ok := r.find(m.Seq); !ok {
		r.messages = slices.Insert(r.messages, i, m)
		r.messages = slices.Delete(r.messages, 0, max(0, len(r.messages)-r.limit))
	}

	if m.Seq <= r.LastSeq {
		return
	}
	r.LastSeq = m.Seq
	if m.Sender == user {
		r.markRead(m.Seq)
	} else if !m.Silent && m.DeleteTime.IsZero() {
		r.Unread = min(r.Unread+1, maxUnread)
		if isMentioned(&m, user) {
			r.UnreadMentions = min(r.UnreadMentions+1, maxUnread)
		}
	}
}

// replaceMessage replaces a message if the mirror holds it. Events lack the
// user's own reactions, so replaceMessage keeps those that no moderator has
// removed, unless reactions has new values for this user.
func (r *mirroredRoom) replaceMessage(m Message, reactions UserReactions, user string) {
	i, ok := r.find(m.Seq)
	if !ok {
		return
	}

	if reactions.User == user {
		m.OwnReactions = reactions.Keys
	} else {
		for _, key := range r.messages[i].OwnReactions {
			if slices.ContainsFunc(m.Reactions, func(r Reaction) bool { return r.Key == key }) {
				m.OwnReactions = append(m.OwnReactions, key)
			}
		}
	}
	r.messages[i] = m
}

// markRead moves the read marker to the last message, whose number is seq.
func (r *mirroredRoom) markRead(seq uint64) {
	r.LastSeq = seq
	r.ReadSeq = seq
	r.Unread = 0
	r.UnreadMentions = 0
}
