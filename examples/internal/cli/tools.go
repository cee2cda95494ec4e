package cli

import (
	"bufio"
	"context"
	"io"
	"os"
)

// The functions in this file let the tools of an operator read passwords and
// print the texts of users in the same way as the client.

// ReadNewPassword returns the first line of in. If in is a terminal, it reads
// the password twice without an echo, and writes its questions to prompts.
func ReadNewPassword(ctx context.Context, in io.Reader, prompts io.Writer) (string, error) {
	lines := bufio.NewReader(in)
	s := &session{readPassword: func(string) (string, error) { return readLine(lines) }}
	if f, ok := in.(*os.File); ok {
		s.readPassword, s.confirmPassword = newPasswordReader(ctx, f, lines, prompts), isTerminal(f)
	}
	return s.readPasswordFor(true)
}

// Sanitize returns the text of a user as one line without tabs and without
// escape codes for the terminal.
func Sanitize(text string) string { return sanitize(text) }
