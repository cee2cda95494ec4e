// Package fencing is the only way from a node to the application's bucket. It
// keeps a node from changing a bucket whose lease its cluster does not hold,
// and from waiting for a bucket that hangs. DESIGN.md has the rules.
package fencing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

// Options configure a [Bucket]. All fields are required, except for Bucket,
// LastShown and Upgrade.
type Options struct {
	// Bucket is the application's bucket, or nil if there is none.
	Bucket bucket.Bucket
	// NodeID is the ID of this node, for findings.
	NodeID string
	// ServerID and Place are those of the node's data directory.
	ServerID, Place string
	// Application runs the node; see [FindApplication].
	Application Application
	// UploadReserve returns the bytes that the files of users and optional
	// objects must leave free in a [bucket.SpaceReporter] with a capacity of
	// total bytes.
	UploadReserve func(total uint64) uint64
	// LastShown is for the [Promise] of a node with Options.Restore.
	LastShown LastShownFunc
	// Upgrade returns [Lease.Upgrade].
	Upgrade func() nodeinfo.Upgrade

	Replica Replica
	Logger  *zap.Logger
}

// Replica has the methods of replica.Replica that a [Bucket] uses.
type Replica interface {
	View() (*state.View, error)
	Servers() (servers []nodeinfo.Server, version uint64, err error)
	Leading() bool
	Term() uint64
	LastIndex() uint64
	ReadEntry(index uint64, entry *raft.Log) error
	Clock() (wall, now time.Time)
	Linearizable(ctx context.Context) error
	ProposeInternal(ctx context.Context, payload proto.Message) (*state.Result, error)
}

// Bucket is the bucket of a cluster, as one node sees it. It is safe for
// concurrent use. Its methods return when their context ends, after
// [Bucket.Close], and when the bucket has made no progress for 30 seconds.
// Users may see their errors, and [Cause] has the details for operators:
//
//   - [chaterr.ErrNoBucket]: the node has no bucket, or the call is a change
//     and the bucket belongs to another cluster.
//   - [chaterr.ErrBucketUnavailable]: the bucket fails or hangs, or is not the
//     one that the cluster uses. A change may have been made.
//   - [chaterr.ErrNoSpace] from Put, for the file of a user, and from
//     [Bucket.CheckSpace].
//   - [fs.ErrNotExist] from Open, and the error of the reader from Put.
//   - The errors of the context and of a proposal, and [chaterr.ErrClosed].
//
// Each call of the application's bucket has a goroutine, which can outlive
// Close if that bucket ignores its context.
type Bucket struct {
	options Options

	ctx    context.Context // canceled by Close
	cancel context.CancelCauseFunc

	abandoned   atomic.Int64   // calls that still run although nobody waits
	hangs       atomic.Bool    // the last check by Run has received no response
	logRate     rate.Sometimes // for failed calls
	fullLogRate rate.Sometimes // for uploads without space

	// These subscribers are set before the first call of another method.
	onReplacement func()
	backup        func() nodeinfo.Backup
	isOutdated    OutdatedFunc

	released      atomic.Bool // see Release
	mayBeOutdated atomic.Bool // compareWithBackup has run, and has not passed

	// busy has an element while a goroutine reads or writes the lease.
	busy       chan struct{}
	leaseState leaseState

	mu          sync.Mutex        // guards the fields below
	failure     error             // the last failure of the bucket, until Run finds that it works
	mismatch    *cluster.Finding  // why the last check has rejected the bucket, or nil
	replacement *cluster.Finding  // see Replaced
	acceptedAt  time.Time         // the start of the last check, if it has succeeded
	streak      renewalStreak     // zero unless this node renews the lease
	reported    map[string]string // see SetPlaces
	listed      map[string]string // Lease.Servers, as this node has last written it
	lastRead    leaseRead
	watch       renewalWatch
}

var _ bucket.Bucket = (*Bucket)(nil)

// New returns the bucket of a node. It calls nothing.
func New(o Options) *Bucket {
	b := &Bucket{
		options:       o,
		busy:          make(chan struct{}, 1),
		logRate:       rate.Sometimes{Interval: logInterval},
		fullLogRate:   rate.Sometimes{Interval: logInterval},
		onReplacement: func() {},
		backup:        func() nodeinfo.Backup { return nodeinfo.Backup{} },
		isOutdated:    func(context.Context, bucket.Bucket, string, uint64) (bool, error) { return false, nil },
	}
	b.ctx, b.cancel = context.WithCancelCause(context.Background())
	return b
}

// ReportBackup makes the lease say how far the continuous backup reaches.
// progress must not block. Subscribe before the first call of another method.
func (b *Bucket) ReportBackup(progress func() nodeinfo.Backup) { b.backup = progress }

// OutdatedFunc reports whether the backup of a cluster in b has entries that the
// log of this node lacks. uploaded is [Lease.Entry].
type OutdatedFunc func(ctx context.Context, b bucket.Bucket, clusterID string, uploaded uint64) (bool, error)

// CompareWith makes the only server of a cluster reject clients while f reports
// true. Subscribe before the first call of another method.
func (b *Bucket) CompareWith(f OutdatedFunc) { b.isOutdated = f }

// Application returns [Options.Application].
func (b *Bucket) Application() Application { return b.options.Application }

// Place returns the name under which the lease lists this node. The leader
// receives it through [Bucket.SetPlaces].
func (b *Bucket) Place() string { return b.options.Application.Place(b.options.Place) }

// Close ends all calls and [Bucket.Run]. It does not block.
func (b *Bucket) Close() { b.cancel(chaterr.ErrClosed) }

// Exists returns [chaterr.ErrNoBucket] if the node has no bucket, and otherwise
// nil. It does not block.
func (b *Bucket) Exists() error {
	if b.options.Bucket == nil {
		return fmt.Errorf("%w: an operator must set Options.Bucket, or --bucket for standalone", chaterr.ErrNoBucket)
	}
	return nil
}

// Ready is like [Bucket.Exists], but also fails while the bucket does not
// respond to the checks of [Bucket.Run]. A user then need not wait 30 seconds
// for the error of each attempt.
func (b *Bucket) Ready() error {
	if b.hangs.Load() {
		return privateError{chaterr.ErrBucketUnavailable, errStalled}
	}
	return b.Exists()
}

// Put implements [bucket.Bucket], if [Bucket.Check] succeeds. Only the calling
// goroutine reads r, and the time that r takes does not count as the time of
// the bucket.
func (b *Bucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := b.Check(ctx); err != nil {
		return err
	}
	if strings.HasPrefix(key, BackupPrefix) && b.mayBeOutdated.Load() {
		return errNoLease
	}
	return b.put(ctx, key, r, size)
}

// Delete implements [bucket.Bucket], if [Bucket.Check] succeeds and
// [Bucket.MayDelete] is true.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	if err := b.Check(ctx); err != nil {
		return err
	}
	if !b.MayDelete() {
		return errNoLease
	}
	return b.delete(ctx, key)
}

// Open implements [bucket.Bucket], also for the bucket of another cluster. The
// reader has the same errors and the same limit of time as the other methods.
func (b *Bucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if err := b.Exists(); err != nil {
		return nil, err
	}
	r, err := b.open(ctx, key)
	if errors.Is(err, fs.ErrNotExist) {
		if err := b.checkComplete(ctx); err != nil {
			return nil, err
		}
	}
	return r, err
}

// List implements [bucket.Bucket], also for the bucket of another cluster.
func (b *Bucket) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	return func(yield func(bucket.Object, error) bool) {
		err := b.checkComplete(ctx)
		if err == nil {
			err = b.list(ctx, prefix, after, func(o bucket.Object) bool { return yield(o, nil) })
		}
		if err != nil {
			yield(bucket.Object{}, err)
		}
	}
}

// checkComplete fails if the absence of an object means nothing, because the
// node sees the wrong bucket. A restored cluster may read the bucket of its
// predecessor, and so may a cluster that waits to take the lease over.
func (b *Bucket) checkComplete(ctx context.Context) error {
	if err := b.check(ctx, forRead); !errors.Is(err, errOtherCluster) && !errors.Is(err, errNoLease) {
		return err
	}
	return nil
}

// privateError is an error for users that has a cause for operators. The cause
// can contain paths, addresses and the IDs of credentials.
type privateError struct {
	error
	cause error
}

func (e privateError) Unwrap() error { return e.error }

// Cause returns what an operator needs to know about an error of a [Bucket].
// Users must not see the result. Other errors are returned unchanged.
func Cause(err error) error {
	if private, ok := errors.AsType[privateError](err); ok {
		return private.cause
	}
	return err
}
