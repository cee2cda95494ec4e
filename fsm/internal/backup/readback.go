package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
)

const (
	// recordKey is the object that has the readRecord, as JSON.
	recordKey = Prefix + "readback"

	// The backup is read readsPerWindow times in a window, but at least once in
	// maxReadInterval.
	readsPerWindow  = 4
	maxReadInterval = 24 * time.Hour

	// A read-back pauses for these times, which limits it to 100 objects, 32
	// MiB and 10,000 files a second.
	pausePerObject = 10 * time.Millisecond
	pausePerMiB    = time.Second / 32
	pausePerFile   = 100 * time.Microsecond
	// A new leader reads all objects again if the last read-back has ended
	// restFactor times its pauses ago. So elections and restarts cause at most
	// one download a second, or a third of a MiB.
	restFactor = 100

	// logSegment is the number of log objects that are listed at once.
	logSegment = 10_000
	// parallelReads is the number of them that are downloaded concurrently.
	parallelReads = 4

	// The time between two checkpoints doubles from a second up to this limit.
	maxCheckpointInterval = time.Minute
)

// errForeignEntries means that a restore would meet entries that the cluster
// has not committed. A new base does not change that.
var errForeignEntries = errors.New("it contains entries that the cluster has not committed")

// errLogChanged means that an object was replaced together with its checksum.
// The read-back cannot tell which one, so only a new base is safe.
var errLogChanged = errors.New("has changed since the last read-back")

// readRecord says what the leaders have read back, and where they continue. It
// is in the bucket, because an idle cluster must not write to its log. Its loss
// only repeats a read-back, and delays expiry.
type readRecord struct {
	// Good has the done keys of the bases whose last read-back has succeeded,
	// also those of earlier clusters.
	Good []string `json:"good"`
	// Time is the end of the last read-back that has reached the present. It is
	// zero if the backup has been unusable since.
	Time time.Time `json:"time,omitzero"`
	// Known is the end of the log that an earlier read-back of Base has seen.
	Known logDigest `json:"known"`
	// FileProblem is the result of the last complete check of the files.
	FileProblem string `json:"file_problem,omitempty"`
	// Files is the unfinished check of the files, or nil.
	Files *FileCheck `json:"files,omitempty"`

	// The fields below describe the latest read-back, which may be unfinished.
	Base   string        `json:"base"`   // the prefix of its base
	Parts  int           `json:"parts"`  // the number of parts that were read
	Log    logDigest     `json:"log"`    // the entries that were read
	Done   bool          `json:"done"`   // the base and the log were read
	Pauses time.Duration `json:"pauses"` // their sum, which measures the cost
}

// logDigest is a hash of the entries from a base up to Entry.
type logDigest struct {
	Entry uint64 `json:"entry"`
	Hash  uint64 `json:"hash"`
}

func (d *logDigest) add(e *raft.Log) {
	var buffer [25]byte
	head := binary.BigEndian.AppendUint64(buffer[:0], d.Hash)
	head = binary.BigEndian.AppendUint64(head, e.Term)
	head = append(head, byte(e.Type))
	head = binary.BigEndian.AppendUint64(head, xxhash.Sum64(e.Data))

	d.Entry = e.Index
	d.Hash = xxhash.Sum64(head)
}

func (r *readRecord) isGood(s Base) bool { return slices.Contains(r.Good, s.doneKey()) }

func (r *readRecord) setGood(s Base, good bool) {
	r.Good = slices.DeleteFunc(r.Good, func(key string) bool { return key == s.doneKey() })
	if good {
		r.Good = append(r.Good, s.doneKey())
	}
}

// reader reads back each object that a restore of the present needs, for a
// keeper. It builds no state; DESIGN.md says why.
type reader struct {
	Options
	progress *progress
	record   readRecord

	// hasBegun is true after a read-back has begun in this term, and hasRead
	// after one has reached the present.
	hasBegun, hasRead bool

	checkpointInterval time.Duration
	nextCheckpoint     time.Time

	// sliceEnd is when the current task must stop with errSliceEnded.
	sliceEnd time.Time
}

// newReader returns a reader that continues the work of the former leaders. If
// the bucket fails, it returns the error, and a reader that begins anew.
func newReader(ctx context.Context, o Options, p *progress, newest Base) (*reader, error) {
	r := &reader{Options: o, progress: p}
	data, err := getObject(ctx, o.Bucket, recordKey)
	if err != nil && !errors.Is(err, chaterr.ErrCorrupt) {
		return r, err
	}
	if json.Unmarshal(data, &r.record) != nil {
		r.record = readRecord{}
	}

	// The former leader may have been unable to store what it had found.
	s := p.get()
	knowsNewest := r.record.Base == newest.Prefix() || r.record.isGood(newest)
	if s.readBack.IsZero() && (s.failure != "" || !knowsNewest) {
		r.record.Time = time.Time{}
	}
	return r, nil
}

// begin makes the next read-back start with the first part of a base.
func (r *reader) begin(s Base) {
	rec := &r.record
	if rec.Base != s.Prefix() {
		rec.Known = logDigest{}
	} else if rec.Done {
		rec.Known = rec.Log
	}

	rec.Base = s.Prefix()
	rec.Parts = 0
	rec.Log = logDigest{Entry: s.Index}
	rec.Done = false
	rec.Pauses = 0
	rec.Files = cmp.Or(rec.Files, &FileCheck{})
	r.hasBegun = true
}

// nextRead returns the time until all objects must be read again.
func (r *reader) nextRead(window time.Duration) time.Duration {
	rest := min(window/readsPerWindow, maxReadInterval)
	if !r.hasBegun {
		rest = min(rest, restFactor*r.record.Pauses)
	}
	_, now := r.Replica.Clock()
	return rest - now.Sub(r.record.Time).Abs() // the clock may have been far ahead
}

// readShortcut reads a shortcut, unless a leader has done so. Once is enough,
// because a restore can fall back on the anchor.
func (r *reader) readShortcut(ctx context.Context, s Base) error {
	if r.record.isGood(s) {
		return nil
	}

	for i := range s.parts() {
		part, err := readPart(ctx, r.Bucket, s, i)
		if err != nil || r.progress.get().needsBase {
			return err
		}
		if !wait.Sleep(ctx, objectPause(len(part))) {
			return context.Cause(ctx)
		}
	}

	r.record.setGood(s, true)
	r.publish() // ends the failure of earlier attempts
	r.save(ctx)
	return nil
}

// readIfDue begins or continues a read-back of the anchor, if one is due.
// A new leader reads at least the objects that no leader has read. The error
// wraps [chaterr.ErrCorrupt] if the present cannot be restored from this base.
func (r *reader) readIfDue(ctx context.Context, s Base, window time.Duration, sliceEnd time.Time) error {
	r.sliceEnd = sliceEnd
	rec := &r.record
	switch {
	case rec.Base != s.Prefix():
		r.begin(s)
	case rec.Done && (rec.Time.IsZero() || r.nextRead(window) <= 0):
		r.begin(s)
	case rec.Done && r.hasRead:
		return nil
	}

	r.checkpointInterval = time.Second
	r.nextCheckpoint = time.Now().Add(time.Second)
	defer r.save(ctx)
	err := r.readBase(ctx, s)
	if err == nil {
		err = r.readLog(ctx, s)
	}

	if r.progress.get().needsBase { // the log has a gap now, and the keeper writes a base
		return nil
	}
	if errors.Is(err, chaterr.ErrCorrupt) {
		rec.Time = time.Time{}
		rec.Done = false
	}
	if err != nil {
		return err
	}

	r.hasRead = true
	if !rec.Done {
		_, rec.Time = r.Replica.Clock()
		rec.Done = true
		r.Logger.Info("read the backup back", zap.String("base", rec.Base), zap.Uint64("entry", rec.Log.Entry))
	}
	r.publish()
	return nil
}

// readBase reads the remaining parts of a base.
func (r *reader) readBase(ctx context.Context, s Base) error {
	rec := &r.record
	for rec.Parts < s.parts() {
		part, err := readPart(ctx, r.Bucket, s, rec.Parts)
		if errors.Is(err, chaterr.ErrCorrupt) {
			rec.setGood(s, false)
		}
		if err != nil {
			return err
		}
		rec.Parts++
		if err := r.pause(ctx, objectPause(len(part))); err != nil {
			return err
		}
	}
	rec.setGood(s, true)
	return nil
}

// readLog reads the log up to the last entry that was uploaded.
func (r *reader) readLog(ctx context.Context, s Base) error {
	for {
		from := r.record.Log.Entry
		uploaded := r.progress.get().position
		h := NewHistory(r.Bucket, s.ClusterID, nil)
		if err := h.ListLog(ctx, from, func(objects int) bool { return objects < logSegment }); err != nil {
			return err
		}
		if err := r.checkCommitted(ctx, h); err != nil {
			return err
		}

		last := max(uploaded, h.LastEntry)
		isAll := len(h.Log) < logSegment
		rest := LogRange{After: from, Last: math.MaxUint64, TimeMS: Never}
		check := func(o LogObject, entries []*raft.Log) error { return r.checkEntries(ctx, o, entries) }
		if err := h.ReadLog(ctx, rest, parallelReads, check); err != nil {
			return err
		}

		switch end := r.record.Log.Entry; {
		case end >= last && isAll:
			return nil
		case end == from && len(h.Corruption) > 0:
			return h.Corruption[0]
		case end == from:
			return fmt.Errorf("%w: the bucket lacks log entry %d", chaterr.ErrCorrupt, end+1)
		}
	}
}

// checkCommitted fails if the listed log is ahead of the cluster.
func (r *reader) checkCommitted(ctx context.Context, h *History) error {
	if h.LastEntry <= r.Replica.Committed() {
		return nil
	}
	if err := r.Replica.Linearizable(ctx); err != nil { // another leader may have uploaded it
		return err
	}
	for _, o := range h.Log {
		if o.Last > r.Replica.Committed() {
			return fmt.Errorf("%w: move object %s out of the bucket: %w", chaterr.ErrCorrupt, o.Key(), errForeignEntries)
		}
	}
	return nil
}

// checkEntries compares the new entries of an object with what an earlier
// read-back has seen, or else with the log of this node, if it still has them.
// So it also finds an object that was replaced together with its checksum.
func (r *reader) checkEntries(ctx context.Context, o LogObject, entries []*raft.Log) error {
	digest := r.record.Log
	known := r.record.Known
	size := 0
	for _, e := range entries {
		size += len(e.Data)
		if e.Index <= digest.Entry {
			continue
		}

		digest.add(e)
		if digest.Entry == known.Entry && digest != known {
			return fmt.Errorf("%w: object %s or an earlier one %w", chaterr.ErrCorrupt, o.Key(), errLogChanged)
		}

		if e.Index <= known.Entry {
			continue
		}
		var own raft.Log
		if r.Replica.ReadEntry(e.Index, &own) != nil {
			continue
		}
		if own.Term != e.Term || own.Type != e.Type || !bytes.Equal(own.Data, e.Data) {
			return newCorruption(o.Key(), "differs from the log of the cluster")
		}
	}

	r.record.Log = digest
	return r.pause(ctx, objectPause(size))
}

// checkFiles completes the check of the files that follows a read-back. No base
// repairs a file, so a bad one is not an error.
func (r *reader) checkFiles(ctx context.Context, sliceEnd time.Time) error {
	r.sliceEnd = sliceEnd
	rec := &r.record
	if !rec.Done || rec.Files == nil {
		return nil
	}

	err := rec.Files.Run(ctx, r.Bucket, r.State, func(files int) error {
		return r.pause(ctx, time.Duration(files)*pausePerFile)
	})
	if errors.Is(err, errBaseFirst) {
		return nil
	} else if err != nil {
		return fmt.Errorf("check the files: %w", fencing.Cause(err))
	}

	rec.FileProblem = rec.Files.Problem()
	rec.Files = nil
	r.publish()
	r.save(ctx)
	return nil
}

func objectPause(size int) time.Duration { return pausePerObject + pausePerMiB*time.Duration(size)>>20 }

// pause limits the rate, and stores the record from time to time, so that a
// read-back ends although its leaders do not last. It fails if a base is
// needed, which is more urgent, and at the end of the slice.
func (r *reader) pause(ctx context.Context, d time.Duration) error {
	if !r.record.Done || r.record.Files != nil {
		r.record.Pauses += d
	}

	if time.Now().After(r.nextCheckpoint) {
		r.publish()
		r.save(ctx)
		r.checkpointInterval = min(2*r.checkpointInterval, maxCheckpointInterval)
		r.nextCheckpoint = time.Now().Add(r.checkpointInterval)
	}

	if r.progress.get().needsBase {
		return errBaseFirst
	}
	wait.Sleep(ctx, d)
	if time.Now().After(r.sliceEnd) {
		return errSliceEnded
	}
	return context.Cause(ctx)
}

var errBaseFirst = errors.New("the backup needs a new base")

// publish updates the status from the record.
func (r *reader) publish() {
	r.progress.update(func(s *progressState) {
		s.fileProblem = r.record.FileProblem
		if !r.record.Time.IsZero() && !s.needsBase {
			s.readBack = r.record.Time
			s.failure = ""
		}
	})
}

// save stores the record. A full bucket must not prevent the read-back that
// expiry waits for, so a failure is ignored. Package fencing reports it.
func (r *reader) save(ctx context.Context) {
	if data, err := json.Marshal(r.record); err == nil {
		_ = putObject(ctx, r.Bucket, recordKey, append([]byte(objectMagic), data...))
	}
}
