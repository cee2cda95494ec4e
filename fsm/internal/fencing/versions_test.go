package fencing

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/membership/cluster"
)

type versionedBucket struct {
	*buckettest.Memory
	keepsVersions bool
}

func (b *versionedBucket) KeepsVersions() bool { return b.keepsVersions }

func TestVersionFindings(t *testing.T) {
	host := &versionedBucket{Memory: buckettest.NewMemory()}
	b := New(Options{Bucket: host, NodeID: "n1"})
	defer b.Close()
	assert.Zero(t, b.VersionFindings())
	host.keepsVersions = true
	assert.Equal(t, 1, len(b.VersionFindings()))
	assert.Equal(t, cluster.BucketKeepsVersions, b.VersionFindings()[0].Code)
}
