package backup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

// The nodes follow the setting without a restart.
func TestWindow_Changes(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.apply("secret")
		c.apply("-secret")
		c.setWindow(time.Hour)
		time.Sleep(2 * testWindow)
		assert.True(t, c.has("secret"))

		c.setWindow(time.Minute)
		time.Sleep(2 * time.Minute)
		c.expectComplete()
		assert.False(t, c.has("secret"))

		c.setWindow(0)
		c.work(time.Minute)
		assert.Equal(t, 0, len(c.bucket.Objects("")))
		for _, n := range c.nodes {
			_, holds := n.uploader.Hold()
			assert.False(t, holds)
			assert.Equal(t, cluster.Backup{}, n.uploader.Status())
		}

		c.setWindow(time.Minute)
		c.work(10 * time.Second)
		time.Sleep(2 * time.Second)
		c.expectComplete()
	})
}

// A state from an earlier time must not delete what the bucket has since.
func TestWindow_EarlierState(t *testing.T) {
	short := state.BackupWindow{Duration: time.Minute, Revision: 1}
	for name, test := range map[string]struct {
		cluster string
		window  state.BackupWindow
		corrupt bool
		want    time.Duration
	}{
		"a shorter window":      {"restored", short, false, time.Hour},
		"no window yet":         {"restored", state.BackupWindow{}, false, 0},
		"turned off":            {"restored", state.BackupWindow{Revision: 9}, false, 0},
		"off on old disks":      {"c", state.BackupWindow{Revision: 1}, false, 0},
		"off, and corrupt":      {"restored", state.BackupWindow{Revision: 9}, true, 0},
		"old copies of disks":   {"c", short, false, time.Hour},
		"the object is corrupt": {"restored", short, true, day},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, old *fakeCluster) {
				old.setWindow(time.Hour)
				old.apply("secret")
				old.apply("-secret")
				time.Sleep(2 * time.Second)
				old.stop()
				if test.corrupt {
					must.Do(old.bucket.Put(t.Context(), windowKey, strings.NewReader("{"), 1))
				}

				c := &fakeCluster{t: t, id: test.cluster, bucket: old.bucket, window: test.window, isOwner: true}
				c.apply("first")
				if c.id == old.id {
					c.entries = old.entries
				}
				c.restart()
				time.Sleep(4 * time.Minute)
				assert.Equal(t, test.want, c.nodes[0].BackupWindow().Duration)
				assert.True(t, old.has("secret"))

				if name == "no window yet" { // as the option of a node would
					c.setWindow(time.Minute)
					time.Sleep(4 * time.Minute)
					assert.Equal(t, time.Hour, c.nodes[0].BackupWindow().Duration)
				}

				c.setWindow(0)
				time.Sleep(time.Minute)
				assert.Equal(t, 0, len(c.bucket.Objects("")))
				assert.Zero(t, c.nodes[0].uploader.Findings())
			})
		})
	}
}

// Whoever can write to a bucket of files must not make the cluster upload its
// messages there.
func TestWindow_Forged(t *testing.T) {
	heavy.OrRace(t)
	for key, content := range map[string]string{
		windowKey: `{"nanoseconds": 9000000000000000000}`,
		Base{ClusterID: "other", Start: time.UnixMilli(1), Random: "x", Time: time.UnixMilli(1), Size: 1}.doneKey(): "",
	} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.setWindow(0)
			time.Sleep(time.Minute)
			c.apply("secret")
			c.put(key, []byte(content))
			time.Sleep(maxPassInterval + time.Minute)
			assert.Zero(t, c.nodes[0].BackupWindow().Duration)
			assert.False(t, c.has("secret"))
			c.nodes[0].expectBehind("the cluster has no window")

			c.bucket.Intercept(func(context.Context, buckettest.Call) error { return errors.New("down") })
			time.Sleep(maxPassInterval + time.Minute)
			c.nodes[0].expectBehind("the cluster has no window")

			// The backup in the bucket of another owner does not concern this
			// cluster.
			c.bucket.Heal()
			c.change(func() { c.isOwner = false })
			time.Sleep(maxPassInterval + time.Minute)
			assert.Equal(t, 0, len(c.nodes[0].uploader.Findings()))
		})
	}
}
