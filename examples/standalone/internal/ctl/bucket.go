package ctl

import (
	"cmp"
	"context"
	"fmt"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/standalone/internal/bucketurl"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// takeBucket makes the running cluster the owner of a bucket.
func takeBucket(ctx context.Context, c *call) error {
	b, err := bucketurl.Open(c.bucket)
	if err != nil {
		return err
	}

	s, err := c.requestStatus(ctx)
	if err != nil {
		return err
	}
	if s.Leader == "" && !hasFinding(s.Findings, cluster.ClusterReplaced) { // that cluster shows no leader
		return client.ErrNoLeader // the node may be left over from another cluster
	}

	if !c.yes {
		return previewTakeover(ctx, c, b, s.ClusterID)
	}

	_, _ = fmt.Fprintln(c.progress.log, "taking the bucket; after a crash of its owner, this can take 45 seconds")
	if err := offline.TakeBucket(ctx, b, s.ClusterID); err != nil {
		return err
	}
	return c.print(map[string]any{"cluster": s.ClusterID, "done": true},
		"cluster %s owns %s; nodes with this --bucket use it within 15 seconds", s.ClusterID, b)
}

// previewTakeover shows what take-bucket would do. A misspelled bucket is empty,
// but so is a new one.
func previewTakeover(ctx context.Context, c *call, b bucket.Bucket, clusterID string) error {
	isEmpty := true
	for _, err := range b.List(ctx, "", "") {
		if err != nil {
			return err
		}
		isEmpty = false
		break
	}
	if isEmpty {
		c.note("%s is empty; unless it is a new bucket, correct --bucket", b)
	}

	err := c.print(map[string]any{"cluster": clusterID, "done": false},
		"cluster %s would own %s, and delete the files of other clusters there\n"+
			"after seven days, and their backups after its backup window, unless you give the bucket back before",
		clusterID, b)
	return cmp.Or(err, cli.ErrNotConfirmed)
}
