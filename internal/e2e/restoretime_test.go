package e2e

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestRestore_Time measures, in fake time, how long a deployment of one process
// takes in a bucket with the latencies of Amazon S3. The node has the defaults,
// and changes all the time until its next base is due. The bucket then gets the
// keys of a much older log.
func TestRestore_Time(t *testing.T) {
	heavy.OnlyFull(t)
	const day = 24 * time.Hour
	const uploadInterval = 600 * time.Millisecond

	for _, tt := range []struct{ age, window time.Duration }{{0, 7 * day}, {6 * day, 7 * day}, {26 * day, 30 * day}} {
		synctest.Test(t, func(t *testing.T) {
			b := &distantBucket{Memory: buckettest.NewMemory()}
			c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
				o.Bucket = b
				o.BackupWindow = tt.window
				o.Restore = true
			}))
			n := c.Nodes[0]
			alice := c.Client("alice")

			// The passes at two and at four hours find a base due.
			var last client.Receipt
			for end := time.Now().Add(4*time.Hour - time.Minute); time.Now().Before(end); time.Sleep(uploadInterval) {
				last = must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: strings.Repeat("note ", 30)}))
			}
			n.Stop()
			n.Wipe()

			b.age("backup/", int(tt.age/uploadInterval))
			start := time.Now()
			n.Restart()
			must.Do(n.Ready(within(t, 2*time.Hour)))
			took := time.Since(start)

			t.Logf("%v after the start, with %d log objects: %v", tt.age, b.oldObjects+int(last.Seq), took.Round(time.Second))
			assert.True(t, took <= 30*time.Second, "the restore took %v of fake time", took)
			for m, err := range alice.History(t.Context(), client.ToUser("alice"), client.Query{}) {
				assert.Equal(t, last.Seq, must.Get(m, err).Seq)
				break
			}
		})
	}
}

// distantBucket is a bucket that becomes slow and old with a call of age.
type distantBucket struct {
	*buckettest.Memory
	logPrefix  string
	oldObjects int
}

// age makes a download take 30 ms, and a listing 100 ms for 1,000 keys. The
// listing of the only log below prefix gets further objects with its first entry.
func (b *distantBucket) age(prefix string, objects int) {
	for key := range b.Objects(prefix) {
		if cluster, _, isLog := strings.Cut(key, "/log/"); isLog {
			b.logPrefix = cluster + "/log/"
		}
	}
	b.oldObjects = objects
}

func (b *distantBucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if b.logPrefix != "" {
		time.Sleep(30 * time.Millisecond)
	}
	return b.Memory.Open(ctx, key)
}

func (b *distantBucket) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	if b.logPrefix == "" {
		return b.Memory.List(ctx, prefix, after)
	}

	return func(yield func(bucket.Object, error) bool) {
		listed := 0
		emit := func(o bucket.Object, err error) bool {
			listed++
			if listed%1000 == 0 {
				time.Sleep(100 * time.Millisecond)
			}
			return yield(o, err)
		}

		time.Sleep(100 * time.Millisecond)
		if prefix == b.logPrefix && after < b.oldKey(0) {
			for i := range b.oldObjects {
				if !emit(bucket.Object{Key: b.oldKey(i)}, nil) {
					return
				}
			}
		}
		b.Memory.List(ctx, prefix, after)(emit)
	}
}

func (b *distantBucket) oldKey(i int) string {
	return fmt.Sprintf("%s%016x-%016x-%013d", b.logPrefix, 1, 1, i)
}
