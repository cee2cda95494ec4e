// Package maintenance does the periodic work of a node, in six services:
//
//   - [Cleanup] removes expired messages, deleted rooms and erased accounts.
//   - [Files] deletes the bytes of files that nothing refers to any more.
//   - [Streams] interrupts streamed messages whose writers are unresponsive.
//   - [ConsistencyCheck] checks that all nodes have the same state.
//   - [Disk] watches the free disk space and the files of the data directory.
//   - [Purge] removes deleted text from these files.
//
// The services are clients of the replica: they read the state and propose
// commands, like the handlers of requests. DESIGN.md explains when deleted data
// leaves the state, the bucket and the disks.
package maintenance

import (
	"cmp"
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/store"
)

// Replica has the methods of replica.Replica that the services use.
type Replica interface {
	cleanupReplica
	consistencyReplica
	diskReplica
	purgeReplica
}

// Options configure the [Services]. All fields are required, except those with
// a default.
type Options struct {
	Replica Replica
	Peers   Peers
	Dir     *datadir.Dir
	FSM     *store.FSM
	Logger  *zap.Logger

	// ServerID is the ID of the node in the raft configuration.
	ServerID string

	// Bucket has the bytes of the files. nil means that [Files] deletes none.
	Bucket Bucket

	// FirstBackupWindow counts as the backup window until the state has one.
	FirstBackupWindow time.Duration

	// MinFreeDisk is the free disk space in bytes below which [Disk.Low]
	// returns true. 0 means a tenth of the file system, from 64 MiB to 4 GiB,
	// but at most half of the file system. A negative value means no limit.
	MinFreeDisk int64

	// ConsistencyCheckInterval is how long a change of the state waits at most
	// until the nodes compare their states. 0 means one minute.
	ConsistencyCheckInterval time.Duration
}

// Services are the six services of one node. They are safe for concurrent
// use. Their goroutines are the Run methods of the services.
type Services struct {
	Cleanup          *Cleanup
	Files            *Files
	Streams          *Streams
	ConsistencyCheck *ConsistencyCheck
	Disk             *Disk
	Purge            *Purge

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc

	mu         sync.Mutex // orders Start and Close
	goroutines sync.WaitGroup
}

// New returns services that do nothing before [Services.Start].
func New(o Options) *Services {
	log := o.Logger.Named("maintenance")
	s := &Services{
		Cleanup: &Cleanup{replica: o.Replica, log: log},
		ConsistencyCheck: &ConsistencyCheck{
			replica:  o.Replica,
			peers:    o.Peers,
			log:      log,
			serverID: o.ServerID,
			interval: cmp.Or(o.ConsistencyCheckInterval, time.Minute),
		},
		Disk:  &Disk{replica: o.Replica, dir: o.Dir, fsm: o.FSM, log: log, minFree: o.MinFreeDisk},
		Purge: &Purge{replica: o.Replica, dir: o.Dir, fsm: o.FSM, log: log},
	}
	s.Files = &Files{cleanup: s.Cleanup, bucket: o.Bucket, firstWindow: o.FirstBackupWindow}
	s.Streams = &Streams{cleanup: s.Cleanup}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start runs the services until [Services.Close]. The replica must have
// started.
func (s *Services) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}

	s.goroutines.Go(func() { s.Cleanup.Run(s.ctx) })
	s.goroutines.Go(func() { s.Files.Run(s.ctx) })
	s.goroutines.Go(func() { s.Streams.Run(s.ctx) })
	s.goroutines.Go(func() { s.ConsistencyCheck.Run(s.ctx) })
	s.goroutines.Go(func() { s.Disk.Run(s.ctx) })
	s.goroutines.Go(func() { s.Purge.Run(s.ctx) })
}

// Close stops the services and waits for them. Call it before the replica is
// closed. It can be called before Start, and more than once.
func (s *Services) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.goroutines.Wait()
}
