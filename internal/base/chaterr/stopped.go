package chaterr

import (
	"errors"
	"fmt"
)

// ErrClusterStopped is an [ErrNoLeader] that the application's clients do not
// retry. It never crosses the network, so it has no reason of its own.
var ErrClusterStopped = fmt.Errorf("%w: this node is shutting down and cannot reach a quorum; "+
	"stop one node at a time, or finish your calls before Drain", ErrNoLeader)

// ErrHandoverFailed means that a node stops with a vote that another server
// should have taken. It never crosses the network either. Keep the node's disk.
var ErrHandoverFailed = errors.New("this node is stopping without handing over its vote")
