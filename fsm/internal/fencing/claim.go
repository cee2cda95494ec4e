package fencing

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// claimKey is the object that has the last claim: a server ID, a space and
	// a random text.
	claimKey     = "claim"
	maxClaimSize = 1024 // in bytes
)

// CheckNoOwner returns nil if the node has no bucket, or if no cluster has used
// it. Nodes that have all lost their disks look like new ones, and only the
// bucket still knows of their cluster. The error is for operators.
func (b *Bucket) CheckNoOwner(ctx context.Context) error {
	if b.Exists() != nil {
		return nil
	}

	var l Lease
	var hasBackup, hasFiles bool
	if err := b.call(ctx, func(ctx context.Context) (err error) {
		if l, err = ReadLease(ctx, b.options.Bucket); err != nil {
			return err
		}
		if hasBackup, err = hasPrefix(ctx, b.options.Bucket, BackupPrefix); err != nil {
			return err
		}
		hasFiles, err = hasPrefix(ctx, b.options.Bucket, state.FileKeyPrefix)
		return err
	}); err != nil {
		return fmt.Errorf("cannot read whether the bucket belongs to a cluster: %.500w", Cause(err))
	}

	owner := "contains the files or the backup of a cluster"
	if l.exists() {
		owner = fmt.Sprintf("belongs to cluster %q", l.Cluster)
	} else if !hasBackup && !hasFiles {
		return nil
	}
	return fmt.Errorf("the bucket %s; %s; see examples/docs/howto/emergency.md", owner, b.adviseEmptyNode(hasBackup))
}

// adviseEmptyNode returns the next steps for a node without data whose bucket
// belongs to a cluster. It never advises the deletion of a backup.
func (b *Bucket) adviseEmptyNode(hasBackup bool) string {
	if hasBackup {
		return "start its nodes with their data or, if all data directories are lost, " +
			"restore its backup: add --restore, or Options.Restore in Go; only a different chat needs another bucket"
	}

	startOver := "use another bucket or prefix"
	if dir, ok := b.options.Bucket.(*bucket.Dir); ok {
		// Clients can read this text, so it omits the rest of the path.
		startOver = "delete the bucket's directory " + filepath.Base(dir.String()) + ", with the files of its users"
	}
	return "it has no backup, so start its nodes with their data, or restore a backup file; to start over, " + startOver
}

// Claim reserves an empty bucket for the cluster that some servers are about to
// form, until its first leader writes the lease. Of several groups of servers
// that call Claim together, at most one succeeds. Claim takes two seconds, and
// [LeaseTime] more after another group has given up. The error is for
// operators.
//
// Like [Take], this is Fischer's mutual exclusion. The claim is not the lease,
// so a write that arrives late cannot harm a cluster that has formed meanwhile.
func (b *Bucket) Claim(ctx context.Context, serverIDs []string) error {
	if b.Exists() != nil {
		return nil
	}

	readAt, err := b.awaitEndOfClaim(ctx, serverIDs)
	if err != nil {
		return err
	}

	own := b.options.ServerID + " " + rand.Text()
	if err := b.put(ctx, claimKey, strings.NewReader(own), int64(len(own))); err != nil {
		return fmt.Errorf("cannot write to the bucket: %.500w; check its credentials and permissions", Cause(err))
	}
	if !settle(ctx, readAt) {
		return context.Cause(ctx)
	}

	last, err := b.readClaim(ctx)
	if err != nil {
		return err
	}
	if last != own {
		return errClaimed
	}
	return b.CheckNoOwner(ctx)
}

var errClaimed = errors.New("another node is forming a cluster with the same bucket; " +
	"stop one of the two nodes, or give each chat its own bucket or prefix")

// awaitEndOfClaim waits until the bucket has no claim of another group, or
// until this claim has led to no lease for [LeaseTime]. It returns the start of
// its last read.
func (b *Bucket) awaitEndOfClaim(ctx context.Context, serverIDs []string) (readAt time.Time, _ error) {
	var first string
	// Only the pauses count, because a bucket that hangs may also hang for the
	// other group.
	for waited := time.Duration(0); ; waited += retryInterval {
		readAt = time.Now()
		claim, err := b.readClaim(ctx)
		if err != nil {
			return readAt, err
		}

		serverID, _, _ := strings.Cut(claim, " ")
		switch {
		case claim == "", slices.Contains(serverIDs, serverID):
			return readAt, nil
		case waited == 0:
			first = claim
			b.options.Logger.Info("another node has claimed the bucket; waiting whether it forms a cluster",
				zap.Duration("at_most", LeaseTime))
		case claim != first:
			return readAt, errClaimed
		case waited >= LeaseTime:
			return readAt, nil
		}

		if !wait.Sleep(ctx, retryInterval) {
			return readAt, context.Cause(ctx)
		}
		if err := b.CheckNoOwner(ctx); err != nil {
			return readAt, err
		}
	}
}

// readClaim returns the empty text if the bucket has no claim.
func (b *Bucket) readClaim(ctx context.Context) (string, error) {
	var claim []byte
	r, err := b.open(ctx, claimKey)
	if err == nil {
		claim, err = io.ReadAll(io.LimitReader(r, maxClaimSize))
		err = errors.Join(err, r.Close())
	}

	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("cannot read whether another node has claimed the bucket: %.500w", Cause(err))
	}
	return string(claim), nil
}
