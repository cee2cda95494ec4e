package guard

import "testing"

func TestBudget_LargeReservation(t *testing.T) {
	b := newBudget(10<<20, 1<<20)
	for caller, tt := range []struct {
		bytes int
		want  bool
	}{{18 << 20, true}, {18 << 20, false}, {2 << 20, true}} {
		if _, ok := b.reserve(uint64(caller), tt.bytes); ok != tt.want {
			t.Errorf("caller %d reserves %d bytes: got %t", caller, tt.bytes, ok)
		}
	}
}
