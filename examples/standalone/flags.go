package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/nearest"
	"example.com/chat/examples/standalone/internal/ctl"
	"example.com/chat/examples/standalone/internal/demo"
)

// flags contains the flags of a node and of the demo. The tools and the client
// have flags of their own.
type flags struct {
	id, host, listen, dataDir, join string
	secretFile, configFile          string
	origins, proxies, metrics, push string
	port, expect                    int
	bucket                          string
	heartbeat, backupWindow         time.Duration
	leave, readReplica              bool
	verbose, stopWithStdin          bool
	tls                             config.TLS
	servers                         map[string]string // addresses by node ID, from --config-file

	// These flags are for the demo and the smoke test.
	nodes       int
	smoke, json bool
}

// help is the text of --help before the flags. %s stands for the tools.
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

// addNodeFlags adds the flags that configure one node. Variables and
// --config-file can set these flags, too.
func (f *flags) addNodeFlags(s *flag.FlagSet) {
	s.StringVar(&f.id, "id", "", "run one node with this `name`, which is unique in the cluster")
	s.IntVar(&f.port, "port", 0, "the `port` for clients and other nodes")
	s.StringVar(&f.host, "host", "", "the `host` name or IP address that clients and other nodes connect to\n"+
		"(default localhost); with a name, the node listens on all addresses\nof this machine")
	s.StringVar(&f.listen, "listen", "", "listen on this `address`, such as :8443, if NAT or a container leads\n"+
		"--host and --port to another address")
	s.DurationVar(&f.heartbeat, "heartbeat", 0,
		"replace a leader that is silent for this `time` (default 300ms); at least\n"+
			"three round trips between the nodes, and the same on all nodes")
	s.StringVar(&f.dataDir, "data-dir", "", "the data `directory` of the node (default ./data/ID);\n"+
		"without --id, a directory that keeps the data of the demo cluster")
	s.StringVar(&f.join, "join", "", "join the cluster of the node with this `address`, host:port or a URL;\n"+
		"separate several addresses with commas; without --expect, the node\nnever forms a cluster")
	s.IntVar(&f.expect, "expect", 0, "the `number` of nodes that form a new cluster with those of --join,\n"+
		"if there is no cluster; the same on all nodes")
	s.StringVar(&f.secretFile, "secret-file", "",
		"the `file` with the cluster secret (default cluster.secret in the parent\n"+
			"of --data-dir; created if it does not exist)")
	s.StringVar(&f.bucket, "bucket", "", "store files at this `URL`, such as s3://BUCKET/PREFIX, or in a directory\n"+
		"that all nodes share (default for a single node: cluster.bucket in the\nparent of --data-dir)")
	s.Func("backup-window", "back up each second to the bucket, so that a restore can go back this\n"+
		"`time`, such as 7d; deleted messages stay there up to twice as long", func(text string) (err error) {
		f.backupWindow, err = config.ParseDuration(text)
		return err
	})
	s.StringVar(&f.origins, "origins", "", "the `origins` of further web pages that may call this node, such as\n"+
		"https://app.example, and of this node behind a proxy; separate several\norigins with commas")
	s.StringVar(&f.proxies, "proxies", "", "the `addresses` of proxies that end TLS and set X-Forwarded-For, such as\n"+
		"10.0.0.1 or 10.0.0.0/24; separate several addresses with commas")
	s.StringVar(&f.metrics, "metrics", "", "the `address` for Prometheus, such as localhost:9100; everybody who\n"+
		"reaches it can read the metrics")
	s.StringVar(&f.push, "push", "", "send push notifications to browsers; push services can reach you at this\n"+
		"`URL`, such as mailto:admin@example.com")
	s.BoolVar(&f.leave, "leave", false, "when the node is stopped, remove it from its cluster for good")
	s.BoolVar(&f.readReplica, "read-replica", false, "never become a voter, but have all data and serve clients")
	f.tls.AddFlags(s)
	s.BoolVar(&f.verbose, "verbose", false, "log also informational messages")
	s.BoolVar(&f.stopWithStdin, "stop-with-stdin", false, "stop when the standard input is closed")
}

// parseFlags reads the flags from the arguments, from the environment if the
// first argument is "node", and from --config-file. After --help or --version,
// it prints the answer and returns [flag.ErrHelp]. All other errors are a
// [config.UsageError].
func parseFlags(args []string, output io.Writer) (flags, error) {
	var f flags
	s := flag.NewFlagSet("standalone", flag.ContinueOnError)
	s.SetOutput(io.Discard)
	f.addNodeFlags(s)
	var nodeFlags []string
	s.VisitAll(func(g *flag.Flag) { nodeFlags = append(nodeFlags, g.Name) })
	s.StringVar(&f.configFile, "config-file", "",
		"a JSON `file` with the nodes that form the cluster, and with values for\n"+
			`other flags: {"servers":{"ID":"host:port"},"data-dir":"data"}`)
	s.IntVar(&f.nodes, "nodes", demo.DefaultNodes, "the `number` of nodes of the demo cluster, 1 to 7")
	s.BoolVar(&f.json, "json", false, "print the events of the demo cluster as JSON, one object per line")
	s.BoolVar(&f.smoke, "smoke", false,
		"start three nodes, kill the leader under load, and count lost and\nduplicated messages")
	showVersion := s.Bool("version", false, "print the version of this program")
	isNode := len(args) > 0 && args[0] == "node"
	if isNode {
		args = args[1:]
	}
	err := s.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		_, _ = fmt.Fprintf(output, help, ctl.Help())
		s.SetOutput(output)
		s.PrintDefaults()
		return f, err
	case err != nil:
		err = nearest.Flag(s, err)
	case *showVersion:
		_, _ = fmt.Fprintln(output, "standalone", version(), runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH)
		return f, flag.ErrHelp
	case s.NArg() > 0:
		err = unknownCommandError(s.Arg(0))
	case isNode:
		err = config.SetFromEnvironment(s, append([]string{"config-file"}, nodeFlags...)...)
	}
	if err == nil && f.configFile != "" {
		err = f.setFromFile(s, nodeFlags)
	}
	if err == nil {
		err = f.checkCombination(s, isNode)
	}
	if err != nil {
		return f, config.UsageErrorf("%w; see --help", err)
	}
	return f, nil
}

// version returns the version that the go command has recorded: a tag such as
// v0.1.0, the time and hash of a commit, or "(devel)".
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}

// setFromFile reads --config-file. It sets those of the named flags that
// neither the command line nor the environment has set.
func (f *flags) setFromFile(s *flag.FlagSet, names []string) error {
	c, err := config.Read(f.configFile)
	if err != nil {
		return err
	}
	f.servers = c.Servers
	if err := c.SetFlags(s, names); err != nil {
		return fmt.Errorf("%s: %w", f.configFile, err)
	}
	return nil
}

// checkCombination refuses a mixture of flags for a node, for the demo and for
// the smoke test, because the program would ignore some of these flags.
func (f flags) checkCombination(s *flag.FlagSet, isNode bool) error {
	nodeFlag := ""
	s.Visit(func(g *flag.Flag) {
		if !slices.Contains([]string{"nodes", "data-dir", "json", "smoke", "verbose", "stop-with-stdin"}, g.Name) {
			nodeFlag = g.Name
		}
	})
	switch hasDemoFlag := f.nodes != demo.DefaultNodes || f.json; {
	case f.id == "" && isNode:
		return errors.New("node: no --id and no CHAT_ID; choose a name, such as server1")
	case f.id == "" && nodeFlag != "":
		return fmt.Errorf("--%s is for one node and needs --id", nodeFlag)
	case f.nodes < 1 || f.nodes > demo.MaxNodes:
		return fmt.Errorf("--nodes %d: want 1 to %d", f.nodes, demo.MaxNodes)
	case f.id != "" && hasDemoFlag:
		return errors.New("--nodes and --json are for the demo cluster and cannot be combined with --id")
	case f.smoke && (hasDemoFlag || f.dataDir != ""):
		return errors.New("--smoke cannot be combined with --nodes, --data-dir or --json")
	case f.smoke && f.id != "":
		return errors.New("--smoke cannot be combined with --id")
	}
	return nil
}

// unknownCommandError returns an error that names the most similar command, if
// there is one.
func unknownCommandError(word string) error {
	if near := nearest.Name(word, append([]string{"node", "client"}, ctl.Names()...)); near != "" {
		return fmt.Errorf("unknown command %q (did you mean %q?)", word, near)
	}
	return fmt.Errorf("unknown command %q; --help lists the commands", word)
}
