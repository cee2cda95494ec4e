package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// startWithBackup starts a cluster, and waits until its backup is complete.
func startWithBackup(t *testing.T, nodes int, window time.Duration) (*chattest.Cluster, *buckettest.Memory) {
	b := buckettest.NewMemory()
	c := chattest.New(t, nodes, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Bucket = b
		o.BackupWindow = window
	}))
	untilBackedUp(c)
	return c, b
}

func untilBackedUp(c *chattest.Cluster) {
	c.Until("all nodes report a complete backup", func() bool {
		for _, n := range c.Nodes {
			if n.Node != nil && (n.Status().Backup.Age > 0 || n.Status().Backup.ReadBack.IsZero()) {
				return false
			}
		}
		return true
	})
}

// The bucket never lacks a change for two seconds, although it is slow and the
// leaders fail. The last of them loses its quorum.
func TestContinuousBackup_TwoSeconds(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c, b := startWithBackup(t, 3, time.Hour)
		b.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Put" {
				time.Sleep(200 * time.Millisecond)
			}
			return nil
		})
		alice := c.Client("alice")
		expectStored := func(applied uint64) {
			if v := must.Get(offline.VerifyBucket(t.Context(), b)); v.LastEntry < applied {
				t.Errorf("the bucket ends with entry %d two seconds after entry %d", v.LastEntry, applied)
			}
		}

		for range 2 {
			leader := c.Leader()
			for range 12 {
				must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"}))
				applied := leader.Status().Applied
				time.AfterFunc(2*time.Second, func() { expectStored(applied) })
				time.Sleep(100 * time.Millisecond)
			}
			leader.Kill()
		}
		time.Sleep(3 * time.Second)
	})
}

// While the bucket hangs, messages, snapshots, a shutdown and an election
// continue. The next leader still has the entries, and needs no new base.
func TestContinuousBackup_BucketHangs(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c, b := startWithBackup(t, 3, time.Hour)
		alice := c.Client("alice")

		b.Hang()
		text := strings.Repeat(rand.Text(), 600)
		for range (10 << 20) / len(text) { // more than a node keeps for followers
			must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: text}))
		}
		time.Sleep(time.Minute + 2*time.Second)

		for _, n := range c.Nodes {
			must.Do(n.Admin().Backup(t.Context(), io.Discard)) // takes a snapshot
			registry := prometheus.NewRegistry()
			registry.MustRegister(n.Collector())
			values, _ := gatherMetrics(t, registry)
			age := values["chat_backup_age_seconds "+n.Name]
			warnings := values["chat_findings "+string(cluster.BackupBehind)+" "+n.Name+" warning"]
			if age < 60 || warnings != 1 {
				t.Errorf("%s reports the age %v and the findings %v", n.Name, age, n.Status().Findings)
			}
		}

		start := time.Now()
		c.Leader().Stop()
		if time.Since(start) > 7*time.Second {
			t.Errorf("the shutdown took %v", time.Since(start))
		}
		must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "last"}))

		b.Heal()
		untilBackedUp(c)
		var bases []string
		for o, err := range b.List(t.Context(), "backup/"+c.Leader().Status().ClusterID+"/base/", "") {
			must.Do(err)
			bases = append(bases, path.Dir(o.Key))
		}
		bases = slices.Compact(bases)
		if len(bases) != 1 {
			t.Errorf("got the bases %v, want only the first", bases)
		}
	})
}

// A new leader finds a flipped bit. All nodes report it until a new base has
// been read back, and they name a file that has lost its bytes.
func TestContinuousBackup_Repair(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c, b := startWithBackup(t, 3, 7*24*time.Hour)
		alice := c.Client("alice")
		for _, text := range []string{"kept", "emptied"} {
			file := must.Get(alice.Upload(ctx, strings.NewReader(text), client.UploadOptions{Name: "note.txt"}))
			must.Get(alice.Send(ctx, client.ToUser("alice"), client.Draft{Attachments: []client.Attachment{file}}))
		}
		time.Sleep(10 * time.Second)

		for key, data := range b.Objects("") {
			data = slices.Clone(data)
			if strings.Contains(key, "/part-") {
				data[len(data)/2] ^= 1
			} else if string(data) == "emptied" {
				data = nil
			}
			must.Do(b.Put(ctx, key, bytes.NewReader(data), int64(len(data))))
		}
		b.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Put" && strings.Contains(call.Key, "/part-") {
				time.Sleep(20 * time.Second)
			}
			return nil
		})

		expect := func(code cluster.Code, severity string, restorable float64) {
			t.Helper()
			for _, n := range c.Nodes {
				registry := prometheus.NewRegistry()
				registry.MustRegister(n.Collector())
				values, _ := gatherMetrics(t, registry)
				findings := values["chat_findings "+string(code)+" "+n.Name+" "+severity]
				if values["chat_backup_restorable "+n.Name] != restorable || findings != 1 {
					t.Errorf("%s has the backup %+v and the findings %v", n.Name, n.Status().Backup, n.Status().Findings)
				}
			}
		}

		old := c.Leader()
		old.Stop()
		old.Restart()
		time.Sleep(15 * time.Second)
		expect(cluster.BackupUnusable, "critical", 0)
		time.Sleep(20 * time.Second)
		expect(cluster.FilesMissing, "warning", 1)

		v, err := offline.VerifyBucket(ctx, b)
		if err == nil || !strings.Contains(err.Error(), "1 of the 2 files") ||
			!strings.Contains(err.Error(), "is 0 bytes long instead of 7") || len(v.Ranges) != 1 {
			t.Errorf("got %+v and %v, want the times after the new base, and an empty file", v, err)
		}
	})
}

// A shutdown uploads the last message. After the restart the message is
// deleted, and its text leaves the bucket although nothing else happens.
func TestContinuousBackup_DeletedText(t *testing.T) {
	const window = time.Minute
	const secret = "Xq7#kZ9!mW2$"
	synctest.Test(t, func(t *testing.T) {
		c, b := startWithBackup(t, 1, window)
		hasSecret := func() bool {
			for _, data := range b.Objects("") {
				if bytes.Contains(data, []byte(secret)) { // Snappy does not change a text without repetitions
					return true
				}
			}
			return false
		}

		alice := c.Client("alice")
		receipt := must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: secret}))
		c.Nodes[0].Stop()
		if !hasSecret() {
			t.Fatal("the bucket lacks the last message before the shutdown")
		}

		c.Nodes[0].Restart()
		c.WaitStable()
		must.Do(alice.Delete(t.Context(), receipt.RoomID, receipt.Seq))
		time.Sleep(2 * window)
		if hasSecret() {
			t.Error("the bucket has the text two windows after its deletion")
		}
	})
}
