package cli

import "context"

func archiveRoom(ctx context.Context, s *session, in arguments) error {
	r, err := s.findConversation(ctx, in.args[0])
	if err != nil {
		return err
	}
	if r.ParentID != "" {
		return usagef("%s is a thread; /notify none %s ends its events", s.out.placeName(r), s.out.placeName(r))
	}

	change := s.client.Archive
	result := "%s is archived until its next message"
	if in.flag {
		change = s.client.Unarchive
		result = "%s is active"
	}
	if err := change(ctx, r.ID); err != nil {
		return err
	}

	s.out.print(map[string]any{"conversation": placeName(r), "id": r.ID, "archived": !in.flag}, result, s.out.placeName(r))
	return nil
}

func listArchived(ctx context.Context, s *session, _ arguments) error {
	rooms, err := s.collectRooms(ctx, s.client.ArchivedRooms(ctx))
	if err != nil {
		return err
	}

	for _, r := range rooms {
		s.out.print(map[string]any{"conversation": placeName(r), "id": r.ID, "unread": r.Unread},
			"%-12s ID %s", s.out.placeName(r), r.ID)
	}
	if len(rooms) == 0 {
		s.out.hint("no archived conversations")
	}
	return nil
}
