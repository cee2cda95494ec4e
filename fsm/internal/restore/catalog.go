package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// TimeRange is a range of times that can be restored; see offline.TimeRange.
type TimeRange struct {
	From, To  time.Time
	ClusterID string
}

// String returns both times in RFC 3339, in UTC.
func (r TimeRange) String() string { return FormatTime(r.From) + " to " + FormatTime(r.To) }

// FormatTime returns a time in RFC 3339, in UTC.
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// never is a time after all others. All times of a catalog are milliseconds
// since 1970. A restore of this time returns the newest state.
const never = backup.Never

var errNoBackup = fmt.Errorf("%w: the bucket does not contain a continuous backup; check its address, "+
	"and that the cluster had a backup window", chaterr.ErrTimeNotInBackup)

// Catalog is what the keys in a bucket say about its continuous backup.
type Catalog struct {
	Clusters []*History // ordered by their starts
	Owner    string     // the cluster that owns the bucket, or empty
	End      backup.End // of the cluster that has the newest state

	bucket   bucket.Bucket
	progress ProgressFunc
	lease    fencing.Lease
	// fromMS is the earliest time for which the logs were listed at first.
	fromMS int64
	// isPartial is true if Clusters lacks the predecessors of the owner.
	isPartial bool
	// nowMS is the latest time that is not in the future, for the clock of this
	// machine or for that of the cluster.
	nowMS int64
}

// ReadCatalog lists the backups of all clusters in a bucket.
func ReadCatalog(ctx context.Context, b bucket.Bucket, progress ProgressFunc) (*Catalog, error) {
	return readFrom(ctx, b, progress, 0)
}

// readFrom is [ReadCatalog] for the restore of a time.
func readFrom(ctx context.Context, b bucket.Bucket, progress ProgressFunc, timeMS int64) (*Catalog, error) {
	c, err := newCatalog(ctx, b, progress, timeMS)
	if err != nil {
		return nil, err
	}
	return c, c.readAll(ctx)
}

// readNewest is [ReadCatalog] for the restore of the newest state. A node
// without a volume leaves a cluster at each deployment, so readNewest skips the
// predecessors of an owner that has run.
func readNewest(ctx context.Context, b bucket.Bucket, progress ProgressFunc) (*Catalog, error) {
	c, err := newCatalog(ctx, b, progress, never)
	if err != nil {
		return nil, err
	}
	if c.Owner == "" {
		return c, c.readAll(ctx)
	}

	// The owner has successors if the lease is an old copy; see Warnings.
	successors, err := backup.ListRestoredClusters(ctx, c.bucket, c.Owner)
	if err != nil {
		return nil, err
	}
	if err := c.read(ctx, append(successors, c.Owner)); err != nil {
		return nil, err
	}

	c.isPartial = slices.ContainsFunc(c.Clusters, func(h *History) bool { return h.ClusterID == c.Owner })
	if !c.isPartial {
		return c, c.readAll(ctx)
	}
	return c, nil
}

// newCatalog returns a catalog that has only read the lease.
func newCatalog(ctx context.Context, b bucket.Bucket, progress ProgressFunc, fromMS int64) (*Catalog, error) {
	b = RetryingBucket{b}
	lease, err := fencing.ReadLease(ctx, b)
	if err != nil {
		return nil, err
	}

	return &Catalog{
		Owner:    lease.Cluster,
		End:      backup.End{TimeMS: never},
		bucket:   b,
		progress: progress,
		lease:    lease,
		fromMS:   fromMS,
		nowMS:    ToMS(time.Now()),
	}, nil
}

// readAll adds the clusters that the catalog lacks.
func (c *Catalog) readAll(ctx context.Context) error {
	ids, err := backup.ListClusters(ctx, c.bucket)
	if err != nil {
		return err
	}
	if err := c.read(ctx, ids); err != nil {
		return err
	}
	c.isPartial = false

	if len(c.Clusters) == 0 {
		return errNoBackup
	}
	if c.Owner == "" {
		c.End = backup.FindEnd(c.ClusterAt(never).History, c.lease)
	}
	return nil
}

// read adds clusters, unless the catalog has them, or they have never run.
func (c *Catalog) read(ctx context.Context, ids []string) error {
	lease := c.lease
	for _, id := range ids {
		if slices.ContainsFunc(c.Clusters, func(h *History) bool { return h.ClusterID == id }) {
			continue
		}
		h, err := readHistory(ctx, c.bucket, id, c.fromMS, c.progress)
		if err != nil {
			return err
		}

		// A restore that ends during its first base has acknowledged nothing.
		ranAsOwner := id == c.Owner && (len(lease.Servers) > 0 || lease.Released)
		mayHaveRun := len(h.Chains)+len(h.Log) > 0 || ranAsOwner
		if h.StartMS == never || !mayHaveRun {
			continue
		}

		c.Clusters = append(c.Clusters, h)
		c.nowMS = max(c.nowMS, h.EndMS)
		h.lastUpload = time.UnixMilli(h.EndMS)
		if id == c.Owner { // an idle cluster uploads nothing, but still runs
			c.End = backup.FindEnd(h.History, lease)
			c.nowMS = max(c.nowMS, lease.Complete.UnixMilli())
			h.EndMS = never
		}
	}

	slices.SortFunc(c.Clusters, func(a, b *History) int { return cmp.Compare(a.StartMS, b.StartMS) })
	return nil
}

// ReadCatalogFor is [ReadCatalog] for the restore of a time. An idle owner
// confirms the last seconds only with its next renewal, and may be uploading
// just then. So ReadCatalogFor waits for up to two renewals.
func ReadCatalogFor(ctx context.Context, b bucket.Bucket, progress ProgressFunc, timeMS int64) (*Catalog, error) {
	if timeMS == never {
		return readNewest(ctx, b, progress)
	}

	for renewals := 0; ; renewals++ {
		c, err := readFrom(ctx, b, progress, timeMS)
		if err != nil || renewals == 2 {
			return c, err
		}
		if timeMS > c.nowMS || !c.isAfterEnd(c.ClusterAt(timeMS), timeMS) {
			return c, nil
		}
		if renewed, err := backup.AwaitRenewal(ctx, b, c.lease); !renewed {
			return c, err
		}
	}
}

// isAfterEnd reports whether the backup of a cluster may lack changes from
// before a time, because it ends earlier.
func (c *Catalog) isAfterEnd(h *History, timeMS int64) bool {
	return timeMS > c.End.TimeMS && h == c.ClusterAt(never)
}

// IsStale reports whether the lease says that the backup ended more than a
// minute ago.
func (c *Catalog) IsStale() bool { return c.Owner != "" && c.End.IsStale(c.nowMS) }

// ToMS rounds up, so that no change before t is after the result.
func ToMS(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }

// ClusterAt returns the cluster that ran at a time, or else the last one that
// had run before, or nil. While two clusters ran, the newer one had replaced
// the older one.
func (c *Catalog) ClusterAt(timeMS int64) (found *History) {
	for _, h := range c.Clusters {
		if h.StartMS > timeMS {
			continue
		}
		if found == nil || h.EndMS >= min(timeMS, found.EndMS) {
			found = h
		}
	}
	return found
}

// Find returns the newest base from which a time can be restored, and its
// cluster. The error says why there is none, and names the possible times.
func (c *Catalog) Find(ctx context.Context, timeMS int64) (*History, backup.Chain, error) {
	h := c.ClusterAt(timeMS)
	if timeMS != never && timeMS > c.nowMS {
		return nil, backup.Chain{}, c.withRanges(ctx, fmt.Errorf("%w: it is in the future", chaterr.ErrTimeNotInBackup))
	}
	if h == nil {
		return nil, backup.Chain{}, c.withRanges(ctx, fmt.Errorf("%w: the backup begins later", chaterr.ErrTimeNotInBackup))
	}

	s, ok, err := h.findChain(ctx, timeMS)
	if err != nil {
		return nil, backup.Chain{}, err
	}
	if !ok {
		return nil, backup.Chain{}, c.withRanges(ctx, h.explain(timeMS))
	}
	if timeMS != never && c.isAfterEnd(h, timeMS) {
		return nil, backup.Chain{}, c.withRanges(ctx, fmt.Errorf(
			"%w: %w; omit the time to restore the newest state", chaterr.ErrTimeNotInBackup, c.End.Explain()))
	}
	return h, s, nil
}

// IsComplete reports whether a cluster has shut down with all its changes in the
// backup.
func (c *Catalog) IsComplete(h *History) bool { return h.ClusterID == c.Owner && c.End.TimeMS == never }

// IsReplaced reports whether another cluster has taken the bucket from a
// cluster.
func (c *Catalog) IsReplaced(h *History) bool { return c.Owner != "" && c.Owner != h.ClusterID }

// Warnings returns the reasons why the state of a cluster after lastEntry may
// lack changes that were acknowledged before a time.
func (c *Catalog) Warnings(h *History, lastEntry uint64, timeMS int64) (texts []string) {
	if c.isAfterEnd(h, timeMS) {
		texts = append(texts, c.End.Explain().Error())
	}
	if c.IsReplaced(h) && h.endsBefore(timeMS) {
		texts = append(texts, fmt.Sprintf("another cluster has replaced cluster %s, but has no backup of that time; "+
			"if it already ran, its changes are missing", h.ClusterID))
	}

	for _, next := range c.Clusters { // the lease is not authenticated, and may be an old copy
		isRestoredFromOwner := h.ClusterID == c.Owner && nodeinfo.IsRestoredFrom(next.ClusterID, h.ClusterID)
		hasLaterChanges := next.StartMS <= timeMS && next.lastUpload.After(h.lastUpload)
		if isRestoredFromOwner && hasLaterChanges {
			texts = append(texts, fmt.Sprintf("cluster %s owns the bucket, but cluster %s was restored from it, and has later "+
				"changes; if an old copy has replaced the lease, delete the object owner and restore again", h.ClusterID, next.ClusterID))
		}
	}

	isBackdated := func(o backup.LogObject) bool {
		return o.First > lastEntry && !o.Time.IsZero() && o.Time.UnixMilli() < timeMS
	}
	if slices.ContainsFunc(h.Log, isBackdated) {
		texts = append(texts, "the clock of the cluster has gone back, so later changes with earlier times "+
			"are missing; the newest state contains them")
	}
	return texts
}

// withRanges adds the times that can be restored to an error.
func (c *Catalog) withRanges(ctx context.Context, err error) error {
	if c.isPartial && c.readAll(ctx) != nil {
		return err
	}
	for _, h := range c.Clusters {
		if h.listFrom(ctx, 0) != nil {
			return err
		}
	}

	var texts []string
	for _, r := range c.Ranges() {
		texts = append(texts, r.String())
	}
	if len(texts) == 0 {
		return fmt.Errorf("%w; no time can be restored", err)
	}
	return fmt.Errorf("%w; these times can be restored: %s", err, strings.Join(texts, ", "))
}

// Ranges returns the times that Find accepts, in their order. The catalog must
// be from [ReadCatalog]. The result of Find changes only at a few times, so
// Ranges tries each of them.
func (c *Catalog) Ranges() (ranges []TimeRange) {
	changes := []int64{c.nowMS + 1, min(c.End.TimeMS, c.nowMS) + 1}
	for _, h := range c.Clusters {
		changes = append(changes, h.StartMS, min(h.EndMS, c.nowMS)+1)
		for _, s := range h.Chains {
			changes = append(changes, s.Time.UnixMilli(), min(s.UntilMS, c.nowMS)+1)
		}
	}
	slices.Sort(changes)
	changes = slices.Compact(changes)

	for i, from := range changes[:len(changes)-1] {
		h := c.ClusterAt(from)
		if h == nil {
			continue
		}
		if _, ok := h.ChainFor(from); !ok || c.isAfterEnd(h, from) {
			continue
		}

		r := TimeRange{From: time.UnixMilli(from), To: time.UnixMilli(changes[i+1] - 1), ClusterID: h.ClusterID}
		n := len(ranges)
		continuesLast := n > 0 && ranges[n-1].ClusterID == r.ClusterID && ranges[n-1].To.UnixMilli() == from-1
		if continuesLast {
			ranges[n-1].To = r.To
		} else {
			ranges = append(ranges, r)
		}
	}
	return ranges
}
