//go:build unix

package harness

import (
	"os"
	"os/exec"
	"sync"
)

// children are the programs that the node in this process has started.
var children struct {
	sync.Mutex
	stops []func()
}

// StartChild starts a program that belongs to the node in this process, for a
// system that is not a Go library. When the node stops, the program gets the
// signal. [Cluster.Kill] does not reach it. See also [Driver.HasChildren].
func StartChild(cmd *exec.Cmd, stop os.Signal) error {
	children.Lock()
	defer children.Unlock()
	if err := cmd.Start(); err != nil {
		return err
	}
	children.stops = append(children.stops, func() {
		_ = cmd.Process.Signal(stop) // fails if the program has ended already
		_ = cmd.Wait()               // reports the signal
	})
	return nil
}

// stopChildren keeps the mutex, so that no further child starts.
func stopChildren() {
	children.Lock()
	for _, stop := range children.stops {
		stop()
	}
}
