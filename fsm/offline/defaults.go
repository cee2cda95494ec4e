package offline

import (
	"cmp"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/peer/nodeinfo"
)

// WithDefaults returns the options that [Restore] and [RestoreAt] use for o.
// An empty NodeID or Advertise gets the value of the node in DataDir. If the
// directory is lost, they get the defaults of a single node: the ID "n1", and
// an address that nobody can reach. A node stores its real address when it
// starts.
func (o RestoreOptions) WithDefaults() RestoreOptions {
	if o.DataDir == "" {
		return o
	}

	// The restore rejects a directory that has other files than a readable
	// identity, and names the reason.
	id, _ := datadir.ReadIdentity(o.DataDir)
	o.NodeID = cmp.Or(o.NodeID, id.NodeID, nodeinfo.DefaultID)
	if o.Advertise == "" {
		o.Advertise = cmp.Or(readAddress(o.DataDir), nodeinfo.NoAddress)
	}
	return o
}

// readAddress returns the newest address that the cluster has stored for the
// stopped node in dir. It returns "" if no address can be read.
func readAddress(dir string) string {
	r := recoverer{new(Recovery)}
	d, err := r.openDir(dir)
	if err != nil {
		return ""
	}
	defer func() { _ = d.Close() }() // it was only read

	c, err := r.newestConfiguration(d, store.CheckResult{})
	if err != nil {
		return ""
	}
	r.setServers(c, d.ServerID())
	return nodeinfo.FromRaftAddress(r.Address)
}
