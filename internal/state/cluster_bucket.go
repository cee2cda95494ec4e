package state

import "example.com/chat/internal/state/fsmpb"

// BucketGeneration returns the random ID that the lease in the cluster's bucket
// also has, and the ID of the cluster that has made this generation. Both are
// empty if the cluster has never had a bucket.
func (v *View) BucketGeneration() (id, clusterID string, err error) {
	var generation fsmpb.BucketGeneration
	v.get(bucketGenerationKey(), &generation)
	return generation.Id, generation.ClusterId, v.err
}

// replaceBucketGeneration compares and swaps the generation, so that only one
// wins among nodes that see different buckets.
func (t *tx) replaceBucketGeneration(c *ReplaceBucketGeneration) *Result {
	if c.Id == "" || len(c.Id) > maxBucketGenerationSize {
		return invalidSize("id", maxBucketGenerationSize)
	}

	var generation fsmpb.BucketGeneration
	t.get(bucketGenerationKey(), &generation)
	if generation.Id == c.OldId && (c.Term == 0 || c.Term == t.batch.meta.Term) {
		t.put(bucketGenerationKey(), &fsmpb.BucketGeneration{Id: c.Id, ClusterId: t.batch.meta.ClusterId})
	}
	return &Result{}
}

// maxBucketGenerationSize limits the ID of a generation, in bytes.
const maxBucketGenerationSize = 64
