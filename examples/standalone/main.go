// Command standalone runs nodes of a chat cluster.
//
// Without flags, it starts a cluster of three node processes on this machine
// and shows their state. With --smoke, it also kills the leader and checks that
// no message is lost. With --id, it runs one node. Subcommands are a terminal
// client and the tools of an operator; --help lists them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/ctl"
	"example.com/chat/examples/internal/demo"
	"example.com/chat/examples/internal/nearest"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	if len(os.Args) > 1 && os.Args[1] == "client" {
		code := cli.Run(ctx, "standalone client", os.Args[2:], os.Stdin, os.Stdout, os.Stderr)
		stop()
		os.Exit(code)
	}
	err := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stopped := ctx.Err() != nil && errors.Is(err, context.Cause(ctx))
	stop()
	var usage config.UsageError
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
	case errors.Is(err, ctl.ErrReported):
		os.Exit(1)
	case stopped:
		fmt.Fprintln(os.Stderr, "standalone: interrupted")
		os.Exit(1)
	case errors.As(err, &usage):
		printError(err)
		os.Exit(cli.ExitUsage)
	default:
		printError(err)
		os.Exit(1)
	}
}

// printError prints an error without the name of package chat, which means
// nothing to the user of this program.
func printError(err error) {
	fmt.Fprintf(os.Stderr, "standalone: %s\n", strings.TrimPrefix(err.Error(), "chat: "))
}

// flags contains the flags of the command line, without those of subcommands.
type flags struct {
	id, host, dataDir, join, configFile, secretFile, origins, proxies, metrics string
	push, listen                                                               string
	heartbeat                                                                  time.Duration
	port, expect, nodes                                                        int
	smoke, verbose, stopWithStdin, json                                        bool
	leave, readReplica                                                         bool
	tls                                                                        config.TLS
	// from --config-file: addresses by node ID
	servers map[string]string
}

const help = `standalone runs nodes of a chat cluster, a terminal client, and the tools of an
operator.

Nodes:
  standalone            run a demo cluster of three nodes on this machine
  standalone --smoke    test such a cluster: kill its leader under load
  standalone --id ID    run one node
  standalone node       run one node with flags from the environment
  standalone client     chat in this terminal; see standalone client --help
%s
"standalone TOOL --help" shows the arguments and flags of a tool.

For "standalone node", each flag of a node has a variable, such as CHAT_DATA_DIR
for --data-dir, and a key in --config-file, such as "data-dir". The command line
has priority over variables, and these have priority over the file.

All nodes of a cluster have the same secret. The first node creates it in the
parent of its data directory, for example in data/cluster.secret. Nodes and
tools on other machines need a copy of this file. Instead of the file, the
variable CHAT_CLUSTER_SECRET can contain the secret, at least 32 bytes.

Examples:
  standalone --id single --port 8001
  standalone --id a --host a --port 8001 --expect 3 --join a:8001,b:8001,c:8001
  standalone client --servers localhost:8001 register alice
  standalone status --servers localhost:8001

Flags of nodes:
`

// addNodeFlags adds the flags that configure one node.
func (f *flags) addNodeFlags(s *flag.FlagSet) {
	s.StringVar(&f.id, "id", "", "run one node with this `name`, which is unique in the cluster")
	s.IntVar(&f.port, "port", 0, "the `port` for clients and other nodes")
	s.StringVar(&f.host, "host", "", "the `host` name or IP address that clients and other nodes connect to\n(default localhost); with a name, the node listens on all addresses\nof this machine")
	s.StringVar(&f.listen, "listen", "", "listen on this `address`, such as :8443, if NAT or a container leads\n--host and --port to another address")
	s.DurationVar(&f.heartbeat, "heartbeat", 0, "replace a leader that is silent for this `time` (default 300ms); at least\nthree round trips between the nodes, and the same on all nodes")
	s.StringVar(&f.dataDir, "data-dir", "", "the data `directory` of the node (default ./data/ID);\nwithout --id, a directory that keeps the data of the demo cluster")
	s.StringVar(&f.join, "join", "", "join the cluster of the node with this `address`, host:port;\n"+
		"separate several addresses with commas; without --expect, the node\nnever forms a cluster")
	s.IntVar(&f.expect, "expect", 0, "the `number` of nodes that form a new cluster with those of --join,\nif there is no cluster; the same on all nodes")
	s.StringVar(&f.secretFile, "secret-file", "", "the `file` with the cluster secret (default cluster.secret in the parent\nof --data-dir; created if it does not exist)")
	s.StringVar(&f.origins, "origins", "", "the `origins` of further web pages that may call this node, such as\nhttps://app.example, and of this node behind a proxy; separate several\norigins with commas")
	s.StringVar(&f.proxies, "proxies", "", "the `addresses` of proxies that end TLS and set X-Forwarded-For, such as\n10.0.0.1 or 10.0.0.0/24; separate several addresses with commas")
	s.StringVar(&f.metrics, "metrics", "", "the `address` for Prometheus, such as localhost:9100; everybody who\nreaches it can read the metrics")
	s.StringVar(&f.push, "push", "", "send push notifications to browsers; push services can reach you at this\n`URL`, such as mailto:admin@example.com")
	s.BoolVar(&f.leave, "leave", false, "when the node is stopped, remove it from its cluster for good")
	s.BoolVar(&f.readReplica, "read-replica", false, "never become a voter, but have all data and serve clients")
	f.tls.AddFlags(s)
	s.BoolVar(&f.verbose, "verbose", false, "log also informational messages")
	s.BoolVar(&f.stopWithStdin, "stop-with-stdin", false, "stop when the standard input is closed")
}

func parseFlags(args []string, output io.Writer) (flags, error) {
	var f flags
	s := flag.NewFlagSet("standalone", flag.ContinueOnError)
	s.SetOutput(io.Discard)
	f.addNodeFlags(s)
	var nodeFlags []string // variables and --config-file can set them, too
	s.VisitAll(func(g *flag.Flag) { nodeFlags = append(nodeFlags, g.Name) })
	s.StringVar(&f.configFile, "config-file", "", "a JSON `file` with the nodes that form the cluster, and with values for\nother flags: {\"servers\":{\"ID\":\"host:port\"},\"data-dir\":\"data\"}")
	s.IntVar(&f.nodes, "nodes", demo.DefaultNodes, "the `number` of nodes of the demo cluster, 1 to 7")
	s.BoolVar(&f.json, "json", false, "print the events of the demo cluster as JSON, one object per line")
	s.BoolVar(&f.smoke, "smoke", false, "start three nodes, kill the leader under load, and count lost and\nduplicated messages")
	isNode := len(args) > 0 && args[0] == "node"
	if isNode {
		args = args[1:]
	}
	err := s.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprintf(output, help, ctl.Help())
		s.SetOutput(output)
		s.PrintDefaults()
		return f, err
	}
	switch {
	case err != nil:
		err = nearest.Flag(s, err)
	case s.NArg() > 0:
		err = unknownCommandError(s.Arg(0))
	case isNode:
		err = config.SetFromEnvironment(s, append([]string{"config-file"}, nodeFlags...)...)
	}
	if err == nil && f.configFile != "" {
		err = f.setFromFile(s, nodeFlags)
	}
	if err == nil && isNode && f.id == "" {
		err = errors.New("node: no --id and no CHAT_ID; choose a name, such as server1")
	}
	if err == nil && f.id == "" {
		s.Visit(func(g *flag.Flag) {
			if !slices.Contains([]string{"nodes", "data-dir", "json", "smoke", "verbose", "stop-with-stdin"}, g.Name) {
				err = fmt.Errorf("--%s is for one node and needs --id", g.Name)
			}
		})
	}
	if err == nil && (f.nodes < 1 || f.nodes > demo.MaxNodes) {
		err = fmt.Errorf("--nodes %d: want 1 to %d", f.nodes, demo.MaxNodes)
	}
	if err == nil && f.id != "" && (f.nodes != demo.DefaultNodes || f.json) {
		err = errors.New("--nodes and --json are for the demo cluster and cannot be combined with --id")
	}
	if err == nil && f.smoke && (f.nodes != demo.DefaultNodes || f.dataDir != "" || f.json) {
		err = errors.New("--smoke cannot be combined with --nodes, --data-dir or --json")
	}
	if err == nil && f.id != "" && f.smoke {
		err = errors.New("--smoke cannot be combined with --id")
	}
	if err != nil {
		return f, config.UsageErrorf("%w; see --help", err)
	}
	return f, nil
}

// run executes the program, except for the client subcommand, until ctx ends.
func run(ctx context.Context, args []string, in io.Reader, out, log io.Writer) error {
	if ok, err := ctl.Run(ctx, args, in, out); ok {
		return ctl.WithAdvice(err)
	}
	f, err := parseFlags(args, out)
	if err != nil {
		return err
	}
	if f.stopWithStdin {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		stdin := in
		go func() { // ends with standard input
			_, _ = io.Copy(io.Discard, stdin) // an error ends the input, too
			cancel()
		}()
		in = strings.NewReader("")
	}
	switch {
	case f.id != "":
		ignoreHangup(out)
		err = runNode(ctx, f, out, log)
	case f.smoke:
		err = demo.Smoke(ctx, out)
	default:
		err = demo.Run(ctx, demo.Options{Nodes: f.nodes, DataDir: f.dataDir, JSON: f.json}, in, out)
	}
	return ctl.WithAdvice(err)
}

// ignoreHangup ignores SIGHUP unless out is a terminal. The signal then does
// not mean that the user has left: tools send it after they have renewed a
// certificate, which a node notices by itself.
func ignoreHangup(out io.Writer) {
	if file, ok := out.(*os.File); ok && !term.IsTerminal(int(file.Fd())) {
		signal.Ignore(syscall.SIGHUP)
	}
}
