package ctl

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/bucketurl"
)

// nodeSettingsHelp is a paragraph in the help of each tool with --config-file.
const nodeSettingsHelp = `The command accepts the flags, the variables and the --config-file of a node,
and ignores the settings that it does not need.`

// nodeSettings are the settings of a node, as a tool for emergencies has
// received them.
type nodeSettings struct {
	flags   *pflag.FlagSet    // all flags of a node; only their definitions are used
	typed   []string          // the names of those on the command line
	servers map[string]string // from --config-file
}

// ignoredValue is the value of a flag that only a node needs.
type ignoredValue struct{ text string }

func (v *ignoredValue) String() string { return v.text }
func (v *ignoredValue) Type() string   { return "string" }

func (v *ignoredValue) Set(text string) error {
	v.text = text
	return nil
}

// acceptNodeSettings makes a tool with --config-file accept all settings of a
// node, so that nobody has to retype them during an outage.
func (c *call) acceptNodeSettings(cmd *cobra.Command, t tool) {
	if cmd.Flags().Lookup("config-file") == nil {
		return
	}

	cmd.Long = cmp.Or(cmd.Long, cmd.Short+".") + "\n\n" + nodeSettingsHelp
	c.node.flags.VisitAll(func(f *pflag.Flag) {
		if cmd.Flags().Lookup(f.Name) == nil {
			cmd.Flags().AddFlag(&pflag.Flag{
				Name:        f.Name,
				Usage:       f.Usage,
				Value:       new(ignoredValue),
				NoOptDefVal: f.NoOptDefVal,
				Hidden:      true,
			})
		}
	})

	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 { // "verify PATH" needs no bucket
			if err := c.node.read(cmd.Flags()); err != nil {
				return err
			}
			if err := c.node.setDefaults(cmd.Flags()); err != nil {
				return err
			}
		}
		return t.checkUsage(cmd, args)
	}
}

// read completes the flags in s from the environment and from --config-file,
// with the priorities of a node.
func (n *nodeSettings) read(s *pflag.FlagSet) error {
	var names []string
	n.flags.VisitAll(func(f *pflag.Flag) {
		names = append(names, f.Name)
		if s.Changed(f.Name) {
			n.typed = append(n.typed, f.Name)
		}
	})
	if err := config.SetFromEnvironment(s, names...); err != nil {
		return err
	}

	name := valueOf(s, "config-file")
	if name == "" {
		return nil
	}
	file, err := config.Read(name)
	if err != nil {
		return err
	}
	n.servers = file.Servers
	if err := file.SetFlags(s, names); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// setDefaults gives the flags that are still unset the values that the node
// would use.
func (n *nodeSettings) setDefaults(s *pflag.FlagSet) error {
	id := valueOf(s, "id")
	if id == "" && valueOf(s, "data-dir") == "" {
		return nil
	}

	host, port, _ := net.SplitHostPort(n.servers[id]) // both are empty without an address
	dataDir := cmp.Or(valueOf(s, "data-dir"), filepath.Join("data", id))
	defaults := map[string]string{"host": host, "port": port, "data-dir": dataDir}
	usesBucket := valueOf(s, "from") == "" || valueOf(s, "take-bucket") == "true"
	if dir := bucketurl.Default(dataDir); usesBucket && exists(dir) {
		defaults["bucket"] = dir
	}

	if s.Lookup("servers") != nil {
		port = cmp.Or(valueOf(s, "port"), port)
		if port != "" && config.Getenv("CHAT_SERVERS") == "" {
			own := net.JoinHostPort(cmp.Or(valueOf(s, "host"), host, "localhost"), port)
			addrs := []string{own}
			// status also asks the others, because this node may be lost.
			if valueOf(s, "ready") == "false" {
				all := slices.Sorted(maps.Values(n.servers))
				others := slices.DeleteFunc(all, func(a string) bool { return a == own })
				addrs = append(addrs, others...)
			}
			defaults["servers"] = strings.Join(addrs, ",")
		}

		file := filepath.Join(dataDir, "..", config.SecretName)
		if exists(file) && os.Getenv("CHAT_CLUSTER_SECRET") == "" {
			defaults["secret-file"] = file
		}
	}

	for name, value := range defaults {
		if value != "" && !s.Changed(name) {
			if err := s.Set(name, value); err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
		}
	}
	return nil
}

// nodeCommand returns the command that starts the node which restore has
// created. The node of a drill gets no other settings, because they could
// connect it to the real cluster.
func (c *call) nodeCommand(address string, isDrill bool) string {
	words := []string{ShellCommand(os.Args[0])}
	names := []string{"id", "host", "port", "data-dir", "bucket"}
	if !isDrill {
		words = append(words, "node")
		names = append(names, c.node.typed...)
		names = append(names, "config-file")
		if c.node.servers != nil && c.node.servers[c.id] != address {
			// The node would reject a file that has another address for it.
			names = slices.DeleteFunc(names, func(name string) bool { return name == "config-file" })
		}
	}

	for i, name := range names {
		switch value := valueOf(c.set, name); {
		case value == "" || slices.Contains(names[:i], name):
		case c.set.Lookup(name).NoOptDefVal != "":
			words = append(words, "--"+name+"="+quoteForShell(value))
		default:
			words = append(words, "--"+name, quoteForShell(value))
		}
	}
	return strings.Join(words, " ")
}

// valueOf returns the value of a flag, or "" if s has no such flag.
func valueOf(s *pflag.FlagSet, name string) string {
	if f := s.Lookup(name); f != nil {
		return f.Value.String()
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
