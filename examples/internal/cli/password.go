package cli

import (
	"regexp"
	"strings"

	"example.com/chat/examples/internal/nearest"
)

const (
	passwordParam = "[PASSWORD]"
	passwordHelp  = "which only the interactive client also takes as an argument"
)

// passwordCommand matches a message that is probably a command with a password,
// which the user has pasted, or has typed without its slash. Sentences such as
// "login is broken" must not match, so the password has the minimum length of 8
// characters, and is one word or in quotes.
var passwordCommand = regexp.MustCompile(`^ */?((register|login) +\S+|delete_account) +(\S{8,}|".{8,}"|'.{8,}') *$`)

// passwordIndexes says at which word of a command a password may begin, even if
// the user has typed it there by mistake.
var passwordIndexes = map[string]int{
	"register":       2,
	"login":          2,
	"password":       1,
	"delete_account": 1,
	"":               1, // an unknown command that resembles no other
}

// withoutPassword returns the command as the arguments of the program may have
// it. Other users of the machine can read these arguments, and the shell stores
// them in its history, so they must not contain a password.
func (c command) withoutPassword() command {
	c.params = strings.TrimSpace(strings.Replace(c.params, passwordParam, "", 1))
	return c
}

// maskPasswords returns the text with asterisks in place of all that may be a
// password. A mistyped command counts as the command that it resembles.
func (l inputLine) maskPasswords() string {
	isMessage := l.isInConversation && l.isMessage()
	rows := strings.Split(l.text, "\n")
	for i, row := range rows {
		words := strings.Fields(row)
		hasOnlyFlag := len(words) == 2 && words[1] == "--erase"
		if len(words) == 0 || hasOnlyFlag {
			continue
		}

		name := strings.TrimPrefix(words[0], "/")
		if _, err := findCommand(name); err != nil && !isMessage {
			name = nearest.Name(strings.ToLower(name), commandNames())
		}
		if index, ok := passwordIndexes[name]; ok && len(words) > index {
			rows[i] = strings.Join(words[:index], " ") + " ********"
		}
	}
	return strings.Join(rows, "\n")
}

// trimQuotes removes one pair of quotes that encloses the whole text.
func trimQuotes(text string) string {
	for _, quote := range []string{`"`, `'`} {
		inner, opens := strings.CutPrefix(text, quote)
		inner, closes := strings.CutSuffix(inner, quote)
		if opens && closes {
			return inner
		}
	}
	return text
}
