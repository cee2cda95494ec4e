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

	"example.com/chat/rpc/client"
)

// session is the state of the client during one run of the program.
type session struct {
	client       *client.Client
	dialOptions  []client.Option // for more clients
	program      string
	servers      []string // from the command line
	out          printer  // of the current command
	events       printer  // of the listener
	readPassword func(prompt string) (string, error)
	// ask twice for new passwords, because a terminal does not show them
	confirmPassword bool
	readLine        func() (string, error) // reads standard input; nil if it contains commands
	user            string                 // empty if no user is logged in
	interactive     bool                   // show new messages
	exited          bool                   // after the command exit
	isStale         bool                   // the current command reads the state of one node
	prompt          prompt
	open            atomic.Pointer[conversation] // nil if there is none
	// client.Room by ID, for the names of conversations
	rooms sync.Map

	cancelListening context.CancelFunc // stops the listener; nil if there is none
	listener        sync.WaitGroup
}

// room returns a room with its name. Without access to the room, it has only an
// ID.
func (s *session) room(ctx context.Context, id string) client.Room {
	if r, ok := s.rooms.Load(id); ok {
		return r.(client.Room)
	}
	r, err := s.client.Room(ctx, id)
	if err != nil {
		return client.Room{ID: id, Kind: client.DirectRoom}
	}
	r = s.nameThread(ctx, r)
	s.rooms.Store(id, r)
	return r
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

// belongsTo reports whether the flags name the cluster of the session. Another
// one must not receive its token.
func (k savedSession) belongsTo(f flags) bool {
	return (f.tls != nil || !k.TLS) && slices.ContainsFunc(f.servers, func(addr string) bool { return slices.Contains(k.Servers, addr) })
}

// knownServers returns the addresses from the command line, and those that the
// cluster reports.
func (s *session) knownServers(ctx context.Context) []string {
	addrs := slices.Clone(s.servers)
	status, _ := s.client.Status(ctx) // the session also works without further addresses
	for _, server := range status.Servers {
		addrs = append(addrs, server.Address)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// loadSession reads a session from a file. The session is empty if the file
// does not exist.
func loadSession(file string) (savedSession, error) {
	if file == "" {
		dir, err := os.UserConfigDir()
		if err != nil {
			return savedSession{}, usagef("no directory for the session, use --session: %w", err)
		}
		file = filepath.Join(dir, "chat", "session.json")
	}
	k := savedSession{file: file}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err != nil {
		return k, err
	}
	if err := json.Unmarshal(text, &k); err != nil {
		return k, fmt.Errorf("the session in %s is damaged; delete the file and log in again", file)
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
	// only this user can read it, and no other process has its name
	f, err := os.CreateTemp(filepath.Dir(k.file), filepath.Base(k.file)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), k.file)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}
