package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

const (
	identityFile   = "node.json"
	identityFormat = 1
)

// Identity is the content of node.json.
type Identity struct {
	Format   int    `json:"format"`
	NodeID   string `json:"node_id"`
	ServerID string `json:"server_id"`          // see Dir.ServerID
	Promised string `json:"promised,omitempty"` // see Dir.Promised

	// ClusterID is empty if the node belongs to no cluster.
	ClusterID string `json:"cluster_id,omitempty"`

	// Servers are the nodes that have formed the cluster. It is empty on a node
	// that joined later.
	Servers []serverEntry `json:"servers,omitempty"`

	// SnapshotServers is the raft configuration of the newest snapshot; see
	// [Dir.SetSnapshotServers].
	SnapshotServers []raftServer `json:"snapshot_servers,omitempty"`

	ExpiryLimitMS int64  `json:"expiry_limit_ms,omitempty"` // see Dir.ExpiryLimitMS
	LeaderSeenMS  int64  `json:"leader_seen_ms,omitempty"`  // see Dir.LeaderSeenMS
	Outdated      bool   `json:"outdated,omitempty"`        // see Dir.MarkOutdated
	StoppedAt     uint64 `json:"stopped_at,omitempty"`      // see Dir.RecordStop

	Upgrade upgradeEntry `json:"upgrade,omitzero"` // see Dir.Upgrade
}

// serverEntry is a node that has formed the cluster, as it was at that time.
type serverEntry struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	ServerID string `json:"server_id"`
	Level    uint32 `json:"level,omitempty"` // highest feature level of its binary
}

// raftServer is a server of a raft configuration.
type raftServer struct {
	ServerID string `json:"server_id"`
	Address  string `json:"address"`
	Voter    bool   `json:"voter,omitempty"`
}

// newIdentity returns the identity of a new directory.
func newIdentity(nodeID string) Identity {
	return Identity{Format: identityFormat, NodeID: nodeID, ServerID: nodeinfo.NewServerID(nodeID, rand.Text())}
}

// CheckNotOutdated returns an error that wraps [chaterr.ErrCorrupt] if
// [Dir.MarkOutdated] was called. dir is the path for the text of the error.
func (id Identity) CheckNotOutdated(dir string) error {
	if !id.Outdated {
		return nil
	}
	return fmt.Errorf("%s is an old copy, and lacks the messages that node %q has received with another one: %w",
		dir, id.NodeID, chaterr.ErrCorrupt)
}

// cluster returns the cluster that the node belongs to.
func (id Identity) cluster() nodeinfo.Cluster {
	c := nodeinfo.Cluster{ID: id.ClusterID}
	for _, s := range id.Servers {
		c.Servers = append(c.Servers, nodeinfo.Info{ID: s.ID, Address: s.Address, ServerID: s.ServerID, Level: s.Level})
	}
	return c
}

// setCluster makes the node a member of a cluster.
func (id *Identity) setCluster(c nodeinfo.Cluster) {
	id.ClusterID = c.ID
	id.Servers = nil
	for _, s := range c.Servers {
		id.Servers = append(id.Servers, serverEntry{ID: s.ID, Address: s.Address, ServerID: s.ServerID, Level: s.Level})
	}
}

// encode returns the content of node.json: a line of JSON, and a line with its
// checksum.
func (id Identity) encode() ([]byte, error) {
	text, err := json.Marshal(id)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "%s\n%s\n", text, checksum(string(text))), nil
}

func decodeIdentity(content []byte) (id Identity, err error) {
	text, sum, _ := strings.Cut(string(content), "\n")
	if strings.TrimSpace(sum) != checksum(text) {
		return id, fmt.Errorf("%w: the checksum is wrong", chaterr.ErrCorrupt)
	}

	if err := json.Unmarshal([]byte(text), &id); err != nil {
		return id, fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err)
	}
	if id.Format != identityFormat {
		return id, fmt.Errorf("format %d, but this binary knows format %d: %w",
			id.Format, identityFormat, chaterr.ErrUpgradeNeeded)
	}
	return id, nil
}

// checksum returns the SHA-256 of text in hexadecimal.
func checksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// ReadIdentity reads the identity of the data directory at path, without
// locking the directory. It fails with [chaterr.ErrCorrupt] if node.json is
// corrupt or missing.
func ReadIdentity(path string) (Identity, error) {
	id, exists, err := readIdentity(diskfs.FS{FS: diskfs.Disk}, path)
	if err == nil && !exists {
		err = fmt.Errorf("%s: %w: the file is missing", filepath.Join(path, identityFile), chaterr.ErrCorrupt)
	}
	return id, err
}

// readIdentity reads node.json in a data directory. ok is false if the file
// does not exist.
func readIdentity(on diskfs.FS, dir string) (id Identity, ok bool, err error) {
	name := filepath.Join(dir, identityFile)
	content, err := on.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return id, false, nil
	}
	if err != nil {
		return id, false, err
	}

	if id, err = decodeIdentity(content); err != nil {
		return id, true, fmt.Errorf("%s: %w", name, err)
	}
	return id, true, nil
}

// writeIdentity replaces node.json durably and atomically.
func writeIdentity(on diskfs.FS, dir string, id Identity) error {
	content, err := id.encode()
	if err != nil {
		return err
	}

	name := filepath.Join(dir, identityFile)
	if err := on.WriteFile(name+".tmp", content); err != nil {
		return err
	}
	if err := on.Rename(name+".tmp", name); err != nil {
		return err
	}
	return on.SyncDir(dir)
}
