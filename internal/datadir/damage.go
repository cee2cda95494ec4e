package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/raftlog"
)

// addDamage records an error that means damaged or missing data, and returns
// any other one. A recovery must not omit data because of a lock, a permission
// or a newer format.
func (r *Recovery) addDamage(err error) error {
	for _, damage := range []error{chaterr.ErrCorrupt, fs.ErrNotExist, io.EOF, io.ErrUnexpectedEOF, raft.ErrLogNotFound} {
		if errors.Is(err, damage) {
			r.Damage = append(r.Damage, err.Error())
			return nil
		}
	}
	return err
}

// openDir opens a data directory, even if its log is damaged.
func (r *Recovery) openDir(dir string) (*Dir, error) {
	d, err := openExistingDir(dir)
	if err == nil {
		return d, nil
	}
	at := diskLocation(dir)
	id, exists, idErr := readIdentity(at.FS, dir)
	if !exists || idErr != nil || r.addDamage(err) != nil {
		return nil, err
	}
	d = &Dir{path: dir, id: id}
	d.log, err = at.OpenDamaged()
	return d, err
}

// limitLog restricts the log of d to the readable entries that follow the state
// without a gap. It changes no file.
func (r *Recovery) limitLog(d *Dir, checked fsm.CheckResult) error {
	first, firstErr := d.log.FirstIndex()
	last, lastErr := d.log.LastIndex()
	snapshotErr := checkSnapshotPresent(first, checked.Snapshot)
	if err := errors.Join(r.addDamage(firstErr), r.addDamage(lastErr), r.addDamage(snapshotErr)); err != nil {
		return err
	}
	usable := logRange{Store: d.log.Store}
	next := max(checked.Applied, checked.Snapshot) + 1
	for i := next; i <= last; i++ {
		if err := d.log.GetLog(i, new(raft.Log)); err != nil {
			if err := r.addDamage(fmt.Errorf("the log entries %d to %d are omitted: %w", i, last, err)); err != nil {
				return err
			}
			break
		}
		usable.first, usable.last = next, i
	}
	d.log.Store = usable
	return nil
}

// logRange is a part of a log.
type logRange struct {
	raftlog.Store
	first, last uint64 // 0 if there are no entries
}

func (l logRange) FirstIndex() (uint64, error) { return l.first, nil }
func (l logRange) LastIndex() (uint64, error)  { return l.last, nil }

// checkSnapshotPresent fails if raft cannot start, because no snapshot covers
// the entries before the first one in the log.
func checkSnapshotPresent(first, snapshot uint64) error {
	if first > snapshot+1 {
		return fmt.Errorf("%w: the log begins at entry %d, but the snapshots end at entry %d", chaterr.ErrCorrupt, first, snapshot)
	}
	return nil
}
