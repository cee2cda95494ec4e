package main

import (
	"flag"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"example.com/chat"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/ctl"
	"example.com/chat/examples/internal/nearest"
)

// setFromFile reads --config-file, and sets the named flags that neither the
// command line nor the environment has set.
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

// unknownCommandError returns an error that names the most similar command, if
// there is one.
func unknownCommandError(word string) error {
	names := append([]string{"node", "client"}, ctl.Names()...)
	if near := nearest.Name(word, names); near != "" {
		return fmt.Errorf("unknown command %q (did you mean %q?)", word, near)
	}
	return fmt.Errorf("unknown command %q; --help lists the commands", word)
}

// nodeOptions converts the flags to the options of a node.
func (f flags) nodeOptions() (chat.Options, error) {
	o := chat.Options{NodeID: f.id, DataDir: f.dataDir, ReadReplica: f.readReplica, Heartbeat: f.heartbeat, PublicDirectory: true}
	if o.DataDir == "" {
		o.DataDir = filepath.Join("data", f.id)
	}
	if f.port < 0 || f.port > 65535 {
		return o, config.UsageErrorf("--port %d is not between 1 and 65535", f.port)
	}
	if _, _, err := net.SplitHostPort(f.listen); err != nil && f.listen != "" {
		return o, config.UsageErrorf("--listen %q is not of the form host:port or :port", f.listen)
	}
	var err error
	if o.PeerTLS, err = f.tls.Config(); err != nil {
		return o, err // no usageError: the files may be missing only until a tool has written them
	}
	if o.PeerTLS != nil && o.PeerTLS.GetCertificate == nil {
		return o, config.UsageErrorf("a node with --tls-ca needs --tls-cert and --tls-key, too")
	}
	if f.expect != 0 && (f.expect < 2 || f.join == "" || f.readReplica || len(f.servers) > 0) {
		return o, config.UsageErrorf("--expect is the number of nodes that form a cluster, from 2 on; it needs --join with their addresses, and cannot be combined with --read-replica or servers in --config-file")
	}
	if f.proxies != "" {
		p, err := parseProxies(f.proxies)
		if err != nil {
			return o, config.UsageErrorf("%w", err)
		}
		o.ClientAddress = p.clientAddress
	}
	if f.join != "" {
		o.BootstrapExpect = f.expect
		o.Seeds = splitList(f.join)
	}
	host, port := "localhost", ""
	if len(f.servers) > 0 {
		addr, ok := f.servers[f.id]
		switch {
		case !ok && f.join == "":
			return o, config.UsageErrorf("%s has no server %q; add it, or use --join", f.configFile, f.id)
		case ok:
			if host, port, err = net.SplitHostPort(addr); err != nil {
				return o, config.UsageErrorf("%s: server %q: %w", f.configFile, f.id, err)
			}
			// otherwise the servers would form a second cluster while the first
			// one does not answer
			if f.join == "" {
				o.BootstrapExpect = len(f.servers)
			}
		}
		o.Seeds = slices.AppendSeq(o.Seeds, maps.Values(f.servers))
		slices.Sort(o.Seeds)
		o.Seeds = slices.Compact(o.Seeds)
	} else if f.join == "" {
		o.BootstrapExpect = 1
	}
	if f.readReplica {
		o.BootstrapExpect = 0
		if len(o.Seeds) == 0 {
			return o, config.UsageErrorf("--read-replica needs --join with the address of another node")
		}
	}
	if f.port != 0 {
		if given := strconv.Itoa(f.port); port != "" && port != given {
			return o, config.UsageErrorf("--port is %s, but in %s server %q has port %s", given, f.configFile, f.id, port)
		} else {
			port = given
		}
	}
	if port == "" {
		return o, config.UsageErrorf("no --port; choose one, such as 8001")
	}
	if f.host != "" {
		host = f.host
	}
	o.Advertise = net.JoinHostPort(host, port)
	return o, nil
}

// splitList returns the elements of lists with commas. It ignores spaces and
// empty elements.
func splitList(lists ...string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(lists, ","), ",", " "))
}
