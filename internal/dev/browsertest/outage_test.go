package browsertest

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/rpc/client"
)

// unwritableBucket stores nothing while it is down.
type unwritableBucket struct {
	bucket.Bucket
	isDown atomic.Bool
}

func (b *unwritableBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if b.isDown.Load() {
		return errors.New("the bucket is down")
	}
	return b.Bucket.Put(ctx, key, r, size)
}

// TestRestore_BucketOutage: while a node without a volume cannot reach its
// bucket, a page reads, and says why its changes wait. They arrive once afterwards.
func TestRestore_BucketOutage(t *testing.T) {
	waits.enter(t)
	b := &unwritableBucket{}
	s := startRestorableSite(t, func(o *chat.Options) {
		b.Bucket = o.Bucket
		o.Bucket = b
	})
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newRoom(ann, ben)
	ben.send(room, "first")
	tab := ann.openRoom(room, pageOptions{phone: true})
	tab.hasOnce("first")

	b.isDown.Store(true)
	tab.run(`ui.session.mirror.send(%q, { text: "held" })`, room.ID)
	tab.sees(".row.late", "held")
	tab.run(`ui.session.mirror.send(%q, { text: "behind" })`, room.ID)
	tab.sees("[part=connection]", "unavailable")
	tab.screenshot("bucket-outage")

	other := ben.openRoom(room)
	other.hasOnce("first")
	other.misses(".row", "held")

	b.isDown.Store(false)
	other.hasOnce("behind")
	tab.waitFor(`!$(".row.pending")`)
	tab.misses("[part=connection]", "unavailable")
	assert.Equal(t, []string{"first", "held", "behind"}, ben.history(client.ToRoom(room.ID)))
}
