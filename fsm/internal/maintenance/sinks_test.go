package maintenance

import (
	"bytes"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// stores reports whether any record contains a text.
func (l *fakeLeader) stores(text string) (found bool) {
	v := must.Get(l.FSM.View())
	defer func() { must.Do(v.Close()) }()
	must.Do(v.Records(func(_, value []byte) bool {
		found = bytes.Contains(value, []byte(text))
		return !found
	}))
	return found
}

// The texts that a stuck sink has not received stay until it has passed them, but
// an erasure does not wait. The erased text is pages before the other one.
func TestCleanup_StuckSink(t *testing.T) {
	for name, remove := range map[string]func(*fakeLeader){
		"deleted": func(l *fakeLeader) { l.mustApply(&state.DeleteRoom{Room: l.room}) },
		"expired": func(l *fakeLeader) { l.sendExpired(0, year) },
	} {
		t.Run(name, func(t *testing.T) {
			l, c := newEmptyLeader(t)
			l.mustApply(&state.RaiseLevel{Level: state.CurrentLevel})
			l.addOwner()
			bob := l.addMember("bob")
			l.send(bob, l.room, 3*erasurePageSize)

			must.Get(l.apply(state.Actor{}, &state.RegisterSink{Name: "stuck", MaxLagMs: 1}))
			must.Get(l.apply(bob, &state.UpdateMessage{Room: l.room, Seq: 1, Text: "an address"}))
			l.mustApply(&state.SendMessage{Target: state.ToRoom(l.room), Text: "a greeting"})
			remove(l)
			assert.NoError(t, c.runPass(t.Context(), new(cleanupProgress)))
			assert.True(t, l.stores("an address"))

			l.erase(bob)
			c.PrepareBackup(t.Context())
			assert.False(t, l.stores("an address"))
			assert.True(t, l.stores("a greeting"))

			must.Get(l.apply(state.Actor{}, &state.SkipSinkEvents{Name: "stuck", Index: l.Applied(), TimeMs: 1}))
			assert.NoError(t, c.runPass(t.Context(), new(cleanupProgress)))
			assert.False(t, l.stores("a greeting"))
		})
	}
}
