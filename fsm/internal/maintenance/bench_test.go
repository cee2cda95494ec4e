package maintenance

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// BenchmarkCleanup shows how the cleanups grow with their input:
//
//	go test ./fsm/internal/maintenance -run '^$' -bench Cleanup -benchtime 1x
//
// The time for each item can double where the state outgrows Pebble's memtable,
// and lookups begin to read tables. With a quadratic cost, it would rise tenfold
// with each size.
func BenchmarkCleanup(b *testing.B) {
	for _, c := range []struct {
		name    string
		prepare func(l *fakeLeader, n int)
		run     func(*Cleanup, context.Context) error
	}{
		{"deleted rooms", prepareDeletedRooms, (*Cleanup).cleanRooms},
		{"expired rooms", prepareExpiredRooms, (*Cleanup).trimAllRooms},
		{"held names", prepareHeldNames, (*Cleanup).removeExpiredData},
	} {
		for _, n := range []int{400, 4000, 40_000} {
			b.Run(fmt.Sprintf("%s/%d", c.name, n), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					l, cleanup := newFakeLeader(b)
					c.prepare(l, n)
					b.StartTimer()

					assert.NoError(b, c.run(cleanup, b.Context()))
				}

				perRun := b.Elapsed() / time.Duration(b.N)
				assert.True(b, perRun < cleanupTurn, "the cleanup has stopped at the end of its turn, so its time means nothing")
				b.ReportMetric(float64(perRun.Microseconds())/float64(n), "µs/item")
			})
		}
	}
}

// prepareDeletedRooms deletes n small rooms, and one with ten times as many messages.
func prepareDeletedRooms(l *fakeLeader, n int) {
	for range 10 * n {
		l.mustApply(&state.SendMessage{Target: state.ToRoom(l.room), Text: "x"})
	}
	l.mustApply(&state.DeleteRoom{Room: l.room})

	for i := range n {
		l.mustApply(&state.DeleteRoom{Room: l.addSmallRoom(i)})
	}
}

func prepareExpiredRooms(l *fakeLeader, n int) {
	for i := range n {
		l.addSmallRoom(i)
	}
	l.sendExpired(0, time.Hour)
}

func prepareHeldNames(l *fakeLeader, n int) {
	for i := range n {
		l.switchToNewAccount(i)
		l.mustApply(&state.DeleteAccount{PasswordVersion: 1})
	}
	l.ahead = state.NameHold + time.Hour
}

// addSmallRoom creates the ith room, with three messages.
func (l *fakeLeader) addSmallRoom(i int) (room uint64) {
	if i%50 == 0 { // an account can create only so many rooms
		l.switchToNewAccount(i)
	}

	room = l.mustApply(&state.CreateRoom{Name: fmt.Sprint("room", i)}).Room
	for range 3 {
		l.mustApply(&state.SendMessage{Target: state.ToRoom(room), Text: "x"})
	}
	return room
}

func (l *fakeLeader) switchToNewAccount(i int) {
	name := fmt.Sprint("user", i)
	token := sha256.Sum256([]byte(name))
	account := must.Get(l.apply(state.Actor{}, &state.RegisterAccount{Name: name, PasswordHash: "h"})).Account
	login := &state.CreateSession{Account: account, TokenHash: token[:], PasswordVersion: 1}
	l.actor = state.Actor{Account: account, Session: must.Get(l.apply(state.Actor{}, login)).Session}
}
