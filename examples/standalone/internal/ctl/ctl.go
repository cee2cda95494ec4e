// Package ctl contains the tools of an operator, which are subcommands of
// examples/standalone. The tools for a running cluster use package rpc/admin,
// and the tools for backups and stopped nodes use package fsm/offline.
//
// Each tool prints text for people or, with --json, one object per line. Its
// errors end with the next step of the operator. A tool succeeds only if the
// work that it was asked for is done, by this call or by an earlier one. The
// guide for these tools is examples/docs/howto/troubleshoot.md.
package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// tool is a subcommand for operators.
type tool struct {
	name string

	// usage lists the arguments and then the flags, with optional ones in
	// brackets. It is the help text and also the definition: the tool accepts
	// exactly these flags, besides --json and the flags for connections.
	usage string

	description string
	run         func(context.Context, *call) error
}

// onlineTools connect to a running cluster.
var onlineTools = []tool{
	{"status", "[--ready] [--config-file]", "Show servers, fault tolerance, and problems with the next step", showStatus},
	{"diagnose", "", "Ask each server for its problems, and check all connections", diagnoseCluster},
	{"members", "", "Print one line per server, for scripts", listMembers},
	{"remove", "ID... [--yes]", "Remove servers", removeServers},
	{"change", "ID... [--yes]", "Remove all servers except these", changeServers},
	{"keep", "ID...", "Cancel the removal of servers", keepServers},
	{"transfer", "[ID]", "Make a voter the leader; without an ID, select one", transferLeadership},
	{"raise-level", "LEVEL [--yes]", "Complete an upgrade, which then cannot be rolled back", raiseLevel},
	{"backup", "--to FILE", "Write a backup", writeBackup},
	{"take-bucket", "--bucket URL [--config-file] [--yes]", "Make this cluster the owner of a bucket", takeBucket},
	{"import", "FILE [--dry-run] [--skip-errors] [--users] [--public]",
		"Import an export, other JSON Lines, or a ZIP archive of Slack", importHistory},
	{"export", "FILE [--key-prefix] [--user-list]",
		"Write users, rooms and messages as JSON Lines, with their files", exportData},
}

// offlineTools work on files, buckets and the data of stopped nodes.
var offlineTools = []tool{
	{"verify", "[PATH] [--bucket] [--config-file]", "Check a backup (- is stdin), a bucket, or a stopped node's data", verifyData},
	{"restore", "--data-dir DIR [--id] [--host] [--port] [--from] [--bucket] [--time] [--take-bucket] " +
		"[--reset-time] [--config-file]",
		"Create the first node of a new cluster from a file or a bucket", restoreBackup},
	{"drill", "--bucket URL [--time] [--config-file]", "Run a temporary copy of the backup, isolated from the cluster", runDrill},
	{"recover", "--data-dir DIR [--yes] [--lost] [--bucket] [--config-file]",
		"Continue with one node after a permanent loss of quorum", recoverNode},
	{"replay", "--data-dir COPY", "Test an upgrade on a copy of a stopped node's data directory", replayLog},
}

// AddCommands adds the tools to root, in two groups. nodeFlags are the flags of
// a node, which the tools with --config-file accept as well. serve runs the
// node of a drill until its context ends.
func AddCommands(root *cobra.Command, nodeFlags *pflag.FlagSet, serve func(context.Context, DrillNode) error) {
	root.AddGroup(&cobra.Group{ID: "online", Title: "Operate a running cluster:"},
		&cobra.Group{ID: "offline", Title: "Work on backups and stopped nodes:"})
	c := &call{node: nodeSettings{flags: nodeFlags}, serve: serve} // a program executes only one command
	all, connection := c.defineFlags()

	for _, t := range onlineTools {
		cmd := c.newCommand(t, all)
		cmd.GroupID = "online"
		cmd.Long = t.description + ".\n\n" + connectionHelp
		cmd.Flags().AddFlagSet(connection)
		c.acceptNodeSettings(cmd, t)
		root.AddCommand(cmd)
	}
	root.AddCommand(c.newAdminCommand(all, connection))

	for _, t := range offlineTools {
		cmd := c.newCommand(t, all)
		cmd.GroupID = "offline"
		cmd.Flags().AddFlag(connection.Lookup("json"))
		c.acceptNodeSettings(cmd, t)
		root.AddCommand(cmd)
	}

	for _, cmd := range root.Commands() {
		if name := cmd.Name(); name == "backup" || name == "verify" || name == "restore" || name == "drill" {
			cmd.Long = cmp.Or(cmd.Long, cmd.Short+".") + "\n\n" + config.BackupKeyHelp
		}
	}
}

// call is one execution of a tool.
type call struct {
	tool
	flags
	node     nodeSettings
	serve    func(context.Context, DrillNode) error
	in       io.Reader
	out      io.Writer
	progress progress
	keys     backupKeys    // see readBackupKeys
	cluster  *admin.Client // nil for offline tools, and for status --ready
}

// newCommand returns the command for a tool, with those flags of all that the
// usage of the tool names.
func (c *call) newCommand(t tool, all *pflag.FlagSet) *cobra.Command {
	use, _, _ := strings.Cut(t.name+" "+t.usage, " [--")
	cmd := &cobra.Command{Use: strings.TrimSpace(use), Short: t.description, Args: t.checkUsage}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c.tool = t
		c.set = cmd.Flags()
		c.arguments = args
		c.in = cmd.InOrStdin()
		c.out = cmd.OutOrStdout()
		c.progress = progress{log: cmd.ErrOrStderr()}
		defer c.progress.clear()
		return c.execute(cmd.Context())
	}

	for word := range strings.FieldsSeq(t.usage) {
		if name, ok := strings.CutPrefix(strings.Trim(word, "[]"), "--"); ok {
			cmd.Flags().AddFlag(all.Lookup(name))
		}
	}
	return cmd
}

// execute connects to the cluster if the tool needs it, and runs the tool.
func (c *call) execute(ctx context.Context) (err error) {
	online := c.set.Lookup("servers") != nil
	if online {
		if err := c.resolveConnection(); err != nil {
			return config.UsageErrorf("%w", err)
		}
	}
	if online && !c.ready {
		if c.cluster, err = c.connect(ctx); err != nil {
			return err
		}
		defer func() { _ = c.cluster.Close() }() // the tool has the result
	}

	if err = c.checkOneCluster(ctx); err == nil {
		err = c.run(ctx, c)
	}
	switch {
	case errors.Is(err, cli.ErrReported):
	case errors.Is(err, cli.ErrNotConfirmed):
		c.printRow(map[string]any{"done": false})
	case errors.Is(err, client.ErrNoLeader):
		// The original error would repeat the same response for each node.
		return fmt.Errorf("%w; the status command shows the next step", client.ErrNoLeader)
	}
	return err
}

// checkOneCluster fails during a split brain if the call cannot be undone,
// because the call may have reached the wrong cluster. The tool change is also
// checked without --yes, because it could report that nothing is to do.
func (c *call) checkOneCluster(ctx context.Context) error {
	needsCheck := c.yes || c.name == "change"
	if c.cluster == nil || !needsCheck {
		return nil
	}

	s, err := c.cluster.Status(ctx)
	if err == nil && hasFinding(s.Findings, cluster.SplitBrain) {
		return fmt.Errorf("nothing was done, because cluster %s has detected a split brain; "+
			"the status command shows the next step", s.ClusterID)
	}
	return err
}

// print prints a result: the formatted text or, with --json, the object.
func (c *call) print(object any, format string, args ...any) error {
	c.progress.clear()
	text := fmt.Sprintf(format, args...)
	if c.connection.JSON {
		text = cli.JSON(object)
	}
	_, err := fmt.Fprintf(c.out, "%s\n", text)
	return err
}

// note tells the operator something about a result. It uses the standard error,
// because scripts read the result.
func (c *call) note(format string, args ...any) {
	c.progress.clear()
	_, _ = fmt.Fprintln(c.progress.log, cli.Sanitize(fmt.Sprintf(format, args...))) // there is no other place
}

// command returns a command line for the operator to copy. It runs another tool
// on the same cluster.
func (c *call) command(words ...string) string {
	words = append([]string{ShellCommand(os.Args[0])}, words...)
	c.set.Visit(func(f *pflag.Flag) {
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

	// The go command has built the file, and may delete it.
	const program = "example.com/chat/examples/standalone"
	if _, err := os.Stat("examples/standalone"); err == nil {
		return "go run ./examples/standalone"
	}
	if module, _ := os.ReadFile("go.mod"); strings.Contains(string(module), program) {
		return "go tool standalone"
	}
	return "go run " + program + "@latest"
}
