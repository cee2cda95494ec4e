// Package peer carries the traffic between the nodes of a cluster: raft,
// gossip, and the calls of PeerService. All of it goes through package tunnel,
// which authenticates and encrypts it.
//
//   - [RaftTransport] only carries raft's messages. Package rafttransport
//     checks them on both sides.
//   - [GossipTransport] carries those of memberlist. memberlist is not hardened
//     against malformed input, so it has no port of its own.
//   - [Calls] has forwarded commands, reads, promises, joins and probes.
//
// Log entries, snapshots and backups have no deadline, and continue when their
// connection breaks. All other traffic fails with its connection, and its
// sender retries.
package peer

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"

	"go.uber.org/zap"

	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
)

// Network connects a node to the other nodes. Raft and gossip use its Tunnels,
// and all other requests are Calls.
type Network struct {
	Tunnels *tunnel.Endpoint
	Calls   *Calls
}

// NewNetwork returns the Network of a node. It opens no connection. audit
// receives a line for each backup that the node has sent.
func NewNetwork(o tunnel.Options, audit *zap.Logger) *Network {
	tunnels := tunnel.NewEndpoint(o)
	calls := NewCalls(tunnels)
	calls.audit = audit
	return &Network{Tunnels: tunnels, Calls: calls}
}

// LookupSeed returns the IP addresses of the host in an address. It returns none
// if they are unknown, and a dial to the address then reports the reason.
func (n *Network) LookupSeed(ctx context.Context, addr string) []netip.Addr {
	lookup := n.Tunnels.Options().LookupHost
	host, _, err := net.SplitHostPort(nodeinfo.HostPort(addr))
	if lookup == nil || err != nil {
		return nil
	}
	ips, _ := lookup(ctx, host)
	return ips
}

// ProbeAnyCluster returns the description of the node at an address, also if it
// belongs to another cluster with the same name. Each call opens a new
// connection. If the address leads to this node, the error is a
// [*nodeinfo.DialError] of the kind Loop.
func (n *Network) ProbeAnyCluster(ctx context.Context, addr string) (nodeinfo.Info, error) {
	options := n.Tunnels.Options()
	// A node rejects a caller that has the node's own ID, and the other node
	// may have the ID of this node. Without a secret, the ID must stay, because
	// the certificate is valid only for this ID.
	if len(options.Secret) > 0 {
		options.ID += "-probe"
	}

	o := NewOperator(options, nil)
	defer func() { _ = o.Close() }() // only read
	info, err := o.calls.Probe(ctx, "", addr)
	if err != nil && strings.Contains(err.Error(), nodeinfo.OwnAddress) {
		err = &nodeinfo.DialError{Text: nodeinfo.OwnAddress, Kind: nodeinfo.Loop}
	}
	return info, err
}

// Identify returns the description of the node at an address. If this node
// cannot open a tunnel there, the error is a [*nodeinfo.DialError].
func (n *Network) Identify(ctx context.Context, addr string) (nodeinfo.Info, error) {
	c, err := n.Tunnels.Dial(ctx, tunnel.Call, "", addr)
	if err != nil {
		return nodeinfo.Info{}, tunnel.Explain(err)
	}
	_ = c.Close() // never fails
	return n.ProbeAnyCluster(ctx, addr)
}

// Close ends all calls and tunnels, and waits for their goroutines.
func (n *Network) Close() error {
	callsErr := n.Calls.Stop()
	tunnelsErr := n.Tunnels.Close()
	return errors.Join(callsErr, tunnelsErr)
}
