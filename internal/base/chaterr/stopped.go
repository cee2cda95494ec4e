package chaterr

import "fmt"

// ErrClusterStopped is an [ErrNoLeader] that the application's clients do not
// retry. It never crosses the network, so it has no reason of its own.
var ErrClusterStopped = fmt.Errorf("%w: this node is shutting down and reaches no quorum; "+
	"stop one node at a time, or finish your calls before Drain", ErrNoLeader)
