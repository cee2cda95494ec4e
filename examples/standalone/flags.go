package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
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
	bucket, zone                    string
	heartbeat, backupWindow         time.Duration
	leave, readReplica, restore     bool
	verbose, stopWithStdin          bool
	linkPreviews                    bool
	tls                             config.TLS
	voiceMessages                   bool
	backend                         backendFlags
	servers                         map[string]string // addresses by node ID, from --config-file

	// These fields are only for a drill.
	readOnlyBucket bool
	drillLogin     *ctl.DrillLogin

	// These flags are for the demo and the smoke test.
	nodes       int
	smoke, json bool
}

const rootHelp = `standalone runs the nodes of a chat cluster, a terminal client, and the tools of
an operator. Without a command, it runs a demo cluster or, with --id, one node.
In an emergency, read ` + ctl.EmergencyPage + "."

const rootExamples = `  standalone                            # run a demo cluster of three nodes
  standalone --smoke                    # kill the leader of such a cluster
  standalone --id single --port 8001    # run one node
  standalone client --servers localhost:8001 register alice
  standalone status --servers localhost:8001`

const nodeHelp = `Run one node.

Each flag has a variable, such as CHAT_DATA_DIR for --data-dir, and a key in
--config-file, such as "data-dir". The command line has priority over variables,
and these have priority over the file. Without the word "node", standalone
accepts the same flags, but ignores their variables.

All nodes of a cluster have the same secret. The first node creates it in the
parent of its data directory, for example in data/cluster.secret. Nodes and
tools on other machines need a copy of this file. Instead of the file, the
variable CHAT_CLUSTER_SECRET can contain the secret, at least 32 bytes.

` + backendHelp + "\n\n" + config.BackupKeyHelp

// newCommand returns the program with all its commands. It calls serve to run a
// node or the demo, after it has stored their flags in f.
func (f *flags) newCommand(serve func(*cobra.Command, []string) error) *cobra.Command {
	root := &cobra.Command{
		Use:     "standalone",
		Long:    rootHelp,
		Example: rootExamples,
		Args:    cli.NoCommand,
		PreRunE: f.resolve,
		RunE:    serve,
		Version: version() + " " + runtime.Version() + " " + runtime.GOOS + "/" + runtime.GOARCH,
	}
	root.SetVersionTemplate("standalone {{.Version}}\n")

	s := root.Flags()
	s.SetInterspersed(false) // an unknown command matters more than its flags
	f.addNodeFlags(s)
	s.VisitAll(func(g *pflag.Flag) { // "help node" shows all
		g.Hidden = !slices.Contains([]string{"id", "port", "data-dir", "join", "config-file"}, g.Name)
	})
	s.IntVar(&f.nodes, "nodes", demo.DefaultNodes, "the `number` of nodes of the demo cluster, 1 to 7")
	s.BoolVar(&f.json, "json", false, "print the events of the demo cluster as JSON, one object per line")
	s.BoolVar(&f.smoke, "smoke", false,
		"start three nodes, kill the leader under load, and count lost and duplicated messages")

	node := &cobra.Command{
		Use:     "node",
		Short:   `Run one node; "help node" shows all flags of a node`,
		GroupID: "chat",
		Long:    nodeHelp,
		Example: "  standalone node --id a --host a --port 8001 \\\n    --expect 3 --join a:8001,b:8001,c:8001",
		Args:    cobra.NoArgs,
		PreRunE: f.resolve,
		RunE:    serve,
	}
	f.addNodeFlags(node.Flags())
	client := cli.NewCommand("client", os.Stdin)
	client.GroupID = "chat"

	root.AddGroup(&cobra.Group{ID: "chat", Title: "Serve and chat:"})
	root.AddCommand(node, client)
	ctl.AddCommands(root, node.Flags(), serveDrill)
	return root
}

// addNodeFlags adds the flags that configure one node.
func (f *flags) addNodeFlags(s *pflag.FlagSet) {
	s.StringVar(&f.id, "id", "", "run one node with this `name`, which is unique in the cluster")
	s.IntVar(&f.port, "port", 0, "the `port` for clients and other nodes")
	s.StringVar(&f.host, "host", "", "the `host` name or IP address that clients and other nodes connect to "+
		"(default localhost); with a name, the node listens on all addresses of this machine")
	s.StringVar(&f.listen, "listen", "", "listen on this `address`, such as :8443, if NAT or a container leads "+
		"--host and --port to another address")
	s.DurationVar(&f.heartbeat, "heartbeat", 0,
		"replace a leader that is unresponsive for this `time` (default 1s); at least "+
			"four round trips between the nodes and four syncs of a disk, and the same on all nodes")
	s.StringVar(&f.dataDir, "data-dir", "", "the data `directory` of the node (default ./data/ID); "+
		"without --id, a directory that keeps the data of the demo cluster")
	s.StringVar(&f.join, "join", "", "join the cluster of the node with this `address`, host:port or a URL; "+
		"separate several addresses with commas; without --expect, the node never forms a cluster")
	s.IntVar(&f.expect, "expect", 0, "the `number` of nodes that form a new cluster with those of --join, "+
		"if there is no cluster; the same on all nodes")
	s.StringVar(&f.secretFile, "secret-file", "",
		"the `file` with the cluster secret (default cluster.secret in the parent "+
			"of --data-dir; created if it does not exist)")

	s.StringVar(&f.bucket, "bucket", "", "store files at this `URL`, such as s3://BUCKET/PREFIX, or in a directory "+
		"that all nodes share (default for a single node: cluster.bucket in the parent of --data-dir)")
	s.Func("backup-window", "back up to the bucket each second, for point-in-time recovery within this "+
		"`time`, such as 7d; deleted messages stay there up to twice as long; only the first value, "+
		"which admin update-settings changes", func(text string) (err error) {
		f.backupWindow, err = config.ParseRetention(text)
		return err
	})
	s.BoolVar(&f.restore, "restore", false, "if all nodes have empty data directories, continue from the backup in "+
		"the bucket as soon as its cluster has stopped; a node with data ignores this flag")

	s.StringVar(&f.origins, "origins", "", "the `origins` of further web pages that may call this node, such as "+
		"https://app.example, and of this node behind a proxy; separate several origins with commas")
	s.BoolVar(&f.voiceMessages, "voice-messages", false, "let the users of the node's web page record voice messages")
	s.StringVar(&f.proxies, "proxies", "", "the `addresses` of proxies that end TLS and set X-Forwarded-For, such as "+
		"10.0.0.1 or 10.0.0.0/24; separate several addresses with commas")
	s.StringVar(&f.metrics, "metrics", "", "the `address` for Prometheus, such as localhost:9100; everybody who "+
		"reaches it can read the metrics")
	s.StringVar(&f.push, "push", "", "send push notifications to browsers; push services can reach you at this "+
		"`URL`, such as mailto:admin@example.com")
	s.BoolVar(&f.linkPreviews, "link-previews", false, "show the title of the first link in each message; "+
		"the linked site sees a request from the node")

	s.BoolVar(&f.leave, "leave", false, "when the node is stopped, remove it from its cluster for good")
	s.BoolVar(&f.readReplica, "read-replica", false, "never become a voter, but have all data and serve clients")
	s.StringVar(&f.zone, "zone", "", "the `name` of the node's availability zone, such as eu-west-1a; "+
		"the cluster spreads its voters over the zones")
	f.tls.AddFlags(s)
	f.backend.addFlags(s)
	s.BoolVar(&f.verbose, "verbose", false, "log also informational messages")
	s.BoolVar(&f.stopWithStdin, "stop-with-stdin", false, "stop when the standard input is closed")
	s.StringVar(&f.configFile, "config-file", "", "a JSON `file` with the nodes that form the cluster, and with "+
		`values for other flags: {"servers":{"ID":"host:port"}, "data-dir":"data"}`)
}

// resolve completes the flags from --config-file and, for the command node,
// from the environment. It then checks their combination.
func (f *flags) resolve(cmd *cobra.Command, _ []string) (err error) {
	var names []string
	nodeFlags := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(flags).addNodeFlags(nodeFlags)
	nodeFlags.VisitAll(func(g *pflag.Flag) { names = append(names, g.Name) })

	s := cmd.Flags()
	isNode := cmd.HasParent()
	if isNode {
		err = config.SetFromEnvironment(s, names...)
	}
	if err == nil && f.configFile != "" {
		err = f.setFromFile(s, slices.DeleteFunc(names, func(name string) bool { return name == "config-file" }))
	}
	if err == nil {
		err = f.checkCombination(s, isNode)
	}
	if err != nil {
		return config.UsageErrorf("%w", err)
	}

	if f.id == "" {
		return f.backend.ignoreSecrets()
	}
	return nil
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
func (f *flags) setFromFile(s *pflag.FlagSet, names []string) error {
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

// checkCombination rejects a mixture of flags for a node, for the demo and for
// the smoke test, because the program would ignore some of these flags.
func (f flags) checkCombination(s *pflag.FlagSet, isNode bool) error {
	nodeFlag := ""
	s.Visit(func(g *pflag.Flag) {
		if !slices.Contains([]string{"nodes", "data-dir", "json", "smoke", "verbose", "stop-with-stdin"}, g.Name) {
			nodeFlag = g.Name
		}
	})

	switch hasDemoFlag := f.nodes != demo.DefaultNodes || f.json; {
	case f.id == "" && isNode:
		return errors.New("node: no --id and no CHAT_ID; choose a name, such as server1, " +
			"or give the settings of a node in --config-file or CHAT_CONFIG_FILE; " +
			"if the node belongs to your own program, start that program instead")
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
