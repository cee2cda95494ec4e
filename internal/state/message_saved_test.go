package state

import (
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestSaveMessage_Event: only the devices of the account learn of a save, and
// any number of saves leaves one entry in its index.
func TestSaveMessage_Event(t *testing.T) {
	atLevels(t, 3, func(h *harness, hasLevel bool) {
		alice := h.addUser("alice")
		bob := h.addUser("bob")
		room := h.mustApply(alice, &SendMessage{Target: ToUser("bob"), Text: "hello"}).Room
		entries := h.countRecords(keyAccountEvent)

		kindsAfter := func(c *SaveMessage, receiver Actor) (kinds []Kind) {
			h.mustApply(alice, c)
			for _, e := range h.eventsSince(receiver.Account, Position{Index: h.index - 1, Number: 1000}, 10) {
				kinds = append(kinds, e.Kind)
			}
			return kinds
		}
		var want []Kind
		if hasLevel {
			want = []Kind{SavedChanged}
		}

		save := &SaveMessage{Room: room, Seq: 1}
		assert.Equal(h.t, want, kindsAfter(save, alice))
		assert.Zero(h.t, kindsAfter(save, alice), "a repeated save")
		assert.Equal(h.t, want, kindsAfter(&SaveMessage{Room: room, Seq: 1, Remove: true}, alice))
		assert.Zero(h.t, kindsAfter(save, bob))
		assert.Equal(h.t, entries+len(want), h.countRecords(keyAccountEvent))
	})
}
