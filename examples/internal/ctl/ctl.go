// Package ctl contains the tools of an operator, which are subcommands of
// examples/standalone.
package ctl

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/nearest"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

const (
	// connectTimeout limits the time until a node has answered. That takes two
	// connections, and a slow name server delays each of them.
	connectTimeout = 30 * time.Second
	// electionTime is longer than the usual election of a leader.
	electionTime = time.Second
	// answerTimeout limits the time for the answers of single nodes.
	answerTimeout = 2 * time.Second
)

// connectionFlags are the flags of online tools that variables such as
// CHAT_SERVERS can replace.
var connectionFlags = []string{"servers", "secret-file", "tls-ca", "tls-cert", "tls-key"}

const connectionHelp = `
CHAT_SERVERS, CHAT_SECRET_FILE, CHAT_TLS_CA, CHAT_TLS_CERT and CHAT_TLS_KEY
replace the flags of these names.
`

// tool is a subcommand for operators. It accepts the flags that usage contains
// and, if it is online, those for connections.
type tool struct {
	name, usage, description string
	online                   bool // it connects to a running cluster
	run                      func(ctx context.Context, t *toolFlags, in io.Reader, out io.Writer) error
}

// tools returns all tools, in the order of the help.
func tools() []tool {
	return []tool{
		{"status", "[--ready]", "show servers, tolerated failures, and problems with the next step", true, showStatus},
		{"diagnose", "", "ask each server for its problems, and check all connections", true, diagnoseCluster},
		{"members", "", "print one line per server, for scripts", true, listMembers},
		{"remove", "ID... [--yes]", "remove servers; without --yes, only show the steps", true, removeServers},
		{"change", "ID... [--yes]", "remove all servers except these; without --yes, only show the steps", true, changeServers},
		{"keep", "ID...", "cancel the removal of servers", true, keepServers},
		{"transfer", "[ID]", "make a voter the leader; without an ID, select one", true, transferLeadership},
		{"backup", "--to FILE", "write a backup", true, writeBackup},
		// see runAdmin
		{"admin", "COMMAND", "manage accounts, rooms, reports and settings", true, nil},
		{"verify", "PATH", "check a backup (- reads it from the input) or a stopped node's data", false, verifyData},
		{"restore", "--from FILE --id ID --port PORT --data-dir DIR [--host HOST] [--reset-time]",
			"create the first node of a new cluster from a backup", false, restoreBackup},
		{"recover", "--data-dir DIR [--lost ID,...]", "continue with one node after the permanent loss of the majority", false, recoverNode},
		{"replay", "--data-dir COPY", "test an upgrade on a copy of a stopped node's data directory", false, replayLog},
	}
}

// Help returns the part of the help that lists the tools.
func Help() string {
	var b strings.Builder
	for _, online := range []bool{true, false} {
		title := "Tools for files and stopped nodes"
		if online {
			title = "Tools for a running cluster"
		}
		fmt.Fprintf(&b, "\n%s:\n", title)
		for _, t := range tools() {
			if t.online == online {
				fmt.Fprintf(&b, "  %-8s  %s\n", t.name, t.description)
			}
		}
	}
	return b.String()
}

// Names returns the names of the tools.
func Names() (names []string) {
	for _, t := range tools() {
		names = append(names, t.name)
	}
	return names
}

// toolFlags contains the flags and the arguments of a tool.
type toolFlags struct {
	*flag.FlagSet
	tool
	adminFlags
	arguments                   []string
	connection                  config.Connection
	servers                     []string
	tls                         *tls.Config // nil without TLS
	secretFile                  string
	cluster                     *admin.Client // of an online tool
	from, to, id, host, dataDir string
	lost                        string // node IDs, separated by commas
	port                        int
	yes, ready, resetTime       bool
}

// Run runs the tool that args[0] names. ok is false if there is no such
// tool.
func Run(ctx context.Context, args []string, in io.Reader, out io.Writer) (ok bool, err error) {
	if len(args) == 0 {
		return false, nil
	}
	all := tools()
	i := slices.IndexFunc(all, func(t tool) bool { return t.name == args[0] })
	if i < 0 {
		return false, nil
	}
	if args[0] == "admin" {
		return true, runAdmin(ctx, args[1:], in, out)
	}
	return true, all[i].execute(ctx, args[1:], in, out)
}

// execute parses the flags and the arguments of a tool, and runs it.
func (selected tool) execute(ctx context.Context, args []string, in io.Reader, out io.Writer) error {
	t := newToolFlags(selected)
	err := t.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprintf(out, "%s\n  %s\n\nFlags:\n", breakSynopsis(t.synopsis()), t.description)
		t.SetOutput(out)
		t.PrintDefaults()
		if t.online {
			_, _ = fmt.Fprint(out, connectionHelp)
		}
		return nil
	}
	if err != nil {
		return t.wrapUsage(err)
	}
	if t.online && !t.ready {
		if t.cluster, err = t.connect(ctx); err != nil {
			return err
		}
		defer func() { _ = t.cluster.Close() }() // the tool has the result
	}
	if err = t.checkOneCluster(ctx); err == nil {
		err = t.run(ctx, t, in, out)
	}
	switch {
	case errors.Is(err, errNotConfirmed):
		err = t.print(out, map[string]any{"done": false}, "nothing was done; add --yes to execute the steps")
	case errors.Is(err, client.ErrNoLeader):
		// without the answer of each node
		err = fmt.Errorf("%w; the command status shows which nodes to start", client.ErrNoLeader)
	}
	return err
}

// checkOneCluster fails if a command that cannot be undone may have reached the
// wrong one of two clusters. The command change can report success without
// --yes.
func (t *toolFlags) checkOneCluster(ctx context.Context) error {
	if !t.yes && t.name != "change" {
		return nil
	}
	s, err := t.cluster.Status(ctx)
	if err == nil && hasFinding(s.Findings, cluster.SecondCluster) {
		return fmt.Errorf("nothing was done, because cluster %s has met a second cluster; the command status shows the next step", s.ClusterID)
	}
	return err
}

func (t *toolFlags) synopsis() string {
	return strings.TrimSpace("standalone " + t.name + " " + t.usage)
}

// breakSynopsis breaks a line before optional flags, so that it fits into 80
// columns.
func breakSynopsis(line string) string {
	if len(line) > 80 {
		if i := strings.LastIndex(line[:81], " ["); i > 4 {
			return line[:i] + "\n" + breakSynopsis("   "+line[i:])
		}
	}
	return line
}

// wrapUsage returns the usageError for a mistake in the flags or the arguments.
func (t *toolFlags) wrapUsage(err error) error {
	return config.UsageErrorf("%s: %w; usage: %s", t.name, err, t.synopsis())
}

// newToolFlags returns the flags that a tool accepts.
func newToolFlags(selected tool) *toolFlags {
	t := &toolFlags{FlagSet: flag.NewFlagSet(selected.name, flag.ContinueOnError), tool: selected}
	t.SetOutput(io.Discard)
	all := flag.NewFlagSet("", flag.ContinueOnError)
	all.StringVar(&t.from, "from", "", "the backup `file`, or - for the standard input")
	all.StringVar(&t.to, "to", "", "the new backup `file`, or - for the standard output")
	all.StringVar(&t.id, "id", "", "the `name` of the node")
	all.StringVar(&t.host, "host", "localhost", "the `host` name or IP address of the node")
	all.IntVar(&t.port, "port", 0, "the `port` of the node")
	all.StringVar(&t.dataDir, "data-dir", "", "the data `directory` of the node")
	all.StringVar(&t.lost, "lost", "", "the `names` of all other servers, separated by commas; name them only\n"+
		"if they can never run again with their data; if the directory is\ndamaged, also name its node")
	all.BoolVar(&t.ready, "ready", false, "print nothing; the exit code is 0 if all nodes of --servers serve\nclients, and otherwise 1")
	all.BoolVar(&t.resetTime, "reset-time", false, "set the time of the log back to the clock of this machine; if the\nclock is behind, messages expire too early")
	all.BoolVar(&t.yes, "yes", false, "execute the steps; without this flag, they are only shown")
	t.addTo(all)
	all.VisitAll(func(f *flag.Flag) {
		if strings.Contains(t.usage, "--"+f.Name) {
			t.Var(f.Value, f.Name, f.Usage)
		}
	})
	if t.online {
		t.connection.AddFlags(t.FlagSet)
		t.StringVar(&t.secretFile, "secret-file", "", "the `file` with the cluster secret (default data/cluster.secret)")
	} else {
		t.BoolVar(&t.connection.JSON, "json", false, "print one JSON object per line")
	}
	return t
}

// parse parses flags and arguments in any order, and checks that the required
// ones are there.
func (t *toolFlags) parse(args []string) error {
	for {
		if err := t.FlagSet.Parse(args); err != nil {
			return nearest.Flag(t.FlagSet, err)
		}
		if t.NArg() == 0 {
			break
		}
		t.arguments = append(t.arguments, t.Arg(0))
		args = t.Args()[1:]
	}
	if t.online {
		err := config.SetFromEnvironment(t.FlagSet, connectionFlags...)
		if err == nil {
			t.servers, err = t.connection.Servers()
		}
		if err == nil && len(t.servers) == 0 {
			err = errors.New("no servers; use a flag such as --servers localhost:8001, or the variable CHAT_SERVERS")
		}
		if err == nil {
			t.tls, err = t.connection.TLS.Config()
		}
		if err != nil {
			return err
		}
	}
	return t.checkUsage()
}

// checkUsage compares the flags and the number of arguments with those that
// usage contains. Those in brackets are optional.
func (t *toolFlags) checkUsage() error {
	most := 0
	for i, w := range strings.Fields(t.usage) {
		if strings.Contains(w, "--") { // the arguments precede the flags
			break
		}
		name, repeats := strings.CutSuffix(w, "...")
		if i >= len(t.arguments) && !strings.HasPrefix(name, "[") {
			return fmt.Errorf("%s is missing", name)
		}
		if most = i + 1; repeats {
			most = math.MaxInt
		}
	}
	if len(t.arguments) > most {
		return fmt.Errorf("unexpected argument %q", t.arguments[most])
	}
	for w := range strings.FieldsSeq(t.usage) {
		if name, required := strings.CutPrefix(w, "--"); required && t.Lookup(name).Value.String() == t.Lookup(name).DefValue {
			return fmt.Errorf("--%s is missing", name)
		}
	}
	return nil
}

// print prints a result as text or, with --json, as an object.
func (t *toolFlags) print(out io.Writer, object any, format string, args ...any) error {
	text := fmt.Appendf(nil, format, args...)
	if t.connection.JSON {
		text, _ = json.Marshal(object) // cannot fail for strings, numbers and times
	}
	_, err := fmt.Fprintf(out, "%s\n", text)
	return err
}

// command returns a command of this program for the same cluster.
func (t *toolFlags) command(words ...string) string {
	words = append([]string{ShellCommand(os.Args[0])}, words...)
	t.Visit(func(f *flag.Flag) {
		if slices.Contains(connectionFlags, f.Name) {
			words = append(words, "--"+f.Name, f.Value.String())
		}
	})
	return strings.Join(words, " ")
}

// connect connects to the cluster. The caller must close the connection.
func (t *toolFlags) connect(ctx context.Context) (*admin.Client, error) {
	secrets, err := config.FindSecrets(t.secretFile, filepath.Join("data", config.SecretName))
	switch {
	case errors.Is(err, fs.ErrNotExist) && t.secretFile == "" && t.tls != nil && t.tls.GetClientCertificate != nil:
		// A host program may identify its nodes and operators by certificates.
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("read the cluster secret: %w; use --secret-file with the file of the nodes", err)
	case err != nil:
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := config.CheckServers(ctx, t.servers, t.tls); errors.As(err, new(config.TLSError)) {
		return nil, config.UsageErrorf("%w", err)
	} else if err != nil {
		return nil, fmt.Errorf("%w; start a node, or correct --servers", err)
	}
	c, err := admin.Dial(ctx, admin.Options{Addresses: t.servers, ClusterSecret: secrets.Current, OldClusterSecret: secrets.Old, PeerTLS: t.tls})
	if err != nil {
		return nil, fmt.Errorf("%w; check that --secret-file is the file of the nodes, and that they use it without its line break", err)
	}
	return c, nil
}

// requestStatus returns the status of the leader or, if no leader is elected
// within electionTime, that of another node with an empty Leader.
func (t *toolFlags) requestStatus(ctx context.Context) (cluster.Status, error) {
	for start := time.Now(); ; {
		s, err := t.cluster.Status(ctx)
		if err != nil || s.Role == cluster.Leader {
			return s, err
		}
		if time.Since(start) > electionTime {
			s.Leader, s.FailuresTolerated = "", -1
			t.callServers(ctx, s.Servers)
			return s, nil
		}
		select {
		case <-time.After(stepInterval):
		case <-ctx.Done():
			return s, context.Cause(ctx)
		}
	}
}

// callServers clears Alive for those servers that accept no connection. Without
// a leader, a node knows only from gossip which servers answer, with a delay of
// some seconds.
func (t *toolFlags) callServers(ctx context.Context, servers []cluster.Server) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for i := range servers {
		calls.Go(func() {
			servers[i].Alive = servers[i].Alive && config.CheckServers(ctx, []string{servers[i].Address}, t.tls) == nil
		})
	}
	calls.Wait()
}

// ShellCommand returns the command that starts this program. arg is os.Args[0].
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
