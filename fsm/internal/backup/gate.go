package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// gateInterval replaces uploadInterval while an entry waits for its upload.
	// With the renewals of the lease, a node with several callers stores less
	// than ten objects a second.
	gateInterval = 110 * time.Millisecond
	// loneInterval replaces gateInterval after the upload of one command behind which
	// no other was waiting. A longer pause would delay the next change of a lone
	// caller, and collect nothing.
	loneInterval = 70 * time.Millisecond
	// maxGateBackoff replaces maxUploadBackoff while changes wait.
	maxGateBackoff = 2 * time.Second
	// maxWait is how long an entry may wait before the node rejects further
	// changes.
	maxWait = 5 * time.Second
)

var (
	// errCannotStore does not wrap ErrBucketUnavailable, which pages take for a
	// failure of files, and retry only a few times.
	errCannotStore = fmt.Errorf("%w: this node is waiting for its bucket, which must store each change first",
		chaterr.ErrNoLeader)
	errRestored = errors.New("the lease has ended, and the bucket contains a restore of this cluster; " +
		"waiting to see whether that cluster is running")
)

// Gate tells the only voter of a cluster with Options.Restore which entries
// every future restore will contain. It implements replica.Gate, and is safe for
// concurrent use. See "Store before apply" in DESIGN.md.
type Gate struct {
	uploader *Uploader

	requested chan struct{} // one slot; wanted has risen
	advanced  chan struct{} // one slot; stored has risen
	stopped   chan struct{} // closed when logLoop has returned

	mu           sync.Mutex // guards the fields below
	verified     ownership  // for which the position of the uploader is right
	wanted       uint64     // the last entry that waits
	stored       uint64     // the last entry that was in the bucket during a tenure
	waitingSince time.Time  // zero unless Await has missed its entry, and stored has not risen since
}

// ownership is a period in which no other node can have changed the backup. It
// is zero unless this node leads, and is sure of its lease.
type ownership struct{ term, tenure uint64 }

func newGate(u *Uploader) *Gate {
	return &Gate{
		uploader:  u,
		requested: make(chan struct{}, 1),
		advanced:  make(chan struct{}, 1),
		stopped:   make(chan struct{}),
	}
}

// Gate returns the gate of the uploader. It admits nothing without
// Options.Restore.
func (u *Uploader) Gate() *Gate { return u.gate }

// IsOn reports whether the cluster has a backup, or is about to get one.
func (g *Gate) IsOn() bool { return g.uploader.isOn() || g.uploader.awaitsFirstWindow() }

// isNeeded reports whether changes wait for the bucket.
func (g *Gate) isNeeded() bool {
	o := &g.uploader.options
	return o.Restore && o.IsOnlyVoter() && g.IsOn()
}

// CheckLog returns nil if the next entry can be uploaded, as far as this node
// knows.
func (g *Gate) CheckLog() error {
	if !g.isVerified() || g.isStalled() {
		return errCannotStore
	}
	return nil
}

// CheckRestore is like [Gate.CheckLog], but also fails until the bucket contains
// a base from which a restore would reach the next entry.
func (g *Gate) CheckRestore() error {
	if g.CheckLog() != nil || g.uploader.progress.get().needsBase {
		return errCannotStore
	}
	return nil
}

func (g *Gate) ownership() ownership {
	o := &g.uploader.options
	if !o.Restore {
		return ownership{}
	}
	if tenure := o.Tenure(); tenure > 0 && o.Replica.Leading() {
		return ownership{term: o.Replica.Term(), tenure: tenure}
	}
	return ownership{}
}

func (g *Gate) isVerified() bool {
	now := g.ownership()
	hasPosition := g.uploader.progress.get().position > 0

	g.mu.Lock()
	defer g.mu.Unlock()
	return hasPosition && now != ownership{} && now == g.verified
}

func (g *Gate) isStalled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.waitingSince.IsZero() && time.Since(g.waitingSince) >= maxWait
}

// Request has the log uploaded up to a committed entry as soon as possible. It
// does not block.
func (g *Gate) Request(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if index > g.wanted {
		g.wanted = index
		wait.Notify(g.requested)
	}
}

// Await reports whether the bucket has stored the log up to a requested entry.
// It waits for that for up to 100 ms, and fails after the uploader has stopped.
func (g *Gate) Await(index uint64) (bool, error) {
	if g.HasStored(index) {
		return true, nil
	}

	g.mu.Lock()
	if g.waitingSince.IsZero() && g.stored < index {
		g.waitingSince = time.Now()
	}
	g.mu.Unlock()

	select {
	case <-g.advanced:
	case <-time.After(pollInterval):
	case <-g.stopped:
		return false, chaterr.ErrClosed
	}
	return g.HasStored(index), nil
}

// HasStored reports whether the bucket has stored the log up to an entry before
// any restore could begin. It does not block.
func (g *Gate) HasStored(index uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stored >= index
}

// isRequested reports whether an entry after position waits for its upload.
func (g *Gate) isRequested(position uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.wanted > position
}

// advance releases the entries that have been uploaded. It reads the position
// first, because the tenure must still last after the upload.
func (g *Gate) advance() {
	position := g.uploader.progress.get().position
	if !g.isVerified() {
		return
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if position > g.stored {
		g.stored = position
		g.waitingSince = time.Time{}
		wait.Notify(g.advanced)
	}
}

// needsVerification reports whether logLoop must call verify.
func (g *Gate) needsVerification() bool {
	return g.ownership() != ownership{} && !g.isVerified() && g.isNeeded()
}

// verify finds out what has happened to the backup before the present tenure.
// The bucket may have been emptied, or a restore may have replaced this cluster.
func (g *Gate) verify(ctx context.Context) error {
	u := g.uploader
	before := g.ownership()

	// A delayed write of this node may have overwritten the lease of a restore. If
	// that cluster runs, it overwrites the lease again, which breaks the streak.
	restored, err := hedge(ctx, g, func(ctx context.Context) ([]string, error) {
		return ListRestoredClusters(ctx, u.options.Bucket, u.options.State.ClusterID())
	})
	if err != nil {
		return err
	}
	if len(restored) > 0 && !u.options.Bucket.MayDelete() {
		return errRestored
	}

	if err := u.findPosition(ctx); err != nil {
		return err
	}
	g.setVerified(before)
	return nil
}

func (g *Gate) setVerified(o ownership) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.verified = o
}

// wasVerified reports whether this process has ever been ready to store entries.
func (g *Gate) wasVerified() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.verified != ownership{}
}

// findings returns BUCKET_FAILS while the node rejects changes because of its
// uploads.
func (g *Gate) findings() []cluster.Finding {
	if !g.isNeeded() || g.CheckLog() == nil {
		return nil
	}

	cause := g.uploader.progress.get().logErr
	if cause == nil && g.isStalled() {
		cause = errors.New("the bucket does not respond")
	}
	if cause == nil {
		return nil
	}

	id := g.uploader.options.NodeID
	return []cluster.Finding{finding.Critical(cluster.BucketFails, id,
		fmt.Sprintf("%s accepts no changes, because it cannot store them in its bucket: %.500v", id, cause),
		"repair the bucket or the access to it, and the chat continues by itself; "+
			"if the node has a volume, you can also restart it without the Restore option")}
}
