package offline

import "example.com/chat/fsm/internal/restore"

// Progress says how far a long call has come. The function that receives it is
// called often, one call after the other, and must return quickly.
type Progress struct {
	Step string // for people, such as "loading the state"
	Unit string // "bytes", "entries", "objects", "records" or "files"

	// Done and Total count the units of the step. Total is 0 if it is unknown.
	Done, Total int64
}

// String returns a text such as "loading the state: 3 of 12 MiB (25 %)".
func (p Progress) String() string { return restore.Progress(p).String() }

// progressFunc converts the function of an application, which may be nil.
func progressFunc(f func(Progress)) restore.ProgressFunc {
	if f == nil {
		return nil
	}
	return func(p restore.Progress) { f(Progress(p)) }
}
