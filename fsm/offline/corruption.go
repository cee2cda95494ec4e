package offline

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/store"
)

// addCorruption adds err to r.Corruption and returns nil if err means that data
// is corrupt or missing. It returns any other error, because a recovery must
// not give up data that is only locked, forbidden, or in a newer format.
func (r recoverer) addCorruption(err error) error {
	for _, corruption := range []error{ErrCorrupt, fs.ErrNotExist, io.EOF, io.ErrUnexpectedEOF, raft.ErrLogNotFound} {
		if errors.Is(err, corruption) {
			r.Corruption = append(r.Corruption, err.Error())
			return nil
		}
	}
	return err
}

// openDir opens a data directory, even if its log is corrupt.
func (r recoverer) openDir(dir string) (*datadir.Dir, error) {
	d, err := datadir.OpenExisting(dir)
	if err == nil {
		return d, nil
	}

	if _, idErr := datadir.ReadIdentity(dir); idErr != nil {
		return nil, err
	}
	if err := r.addCorruption(err); err != nil {
		return nil, err
	}
	return datadir.OpenCorrupt(dir)
}

// limitLog restricts the log of d to the readable entries that follow the state
// without a gap. It changes no file.
func (r recoverer) limitLog(d *datadir.Dir, checked store.CheckResult) error {
	first, firstErr := d.Log().FirstIndex()
	last, lastErr := d.Log().LastIndex()
	snapshotErr := checkLogStart(first, checked.Snapshot)
	if err := errors.Join(r.addCorruption(firstErr), r.addCorruption(lastErr), r.addCorruption(snapshotErr)); err != nil {
		return err
	}

	usable := logRange{Store: d.Log().Store}
	next := max(checked.Applied, checked.Snapshot) + 1
	for i := next; i <= last; i++ {
		if err := d.Log().GetLog(i, new(raft.Log)); err != nil {
			if err := r.addCorruption(fmt.Errorf("the log entries %d to %d are omitted: %w", i, last, err)); err != nil {
				return err
			}
			break
		}
		usable.first = next
		usable.last = i
	}

	d.Log().Store = usable
	return nil
}

// logRange is a part of a log.
type logRange struct {
	raftlog.Store
	first, last uint64 // 0 if there are no entries
}

func (l logRange) FirstIndex() (uint64, error) { return l.first, nil }
func (l logRange) LastIndex() (uint64, error)  { return l.last, nil }

// checkLogStart fails if entries are missing between the last one that the
// state or a snapshot covers, and the first one in the log.
func checkLogStart(first, covered uint64) error {
	if first > covered+1 {
		return fmt.Errorf("%w: the log begins at entry %d, but the data before it ends at entry %d",
			ErrCorrupt, first, covered)
	}
	return nil
}
