package raftlog

import (
	"reflect"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// A node that forgets its vote in a power loss can vote twice in one term.
// bbolt bypasses the simulated disk, so the simulations assume that it syncs
// each commit. This test checks that assumption on the open database, which
// raft-boltdb does not export, because both libraries have an option against
// syncs.
func TestOpen_SyncsVotes(t *testing.T) {
	dir := t.TempDir()
	for _, create := range []bool{true, false} {
		l, err := diskLocation(dir).Open(create)
		assert.NoError(t, err)
		db := reflect.ValueOf(l.files.values).Elem().FieldByName("conn").Elem()
		for _, option := range []string{"NoSync", "NoGrowSync"} {
			if db.FieldByName(option).Bool() {
				t.Errorf("create %t: bbolt runs with %s, so votes are not durable", create, option)
			}
		}
		assert.NoError(t, l.Close())
	}
}
