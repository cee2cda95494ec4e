// Package nodeinfo defines the data that nodes exchange about themselves and
// their cluster, in gossip and in calls.
package nodeinfo

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// DefaultClusterName is the name of a cluster whose options have no name.
const DefaultClusterName = "chat"

// MaxEncoded is memberlist's limit for the metadata of a node, in bytes.
// Memberlist panics if the metadata is longer.
const MaxEncoded = 512

// These are the greatest lengths of a node ID, an address and a cluster ID, in
// bytes. They keep an encoded [Info] below [MaxEncoded].
const (
	MaxID        = 64
	MaxAddress   = 128
	MaxClusterID = 96
)

// Info is a node's description of itself. The fields up to Level are the node's
// metadata in gossip. The other fields travel only in calls between nodes.
type Info struct {
	// ID is the node ID.
	ID string `json:"i"`

	// Address is the host:port or URL at which the other nodes reach the node.
	Address string `json:"a"`

	// ServerID is the node's ID in the raft configuration; see [NewServerID].
	ServerID string `json:"s,omitempty"`

	// ClusterID is empty if the node belongs to no cluster yet.
	ClusterID string `json:"c,omitempty"`

	// Formed is true if the node has applied the first command of its cluster.
	Formed bool `json:"f,omitempty"`

	// Expect is the number of nodes that form a new cluster, this node
	// included. It is 0 if the node only joins an existing cluster.
	Expect int `json:"e,omitempty"`

	// Level is the highest feature level that the node's binary supports.
	Level uint32 `json:"l,omitempty"`

	// Applied is the index of the last command that the node has applied.
	Applied uint64 `json:"-"`

	// ReadReplica is true if the node must not become a voter.
	ReadReplica bool `json:"-"`

	// Zone is the failure domain of the node, or empty.
	Zone string `json:"-"`

	// Proposing is true while the node makes an attempt to form a cluster.
	Proposing bool `json:"-"`

	// Draining is true if the node is shutting down.
	Draining bool `json:"-"`

	// Copying is true while a non-voter copies the data, and makes progress.
	Copying bool `json:"-"`

	// MayStop has, on the leader, the server IDs of the draining nodes that need
	// not wait for a handover of their vote any longer.
	MayStop []string `json:"-"`

	// Contacts has, on the leader, the results of its calls to the voters and to
	// their possible successors. A former leader keeps them for a few seconds.
	Contacts []Contact `json:"-"`

	// MaxVoters is the largest number of voters that the node's options allow.
	MaxVoters int `json:"-"`

	// Options has the names and values of the options that should be the same
	// on all nodes, such as "Heartbeat=300ms MaxVoters=5".
	Options string `json:"-"`

	// Clock is the wall clock of the node's machine.
	Clock time.Time `json:"-"`

	// LeaderTime is the time of the cluster if the node leads and has measured
	// it. Otherwise it is zero.
	LeaderTime time.Time `json:"-"`

	// Faulty is true if the node has failed, or while its disk hangs.
	Faulty bool `json:"-"`

	// LowDisk is true if the node has little free disk space.
	LowDisk bool `json:"-"`
	// UsageLimit applies with LowDisk: the node has space for new data only of
	// accounts that store fewer bytes.
	UsageLimit int64 `json:"-"`

	// UnreachableLeader is the node ID of the leader if the node knows a leader
	// but cannot call it. Otherwise it is empty.
	UnreachableLeader string `json:"-"`

	// Servers is the number of servers in the node's raft configuration.
	Servers int `json:"-"`

	// Voters are the server IDs of the voters among them.
	Voters []string `json:"-"`

	// LastIndex is the index of the last log entry that the node has stored.
	LastIndex uint64 `json:"-"`

	// Backup is what the node knows about the continuous backup.
	Backup Backup `json:"-"`

	// Place tells the node's data directory from its copies, for the lease of
	// the bucket.
	Place string `json:"-"`

	// Lease is what the node knows about the lease of the bucket.
	Lease Lease `json:"-"`

	// SupportedSince is the time since which all servers have supported Level, as
	// far as the node knows. It is zero unless the cluster waits to rise to Level.
	SupportedSince time.Time `json:"-"`
}

// Contact is what followers learn from the leader about a voter, so that the
// next leader need not begin anew to wait for a voter that has failed.
type Contact struct {
	ServerID   string
	Silence    time.Duration // since the last response
	Unanswered int           // failed calls since the last response
}

// Lease is what the leader learns from a follower about the lease of the bucket,
// so that a leader without the bucket can choose a successor.
type Lease struct {
	// Time is when the last lease that the node has read was written, in whole
	// milliseconds. It is zero if the node has read none.
	Time time.Time
	// IsOverdue is true if the node can read the lease, and the leader does not
	// renew it.
	IsOverdue bool
}

// Backup is what followers learn from the leader about the continuous backup,
// so that they can report it, keep its entries, and continue it.
type Backup struct {
	// cluster.Backup describes the fields of this group.
	Window, Age           time.Duration
	Oldest, ReadBack      time.Time
	BaseBytes, StateBytes int64

	// Position is the index of the log entry after which the upload continues,
	// or 0 if it is unknown.
	Position uint64
	// AfterGap is true if the log in the bucket ends before Position.
	AfterGap bool
	// NeedsBase is true if no complete base leads to the entry at Position.
	NeedsBase bool

	// Failure says why the present cannot be restored, or is empty. It is the
	// only field that is set while the bucket belongs to another cluster.
	Failure string
	// FileProblem describes the files that the bucket lacks, or is empty.
	FileProblem string
}

// MaxClockError is the largest difference between two clocks that agree.
const MaxClockError = 5 * time.Minute

// Server is a server in the raft configuration.
type Server struct {
	ID       string // node ID
	ServerID string // ID in the raft configuration; see NewServerID

	// Address is empty if another node has taken the address of the server, and
	// the server has not reported a new address yet.
	Address string

	Voter bool
}

// Outcome is the result or the error of a command that a node has forwarded to
// the leader.
type Outcome struct {
	Result []byte // encoded
	Err    error
}

// Removal is the mark of a server that an operator has removed from the
// cluster.
type Removal struct {
	ServerID string
	Operator string // who removed the server; may be empty
	Time     time.Time
}

// NewServerID returns the raft server ID of a node whose data directory has
// this instance.
//
// A node that has lost its directory has forgotten its votes and its log, so
// raft must not take it for the same server. With the instance in the ID, such
// a node is a new server. It cannot vote in the place of the old server, and
// the old server cannot vote in its place.
func NewServerID(nodeID, instance string) string { return nodeID + "/" + instance }

// unknownAddress begins the raft address of a server whose address is unknown.
// Raft requires a unique address for each server, so the address cannot stay
// empty. No node can listen at such an address, because no valid port begins
// with "-".
const unknownAddress = "unknown:-"

// RaftAddress returns the address of the server for the raft configuration. If
// Address is empty, it returns a placeholder that is unique to the server.
func (s Server) RaftAddress() string {
	if s.Address == "" {
		return unknownAddress + s.ID
	}
	return s.Address
}

// FromRaftAddress reverses [Server.RaftAddress]. It returns "" for the
// placeholder of an unknown address.
func FromRaftAddress(a string) string {
	if strings.HasPrefix(a, unknownAddress) {
		return ""
	}
	return a
}

// IDOfServer returns the node ID in a server ID.
func IDOfServer(serverID string) string {
	nodeID, _, _ := strings.Cut(serverID, "/")
	return nodeID
}

// Cluster is the cluster that a node belongs to.
type Cluster struct {
	ID string

	// Servers are the bootstrap nodes, the nodes that have formed the cluster.
	// The list is empty on a node that joined later.
	Servers []Info
}

// Encode returns the gossip metadata for i. It fails if the metadata has more
// than [MaxEncoded] bytes.
func (i Info) Encode() ([]byte, error) {
	b, err := json.Marshal(i)
	if err == nil && len(b) > MaxEncoded {
		err = fmt.Errorf("a node's metadata has %d bytes, more than %d", len(b), MaxEncoded)
	}
	return b, err
}

// Decode reads the gossip metadata of another node. It fails if the node ID or
// the address is invalid (see [CheckID] and [CheckAddress]), or if the cluster
// ID is longer than [MaxClusterID].
func Decode(b []byte) (i Info, err error) {
	if err = json.Unmarshal(b, &i); err != nil {
		return Info{}, err
	}
	if err = cmp.Or(CheckID("node ID", i.ID), CheckAddress("address", i.Address)); err != nil {
		return Info{}, err
	}
	if len(i.ClusterID) > MaxClusterID {
		return Info{}, fmt.Errorf("node %q has a cluster ID of %d bytes", i.ID, len(i.ClusterID))
	}
	return i, nil
}

// Operator identifies who has asked for a change of the cluster, for the audit
// log.
type Operator struct {
	Name    string
	Address string // the network address from which the call came
}

// SecretsDiffer is the text with which a node rejects a caller that has another
// cluster secret. It is not a sentinel error, because memberlist returns only
// the text of a failed connection.
const SecretsDiffer = "the cluster secrets differ"
