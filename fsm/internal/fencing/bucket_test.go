package fencing

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

// fakeReplica applies commands to a real state immediately, without raft.
type fakeReplica struct {
	*store.FSM
	mu sync.Mutex // held while a command is applied
}

func newReplica(t *testing.T, clusterID string) *fakeReplica {
	f, err := store.Open(store.Options{
		Dir: "/state", FS: vfs.NewMem(), Logger: zap.NewNop(),
		Publish: func([]state.Event) {}, Skipped: func() {}, Fault: func(err error) { t.Error(err) },
	})
	want(t, err, nil)
	t.Cleanup(func() { _ = f.Close() })
	r := &fakeReplica{FSM: f}
	_, err = r.ProposeInternal(t.Context(), &state.FormCluster{ClusterId: clusterID})
	want(t, err, nil)
	return r
}

func (r *fakeReplica) Servers() ([]nodeinfo.Server, uint64, error) {
	return make([]nodeinfo.Server, 3), 0, nil
}
func (r *fakeReplica) Linearizable(context.Context) error { return nil }

func (r *fakeReplica) ProposeInternal(_ context.Context, payload proto.Message) (*state.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, err := state.NewCommand(state.Actor{}, nil, payload)
	if err != nil {
		return nil, err
	}
	data, err := state.EncodeEntry(time.Now().UnixMilli(), []*state.Command{c})
	if err != nil {
		return nil, err
	}
	results, err := store.Results(r.Apply(&raft.Log{Index: r.Applied() + 1, Term: 1, Data: data}))
	if err != nil {
		return nil, err
	}
	return results[0], state.Err(results[0])
}

func newNode(t *testing.T, r Replica, host bucket.Bucket) *Bucket {
	b := New(Options{Bucket: host, NodeID: "n1", Replica: r, Logger: zap.NewNop()})
	t.Cleanup(b.Close)
	return b
}

func put(ctx context.Context, b bucket.Bucket, key string) error {
	return b.Put(ctx, key, strings.NewReader("x"), 1)
}

func want(t *testing.T, got, want error) {
	t.Helper()
	assert.IsError(t, got, want)
}

func wantFinding(t *testing.T, b *Bucket, want cluster.Code) {
	t.Helper()
	var got cluster.Code
	for _, f := range b.Findings() {
		got += f.Code
	}
	if got != want {
		t.Fatalf("got the finding %q, want %q", got, want)
	}
}

func TestBucket_Contract(t *testing.T) {
	b := newNode(t, newReplica(t, "a"), buckettest.NewMemory())
	buckettest.Run(t, b)
	wantFinding(t, b, "") // bad readers and canceled calls are not the fault of the bucket
}

func TestBucket_None(t *testing.T) {
	b := newNode(t, nil, nil)
	b.Run(t.Context())
	if err := put(t.Context(), b, "a"); !errors.Is(err, chaterr.ErrNoBucket) || !strings.Contains(err.Error(), "Options.Bucket") {
		t.Errorf("got %v, want the name of the option", err)
	}
}

// TestBucket_Owner: only one cluster changes a bucket at any time. A recovered
// cluster takes it from its predecessor, and every other one needs Take.
func TestBucket_Owner(t *testing.T) {
	ctx, host := t.Context(), buckettest.NewMemory()
	restoredID := nodeinfo.NewRestoredID("a")
	first, restored := newNode(t, newReplica(t, "a"), host), newNode(t, newReplica(t, restoredID), host)
	recovered := newNode(t, newReplica(t, nodeinfo.NewRecoveredID(restoredID)), host)
	wantOwner := func(owner *Bucket, others ...*Bucket) {
		t.Helper()
		want(t, put(ctx, owner, "file"), nil)
		wantFinding(t, owner, "")
		for _, b := range others {
			want(t, b.Delete(ctx, "file"), chaterr.ErrNoBucket)
			want(t, put(ctx, b, "other"), chaterr.ErrNoBucket)
			wantFinding(t, b, cluster.BucketOfOtherCluster)
			r, err := b.Open(ctx, "file")
			want(t, err, nil)
			want(t, r.Close(), nil)
			_, err = b.Open(ctx, "other")
			want(t, err, fs.ErrNotExist)
		}
	}
	wantOwner(first, restored, recovered)
	want(t, Take(ctx, host, restoredID), nil)
	wantOwner(restored, first)
	wantOwner(recovered, first, restored)
	want(t, Take(ctx, host, restoredID), nil)
	wantOwner(restored, first, recovered)
}

// TestBucket_Emptied: an unmounted directory gets no object, and the absence of
// objects there is no result.
func TestBucket_Emptied(t *testing.T) {
	ctx, host := t.Context(), buckettest.NewMemory()
	b := newNode(t, newReplica(t, "a"), host)
	want(t, put(ctx, b, "file"), nil)
	for key := range host.Objects("") {
		want(t, host.Delete(ctx, key), nil)
	}
	for method, err := range callAll(ctx, b) {
		if !errors.Is(err, chaterr.ErrBucketUnavailable) {
			t.Errorf("%s: got %v, want %v", method, err, chaterr.ErrBucketUnavailable)
		}
	}
	wantFinding(t, b, cluster.BucketDiffers)
	if len(host.Objects("")) > 0 {
		t.Error("the empty bucket has got objects")
	}
	want(t, Take(ctx, host, "a"), nil)
	want(t, put(ctx, b, "file"), nil)
	wantFinding(t, b, "")
}

// TestBucket_NodesStart: nodes that replace the mark at the same time do not
// disturb each other, nor a node that runs, and leave one mark.
func TestBucket_NodesStart(t *testing.T) {
	r, host := newReplica(t, "a"), buckettest.NewMemory()
	running := newNode(t, r, host)
	var calls sync.WaitGroup
	for range 8 {
		started := newNode(t, r, host)
		calls.Go(func() {
			if err := errors.Join(put(t.Context(), running, "a"), put(t.Context(), started, "a")); err != nil {
				t.Error(Cause(err))
			}
		})
	}
	calls.Wait()
	if got := len(host.Objects(marksPrefix)); got != 1 {
		t.Errorf("got %d marks, want 1", got)
	}
}

// callAll returns the error of each method.
func callAll(ctx context.Context, b *Bucket) map[string]error {
	errs := map[string]error{"Put": put(ctx, b, "file"), "Delete": b.Delete(ctx, "file"), "List": nil}
	r, err := b.Open(ctx, "file")
	if errs["Open"] = err; err == nil {
		_, err = io.ReadAll(r)
		errs["Open"] = errors.Join(err, r.Close())
	}
	for _, err := range b.List(ctx, "file", "") {
		errs["List"] = err
	}
	return errs
}

// TestBucket_Hangs has a bucket that ignores its context, as NFS does.
func TestBucket_Hangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, host, release := t.Context(), buckettest.NewMemory(), make(chan struct{})
		b := newNode(t, newReplica(t, "a"), host)
		want(t, put(ctx, b, "file"), nil)
		opened, err := b.Open(ctx, "file")
		want(t, err, nil)
		host.Intercept(func(_ context.Context, c buckettest.Call) error {
			if c.Key == "file" {
				<-release
			}
			return nil
		})
		errs := callAll(ctx, b)
		_, errs["Read"] = opened.Read(make([]byte, 1))
		want(t, opened.Close(), nil)
		for method, err := range errs {
			if !errors.Is(err, chaterr.ErrBucketUnavailable) || !errors.Is(Cause(err), errStalled) {
				t.Errorf("%s: got %v, want %v", method, err, errStalled)
			}
		}
		wantFinding(t, b, cluster.BucketFails)

		for range 2 * maxAbandoned {
			ctx, cancel := context.WithTimeout(ctx, time.Millisecond)
			_, _ = b.Open(ctx, "file")
			cancel()
		}
		if got := b.abandoned.Load(); got != maxAbandoned {
			t.Errorf("%d calls hang, want %d", got, maxAbandoned)
		}
		close(release)
		synctest.Wait()
		want(t, put(ctx, b, "file"), nil)

		host.Hang()
		time.AfterFunc(time.Second, b.Close)
		want(t, put(ctx, b, "file"), chaterr.ErrClosed)
	})
}

// TestBucket_ReadOnly: the finding lasts while only changes fail, and users do
// not see its cause.
func TestBucket_ReadOnly(t *testing.T) {
	ctx, host, denied := t.Context(), buckettest.NewMemory(), errors.New("/private/path: denied")
	b := newNode(t, newReplica(t, "a"), host)
	want(t, b.Check(ctx), nil)
	host.Intercept(func(_ context.Context, c buckettest.Call) error {
		if c.Method == "Put" {
			return denied
		}
		return nil
	})
	err := put(ctx, b, "file")
	if want(t, Cause(err), denied); strings.Contains(err.Error(), "private") {
		t.Errorf("a user would see %q", err)
	}
	b.probe(ctx)
	wantFinding(t, b, cluster.BucketFails)
	host.Heal()
	b.probe(ctx)
	wantFinding(t, b, "")
}

// slowReader pauses before each read.
type slowReader struct{ io.Reader }

func (s slowReader) Read(p []byte) (int, error) {
	time.Sleep(2 * stallTimeout)
	return s.Reader.Read(p)
}

// TestBucket_SlowClient: the pauses of a client are not those of the bucket,
// and cause no finding even if the bucket gives up.
func TestBucket_SlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, host := t.Context(), buckettest.NewMemory()
		b := newNode(t, newReplica(t, "a"), host)
		want(t, b.Put(ctx, "file", slowReader{iotest.OneByteReader(strings.NewReader("abc"))}, 3), nil)
		r, err := b.Open(ctx, "file")
		want(t, err, nil)
		_, err = io.ReadAll(slowReader{r})
		want(t, errors.Join(err, r.Close()), nil)
		host.LoseResponses()
		want(t, b.Put(ctx, "file", slowReader{strings.NewReader("abc")}, 3), chaterr.ErrBucketUnavailable)
		wantFinding(t, b, "")
	})
}

// TestBucket_Ready: while the checks get no response, users need not wait.
func TestBucket_Ready(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := buckettest.NewMemory()
		b := newNode(t, newReplica(t, "a"), host)
		host.Hang()
		b.probe(t.Context())
		want(t, b.Ready(), chaterr.ErrBucketUnavailable)
		host.Heal()
		b.probe(t.Context())
		want(t, b.Ready(), nil)
	})
}

// TestReleasedFormat pins the objects that say who owns a bucket.
func TestReleasedFormat(t *testing.T) {
	b := buckettest.NewMemory()
	want(t, b.Put(t.Context(), "owner", strings.NewReader("c\n"), 2), nil)
	if got, err := Owner(t.Context(), b); got != "c" || takenKey != "marks/taken" {
		t.Errorf("got the owner %q, %v, and the key %q", got, err, takenKey)
	}
}
