package maintenance

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

// fakeLeader applies commands to a real state immediately, without raft. The
// state has one account with one room. The tests of package replica run the
// services on real replicas with faults.
type fakeLeader struct {
	*store.FSM
	t     testing.TB
	actor state.Actor
	room  uint64

	ahead  time.Duration // of the time for expiry
	reject func() bool   // whether the queue is full; may be nil
	mu     sync.Mutex    // held while a command is applied

	commitTime time.Duration // of each proposal
	inFlight   atomic.Int64  // proposals
	reads      atomic.Int64  // records that views have read
	isDeposed  atomic.Bool
}

// newEmptyLeader is newFakeLeader without the account and the room.
func newEmptyLeader(t testing.TB) (*fakeLeader, *Cleanup) {
	f, err := store.Open(store.Options{
		Dir:     "/state",
		FS:      memdisk.New().Files(),
		Logger:  zap.NewNop(),
		Publish: func([]state.Event) {},
		Skipped: func() {},
		Fault:   func(err error) { t.Error(err) },
	})
	assert.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })

	l := &fakeLeader{FSM: f, t: t}
	return l, &Cleanup{replica: l, log: zap.NewNop()}
}

func newFakeLeader(t testing.TB) (*fakeLeader, *Cleanup) {
	l, c := newEmptyLeader(t)
	l.addOwner()
	return l, c
}

// addOwner adds the account and its room.
func (l *fakeLeader) addOwner() {
	account := l.mustApply(&state.RegisterAccount{Name: "alice", PasswordHash: "h"}).Account
	session := l.mustApply(&state.CreateSession{Account: account, TokenHash: make([]byte, 32), PasswordVersion: 1})
	l.actor = state.Actor{Account: account, Session: session.Session}
	l.room = l.mustApply(&state.CreateRoom{Name: "room"}).Room
}

func (l *fakeLeader) View() (*state.View, error) {
	v, err := l.FSM.View()
	if err != nil {
		return nil, err
	}
	v.StopWhen(func() error {
		l.reads.Add(1)
		return nil
	})
	return v, nil
}

func (l *fakeLeader) Leading() bool                      { return !l.isDeposed.Load() }
func (l *fakeLeader) Linearizable(context.Context) error { return nil }

func (l *fakeLeader) ExpiryTime(context.Context) (time.Time, error) {
	return time.Now().Add(l.ahead), nil
}

func (l *fakeLeader) ProposeInternal(ctx context.Context, payload proto.Message) (*state.Result, error) {
	l.inFlight.Add(1)
	defer l.inFlight.Add(-1)
	if l.commitTime > 0 && !wait.Sleep(ctx, l.commitTime) {
		return nil, ctx.Err()
	}

	if l.reject != nil && l.reject() {
		return nil, chaterr.ErrOverloaded
	}
	return l.apply(state.Actor{}, payload)
}

func (l *fakeLeader) apply(actor state.Actor, payload proto.Message) (*state.Result, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	c, err := state.NewCommand(actor, nil, payload)
	if err != nil {
		return nil, err
	}
	data, err := state.EncodeEntry(time.Now().UnixMilli(), []*state.Command{c})
	if err != nil {
		return nil, err
	}

	results, err := store.Results(l.Apply(&raft.Log{Index: l.Applied() + 1, Term: 1, Data: data}))
	if err != nil {
		return nil, err
	}
	return results[0], state.Err(results[0])
}

// mustApply applies a command of the account.
func (l *fakeLeader) mustApply(payload proto.Message) *state.Result {
	l.t.Helper()
	result, err := l.apply(l.actor, payload)
	assert.NoError(l.t, err)
	return result
}

// sendExpired sends n messages, and lets them expire.
func (l *fakeLeader) sendExpired(n int, retention time.Duration) {
	for range n {
		l.mustApply(&state.SendMessage{Target: state.ToRoom(l.room), Text: "x"})
	}
	settings := &state.Settings{RetentionMs: new(retention.Milliseconds())}
	if _, err := l.apply(state.Actor{}, &state.AdminUpdateSettings{Settings: settings}); err != nil {
		l.t.Fatal(err)
	}
	l.ahead = retention + time.Second
}

// expectRemoved checks how many messages were removed from the room.
func (l *fakeLeader) expectRemoved(c *Cleanup, want uint64) {
	l.t.Helper()
	room, err := readState(c, func(v *state.View) (state.Room, error) { return v.Room(l.actor.Account, l.room) })
	if got := max(room.FirstSeq, 1) - 1; err != nil || got != want {
		l.t.Errorf("removed %d messages, %v, want %d", got, err, want)
	}
}

// The name of a deleted account is taken for 30 days, and free afterwards.
func TestCleanup_HeldName(t *testing.T) {
	l, c := newFakeLeader(t)
	l.mustApply(&state.DeleteAccount{PasswordVersion: 1})
	for _, want := range []error{chaterr.ErrNameTaken, nil} {
		l.ahead = 30*24*time.Hour + time.Minute
		if want != nil {
			l.ahead -= 2 * time.Minute
		}
		assert.NoError(t, c.removeExpiredData(t.Context()))
		_, err := l.apply(state.Actor{}, &state.RegisterAccount{Name: "alice", PasswordHash: "h"})
		if !errors.Is(err, want) {
			t.Errorf("after %v: got %v, want %v", l.ahead, err, want)
		}
	}
}

// The steps of a large room do not read the list again, in which the small rooms
// have left deleted keys. A room that is deleted meanwhile is still cleaned.
func TestServeList(t *testing.T) {
	l, c := newFakeLeader(t)
	for range 2*state.MaxTrim + 1 {
		l.mustApply(&state.SendMessage{Target: state.ToRoom(l.room), Text: "x"})
	}
	small := l.mustApply(&state.CreateRoom{Name: "small"}).Room
	late := l.mustApply(&state.CreateRoom{Name: "late"}).Room
	l.mustApply(&state.DeleteRoom{Room: l.room})
	l.mustApply(&state.DeleteRoom{Room: small})

	var lists [][]uint64
	list := func(v *state.View) ([]uint64, error) {
		rooms, err := v.DeletedRooms()
		lists = append(lists, rooms)
		return rooms, err
	}
	deleteLate := sync.OnceFunc(func() { l.mustApply(&state.DeleteRoom{Room: late}) })
	assert.NoError(t, serveList(c, list, (*state.View).RoomsToClean, func(room uint64) error {
		deleteLate()
		return c.propose(t.Context(), &state.CleanRoom{Room: room})
	}))
	assert.Equal(t, [][]uint64{{l.room, small}, {late}, nil}, lists)
}

// A pass continues if a full queue rejects some of its commands.
func TestCleanup_FullQueue(t *testing.T) {
	l, c := newFakeLeader(t)
	const messages = 4 * state.MaxTrim
	l.sendExpired(messages, time.Minute)
	var commands atomic.Int64
	l.reject = func() bool { return commands.Add(1) == 2 } // the first command is proposed alone

	assert.NoError(t, c.trimAllRooms(t.Context()))
	l.expectRemoved(c, messages)
}

// The leader retries a failed pass after a minute, also if passes are days
// apart.
func TestCleanup_PassAfterFailedPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := newFakeLeader(t)
		l.sendExpired(1, 365*24*time.Hour)
		var isFull atomic.Bool
		l.reject = isFull.Load
		go c.Run(t.Context())

		for removed, full := range []bool{true, false} {
			isFull.Store(full)
			time.Sleep(cleanupInterval + time.Second)
			l.expectRemoved(c, uint64(removed))
		}
	})
}

func TestCleanup_Invitations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := newFakeLeader(t)
		l.mustApply(&state.RegisterAccount{Name: "bob", PasswordHash: "h"})
		l.mustApply(&state.SetRole{Room: l.room, Name: "bob", Role: state.RoleInvited})

		for _, past := range []time.Duration{-time.Minute, time.Minute} {
			l.ahead = state.InvitationLifetime + past
			assert.NoError(t, c.removeExpiredData(t.Context()))
			isOpen, err := readState(c, func(v *state.View) (bool, error) {
				return v.HasInvitationsBefore(v.TimeMS()+1, new(state.ExpiryPosition))
			})
			if err != nil || isOpen != (past < 0) {
				t.Errorf("%v after the expiry, the invitation is open: %v, %v", past, isOpen, err)
			}
		}
	})
}
