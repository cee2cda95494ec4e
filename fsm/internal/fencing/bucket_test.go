package fencing

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
)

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
	b := newNode(t, buckettest.NewMemory())
	want(t, b.Check(t.Context()), nil)
	buckettest.Run(t, withTenure{b})
	wantFinding(t, b, "") // bad readers and canceled calls are not the fault of the bucket
}

// withTenure may delete without waiting.
type withTenure struct{ *Bucket }

func (b withTenure) Delete(ctx context.Context, key string) error { return b.delete(ctx, key) }

// newNode returns the leader of a new cluster. It does not call Run.
func newNode(t *testing.T, host bucket.Bucket) *Bucket {
	return newCluster(t, "a", host, 1).newBucket(0)
}

// A single server stores no object of the backup before it knows that its disk
// is current. Files have random keys, so they need not wait.
func TestBucket_MayBeOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := newCluster(t, "a", buckettest.NewMemory(), 1)
		c.backup = nodeinfo.Backup{Window: time.Hour, Position: 7}
		want(t, put(ctx, c.newBucket(0), baseKey), nil)

		restarted := c.newBucket(0)
		failure := errors.New("cannot list the backup")
		restarted.CompareWith(func(context.Context, bucket.Bucket, string, uint64) (bool, error) { return false, failure })
		want(t, put(ctx, restarted, "file"), nil)
		want(t, put(ctx, restarted, baseKey), chaterr.ErrBucketUnavailable)

		failure = nil
		time.Sleep(checkTime)
		want(t, put(ctx, restarted, baseKey), nil)
	})
}

func TestBucket_None(t *testing.T) {
	b := newNode(t, nil)
	b.Run(t.Context())
	if err := put(t.Context(), b, "a"); !errors.Is(err, chaterr.ErrNoBucket) || !strings.Contains(err.Error(), "Options.Bucket") {
		t.Errorf("got %v, want the name of the option", err)
	}
}

// callAll returns the error of each method.
func callAll(ctx context.Context, b *Bucket) map[string]error {
	errs := map[string]error{"Put": put(ctx, b, "file"), "Delete": b.delete(ctx, "file"), "List": nil}
	r, err := b.Open(ctx, "file")
	errs["Open"] = err
	if err == nil {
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
		ctx := t.Context()
		host := buckettest.NewMemory()
		release := make(chan struct{})
		b := newNode(t, host)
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
	ctx := t.Context()
	host := buckettest.NewMemory()
	denied := errors.New("/private/path: denied")
	b := newNode(t, host)
	want(t, b.Check(ctx), nil)
	host.Intercept(func(_ context.Context, c buckettest.Call) error {
		if c.Method == "Put" {
			return denied
		}
		return nil
	})

	err := put(ctx, b, "file")
	want(t, Cause(err), denied)
	if strings.Contains(err.Error(), "private") {
		t.Errorf("a user would see %q", err)
	}
	_ = b.probe(ctx)
	wantFinding(t, b, cluster.BucketFails)

	host.Heal()
	_ = b.probe(ctx)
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
		ctx := t.Context()
		host := buckettest.NewMemory()
		b := newNode(t, host)
		want(t, b.Put(ctx, "file", slowReader{iotest.OneByteReader(strings.NewReader("abc"))}, 3), nil)
		r, err := b.Open(ctx, "file")
		want(t, err, nil)
		_, err = io.ReadAll(slowReader{r})
		want(t, errors.Join(err, r.Close()), nil)

		want(t, b.Check(ctx), nil)
		host.LoseResponses()
		want(t, b.Put(ctx, "file", slowReader{strings.NewReader("abc")}, 3), chaterr.ErrBucketUnavailable)
		wantFinding(t, b, "")
	})
}

// TestBucket_Ready: while the checks get no response, users need not wait.
func TestBucket_Ready(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := buckettest.NewMemory()
		b := newNode(t, host)
		host.Hang()
		_ = b.probe(t.Context())
		want(t, b.Ready(), chaterr.ErrBucketUnavailable)

		host.Heal()
		_ = b.probe(t.Context())
		want(t, b.Ready(), nil)
	})
}
