// Package cli implements a chat client for the terminal.
//
// Without a command, the client is interactive. With a command, it executes
// only this command, as the user of the last login command. A file stores the
// session between such calls. The client uses this session only with addresses
// of the same cluster, so that no other cluster receives the token.
package cli

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/nearest"
	"example.com/chat/rpc/client"
)

// Exit codes.
const (
	// exitFailed is the exit code if the cluster has refused the command or is
	// unreachable, or if the user has interrupted the command.
	exitFailed = 1

	// ExitUsage is the exit code after wrong usage, EX_USAGE of sysexits.h. It
	// is not 2, because the Go runtime ends with 2 after a crash, and a service
	// manager must restart the program after each crash.
	ExitUsage = 64
)

// flags contains the flags of the command line and the command after them.
type flags struct {
	servers     []string
	tls         *tls.Config // nil without TLS
	program     string      // the name of the program in messages
	session     string      // the file that stores the session between calls
	tokenFile   string
	json        bool
	noDiscovery bool
	command     []string
}

func parseFlags(program string, args []string, output io.Writer) (flags, error) {
	f := flags{program: program}
	var connection config.Connection
	var file string
	s := flag.NewFlagSet(program, flag.ContinueOnError)
	s.SetOutput(io.Discard)
	connection.AddFlags(s)
	s.StringVar(&file, "config", "", "a JSON `file` with more addresses, {\"servers\":{\"ID\":\"host:port\"}}")
	s.StringVar(&f.session, "session", "", "the `file` that stores the session between calls with a command\n"+
		"(default chat/session.json in the user's configuration directory)")
	s.StringVar(&f.tokenFile, "token-file", "",
		"a `file` with a token of the host program or of a bot, instead of a login")
	s.BoolVar(&f.noDiscovery, "no-discovery", false,
		"use only the given addresses, such as that of a proxy, and not those\nthat the cluster reports")
	err := s.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprintf(output, "%[1]s [flags]            chat in this terminal\n"+
			"%[1]s [flags] COMMAND    execute one command\n\nFlags:\n", program)
		s.SetOutput(output)
		s.PrintDefaults()
		_, _ = fmt.Fprintf(output, "\nCHAT_SERVERS, CHAT_TLS_CA, CHAT_TLS_CERT and CHAT_TLS_KEY replace the flags of\n"+
			"these names. CHAT_TOKEN has a token, as the file of --token-file does.\n\n%s\n%s",
			wrapText(helpText(true), 80), strings.ReplaceAll(helpExamples, "PROGRAM", program))
		return f, err
	}
	if err != nil {
		return f, usagef("%w", nearest.Flag(s, err))
	}
	// With a configuration file, CHAT_SERVERS is ignored, because it may name
	// another cluster than the file.
	if file == "" {
		err = config.SetFromEnvironment(s, "servers")
	}
	if err == nil {
		err = config.SetFromEnvironment(s, "tls-ca", "tls-cert", "tls-key")
	}
	if err == nil {
		f.tls, err = connection.TLS.Config()
	}
	if err == nil {
		f.servers, err = connection.Servers()
	}
	if err == nil && file != "" {
		var c config.File
		c, err = config.Read(file)
		f.servers = append(f.servers, c.Addrs()...)
	}
	if err != nil {
		return f, usagef("%w", err)
	}
	f.json = connection.JSON
	f.command = s.Args()
	if len(f.servers) == 0 && !f.isOffline() {
		return f, usagef("no servers; use a flag such as --servers localhost:8001,localhost:8002,localhost:8003")
	}
	return f, nil
}

// isOffline reports whether the command works without a server.
func (f flags) isOffline() bool {
	if len(f.command) == 0 {
		return false
	}
	c, err := findCommand(f.command[0])
	return err == nil && c.kind == offline
}

const helpExamples = `
Examples:
  PROGRAM --servers localhost:8001 register alice
  PROGRAM --servers localhost:8001 login alice < password
  PROGRAM --servers localhost:8001 send bob hello there
  PROGRAM --servers localhost:8001 upload bob cat.jpg look at this
  PROGRAM --servers localhost:8001 --json messages 5

Completion of commands and names:
  source <(PROGRAM completion bash)     in bash and zsh
  PROGRAM completion fish | source      in fish
`

// Run runs the client with the arguments args, until the client is finished or
// ctx ends, and returns the exit code. program is the name of the client in its
// messages. If in is a terminal, Run restores the state of the terminal at the
// end.
func Run(ctx context.Context, program string, args []string, in *os.File, out, errOut io.Writer) int {
	f, err := parseFlags(program, args, out)
	if err == nil {
		err = execute(ctx, f, in, out)
	}
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
		return 0
	case ctx.Err() != nil:
		_, _ = fmt.Fprintf(errOut, "%s: interrupted\n", program)
		return exitFailed
	default:
		p := newPrinter(errOut, f.json)
		p.program = program + ": "
		p.printError(err)
	}
	if errors.As(err, new(config.UsageError)) {
		return ExitUsage
	}
	return exitFailed
}

// execute connects to the cluster, and executes the command or starts the
// interactive client.
func execute(ctx context.Context, f flags, in *os.File, out io.Writer) (err error) {
	s := &session{program: f.program, servers: f.servers, out: newPrinter(out, f.json)}
	if display, ok := out.(*os.File); ok && isTerminal(display) {
		s.out.setWidth(display)
	}
	line := joinWords(f.command)
	if f.isOffline() {
		return s.execute(ctx, line)
	}
	if line != "" {
		if _, err := findCommand(f.command[0]); err != nil {
			return err
		}
		lines := bufio.NewReader(in)
		s.readLine = func() (string, error) { return readLine(lines) }
		s.readPassword, s.confirmPassword = newPasswordReader(ctx, in, lines, out), isTerminal(in)
	}
	switch {
	case f.hasToken():
		return executeWithToken(ctx, s, f, in, out)
	case line == "":
		return withClient(ctx, s, f, client.WithToken(""), func() error { return runInteractive(ctx, s, in, out) })
	}
	saved, err := loadSession(f.session)
	if err != nil {
		return err
	}
	if !saved.belongsTo(f) {
		saved.User, saved.Token = "", ""
	}
	s.user = saved.User
	return withClient(ctx, s, f, client.WithToken(saved.Token), func() error {
		err := s.execute(ctx, line)
		// The file is written only if this command has changed the session.
		// Otherwise it could overwrite a session that another call of the
		// program has stored meanwhile.
		if s.client.Token() == saved.Token {
			return err
		}
		saved.User, saved.Token, saved.Servers, saved.TLS = s.user, s.client.Token(), s.knownServers(ctx), f.tls != nil
		return errors.Join(err, saved.save())
	})
}
