package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

const (
	// directoryTime is how long display names are kept. No event reports that
	// another user has a new one.
	directoryTime = 5 * time.Minute
	// maxAccountsPerCall is the limit of [client.Client.Accounts].
	maxAccountsPerCall = 100
	// unnamedUser stands for a user without a display name.
	unnamedUser = "(unnamed user)"
)

// directory finds the display names of users whose names are IDs of the
// application. It is safe for concurrent use.
type directory struct {
	read func(ids []string) ([]client.Account, error)

	mu      sync.Mutex        // guards the fields below
	names   map[string]string // by ID
	expires time.Time
}

// newDirectory returns a directory that makes calls until ctx ends.
func newDirectory(ctx context.Context, c *client.Client) *directory {
	return &directory{read: func(ids []string) ([]client.Account, error) {
		ctx, cancel := context.WithTimeout(ctx, responseTimeout)
		defer cancel()
		return c.Accounts(ctx, ids...)
	}}
}

// displayName returns "" if a user has none, or if it cannot be read.
func (d *directory) displayName(id string) string {
	d.load(id)
	return d.knownName(id)
}

// knownName is displayName without a call.
func (d *directory) knownName(id string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.names[id]
}

// remember keeps the display name that has come with a message.
func (d *directory) remember(p client.Profile) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expireLocked()
	d.names[p.Name] = p.DisplayName
}

func (d *directory) expireLocked() {
	if time.Now().After(d.expires) {
		d.names = map[string]string{}
		d.expires = time.Now().Add(directoryTime)
	}
}

// load reads the display names that the directory lacks.
func (d *directory) load(ids ...string) {
	d.mu.Lock()
	d.expireLocked()
	missing := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		_, ok := d.names[id]
		return ok || id == ""
	})
	d.mu.Unlock()

	for chunk := range slices.Chunk(missing, maxAccountsPerCall) {
		accounts, err := d.read(chunk)
		if err != nil {
			return // a text without the name is still useful
		}

		d.mu.Lock()
		for _, id := range chunk {
			d.names[id] = ""
		}
		for _, a := range accounts {
			d.names[a.Name] = a.DisplayName
		}
		d.mu.Unlock()
	}
}

// userName returns the name under which a user is shown. Scripts need IDs, so
// JSON keeps them.
func (p printer) userName(name string) string {
	if p.directory == nil || p.json || name == "" {
		return name
	}
	if p.avoidsCalls {
		return cmp.Or(p.directory.knownName(name), "somebody")
	}
	return cmp.Or(p.directory.displayName(name), unnamedUser)
}

// userNameWithID is userName for the lists from which the user takes the
// argument of a command such as ban.
func (p printer) userNameWithID(name string) string {
	if shown := p.userName(name); shown != name {
		return shown + " <" + name + ">"
	}
	return name
}

// placeName is like the function placeName, but shows display names in place of
// the IDs and keys of the application, unless the output is JSON. From then on,
// Tab completes the name of a room with a key.
func (p printer) placeName(r client.Room) string {
	switch {
	case p.json:
		return placeName(r)
	case r.Key != "":
		name := p.directory.keyedRoomName(r)
		p.names.add(name) // a printed object has only the key
		return name
	case r.Peer != "" && p.directory != nil:
		return p.directory.placeName(r)
	}
	return placeName(r)
}

// keyedRoomName returns one word for a room with a key, such as #Ada_Byron@r7:
// its display name or else its other members, and its ID. d may be nil.
//
// Users choose display names, and many rooms share them. So the name is only a
// label, and commands find the room by the ID; see cutLabel.
func (d *directory) keyedRoomName(r client.Room) string {
	label := toWord(r.DisplayName)
	if label == "" {
		label = toWord(strings.Join(d.displayNames(r.OtherMembers), " "))
	}
	if label == "" {
		return roomMark + r.ID
	}
	return labelRoom(label, r)
}

// displayNames is displayName for several users. A nil directory returns ids.
func (d *directory) displayNames(ids []string) (names []string) {
	if d == nil {
		return ids
	}
	d.load(ids...)
	for _, id := range ids {
		names = append(names, d.knownName(id))
	}
	return names
}

// placeName returns the display name of the peer in a direct room as one word,
// so that commands accept it.
func (d *directory) placeName(r client.Room) string {
	if word := toWord(d.displayName(r.Peer)); word != "" {
		return escapeName(word, r)
	}
	return placeName(r)
}

// toWord turns a display name into one argument of a command.
func toWord(displayName string) string {
	return strings.TrimLeft(strings.Join(strings.Fields(displayName), "_"), roomMark)
}

// findUser returns the name of the account that a command means. The user may
// have typed the name of a direct room, which a display name is part of.
func (s *session) findUser(ctx context.Context, name string) (string, error) {
	if s.out.directory == nil {
		return name, nil
	}
	// Nobody must receive the messages for an ID by using it as a display name.
	if accounts, err := s.client.Accounts(ctx, name); err != nil || len(accounts) > 0 {
		return name, err
	}
	r, err := s.findInList(s.listCandidates(ctx, name), name)
	return cmp.Or(r.Peer, name), err
}
