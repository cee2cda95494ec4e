package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"example.com/chat/rpc/client"
)

// conversation is an open conversation: each line that the user types is a
// message to it.
type conversation struct {
	room client.Room
	// the number of the last message that was shown when the conversation was
	// opened
	shown      uint64
	typingTime time.Time // when sendTyping has last sent a signal
}

// openName returns the ID of the open conversation, or "".
func (s *session) openName() string {
	if open := s.open.Load(); open != nil {
		return open.room.ID
	}
	return ""
}

func openDirect(ctx context.Context, s *session, in arguments) error {
	if strings.HasPrefix(in.args[0], roomMark) {
		return joinRoom(ctx, s, in)
	}
	r, err := s.client.OpenDirect(ctx, in.args[0])
	if err != nil {
		return err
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
	s.open.Store(&conversation{room: r, shown: last})
	s.out.names.add(placeName(r))
	s.out.hint("each line is sent to %s; /leave goes back", placeName(r))
	return nil
}

// startListening starts a goroutine that prints new messages and other events.
func (s *session) startListening(ctx context.Context) error {
	sub, err := s.client.Subscribe(ctx, client.SubscribeOptions{OnLive: s.reportConnection, RoomSignals: true})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx)) // continue after the command
	s.cancelListening = func() {
		stop()
		_ = sub.Close()
	}
	l := &listener{session: s, out: s.events, user: s.user, isInteractive: true}
	s.listener.Go(func() {
		for e, err := range sub.All(ctx) {
			if errors.Is(err, client.ErrClosed) {
				return
			}
			if err != nil {
				s.prompt.setReconnecting(false) // the subscription has ended
				l.out.printError(err)
				return
			}
			l.show(ctx, e)
		}
	})
	return nil
}

// reportConnection reports that the subscription is live again, or that it is
// interrupted.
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
	defer func() { _ = sub.Close() }() // never fails
	s.out.print(map[string]any{"event": "listening"}, "listening; Ctrl-C ends")
	l := &listener{session: s, out: s.out, user: s.user}
	for e, err := range sub.All(ctx) {
		if err != nil {
			return err
		}
		l.show(ctx, e)
	}
	return context.Cause(ctx)
}

// listener prints events.
type listener struct {
	*session
	out           printer
	user          string // the user of this program
	isInteractive bool   // omit what the user does, and changes outside of the open conversation
}

// show prints an event. Messages in the open conversation count as read.
func (l *listener) show(ctx context.Context, e client.Event) {
	if e.Kind.IsSignal() {
		if e.Signal.Name == client.Typing && e.RoomID == l.openName() {
			l.prompt.showTyping(e.User)
		}
		return
	}
	if e.Kind == client.MemberChanged && e.User == l.user && e.Member.Role == client.RoleInvited || e.Kind == client.SettingsChanged {
		l.rooms.Delete(e.RoomID) // to read the inviter or the settings
	}
	open, r, view := l.open.Load(), l.room(ctx, e.RoomID), viewAll
	isOpen := open != nil && open.room.ID == e.RoomID
	if isOpen {
		view = viewOne
	}
	object := map[string]any{"event": e.Kind.String(), "cursor": e.Cursor, "time": e.Time}
	switch {
	case e.Kind == client.MessageSent:
		if l.isInteractive && (isOpen && e.Message.Seq <= open.shown || !isOpen && (e.User == l.user || !notifies(r.Notifications, e.Message, l.user))) {
			return
		}
		if m := &e.Message; m.ReplyTo > 0 {
			if quoted, err := l.client.Messages(ctx, e.RoomID, m.ReplyTo); err == nil && len(quoted) > 0 {
				m.Quoted = &quoted[0]
			}
		}
		l.out.printMessage(e.Message, r, l.user, view, object)
		if isOpen && e.User != l.user {
			l.prompt.hideTyping(e.User)
			ctx, cancel := context.WithTimeout(ctx, answerTimeout)
			defer cancel()
			_ = l.client.MarkRead(ctx, r.ID, e.Message.Seq) // the next message marks this one, too
		}
	case e.Kind == client.MemberChanged && e.User == l.user && e.Member.Role == client.RoleInvited && !l.out.json:
		l.out.printInvitation(r)
	case l.out.json:
		maps.Copy(object, changeObject(e, r))
		l.out.print(object, "")
	case isOpen || !l.isInteractive:
		if text := describeChange(e, r, view); text != "" {
			l.out.print(nil, "* %s", text)
		}
	}
	if e.Kind == client.RoomChanged && (r.Kind == client.PublicRoom || r.Kind == client.PrivateRoom) {
		e.Room.Notifications = r.Notifications
		l.rooms.Store(e.RoomID, e.Room)
	}
	if isOpen && e.Kind == client.MemberChanged && e.User == l.user && e.Member.Role < client.RoleInvited {
		l.open.CompareAndSwap(open, nil)
		l.prompt.setUser(l.user, "")
	}
}

// changeObject returns the fields of an event for JSON, except for a new
// message.
func changeObject(e client.Event, r client.Room) map[string]any {
	switch e.Kind {
	case client.MessageChanged:
		o := messageObject(e.Message, r)
		if e.Reactions.User != "" {
			o["reacted"] = map[string]any{"user": e.Reactions.User, "keys": e.Reactions.Keys}
		}
		return o
	case client.MemberChanged:
		return map[string]any{"conversation": placeName(r), "user": e.User, "role": e.Member.Role.String()}
	case client.RoomChanged:
		return map[string]any{"conversation": placeName(e.Room), "topic": e.Room.Topic}
	case client.SettingsChanged:
		return settingsObject(r)
	case client.AccountChanged:
		return profileObject(e.Account)
	case client.BlocksChanged:
		return nil
	default:
		return map[string]any{"conversation": placeName(r), "numbers": e.Seqs}
	}
}

// describeChange returns a sentence about an event, except for a new message.
// It is empty if the event concerns only the devices of this user.
func describeChange(e client.Event, r client.Room, v view) string {
	m, id := e.Message, v.messageID(e.Message, r)
	switch {
	case e.Kind == client.MemberChanged && r.Kind == client.DirectRoom:
		return ""
	case e.Kind == client.MemberChanged:
		return cmp.Or(e.User, "somebody") + " " + describeRole(e.Member.Role, placeName(r))
	case e.Kind == client.RoomChanged && e.Room.Topic != r.Topic:
		return "the topic of " + placeName(e.Room) + " is now: " + e.Room.Topic
	case e.Kind == client.RoomChanged && e.Room.FirstSeq != r.FirstSeq:
		return "old messages of " + placeName(r) + " have expired"
	case e.Kind == client.RoomChanged:
		return "the name or the rules of " + placeName(e.Room) + " have changed"
	case e.Kind != client.MessageChanged:
		return ""
	case m.ThreadReplyTime.Equal(e.Time):
		return "the thread of " + id + " has " + plural(m.ThreadReplies, "message")
	case !m.DeleteTime.IsZero():
		return id + " was deleted"
	case e.Reactions.User != "":
		return e.Reactions.User + " reacted to " + id + ": " + cmp.Or(strings.Join(e.Reactions.Keys, " "), "nothing any more")
	case m.UpdateTime.Equal(e.Time):
		return m.Sender + " edited " + id + ": " + m.Text
	case m.PinTime.Equal(e.Time):
		return id + " was pinned: " + m.Text
	default:
		return id + " has changed: " + m.Text
	}
}
