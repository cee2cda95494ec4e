package maintenance

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

const year = 365 * 24 * time.Hour

func retentionRules(retention time.Duration) *state.Rules {
	return &state.Rules{RetentionMs: new(retention.Milliseconds())}
}

// A pass does not read the rooms with a long retention, also if there are new
// rooms and short retentions.
func TestTrimSchedule_IdleRooms(t *testing.T) {
	const rooms = 200
	l, c := newFakeLeader(t)
	l.mustApply(&state.UpdateRoom{Room: l.room, Rules: retentionRules(time.Minute)})
	order := &state.CreateRoom{Name: "order", Kind: state.PrivateRoom, Rules: retentionRules(year)}
	for range rooms {
		l.mustApply(order)
	}
	var progress cleanupProgress
	assert.NoError(t, c.runPass(t.Context(), &progress))

	l.mustApply(order)
	l.ahead = time.Hour
	l.reads.Store(0)
	assert.NoError(t, c.runPass(t.Context(), &progress))
	assert.True(t, l.reads.Load() < rooms/4, "%d records were read", l.reads.Load())
}

// The next pass removes a message that has expired because of a change.
func TestTrimSchedule_Changes(t *testing.T) {
	for name, change := range map[string]func(l *fakeLeader){
		"shorter retention": func(l *fakeLeader) {
			l.send(l.actor, l.room, 1)
			l.mustApply(&state.UpdateRoom{Room: l.room, Rules: retentionRules(time.Minute)})
		},
		"limit of the cluster": func(l *fakeLeader) { l.sendExpired(1, time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			l, c := newFakeLeader(t)
			l.mustApply(&state.UpdateRoom{Room: l.room, Rules: retentionRules(year)})
			var s trimSchedule
			assert.NoError(t, c.trimDueRooms(t.Context(), &s))

			change(l)
			l.ahead = 2 * time.Minute
			assert.NoError(t, c.trimDueRooms(t.Context(), &s))
			l.expectRemoved(c, 1)
		})
	}
}

// A clock that was ahead does not postpone the expiry.
func TestTrimSchedule_ClockGoesBack(t *testing.T) {
	l, c := newFakeLeader(t)
	l.mustApply(&state.UpdateRoom{Room: l.room, Rules: retentionRules(time.Minute)})
	var s trimSchedule
	l.ahead = year
	assert.NoError(t, c.trimDueRooms(t.Context(), &s))

	l.send(l.actor, l.room, 1)
	l.ahead = 2 * time.Minute
	assert.NoError(t, c.trimDueRooms(t.Context(), &s))
	l.expectRemoved(c, 1)
}

// TestTrimSchedule_Random changes the retention and the leader, and sends a
// message every minute. No message may stay longer than the API says.
func TestTrimSchedule_Random(t *testing.T) {
	heavy.Only(t)
	rnd := randomized.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		l, c := newFakeLeader(t)
		retentions := []time.Duration{time.Minute, 100 * time.Minute, 170 * time.Minute, 5 * time.Hour, year}
		retention := year
		var nodes [3]cleanupProgress
		leader := &nodes[0]
		var sent []time.Time

		for range 1000 {
			switch n := rnd.IntN(200); {
			case n < 6:
				retention = retentions[rnd.IntN(len(retentions))]
				l.mustApply(&state.UpdateRoom{Room: l.room, Rules: retentionRules(retention)})
			case n < 7:
				*leader = cleanupProgress{} // a restart
			case n < 30:
				leader = &nodes[rnd.IntN(len(nodes))]
			}
			l.send(l.actor, l.room, 1)
			sent = append(sent, time.Now())
			assert.NoError(t, c.runPass(t.Context(), leader))
			time.Sleep(cleanupInterval)

			room := must.Get(readState(c, func(v *state.View) (state.Room, error) { return v.Room(l.actor.Account, l.room) }))
			age := time.Since(sent[max(room.FirstSeq, 1)-1])
			if age > retention+max(time.Minute, retention/60) {
				t.Fatalf("a message is %v old, with a retention of %v", age, retention)
			}
		}
	})
}
