package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/randomized"
)

// TestCursors_Random makes restores and recoveries between entries, and compares
// the cursors of all positions with a model.
func TestCursors_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 10}, func(t *testing.T, seed uint64) {
		rng := rand.New(rand.NewPCG(seed, 0))
		h := newHarness(t)
		current := "c"
		origins := []string{"c", "c"} // by index
		shared := map[string]uint64{"unrelated": 0}
		var committed uint64

		for step := range 40 {
			if rng.IntN(2) == 0 {
				h.applyEntry(h.newCommand(Actor{}, nil, &TrimSinkEvents{}))
				origins = append(origins, current)
				continue
			}

			c := NewCluster{ID: fmt.Sprint("c.", step), NowMS: h.nowMS, IsComplete: rng.IntN(2) == 0}
			committed = h.index - rng.Uint64N(h.index-committed+1)*rng.Uint64N(2)
			if committed < h.index {
				c.FirstUncommitted = committed + 1
			}
			assert.NoError(t, h.state.ResetForNewCluster(c))

			shared[current] = committed
			current = c.ID
			for i := committed + 1; i <= h.index; i++ {
				origins[i] = current
			}
		}

		v := h.newView()
		for _, i := range rng.Perm(int(h.index)) {
			p := cursor.EndOf(uint64(i) + 1)
			assert.Equal(t, origins[p.Index], v.EventCursor(p).Cluster, "entry %d", p.Index)
			assert.NoError(t, v.CheckCursor(cursor.Cursor{Cluster: current, Position: p}))

			for id, last := range shared {
				if err := v.CheckCursor(cursor.Cursor{Cluster: id, Position: p}); p.Index <= last {
					assert.NoError(t, err)
				} else {
					assert.IsError(t, err, chaterr.ErrOtherCluster)
				}
			}
		}
	})
}

// A sink deduplicates by the cursor. So each loss needs a cursor of its own, and
// a restore without a loss must not change it.
func TestCursors_EventsSkipped(t *testing.T) {
	h := newHarness(t)
	h.addSink("s")
	h.mustApply(h.addUser("ann"), &CreateRoom{Name: "lobby"})
	var seen []cursor.Cursor
	for _, e := range h.takeEvents("s") {
		seen = append(seen, e.Cursor)
	}

	for i, isComplete := range []bool{false, true, true, false, false, true} {
		assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: fmt.Sprint(i), NowMS: h.nowMS, IsComplete: isComplete}))
		gap := h.waitingEvents("s")[0]
		assert.Equal(t, EventsSkipped, gap.Kind)
		assert.NoError(t, h.newView().CheckCursor(gap.Cursor))

		if isComplete {
			assert.Equal(t, seen[len(seen)-1], gap.Cursor)
		} else {
			assert.False(t, slices.Contains(seen, gap.Cursor), "restore %d repeats %v", i, gap.Cursor)
		}
		seen = append(seen, gap.Cursor)
	}
}
