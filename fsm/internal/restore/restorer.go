package restore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

const (
	// maxLoss is how long the owner of the bucket may have run after the end of
	// the backup, if its lease has no promise. A greater loss needs an operator.
	maxLoss = 5 * time.Minute
	// A node that has waited beside a live owner for longer than maxOverlap is
	// not part of a deployment, and may be a preview. So it gives the owner's
	// successor maxHeadStart when the lease ends; see [Restorer.headStart].
	maxOverlap   = 5 * time.Minute
	maxHeadStart = 2 * time.Minute
	// reportInterval is the shortest time between two reports of one step.
	reportInterval = 5 * time.Second
)

// Options configure a [Restorer]. All fields are required, except for Form.
type Options struct {
	NodeID, Advertise string
	Dir               *datadir.Dir
	MaxLevel          uint32 // the highest feature level that the node supports
	Application       fencing.Application
	Logger            *zap.Logger

	// Bucket has the lease and the backup. Its errors are those of package
	// fencing.
	Bucket bucket.Bucket

	// Adopt is replica.Replica.AdoptRestored.
	Adopt func(nodeinfo.Cluster) error

	// Form makes the node the only server of a new, empty cluster. It is nil if
	// the node must not form one.
	Form func(nodeinfo.Cluster) error

	// Probe is peer.Network.ProbeAnyCluster.
	Probe func(ctx context.Context, addr string) (nodeinfo.Info, error)
}

// Restorer restores the newest state in a node that runs, and has no cluster.
// It implements membership.Restorer, and is not safe for concurrent use.
type Restorer struct {
	options Options

	firstRenewal, lastRenewal time.Time // that the node has seen of any owner

	foreign      fencing.Lease // the last lease of another application that the node has seen
	lastResponse response      // of an owner whose lease had ended

	ended  fencing.Lease // the last lease whose end was seen
	result Result        // of the last Prepare
	dir    string        // has the state of the last Prepare

	foundUnused bool // the last Prepare has loaded nothing; see isUnused
	isComplete  bool // the prepared state has each change that the owner has shown

	earlierRestoreMS int64        // when a restore has created the cluster of that state, or 0
	completeSinceMS  atomic.Int64 // 0 unless Commit has lost no change
}

// NewRestorer returns a Restorer. It calls nothing.
func NewRestorer(o Options) *Restorer { return &Restorer{options: o} }

// Prepare waits for the end of the lease, and then creates the snapshot of the
// new cluster in the restore directory. It only reads the bucket.
func (r *Restorer) Prepare(ctx context.Context, report func(string)) (err error) {
	defer func() { err = explain(err) }()
	if err := r.awaitLease(ctx, report); err != nil {
		return err
	}
	if err := r.checkApplication(r.ended); err != nil {
		return err
	}
	if err := r.checkStopped(ctx); err != nil {
		return err
	}

	if r.foundUnused, err = r.isUnused(ctx); err != nil || r.foundUnused {
		return err
	}

	c, err := ReadCatalogFor(ctx, r.options.Bucket, reportProgress(report), never)
	if err != nil {
		return err
	}

	for err = ErrUnusableBase; errors.Is(err, ErrUnusableBase); {
		if err = r.checkCurrent(ctx, c); err == nil {
			err = r.load(ctx, c)
		}
	}
	return err
}

// reportProgress reports each new step, and its progress from time to time.
func reportProgress(report func(string)) ProgressFunc {
	var step string
	var reported time.Time
	return func(p Progress) {
		if p.Step != step || time.Since(reported) >= reportInterval {
			step = p.Step
			reported = time.Now()
			report("restoring the backup: " + p.String())
		}
	}
}

// awaitLease sets r.ended. It waits for as long as the owner renews its lease.
func (r *Restorer) awaitLease(ctx context.Context, report func(string)) error {
	// This read has no retries, so that the operator soon sees its error.
	l, err := fencing.ReadLease(ctx, r.options.Bucket)
	if err != nil {
		return err
	}
	if err := r.checkApplication(l); err != nil {
		return err
	}
	if l.Version != "" && l.Version == r.ended.Version {
		return nil
	}

	waiting := func(left time.Duration) {
		seconds := (left + reportInterval - 1).Truncate(reportInterval).Seconds()
		report(fmt.Sprintf("waiting up to %.0f s for the lease of the bucket to expire, "+
			"because its cluster may still be running; then this node restores the backup", max(seconds, 1)))
	}
	for {
		r.ended, err = r.awaitTurn(ctx, waiting, report)
		if !errors.Is(err, chaterr.ErrBucketInUse) {
			return err
		}

		r.lastRenewal = time.Now()
		if r.firstRenewal.IsZero() {
			r.firstRenewal = r.lastRenewal
		}
		// A node that joins a single server loses its quorum when that server stops.
		advice := "stop that cluster to replace it"
		if len(l.Servers) > 1 {
			advice += ", or give this node its addresses to join it"
		}
		report(fmt.Sprintf("waiting to restore the backup: %v; %s", err, advice))
		waiting = nil
	}
}

// awaitTurn is [fencing.AwaitEnd], followed by the head start of newer nodes if
// this node has waited beside the owner.
func (r *Restorer) awaitTurn(ctx context.Context, waiting func(time.Duration), report func(string)) (fencing.Lease, error) {
	b := RetryingBucket{r.options.Bucket}
	for {
		ended, err := fencing.AwaitEnd(ctx, b, waiting)
		headStart := r.headStart()
		if err != nil || headStart == 0 {
			return ended, err
		}

		report(fmt.Sprintf("the lease of the bucket has expired; this node has waited so long that it may be a preview, "+
			"so it restores the backup only if no newer node does within %.0f s", headStart.Seconds()))
		switch changed, err := watchLease(ctx, b, ended, headStart); {
		case err != nil:
			return fencing.Lease{}, err
		case !changed:
			return ended, nil
		}
	}
}

// headStart returns how long this node leaves an ended lease to newer nodes. If
// the platform has named the application, a preview is unlikely, and an ordinary
// deployment does not wait. Otherwise only the order of the starts tells the
// next process of production from a preview.
func (r *Restorer) headStart() time.Duration {
	overlap := r.lastRenewal.Sub(r.firstRenewal)
	switch {
	case overlap > maxOverlap:
		return maxHeadStart
	case r.options.Application.Platform != "":
		return 0
	}
	return time.Duration(float64(maxHeadStart) * float64(overlap) / float64(maxOverlap)).Truncate(reportInterval)
}

// watchLease reports whether a lease changes within a time.
func watchLease(ctx context.Context, b bucket.Bucket, old fencing.Lease, d time.Duration) (changed bool, err error) {
	for start := time.Now(); time.Since(start) < d; {
		if !wait.Sleep(ctx, reportInterval) {
			return false, context.Cause(ctx)
		}

		l, err := fencing.ReadLease(ctx, b)
		if err != nil {
			return false, err
		}
		if l.Version != "" && l.Version != old.Version {
			return true, nil
		}
	}
	return false, nil
}

// checkCurrent returns an error unless the newest state can be restored, and is
// about the last state of the owner.
func (r *Restorer) checkCurrent(ctx context.Context, c *Catalog) error {
	h, _, err := c.Find(ctx, never)
	if err != nil || len(r.ended.Servers) == 0 { // no owner has run since it took the bucket
		return err
	}
	if c.End.Loss != nil {
		return c.End.Explain()
	}
	if h.ClusterID != r.ended.Cluster && !r.ended.IsUnused() {
		return fmt.Errorf("%w: cluster %q ran until %s, but left no backup",
			chaterr.ErrTimeNotInBackup, r.ended.Cluster, FormatTime(r.ended.Time))
	}

	switch promise := r.ended.Promise; {
	case promise == nil:
		return r.checkLag(h)
	case promise.Shown > h.LastEntry:
		return fmt.Errorf("%w: cluster %q has shown log entry %d, but the backup ends at %s, with entry %d",
			chaterr.ErrTimeNotInBackup, r.ended.Cluster, promise.Shown, FormatTime(h.lastUpload), h.LastEntry)
	}
	return nil
}

// checkLag returns an error if the owner has run for long after the end of its
// backup.
func (r *Restorer) checkLag(h *History) error {
	end := h.lastUpload
	if r.ended.Complete.After(end) {
		end = r.ended.Complete
	}
	if ranUntil := r.ranUntil(); ranUntil.Sub(end) > maxLoss {
		return fmt.Errorf("%w: cluster %q ran until %s, but the backup ends at %s",
			chaterr.ErrTimeNotInBackup, r.ended.Cluster, FormatTime(ranUntil), FormatTime(end))
	}
	return nil
}

// load makes one attempt, with the best base that is left.
func (r *Restorer) load(ctx context.Context, c *Catalog) (err error) {
	o := r.options
	if r.dir, err = o.Dir.NewRestoreDir(); err != nil {
		return err
	}
	f, err := r.openState()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	if r.result, err = c.Load(ctx, f, never); err != nil {
		return err
	}

	if r.earlierRestoreMS, err = readRestoreTime(f); err != nil {
		return err
	}

	r.isComplete = IsComplete(r.ended, r.result, f)
	r.result.NewClusterID = nodeinfo.NewRestoredID(f.ClusterID())
	self := raft.Server{ID: raft.ServerID(o.Dir.ServerID()), Address: raft.ServerAddress(o.Advertise)}
	newCluster := state.NewCluster{
		ID:         r.result.NewClusterID,
		NowMS:      time.Now().UnixMilli(),
		KeepTime:   true,
		IsComplete: r.isComplete,
	}
	_, err = Reset(f, newCluster, raft.Configuration{Servers: []raft.Server{self}})
	return err
}

// IsCompleteSince reports whether this process has restored its cluster, and no
// restore has lost a change since a time. It is safe for concurrent use.
func (r *Restorer) IsCompleteSince(timeMS int64) bool {
	sinceMS := r.completeSinceMS.Load()
	return sinceMS > 0 && timeMS >= sinceMS
}

func readRestoreTime(f *store.FSM) (int64, error) {
	v, err := f.View()
	if err != nil {
		return 0, err
	}
	timeMS := v.RestoreTimeMS()
	return timeMS, v.Close()
}

func (r *Restorer) openState() (*store.FSM, error) {
	return store.Open(store.Options{
		Dir:      r.dir,
		FS:       r.options.Dir.FS(),
		MaxLevel: r.options.MaxLevel,
		Logger:   zap.NewNop(),
		Publish:  func([]state.Event) {},
		Skipped:  func() {},
		Fault:    func(error) {},
	})
}

// Commit takes the lease, writes the first base, and only then gives the
// prepared state to raft.
func (r *Restorer) Commit(ctx context.Context, report func(string)) error {
	o := r.options
	result := r.result
	if err := r.checkStopped(ctx); err != nil { // the download may have taken hours
		return err
	}

	ended := r.ended
	ended.Application = &o.Application
	if r.foundUnused {
		return explain(r.replaceUnused(ctx, ended))
	}
	if err := r.take(ctx, ended); err != nil {
		return explain(err)
	}
	if err := r.writeFirstBase(ctx, reportProgress(report)); err != nil {
		return explain(err)
	}

	if err := o.Dir.SetSupportedSince(o.MaxLevel, ended.Upgrade.SinceFor(o.MaxLevel)); err != nil {
		return err
	}

	self := nodeinfo.Info{ID: o.NodeID, Address: o.Advertise, ServerID: o.Dir.ServerID()}
	if err := o.Adopt(nodeinfo.Cluster{ID: result.NewClusterID, Servers: []nodeinfo.Info{self}}); err != nil {
		return err
	}

	level := zap.WarnLevel // changes may be lost
	if r.isComplete && len(result.Warnings) == 0 {
		level = zap.InfoLevel
	}
	// A promise does not cover a later run without the gate that has never reached
	// the bucket. So the guard against reused numbers stays on after a crash.
	if level == zap.InfoLevel && r.ended.IsClean() {
		r.completeSinceMS.Store(r.earlierRestoreMS + 1)
	}
	o.Logger.Log(level, "restored the newest state from the bucket",
		zap.String("from", result.OldClusterID), zap.String("cluster", result.NewClusterID),
		zap.Time("last change", result.LastTime), zap.Bool("clean shutdown", r.ended.IsClean()),
		zap.Bool("complete", r.isComplete), zap.Strings("warnings", append(result.Warnings, result.Corruption...)))
	return nil
}

// take takes the lease. If that write is slow, the owner can return meanwhile, and
// acknowledge changes that the prepared state lacks. take then fails, and the next
// attempt restores these changes, too.
func (r *Restorer) take(ctx context.Context, ended fencing.Lease) error {
	b := r.options.Bucket
	before, err := backup.LogEnd(ctx, b, r.result.OldClusterID, r.result.LastEntry)
	if err != nil {
		return err
	}

	var promise *fencing.Promise
	if r.isComplete {
		promise = &fencing.Promise{Shown: r.result.LastEntry}
	}
	if err := fencing.TakeWithPromise(ctx, b, r.result.NewClusterID, ended, promise); err != nil {
		return err
	}

	after, err := backup.LogEnd(ctx, RetryingBucket{b}, r.result.OldClusterID, r.result.LastEntry)
	if err == nil && after.Last > before.Last {
		err = fmt.Errorf("cluster %q has added to its backup while this node was taking the bucket; restoring it again",
			r.result.OldClusterID)
	}
	return err
}

func (r *Restorer) writeFirstBase(ctx context.Context, progress ProgressFunc) error {
	f, err := r.openState()
	if err != nil {
		return err
	}
	return errors.Join(WriteFirstBase(ctx, r.options.Bucket, f, progress), f.Close())
}

// Discard removes a prepared state that was not committed.
func (r *Restorer) Discard() {
	if err := r.options.Dir.DiscardRestoreDir(); err != nil {
		r.options.Logger.Warn("cannot remove an unfinished restore", zap.Error(err))
	}
}

// explain adds the cause and the next step to an error, for operators.
func explain(err error) error {
	switch {
	case errors.Is(err, chaterr.ErrBucketUnavailable):
		return fmt.Errorf("%w: %.500w; check its address and the credentials",
			chaterr.ErrBucketUnavailable, fencing.Cause(err))
	case errors.Is(err, chaterr.ErrTimeNotInBackup), errors.Is(err, chaterr.ErrCorrupt):
		return fmt.Errorf("%.2000w; start the nodes with their data if it still exists; otherwise stop this node, and "+
			"accept the loss with the command restore --take-bucket, or package offline in Go, "+
			"which can also restore an earlier time or a file", err)
	}
	return err
}
