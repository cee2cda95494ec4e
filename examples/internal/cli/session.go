package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/client"
)

// session is the state of the client during one run of the program.
type session struct {
	client      *client.Client
	token       client.Option   // with which the program has started
	dialOptions []client.Option // the other options of each connection
	servers     []string        // the addresses from the command line

	out    printer // prints the results of the current command
	events printer // prints the events of the listener
	prompt prompt

	// readLine reads a line of standard input. It is nil in the interactive
	// client, where standard input contains the commands.
	readLine     func() (string, error)
	readPassword func(prompt string) (string, error)

	// confirmPassword makes the client ask twice for a new password, because a
	// terminal does not show it.
	confirmPassword bool

	user        string // empty if no user is logged in
	hasToken    bool   // the user is given by a token, and stays logged in
	interactive bool   // the client reads commands and shows new messages
	exited      bool   // the user has given the command exit
	isStale     bool   // the current command reads the state of one node

	// open is the open conversation, or nil.
	open atomic.Pointer[conversation]

	// rooms caches a client.Room for each ID, for the names of conversations.
	rooms sync.Map

	cancelListening context.CancelFunc // stops the listener, or is nil
	listener        sync.WaitGroup
}

// room returns the room with an ID, from the cache if possible. If the room
// cannot be read, the result has only the ID, which placeName then uses as the
// name.
func (s *session) room(ctx context.Context, id string) client.Room {
	if r, ok := s.rooms.Load(id); ok {
		return s.nameThread(ctx, r.(client.Room)) // its parent may have a new name
	}
	r, err := s.client.Room(ctx, id)
	if err != nil {
		return client.Room{ID: id, Kind: client.DirectRoom}
	}
	s.rooms.Store(id, r)
	return s.nameThread(ctx, r)
}

// confirm prints the result of a command, unless the listener shows the change
// in the open conversation.
func (s *session) confirm(roomID string, object map[string]any, format string, args ...any) {
	if s.openName() != roomID {
		s.out.print(object, format, args...)
	}
}

// savedSession is a session that is stored between calls of the program, in a
// file that only its owner can read.
type savedSession struct {
	file    string
	User    string   `json:"user"`
	Token   string   `json:"token"`
	Servers []string `json:"servers"` // addresses of the cluster at the login
	TLS     bool     `json:"tls"`
}

// belongsTo reports whether the session may be used with the flags. The flags
// must name an address of the session's cluster, because another cluster must
// not receive the token. If the login used TLS, the flags must use TLS, too.
func (k savedSession) belongsTo(f flags) bool {
	isKnown := func(addr string) bool { return slices.Contains(k.Servers, addr) }
	dropsTLS := k.TLS && f.tls == nil
	return !dropsTLS && slices.ContainsFunc(f.servers, isKnown)
}

// knownServers returns the addresses from the command line, and those that the
// cluster reports.
func (s *session) knownServers(ctx context.Context) []string {
	addrs := slices.Clone(s.servers)
	// The session also works without further addresses, so an error is ignored.
	status, _ := s.client.Status(ctx)
	for _, server := range status.Servers {
		if server.Address != "" && !config.IsURL(server.Address) {
			addrs = append(addrs, server.Address)
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// loadSession reads a session from a file, or from the default file if the name
// is empty. The session is empty if the file does not exist.
func loadSession(file string) (savedSession, error) {
	if file == "" {
		dir, err := os.UserConfigDir()
		if err != nil {
			return savedSession{}, usagef("no directory for the session, use --session: %w", err)
		}
		file = filepath.Join(dir, "chat", "session.json")
	}

	k := savedSession{file: file}
	var text []byte
	err := config.RetryWhileBusy(func() (err error) {
		text, err = os.ReadFile(file)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err != nil {
		return k, err
	}
	if err := json.Unmarshal(text, &k); err != nil {
		return k, fmt.Errorf("the session in %s is corrupt; delete the file and log in again", file)
	}
	return k, nil
}

// save writes the session to its file, or deletes the file if no user is logged
// in.
func (k savedSession) save() error {
	if k.Token == "" {
		if err := os.Remove(k.file); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}

	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(k.file), 0o700); err != nil {
		return err
	}

	// Only this user can read the temporary file, and no other process uses its
	// name. The rename then replaces the session in one step.
	f, err := os.CreateTemp(filepath.Dir(k.file), filepath.Base(k.file)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	err = errors.Join(err, f.Close())
	if err == nil {
		err = config.RetryWhileBusy(func() error { return os.Rename(f.Name(), k.file) })
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}
