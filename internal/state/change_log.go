package state

import "sync/atomic"

// maxLoggedChanges is the number of changes that a changeLog remembers.
const maxLoggedChanges = 1 << 15

// changeLog has the recent changes of one kind, so that a reader can update what
// it has computed from an earlier view.
//
// The log is in the memory of each node, and no command reads it. Commands
// append to it before their batch is committed, so it has at least the changes
// that a view can see. It also has those of rejected commands. The zero value is
// an empty log.
type changeLog struct {
	current atomic.Pointer[loggedChanges]
}

// loggedChanges has all changes after a log index. It is immutable.
type loggedChanges struct {
	after   uint64
	changes []loggedChange
}

type loggedChange struct{ index, room, account uint64 }

func (l *changeLog) load() loggedChanges {
	if current := l.current.Load(); current != nil {
		return *current
	}
	return loggedChanges{}
}

// reset forgets the changes up to a log index.
func (l *changeLog) reset(index uint64) { l.current.Store(&loggedChanges{after: index}) }

func (l *changeLog) add(c loggedChange) {
	next := l.load()
	if len(next.changes) == maxLoggedChanges {
		l.reset(c.index)
		return
	}

	next.changes = append(next.changes, c)
	l.current.Store(&next)
}
