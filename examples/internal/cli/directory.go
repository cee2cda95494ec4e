package cli

import (
	"cmp"
	"context"
	"slices"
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

	mu       sync.Mutex                // guards the fields below
	profiles map[string]client.Profile // by ID
	expires  time.Time
}

// newDirectory returns a directory that makes calls until ctx ends.
func newDirectory(ctx context.Context, c *client.Client) *directory {
	return &directory{read: func(ids []string) ([]client.Account, error) {
		ctx, cancel := context.WithTimeout(ctx, responseTimeout)
		defer cancel()
		return c.Accounts(ctx, ids...)
	}}
}

// profile returns the zero Profile if there is no such user, or if the profile
// cannot be read.
func (d *directory) profile(id string) client.Profile {
	d.mu.Lock()
	d.expireLocked()
	_, isCached := d.profiles[id]
	d.mu.Unlock()

	if !isCached {
		_ = d.load(id) // a text without the name is still useful
	}
	return d.known(id)
}

// known is profile without a call.
func (d *directory) known(id string) client.Profile {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.profiles[id]
}

// remember keeps the display name that has come with a message.
func (d *directory) remember(p client.Profile) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expireLocked()
	d.profiles[p.Name] = p
}

func (d *directory) expireLocked() {
	if time.Now().After(d.expires) {
		d.profiles = map[string]client.Profile{}
		d.expires = time.Now().Add(directoryTime)
	}
}

// load reads display names, also those that the directory has already.
func (d *directory) load(ids ...string) error {
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == "" })
	for chunk := range slices.Chunk(ids, maxAccountsPerCall) {
		accounts, err := d.read(chunk)
		if err != nil {
			return err
		}

		d.mu.Lock()
		d.expireLocked()
		for _, id := range chunk {
			d.profiles[id] = client.Profile{}
		}
		for _, a := range accounts {
			d.profiles[a.Name] = client.Profile{Name: a.Name, DisplayName: a.DisplayName}
		}
		d.mu.Unlock()
	}
	return nil
}

// userName returns the name under which a user is shown. Scripts need IDs, so
// JSON keeps them.
func (p printer) userName(name string) string {
	if p.directory == nil || p.json || name == "" {
		return name
	}
	if p.avoidsCalls {
		return cmp.Or(p.directory.known(name).DisplayName, "somebody")
	}
	return cmp.Or(p.directory.profile(name).DisplayName, unnamedUser)
}

// userNameWithID is userName for the lists from which the user takes the
// argument of a command such as ban.
func (p printer) userNameWithID(name string) string {
	if shown := p.userName(name); shown != name {
		return shown + " <" + name + ">"
	}
	return name
}
