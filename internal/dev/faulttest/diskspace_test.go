//go:build linux && (heavy || full || race)

package faulttest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// TestDisk_Space: while two of three disks are almost full, the cluster rejects
// messages, and accepts reads, logins and deletions. No node fails, and
// messages are accepted again when there is space.
func TestDisk_Space(t *testing.T) {
	heavy.Only(t)
	members := newCluster(t, 64<<20)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c, err := client.Dial(ctx, []string{members[0].addr, members[1].addr, members[2].addr})
	assert.NoError(t, err)
	defer func() { _ = c.Close() }() // the test does not depend on it

	id := createUserAndRoom(ctx, t, c)
	room := client.ToRoom(id)
	sent, err := c.Send(ctx, room, client.Draft{Text: "first"})
	assert.NoError(t, err)

	// sendUntil sends messages until the error is as wanted.
	sendUntil := func(want error) {
		t.Helper()
		for {
			// short, so that the disks do not fill up
			_, err := c.Send(ctx, room, client.Draft{Text: "x"})
			if errors.Is(err, want) {
				return
			}
			if err != nil && !errors.Is(err, client.ErrNoSpace) {
				t.Fatal(err)
			}
		}
	}

	removeFirst := occupySpace(t, members[0].volume)
	for range 20 { // one full disk does not matter
		if _, err := c.Send(ctx, room, client.Draft{Text: "x"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
	}

	occupySpace(t, members[1].volume)
	sendUntil(client.ErrNoSpace)
	saysRejected := func(f cluster.Finding) bool {
		return f.Code == "LOW_DISK" && strings.HasPrefix(f.Text, "the cluster rejects")
	}
	if s, err := members[2].Admin().Status(ctx); err != nil || !slices.ContainsFunc(s.Findings, saysRejected) {
		t.Errorf("the status does not say that messages are rejected: %+v, %v", s.Findings, err)
	}

	if _, err := c.Login(ctx, "alice", "correct horse"); err != nil {
		t.Errorf("login: %v", err)
	}
	if err := c.Delete(ctx, id, sent.Seq); err != nil {
		t.Errorf("deletion: %v", err)
	}
	for _, err := range c.History(ctx, room, client.Query{}) {
		if err != nil {
			t.Errorf("read: %v", err)
		}
	}

	removeFirst()
	sendUntil(nil)
	for _, m := range members {
		if err := m.Err(); err != nil {
			t.Errorf("node %s has failed: %v", m.addr, err)
		}
	}
}

// occupySpace writes a file that leaves 5 MiB of a volume free, which is less
// than a tenth.
func occupySpace(t *testing.T, v *volume) (remove func()) {
	t.Helper()
	name := filepath.Join(v.dir, "filler")
	assert.NoError(t, os.WriteFile(name, make([]byte, v.freeBytes(t)-5<<20), 0o600))
	return func() {
		if err := os.Remove(name); err != nil {
			t.Error(err)
		}
	}
}
