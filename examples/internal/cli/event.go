package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

// conversation is an open conversation: each line that the user types is a
// message to it.
type conversation struct {
	room client.Room

	// shown is the number of the last message that was printed when the
	// conversation was opened. The listener does not print these messages
	// again.
	shown uint64

	// typingTime is the time at which sendTyping last sent a signal.
	typingTime time.Time
}

// openName returns the ID of the open conversation, or "".
func (s *session) openName() string {
	if open := s.open.Load(); open != nil {
		return open.room.ID
	}
	return ""
}

// openPlace returns the current name of the open conversation, or "".
func (s *session) openPlace(ctx context.Context, p printer) string {
	if id := s.openName(); id != "" {
		return p.placeName(s.room(ctx, id))
	}
	return ""
}

func openDirect(ctx context.Context, s *session, in arguments) error {
	if strings.HasPrefix(in.args[0], roomMark) {
		return joinRoom(ctx, s, in)
	}

	// An account comes first, so that this command reaches a user called r7.
	user := in.args[0]
	r, err := s.client.OpenDirect(ctx, user)
	if errors.Is(err, client.ErrNoSuchUser) && s.out.directory != nil {
		if r, err = s.findConversation(ctx, user); err == nil && r.Kind != client.DirectRoom {
			err = client.ErrNoSuchUser
		}
	}
	if err != nil {
		return err
	}
	if !s.interactive {
		s.out.hint("/send #%s TEXT writes to %s", r.ID, user)
	}
	return s.openConversation(ctx, r)
}

// openConversation shows the latest messages of a conversation, and opens it if
// the client is interactive.
func (s *session) openConversation(ctx context.Context, r client.Room) error {
	last := uint64(0)
	if r.LastSeq > 0 {
		var err error
		if last, err = s.showConversation(ctx, r, 0); err != nil {
			return err
		}
	}

	if !s.interactive {
		return nil
	}
	s.rooms.LoadOrStore(r.ID, r) // so that the prompt needs no call
	s.open.Store(&conversation{room: r, shown: last})
	s.out.names.add(s.out.placeName(r))
	s.out.hint("each line is sent to %s; /leave goes back", s.out.placeName(r))
	return nil
}

// startListening starts a goroutine that prints new messages and other events.
func (s *session) startListening(ctx context.Context) error {
	options := client.SubscribeOptions{OnLive: s.reportConnection, RoomSignals: true}
	sub, err := s.client.Subscribe(ctx, options)
	if err != nil {
		return err
	}

	// The listener must continue after the command that has started it.
	ctx, s.cancelListening = context.WithCancel(context.WithoutCancel(ctx))

	l := &listener{session: s, out: s.events, user: s.user, isInteractive: true, growing: growingMessages{}}
	s.listener.Go(func() {
		err := l.showAll(ctx, sub)
		for errors.Is(err, client.ErrOtherCluster) {
			if sub, err = s.client.Subscribe(ctx, options); err == nil {
				l.continueAfterRestore()
				err = l.showAll(ctx, sub)
			}
		}

		if ctx.Err() == nil && !errors.Is(err, client.ErrClosed) {
			s.prompt.setReconnecting(false) // the subscription has ended
			l.out.printError(err)
		}
	})
	return nil
}

// showAll prints the events of a subscription until it fails or ctx ends, and
// closes the subscription.
func (l *listener) showAll(ctx context.Context, sub *client.Subscription) error {
	defer func() { _ = sub.Close() }() // never fails
	for e, err := range sub.All(ctx) {
		if err != nil {
			return err
		}
		l.show(ctx, e)
	}
	return context.Cause(ctx)
}

// continueAfterRestore forgets the numbers of the old cluster, which new
// messages may get again.
func (l *listener) continueAfterRestore() {
	clear(l.growing)
	if open := l.open.Load(); open != nil {
		l.open.CompareAndSwap(open, &conversation{room: open.room})
	}

	l.prompt.setReconnecting(false)
	l.out.print(map[string]any{"connection": "restored"},
		"the cluster was restored from a backup; the numbers above may now name other messages, "+
			"and the history contains any messages that you missed")
}

// reportConnection shows whether the subscription is live or interrupted. In a
// terminal, the prompt shows this. Otherwise each change prints a line.
func (s *session) reportConnection(live bool) {
	if s.prompt.setReconnecting(!live) {
		word := map[bool]string{true: "back", false: "lost"}[live]
		s.events.print(map[string]any{"connection": word}, "the connection is %s", word)
	}
}

// stopListening stops the goroutine of startListening, if it runs.
func (s *session) stopListening() {
	if s.cancelListening != nil {
		s.cancelListening()
		s.listener.Wait()
		s.cancelListening = nil
		s.prompt.setReconnecting(false)
	}
}

// listen prints events until ctx ends.
func listen(ctx context.Context, s *session, in arguments) error {
	if s.interactive {
		return usagef("new messages already appear here; use listen as a command of the shell")
	}

	sub, err := s.client.Subscribe(ctx, client.SubscribeOptions{Cursor: in.arg(0)})
	if err != nil {
		return err
	}
	s.out.print(map[string]any{"event": "listening", "cursor": sub.Cursor()}, "listening; Ctrl-C ends")

	l := &listener{session: s, out: s.out, user: s.user, growing: growingMessages{}}
	return l.showAll(ctx, sub)
}

// listener prints events.
type listener struct {
	*session
	out  printer
	user string // the user of this program

	// isInteractive reduces the output for conversations that are not open: the
	// text output omits their changes, and a new message appears only if it is
	// from another user and passes the notification settings.
	isInteractive bool

	// muteEverywhere is the restriction in the last event about the account.
	muteEverywhere client.Restriction

	growing growingMessages
	markers sync.Map // the last message of each room for which markRead runs
}

// A room of more than maxSignalMembers is crowded. Its watchers would overload
// the node if they answered events with calls. So a listener shows only what it
// knows, and sends its read marker about once in crowdedMarkerTime.
const (
	maxSignalMembers  = 100
	crowdedMarkerTime = 30 * time.Second
)

func (l *listener) isCrowded(ctx context.Context, r client.Room) bool {
	if r.ParentID != "" {
		r = l.room(ctx, r.ParentID)
	}
	return r.Members > maxSignalMembers
}

// markRead moves a read marker in the background, with one call at a time.
func (l *listener) markRead(ctx context.Context, r client.Room, seq uint64) {
	if _, isRunning := l.markers.Swap(r.ID, seq); isRunning {
		return
	}

	l.listener.Go(func() {
		callCtx := ctx
		for done := false; !done; {
			last, _ := l.markers.Load(r.ID)
			l.sendMarker(callCtx, r.ID, last.(uint64))

			if l.isCrowded(ctx, r) {
				select {
				case <-time.After(crowdedMarkerTime*3/4 + rand.N(crowdedMarkerTime/2)):
				case <-ctx.Done():
					callCtx = context.WithoutCancel(ctx) // for the marker that has waited
				}
			}
			done = l.markers.CompareAndDelete(r.ID, last)
		}
	})
}

func (l *listener) sendMarker(ctx context.Context, room string, seq uint64) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	_ = l.client.MarkRead(ctx, room, seq) // marking the next message also marks this one
}

// show prints an event, and marks a new message in the open conversation as
// read.
func (l *listener) show(ctx context.Context, e client.Event) {
	if e.Kind.IsSignal() {
		if e.Signal.Name == client.Typing && e.RoomID == l.openName() {
			l.prompt.showTyping(l.out.userName(e.User))
		}
		return
	}

	isInvitation := e.Kind == client.MemberChanged && e.User == l.user && e.Member.Role == client.RoleInvited
	if isInvitation || e.Kind == client.SettingsChanged {
		// Read the room again, to get the inviter or the new settings.
		l.rooms.Delete(e.RoomID)
	}

	open := l.open.Load()
	r := l.room(ctx, e.RoomID)
	view := viewAll
	isOpen := open != nil && open.room.ID == e.RoomID
	if isOpen {
		view = viewOne
	}
	if !l.out.json {
		if isHandled := l.followStream(ctx, &e, r, view); isHandled {
			return
		}
	}

	out := l.out
	out.avoidsCalls = l.isCrowded(ctx, r)
	object := map[string]any{"event": e.Kind.String(), "cursor": e.Cursor, "time": e.Time}
	switch notice := l.describeOwnRestriction(e, r); {
	case notice != "" && !l.out.json:
		l.out.print(nil, "* %s", notice)
	case e.Kind == client.MessageSent:
		isShown := isOpen && e.Message.Seq <= open.shown
		isQuiet := !isOpen && l.isQuiet(ctx, e, r)
		if l.isInteractive && (isShown || isQuiet) {
			return
		}

		if m := &e.Message; m.ReplyTo > 0 && m.Quoted == nil && !out.avoidsCalls {
			if quoted, err := l.client.Messages(ctx, e.RoomID, m.ReplyTo); err == nil && len(quoted) > 0 {
				m.Quoted = &quoted[0]
			}
		}
		l.out.printMessage(e.Message, r, l.user, view, object)

		if isOpen && e.User != l.user {
			l.prompt.hideTyping(l.out.userName(e.User))
			l.markRead(ctx, r, e.Message.Seq)
		}
	case isInvitation && !l.out.json:
		l.out.printInvitation(r)
	case l.out.json:
		maps.Copy(object, changeObject(e, r))
		l.out.print(object, "")
	case isOpen || !l.isInteractive:
		if text := out.describeChange(e, r, view); text != "" {
			l.out.print(nil, "* %s", text)
		}
	}

	l.updateRoom(e, r)
	hasLeft := e.Kind == client.MemberChanged && e.User == l.user && e.Member.Role < client.RoleInvited
	if isOpen && hasLeft {
		l.open.CompareAndSwap(open, nil)
	}
	if open != nil && (hasLeft || e.Kind == client.RoomChanged) {
		l.prompt.setUser(l.out.userName(l.user), l.openPlace(ctx, l.out))
	}
}

// updateRoom applies an event to the cached copy of a public or private room.
// The number of members is an estimate, because a change of a role can look like
// an arrival or a departure.
func (l *listener) updateRoom(e client.Event, r client.Room) {
	switch {
	case r.Kind != client.PublicRoom && r.Kind != client.PrivateRoom:
		return
	case e.Kind == client.RoomChanged:
		e.Room.Notifications = r.Notifications
		e.Room.OtherMembers = r.OtherMembers
		r = e.Room
	case e.Kind != client.MemberChanged, e.User == l.user:
		return
	case e.Member.Role == client.RoleMember:
		r.Members++
	case e.Member.Role < client.RoleInvited && r.Members > 0:
		r.Members--
	}
	l.rooms.Store(e.RoomID, r)
}

// isQuiet reports whether the user wants no notification of a new message.
func (l *listener) isQuiet(ctx context.Context, e client.Event, r client.Room) bool {
	if e.User == l.user || !notifies(r.Notifications, e.Message, l.user) {
		return true
	}
	isThread := r.ParentID != ""
	return isThread && l.room(ctx, r.ParentID).Notifications.Muted()
}

// changeObject returns the JSON fields for any event except a new message.
func changeObject(e client.Event, r client.Room) map[string]any {
	switch e.Kind {
	case client.MessageChanged:
		o := messageObject(e.Message, r)
		if e.Reactions.User != "" {
			o["reacted"] = map[string]any{"user": e.Reactions.User, "keys": e.Reactions.Keys}
		}
		return o
	case client.MessageAppended:
		a := e.Appended
		return map[string]any{
			"id":           messageID(e.RoomID, a.Seq),
			"conversation": placeName(r),
			"offset":       a.Offset,
			"text":         a.Text,
		}
	case client.MemberChanged:
		return map[string]any{"conversation": placeName(r), "user": e.User, "role": e.Member.Role.String()}
	case client.RoomChanged:
		return map[string]any{"conversation": placeName(e.Room), "topic": e.Room.Topic}
	case client.SettingsChanged:
		return settingsObject(r)
	case client.AccountChanged:
		o := profileObject(e.Account)
		o["restriction"] = restrictionObject(e.Account.Restriction)
		return o
	case client.RestrictionChanged:
		return map[string]any{"conversation": placeName(r), "restriction": restrictionObject(e.Room.Restriction)}
	case client.ArchiveChanged:
		return map[string]any{"conversation": placeName(r), "archived": e.Room.Archived}
	case client.BlocksChanged, client.SavedChanged:
		return nil
	default:
		return map[string]any{"conversation": placeName(r), "numbers": e.Seqs}
	}
}

// maxMembersWithEvents is the number of members above which RoomChanged stands
// for the changes of other members.
const maxMembersWithEvents = 1000

// describeChange returns a sentence about any event except a new message. The
// sentence is empty for events that are not worth a line, such as those that
// only synchronize the sessions of this user.
func (p printer) describeChange(e client.Event, r client.Room, v view) string {
	m := e.Message
	id := p.messageID(v, e.Message, r)
	isLarge := max(e.Room.Members, r.Members) > maxMembersWithEvents

	switch {
	case e.Kind == client.MemberChanged && r.Kind == client.DirectRoom:
		return ""
	case e.Kind == client.MemberChanged:
		return cmp.Or(p.userName(e.User), "somebody") + " " + describeRole(e.Member.Role, p.placeName(r))
	case e.Kind == client.RoomChanged && e.Room.Topic != r.Topic:
		return "the topic of " + p.placeName(e.Room) + " is now: " + e.Room.Topic
	case e.Kind == client.RoomChanged && e.Room.FirstSeq != r.FirstSeq:
		return "old messages of " + p.placeName(r) + " have expired"
	case e.Kind == client.RoomChanged && e.Imported:
		return "old messages were imported into " + p.placeName(r)
	case e.Kind == client.RoomChanged && isLarge && e.Room.Name == r.Name && e.Room.Rules == r.Rules:
		return p.placeName(r) + " has " + plural(e.Room.Members, "member")
	case e.Kind == client.RoomChanged:
		return "the name or the rules of " + p.placeName(e.Room) + " have changed"
	case e.Kind != client.MessageChanged:
		return ""
	case m.ThreadReplyTime.Equal(e.Time):
		return "the thread of " + id + " has " + plural(m.ThreadReplies, "message")
	case !m.DeleteTime.IsZero():
		return id + " was deleted"
	case e.Reactions.User != "":
		keys := cmp.Or(strings.Join(e.Reactions.Keys, " "), "nothing any more")
		return p.userName(e.Reactions.User) + " reacted to " + id + ": " + keys
	case m.UpdateTime.Equal(e.Time):
		return p.senderName(m) + " edited " + id + ": " + m.Text
	case m.PinTime.Equal(e.Time):
		return id + " was pinned: " + m.Text
	default:
		return id + " has changed: " + m.Text + p.messageEnd(m, id)
	}
}
