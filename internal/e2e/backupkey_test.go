package e2e

import (
	"bytes"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

var (
	firstKey  = bytes.Repeat([]byte("1"), 32)
	secondKey = bytes.Repeat([]byte("2"), 32)
	noKey     = []byte("none")
)

func restartWithKeys(c *chattest.Cluster, n *chattest.Node, key []byte, old ...[]byte) {
	n.Stop()
	n.Options.BackupKey = key
	n.Options.OldBackupKeys = old
	n.Restart()
	c.WaitStable()
	time.Sleep(5 * time.Second)
}

func lacksBackupKey(n *chattest.Node) bool {
	return slices.ContainsFunc(n.Status().Findings, func(f cluster.Finding) bool { return f.Code == cluster.BackupKeyMissing })
}

// TestBackupKey_Life turns encryption on, forgets and mistypes the key, and
// rotates it.
func TestBackupKey_Life(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		const pin = "my PIN is 7391"
		ctx := t.Context()
		c, b := startWithBackup(t, 1, time.Minute)
		n := c.Nodes[0]
		alice := c.Client("alice")

		send := func(text string) {
			must.Get(alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: text}))
			time.Sleep(2 * time.Second)
		}
		restore := func(at time.Time, key []byte, old ...[]byte) error {
			_, err := offline.RestoreAt(ctx, at, offline.RestoreOptions{
				NodeID:        "r",
				Advertise:     "r:1",
				DataDir:       filepath.Join(t.TempDir(), "r"),
				Bucket:        b,
				BackupKey:     key,
				OldBackupKeys: old,
			})
			return err
		}

		send("before")
		plainTime := time.Now()

		restartWithKeys(c, n, firstKey)
		send(pin)
		assert.NoError(t, restore(time.Time{}, firstKey))
		assert.IsError(t, restore(time.Time{}, nil), offline.ErrBackupKey)
		assert.IsError(t, restore(time.Time{}, secondKey), offline.ErrBackupKey)
		assert.IsError(t, restore(plainTime, firstKey), offline.ErrBackupKey)
		must.Get(offline.VerifyBucket(ctx, b, offline.WithBackupKey(firstKey, noKey)))

		before := slices.Sorted(maps.Keys(b.Objects("backup/")))
		for _, key := range [][]byte{nil, secondKey} {
			restartWithKeys(c, n, key)
			send(pin)
			time.Sleep(70 * time.Second)
			assert.True(t, lacksBackupKey(n))
			assert.IsError(t, n.Admin().Backup(ctx, new(bytes.Buffer)), chat.ErrBackupKey)
			assert.Equal(t, before, slices.Sorted(maps.Keys(b.Objects("backup/"))))
		}

		restartWithKeys(c, n, secondKey, firstKey)
		assert.False(t, lacksBackupKey(n))
		assert.NoError(t, restore(time.Time{}, secondKey))
		for key, data := range b.Objects("") {
			assert.False(t, bytes.Contains(data, []byte("PIN is")), key)
		}

		restartWithKeys(c, n, secondKey)
		time.Sleep(70 * time.Second)
		must.Get(offline.VerifyBucket(ctx, b, offline.WithBackupKey(secondKey)))
	})
}

// The node that gets the new key first becomes the leader, and fails. The
// backup then waits for the next node with that key, and loses nothing.
func TestBackupKey_RollingRestart(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c, b := startWithBackup(t, 3, time.Hour)
		alice := c.Client("alice")

		first := c.Others(c.Leader())[0]
		restartWithKeys(c, first, firstKey)
		must.Do(first.Admin().TransferLeadership(ctx, first.Name))
		time.Sleep(5 * time.Second)

		first.Kill()
		assert.True(t, lacksBackupKey(c.Leader()))
		must.Get(alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: "my PIN is 7391"}))
		time.Sleep(5 * time.Second)

		first.Restart()
		c.WaitStable()
		for _, n := range c.Others(first) {
			restartWithKeys(c, n, firstKey)
		}
		untilBackedUp(c)

		v := must.Get(offline.VerifyBucket(ctx, b, offline.WithBackupKey(firstKey, noKey)))
		assert.Equal(t, 1, len(v.Ranges))
		for key, data := range b.Objects("") {
			assert.False(t, bytes.Contains(data, []byte("PIN is")), key)
		}
	})
}

// A cluster without a continuous backup remembers its key, too.
func TestBackupKey_File(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.BackupKey = firstKey }))
		time.Sleep(time.Second)
		n := c.Others(c.Leader())[0]
		var file bytes.Buffer
		must.Do(n.Admin().Backup(ctx, &file))

		restore := func(data, key []byte) error {
			return offline.Restore(ctx, bytes.NewReader(data), offline.RestoreOptions{
				NodeID:    "r",
				Advertise: "r:1",
				DataDir:   filepath.Join(t.TempDir(), "r"),
				BackupKey: key,
			})
		}
		assert.NoError(t, restore(file.Bytes(), firstKey))
		assert.IsError(t, restore(file.Bytes(), nil), offline.ErrBackupKey)
		assert.IsError(t, restore(file.Bytes()[:file.Len()-1], firstKey), offline.ErrCorrupt)

		restartWithKeys(c, n, nil)
		assert.True(t, lacksBackupKey(n))
		file.Reset()
		assert.IsError(t, n.Admin().Backup(ctx, &file), chat.ErrBackupKey)
		assert.Zero(t, file.Len())
	})
}

// A restored cluster continues to encrypt, also with a new key, and deletes the
// backup of its predecessor after a window.
func TestBackupKey_RestoreOption(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bucket = b
			o.BackupKey = firstKey
			o.BackupWindow = time.Minute
			o.Restore = true
		}))
		n := c.Nodes[0]
		alice := c.Client("alice")
		sendBackedUp(t, c, alice, "my PIN is 7391")
		old := n.Status().ClusterID

		redeploy := func(key []byte, oldKeys ...[]byte) {
			n.Stop()
			n.Wipe()
			n.Options.BackupKey = key
			n.Options.OldBackupKeys = oldKeys
			n.Restart()
			time.Sleep(10 * time.Second)
		}

		for _, key := range [][]byte{nil, secondKey} {
			redeploy(key)
			expectWaiting(t, n, "retry with that key")
		}

		redeploy(secondKey, firstKey)
		expectNotes(t, alice, "my PIN is 7391")
		for key, data := range b.Objects("backup/") {
			assert.True(t, offline.IsEncrypted(data), key)
		}

		time.Sleep(80 * time.Second)
		assert.Equal(t, time.Minute, n.Status().Backup.Window)
		assert.Zero(t, len(b.Objects("backup/"+old+"/")))

		redeploy(secondKey)
		expectNotes(t, alice, "my PIN is 7391")
	})
}

// The lease is not authenticated. An old copy of it must not make a restore
// return the replaced cluster without a warning.
func TestBackupKey_ReplayedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bucket = b
			o.BackupKey = firstKey
			o.BackupWindow = time.Hour
			o.Restore = true
		}))
		n := c.Nodes[0]
		alice := c.Client("alice")
		sendBackedUp(t, c, alice, "first")
		n.Stop()
		oldLease := b.Objects("owner")["owner"]

		n.Wipe()
		n.Restart()
		sendBackedUp(t, c, alice, "second")
		n.Stop()

		must.Do(b.Put(t.Context(), "owner", bytes.NewReader(oldLease), int64(len(oldLease))))
		r := must.Get(offline.RestoreAt(t.Context(), time.Time{}, offline.RestoreOptions{
			NodeID:    "r",
			Advertise: "r:1",
			DataDir:   filepath.Join(t.TempDir(), "r"),
			Bucket:    b,
			BackupKey: firstKey,
		}))
		assert.Contains(t, strings.Join(r.Warnings, "\n"), "has later changes")
	})
}
