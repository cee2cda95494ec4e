// Package fsm replicates and stores the chat. Applications do not need this
// package, because package chat sets it up for them, and its API can change in
// any version. The packages bucket and offline below it are for applications.
//
// [Storage] is the data directory, with the raft log and the state. [Machine]
// runs raft on that storage, and uploads the continuous backup. fsm/README.md
// lists the parts.
//
// raft.FSM is implemented in fsm/internal/store (apply.go, snapshot.go). The
// commands that it applies, such as SendMessage, are in internal/state.
package fsm

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/maintenance"
	"example.com/chat/fsm/internal/replica"
	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/fsm/internal/restore"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/backupkey"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/base/metrics"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/base/zaplog"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership"
)

// ProposeTimeout is how long a command waits for a leader and for its commit.
const ProposeTimeout = replica.ProposeTimeout

// StorageOptions configure [Open]. chat.Options describes NodeID, DataDir and
// Logger, and testknobs.Knobs describes Disk and Level, which are optional.
type StorageOptions struct {
	NodeID, DataDir string
	Logger          *zap.Logger
	Metrics         *metrics.Metrics

	Disk  *memdisk.Disk
	Level uint32
}

// Storage is the locked data directory of a node, and the state in it.
type Storage struct {
	dir    *datadir.Dir
	state  *store.FSM
	events *fanout.Hub

	// onFault is nil until a Machine starts, which then finds earlier faults.
	onFault atomic.Pointer[func(error)]
}

// Open locks the data directory and opens the state. After an error, nothing is
// left open.
func Open(o StorageOptions) (_ *Storage, err error) {
	s := &Storage{events: fanout.NewHub()}
	if o.Disk != nil {
		s.dir, err = datadir.OpenMemory(o.Disk, o.NodeID)
	} else {
		s.dir, err = datadir.Open(o.DataDir, o.NodeID)
	}
	if err != nil {
		return nil, err
	}

	s.state, err = store.Open(store.Options{
		Dir:          s.dir.StateDir(),
		FS:           s.dir.FS(),
		MaxLevel:     o.Level,
		Publish:      s.events.Publish,
		Skipped:      s.events.Skipped,
		Fault:        s.reportFault,
		Logger:       o.Logger.Named("fsm"),
		ObserveApply: o.Metrics.ObserveApply,
	})
	if err != nil {
		return nil, errors.Join(err, s.dir.Close())
	}

	if dirID, stateID := s.ClusterID(), s.state.ClusterID(); stateID != "" && stateID != dirID {
		err := fmt.Errorf("%s: the state is from cluster %q, but the directory is from cluster %q: %w",
			o.DataDir, stateID, dirID, chaterr.ErrOtherCluster)
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Storage) reportFault(err error) {
	if handle := s.onFault.Load(); handle != nil {
		(*handle)(err)
	}
}

// ServerID returns the node's ID in the raft configuration, which differs for
// each data directory.
func (s *Storage) ServerID() string { return s.dir.ServerID() }

// ClusterID returns the ID of the node's cluster, or "" if it has none yet.
func (s *Storage) ClusterID() string { return s.dir.Cluster().ID }

// Close closes the state and unlocks the directory. Close the [Machine] first.
func (s *Storage) Close() error {
	s.events.Close()
	return errors.Join(s.state.Close(), s.dir.Close())
}

// Rates are the rate limits of an account, which the leader enforces.
type Rates = admission.Rates

// Options configure a [Machine].
type Options struct {
	Storage *Storage
	Peers   *peer.Network
	Metrics *metrics.Metrics

	// Addresses has the current address of each node.
	Addresses *membership.AddressBook

	// StallTimeout is how long a leader may commit nothing before it steps
	// down.
	StallTimeout time.Duration

	// chat.Options and chat.Limits describe the fields of this group.
	NodeID, Advertise      string
	Heartbeat, DiskTimeout time.Duration
	MinFreeDisk            int64
	Bucket                 bucket.Bucket
	BackupWindow           time.Duration
	Restore                bool
	Rates                  Rates
	Logger                 *zap.Logger

	// BackupKeys are the keys that encrypt backups.
	BackupKeys backupkey.Ring

	// testknobs.Knobs describes the fields of this group, which are optional.
	WallClock        func() time.Time
	LogBytes         uint64
	PrivateBucket    bool
	ShortcutInterval time.Duration
}

// Machine is the replicated state machine of a node. Package rpc serves clients
// and operators from its parts, which are safe for concurrent use.
type Machine struct {
	Dir     *datadir.Dir          // the identity of the node, and its disk
	State   *store.FSM            // applies the log
	Events  *fanout.Hub           // publishes what State has applied
	Replica *replica.Replica      // runs raft: proposals and linearizable reads
	Bucket  *fencing.Bucket       // the bucket, while this cluster holds its lease
	Backup  *backup.Uploader      // the continuous backup
	Keys    *backup.KeyGuard      // the key of all backups
	Jobs    *maintenance.Services // retention, erasure and consistency checks

	storage    *Storage
	log        *zap.Logger
	claim      func(ctx context.Context, serverIDs []string) error
	restorer   membership.Restorer // nil without Options.Restore
	stopBackup context.CancelFunc

	// startedReplaced is true if the node has rejected clients from its start.
	startedReplaced bool

	appliedBefore uint64 // see IsReplaying
	recordsStop   bool   // Close tells the next start how far the log was applied
}

// NewMachine returns a Machine that does nothing before [Machine.Start].
func NewMachine(o Options) *Machine {
	dir := o.Storage.dir
	state := o.Storage.state
	raft := replica.New(replica.Options{
		NodeID:   o.NodeID,
		ServerID: dir.ServerID(),
		Dir:      dir,
		FSM:      state,
		Peers:    o.Peers.Calls,
		Transport: func() replica.Transport {
			log := zaplog.NewHCDebug(o.Logger.Named("raft"))
			return peer.NewRaftTransport(o.Peers.Tunnels, o.Advertise, o.Addresses.Addr, o.Heartbeat, log)
		},
		Heartbeat:       o.Heartbeat,
		DiskTimeout:     o.DiskTimeout,
		StallTimeout:    o.StallTimeout,
		Rates:           o.Rates,
		WallClock:       o.WallClock,
		SnapshotBytes:   o.LogBytes,
		TrailingBytes:   o.LogBytes,
		Logger:          o.Logger,
		ObserveProposal: o.Metrics.ObserveProposal,
		// Pebble may retry failed operations without backoff until it is
		// closed.
		OnFailure: func() { _ = state.Close() },
	})
	raft.OnLogWrite(o.Metrics.ObserveLogWrite)

	fenced := fencing.New(fencing.Options{
		Bucket:   o.Bucket,
		NodeID:   o.NodeID,
		ServerID: dir.ServerID(),
		Place:    dir.Place(),
		Replica:  internalReplica{raft},
		Logger:   o.Logger.Named("bucket"),

		Application:   fencing.FindApplication(o.Peers.Tunnels.Options().Cluster),
		UploadReserve: func(total uint64) uint64 { return maintenance.UploadReserve(total, o.MinFreeDisk) },
		LastShown:     raft.LastShown,
		Upgrade:       dir.Upgrade,
	})
	jobs := maintenance.New(maintenance.Options{
		Replica:           raft,
		Peers:             o.Peers.Calls,
		Dir:               dir,
		FSM:               state,
		Logger:            o.Logger,
		ServerID:          dir.ServerID(),
		MinFreeDisk:       o.MinFreeDisk,
		Bucket:            fenced,
		FirstBackupWindow: o.BackupWindow,
	})
	raft.OnBackup(jobs.Cleanup.PrepareBackup)

	keys := newKeyGuard(o, raft)
	raft.EncryptBackups(keys.EncryptFile)
	tenure := fencing.NewTenure(fenced)
	var owned backup.OwnedBucket = fenced
	if o.Restore {
		owned = tenure
	}
	uploader := backup.NewUploader(backup.Options{
		FirstWindow: o.BackupWindow,
		Restore:     o.Restore,
		NodeID:      o.NodeID,
		IsOnlyVoter: raft.IsOnlyVoter,
		Tenure:      tenure.Current,
		Bucket:      keys.Bucket(owned),
		Replica:     internalReplica{raft},
		State:       state,
		Logger:      o.Logger.Named("backup"),
		BeforeBase:  jobs.Cleanup.PrepareBackup,
		LowDisk:     jobs.Disk.Low,
		KeySince:    keys.Since,

		ShortcutInterval: o.ShortcutInterval,
	})
	raft.RetainLog(uploader.Hold)
	if o.Restore {
		raft.SetGate(uploader.Gate())
	}
	fenced.ReportBackup(uploader.Progress)
	fenced.CompareWith(uploader.IsOutdated)

	return &Machine{
		Dir:        dir,
		State:      state,
		Events:     o.Storage.events,
		Replica:    raft,
		Bucket:     fenced,
		Backup:     uploader,
		Jobs:       jobs,
		Keys:       keys,
		storage:    o.Storage,
		log:        o.Logger.Named("backup"),
		claim:      newClaim(o, tenure),
		restorer:   newRestorer(o, raft, tenure),
		stopBackup: func() {},
	}
}

// internalReplica is the replica for the membership, the lease and the backup,
// which must work before users may read the state.
type internalReplica struct{ *replica.Replica }

// Linearizable waits until the node has applied all that was acknowledged.
func (r internalReplica) Linearizable(ctx context.Context) error { return r.CatchUp(ctx) }

// newClaim returns the last step before the node forms a new cluster.
func newClaim(o Options, b *fencing.Tenure) func(context.Context, []string) error {
	return func(ctx context.Context, serverIDs []string) error {
		switch {
		case o.Restore && o.BackupWindow == 0:
			return errors.New("it has the Restore option, but would not write a backup, so the next deployment would " +
				"lose everything; set Options.BackupWindow, or --backup-window for standalone")
		case !o.PrivateBucket:
			if err := b.Claim(ctx, serverIDs); err != nil {
				return err
			}
		}
		b.RecordGrant()
		return nil
	}
}

// newRestorer returns nil unless the node restores at its start.
func newRestorer(o Options, raft *replica.Replica, b *fencing.Tenure) membership.Restorer {
	if !o.Restore {
		return nil
	}

	adopt := func(c nodeinfo.Cluster) error {
		b.RecordGrant()
		return raft.AdoptRestored(c)
	}
	form := func(c nodeinfo.Cluster) error {
		b.RecordGrant()
		if err := o.Storage.dir.Adopt(c); err != nil {
			return err
		}
		return raft.Bootstrap()
	}
	if o.BackupWindow == 0 { // see newClaim
		form = nil
	}

	return restore.NewRestorer(restore.Options{
		NodeID:    o.NodeID,
		Advertise: o.Advertise,
		Dir:       o.Storage.dir,
		MaxLevel:  o.Storage.state.MaxLevel(),
		Bucket:    backup.WithKeys(b.Unfenced(), o.BackupKeys),
		Adopt:     adopt,
		Form:      form,
		Probe:     o.Peers.ProbeAnyCluster,
		Logger:    o.Logger.Named("restore"),

		Application: b.Application(),
	})
}

// NewMembership returns the Membership that makes this machine a server of its
// cluster. It fills in the options that describe the machine.
func (m *Machine) NewMembership(o membership.Options) *membership.Membership {
	o.Self.ServerID = m.Dir.ServerID()
	o.Self.Place = m.Bucket.Place()
	o.Self.Level = m.State.MaxLevel()

	o.Raft = internalReplica{m.Replica}
	o.Store = m.Dir
	o.Restorer = m.restorer
	o.CheckNoCluster = m.Bucket.CheckNoOwner
	o.Claim = m.claim
	o.LeaderTime = m.Replica.LeaderTime
	o.Faulty = func() bool { return m.Replica.DiskStall() != nil || wait.IsClosed(m.Done()) }
	o.SnapshotBytes = m.Replica.SnapshotBytes
	o.LowDisk = m.Jobs.Disk.UsageLimit
	o.Backup = m.Backup.Progress
	o.LeaderBackup = m.Backup.Follow
	o.Places = m.Bucket.SetPlaces
	o.Lease = m.Bucket.LeaseStatus
	o.Upgrade = m.Dir
	o.CommandTime = m.Replica.Now
	o.ConfirmedTime = m.Replica.ExpiryTime

	members := membership.New(o)
	m.Replica.OnElected(members.HandleElection)
	m.Replica.OnLevelNeeded(members.RaiseLevelForCommand)
	return members
}

// Start starts raft and the background jobs. check receives the number of
// servers in the stored configuration, and its error ends the start. After an
// error, call Close.
func (m *Machine) Start(check func(servers int) error) error {
	m.storage.onFault.Store(new(m.Replica.HandleFSMFault))
	if err := m.State.Err(); err != nil {
		return err
	}

	if err := m.Dir.CheckUpgrade(m.State.MaxLevel()); err != nil {
		return err
	}

	var err error
	if m.appliedBefore, err = m.Dir.RecordStart(); err != nil {
		return err
	}
	m.recordsStop = true

	if err := m.Replica.Start(); err != nil {
		return err
	}

	servers, _, _ := m.Replica.Servers() // none if the node has failed, which Err reports
	if err := check(len(servers)); err != nil {
		return err
	}

	m.Bucket.Visit(m.Dir.Cluster().ID)
	m.startedReplaced = m.Bucket.Replaced() != nil
	m.Jobs.Start()

	var ctx context.Context
	ctx, m.stopBackup = context.WithCancel(context.Background())
	m.Backup.Start(ctx)
	m.Keys.Start(ctx)
	return nil
}

// IsReplaying reports whether the state may be older than it was before the
// start. The state has no write-ahead log, so a crash takes it back to its last
// flush, and only a leader can tell which later entries are committed. With
// Options.Restore, the state may also contain changes that the bucket lacks.
func (m *Machine) IsReplaying() bool {
	return m.State.Applied() < m.appliedBefore || m.Replica.CheckShown() != nil
}

// Abort makes Close leave the data directory as a crash does. It is for tests.
func (m *Machine) Abort() {
	m.recordsStop = false
	m.State.SkipFlush()
}

// Done returns a channel that is closed when the machine has failed
// permanently.
func (m *Machine) Done() <-chan struct{} { return m.Replica.Done() }

// Err returns the fault of the machine, or nil.
func (m *Machine) Err() error { return m.Replica.Err() }

// Close stops raft and the background jobs, and waits for their goroutines.
func (m *Machine) Close() error {
	m.stopBackup() // or it would report the closed parts as failures
	m.Bucket.Close()
	m.Jobs.Close()
	err := m.Replica.Close()
	m.Backup.Close()
	m.Keys.Wait()

	if err != nil || !m.recordsStop || m.Err() != nil {
		return err
	}
	if err := m.Dir.ConfirmUpgrade(); err != nil {
		return err
	}
	return m.Dir.RecordStop(max(m.State.Applied(), m.appliedBefore))
}
