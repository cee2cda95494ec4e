package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/chat/rpc/client"
)

func sendMessage(ctx context.Context, s *session, in arguments) error {
	to, _, err := s.findTarget(ctx, in.args[0])
	if err != nil {
		return err
	}
	if in.args[1] != "-" || s.readLine == nil {
		return s.send(ctx, to, in.args[0], client.Draft{Text: in.args[1]})
	}

	for {
		text, err := callWithContext(ctx, s.readLine)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && strings.TrimSpace(text) != "" {
			err = s.send(ctx, to, in.args[0], client.Draft{Text: text})
		}
		if err != nil {
			return err
		}
	}
}

// findTarget is findConversation for a new message. There, a room needs its
// roomMark, and a user needs no direct room yet: roomID may be empty.
func (s *session) findTarget(ctx context.Context, name string) (to client.Target, roomID string, err error) {
	isRoom := strings.HasPrefix(name, roomMark)
	isID := idPattern.MatchString(name)
	if isID && !isRoom {
		// The name may be copied from the sender of a message.
		if accounts, _ := s.client.Accounts(ctx, name); len(accounts) > 0 {
			return to, "", usagef("%s is an ID and also a user; use #%[1]s for the ID, or /query %[1]s for the user", name)
		}
	}

	mayBeUser := !isRoom && !isID
	isPlain := mayBeUser && !threadPattern.MatchString(name)
	if isPlain && (s.out.directory == nil || s.out.directory.profile(name).Name != "") {
		return client.ToUser(name), "", nil
	}

	r, err := s.findConversation(ctx, name)
	if mayBeUser && (errors.Is(err, client.ErrNoSuchRoom) || r.Kind == client.PublicRoom || r.Kind == client.PrivateRoom) {
		return client.ToUser(name), "", nil
	}
	return client.ToRoom(r.ID), r.ID, err
}

// send sends a message and confirms it. name is the name of the conversation in
// this confirmation.
func (s *session) send(ctx context.Context, to client.Target, name string, d client.Draft) error {
	if s.interactive {
		out := s.out
		slow := time.AfterFunc(responseTimeout, func() { out.hint("the message is not confirmed yet; Ctrl-C gives up") })
		defer slow.Stop()
	}

	var err error
	d.Mentions, d.MentionsEveryone, err = s.client.LookUpMentions(ctx, to, d.Text)
	if err != nil {
		return err
	}

	r, err := s.client.Send(ctx, to, d)
	if err != nil {
		return err
	}
	s.confirm(r.RoomID, map[string]any{"sent": messageID(r.RoomID, r.Seq), "time": r.Time},
		"sent %s", messageID(name, r.Seq))
	return nil
}

// messageID returns the ID of a message. place is the ID or the name of its
// conversation.
func messageID(place string, seq uint64) string { return place + ":" + strconv.FormatUint(seq, 10) }

// findMessage returns the room and the number of the message with an ID such as
// bob:5. In the open conversation, the number alone is enough.
func (s *session) findMessage(ctx context.Context, id string) (roomID string, seq uint64, err error) {
	return s.newFinder().findMessage(ctx, id)
}

// findMessage is [session.findMessage].
func (f *finder) findMessage(ctx context.Context, id string) (roomID string, seq uint64, err error) {
	i := strings.LastIndexByte(id, ':')
	if seq, err = strconv.ParseUint(id[i+1:], 10, 64); err != nil || i == 0 || seq == 0 {
		return "", 0, usagef("%q is not the ID of a message; /messages shows IDs such as bob:5", id)
	}

	if isOnlyNumber := i < 0; isOnlyNumber {
		if open := f.open.Load(); open != nil {
			return open.room.ID, seq, nil
		}
		return "", 0, usagef("%q is only a number; open its conversation first, or write an ID such as bob:%d", id, seq)
	}

	r, err := f.findConversation(ctx, id[:i])
	return r.ID, seq, err
}

func editMessage(ctx context.Context, s *session, in arguments) error {
	return s.changeMessage(ctx, in, "edited", public, func(room string, seq uint64) error {
		old, err := s.client.Messages(ctx, room, seq)
		if err != nil {
			return err
		}
		if len(old) == 0 {
			return client.ErrNoSuchMessage
		}

		d := client.Draft{Text: in.args[1]}
		d.Mentions, d.MentionsEveryone, err = s.client.LookUpMentions(ctx, client.ToRoom(room), d.Text)
		if err != nil {
			return err
		}

		// Edit replaces the whole content, so the draft must repeat what stays.
		// The revision protects against a concurrent edit.
		d.Attachments = slices.DeleteFunc(old[0].Attachments, client.Attachment.IsLinkPreview)
		d.Data = old[0].Data
		d.Revision = &old[0].Revision
		_, err = s.client.Edit(ctx, room, seq, d)
		return err
	})
}

func reportMessage(ctx context.Context, s *session, in arguments) error {
	return s.changeMessage(ctx, in, "reported", private, func(room string, seq uint64) error {
		return s.client.Report(ctx, room, seq, in.args[1])
	})
}

func reactToMessage(ctx context.Context, s *session, in arguments) error {
	react := s.client.React
	if in.flag {
		react = s.client.RemoveReaction
	}
	return s.changeMessage(ctx, in, "reacted", public, func(room string, seq uint64) error {
		_, err := react(ctx, room, seq, in.args[1])
		return err
	})
}

func clearReaction(ctx context.Context, s *session, in arguments) error {
	return s.changeMessage(ctx, in, "cleared", public, func(room string, seq uint64) error {
		_, err := s.client.ClearReaction(ctx, room, seq, in.args[1])
		return err
	})
}

func pinMessage(ctx context.Context, s *session, in arguments) error {
	pin := s.client.Pin
	if in.flag {
		pin = s.client.Unpin
	}
	return s.changeMessage(ctx, in, "pinned", public, func(room string, seq uint64) error {
		return pin(ctx, room, seq)
	})
}

func saveMessage(ctx context.Context, s *session, in arguments) error {
	save := s.client.Save
	if in.flag {
		save = s.client.Unsave
	}
	return s.changeMessage(ctx, in, "saved", private, func(room string, seq uint64) error {
		return save(ctx, room, seq)
	})
}

// visibility says who sees a change of a message. The listener prints public
// changes in the open conversation, so the command does not confirm them there.
type visibility int

const (
	private visibility = iota
	public
)

// changeMessage calls change for the message that the first argument names. It
// then prints a confirmation with the word done, such as "pinned".
func (s *session) changeMessage(
	ctx context.Context, in arguments, done string, v visibility, change func(room string, seq uint64) error,
) error {
	room, seq, err := s.findMessage(ctx, in.args[0])
	if err == nil {
		err = change(room, seq)
	}
	if err != nil {
		return err
	}

	object := map[string]any{done: messageID(room, seq)}
	if in.flag {
		object["removed"] = true
		done = "no longer " + done
	}
	if v == private || s.openName() != room {
		s.out.print(object, "%s: %s", done, in.args[0])
	}
	return nil
}

func replyToMessage(ctx context.Context, s *session, in arguments) error {
	room, seq, err := s.findMessage(ctx, in.args[0])
	if err != nil {
		return err
	}
	d := client.Draft{Text: in.args[1], ReplyTo: seq}
	return s.send(ctx, client.ToRoom(room), s.out.placeName(s.room(ctx, room)), d)
}

func markRead(ctx context.Context, s *session, in arguments) error {
	return s.newFinder().forEachRoom(ctx, in.args, "read", func(ctx context.Context, room string, seqs ...uint64) error {
		return s.client.MarkRead(ctx, room, slices.Max(seqs))
	})
}

func hideMessages(ctx context.Context, s *session, in arguments) error {
	return s.newFinder().hide(ctx, in.args)
}

func (f *finder) hide(ctx context.Context, ids []string) error {
	return f.forEachRoom(ctx, ids, "hidden for you only", f.client.Hide)
}

// deleteMessages deletes the user's own messages for everybody. Received
// messages are only hidden, unless the line has the flag --everybody. Otherwise
// moderators who clean up their view would delete the messages of others.
func deleteMessages(ctx context.Context, s *session, in arguments) error {
	f := s.newFinder()
	var toDelete, toHide []string
	for _, id := range in.args {
		room, seq, err := f.findMessage(ctx, id)
		if err != nil {
			return err
		}
		switch found, err := s.client.Messages(ctx, room, seq); {
		case err != nil:
			return err
		case in.flag || (len(found) > 0 && found[0].Sender == s.user):
			toDelete = append(toDelete, id)
		default:
			toHide = append(toHide, id)
		}
	}

	if err := f.forEachRoom(ctx, toDelete, "deleted for everybody", s.client.Delete); err != nil {
		return err
	}
	return f.hide(ctx, toHide)
}

// forEachRoom groups the messages with the given IDs by room, and calls do once
// for each room. It resolves all IDs first, so that a wrong ID changes nothing.
// At the end it prints the text done, whose first word is also the key in JSON.
func (f *finder) forEachRoom(
	ctx context.Context, ids []string, done string, do func(context.Context, string, ...uint64) error,
) error {
	var rooms []string
	seqs := map[string][]uint64{}
	for _, id := range ids {
		room, seq, err := f.findMessage(ctx, id)
		if err != nil {
			return err
		}
		if seqs[room] == nil {
			rooms = append(rooms, room)
		}
		seqs[room] = append(seqs[room], seq)
	}

	for _, room := range rooms {
		if err := do(ctx, room, seqs[room]...); err != nil {
			return err
		}
	}

	if len(ids) > 0 {
		key, _ := cutWord(done)
		f.out.print(map[string]any{key: ids}, "%s: %s", done, strings.Join(ids, " "))
	}
	return nil
}

// showMessages shows one conversation, or the latest messages of all.
func showMessages(ctx context.Context, s *session, in arguments) error {
	name, number := in.arg(0), in.arg(1)
	if number == "" && parseNumber(name, new(int)) {
		name, number = "", name
	}
	count := 0
	if !parseNumber(number, &count) {
		return usagef("%q is not a number from 1 to 10000", number)
	}

	name = cmp.Or(name, s.openName())
	if name == "" {
		return s.showAll(ctx, client.Query{Limit: cmp.Or(count, defaultCount)})
	}

	r, err := s.findConversation(ctx, name)
	if err != nil {
		return err
	}
	_, err = s.showConversation(ctx, r, count)
	return err
}

// defaultCount is the number of messages that the client shows by default. If
// more messages are unread, it shows up to maxUnread.
const (
	defaultCount = 10
	maxUnread    = 100
)

// showConversation shows the latest count messages of one conversation, and
// marks them as read. If count is 0, it chooses a number that includes the
// unread messages. It returns the number of the last message.
func (s *session) showConversation(ctx context.Context, r client.Room, count int) (last uint64, err error) {
	if count == 0 {
		count = min(max(defaultCount, int(r.Unread)), maxUnread)
	}
	last, err = s.show(ctx, []client.Room{r}, client.Query{Limit: count}, viewOne)

	// The last messages may be missing because they are from blocked users.
	last = max(last, r.LastSeq)
	hasUnread := last > 0 && (last > r.ReadSeq || r.UnreadMentions > 0)
	if err == nil && hasUnread && !s.isStale {
		err = s.client.MarkRead(ctx, r.ID, last)
	}
	return last, err
}

// showAll shows the latest messages of all conversations.
func (s *session) showAll(ctx context.Context, q client.Query) error {
	rooms, err := s.conversations(ctx)
	if err != nil {
		return err
	}
	rooms = slices.DeleteFunc(rooms, func(r client.Room) bool { return r.Role == client.RoleInvited })
	_, err = s.show(ctx, rooms, q, viewAll)
	return err
}

// show prints the latest messages of some rooms in the order of their times,
// the oldest first. It returns the highest message number that it has read.
func (s *session) show(ctx context.Context, rooms []client.Room, q client.Query, v view) (last uint64, err error) {
	type line struct {
		client.Message
		room client.Room
	}
	var lines []line
	for _, r := range rooms {
		for m, err := range s.client.History(ctx, client.ToRoom(r.ID), q) {
			if err != nil {
				return 0, err
			}
			lines = append(lines, line{m, r})
			last = max(last, m.Seq)
		}
	}

	slices.SortFunc(lines, func(a, b line) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.RoomID, b.RoomID), cmp.Compare(a.Seq, b.Seq))
	})
	if q.Limit > 0 {
		lines = lines[max(0, len(lines)-q.Limit):]
	}

	for _, l := range lines {
		s.out.printMessage(l.Message, l.room, s.user, v, map[string]any{"unread": l.Seq > l.room.ReadSeq})
		for _, a := range l.Attachments {
			if q.Filter == client.MessagesWithFiles && !s.out.json {
				s.out.print(nil, "    %s", a.URI)
			}
		}
	}
	if len(lines) == 0 {
		s.out.hint("no messages")
	}
	return last, nil
}

func showMentions(ctx context.Context, s *session, in arguments) error {
	count := defaultCount
	if !parseNumber(in.arg(0), &count) {
		return usagef("%q is not a number from 1 to 10000", in.arg(0))
	}
	return s.showAll(ctx, client.Query{Filter: client.MessagesWithMention, Limit: count})
}

// filteredMessages returns a command that shows those messages of one
// conversation that pass a filter.
func filteredMessages(f client.Filter) func(context.Context, *session, arguments) error {
	return func(ctx context.Context, s *session, in arguments) error {
		r, err := s.findConversation(ctx, in.args[0])
		if err == nil {
			_, err = s.show(ctx, []client.Room{r}, client.Query{Filter: f}, viewOne)
		}
		return err
	}
}

func showSaved(ctx context.Context, s *session, _ arguments) error {
	shown := 0
	for m, err := range s.client.SavedMessages(ctx) {
		if err != nil {
			return err
		}
		s.out.printMessage(m, s.room(ctx, m.RoomID), s.user, viewAll, nil)
		shown++
	}
	if shown == 0 {
		s.out.hint("no saved messages; /save ID saves one")
	}
	return nil
}
