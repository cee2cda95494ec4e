package state

import (
	"testing"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
)

// TestRecentOperations: an operation that was carried out is never called new,
// in any order of IDs, with clocks that are minutes off, and after restarts. At
// least a third of the new ones is recognized.
func TestRecentOperations(t *testing.T) {
	h := newHarness(t)
	h.state.recentOperations.limit = 100
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room

	r := randomized.Rand(t)
	type sent struct {
		op  []byte
		seq uint64
	}
	var done []sent
	total := 0
	recognized := 0
	for i := range 3000 {
		h.nowMS += int64(r.IntN(2000))
		made := h.nowMS
		switch r.IntN(20) {
		case 0:
			made += OperationSkew.Milliseconds() - int64(r.IntN(1000))
		case 1, 2:
			made -= int64(r.IntN(600_000))
		default:
			made -= int64(r.IntN(3000))
		}
		op := minULID(made)
		for i := 6; i < len(op); i++ {
			op[i] = byte(r.Uint32())
		}

		total++
		if h.isNewOperation(op, alice) {
			recognized++
		}

		send := &SendMessage{Target: ToRoom(room), Text: "x"}
		first := h.apply(alice, op, send)
		if Err(first) != nil || first.Duplicate {
			t.Fatalf("message %d: %v", i, first)
		}
		done = append(done, sent{op, first.Seq})

		for range 3 {
			again := done[r.IntN(len(done))]
			if r.IntN(2) == 0 {
				again = done[len(done)-1-r.IntN(min(len(done), 30))]
			}
			if res := h.apply(alice, again.op, send); !res.Duplicate || res.Seq != again.seq {
				t.Fatalf("message %d again: %v", again.seq, res)
			}
		}

		if r.IntN(1000) == 0 {
			var err error
			if h.state, err = Open(h.db, CurrentLevel); err != nil {
				t.Fatal(err)
			}
			h.state.recentOperations.limit = 100
		}
	}

	if (randomized.IsFixed() && recognized < total/3) || h.state.recentOperations.count > 100 {
		t.Errorf("%d of %d new IDs were recognized as new", recognized, total)
	}
}

func (h *harness) isNewOperation(op []byte, a Actor) bool {
	id := newOperationID(&Command{OperationId: op, Account: a.Account})
	return h.state.recentOperations.isNew(&id)
}

// TestRecentOperations_FastClocks: IDs from fast clocks do not displace current
// ones. The number of spans stays limited even if each has few IDs.
func TestRecentOperations_FastClocks(t *testing.T) {
	heavy.Only(t)
	h := newHarness(t)
	h.state.recentOperations.limit = maxRecentOperations
	alice := h.addUser("alice")
	at := func(ms int64, n uint64) *operationID {
		id := newOperationID(&Command{OperationId: minULID(ms), Account: alice.Account + n})
		return &id
	}

	r := h.state.recentOperations
	for ms := int64(0); ms <= OperationSkew.Milliseconds(); ms += recentSpanMS / 2 {
		r.add(at(h.nowMS+ms, 0))
	}
	if !r.isNew(at(h.nowMS, 1)) || r.isNew(at(h.nowMS, 0)) {
		t.Error("current IDs are not known")
	}

	for ms := int64(0); ms < 10*recentSpanMS*maxRecentSpans; ms += recentSpanMS {
		r.add(at(h.nowMS+ms, 1))
		if len(r.spans) > maxRecentSpans || r.count > 4*maxRecentSpans {
			t.Fatalf("%d ids in %d spans", r.count, len(r.spans))
		}
	}

	for n := range uint64(3 * maxRecentOperations) { // all with the same timestamp
		r.add(at(h.nowMS+20*recentSpanMS*maxRecentSpans, n))
	}
	if r.count >= maxRecentOperations {
		t.Errorf("%d ids", r.count)
	}
}
