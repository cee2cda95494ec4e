package fencing

import (
	"example.com/chat/fsm/bucket"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

// VersionFindings returns a warning if the bucket keeps what the cluster
// deletes. It does not block.
func (b *Bucket) VersionFindings() []cluster.Finding {
	if v, ok := b.options.Bucket.(bucket.Versioner); !ok || !v.KeepsVersions() {
		return nil
	}
	return []cluster.Finding{finding.Warning(cluster.BucketKeepsVersions, b.options.NodeID,
		"the bucket has versioning, so deleted files and expired backups stay in it, "+
			"and the object named owner gains a version every 15 seconds",
		"suspend versioning, and add a lifecycle rule that expires only noncurrent versions and delete markers")}
}
