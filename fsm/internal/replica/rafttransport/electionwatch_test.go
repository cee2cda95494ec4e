package rafttransport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"
)

// Two of five voters may both be cut off from a working cluster.
func TestElectionWatch_NeedsQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		voters := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}, {ID: "e"}}
		var w electionWatch

		first := time.Now()
		w.record("b", voters)
		w.record("removed", voters)
		assert.Zero(t, w.lastQuorum("a", voters))

		time.Sleep(time.Second)
		w.record("c", voters)
		assert.Equal(t, first, w.lastQuorum("a", voters))
		assert.Zero(t, w.lastQuorum("standby", voters))
		assert.Zero(t, w.lastQuorum("a", voters[:1]))
	})
}
