package offline

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// second returns a time of the tests. Their clusters ran in 1999, which is also
// the past for the clock of synctest.
func second(n float64) time.Time {
	return time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(n*1000+0.5) * time.Millisecond)
}

// fakeCluster has a real state, and uploads its backup as a test says.
type fakeCluster struct {
	t      *testing.T
	bucket *buckettest.Memory
	state  *store.FSM
	log    []*raft.Log       // the entry with index 1 is the first
	hashes map[uint64]uint64 // of the state after each entry
	end    uint64            // of the log in the bucket
}

// newFakeCluster forms a cluster, and writes its first base at second 1.
func newFakeCluster(t *testing.T) (*fakeCluster, backup.Base) {
	c := &fakeCluster{
		t:      t,
		bucket: buckettest.NewMemory(),
		state:  must.Get(openState(t.TempDir())),
		hashes: map[uint64]uint64{},
	}
	t.Cleanup(func() { must.Get(0, c.state.Close()) })
	c.commit(0, &state.FormCluster{ClusterId: "old"})
	setOwner(c.bucket, "old")
	return c, c.writeBase(1)
}

// setOwner stores the lease of a cluster that has shut down.
func setOwner(b *buckettest.Memory, clusterID string) {
	data := must.Get(json.Marshal(fencing.Lease{
		Version:    clusterID,
		Cluster:    clusterID,
		Generation: clusterID,
		Time:       second(0),
		Complete:   second(0),
		Released:   true,
	}))
	must.Do(b.Put(context.Background(), "owner", bytes.NewReader(data), int64(len(data))))
}

// commit applies an entry with one command, and returns its index.
func (c *fakeCluster) commit(at float64, payload proto.Message) uint64 {
	command := must.Get(state.NewCommand(state.Actor{}, nil, payload))
	e := &raft.Log{Index: uint64(len(c.log) + 1), Term: 1}
	e.Data = must.Get(state.EncodeEntry(second(at).UnixMilli(), []*state.Command{command}))
	results := must.Get(store.Results(c.state.Apply(e)))
	must.Do(state.Err(results[0]))

	c.log = append(c.log, e)
	c.hashes[e.Index] = c.state.Consistency().Hash
	return e.Index
}

// change commits some change at each second, and returns the last index.
func (c *fakeCluster) change(seconds ...float64) (index uint64) {
	for _, at := range seconds {
		index = c.commit(at, &state.RemoveServers{ServerIds: []string{fmt.Sprintf("n%d/1", len(c.log))}})
	}
	return index
}

// compare commits a consistency check, and returns the index of its first entry.
func (c *fakeCluster) compare(at float64) uint64 {
	checked := c.commit(at, &state.RecordStateHash{})
	c.commit(at, &state.VerifyState{Index: checked, Hash: c.state.Consistency().RecordedHash})
	return checked
}

// elect appends the entry of a new leader, which no state receives.
func (c *fakeCluster) elect() {
	c.log = append(c.log, &raft.Log{Index: uint64(len(c.log) + 1), Term: 1, Type: raft.LogNoop})
}

// upload writes the new entries as one object.
func (c *fakeCluster) upload() backup.LogObject { return c.uploadFrom(c.end + 1) }

func (c *fakeCluster) uploadFrom(first uint64) backup.LogObject {
	o := must.Get(backup.WriteLog(c.t.Context(), c.bucket, "old", c.end, c.log[first-1:]))
	c.end = o.Last
	return o
}

func (c *fakeCluster) writeBase(at float64) backup.Base {
	s := must.Get(c.state.Snapshot())
	defer s.Release()
	sink := must.Get(c.state.Snapshots().Create(1, uint64(len(c.log)), 1, raft.Configuration{}, 1, nil))
	must.Do(s.Persist(sink))
	return must.Get(backup.WriteBase(c.t.Context(), c.bucket, "old", second(at), c.state.WriteBase))
}

// corrupt changes a bit in the last object with a prefix, and returns its key.
func (c *fakeCluster) corrupt(prefix string) string {
	objects := c.bucket.Objects(prefix)
	key := slices.Max(slices.Collect(maps.Keys(objects)))
	data := slices.Clone(objects[key])
	data[len(data)/2] ^= 1
	must.Get(0, c.bucket.Put(c.t.Context(), key, strings.NewReader(string(data)), int64(len(data))))
	return key
}

// owner returns the cluster that the lease names.
func (c *fakeCluster) owner() string {
	return must.Get(fencing.ReadLease(c.t.Context(), c.bucket)).Cluster
}

func (c *fakeCluster) options() RestoreOptions {
	return RestoreOptions{NodeID: "a", Advertise: "a:1", DataDir: filepath.Join(c.t.TempDir(), "a"), Bucket: c.bucket}
}

// expectRestore expects that a time leads to the state after an entry.
func (c *fakeCluster) expectRestore(at time.Time, entry uint64) Restored {
	c.t.Helper()
	o := c.options()
	r, err := RestoreAt(c.t.Context(), at, o)
	if err != nil || r.LastEntry != entry || r.OldClusterID != "old" {
		c.t.Fatalf("%v: got %+v, %v, want entry %d", at, r, err, entry)
	}
	if got := must.Get(Replay(c.t.Context(), o.DataDir)).Hash; got != c.hashes[entry] {
		c.t.Errorf("%v: got the hash %x, want %x", at, got, c.hashes[entry])
	}
	return r
}

// expectFailure expects an error with all texts, and that nothing is left.
func (c *fakeCluster) expectFailure(ctx context.Context, at time.Time, want error, texts ...string) {
	c.t.Helper()
	o := c.options()
	o.TakeBucket = true
	_, err := RestoreAt(ctx, at, o)
	expectError(c.t, err, want, texts...)
	if left := must.Get(os.ReadDir(filepath.Dir(o.DataDir))); len(left) > 0 || c.owner() != "old" {
		c.t.Errorf("the call has left the files %v, or has taken the bucket", left)
	}
}

func expectError(t *testing.T, err, want error, texts ...string) {
	t.Helper()
	isMissing := func(text string) bool { return !strings.Contains(err.Error(), text) }
	if !errors.Is(err, want) || slices.ContainsFunc(texts, isMissing) {
		t.Errorf("got %v, want %v with %q", err, want, texts)
	}
}

// A restore lists only the log after its base, unless that base is corrupt.
func TestRestoreAt_ListsLittle(t *testing.T) {
	c, _ := newFakeCluster(t)
	var bases []backup.Base
	var entries []uint64
	for i := range 4 {
		at := float64(10 * (i + 1))
		bases = append(bases, c.writeBase(at))
		for n := range 5 {
			entries = append(entries, c.change(at+1+float64(n)))
			c.upload()
		}
	}

	expectListed := func(at time.Time, wantEntry uint64, wantObjects int64) {
		t.Helper()
		var listed int64
		o := c.options()
		o.Progress = func(p Progress) {
			if p.Step == "listing the backup" {
				listed = max(listed, p.Done)
			}
		}
		r, err := RestoreAt(t.Context(), at, o)
		if err != nil || r.LastEntry != wantEntry || listed != wantObjects {
			t.Errorf("%v: got %+v, %v after %d keys, want entry %d after %d", at, r, err, listed, wantEntry, wantObjects)
		}
	}

	expectListed(time.Time{}, entries[19], 5)
	expectListed(second(33), entries[11], 10)
	c.corrupt(bases[3].Prefix())
	expectListed(time.Time{}, entries[19], 11) // one key shows where the earlier log ends
	c.expectFailure(t.Context(), time.Now().Add(time.Hour), ErrTimeNotInBackup, "restored: 1999-01-01T00:00:01.000Z to")
}

// A restore ends exactly before its time, also within an object, and with
// objects that overlap.
func TestRestoreAt(t *testing.T) {
	c, _ := newFakeCluster(t)
	c.change(2, 3)
	c.upload()
	c.elect()
	checked := c.compare(4)
	c.uploadFrom(2) // a deposed leader
	before := c.change(5, 5.999)
	last := c.change(6, 7)
	c.uploadFrom(3)

	objects := c.bucket.Objects("")
	if r := c.expectRestore(second(6), before); r.ConfirmedEntry != checked || r.Newest || !r.LastTime.Equal(second(5.999)) {
		t.Errorf("got %+v, want the confirmed entry %d", r, checked)
	}
	if !reflect.DeepEqual(c.bucket.Objects(""), objects) {
		t.Error("the bucket has changed without TakeBucket")
	}

	if !heavy.Enabled {
		return
	}
	c.expectRestore(second(1), 1)
	c.expectRestore(second(6).Add(time.Microsecond), before+1)

	c.elect()
	c.writeBase(8) // its last entry is not in its state
	next := c.change(9)
	c.upload()
	c.expectRestore(second(8.5), last)

	putLease(t, c.bucket, fencing.Lease{Cluster: "old", Time: second(3600), Complete: second(1), Released: true})
	c.expectFailure(t.Context(), second(3600), ErrTimeNotInBackup, "ends at 1999-01-01T00:00:09.001Z")
	putLease(t, c.bucket, fencing.Lease{Cluster: "old", Time: second(3600), Complete: second(3600)})
	if r := c.expectRestore(second(3600), next); !r.Newest {
		t.Errorf("got %+v, want the newest state", r)
	}
}

// A restore says so if it may lack changes from before its time.
func TestRestoreAt_Warnings(t *testing.T) {
	heavy.Only(t)
	c, _ := newFakeCluster(t)
	before := c.change(2)
	c.change(1000) // a wrong clock
	c.upload()
	last := c.change(4)
	c.upload()
	setOwner(c.bucket, "new")

	expect := func(at time.Time, entry uint64, want string) {
		t.Helper()
		got := c.expectRestore(at, entry).Warnings
		if len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%v: got the warnings %q, want %q", at, got, want)
		}
	}
	expect(second(3), before, "")
	expect(second(5), before, "has gone back")
	expect(time.Time{}, last, "has replaced cluster old")
}

func TestRestoreAt_TakeBucket(t *testing.T) {
	heavy.Only(t)
	c, base := newFakeCluster(t)
	o := c.options()
	var steps []string
	o.TakeBucket = true
	o.Progress = func(p Progress) { steps = append(steps, p.String()) }
	c.change(2, 3)
	c.upload()

	r := must.Get(RestoreAt(t.Context(), time.Time{}, o))
	if owner := c.owner(); owner != r.NewClusterID || owner != must.Get(Verify(t.Context(), o.DataDir)).ClusterID {
		t.Errorf("got the owner %q, want %q", owner, r.NewClusterID)
	}
	if !slices.Contains(steps, "loading the state: 0 of 0 MiB (100 %)") ||
		!slices.Contains(steps, "applying the log: 2 of 2 entries (100 %)") {
		t.Errorf("got the progress %q", steps)
	}

	var file strings.Builder
	for part, err := range backup.ReadBase(t.Context(), c.bucket, base) {
		file.Write(must.Get(part, err))
	}
	o.DataDir = c.options().DataDir
	o.Bucket = nil
	if err := Restore(t.Context(), strings.NewReader(file.String()), o); err == nil {
		t.Error("Restore accepts TakeBucket without a bucket")
	}

	o.Bucket = c.bucket
	setOwner(c.bucket, r.NewClusterID)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Restore(ended, strings.NewReader(file.String()), o); !errors.Is(err, context.Canceled) || errors.Is(err, ErrCorrupt) {
		t.Errorf("with a context that has ended: got %v, want its error and no corruption", err)
	}

	must.Get(0, Restore(t.Context(), strings.NewReader(file.String()), o))
	if owner := c.owner(); owner != must.Get(Verify(t.Context(), o.DataDir)).ClusterID {
		t.Errorf("after Restore: got the owner %q", owner)
	}
}

// TestRestoreAt_OverData checks that only a point-in-time recovery that
// replaces the cluster accepts a directory with data, and only that of the same
// node.
func TestRestoreAt_OverData(t *testing.T) {
	heavy.Only(t)
	c, _ := newFakeCluster(t)
	c.change(2, 3)
	c.upload()
	o := c.options()
	old := must.Get(RestoreAt(t.Context(), time.Time{}, o))

	_, err := RestoreAt(t.Context(), second(3), o)
	expectError(t, err, fs.ErrExist)

	o.TakeBucket = true
	_, err = RestoreAt(t.Context(), time.Time{}, o)
	expectError(t, err, fs.ErrExist)

	other := o
	other.NodeID = "b"
	_, err = RestoreAt(t.Context(), second(3), other)
	expectError(t, err, fs.ErrExist)

	r := must.Get(RestoreAt(t.Context(), second(3), o))
	for dir, want := range map[string]string{o.DataDir: r.NewClusterID, o.DataDir + ".before-recover-1": old.NewClusterID} {
		if got := must.Get(Verify(t.Context(), dir)).ClusterID; got != want {
			t.Errorf("%s has cluster %q, want %q", dir, got, want)
		}
	}
}

func TestRestoreAt_Corruption(t *testing.T) {
	heavy.Only(t)
	c, first := newFakeCluster(t)
	c.change(2)
	c.upload()
	newer := c.writeBase(3)
	reachable := c.change(4)
	c.upload()
	c.change(5)
	middle := c.upload()
	last := c.change(6)
	tail := c.upload()

	c.corrupt(newer.Prefix())
	if r := c.expectRestore(time.Time{}, last); len(r.Corruption) != 1 {
		t.Errorf("got %+v, want a corrupt base", r)
	}

	must.Get(0, backup.DeleteBase(t.Context(), c.bucket, newer))
	c.expectFailure(t.Context(), time.Time{}, ErrCorrupt, c.corrupt(tail.Key()), "can be reached is 1999-01-01T00:00:05.001Z")
	c.expectFailure(t.Context(), second(6), ErrCorrupt, c.corrupt(middle.Key()), "can be reached is 1999-01-01T00:00:04.001Z")
	c.expectRestore(second(4.001), reachable)

	last = c.change(7)
	c.uploadFrom(middle.First)
	if r := c.expectRestore(time.Time{}, last); len(r.Corruption) != 1 {
		t.Errorf("got %+v, want a corrupt log object", r)
	}

	c.expectFailure(t.Context(), time.Time{}, ErrCorrupt, c.corrupt(first.Prefix()), "no time can be restored")
}

// A base from a leader whose state had diverged has right checksums. Only the
// hashes in the log show it, and an older base then leads to the right state.
func TestRestoreAt_WrongHash(t *testing.T) {
	heavy.Only(t)
	c, first := newFakeCluster(t)
	diverged, _ := newFakeCluster(t)
	c.change(2)
	diverged.change(2.5)
	diverged.bucket = c.bucket
	wrong := diverged.writeBase(3)
	c.upload()

	_, err := VerifyBucket(t.Context(), c.bucket)
	expectError(t, err, ErrCorrupt, wrong.Prefix()+" differs")

	last := c.compare(4) + 1
	c.upload()
	if r := c.expectRestore(time.Time{}, last); len(r.Corruption) != 1 {
		t.Errorf("got %+v, want a corrupt base", r)
	}

	must.Get(0, backup.DeleteBase(t.Context(), c.bucket, first))
	c.expectFailure(t.Context(), time.Time{}, ErrCorrupt, "to the hash of the cluster")
}

// A bucket that fails is not corruption, and a short failure ends no restore.
func TestRestoreAt_BucketFails(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c, base := newFakeCluster(t)
		last := c.change(2)
		failure := errors.New("connection reset")
		for _, prefix := range []string{base.Prefix() + "part", c.upload().Key()} {
			failUntil := func(end time.Time, fail func(context.Context) error) {
				c.bucket.Intercept(func(ctx context.Context, call buckettest.Call) error {
					if strings.HasPrefix(call.Key, prefix) && time.Now().Before(end) {
						return fail(ctx)
					}
					return nil
				})
			}

			failUntil(time.Now().Add(10*time.Second), func(context.Context) error { return failure })
			c.expectRestore(time.Time{}, last)

			failUntil(time.Now().Add(time.Hour), func(context.Context) error { return failure })
			if _, err := VerifyBucket(t.Context(), c.bucket); !errors.Is(err, failure) || errors.Is(err, ErrCorrupt) {
				t.Errorf("got %v, want only the error of the bucket", err)
			}

			ctx, cancel := context.WithCancel(t.Context())
			failUntil(time.Now().Add(time.Hour), func(ctx context.Context) error {
				cancel()
				return ctx.Err()
			})
			c.expectFailure(ctx, time.Time{}, context.Canceled)
		}
	})
}
