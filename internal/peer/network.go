package peer

import "errors"

// Network connects a node to the other nodes. Raft and gossip use its Tunnels,
// and all other requests are Calls.
type Network struct {
	Tunnels *Tunnels
	Calls   *Calls
}

// NewNetwork returns the Network of a node. It opens no connection.
func NewNetwork(o Options) *Network {
	tunnels := NewTunnels(o)
	return &Network{Tunnels: tunnels, Calls: NewCalls(tunnels)}
}

// Close ends all calls and tunnels, and waits for their goroutines.
func (n *Network) Close() error { return errors.Join(n.Calls.Stop(), n.Tunnels.Close()) }
