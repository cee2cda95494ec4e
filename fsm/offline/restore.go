package offline

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"example.com/chat/fsm"
	"example.com/chat/fsm/state"
	"example.com/chat/internal/datadir"
	"example.com/chat/internal/node"
	"example.com/chat/internal/raftlog"
)

// RestoreOptions describe the node that [Restore] creates.
type RestoreOptions struct {
	// NodeID, DataDir and Advertise are required. They have the same meaning as
	// in the options of a node, which you then start with the same values.
	NodeID, DataDir, Advertise string

	// ResetTime sets the time of the cluster back to the clock of this machine,
	// if a leader with a clock in the future had advanced that time. This ends
	// the finding LOG_TIME_AHEAD. Check the clock first: if it is behind,
	// messages expire too early.
	ResetTime bool
}

// validate returns one error that describes all invalid options.
func (o RestoreOptions) validate() (err error) {
	defer addPrefix(&err, "chat: invalid options")
	if o.DataDir == "" {
		err = errors.New("DataDir is empty: want a directory that only this node uses")
	}
	return errors.Join(node.CheckID("NodeID", o.NodeID), err, node.CheckAddress("Advertise", o.Advertise))
}

// Restore creates a new cluster of one node from a backup. It creates the data
// directory of this node, which must not exist or must be empty. If Restore
// fails, the directory is still missing or empty. It fails with
// [ErrDataDirInUse] if a node runs in the directory, and with [ErrCorrupt] if
// the backup is damaged.
//
// Stop all nodes of the old cluster first, and restore only one node. Then
// start that node, and let the other nodes join it with empty directories. If
// the restored node is still alone and meets another cluster with the same
// name, it refuses clients.
//
// Accounts, rooms and messages are as they were in the backup, and the new
// cluster still recognizes retried operations. Restore ends all sessions,
// because users may have ended some of them after the backup. So bots need new
// tokens, and guests need new accounts. The cluster has a new ID. It therefore
// refuses the old nodes, and the cursors that clients have from the old
// cluster.
//
// All changes after the backup are lost: repeat erasures, deletions, bans and
// suspensions before you admit users. New messages get the sequence numbers of
// lost messages, but new rooms never get the IDs of lost rooms.
func Restore(backup io.Reader, o RestoreOptions) (err error) {
	if err := o.validate(); err != nil {
		return err
	}
	defer addPrefix(&err, "chat: restore")
	dir, err := datadir.ResolvePath(o.DataDir)
	if err != nil {
		return err
	}
	if entries, err := os.ReadDir(dir); err == nil && len(entries) > 0 {
		if datadir.DiskLocation(dir).IsLocked() {
			return fmt.Errorf("%s: %w; do not move it before its node has stopped", dir, ErrDataDirInUse)
		}
		return fmt.Errorf("%s: %w: not empty; stop its node first and then move it away, or choose another directory",
			dir, fs.ErrExist)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c := newCluster{
		nodeID: o.NodeID, addr: o.Advertise, endSessions: true, resetTime: o.ResetTime,
		fillState: func(f *fsm.FSM) (term uint64, err error) {
			if err := f.Snapshots().Import(backup); err != nil {
				return 0, err
			}
			return 0, f.InstallNewestSnapshot()
		},
	}
	newDir, err := c.createDir(dir)
	if err != nil {
		return err
	}
	if err = os.Remove(dir); err == nil || errors.Is(err, fs.ErrNotExist) {
		err = renameDir(newDir, dir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(newDir))
	}
	return nil
}

// newCluster describes a cluster of one server that gets the state of an old
// cluster. [Restore] and [Recover] differ only in where that state comes from.
type newCluster struct {
	id           string // empty to derive the ID from that of the old cluster
	nodeID, addr string
	endSessions  bool // end all sessions of the old cluster
	resetTime    bool // see RestoreOptions.ResetTime

	// copyState copies the files of the old state machine to stateDir, before
	// the new state machine is opened there. It may be nil.
	copyState func(stateDir string) error

	// fillState completes the state in the open state machine. It returns the
	// highest raft term that it knows of the old cluster.
	fillState func(*fsm.FSM) (term uint64, err error)
}

// createDir creates the data directory of the server beside dir, and returns
// its path.
func (c newCluster) createDir(dir string) (path string, err error) {
	if path, err = createReplacement(dir); err != nil {
		return "", err
	}
	d, err := datadir.Open(path, c.nodeID)
	if err == nil {
		err = errors.Join(c.fillDir(d), d.Close())
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(path))
	}
	return path, nil
}

// fillDir stores the cluster and its state in an empty data directory.
func (c newCluster) fillDir(d *datadir.Dir) (err error) {
	if c.copyState != nil {
		if err := c.copyState(d.StateDir()); err != nil {
			return err
		}
	}
	f, err := openState(d.StateDir())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	term, err := c.fillState(f)
	if err != nil {
		return err
	}
	if c.id == "" {
		c.id = node.NewRestoredID(f.ClusterID())
	}
	self := node.Info{ID: c.nodeID, Address: c.addr, Instance: d.Instance(), ServerID: d.ServerID()}
	if err := d.Adopt(node.Cluster{ID: c.id, Servers: []node.Info{self}}); err != nil {
		return err
	}
	index, stateTerm := f.Position()
	if newest, ok := f.Snapshots().Newest(); ok {
		index, stateTerm = max(index, newest.Index), max(stateTerm, newest.Term)
	}
	cluster := state.NewCluster{
		ID: c.id, EndSessions: c.endSessions, NowMS: time.Now().UnixMilli(), KeepTime: !c.resetTime,
	}
	if err := f.ResetForNewCluster(cluster, d.Founders(), index, stateTerm); err != nil {
		return err
	}
	return raftlog.SetTerm(d.Log(), max(term, stateTerm))
}
