package rafttransport

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// A leader that has restarted with an uncommitted removal in its log does not
// send that entry to the removed server.
func TestConfiguration_AfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, inner := newLeader(t)
		removal := &raft.Log{Index: 11, Term: 2, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(
			raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a:1"}}})}
		stored := raft.NewInmemStore()
		if err := stored.StoreLog(removal); err != nil {
			t.Fatal(err)
		}
		// Raft reads the entry when it starts.
		if err := leader.WrapLogStore(stored, &LogSize{}).GetLog(11, &raft.Log{}); err != nil {
			t.Fatal(err)
		}
		sent := sendToB(leader, newRequest(10, []*raft.Log{removal}))
		select {
		case m := <-inner.messages:
			t.Error("the server has received its removal before the commit")
			close(m.response)
		case r := <-sent:
			if !errors.Is(r.err, errNotCommitted) {
				t.Errorf("got %v, want %v", r.err, errNotCommitted)
			}
		}
	})
}
