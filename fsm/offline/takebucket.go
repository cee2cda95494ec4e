package offline

import (
	"context"
	"errors"
	"fmt"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/peer/nodeinfo"
)

// TakeBucket gives a bucket to the cluster with an ID, which the status of the
// cluster shows. Use it if that cluster replaces the owner of the bucket, if its
// former bucket is lost, or to let a node continue with a data directory that is
// older than its backup. The cluster may be running: nodes that have this bucket
// in their options use it within 15 seconds.
//
// The former owner stores and deletes nothing more there. After seven days, the
// new owner deletes the files that it does not know. It deletes the backups of
// other clusters when its own backup covers its window. After a mistake, stop the
// new owner before that, and give the bucket back.
//
// If one of the two clusters is a restore or a copy of the other, the former
// owner would also reject its clients. TakeBucket therefore fails with
// [ErrBucketInUse] while such an owner runs. After its crash, TakeBucket waits
// 45 seconds for the end of its lease.
func TakeBucket(ctx context.Context, b bucket.Bucket, clusterID string) (err error) {
	defer addPrefix(&err, "chat")
	if b == nil || clusterID == "" || len(clusterID) > nodeinfo.MaxClusterID {
		return errors.New("take the bucket: want a bucket, and the ID from the status of a cluster")
	}

	err = fencing.Transfer(ctx, b, clusterID)
	if errors.Is(err, ErrBucketInUse) {
		return fmt.Errorf("%w; to replace the nodes that use the bucket, stop them first", err)
	}
	return err
}
