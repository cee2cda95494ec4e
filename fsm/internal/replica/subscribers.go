package replica

import (
	"context"
	"io"
	"time"
)

// subscribers are the parts of a node that the replica calls, but that need the
// replica to exist. They subscribe before [Replica.Start], so there is no lock.
type subscribers struct {
	encrypt   func(io.Writer) (io.WriteCloser, error)
	form      func(context.Context) error // may be nil
	backup    func(context.Context)       // may be nil
	elected   func()                      // may be nil
	logWrites []func(time.Duration)
	voteWrite func(time.Duration) // may be nil

	isOverloaded func() bool // may be nil
	raiseLevel   func(context.Context, uint32) error
}

// OnForm lets f propose commands on the first leader of a new cluster, before
// any node is ready. Subscribe before Start.
func (r *Replica) OnForm(f func(context.Context) error) { r.subscribers.form = f }

// OnElected makes the replica call f each time that this node becomes the leader.
// f must not block. Subscribe before Start.
func (r *Replica) OnElected(f func()) { r.subscribers.elected = f }

// OnLevelNeeded makes the leader call f when a command needs a higher feature
// level than the cluster has. f must call [Replica.RaiseLevel] if all servers
// support the level, and return an error otherwise. Subscribe before Start.
func (r *Replica) OnLevelNeeded(f func(ctx context.Context, level uint32) error) {
	r.subscribers.raiseLevel = f
}

// OnBackup lets f propose commands before each backup, to remove data that the
// backup must not contain. Subscribe before Start.
func (r *Replica) OnBackup(f func(context.Context)) { r.subscribers.backup = f }

// EncryptBackups makes [Replica.Backup] write through the result of f.
func (r *Replica) EncryptBackups(f func(io.Writer) (io.WriteCloser, error)) {
	r.subscribers.encrypt = f
}

// OnLogWrite adds a function that receives the duration of each write to raft's
// log. f must be fast. Subscribe before Start.
func (r *Replica) OnLogWrite(f func(time.Duration)) {
	r.subscribers.logWrites = append(r.subscribers.logWrites, f)
}

// OnVoteWrite sets a function that receives the duration of each write of raft's
// term or vote. f must be fast. Subscribe before Start.
func (r *Replica) OnVoteWrite(f func(time.Duration)) { r.subscribers.voteWrite = f }

// WatchOverload sets the function that reports whether the process lacks CPU
// time, in which case a leader waits longer for its followers. f must be fast.
// Subscribe before Start.
func (r *Replica) WatchOverload(f func() bool) { r.subscribers.isOverloaded = f }

func (r *Replica) isOverloaded() bool {
	return r.subscribers.isOverloaded != nil && r.subscribers.isOverloaded()
}

// RetainLog keeps log entries for the continuous backup. first returns the
// index of the oldest entry that must stay, or false if there is none, and must
// not block. The entries stay until they exceed Options.HoldBytes, or until
// [Replica.TrimLog] deletes them. Subscribe before Start.
func (r *Replica) RetainLog(first func() (index uint64, ok bool)) { r.logLimit.hold.first = first }
