package chart

import (
	"slices"
	"testing"
)

func TestChooseTicks(t *testing.T) {
	for _, tt := range []struct {
		low, high float64
		isLog     bool
		want      []float64
	}{
		{800, 34_000, false, []float64{0, 10_000, 20_000, 30_000, 40_000}},
		{5, 5, false, []float64{0, 1, 2, 3, 4, 5}},
		{1.2, 110, true, []float64{1, 10, 100, 1000}},
		{1, 1, true, []float64{1, 10}},
	} {
		if got := chooseTicks(tt.low, tt.high, tt.isLog); !slices.Equal(got, tt.want) {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestFormatNumber(t *testing.T) {
	for value, want := range map[float64]string{
		0: "0", 0.4567: "0.457", 12.34: "12.3", 99.96: "100", 123.4: "123", -123.4: "-123", 1234567: "1,234,567",
	} {
		if got := FormatNumber(value); got != want {
			t.Errorf("%v: got %q, want %q", value, got, want)
		}
	}
}
