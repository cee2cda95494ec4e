package maintenance

import "testing"

func TestIsLow(t *testing.T) {
	const gib = 1 << 30
	for _, tt := range []struct {
		free, total uint64
		minFree     int64
		wasLow      bool
		want        bool
	}{
		{free: 0, total: 0},
		{free: 1 * gib, total: 10 * gib},
		{free: 1*gib - 1, total: 10 * gib, want: true},
		{free: 4 * gib, total: 1000 * gib},
		{free: 4*gib - 1, total: 1000 * gib, want: true},
		{free: 9 * gib / 2, total: 1000 * gib, wasLow: true},
		{free: 9*gib/2 - 1, total: 1000 * gib, wasLow: true, want: true},
		{free: 63 << 20, total: 150 << 20, want: true},
		{free: 32 << 20, total: 64 << 20},
		{free: 100, total: 1000, minFree: 100},
		{free: 99, total: 1000, minFree: 100, want: true},
		{free: 0, total: 1000, minFree: -1},
	} {
		if got := isLow(tt.free, tt.total, tt.minFree, tt.wasLow); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
