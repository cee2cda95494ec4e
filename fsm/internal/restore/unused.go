package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// A first start can fail after it has written the lease, but before its first
// base. That cluster has shown nothing and has left nothing to restore, so the
// next node forms a new one. It deletes nothing: the leftovers expire like the
// backup of any earlier cluster.

// isUnused reports whether the owner of the ended lease has never served. The
// lease can be 15 seconds old, so the rest of the bucket has to agree: a cluster
// serves only after its first base.
func (r *Restorer) isUnused(ctx context.Context) (bool, error) {
	if !r.ended.IsUnused() || r.ended.Entry > 0 || r.options.Form == nil {
		return false, nil
	}
	for _, err := range r.options.Bucket.List(ctx, state.FileKeyPrefix, "") {
		return false, err
	}

	switch c, err := ReadCatalogFor(ctx, r.options.Bucket, nil, never); {
	case errors.Is(err, errNoBackup):
		return true, nil
	case err != nil:
		return false, err
	default:
		return len(c.ClusterAt(never).Chains) == 0, nil
	}
}

// replaceUnused is [Restorer.Commit] for an owner that has never served.
func (r *Restorer) replaceUnused(ctx context.Context, ended fencing.Lease) error {
	o := r.options
	clusterID := strings.ToLower(rand.Text()[:16]) + "-" + o.NodeID
	if err := fencing.TakeUnused(ctx, o.Bucket, clusterID, ended); err != nil {
		return err
	}

	// As in take, the owner can have returned during that write.
	bases, err := backup.ListBases(ctx, RetryingBucket{o.Bucket}, ended.Cluster)
	if err != nil {
		return err
	}
	for _, base := range bases {
		if base.Done {
			return fmt.Errorf("cluster %q has finished its first base while this node was taking the bucket; restoring it",
				ended.Cluster)
		}
	}

	self := nodeinfo.Info{ID: o.NodeID, Address: o.Advertise, ServerID: o.Dir.ServerID(), Level: o.MaxLevel}
	if err := o.Form(nodeinfo.Cluster{ID: clusterID, Servers: []nodeinfo.Info{self}}); err != nil {
		return err
	}
	o.Logger.Info("formed a new cluster, because the previous owner of the bucket has never served",
		zap.String("previous", ended.Cluster), zap.String("cluster", clusterID))
	return nil
}
