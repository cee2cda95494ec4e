package state

import (
	"errors"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
)

// TestResetForNewCluster_WrongTime gives a cluster to which a leader with a
// clock in the future has written a new start. Users can log in and send
// messages again, and no earlier operation is carried out a second time.
func TestResetForNewCluster_WrongTime(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.addUser("bob")
	send := &SendMessage{Target: ToUser("bob"), Text: "hello"}
	earlier := h.newULID()
	h.apply(alice, earlier, send)

	now := h.nowMS + 1000
	h.nowMS += (100 * 24 * time.Hour).Milliseconds()
	h.applyEntry() // with the wrong clock
	h.nowMS = now
	// all sessions have expired
	h.checkRejected(alice, h.newULID(), send, chaterr.ErrUnauthenticated)

	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "d", NowMS: now}))
	if ok, err := h.newView().SessionActive(alice); err != nil || ok {
		t.Errorf("the session is alive: %v, %v", ok, err)
	}
	alice = h.login(alice.Account, 1)
	h.checkRejected(alice, earlier, send, chaterr.ErrOperationTooOld)
	h.nowMS++
	if r := h.apply(alice, h.newULID(), send); Err(r) != nil || r.Duplicate || r.TimeMs != h.nowMS {
		t.Errorf("got %v", r)
	}
}

// TestResetForNewCluster_RightTime: a new cluster still recognizes operations,
// and sessions continue unless they must end.
func TestResetForNewCluster_RightTime(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.addUser("bob")
	op := h.newULID()
	send := &SendMessage{Target: ToUser("bob"), Text: "hello"}
	h.apply(alice, op, send)

	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "d", NowMS: h.nowMS - time.Minute.Milliseconds()}))
	if r := h.apply(alice, op, send); Err(r) != nil || !r.Duplicate {
		t.Errorf("got %v", r)
	}

	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "e", EndSessions: true, NowMS: h.nowMS}))
	if r := h.apply(alice, op, send); !errors.Is(Err(r), chaterr.ErrUnauthenticated) {
		t.Errorf("got %v", r)
	}
}

// TestResetForNewCluster_FutureRecords: records with times in the future
// prevent neither the expiry nor the erasure of later messages.
func TestResetForNewCluster_FutureRecords(t *testing.T) {
	h := newHarness(t)
	now := h.nowMS
	h.nowMS += (100 * 24 * time.Hour).Milliseconds()
	alice := h.addUser("alice")
	send := &SendMessage{Target: ToUser("alice"), Text: "hello"}
	room := h.apply(alice, h.newULID(), send).Room

	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "d", NowMS: now}))
	h.nowMS = now
	alice = h.login(alice.Account, 1)
	for range 3 {
		h.nowMS += 60_000
		h.apply(alice, h.newULID(), send)
	}

	if seq, _, err := h.newView().FirstUnexpired(room, h.nowMS, &Settings{RetentionMs: new(int64(90_000))}); seq != 3 || err != nil {
		t.Errorf("the first message that remains is %d, %v, want 3", seq, err)
	}
	if r, _, err := h.newView().ErasureRange(alice.Account, room); r.OldestMS > now || err != nil {
		t.Errorf("the erasure omits the messages before %d, %v, want %d", r.OldestMS, err, now)
	}
}

// TestResetForNewCluster_NewIDs: a new cluster assigns neither the IDs of the
// old one nor those of an earlier restore of the same backup.
func TestResetForNewCluster_NewIDs(t *testing.T) {
	used := map[uint64]bool{newHarness(t).addUser("alice").Account: true}
	for i := range int64(2) {
		h := newHarness(t)
		assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "d", NowMS: h.nowMS + i*time.Minute.Milliseconds()}))
		id := h.addUser("bob").Account
		if used[id] {
			t.Errorf("two clusters have assigned the ID %d", id)
		}
		used[id] = true
	}
}
