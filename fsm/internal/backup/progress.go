package backup

import (
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/internal/peer/nodeinfo"
)

// progress is what a node knows about the backup of its cluster. It is safe for
// concurrent use.
type progress struct {
	mu sync.Mutex // guards the fields below
	progressState
	// completeAt is a time before which all applied entries can be restored.
	completeAt time.Time
	// hasFoundBackup is true while this node leads without a window, and keeps
	// a backup that it has found in the bucket.
	hasFoundBackup atomic.Bool
	// draining is true after the start of [Uploader.Drain].
	draining atomic.Bool
}

type progressState struct {
	// off is true if the bucket belongs to another cluster, or if the leader
	// has no window.
	off bool

	// position is the entry after which the upload of the log continues. It is
	// 0 until the node has learned it from the leader or from the bucket.
	position uint64
	// afterGap is true if the log in the bucket ends before position.
	afterGap bool

	// needsBase is true if no complete base leads to position. breaks counts
	// the reasons for that, because a base fixes only those before its start.
	needsBase bool
	breaks    int

	oldest                time.Time // see cluster.Backup
	baseBytes, stateBytes int64     // see cluster.Backup

	// readBack is zero while needsBase or failure is set; see cluster.Backup.
	readBack time.Time
	// failure says why the present cannot be restored, until a read-back
	// succeeds.
	failure string
	// fileProblem describes the bad files that the last read-back has found.
	fileProblem string

	// logErr and baseErr are the causes for which the last attempts of logLoop
	// and of the keeper have failed, or nil.
	logErr, baseErr error
	// baseErrSince is when the keeper began to fail, if baseErr is not nil.
	baseErrSince time.Time
	// skipReason says which disk lacks the space for the shortcut that is due,
	// or is nil. It is not a baseErr, because the backup works.
	skipReason error
}

func (p *progress) get() progressState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.progressState
}

// update calls change under the lock.
func (p *progress) update(change func(*progressState)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.progressState)
}

// requireBase records that the present cannot be restored without a new base.
func (s *progressState) requireBase() {
	s.needsBase = true
	s.breaks++
	s.readBack = time.Time{}
}

// fail records why the present cannot be restored.
func (s *progressState) fail(reason string) {
	s.failure = reason
	s.readBack = time.Time{}
}

// disown records that the bucket belongs to another cluster.
func (s *progressState) disown() {
	s.turnOff()
	s.fail("the bucket belongs to another cluster, so this cluster does not write a backup")
}

// turnOn reverses turnOff and disown.
func (s *progressState) turnOn() {
	if s.off {
		s.off = false
		s.failure = ""
	}
}

// turnOff forgets the position, because the log may be gone when the backup is
// turned on again.
func (s *progressState) turnOff() { *s = progressState{off: true, breaks: s.breaks} }

// reset forgets the backup, so that the next one begins as in a new cluster.
func (p *progress) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.progressState = progressState{breaks: p.breaks}
	p.completeAt = time.Now()
}

// markComplete records that the backup was complete at a time, if it has the
// entries that the node had applied then.
func (p *progress) markComplete(at time.Time, applied uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isComplete := p.off || (p.position >= applied && !p.needsBase)
	if isComplete && at.After(p.completeAt) {
		p.completeAt = at
	}
}

// describe returns the progress for a node that has applied the given entry.
func (p *progress) describe(window time.Duration, applied uint64) nodeinfo.Backup {
	p.mu.Lock()
	defer p.mu.Unlock()
	if window == 0 {
		return nodeinfo.Backup{}
	} else if p.off {
		return nodeinfo.Backup{Failure: p.failure}
	}

	b := nodeinfo.Backup{
		Window:      window,
		Oldest:      p.oldest,
		BaseBytes:   p.baseBytes,
		StateBytes:  p.stateBytes,
		Position:    p.position,
		AfterGap:    p.afterGap,
		NeedsBase:   p.needsBase,
		ReadBack:    p.readBack,
		Failure:     p.failure,
		FileProblem: p.fileProblem,
	}
	if p.position < applied || p.needsBase {
		b.Age = max(time.Since(p.completeAt), time.Millisecond)
	}
	return b
}

// follow adopts the progress of the leader.
func (p *progress) follow(leader nodeinfo.Backup) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.completeAt = time.Now().Add(-leader.Age)
	if leader.Window == 0 {
		p.turnOff()
		p.failure = leader.Failure
		return
	}

	p.off = false
	p.logErr = nil
	p.oldest = leader.Oldest
	p.baseBytes = leader.BaseBytes
	p.stateBytes = leader.StateBytes
	p.readBack = leader.ReadBack
	p.failure = leader.Failure
	p.fileProblem = leader.FileProblem
	if leader.Position > 0 {
		p.position = leader.Position
		p.afterGap = leader.AfterGap
		p.needsBase = leader.NeedsBase
	}
}
