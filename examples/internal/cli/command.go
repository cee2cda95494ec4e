package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"example.com/chat/examples/internal/nearest"
	"example.com/chat/rpc/client"
)

// command is a command of the client. The parsing of lines, the help and the
// completion are all derived from the table of commands.
type command struct {
	group string // the title in the help
	name  string
	// params names the parameters, separated by spaces. [X] is optional, X...
	// can be repeated, TEXT is the rest of the line, and [--x] is a flag. In an
	// open conversation, #ROOM and NAME|#ROOM can be omitted. FILE and DIR are
	// paths, which can be in quotes. PASSWORD is the rest of the line without
	// flags, and can be in quotes, too.
	params      string
	description string
	kind        commandKind
	run         func(ctx context.Context, s *session, in arguments) error
}

// commandKind tells what a command needs from the cluster.
type commandKind int

const (
	// changes marks a command that changes the state of the cluster or of this
	// program, or that can take longer than responseTimeout. It runs only once.
	changes commandKind = iota

	// reads marks a command that only reads. If the cluster does not respond
	// within responseTimeout, the command runs again with the state of one
	// node.
	reads
)

// commands contains all commands in the order of the help.
var commands []command

// The table is filled in init, because showHelp refers to the table, which Go
// would reject as an initialization cycle.
func init() {
	commands = []command{
		{"Account", "register", "NAME [PASSWORD]",
			"create an account and log in; asks for a password, " + passwordHelp, changes, registerUser},
		{"Account", "login", "NAME [PASSWORD]", "log in; asks for the password, " + passwordHelp, changes, login},
		{"Account", "guest", "[TEXT]",
			"log in as a new guest with this display name; " +
				"guests reply to users, and join rooms that invite them or have guests_allowed=true",
			changes, loginAsGuest},
		{"Account", "logout", "[SESSION]", "log out, or end another session", changes, logout},
		{"Account", "password", "", "change your password, and end your other sessions", changes, changePassword},
		{"Account", "sessions", "", "list the devices on which you are logged in", reads, listSessions},
		{"Account", "profile", "[KEY=VALUE...]",
			"show or change your display name and privacy settings", changes, showProfile},
		{"Account", "avatar", "[FILE] [--remove]",
			"set your picture, an image of up to 5 MiB, or remove it", changes, setAvatar},
		{"Account", "block", "[NAME] [--remove]", "block a user, and list the blocked ones", changes, blockUser},
		{"Account", "delete_account", "[PASSWORD] [--erase]",
			"delete your account; --erase also erases its messages and reactions; " +
				"unless you are a guest, asks for the password, " + passwordHelp, changes, deleteAccount},
		{"Account", "export", "FILE",
			"write all your data to a new ZIP archive; " +
				"a name that ends with .jsonl gets lines of JSON without the files", changes, exportAccount},
		{"Account", "list", "[PATTERN] [PAGE] [PER_PAGE]",
			"find a user by name; with a public directory, list users, and * matches any text", reads, listUsers},
		{"Account", "presence", "NAME...", "show whether users are online", reads, showPresence},

		{"Conversations", "join", "ROOM",
			"join a public room, or accept an invitation, and open the room", changes, joinRoom},
		{"Conversations", "query", "NAME", "open the direct room with a user; NAME is never an ID", changes, openDirect},
		{"Conversations", "leave", "[#ROOM]",
			"close the open conversation; with #ROOM, end your membership or decline an invitation",
			changes, leaveRoom},
		{"Conversations", "messages", "[NAME|#ROOM] [COUNT]",
			"show the latest messages of one conversation or of all; 10 by default", reads, showMessages},
		{"Conversations", "send", "NAME|#ROOM TEXT",
			"send a message; the text - reads one message per line from standard input", changes, sendMessage},
		{"Conversations", "upload", "NAME|#ROOM FILE [TEXT]",
			"send a file; omit NAME in an open conversation, and put a FILE with spaces in quotes",
			changes, uploadFile},
		{"Conversations", "unread", "", "list the conversations with unread messages", reads, listUnread},
		{"Conversations", "mentions", "[COUNT]", "show the messages that mention you", reads, showMentions},
		{"Conversations", "thread", "ID [TEXT]",
			"open the thread of a message, or reply in it; its name is the ID, such as #lobby:5", changes, openThread},
		{"Conversations", "threads", "[NAME|#ROOM]",
			"list the threads that you follow, or those of a conversation", reads, listThreads},
		{"Conversations", "mute", "NAME|#ROOM [TIME] [--remove]",
			"stop notifications for a time, 8h by default; /mute_user is for moderators", changes, muteConversation},
		{"Conversations", "notify", "LEVEL NAME|#ROOM",
			"select notifications: all, mentions, none or default; none stops following a thread",
			changes, setNotificationLevel},
		{"Conversations", "listen", "[CURSOR]",
			"print new messages and other events until Ctrl-C; starts after the event with the cursor",
			changes, listen},

		{"Messages", "search", "WORD... [--all]",
			"find messages with all words; in:#lobby, in:bob and from:bob restrict the search",
			changes, searchMessages},
		{"Messages", "reply", "ID TEXT", "reply to a message", changes, replyToMessage},
		{"Messages", "choose", "ID NUMBER", "reply with one of the choices of a message", changes, sendChoice},
		{"Messages", "stop", "ID", "stop an answer that a bot is still writing", changes, stopMessage},
		{"Messages", "edit", "ID TEXT", "replace the text of your message", changes, editMessage},
		{"Messages", "delete", "ID... [--everybody]",
			"delete messages; your own go for everybody, and received ones are hidden for you only; " +
				"with --everybody, a moderator deletes received ones, too", changes, deleteMessages},
		{"Messages", "hide", "ID...", "hide messages for you only", changes, hideMessages},
		{"Messages", "react", "ID KEY [--remove]", "react with one emoji, or join a reaction of the message", changes, reactToMessage},
		{"Messages", "clear_reaction", "ID KEY",
			"as a moderator, remove a reaction of all users", changes, clearReaction},
		{"Messages", "pin", "ID [--remove]", "pin a message for all members", changes, pinMessage},
		{"Messages", "pins", "NAME|#ROOM", "show the pinned messages", reads, filteredMessages(client.PinnedMessages)},
		{"Messages", "save", "ID [--remove]", "save a message for yourself", changes, saveMessage},
		{"Messages", "saved", "", "show your saved messages", reads, showSaved},
		{"Messages", "attachments", "NAME|#ROOM",
			"show the messages with attachments", reads, filteredMessages(client.MessagesWithFiles)},
		{"Messages", "download", "ID [DIR]",
			"save the files of a message in DIR or the current directory; " +
				"ID can also be a URI chat-file:...; never overwrites a file", changes, downloadFiles},
		{"Messages", "read", "ID...", "mark messages and earlier ones as read", changes, markRead},
		{"Messages", "report", "ID TEXT",
			"report a message to the operators; the text is the reason", changes, reportMessage},

		{"Rooms", "rooms", "[PATTERN]",
			"list your rooms and invitations; a pattern finds public rooms as list finds users", reads, listRooms},
		{"Rooms", "archive", "NAME|#ROOM [--remove]",
			"take a conversation out of your lists until its next message; --remove brings it back", changes, archiveRoom},
		{"Rooms", "archived", "", "list your archived conversations", reads, listArchived},
		{"Rooms", "create", "ROOM [--private]",
			"create a room; users can join freely or, with --private, only after an invitation", changes, createRoom},
		{"Rooms", "delete_room", "ROOM [--yes]",
			"delete a room that you own, with all messages; --yes confirms this", changes, deleteRoom},
		{"Rooms", "members", "#ROOM",
			"list the members, their roles, and how far they have read", reads, listMembers},
		{"Rooms", "topic", "#ROOM TEXT", "set the topic of a room", changes, setTopic},
		{"Rooms", "invite", "#ROOM NAME", "invite a user", changes, roleSetter(client.RoleInvited)},
		{"Rooms", "remove", "#ROOM NAME",
			"remove a member or an invitation; the user can join a public room again", changes, removeMember},
		{"Rooms", "mute_user", "#ROOM NAME [TIME] [TEXT]",
			"let a user only read; TIME is such as 10m, 7d or forever, and the user sees the text as the reason",
			changes, muteUser},
		{"Rooms", "unmute_user", "#ROOM NAME", "end a mute, unless a higher rank has imposed it", changes, unmuteUser},
		{"Rooms", "ban", "#ROOM NAME [TIME] [TEXT]",
			"remove a user with all reactions; the user cannot join again, for a time and a reason as with /mute_user",
			changes, banUser},
		{"Rooms", "unban", "#ROOM NAME", "end a ban, unless a higher rank has imposed it", changes, endBan},
		{"Rooms", "restrictions", "#ROOM", "as a moderator, list the mutes and bans", reads, listRestrictions},
		{"Rooms", "role", "#ROOM NAME ROLE", "make a member a reader, member, moderator or owner", changes, setRole},
		{"Rooms", "rules", "#ROOM [KEY=ROLE...]",
			"show or change which role each action needs; " +
				"slow_mode=30s, hide_history=true and guests_allowed=true are rules, too",
			changes, showRules},

		{"Program", "status", "", "show the state of the cluster", changes, showStatus},
		{"Program", "connect", "HOST:PORT", "switch to another node, and show the state", changes, connectToNode},
		{"Program", "help", "[COMMAND]", "show all commands, or one of them", changes, showHelp},
		{"Program", "exit", "", "log out and end the program", changes, exitSession},
	}
}

// aliases are other names of commands.
var aliases = map[string]string{
	"?":       "help",
	"quit":    "exit",
	"accept":  "join",
	"decline": "leave",
	"msg":     "send",
	"kick":    "remove",
}

// findCommand returns the command with a name or an alias, which may begin with
// a slash. For an unknown name, the error suggests a similar command.
func findCommand(name string) (command, error) {
	name = strings.TrimPrefix(name, "/")
	if alias, ok := aliases[name]; ok {
		name = alias
	}
	if i := slices.IndexFunc(commands, func(c command) bool { return c.name == name }); i >= 0 {
		return commands[i], nil
	}
	if near := nearest.Name(name, commandNames()); near != "" {
		return command{}, usagef("there is no command %q; did you mean /%s?", name, near)
	}
	return command{}, usagef("there is no command %q; /help lists the commands", name)
}

func commandNames() (names []string) {
	for _, c := range commands {
		names = append(names, c.name)
	}
	return names
}

// usage returns the name of the command with its parameters.
func (c command) usage() string { return strings.TrimSpace("/" + c.name + " " + c.params) }

func (c command) usageError() error { return usagef("usage: %s (%s)", c.usage(), c.description) }

// arguments contains the arguments of a command.
type arguments struct {
	args []string
	flag bool // the line has the flag of the command, such as --remove
	json bool // the line has --json
}

// arg returns the i-th argument, or "" if it was omitted.
func (in arguments) arg(i int) string {
	if i < len(in.args) {
		return in.args[i]
	}
	return ""
}

// parse converts the rest of a line, after the name of the command, to
// arguments. open is the ID of the open conversation or "", and is used where
// the line omits a conversation.
func (c command) parse(rest, open string) (in arguments, err error) {
	rest = strings.TrimSpace(rest)
	params := strings.Fields(c.params)

	// A text may contain words that look like flags, so --json counts only as
	// its first word.
	if strings.Contains(c.params, "TEXT") {
		if word, text := cutWord(rest); word == "--json" {
			in.json = true
			rest = text
		}
	} else {
		words := slices.DeleteFunc(strings.Split(rest, " "), func(w string) bool {
			isJSON := w == "--json"
			isFlag := strings.HasPrefix(w, "--") && slices.Contains(params, "["+w+"]")
			in.json = in.json || isJSON
			in.flag = in.flag || isFlag
			return isJSON || isFlag
		})
		rest = strings.TrimSpace(strings.Join(words, " "))
	}

	for _, param := range params {
		arg := ""
		switch {
		case strings.HasPrefix(param, "[--"):
			continue
		case param == "TEXT" || param == "[TEXT]":
			arg = rest
			rest = ""
		case param == passwordParam:
			arg = trimQuotes(rest)
			rest = ""
		case strings.Contains(param, "..."):
			in.args = append(in.args, strings.Fields(rest)...)
			rest = ""
			if len(in.args) == 0 && param[0] != '[' {
				return in, c.usageError()
			}
			continue
		case open != "" && c.omitsConversation(param, rest):
			arg = roomMark + open
		case isPath(param):
			arg, rest = cutPath(rest)
		default:
			arg, rest = cutWord(rest)
		}

		if arg != "" {
			in.args = append(in.args, arg)
		} else if param[0] != '[' {
			return in, c.usageError()
		}
	}

	if rest != "" {
		return in, c.usageError()
	}
	return in, nil
}

// omitsConversation reports whether param is a conversation, and the rest of a
// line does not begin with one.
func (c command) omitsConversation(param, rest string) bool {
	// The name of a user cannot be told from a path.
	isBeforePath := param == "NAME|#ROOM" && strings.Contains(c.params, "FILE")
	if param == "#ROOM" || isBeforePath {
		return !strings.HasPrefix(rest, roomMark)
	}
	return param == "NAME|#ROOM" && rest == ""
}

func isPath(param string) bool {
	return slices.Contains([]string{"FILE", "DIR"}, strings.Trim(param, "[]"))
}

// cutPath is like cutWord, but the word can be in quotes.
func cutPath(line string) (path, rest string) {
	for _, quote := range []string{`"`, `'`} {
		if quoted, ok := strings.CutPrefix(line+" ", quote); ok {
			if path, rest, ok = strings.Cut(quoted, quote+" "); ok {
				return path, strings.TrimSpace(rest)
			}
		}
	}
	return cutWord(line)
}

// joinWords returns the line for the arguments of the program. The shell has
// removed the quotes of paths, so joinWords adds them again.
func joinWords(words []string) string {
	if len(words) == 0 {
		return ""
	}

	c, _ := findCommand(words[0]) // execute reports an unknown command
	params := strings.Fields(c.params)
	line := words[0]
	for _, word := range words[1:] {
		if len(params) > 0 && !strings.HasPrefix(word, "--") {
			if isPath(params[0]) {
				word = `"` + word + `"`
			}
			params = params[1:]
		}
		line += " " + word
	}
	return line
}

// cutWord returns the first word of a line and the text after it.
func cutWord(line string) (word, rest string) {
	line = strings.TrimSpace(line)
	i := strings.IndexFunc(line, unicode.IsSpace)
	if i < 0 {
		return line, ""
	}
	return line[:i], strings.TrimSpace(line[i:])
}

// responseTimeout is how long the user waits for the cluster without an
// explanation. After this time, a command that reads shows the state of one
// node, and a send prints that it is still waiting.
const responseTimeout = 3 * time.Second

// execute executes a line, which begins with the name of a command.
func (s *session) execute(ctx context.Context, line string) error {
	name, rest := cutWord(line)
	c, err := findCommand(name)
	if err != nil {
		return err
	}
	if err := s.checkToken(c.name); err != nil {
		return err
	}

	if !s.interactive {
		c = c.withoutPassword()
	}
	in, err := c.parse(rest, s.openName())
	if err != nil {
		return err
	}

	if in.json && !s.out.json {
		s.out.json = true
		defer func() { s.out.json = false }()
	}

	// Each call of this program has a new client, which does not know the log
	// index of earlier writes. Without Linearizable, a node could thus return a
	// state from before the previous call.
	ctx = client.WithConsistency(ctx, client.Linearizable)
	if c.kind != reads {
		return c.run(ctx, s, in)
	}

	attempt, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	err = c.run(attempt, s, in)
	lacksQuorum := errors.Is(err, client.ErrNoLeader) || errors.Is(err, context.DeadlineExceeded)
	if ctx.Err() != nil || !lacksQuorum {
		return err
	}

	s.out.print(map[string]any{"consistency": "local"},
		"The cluster has no quorum now. This is the state of one node, and may be old:")
	s.isStale = true
	defer func() { s.isStale = false }()
	return c.run(client.WithConsistency(ctx, client.Local), s, in)
}

// helpText lists all commands by group.
func helpText() string {
	var b strings.Builder
	group := ""
	for _, c := range commands {
		if c.group != group {
			group = c.group
			fmt.Fprintf(&b, "\n%s:", group)
		}
		b.WriteString(" " + c.name)
	}
	return strings.TrimSpace(b.String())
}

func showHelp(_ context.Context, s *session, in arguments) error {
	if len(in.args) > 0 {
		c, err := findCommand(in.args[0])
		if err != nil {
			return err
		}
		s.out.print(map[string]any{"command": c.name, "args": c.params, "help": c.description},
			"%s: %s", trustedText(c.usage()), c.description)
		return nil
	}

	text := helpText() + "\n\n/help COMMAND explains a command.\n" +
		"/query NAME or /join ROOM opens a conversation. " +
		"There, each line is a message, and commands begin with a slash.\n" +
		"ID is the number of a message there, and elsewhere bob:5 or #lobby:5.\n" +
		"A name must fit exactly one conversation. An ID such as #r482913057716 always works."
	s.out.print(map[string]any{"commands": commandNames()}, "%s", trustedText(text))
	return nil
}

// exitSession ends the interactive client, which then logs the user out.
func exitSession(_ context.Context, s *session, _ arguments) error {
	s.exited = true
	return nil
}
