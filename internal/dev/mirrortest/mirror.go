// Package mirrortest keeps a copy of a user's rooms by applying events, as a
// chat window does. Tests compare the copy with fresh reads, and thus show that
// the events are sufficient for a client.
package mirrortest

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

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// maxRoomLoads is the number of rooms that New loads at the same time.
const maxRoomLoads = 16

// Options configure a [Mirror].
type Options struct {
	client.SubscribeOptions

	// Recent is the number of newest messages that the mirror holds for each
	// room. Zero means 50. [Mirror.Load] changes the number for one room.
	Recent int

	// Rooms is the number of rooms that the mirror loads at the start, and with
	// each call of [Mirror.LoadRooms]. Zero means 50, and the maximum is 500.
	Rooms int
}

// Mirror is a local copy of the active rooms and followed threads of this user,
// and of their newest messages.
//
// The mirror starts with the first page of [client.Client.Rooms]. It adds each other
// room at its next event, or with [Mirror.LoadRooms]. It drops a room that is
// archived, and reads the room again when it becomes active.
//
// The copy changes only in [Mirror.Next] and [Mirror.All], which apply the
// events of a subscription. A program that iterates over All thus has a current
// copy, and can draw it after each change.
//
// The copy differs from the results of [client.Client.Room] and [client.Client.History] in a
// few ways:
//
//   - Above 1,000 members, [client.Room.Members] can be wrong by up to 1 %.
//   - A room to which this user is invited keeps the fields that it had at the
//     time of the invitation.
//   - [client.Room.LastMessage] and [client.Message.Quoted] are always nil.
//   - [client.Room.LastSeq] may omit the newest messages of blocked users.
//   - The name of a deleted account remains until the mirror reads the room
//     again.
//
// A Mirror is safe for concurrent use, but only one goroutine may call Next.
type Mirror struct {
	client *client.Client
	user   string
	recent int
	page   int32 // Options.Rooms
	events *client.Subscription

	mu    sync.Mutex // guards the fields below
	rooms map[string]*mirroredRoom

	// stale has the rooms that must be read again. The value says whether their
	// messages must be read, too.
	stale map[string]bool

	wake     func() // ends the wait of nextEvent
	nextPage string // token of the rooms that are not loaded; empty if there are none
}

type mirroredRoom struct {
	client.Room
	messages []client.Message // the newest readable messages, sorted by Seq
	limit    int              // maximum number of messages
}

// New loads the first rooms of this user and their newest messages into a
// new [Mirror]. The mirror lasts until [Mirror.Close], or until the session
// ends. ctx limits only the call of this method.
//
// Errors: as for [client.Client.Subscribe].
func New(ctx context.Context, c *client.Client, opts Options) (*Mirror, error) {
	account, err := c.OwnAccount(ctx)
	if err != nil {
		return nil, err
	}

	m := &Mirror{
		client: c,
		user:   account.Name,
		recent: cmp.Or(max(opts.Recent, 0), 50),
		page:   int32(min(max(opts.Rooms, 0), 500)),
		wake:   func() {},
		rooms:  map[string]*mirroredRoom{},
		stale:  map[string]bool{},
	}

	m.events, err = c.Subscribe(ctx, opts.SubscribeOptions)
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
// [client.RoomChanged] and the RoomID. If this user has left the room, the room is
// missing from [Mirror.Rooms] afterwards.
//
// If ctx ends, Next returns the error of ctx and may be called again. All other
// errors are final, such as [client.ErrUnauthenticated] if the session has ended, and
// [client.ErrClosed] after Close.
func (m *Mirror) Next(ctx context.Context) (client.Event, error) {
	for {
		e, err := m.nextEvent(ctx)
		if err == nil {
			m.apply(&e)
		}
		if !errors.Is(err, errStale) {
			return e, err
		}

		room, err := m.loadStaleRoom(ctx, true)
		switch {
		case err == nil && room != "":
			return client.Event{Kind: client.RoomChanged, RoomID: room}, nil
		case err != nil && !errors.Is(err, context.DeadlineExceeded):
			return client.Event{}, err
		}
	}
}

var errStale = errors.New("a room is stale")

// nextEvent returns errStale instead of waiting while a room is stale. Events
// that have arrived come first, so that many changes cause only one read.
func (m *Mirror) nextEvent(ctx context.Context) (client.Event, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	m.mu.Lock()
	m.wake = func() {
		// Next returns no event once ctx has ended, so give it a moment.
		time.AfterFunc(time.Millisecond, func() { cancel(errStale) })
	}
	if len(m.stale) > 0 {
		m.wake()
	}
	m.mu.Unlock()

	return m.events.Next(ctx)
}

// All returns the changes of [Mirror.Next] as a sequence. When ctx ends, the
// sequence ends without an error. Any other error is the last element of the
// sequence.
func (m *Mirror) All(ctx context.Context) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		e, err := m.Next(ctx)
		for err == nil && yield(e, nil) {
			e, err = m.Next(ctx)
		}
		if err != nil && ctx.Err() == nil {
			yield(e, err)
		}
	}
}

// Rooms returns the rooms of this user, and the rooms to which this user is
// invited. The room with the newest message is first.
func (m *Mirror) Rooms() []client.Room {
	return slices.DeleteFunc(m.sortedRooms(), func(r client.Room) bool { return r.Kind == client.Thread })
}

// Threads returns the threads that this user follows. The thread with the
// newest message is first. Read other threads with [client.Client.History].
func (m *Mirror) Threads() []client.Room {
	return slices.DeleteFunc(m.sortedRooms(), func(r client.Room) bool { return r.Kind != client.Thread })
}

func (m *Mirror) sortedRooms() []client.Room {
	m.mu.Lock()
	defer m.mu.Unlock()
	sorted := slices.SortedFunc(maps.Values(m.rooms), func(a, b *mirroredRoom) int {
		return cmp.Or(b.lastTime().Compare(a.lastTime()), cmp.Compare(a.ID, b.ID))
	})
	rooms := make([]client.Room, len(sorted))
	for i, r := range sorted {
		rooms[i] = r.Room
	}
	return rooms
}

// Messages returns the newest messages of a room, oldest first, or nil if the
// mirror does not have the room. For older messages, use [Mirror.Load] or
// [client.Client.History].
func (m *Mirror) Messages(roomID string) []client.Message {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rooms[roomID]; r != nil {
		return slices.Clone(r.messages)
	}
	return nil
}

// Unread returns the number of unread messages in the rooms and threads of the
// mirror that are not muted, and how many of them mention this user or
// everyone. [client.Client.UnreadCount] also counts the rooms that are not loaded.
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
// [Options.Recent], for example when the user scrolls up. Load does not
// wait: [Mirror.Next] reads the messages and then returns [client.RoomChanged].
func (m *Mirror) Load(roomID string, n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rooms[roomID]; r != nil {
		r.limit = max(n, 1)
		m.stale[roomID] = true
		m.wake()
	}
}

// HasMoreRooms reports whether [Mirror.LoadRooms] may find further rooms.
func (m *Mirror) HasMoreRooms() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nextPage != ""
}

// LoadRooms adds the next [Options.Rooms] rooms to the mirror, for
// example when the user scrolls down. It only waits for their list:
// [Mirror.Next] reads each room and then returns [client.RoomChanged]. LoadRooms has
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
	req := &chatpb.ListRoomsRequest{PageSize: m.page, PageToken: token}
	resp := &chatpb.ListRoomsResponse{}
	if err := m.client.Invoke(ctx, chatpb.RoomService_ListRooms_FullMethodName, req, resp); err != nil {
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
	m.wake()
	return nil
}

// loadAll reads the first page of rooms, and all followed threads.
func (m *Mirror) loadAll(ctx context.Context) error {
	ctx = client.WithConsistency(ctx, client.ReadYourWrites)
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

// markThreadsStale makes the mirror read the followed threads of a room, or of
// all rooms if roomID is empty. That is necessary because no events report the
// threads that the user gains or loses together with a room or its history.
func (m *Mirror) markThreadsStale(ctx context.Context, roomID string) error {
	m.mu.Lock()
	for id, r := range m.rooms {
		if r.Kind == client.Thread && r.ParentID == roomID {
			m.stale[id] = true
		}
	}
	m.mu.Unlock()

	for thread, err := range m.client.FollowedThreads(ctx) {
		if err != nil {
			return err
		}
		if roomID == "" || thread.ParentID == roomID {
			m.mu.Lock()
			m.stale[thread.ID] = true
			m.mu.Unlock()
		}
	}
	return nil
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

	ctx = client.WithConsistency(ctx, client.ReadYourWrites)
	room, err := m.client.Room(ctx, id) // before the messages, so that they include LastSeq
	withMessages = withMessages || room.Rules.HideHistory != old.Rules.HideHistory
	isUnfollowed := room.Kind == client.Thread && room.Notifications.Level == client.NotifyNone
	if room.Archived || isUnfollowed {
		err = client.ErrNotMember // no events would update the room
	}

	var messages []client.Message
	if err == nil && withMessages && room.Role >= client.RoleReader {
		messages, err = m.loadMessages(ctx, id, old.limit)
	}

	hasExpired := room.FirstSeq != old.FirstSeq
	isThread := cmp.Or(room.Kind, old.Kind) == client.Thread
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
	r.messages = slices.DeleteFunc(r.messages, func(m client.Message) bool { return m.Seq < room.FirstSeq })
	m.rooms[id] = r
	return id, nil
}

// isRoomLost reports whether a read has failed because the user has lost the
// room. The Authorizer of the application may say so with any final status.
func isRoomLost(err error) bool {
	if grpcerr.Reason(err) == grpcerr.HostRejected {
		return status.Code(err) != codes.Unauthenticated // which is about the user, not the room
	}
	return errors.Is(err, client.ErrNoSuchRoom) || errors.Is(err, client.ErrNotMember) ||
		errors.Is(err, client.ErrNotAllowed)
}

func (m *Mirror) loadMessages(ctx context.Context, roomID string, limit int) (messages []client.Message, err error) {
	for message, err := range m.client.History(ctx, client.ToRoom(roomID), client.Query{Limit: limit}) {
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
func (m *Mirror) apply(e *client.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()

	r := m.rooms[e.RoomID]
	switch {
	case e.Kind == client.BlocksChanged:
		for id := range m.rooms {
			m.stale[id] = true
		}
		return
	case e.RoomID == "", e.Kind.IsSignal():
		return
	case e.Kind == client.ArchiveChanged && e.Room.Archived:
		delete(m.stale, e.RoomID)
		maps.DeleteFunc(m.rooms, func(id string, r *mirroredRoom) bool {
			return id == e.RoomID || r.ParentID == e.RoomID
		})
		return
	case r == nil, e.Kind == client.MessagesHidden, e.Kind == client.ArchiveChanged,
		// Events were omitted for the messages that become readable.
		e.Kind == client.RoomChanged && (e.Imported || e.Room.Rules.HideHistory != r.Rules.HideHistory),
		e.Kind == client.MemberChanged && e.User == m.user,
		e.Kind == client.SettingsChanged && r.Kind == client.Thread:
		m.stale[e.RoomID] = true
		return
	}

	isStale := false
	switch e.Kind {
	case client.MessageSent:
		r.addMessage(e.Message, m.user)
	case client.MemberChanged:
		isStale = true // the number of members may have changed
	case client.RoomChanged:
		// Only the node knows the counts after messages have expired.
		isStale = e.Room.FirstSeq != r.FirstSeq || !e.Room.DeleteTime.IsZero()
		if !isStale {
			r.setSharedFields(&e.Room)
		}
	case client.SettingsChanged:
		r.Notifications = e.Room.Notifications
	case client.MessageChanged:
		r.replaceMessage(e.Message, e.Reactions, m.user)
		isStale = r.mayChangeCounts(e, m.user)
	case client.MessageAppended:
		if i, ok := r.find(e.Appended.Seq); ok {
			if isComplete := r.messages[i].Append(e.Appended); !isComplete {
				m.stale[e.RoomID] = true
			}
		}
	case client.MarkerMoved:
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
func (r *mirroredRoom) setSharedFields(from *client.Room) {
	r.Name = from.Name
	r.DisplayName = from.DisplayName
	r.Topic = from.Topic
	r.AvatarURI = from.AvatarURI
	r.AvatarFromHost = from.AvatarFromHost
	r.HidesAudience = from.HidesAudience
	r.KeepsVersions = from.KeepsVersions
	r.Data = from.Data
	r.Rules = from.Rules
	r.Members = from.Members
}

// mayChangeCounts reports whether the change of a message may have changed the
// unread counts. Only the node knows whether an edit has mentioned the user for
// the first time.
func (r *mirroredRoom) mayChangeCounts(e *client.Event, user string) bool {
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

func isMentioned(m *client.Message, user string) bool {
	return m.MentionsEveryone || slices.Contains(m.Mentions, user)
}

func (r *mirroredRoom) lastTime() time.Time {
	if n := len(r.messages); n > 0 {
		return r.messages[n-1].Time
	}
	return r.CreateTime
}

func (r *mirroredRoom) find(seq uint64) (i int, ok bool) {
	return slices.BinarySearchFunc(r.messages, seq, func(m client.Message, seq uint64) int { return cmp.Compare(m.Seq, seq) })
}

// addMessage adds a new message. If the room was read after the message was
// sent, the unread counts include the message already and stay as they are.
func (r *mirroredRoom) addMessage(m client.Message, user string) {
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
		r.Unread = min(r.Unread+1, state.MaxUnread)
		if isMentioned(&m, user) {
			r.UnreadMentions = min(r.UnreadMentions+1, state.MaxUnread)
		}
	}
}

// replaceMessage replaces a message if the mirror holds it. Events lack the
// user's own reactions, so replaceMessage keeps those that no moderator has
// removed, unless reactions has new values for this user.
func (r *mirroredRoom) replaceMessage(m client.Message, reactions client.UserReactions, user string) {
	i, ok := r.find(m.Seq)
	if !ok {
		return
	}

	if reactions.User == user {
		m.OwnReactions = reactions.Keys
	} else {
		for _, key := range r.messages[i].OwnReactions {
			if slices.ContainsFunc(m.Reactions, func(r client.Reaction) bool { return r.Key == key }) {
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
