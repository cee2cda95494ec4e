package replica

import (
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"
)

// Raft restarts while the node rejects its clients. The node must not fail, and
// must serve again when the rejection ends.
func TestRestart_DuringRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 3, 0, bugs{})
		s.converge()
		r := s.machines[0].node().replica
		before := r.raft.Load()

		r.SetRejection(errors.New("there is a second cluster"))
		r.requestRestart()
		time.Sleep(time.Second)
		r.SetRejection(nil)
		if err := r.Err(); err != nil || r.raft.Load() == before {
			t.Fatalf("raft has not restarted: %v", err)
		}
		s.converge()
	})
}

// exitingTransport ends the goroutine that starts raft.
type exitingTransport struct{ Transport }

func (exitingTransport) LocalAddr() raft.ServerAddress {
	runtime.Goexit()
	return ""
}

// A storage that has failed ends its callers, even before the replica learns of
// the failure. That must not pass for a start of raft.
func TestRestart_Goexit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 1, 0, bugs{})
		s.converge()
		r := s.machines[0].node().replica

		newTransport := r.options.Transport
		r.options.Transport = func() Transport { return exitingTransport{newTransport()} }
		assert.EqualError(t, r.restartRaft(), "raft did not start")
	})
}
