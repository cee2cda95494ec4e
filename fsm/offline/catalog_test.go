package offline

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/restore"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// fillBucket returns a bucket with objects whose keys are right. Each entry has
// the time of the second with its index. The words of objects are:
//
//	A:      the next words are for cluster A
//	A!      the same, and A is the owner and has shut down cleanly
//	5@7     a base with entry 5 that was written at second 7
//	5@7?    the same, but incomplete
//	6-8     a log object
//	6-8+    the same after a gap
func fillBucket(t *testing.T, objects string) *buckettest.Memory {
	ctx := t.Context()
	b := buckettest.NewMemory()
	cluster := ""
	for word := range strings.FieldsSeq(objects) {
		var first, last uint64
		var separator rune
		_, _ = fmt.Sscanf(word, "%d%c%d", &first, &separator, &last) // fails for a cluster
		suffix := word[len(word)-1]

		switch separator {
		case '@':
			s := backup.Base{ClusterID: cluster, Start: second(float64(last)), Random: "x"}
			if suffix == '?' {
				must.Get(0, b.Put(ctx, s.Prefix()+"part-00000000", strings.NewReader(""), 0))
				continue
			}
			must.Get(backup.WriteBase(ctx, b, cluster, s.Start, func(io.Writer) (store.Position, error) {
				return store.Position{Index: first}, nil
			}))
		case '-':
			var entries []*raft.Log
			for i := first; i <= last; i++ {
				data := must.Get(state.EncodeEntry(second(float64(i)).UnixMilli(), nil))
				entries = append(entries, &raft.Log{Index: i, Data: data})
			}
			end := first - 1
			if suffix == '+' {
				end = 0
			}
			must.Get(backup.WriteLog(ctx, b, cluster, end, entries))
		default:
			cluster = word[:1]
			if suffix == '!' {
				putLease(t, b, fencing.Lease{Cluster: cluster, Time: second(0), Complete: second(0), Released: true})
			}
		}
	}
	return b
}

func putLease(t *testing.T, b bucket.Bucket, l fencing.Lease) {
	l.Version = rand.Text()
	l.Generation = rand.Text()
	data := must.Get(json.Marshal(l))
	must.Do(b.Put(t.Context(), "owner", bytes.NewReader(data), int64(len(data))))
}

// describeRanges returns ranges in seconds, such as "A 1 5.001, B 7 now".
func describeRanges(ranges []TimeRange) string {
	var texts []string
	for _, r := range ranges {
		to := fmt.Sprint(r.To.Sub(second(0)).Seconds())
		if r.To.UTC().Year() > 1999 {
			to = "now"
		}
		texts = append(texts, fmt.Sprint(r.ClusterID, " ", r.From.Sub(second(0)).Seconds(), " ", to))
	}
	return strings.Join(texts, ", ")
}

func TestCatalog(t *testing.T) {
	for name, tt := range map[string]struct {
		objects, ranges string
		at              float64 // a time that cannot be restored
		want            error
		text            string
	}{
		"only a base":           {"A! 1@2", "A 2 now", 1, ErrTimeNotInBackup, "begins later"},
		"the future":            {"A! 1@1 2-3", "A 1 now", 4e9, ErrTimeNotInBackup, "future"},
		"a log before the base": {"A! 2-3 4-6 5@5", "A 5 now", 4, ErrTimeNotInBackup, "no complete base"},
		"overlaps":              {"A! 1@1 2-3 6-7 3-8 9-9", "A 1 now", 0, ErrTimeNotInBackup, ""},
		"a gap":                 {"A! 1@1 2-3 7-9+ 8@8", "A 1 3.001, A 8 now", 5, ErrTimeNotInBackup, "entries 4 to 6"},
		"a gap, and then idle":  {"A! 1@1 2-3 8@9", "A 1 3.001, A 9 now", 5, ErrTimeNotInBackup, "entries 4 to 8"},
		"a gap without a base":  {"A! 1@1 2-3 7-9+ 8@8?", "A 1 3.001", 10, ErrTimeNotInBackup, "reached is 1999-01-01T00:00:03.001Z"},
		"a missing object":      {"A! 1@1 2-3 7-9", "A 1 3.001", 8, ErrCorrupt, "entries 4 to 6"},
		"the first is missing":  {"A! 1@1 7-9", "A 1 1", 8, ErrCorrupt, "entries 2 to 6"},
		"an incomplete base":    {"A! 1@1 2-3 3@4? 4-5", "A 1 now", 0, ErrTimeNotInBackup, ""},
		"a restore":             {"B: 1@1 2-9 A! 4@20 5-25", "B 1 19.999, A 20 now", 0, ErrTimeNotInBackup, ""},
		"it has not started":    {"A: 1@1 2-9 B!", "A 1 now", 0, ErrTimeNotInBackup, ""},
		"it has no base yet":    {"A: 1@1 2-9 B! 4@20?", "A 1 19.999", 21, ErrTimeNotInBackup, "cluster B has no complete base"},
		"both ran":              {"A: 1@1 2-22 B! 4@20", "A 1 19.999, B 20 now", 0, ErrTimeNotInBackup, ""},
		"the old one is back":   {"A! 1@1 2-9 10-40 B: 4@20 5-25", "A 1 19.999, B 20 25.001, A 25.002 now", 0, ErrTimeNotInBackup, ""},
		"two restores":          {"A: 1@1 2-9 B: 4@20 5-25 C! 9@30", "A 1 19.999, B 20 29.999, C 30 now", 0, ErrTimeNotInBackup, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := must.Get(restore.ReadCatalog(t.Context(), fillBucket(t, tt.objects), nil))
			ranges := timeRanges(c)
			if got := describeRanges(ranges); got != tt.ranges {
				t.Fatalf("got the ranges %q, want %q", got, tt.ranges)
			}

			_, _, err := c.Find(t.Context(), restore.ToMS(second(tt.at)))
			expectError(t, err, tt.want, tt.text, ranges[0].String())

			h, _, err := c.Find(t.Context(), backup.Never)
			found := err == nil
			last := ranges[len(ranges)-1]
			if found != strings.HasSuffix(tt.ranges, "now") || (found && h.ClusterID != last.ClusterID) {
				t.Errorf("the newest state: got %v", err)
			}
		})
	}

	o := RestoreOptions{Bucket: fillBucket(t, "A!"), NodeID: "a", Advertise: "a:1", DataDir: t.TempDir()}
	_, err := RestoreAt(t.Context(), time.Time{}, o)
	expectError(t, err, ErrTimeNotInBackup, "does not contain a continuous backup")
}

func TestCatalog_End(t *testing.T) {
	for name, tt := range map[string]struct {
		lease fencing.Lease // at second 60
		end   string
		want  error // for second 70
	}{
		"idle":             {fencing.Lease{Entry: 3, Complete: second(60)}, "60", ErrTimeNotInBackup},
		"busy":             {fencing.Lease{Entry: 2, Complete: second(1)}, "3.001", ErrTimeNotInBackup},
		"without a backup": {fencing.Lease{Released: true}, "3.001", ErrTimeNotInBackup},
		"released":         {fencing.Lease{Entry: 3, Complete: second(60), Released: true}, "now", nil},
		"released behind":  {fencing.Lease{Entry: 3, Complete: second(45), Released: true}, "45", ErrTimeNotInBackup},
		"lost objects":     {fencing.Lease{Entry: 5, Complete: second(60), Released: true}, "3.001", ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			b := fillBucket(t, "A: 1@1 2-3")
			tt.lease.Cluster = "A"
			tt.lease.Time = second(60)
			putLease(t, b, tt.lease)

			c := must.Get(restore.ReadCatalogFor(t.Context(), b, nil, restore.ToMS(second(70))))
			assert.Equal(t, "A 1 "+tt.end, describeRanges(timeRanges(c)))

			h, _, err := c.Find(t.Context(), backup.Never)
			assert.NoError(t, err)
			warnings := c.Warnings(h, 3, backup.Never)
			_, _, err = c.Find(t.Context(), restore.ToMS(second(70)))
			if tt.want == nil {
				assert.NoError(t, err)
				assert.Zero(t, warnings)
				return
			}

			end := "ends at " + restore.FormatTime(c.Ranges()[0].To)
			expectError(t, err, tt.want, end, "restore the newest state")
			assert.Contains(t, fmt.Sprint(warnings), end)
		})
	}
}

// The last second can be restored after the next renewal, unless the owner has
// died or cannot upload.
func TestCatalog_AwaitsRenewal(t *testing.T) {
	for _, owner := range []string{"idle", "dead", "behind"} {
		synctest.Test(t, func(t *testing.T) {
			b := fillBucket(t, "A: 1@1 2-3")
			start := time.Now()
			l := fencing.Lease{Cluster: "A", Entry: 3, Time: start, Complete: start}
			putLease(t, b, l)
			for i := 1; i <= 2 && owner != "dead"; i++ {
				l.Time = l.Time.Add(fencing.RenewInterval)
				if owner == "idle" {
					l.Complete = l.Time
				}
				renewal := l
				defer time.AfterFunc(time.Until(l.Time), func() { putLease(t, b, renewal) }).Stop()
			}

			time.Sleep(5 * time.Second)
			at := restore.ToMS(time.Now().Add(-time.Second))
			_, _, err := must.Get(restore.ReadCatalogFor(t.Context(), b, nil, at)).Find(t.Context(), at)
			assert.Equal(t, owner == "idle", err == nil, "%s: got %v", owner, err)
		})
	}
}

// racingBucket omits a key from the first listing that would have it, as if the
// object were stored during that listing.
type racingBucket struct {
	bucket.Bucket
	omitted string
}

func (b *racingBucket) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	return func(yield func(bucket.Object, error) bool) {
		for o, err := range b.Bucket.List(ctx, prefix, after) {
			if o.Key == b.omitted {
				b.omitted = "none"
			} else if !yield(o, err) {
				return
			}
		}
	}
}

func TestCatalog_UploadDuringListing(t *testing.T) {
	missed := backup.LogObject{ClusterID: "A", First: 4, Last: 5, Time: second(5)}
	b := &racingBucket{fillBucket(t, "A! 1@1 2-3 4-5 6-7"), missed.Key()}

	c := must.Get(restore.ReadCatalog(t.Context(), b, nil))
	isMissed := func(o backup.LogObject) bool { return o.Key() == missed.Key() }
	if b.omitted != "none" || !slices.ContainsFunc(c.Clusters[0].Log, isMissed) {
		t.Errorf("got the log %v", c.Clusters[0].Log)
	}
}
