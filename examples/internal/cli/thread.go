package cli

import (
	"context"
	"iter"

	"example.com/chat/rpc/client"
)

// nameThread gives a thread the ID of its root message as its name, such as
// #lobby:5. It does not change other rooms.
func (s *session) nameThread(ctx context.Context, r client.Room) client.Room {
	if r.Kind == client.Thread {
		r.Name = messageID(s.out.placeName(s.room(ctx, r.ParentID)), r.RootSeq)
	}
	return r
}

// findThread returns the thread of a message, or the zero Room.
func (s *session) findThread(ctx context.Context, room string, seq uint64) (client.Room, error) {
	// The root message may be hidden or expired, so the search uses the list of
	// threads and not the message.
	for thread, err := range s.client.Threads(ctx, room) {
		if err != nil || thread.RootSeq == seq {
			return s.nameThread(ctx, thread), err
		}
	}
	return client.Room{}, nil
}

// conversations returns the active rooms of this user and the followed threads.
func (s *session) conversations(ctx context.Context) ([]client.Room, error) {
	return s.collectRooms(ctx, s.client.Rooms(ctx), s.client.FollowedThreads(ctx))
}

// collectRooms returns the rooms of several lists.
func (s *session) collectRooms(ctx context.Context, lists ...iter.Seq2[client.Room, error]) (rooms []client.Room, _ error) {
	for _, list := range lists {
		for r, err := range list {
			if err != nil {
				return nil, err
			}
			rooms = append(rooms, s.nameThread(ctx, r))
		}
	}
	return rooms, nil
}

// openThread opens the thread of a message, or sends a text to it.
func openThread(ctx context.Context, s *session, in arguments) error {
	room, seq, err := s.findMessage(ctx, in.args[0])
	if err != nil {
		return err
	}

	if text := in.arg(1); text != "" {
		parent := s.room(ctx, room)
		if parent.Kind == client.Thread {
			return usagef("a thread cannot contain threads; /reply ID TEXT quotes a message")
		}
		return s.send(ctx, client.ToThread(room, seq), messageID(s.out.placeName(parent), seq), client.Draft{Text: text})
	}

	thread, err := s.findThread(ctx, room, seq)
	if err == nil && thread.ID == "" {
		return usagef("%s has no thread; /thread %[1]s TEXT starts one", in.args[0])
	}
	if err == nil && s.interactive && thread.Notifications.Level == client.NotifyNone {
		err = s.client.Follow(ctx, thread.ID) // only followers receive new messages
	}
	if err != nil {
		return err
	}
	return s.openConversation(ctx, thread)
}

// listThreads lists the threads of a conversation or, without an argument, the
// threads that the user follows.
func listThreads(ctx context.Context, s *session, in arguments) error {
	threads := s.client.FollowedThreads(ctx)
	if len(in.args) > 0 {
		r, err := s.findConversation(ctx, in.args[0])
		if err != nil {
			return err
		}
		threads = s.client.Threads(ctx, r.ID)
	}

	rooms, err := s.collectRooms(ctx, threads)
	if err != nil {
		return err
	}

	for _, r := range rooms {
		last := ""
		if m := r.LastMessage; m != nil {
			last = s.out.senderName(*m) + ": " + shorten(s.out.messageText(*m), 40)
		}
		s.out.print(map[string]any{"conversation": r.Name, "id": r.ID, "unread": r.Unread},
			"%-12s %s unread  %s", r.Name, formatUnread(r.Unread), last)
	}

	if len(rooms) == 0 {
		s.out.hint("no threads; /thread ID TEXT starts one")
	}
	return nil
}
