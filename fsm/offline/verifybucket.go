package offline

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/restore"
	"example.com/chat/fsm/internal/store"
)

// TimeRange is a range of times that [RestoreAt] accepts.
type TimeRange struct {
	From, To  time.Time // both belong to the range
	ClusterID string    // the cluster that ran at these times
}

// String returns both times in RFC 3339, in UTC.
func (r TimeRange) String() string { return restore.TimeRange(r).String() }

// VerifiedBucket describes the continuous backup that [VerifyBucket] has read.
type VerifiedBucket struct {
	// Ranges are the times that can be restored, in their order.
	Ranges []TimeRange

	// ClusterID, LastEntry, ConfirmedEntry and LastTime describe the newest
	// state. They have the same meanings as in [Restored].
	ClusterID                 string
	LastEntry, ConfirmedEntry uint64
	LastTime                  time.Time

	Files int // number of files that the newest state refers to
}

// VerifyBucket proves that the continuous backup in a bucket can be restored.
// It loads each base, applies the whole log, and compares the hashes of the
// states with those in the log and in the next base. Then it checks that the
// bucket has each file of the newest state in its size, without downloading it.
//
// VerifyBucket changes nothing in the bucket, and the cluster may run
// meanwhile. It takes as long as a restore of each base, plus about a
// millisecond for each log object, and needs the space for one restore in
// [os.TempDir].
//
// The error lists all problems. It wraps [ErrCorrupt] if objects are corrupt or
// missing, and [ErrTimeNotInBackup] if the newest state cannot be restored for
// another reason, such as an owner of the bucket that has uploaded nothing, or
// whose backup ended more than a minute ago without a clean shutdown. In both
// cases, [VerifiedBucket.Ranges] has the times that are left. An earlier gap
// in the backup is not an error, and only divides the ranges.
func VerifyBucket(ctx context.Context, b bucket.Bucket, options ...VerifyOption) (v VerifiedBucket, err error) {
	defer addPrefix(&err, "chat: verify the bucket")
	if b == nil {
		return v, errNoBucket
	}

	o := newVerifyOptions(options)
	if b, err = o.keys.decryptBucket(b); err != nil {
		return v, err
	}
	c, err := restore.ReadCatalog(ctx, b, o.progress)
	if err != nil {
		return v, err
	}

	var problems []error
	for _, h := range c.Clusters {
		check := &historyCheck{History: h, files: b}
		if h == c.ClusterAt(backup.Never) {
			check.result = &v
		}
		found, err := check.run(ctx)
		if err != nil {
			return VerifiedBucket{}, err
		}
		problems = append(problems, found...)
	}

	v.Ranges = timeRanges(c)
	switch _, _, err := c.Find(ctx, backup.Never); {
	case err != nil && len(problems) == 0:
		return v, fmt.Errorf("the newest state cannot be restored: %w", err)
	case err != nil:
		problems = append(problems, errors.New("the newest state cannot be restored; a running cluster writes a new base "+
			"after its next read-back, which a leader change or a restart triggers"))
	case len(problems) > 0:
		problems = append(problems, errors.New("the newest state can still be restored"))
	}

	if c.IsReplaced(c.ClusterAt(backup.Never)) {
		problems = append(problems, fmt.Errorf("%w: cluster %s owns the bucket, but has no backup there; "+
			"start its nodes with a backup window", ErrTimeNotInBackup, c.Owner))
	}
	if c.End.Loss != nil {
		problems = append(problems, c.End.Explain())
	} else if c.IsStale() {
		problems = append(problems, fmt.Errorf("%w: %w; if the cluster is running, its status shows the reason, "+
			"and otherwise you can still restore the newest state", ErrTimeNotInBackup, c.End.Explain()))
	}
	return v, errors.Join(problems...)
}

func timeRanges(c *restore.Catalog) (ranges []TimeRange) {
	for _, r := range c.Ranges() {
		ranges = append(ranges, TimeRange(r))
	}
	return ranges
}

// historyCheck verifies the backup of one cluster, base after base.
type historyCheck struct {
	*restore.History
	files  bucket.Bucket   // unlike Bucket, it does not download what it opens
	result *VerifiedBucket // nil unless the cluster has the newest state

	// next is the base after the one that is being checked, with the hash of its
	// state. Its Done is false for the newest usable base.
	next     backup.Base
	nextHash uint64
}

// baseCheck is the result of checkBase.
type baseCheck struct {
	backup.Base
	isUsable bool
	problems []error // in the base, and in the log up to the next base
}

// run returns the problems of the backup. Its error means that the check itself
// has failed. It begins with the newest base, which a busy cluster replaces
// within hours.
func (c *historyCheck) run(ctx context.Context) (problems []error, err error) {
	var checks []baseCheck
	for i := len(c.Chains) - 1; i >= 0; i-- {
		s := c.Chains[i].Base
		err := c.checkBase(ctx, i)
		if err != nil && !errors.Is(err, restore.ErrUnusableBase) {
			return nil, err
		}
		checks = append(checks, baseCheck{Base: s, isUsable: err == nil, problems: c.Corruption})
		c.Corruption = nil
	}

	// The cluster may have deleted a base meanwhile. It deletes the log after
	// that base, too, unless an earlier base is left.
	left, err := backup.ListBases(ctx, c.Bucket, c.ClusterID)
	c.Chains = slices.DeleteFunc(c.Chains, func(s backup.Chain) bool { return !slices.Contains(left, s.Base) })
	hasEarlierBase := false
	for _, check := range slices.Backward(checks) {
		isLeft := slices.Contains(left, check.Base)
		if isLeft || (check.isUsable && hasEarlierBase) {
			problems = append(problems, check.problems...)
		}
		hasEarlierBase = hasEarlierBase || isLeft
	}
	return problems, err
}

// checkBase restores the base with the number i, and the log up to the next
// base.
func (c *historyCheck) checkBase(ctx context.Context, i int) (err error) {
	dir, err := os.MkdirTemp("", "chat-verify-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	f, err := openState(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	next := c.next
	last := uint64(math.MaxUint64)
	if next.Done {
		last = next.Index
	}
	var hash uint64
	if err := c.Load(ctx, f, c.Chains[i], last, backup.Never, func() { hash = f.Consistency().Hash }); err != nil {
		return err
	}

	s := c.Chains[i] // corruption may have changed it
	switch {
	case s.LastEntry >= last && f.Consistency().Hash != c.nextHash:
		c.Corruption = append(c.Corruption, newProblem("base %s differs from the state that the log leads to", next.Prefix()))
	case s.LastEntry < last && s.UntilMS != backup.Never && len(c.Corruption) == 0:
		if err := c.ExplainEnd(s.LastEntry, c.LastEntry); errors.Is(err, ErrCorrupt) {
			c.Corruption = append(c.Corruption, err)
		}
	}
	c.next = s.Base
	c.nextHash = hash

	if c.result == nil || next.Done {
		return nil
	}
	*c.result = VerifiedBucket{
		ClusterID:      c.ClusterID,
		LastEntry:      f.Applied(),
		ConfirmedEntry: f.Consistency().Verified,
		LastTime:       time.UnixMilli(f.TimeMS()),
	}
	return c.checkFiles(ctx, f)
}

// checkFiles looks for the files of a state in the bucket. The cluster deletes
// a file only after the bases that need it, so run ignores what it has deleted
// meanwhile.
func (c *historyCheck) checkFiles(ctx context.Context, f *store.FSM) error {
	var check backup.FileCheck
	report := c.Progress.Step("checking the files", "files", 0)
	err := check.Run(ctx, c.files, f, func(int) error {
		report(int64(check.Files))
		return nil
	})

	c.result.Files = check.Files
	if err == nil && check.Bad > 0 {
		c.Corruption = append(c.Corruption, newProblem("%s", check.Problem()))
	}
	return err
}

func newProblem(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}
