package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/restore"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// RestoreOptions describe the node that [Restore] or [RestoreAt] creates.
type RestoreOptions struct {
	// NodeID, DataDir and Advertise have the same meaning as in the options of
	// a node, which you then start with the same values. Only DataDir is
	// required; see [RestoreOptions.WithDefaults].
	NodeID, DataDir, Advertise string

	// ResetTime sets the cluster time back to the clock of this machine, if a
	// leader with a clock in the future had advanced that time. This ends the
	// finding LOG_TIME_AHEAD. Check the clock first: if it is behind, messages
	// expire too early.
	ResetTime bool

	// TakeBucket makes the new cluster the owner of the bucket, and writes the
	// first base of its continuous backup, as the last step. Set it if the new
	// cluster replaces the old one. Without it, the bucket does not change, and
	// the new cluster can only read its files: this is right for a drill.
	//
	// The restore fails with [ErrBucketInUse] while the old cluster runs. After
	// a crash of that cluster, it first waits 45 seconds for the end of its
	// lease.
	//
	// After a restore of the newest state, nodes with Options.Restore may continue
	// the backup in the application in which the call runs or, if its platform is
	// unknown, in any application. Other restores keep the bucket's application.
	//
	// If only this step fails, the data directory stays, and the error says how
	// to continue.
	TakeBucket bool

	// Bucket is the bucket that [RestoreAt] reads, and that TakeBucket takes.
	// [Restore] needs none without TakeBucket.
	Bucket bucket.Bucket

	// BackupKey and OldBackupKeys decrypt the backup, as in the options of a
	// node. With a key, unencrypted data is rejected, because anybody could
	// have written it. To read data from before the cluster had a key, add
	// "none" to OldBackupKeys. A missing key gives [ErrBackupKey].
	BackupKey     []byte
	OldBackupKeys [][]byte

	// Progress receives the progress of the call. It may be nil.
	Progress func(Progress)

	// replacesData lets the restore move the directory of the same node aside.
	replacesData bool
	// isComplete reports whether the loaded state has every change of the old
	// cluster. It may be nil.
	isComplete func() bool
}

// takeTimeout limits how long a restore tries to take the bucket.
const takeTimeout = 2 * time.Minute

// validate returns one error that describes all invalid options.
func (o RestoreOptions) validate() (err error) {
	defer addPrefix(&err, "chat: invalid options")
	if o.DataDir == "" {
		err = errors.New("DataDir is empty: want a directory that only this node uses")
	}
	if o.TakeBucket && o.Bucket == nil {
		err = errors.Join(err, errors.New("TakeBucket is set, but Bucket is not: want the bucket of the cluster"))
	}
	return errors.Join(nodeinfo.CheckID("NodeID", o.NodeID), err, nodeinfo.CheckAddress("Advertise", o.Advertise))
}

// Restore creates a new cluster of one node from a backup. It creates the data
// directory of this node, which must be missing, empty, or that of a node that
// has only waited for a cluster. If Restore fails, nothing is lost. It fails
// with [ErrDataDirInUse] if a node runs in the directory, and with [ErrCorrupt]
// if the backup is corrupt. ctx cannot interrupt a call of backup.Read.
//
// Stop all nodes of the old cluster first, and restore only one node. Then
// start that node, and let the other nodes join it with empty directories. If
// the restored node is still alone and meets another cluster with the same
// name, it rejects clients.
//
// Accounts, rooms and messages are as they were in the backup, and the new
// cluster still recognizes retried operations. Restore ends all sessions,
// because users may have ended some of them after the backup. So bots need new
// tokens, and guests need new accounts. The cluster has a new ID. It therefore
// rejects the old nodes, and the cursors that clients have from the old
// cluster.
//
// All changes after the backup are lost: repeat erasures, deletions, bans and
// suspensions before you admit users. New messages get the sequence numbers of
// lost messages, but new rooms never get the IDs of lost rooms.
func Restore(ctx context.Context, backup io.Reader, o RestoreOptions) (err error) {
	o = o.WithDefaults()
	if err := o.validate(); err != nil {
		return err
	}

	defer addPrefix(&err, "chat: restore")
	dir, err := o.emptyDir()
	if err != nil {
		return err
	}
	lease, err := o.awaitLease(ctx)
	if err != nil {
		return err
	}

	_, err = restoreCluster(ctx, o, dir, lease, true, func(f *store.FSM) error {
		file := progressFunc(o.Progress).StateReader(ctx, backup, fileSize(backup))
		content, err := o.keys().decryptFile(file)
		if err == nil {
			err = restore.ImportState(f, content)
		}
		return cmp.Or(context.Cause(ctx), err) // a canceled read is not corruption
	})
	return err
}

// fileSize returns the size of r in bytes if r is a file, and otherwise 0.
func fileSize(r io.Reader) int64 {
	if f, ok := r.(fs.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size()
		}
	}
	return 0
}

// emptyDir returns the real path of o.DataDir. It fails unless the directory is
// missing or empty, belongs to a node that has never had a cluster, or may be
// moved aside.
func (o RestoreOptions) emptyDir() (string, error) {
	dir, err := datadir.ResolvePath(o.DataDir)
	if err != nil {
		return "", err
	}

	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return dir, nil
	case err != nil:
		return "", err
	case len(entries) == 0:
		return dir, nil
	case datadir.DiskLocation(dir).IsLocked():
		return "", fmt.Errorf("%s: %w; do not move it before its node has stopped", dir, ErrDataDirInUse)
	case datadir.IsUnused(dir), o.mayMoveAside(dir):
		return dir, nil
	}
	return "", fmt.Errorf(
		"%s: %w: not empty, and may contain newer data than the backup; "+
			"move it away and keep it until the restored cluster works, or choose another directory",
		dir, fs.ErrExist)
}

// mayMoveAside reports whether dir has the data that the restore replaces, and
// no node runs in it.
func (o RestoreOptions) mayMoveAside(dir string) bool {
	if !o.replacesData {
		return false
	}
	id, err := datadir.ReadIdentity(dir)
	return err == nil && id.NodeID == o.NodeID && id.ClusterID != "" && !datadir.DiskLocation(dir).IsLocked()
}

// awaitLease waits for the end of the lease, if the restore takes the bucket.
// The backup does not grow afterwards.
func (o RestoreOptions) awaitLease(ctx context.Context) (fencing.Lease, error) {
	if !o.TakeBucket {
		return fencing.Lease{}, nil
	}

	lease, err := awaitLeaseEnd(ctx, o.Bucket, o.Progress)
	if errors.Is(err, ErrBucketInUse) {
		err = fmt.Errorf("%w; stop all of its nodes first or, for a drill, do not take the bucket", err)
	}
	return lease, err
}

// restoreCluster creates a new cluster in dir, with the state that fill has
// loaded, and returns its ID. ended is the result of awaitLease.
func restoreCluster(
	ctx context.Context, o RestoreOptions, dir string, ended fencing.Lease, endSessions bool, fill func(*store.FSM) error,
) (id string, err error) {
	c := &newCluster{
		nodeID:      o.NodeID,
		addr:        nodeinfo.NormalizeAddress(o.Advertise),
		endSessions: endSessions,
		resetTime:   o.ResetTime,
		isComplete:  o.isComplete,
		fillState:   func(f *store.FSM) (term uint64, err error) { return 0, fill(f) },
	}
	newDir, err := c.createDir(dir)
	if err != nil {
		return "", err
	}

	if err = context.Cause(ctx); err == nil && o.mayMoveAside(dir) {
		err = os.Rename(dir, unusedName(dir+datadir.AsideSuffix)) // replaceUnused makes both names durable
	}
	if err == nil {
		err = replaceUnused(dir, newDir)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(newDir))
	}

	if !o.TakeBucket {
		return c.id, nil
	}
	if isNewest := !endSessions; isNewest {
		ended.Application = nextApplication()
	}
	return c.id, o.takeBucket(ctx, dir, c.id, ended)
}

// nextApplication returns the application for which a restore of the newest
// state takes the bucket: the one in which the call runs. Elsewhere, such as on
// a laptop, it returns nil, which admits any application. This is how a chat
// without a volume moves to another application.
func nextApplication() *fencing.Application {
	if a := fencing.FindApplication(""); a.Platform != "" {
		return &a
	}
	return nil
}

// takeBucket gives the bucket to the new cluster in dir, and writes its first
// base. The cluster can then be lost again at any moment.
func (o RestoreOptions) takeBucket(ctx context.Context, dir, clusterID string, ended fencing.Lease) error {
	// The directory is complete, so it is too late for a cancellation.
	forLease, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeTimeout)
	defer cancel()
	switch err := fencing.Take(forLease, o.Bucket, clusterID, ended); {
	case errors.Is(err, ErrBucketInUse):
		return fmt.Errorf("%w; %s may lack its newest changes, so use it only as a drill", err, dir)
	case err != nil:
		return fmt.Errorf("%w; %s is complete: start its node, and then take the bucket", err, dir)
	}

	if err := o.writeFirstBase(ctx, dir); err != nil {
		return fmt.Errorf("%w; %s is complete: start its node, and keep the directory until the node has written a base",
			err, dir)
	}
	return nil
}

func (o RestoreOptions) writeFirstBase(ctx context.Context, dir string) (err error) {
	b, err := o.keys().decryptBucket(o.Bucket) // which also encrypts
	if err != nil {
		return err
	}

	d, err := datadir.Open(dir, o.NodeID)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	f, err := openState(d.StateDir())
	if err != nil {
		return err
	}

	return errors.Join(restore.WriteFirstBase(ctx, b, f, progressFunc(o.Progress)), f.Close())
}

// newCluster describes a cluster of one server that gets the state of an old
// cluster. [Restore] and [Recover] differ only in where that state comes from.
type newCluster struct {
	id           string // if it is empty, createDir derives it from the old ID
	nodeID, addr string
	endSessions  bool // end all sessions of the old cluster
	resetTime    bool // see RestoreOptions.ResetTime

	// state.NewCluster describes these two fields.
	isComplete       func() bool // may be nil
	firstUncommitted uint64

	// copyState copies the files of the old state machine to stateDir, before
	// the new state machine is opened there. It may be nil.
	copyState func(stateDir string) error

	// fillState completes the state in the open state machine. It returns the
	// highest raft term that it knows of the old cluster.
	fillState func(*store.FSM) (term uint64, err error)
}

// createDir creates the data directory of the server beside dir, and returns
// its path.
func (c *newCluster) createDir(dir string) (path string, err error) {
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
func (c *newCluster) fillDir(d *datadir.Dir) (err error) {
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
		c.id = nodeinfo.NewRestoredID(f.ClusterID())
	}
	self := nodeinfo.Info{ID: c.nodeID, Address: c.addr, ServerID: d.ServerID()}
	if err := d.Adopt(nodeinfo.Cluster{ID: c.id, Servers: []nodeinfo.Info{self}}); err != nil {
		return err
	}

	cluster := state.NewCluster{
		ID:          c.id,
		EndSessions: c.endSessions,
		NowMS:       time.Now().UnixMilli(),
		KeepTime:    !c.resetTime,
		IsComplete:  c.isComplete != nil && c.isComplete(),

		FirstUncommitted: c.firstUncommitted,
	}
	stateTerm, err := restore.Reset(f, cluster, d.BootstrapNodes())
	if err != nil {
		return err
	}
	return raftlog.SetTerm(d.Log(), max(term, stateTerm))
}
