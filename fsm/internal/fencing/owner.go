package fencing

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

const (
	// ownerKey is the object with the ID of the cluster that may change the
	// bucket.
	ownerKey = "owner"
	// marksPrefix begins the key of a mark, which is an empty object with a
	// random name.
	marksPrefix = "marks/"
	// takenKey is the object with which Take replaces any mark, once.
	takenKey = marksPrefix + "taken"
	// probeKey is the object with which Run tests a bucket after a failure.
	probeKey = marksPrefix + "probe"

	// checkInterval is the interval between two checks by Run.
	checkInterval = 10 * time.Second
)

var (
	errOtherCluster = fmt.Errorf("%w: the bucket belongs to another cluster; ask an operator", chaterr.ErrNoBucket)
	errOtherBucket  = fmt.Errorf("%w: this node does not see the bucket of its cluster", chaterr.ErrBucketUnavailable)
)

// Take makes a cluster the owner of a bucket, whatever the bucket contains. The
// former owner starts no further change. The cluster may be running, or may
// start later.
func Take(ctx context.Context, b bucket.Bucket, clusterID string) error {
	err := b.Put(ctx, takenKey, strings.NewReader(""), 0)
	if err == nil {
		err = b.Put(ctx, ownerKey, strings.NewReader(clusterID+"\n"), int64(len(clusterID)+1))
	}
	if err != nil {
		return fmt.Errorf("take the bucket: %w", err)
	}
	return nil
}

// Owner returns the ID of the cluster that owns a bucket, or "" if the bucket
// has no owner.
func Owner(ctx context.Context, b bucket.Bucket) (string, error) {
	r, err := b.Open(ctx, ownerKey)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	id, err := io.ReadAll(io.LimitReader(r, nodeinfo.MaxClusterID))
	return strings.TrimSpace(string(id)), errors.Join(err, r.Close())
}

// CheckNoOwner returns nil if the node has no bucket, or if no cluster owns it.
// Nodes that have all lost their disks look like new ones, and only the bucket
// still knows of their cluster. The error is for operators.
func (b *Bucket) CheckNoOwner(ctx context.Context) error {
	if b.Exists() != nil {
		return nil
	}
	switch owner, err := b.readOwner(ctx); {
	case err != nil:
		return fmt.Errorf("cannot read whether the bucket belongs to a cluster: %.500w", Cause(err))
	case owner != "":
		return fmt.Errorf("the bucket belongs to cluster %q; join that cluster, or restore its backup "+
			"if all of its nodes are lost; a new cluster needs an empty bucket", owner)
	}
	return nil
}

// Run checks the bucket every ten seconds for [Bucket.Findings], until ctx ends
// or the Bucket is closed. Call it when the node has caught up with its
// cluster.
func (b *Bucket) Run(ctx context.Context) {
	for b.Exists() == nil {
		b.probe(ctx)
		select {
		case <-time.After(checkInterval):
		case <-ctx.Done():
			return
		case <-b.ctx.Done():
			return
		}
	}
}

// probe checks the bucket, and forgets the last failure if the bucket works
// again. A bucket may reject only changes, so probe then tries those, too.
func (b *Bucket) probe(ctx context.Context) {
	b.mu.Lock()
	failed := b.failure != nil
	b.mu.Unlock()
	err := b.check(ctx, false)
	if err == nil && failed {
		if err = b.put(ctx, probeKey, strings.NewReader("probe"), 5); err == nil {
			err = b.delete(ctx, probeKey)
		}
	}
	b.hangs.Store(errors.Is(Cause(err), errStalled))
	if failed && (err == nil || errors.Is(err, errOtherCluster) || errors.Is(err, errOtherBucket)) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.failure = nil
	}
}

// Findings returns the problems that this node has with its bucket. It does not
// block.
func (b *Bucket) Findings() []cluster.Finding {
	b.mu.Lock()
	defer b.mu.Unlock()
	id := b.options.NodeID
	switch {
	case b.failure != nil:
		return []cluster.Finding{cluster.Critical(cluster.BucketFails, id,
			fmt.Sprintf("%s cannot use its bucket: %.500v", id, b.failure),
			"check the address of the bucket, the credentials, their permissions and the free space")}
	case b.mismatch != nil:
		return []cluster.Finding{*b.mismatch}
	}
	return nil
}

// Check returns nil if the node may change the bucket: the cluster owns it, and
// it is the bucket that the other nodes use. Check asks the bucket each time.
// Put and Delete call it themselves.
func (b *Bucket) Check(ctx context.Context) error { return b.check(ctx, true) }

// check is Check, also for callers that change nothing.
func (b *Bucket) check(ctx context.Context, forChange bool) error {
	if err := b.Exists(); err != nil {
		return err
	}
	if b.claimed.Load() || !forChange && b.isAlone() {
		s, err := b.read(ctx)
		if err != nil {
			return err
		}
		if s.owner == s.clusterID && s.hasMark {
			b.setMismatch(nil)
			return nil
		}
	}
	ctx, cancel := b.withClose(ctx)
	defer cancel(nil)
	select {
	case b.marking <- struct{}{}:
		defer func() { <-b.marking }()
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(stallTimeout):
		return privateError{chaterr.ErrBucketUnavailable, errStalled}
	}
	for {
		if done, err := b.claim(ctx); done || err != nil {
			return err
		}
	}
}

// isAlone reports whether the cluster has one server. No other node confirms
// its clock, so its start alone must not write a time into the log. And no
// other node can see another bucket, so the new mark can wait for a change.
func (b *Bucket) isAlone() bool {
	servers, _, _ := b.options.Replica.Servers() // none after raft was shut down
	return len(servers) == 1
}

// sight is what the state and the bucket say about each other.
type sight struct {
	clusterID string
	mark      string // the name in the state, or empty
	markedBy  string // the cluster that has made the mark, such as a predecessor
	owner     string // of the bucket, or empty
	hasMark   bool   // the cluster is the owner, and the bucket has the mark
}

// readState returns the part of the sight that comes from the state.
func (b *Bucket) readState() (s sight, err error) {
	v, err := b.options.Replica.View()
	if err != nil {
		return s, err
	}
	s.mark, s.markedBy, err = v.BucketMark()
	if s.clusterID = v.ClusterID(); err == nil && s.clusterID == "" {
		err = fmt.Errorf("%w: the cluster has not formed yet", chaterr.ErrNoLeader)
	}
	return s, errors.Join(err, v.Close())
}

// read returns the present sight.
func (b *Bucket) read(ctx context.Context) (s sight, err error) {
	if s, err = b.readState(); err != nil {
		return s, err
	}
	if s.owner, err = b.readOwner(ctx); err == nil && s.mark != "" && s.owner == s.clusterID {
		s.hasMark, err = b.has(ctx, marksPrefix+s.mark)
	}
	return s, err
}

// readOwner is [Owner] for a bucket that may hang.
func (b *Bucket) readOwner(ctx context.Context) (string, error) {
	var owner string
	if err := b.call(ctx, func(ctx context.Context) (err error) {
		owner, err = Owner(ctx, b.options.Bucket)
		return err
	}); err != nil {
		return "", err
	}
	return owner, nil
}

// has reports whether an object exists.
func (b *Bucket) has(ctx context.Context, key string) (bool, error) {
	r, err := b.open(ctx, key)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return true, r.Close()
}

// claim decides with the newest state whether this is the bucket of the
// cluster, and renews the mark if that is due. done is false if the mark has
// changed, so that the caller must look again.
func (b *Bucket) claim(ctx context.Context) (done bool, err error) {
	if err := b.options.Replica.Linearizable(ctx); err != nil {
		return false, err
	}
	s, err := b.read(ctx)
	if err != nil {
		return false, err
	}
	isNew := s.markedBy != s.clusterID // the cluster has never had a bucket
	switch {
	case s.owner == s.clusterID && s.hasMark && b.claimed.Load():
		b.setMismatch(nil)
		return true, nil
	case s.owner == s.clusterID && (s.hasMark || isNew):
		return false, b.renewMark(ctx, s)
	case isNew && s.owner == "" && !nodeinfo.IsRecoveredFrom(s.clusterID, s.markedBy),
		isNew && s.owner != "" && nodeinfo.IsRecoveredFrom(s.clusterID, s.owner):
		if err := b.put(ctx, ownerKey, strings.NewReader(s.clusterID+"\n"), int64(len(s.clusterID)+1)); err != nil {
			return false, err
		}
		return false, b.renewMark(ctx, s)
	case s.owner == s.clusterID:
		if taken, err := b.has(ctx, takenKey); err != nil {
			return false, err
		} else if taken {
			return false, b.renewMark(ctx, s)
		}
	}
	// Another node may just have replaced the mark, and deleted the old one.
	if err := b.options.Replica.Linearizable(ctx); err != nil {
		return false, err
	}
	if now, err := b.readState(); err != nil || now.mark != s.mark {
		return false, err
	}
	return true, b.reject(s)
}

// renewMark puts a new mark into the bucket and into the state. If another node
// is faster, its mark serves as well. Copies of the bucket lack the new mark.
func (b *Bucket) renewMark(ctx context.Context, s sight) error {
	if b.newMark == "" || b.newMark == s.mark { // a retry leaves no further object
		b.newMark = rand.Text()
	}
	if err := b.put(ctx, marksPrefix+b.newMark, strings.NewReader(""), 0); err != nil {
		return err
	}
	command := &state.ReplaceBucketMark{OldName: s.mark, Name: b.newMark}
	if _, err := b.options.Replica.ProposeInternal(ctx, command); err != nil {
		return err
	}
	now, err := b.readState()
	if err != nil {
		return err
	}
	b.claimed.Store(true)
	obsolete := []string{takenKey}
	if s.mark != "" {
		obsolete = append(obsolete, marksPrefix+s.mark)
	}
	if now.mark != b.newMark {
		obsolete = append(obsolete, marksPrefix+b.newMark)
	}
	b.newMark = ""
	for _, key := range obsolete {
		if err := b.delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// reject records why the node must not change the bucket, and returns the error
// for that.
func (b *Bucket) reject(s sight) error {
	id := b.options.NodeID
	if s.owner != "" && s.owner != s.clusterID {
		f := cluster.Warning(cluster.BucketOfOtherCluster, id,
			fmt.Sprintf("the bucket of %s belongs to cluster %q, so this cluster stores no files and no backup",
				id, s.owner),
			"give this cluster a bucket of its own or, if it replaces the other cluster, let it take the bucket")
		b.setMismatch(&f)
		return privateError{errOtherCluster, errors.New(f.Text)}
	}
	reason := "another node uses a different bucket, or this one is an old copy"
	if s.owner == "" {
		reason = "this one is new, emptied or not mounted"
	}
	f := cluster.Critical(cluster.BucketDiffers, id,
		fmt.Sprintf("the bucket of %s is not the bucket that its cluster uses: %s", id, reason),
		"give all nodes the same S3 URL or the same shared directory; "+
			"if the former bucket is lost, let the cluster take this one")
	b.setMismatch(&f)
	return privateError{errOtherBucket, errors.New(f.Text)}
}

func (b *Bucket) setMismatch(f *cluster.Finding) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mismatch = f
}
