package offline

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
)

// TimeRange is a range of times that [RestoreAt] accepts.
type TimeRange struct {
	From, To  time.Time // both belong to the range
	ClusterID string    // the cluster that ran at these times
}

// String returns both times in RFC 3339, in UTC.
func (r TimeRange) String() string { return formatTime(r.From) + " to " + formatTime(r.To) }

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// never is a time after all others. All times of a catalog are milliseconds
// since 1970. A restore of this time returns the newest state.
const never = backup.Never

// catalog is what the keys in a bucket say about its continuous backup.
type catalog struct {
	clusters []*history // ordered by their starts
	owner    string     // the cluster that owns the bucket, or empty

	// nowMS is the latest time that is not in the future, for the clock of this
	// machine or for that of the cluster.
	nowMS int64
}

// readCatalog lists the backups of all clusters in a bucket.
func readCatalog(ctx context.Context, b bucket.Bucket, progress progressFunc) (*catalog, error) {
	b = retryingBucket{b}
	c := &catalog{nowMS: toMS(time.Now())}
	ids, err := backup.ListClusters(ctx, b)
	if err != nil {
		return nil, err
	}
	lease, err := fencing.ReadLease(ctx, b)
	if err != nil {
		return nil, err
	}
	c.owner = lease.Cluster
	for _, id := range ids {
		h, err := readHistory(ctx, b, id, progress)
		if err != nil {
			return nil, err
		}
		if h.StartMS == never {
			continue
		}
		c.clusters, c.nowMS = append(c.clusters, h), max(c.nowMS, h.EndMS)
		if id == c.owner { // an idle cluster uploads nothing, but still runs
			h.EndMS = never
		}
	}
	if len(c.clusters) == 0 {
		return nil, fmt.Errorf("%w: the bucket has no continuous backup; check its address, "+
			"and that the cluster had a backup window", ErrTimeNotInBackup)
	}
	slices.SortFunc(c.clusters, func(a, b *history) int { return cmp.Compare(a.StartMS, b.StartMS) })
	return c, nil
}

// toMS rounds up, so that no change before t is after the result.
func toMS(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }

// clusterAt returns the cluster that ran at a time, or else the last one that
// had run before, or nil. While two clusters ran, the newer one had replaced
// the older one.
func (c *catalog) clusterAt(timeMS int64) (found *history) {
	for _, h := range c.clusters {
		if h.StartMS <= timeMS && (found == nil || h.EndMS >= min(timeMS, found.EndMS)) {
			found = h
		}
	}
	return found
}

// find returns the newest base from which a time can be restored, and its
// cluster. The error says why there is none, and names the possible times.
func (c *catalog) find(timeMS int64) (*history, backup.Chain, error) {
	h := c.clusterAt(timeMS)
	if timeMS != never && timeMS > c.nowMS {
		return nil, backup.Chain{}, c.withRanges(fmt.Errorf("%w: it is in the future", ErrTimeNotInBackup))
	}
	if h == nil {
		return nil, backup.Chain{}, c.withRanges(fmt.Errorf("%w: the backup begins later", ErrTimeNotInBackup))
	}
	if s, ok := h.ChainFor(timeMS); ok {
		return h, s, nil
	}
	return nil, backup.Chain{}, c.withRanges(h.explain(timeMS))
}

// isReplaced reports whether another cluster has taken the bucket from a
// cluster.
func (c *catalog) isReplaced(h *history) bool { return c.owner != "" && c.owner != h.ClusterID }

// warnings returns the reasons why the state of a cluster after lastEntry may
// lack changes that were acknowledged before a time.
func (c *catalog) warnings(h *history, lastEntry uint64, timeMS int64) (texts []string) {
	if c.isReplaced(h) && h.endsBefore(timeMS) {
		texts = append(texts, fmt.Sprintf("another cluster has replaced cluster %s, but has no backup of that time; "+
			"if it already ran, its changes are missing", h.ClusterID))
	}
	if slices.ContainsFunc(h.Log, func(o backup.LogObject) bool {
		return o.First > lastEntry && !o.Time.IsZero() && o.Time.UnixMilli() < timeMS
	}) {
		texts = append(texts, "the clock of the cluster has gone back, so later changes with earlier times "+
			"are missing; the newest state has them")
	}
	return texts
}

// withRanges adds the times that can be restored to an error.
func (c *catalog) withRanges(err error) error {
	var texts []string
	for _, r := range c.ranges() {
		texts = append(texts, r.String())
	}
	if len(texts) == 0 {
		return fmt.Errorf("%w; no time can be restored", err)
	}
	return fmt.Errorf("%w; these times can be restored: %s", err, strings.Join(texts, ", "))
}

// ranges returns the times that find accepts, in their order. The result of
// find changes only at a few times, so ranges tries each of them.
func (c *catalog) ranges() (ranges []TimeRange) {
	changes := []int64{c.nowMS + 1}
	for _, h := range c.clusters {
		changes = append(changes, h.StartMS, min(h.EndMS, c.nowMS)+1)
		for _, s := range h.Chains {
			changes = append(changes, s.Time.UnixMilli(), min(s.UntilMS, c.nowMS)+1)
		}
	}
	slices.Sort(changes)
	changes = slices.Compact(changes)
	for i, from := range changes[:len(changes)-1] {
		h := c.clusterAt(from)
		if h == nil {
			continue
		}
		if _, ok := h.ChainFor(from); !ok {
			continue
		}
		r := TimeRange{From: time.UnixMilli(from), To: time.UnixMilli(changes[i+1] - 1), ClusterID: h.ClusterID}
		if n := len(ranges); n > 0 && ranges[n-1].ClusterID == r.ClusterID && ranges[n-1].To.UnixMilli() == from-1 {
			ranges[n-1].To = r.To
		} else {
			ranges = append(ranges, r)
		}
	}
	return ranges
}
