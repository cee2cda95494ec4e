package nodeinfo

import (
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestLineage: any number of restores and recoveries keep the lineage, at the
// place where pages read it.
func TestLineage(t *testing.T) {
	id := "abcdefghijklmnop-1"
	for _, next := range []func(string) string{NewRestoredID, NewRecoveredID, NewRecoveredID, NewRestoredID} {
		id = next(id)
		assert.True(t, strings.HasPrefix(id, "refounded-abcdefghijklmnop-"), "%s", id)
	}

	longest := strings.Repeat("c", MaxClusterID)
	assert.True(t, len(NewRestoredID(longest)) <= MaxClusterID && len(NewRecoveredID(longest)) <= MaxClusterID)
}
