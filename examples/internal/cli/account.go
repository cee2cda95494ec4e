package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"

	"example.com/chat/rpc/client"
)

// getPassword returns the password that the user has given as an argument. If
// the argument is empty, it asks for the password.
func (s *session) getPassword(argument string, isNew bool) (string, error) {
	if argument != "" {
		return argument, nil
	}
	return s.askPassword("password: ", isNew)
}

// askPassword asks for a password. If the password is new and the terminal
// hides the input, it asks twice, so that a typing error is noticed.
func (s *session) askPassword(prompt string, isNew bool) (string, error) {
	password, err := s.readPassword(prompt)
	if errors.Is(err, io.EOF) {
		return "", usagef("no password; type it in a terminal, or pass it on standard input")
	}
	if err != nil || !isNew || !s.confirmPassword {
		return password, err
	}

	again, err := s.readPassword("repeat password: ")
	if err == nil && again != password {
		err = usagef("the passwords differ; start again")
	}
	return password, err
}

func registerUser(ctx context.Context, s *session, in arguments) error {
	password, err := s.getPassword(in.arg(1), true)
	if err != nil {
		return err
	}

	a, err := s.client.Register(ctx, in.args[0], password)
	if err != nil {
		return err
	}
	if err := s.startSession(ctx, a.Name, password); err != nil {
		return err
	}

	s.out.print(map[string]any{"registered": a.Name, "user": a.Name},
		"registered %s, and logged in; try /list, /query NAME or /help", a.Name)
	return nil
}

// startSession logs in, and starts to show events if the client is interactive.
func (s *session) startSession(ctx context.Context, name, password string) error {
	a, err := s.client.Login(ctx, name, password)
	if err != nil {
		return err
	}
	return s.switchUser(ctx, a.Name)
}

// switchUser continues with the user as whom the client has just logged in, and
// forgets the previous user.
func (s *session) switchUser(ctx context.Context, name string) error {
	s.endSession()
	s.user = name

	// The label helps the user to recognize the session. The session also works
	// without it, so an error is ignored.
	_ = s.client.UpdateSession(ctx, client.SessionUpdate{Label: new("terminal on " + runtime.GOOS)})

	// The subscription must start before the caller reads the unread counts, so
	// that each new message is either shown or counted.
	if s.interactive {
		return s.startListening(ctx)
	}
	return nil
}

// endSession forgets the user, the open conversation and the names of rooms,
// and stops the listener. It does not log out.
func (s *session) endSession() {
	s.stopListening()
	s.open.Store(nil)
	s.user = ""
	s.rooms.Clear()
}

func login(ctx context.Context, s *session, in arguments) error {
	password, err := s.getPassword(in.arg(1), false)
	if err != nil {
		return err
	}
	if err := s.startSession(ctx, in.args[0], password); err != nil {
		return err
	}

	var total uint64
	unreadFrom := map[string]uint64{}
	sources := []string{}
	invitations := []client.Room{}
	rooms, err := s.conversations(ctx)
	if err != nil {
		return err
	}
	for _, r := range rooms {
		s.out.names.add(s.out.placeName(r))
		if r.Role == client.RoleInvited {
			invitations = append(invitations, r)
		} else if r.Unread > 0 {
			total += r.Unread
			unreadFrom[placeName(r)] = r.Unread
			preposition := "in"
			if r.Kind == client.DirectRoom {
				preposition = "from"
			}
			sources = append(sources, fmt.Sprintf("%s %s %s", formatUnread(r.Unread), preposition, s.out.placeName(r)))
		}
	}

	s.out.print(map[string]any{"user": s.user, "unread": total, "unread_from": unreadFrom},
		"logged in as %s; %s unread%s",
		s.user, formatUnread(total), strings.TrimSuffix(": "+strings.Join(sources, ", "), ": "))
	for _, r := range invitations {
		s.out.printInvitation(r)
	}
	return nil
}

func logout(ctx context.Context, s *session, in arguments) error {
	if id := in.arg(0); id != "" {
		if err := s.client.EndSession(ctx, id); err != nil {
			return err
		}
		s.out.print(map[string]any{"ended": id}, "the session %s has ended", id)
		return nil
	}

	s.stopListening()
	if err := s.client.Logout(ctx); err != nil {
		return err
	}
	s.out.print(map[string]any{"logged_out": s.user}, "logged out")
	s.endSession()
	return nil
}

func changePassword(ctx context.Context, s *session, _ arguments) error {
	if s.user == "" {
		return client.ErrUnauthenticated
	}

	old, err := s.askPassword("current password: ", false)
	if err != nil {
		return err
	}
	password, err := s.askPassword("new password: ", true)
	if err != nil {
		return err
	}

	if err := s.client.ChangePassword(ctx, old, password); err != nil {
		return err
	}
	s.out.print(map[string]any{"password_changed": s.user},
		"the password was changed, and your other sessions were logged out")
	return nil
}

func deleteAccount(ctx context.Context, s *session, in arguments) error {
	if s.user == "" {
		return client.ErrUnauthenticated
	}

	a, err := s.client.OwnAccount(ctx)
	if err != nil {
		return err
	}

	password := in.arg(0)
	switch {
	case !a.Guest:
		password, err = s.getPassword(password, false)
	case password != "": // it may be a mistyped --erase
		err = usagef("a guest has no password; usage: /delete_account [--erase]")
	}
	if err != nil {
		return err
	}

	remove := s.client.DeleteAccount
	effect := "remain without the name"
	if in.flag {
		remove = s.client.EraseAccount
		effect = "are erased within a few minutes"
	}
	if err := remove(ctx, password); err != nil {
		return err
	}

	s.out.print(map[string]any{"deleted": s.user, "erased": in.flag},
		"deleted the account %s; its messages %s", s.user, effect)
	s.endSession()
	return nil
}

func listUsers(ctx context.Context, s *session, in arguments) error {
	page := 1
	perPage := 10
	isPageValid := parseNumber(in.arg(1), &page)
	isPerPageValid := parseNumber(in.arg(2), &perPage)
	if !isPageValid || !isPerPageValid {
		return usagef("the page and the number of users per page are numbers from 1 to 10000")
	}

	skip := (page - 1) * perPage
	shown := 0
	for a, err := range s.client.SearchAccounts(ctx, in.arg(0)) {
		if err != nil {
			return err
		}

		skip--
		if skip >= 0 {
			continue
		}
		shown++
		if shown > perPage {
			s.out.hint("/list %s %d shows more", cmp.Or(in.arg(0), "*"), page+1)
			return nil
		}

		last := "" // stays empty if the user hides the time
		if !a.LoginTime.IsZero() {
			last = "last login " + formatTime(a.LoginTime)
		}
		object := map[string]any{
			"user":         a.Name,
			"display_name": a.DisplayName,
			"kind":         accountKind(a),
			"create_time":  a.CreateTime,
			"login_time":   a.LoginTime,
		}
		s.out.print(object, "%-12s %s", markedName(a), strings.TrimSpace(a.DisplayName+"  "+last))
	}

	if shown == 0 {
		s.out.hint("no users; without a public directory, only the exact name finds a user")
	}
	return nil
}

// parseNumber stores a number from 1 to 10000 in n, and reports whether the
// text is such a number. An empty text is valid and leaves n unchanged, so that
// n can hold a default.
func parseNumber(text string, n *int) bool {
	if text == "" {
		return true
	}
	v, err := strconv.Atoi(text)
	*n = v
	return err == nil && v > 0 && v <= 10_000
}
