// Package ctl contains the tools of an operator, which are subcommands of
// examples/standalone. The tools for a running cluster use package rpc/admin,
// and the tools for backups and stopped nodes use package fsm/offline.
//
// Each tool prints text for people or, with --json, one object per line. Its
// errors end with the next step of the operator. The guide for these tools is
// examples/standalone/OPERATIONS.md.
package ctl

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// ErrReported is the error of a tool whose output already describes the
// problem. The program must end with exit code 1, and print nothing more.
var ErrReported = errors.New("the cluster has a problem")

// errNotConfirmed stops a tool without --yes after it has printed its steps.
// The tool then counts as successful.
var errNotConfirmed = errors.New("not confirmed")

// tool is a subcommand for operators.
type tool struct {
	name string

	// usage lists the arguments and then the flags, with optional ones in
	// brackets. It is the help text and also the definition: the tool accepts
	// exactly these flags, besides --json and the flags for connections.
	usage string

	description string
	online      bool // the tool connects to a running cluster
	run         func(context.Context, *call) error
}

// tools contains all tools, in the order of the help.
var tools = []tool{
	{"status", "[--ready]", "show servers, tolerated failures, and problems with the next step", true, showStatus},
	{"diagnose", "", "ask each server for its problems, and check all connections", true, diagnoseCluster},
	{"members", "", "print one line per server, for scripts", true, listMembers},
	{"remove", "ID... [--yes]", "remove servers; without --yes, only show the steps", true, removeServers},
	{"change", "ID... [--yes]",
		"remove all servers except these; without --yes, only show the steps", true, changeServers},
	{"keep", "ID...", "cancel the removal of servers", true, keepServers},
	{"transfer", "[ID]", "make a voter the leader; without an ID, select one", true, transferLeadership},
	{"backup", "--to FILE", "write a backup", true, writeBackup},
	{"take-bucket", "--bucket URL [--yes]", "make this cluster the owner of a bucket", true, takeBucket},
	{"import", "FILE [--dry-run] [--skip-errors] [--users FILE] [--public]",
		"import messages from lines of JSON, or from an export of Slack", true, importHistory},
	{"admin", "COMMAND", "manage accounts, rooms, reports and settings", true, nil}, // see runAdmin
	{"verify", "[PATH] [--bucket URL]",
		"check a backup (- is the input), a bucket, or a stopped node's data", false, verifyData},
	{"restore", "--id ID --port PORT --data-dir DIR [--host HOST] [--from FILE] " +
		"[--bucket URL] [--time TIME] [--take-bucket] [--reset-time]",
		"create the first node of a new cluster from a file or a bucket", false, restoreBackup},
	{"recover", "--data-dir DIR [--lost ID,...]",
		"continue with one node after the permanent loss of the majority", false, recoverNode},
	{"replay", "--data-dir COPY", "test an upgrade on a copy of a stopped node's data directory", false, replayLog},
}

// Names returns the names of the tools.
func Names() (names []string) {
	for _, t := range tools {
		names = append(names, t.name)
	}
	return names
}

// Help returns the part of the program's help that lists the tools.
func Help() string {
	lines := map[bool]string{}
	for _, t := range tools {
		lines[t.online] += fmt.Sprintf("  %-8s  %s\n", t.name, t.description)
	}
	return "\nTools for a running cluster:\n" + lines[true] + "\nTools for files and stopped nodes:\n" + lines[false]
}

// Run runs the tool that args[0] names, with the flags and arguments that
// follow. If args names no tool, Run does nothing, and found is false. A
// mistake in args causes a [config.UsageError]. Long tools print their progress
// to log.
func Run(ctx context.Context, args []string, in io.Reader, out, log io.Writer) (found bool, err error) {
	i := slices.IndexFunc(tools, func(t tool) bool { return len(args) > 0 && t.name == args[0] })
	switch {
	case i < 0:
		return false, nil
	case args[0] == "admin":
		return true, runAdmin(ctx, args[1:], in, out)
	}
	c := newCall(tools[i], in, out)
	c.log = log
	return true, c.execute(ctx, args[1:])
}

// call is one execution of a tool.
type call struct {
	tool
	flags
	in      io.Reader
	out     io.Writer
	log     io.Writer     // for the progress
	cluster *admin.Client // nil for offline tools, and for status --ready
}

func newCall(t tool, in io.Reader, out io.Writer) *call {
	c := &call{tool: t, in: in, out: out, log: io.Discard}
	c.defineFlags()
	return c
}

// execute parses the flags and the arguments, connects to the cluster if the
// tool needs it, and runs the tool.
func (c *call) execute(ctx context.Context, args []string) error {
	err := c.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		c.printHelp()
		return nil
	}
	if err != nil {
		return c.wrapUsage(err)
	}
	if c.online && !c.ready {
		if c.cluster, err = c.connect(ctx); err != nil {
			return err
		}
		defer func() { _ = c.cluster.Close() }() // the tool has the result
	}
	if err = c.checkOneCluster(ctx); err == nil {
		err = c.run(ctx, c)
	}
	switch {
	case errors.Is(err, errNotConfirmed):
		return c.print(map[string]any{"done": false}, "nothing was done; add --yes to execute the steps")
	case errors.Is(err, client.ErrNoLeader):
		// The original error would repeat the same answer for each node.
		return fmt.Errorf("%w; the command status shows which nodes to start", client.ErrNoLeader)
	}
	return err
}

// checkOneCluster fails if two clusters run, and the call cannot be undone,
// because the call may have reached the wrong cluster. The tool change is also
// checked without --yes, because it could report that nothing is to do.
func (c *call) checkOneCluster(ctx context.Context) error {
	if !c.yes && c.name != "change" {
		return nil
	}
	s, err := c.cluster.Status(ctx)
	if err == nil && hasFinding(s.Findings, cluster.SecondCluster) {
		return fmt.Errorf("nothing was done, because cluster %s has met a second cluster; "+
			"the command status shows the next step", s.ClusterID)
	}
	return err
}

// print prints a result: the formatted text or, with --json, the object.
func (c *call) print(object any, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	if c.connection.JSON {
		text = cli.JSON(object)
	}
	_, err := fmt.Fprintf(c.out, "%s\n", text)
	return err
}

// command returns a command line for the operator to copy. It runs another tool
// on the same cluster.
func (c *call) command(words ...string) string {
	words = append([]string{ShellCommand(os.Args[0])}, words...)
	c.set.Visit(func(f *flag.Flag) {
		if slices.Contains(connectionFlags, f.Name) {
			words = append(words, "--"+f.Name, f.Value.String())
		}
	})
	return strings.Join(words, " ")
}

// ShellCommand returns the words with which a user can start this program
// again. arg is os.Args[0].
func ShellCommand(arg string) string {
	if !strings.Contains(filepath.ToSlash(arg), "/go-build") {
		return arg
	}
	// go run has built the file, and deletes it at the end.
	if _, err := os.Stat("examples/standalone"); err == nil {
		return "go run ./examples/standalone"
	}
	return "go run example.com/chat/examples/standalone@latest"
}
