package cli

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"example.com/chat/rpc/client"
)

// roomMark precedes the names of rooms, to distinguish them from users.
const roomMark = "#"

var (
	// idPattern matches r7, #r7 and #Ada@r7, and their threads, such as r7:5.
	// Its groups are the label, the ID, and the number of a message.
	idPattern = regexp.MustCompile(`^#?(?:(.*)@)?(r[1-9]\d*)(:[1-9]\d*)*$`)
	// threadPattern matches the ID of a message, which also names its thread.
	threadPattern = regexp.MustCompile(`^(.+):([1-9]\d{0,18})$`)
)

// placeName returns the name of a conversation for JSON. It contains the keys
// and the user IDs of the application, and no display names.
func placeName(r client.Room) string {
	switch r.Kind {
	case client.Thread:
		return r.Name // see nameThread
	case client.DirectRoom:
		return escapeName("", r.Peer, r) // Peer is empty if the account was deleted
	default:
		return escapeName(roomMark, r.Name, r)
	}
}

// roomField returns the field "room" for JSON, which has no roomMark.
func roomField(r client.Room) string {
	return strings.TrimPrefix(escapeName(roomMark, r.Name, r), roomMark)
}

// placeName returns the name of a conversation in the output. Text shows
// display names in place of the keys and the user IDs of the application.
func (p printer) placeName(r client.Room) string {
	if r.Key != "" && !p.json {
		label := r.DisplayName
		for _, member := range r.OtherMembers {
			if r.DisplayName == "" {
				label += " " + p.userName(member)
			}
		}
		p.names.add(labelRoom(label, r)) // for Tab, because a printed object has only the key
		return labelRoom(label, r)
	}

	switch name := p.userName(r.Peer); {
	case name == r.Peer, name == unnamedUser, toWord(name) == "": // no display name
		return placeName(r)
	case p.directory.profile(toWord(name)).Name != "":
		return labelRoom(name, r) // the display name is the ID of an account
	default:
		return escapeName("", toWord(name), r)
	}
}

// escapeName returns a name with its mark. If a command would take that for an
// ID, a flag, a room or several words, the name becomes the label of the true
// ID, as in #r7@r9.
func escapeName(mark, name string, r client.Room) string {
	if name == "" || idPattern.MatchString(name) || strings.HasPrefix(mark+name, "-") || toWord(name) != name {
		return labelRoom(name, r)
	}
	return mark + name
}

// labelRoom returns a name such as #Ada_Byron@r7, or #r7 without a label.
func labelRoom(label string, r client.Room) string {
	if word := toWord(label); word != "" {
		return roomMark + word + "@" + r.ID
	}
	return roomMark + r.ID
}

// toWord turns a text into one argument of a command, as the terminal shows it.
func toWord(text string) string {
	return strings.TrimLeft(strings.Join(strings.Fields(sanitize(text)), "_"), roomMark)
}

// findConversation returns the conversation of this user that a name means:
//
//	#staff, staff     a room, by its name or its key
//	bob               the direct room with a user
//	#staff:5          the thread of a message
//	r7, #r7, #Ada@r7  any conversation, by its ID
//
// Other users choose most names, and can make them collide. So what looks like
// an ID is an ID, and any other name must fit exactly one conversation, archived
// or not. others are rooms with this name that the user has not joined.
func (s *session) findConversation(ctx context.Context, name string, others ...client.Room) (client.Room, error) {
	return s.newFinder().findConversation(ctx, name, others...)
}

// finder resolves the names in one command, and reads the rooms of the user only
// once for all of them. The next command needs a new finder, because others can
// rename a room at any time.
type finder struct {
	*session
	rooms    []client.Room
	hasRooms bool
	hasPeers bool // the directory has read the peers of rooms again
}

func (s *session) newFinder() *finder { return &finder{session: s} }

// findConversation is [session.findConversation].
func (f *finder) findConversation(ctx context.Context, name string, others ...client.Room) (client.Room, error) {
	matches, err := f.listMatches(ctx, name)
	matches = append(matches, others...)

	switch {
	case err != nil:
		return client.Room{}, err
	case len(matches) == 1:
		return matches[0], nil
	case len(matches) > 1:
		return client.Room{}, usagef("%s is ambiguous; use %s", name, f.out.describeMatches(matches))
	case !strings.HasPrefix(name, roomMark):
		return client.Room{}, client.ErrNoSuchRoom
	case threadPattern.MatchString(name):
		return client.Room{}, usagef("you have no room or thread %s; /thread %[1]s TEXT starts a thread", name)
	default:
		return client.Room{}, client.ErrNotMember
	}
}

// listMatches returns all conversations of this user that a name fits.
func (f *finder) listMatches(ctx context.Context, name string) (matches []client.Room, err error) {
	if id := idPattern.FindStringSubmatch(name); id == nil {
		matches, err = f.listRoomsNamed(ctx, name)
	} else if id[3] == "" {
		r, err := f.client.Room(ctx, id[2])
		return []client.Room{f.nameThread(ctx, r)}, err
	}

	root := threadPattern.FindStringSubmatch(name)
	if err != nil || root == nil {
		return matches, err
	}
	seq, _ := strconv.ParseUint(root[2], 10, 64) // any 19 digits fit
	parents, err := f.listMatches(ctx, root[1])
	for _, parent := range parents {
		if parent.Kind == client.Thread || parent.Role <= client.RoleInvited {
			continue
		}
		if thread, err := f.findThread(ctx, parent.ID, seq); err != nil {
			return nil, err
		} else if thread.ID != "" {
			matches = append(matches, thread)
		}
	}
	return matches, err
}

// listRoomsNamed examines all rooms, because the last one can make a name
// ambiguous.
func (f *finder) listRoomsNamed(ctx context.Context, name string) (matches []client.Room, err error) {
	if !f.hasRooms {
		if f.rooms, err = f.collectRooms(ctx, f.client.Rooms(ctx), f.client.ArchivedRooms(ctx)); err != nil {
			return nil, err
		}
		f.hasRooms = true
	}

	if !strings.HasPrefix(name, roomMark) && f.out.directory != nil {
		if err := f.reloadUsers(name); err != nil {
			return nil, err
		}
	}

	for _, r := range f.rooms {
		if f.out.isNamed(r, name) {
			matches = append(matches, r)
		}
	}
	return matches, nil
}

// reloadUsers reads the display names of a user and of all peers, because a
// cached name may belong to another user by now.
func (f *finder) reloadUsers(user string) error {
	users := []string{user}
	if !f.hasPeers {
		for _, r := range f.rooms {
			users = append(users, r.Peer)
		}
	}

	err := f.out.directory.load(users...)
	f.hasPeers = err == nil
	return err
}

// isNamed reports whether a name fits a room. Case counts only in the keys and
// the user IDs of the application.
func (p printer) isNamed(r client.Room, name string) bool {
	bare, isRoom := strings.CutPrefix(name, roomMark)
	switch {
	case r.Key != "":
		return r.Key == bare
	case r.Kind != client.DirectRoom:
		return client.SameName(r.Name, bare)
	case isRoom || r.Peer == "":
		return false
	case p.directory == nil:
		return client.SameName(r.Peer, name)
	default:
		return r.Peer == name || (toWord(p.directory.known(r.Peer).DisplayName) == name && p.directory.profile(name).Name == "")
	}
}

// describeMatches says which conversation has which ID.
func (p printer) describeMatches(matches []client.Room) string {
	var texts []string
	for _, r := range matches {
		text := roomMark + r.ID + " for the "
		switch {
		case r.Kind == client.Thread:
			text += "thread"
		case r.Kind == client.DirectRoom:
			text += "direct room with " + p.userNameWithID(r.Peer)
		case r.Role == client.RoleInvited:
			text += "invitation from " + cmp.Or(p.userName(r.Inviter), "somebody")
		case r.Role < client.RoleInvited:
			text = labelRoom(r.Name, r) + " for the public room"
		default:
			text += fmt.Sprintf("room (%s, created %s, your role: %s)", describeSize(r), formatTime(r.CreateTime), r.Role)
		}
		if r.Archived {
			text += " in your archive"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", or ")
}
