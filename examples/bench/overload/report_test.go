//go:build unix

package main

import "testing"

// A failed send can arrive late without a fault of the cluster. A page may
// report the failure after the arrival.
func TestLedger_Overtaken(t *testing.T) {
	l := newLedger()
	for _, line := range []string{
		"sent 0 1", "sent 0 2", "sent 0 3", "sent 0 4", "sent 0 5", "sent 1 6",
		"failed 0 1", "failed 0 4", "delivered 1 6", "delivered 0 4", "delivered 0 5",
		"delivered 0 1", "delivered 0 2", "delivered 0 3", "failed 0 3",
	} {
		if err := l.record(line); err != nil {
			t.Fatal(err)
		}
	}

	outOfOrder, failedButLate := l.countOvertaken()
	if outOfOrder != 1 || failedButLate != 2 || l.duplicates != 0 {
		t.Errorf("got %d out of order, %d failed but late and %d duplicates, want 1, 2 and 0", outOfOrder, failedButLate, l.duplicates)
	}
}
