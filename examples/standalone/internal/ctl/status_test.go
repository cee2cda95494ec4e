package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/membership/cluster"
)

func TestStatus_PendingLevel(t *testing.T) {
	var out strings.Builder
	c := &call{out: &out, flags: flags{set: newNodeFlags()}}
	end := time.Date(2027, 1, 12, 9, 30, 0, 0, time.UTC)
	s := cluster.Status{ClusterID: "c", Leader: "n1", Level: 3, PendingLevel: 4, PendingLevelTime: end.Local()}
	assert.NoError(t, c.printStatus(s))

	assert.Contains(t, out.String(), "feature level 4 is pending: you can roll back until 2027-01-12 09:30 UTC")
	assert.True(t, end.Equal(toStatusObject(s).PendingLevelTime))
}
