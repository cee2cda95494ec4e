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

func TestUsageLimit(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		free, reserve uint64
		want          int64
	}{
		{free: 1100 * mib, reserve: 1000 * mib, want: 16 * mib},
		{free: 999 * mib, reserve: 1000 * mib, want: 16 * mib},
		{free: 940 * mib, reserve: 1000 * mib, want: 8 * mib},
		{free: 500*mib + 1, reserve: 1000 * mib, want: 32 << 10},
		{free: 500 * mib, reserve: 1000 * mib},
		{free: 64 * mib, reserve: 100 * mib},
		{free: 65 * mib, reserve: 64 * mib},
		{free: 1000 * mib, reserve: 1<<63 - 1},
	} {
		if got := usageLimit(tt.free, tt.reserve); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
