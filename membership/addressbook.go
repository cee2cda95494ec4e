package membership

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"example.com/chat/internal/node"
)

// maxAliveNodes is the maximum number of nodes that are kept from gossip. It
// limits the memory that a peer can fill.
const maxAliveNodes = 1024

// AddressBook has the addresses of nodes. It is safe for concurrent use and
// does not block.
type AddressBook struct {
	mu      sync.Mutex           // guards the fields below
	alive   map[string]node.Info // by node ID, from gossip
	servers []node.Server        // from raft's configuration
}

// NewAddressBook returns an empty AddressBook.
func NewAddressBook() *AddressBook { return &AddressBook{alive: map[string]node.Info{}} }

// Addr returns the address of the node that uses a node ID now: from gossip if
// the node is alive there, and otherwise from raft's configuration. Gossip
// takes precedence because each node announces its new address there itself.
// Only a leader can change the configuration, and there is none after most
// servers have moved.
//
// The node may be another server than the one in the configuration, for example
// because it has lost its data directory. It has to be called nevertheless: it
// learns only from the call that it belongs to the cluster.
func (b *AddressBook) Addr(id string) (addr string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n, ok := b.alive[id]; ok {
		return n.Address, true
	}
	s, ok := findByNodeID(b.servers, id)
	return s.Address, ok && s.Address != ""
}

// serverAddr returns the address of a server in raft's configuration, as Addr
// does. A node that has only the node ID of the server, such as a replaced one
// that has returned, does not count.
func (b *AddressBook) serverAddr(id string) (addr string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, ok := findByNodeID(b.servers, id)
	if n, alive := b.alive[id]; alive && (!ok || n.ServerID == s.ServerID) {
		return n.Address, true
	}
	return s.Address, ok && s.Address != ""
}

// Alive returns the nodes that gossip considers alive, sorted by node ID.
func (b *AddressBook) Alive() []node.Info {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.SortedFunc(maps.Values(b.alive), func(a, b node.Info) int { return cmp.Compare(a.ID, b.ID) })
}

func (b *AddressBook) setAlive(n node.Info) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.alive[n.ID]; known || len(b.alive) < maxAliveNodes {
		b.alive[n.ID] = n
	}
}

func (b *AddressBook) removeAlive(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.alive, id)
}

func (b *AddressBook) setServers(servers []node.Server) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.servers = servers
}
