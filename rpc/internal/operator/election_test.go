package operator

import (
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
)

func TestElectionMonitor(t *testing.T) {
	const timeout = 3 * time.Second
	m := newElectionMonitor(timeout)
	now := time.Unix(1e9, 0)
	var seenAt time.Time
	run := func(d time.Duration, hasLeader, seesElection bool) {
		for end := now.Add(d); now.Before(end); {
			now = now.Add(UpdateInterval)
			if seesElection {
				seenAt = now
			}
			m.update(now, hasLeader, seenAt)
		}
	}
	expect := func(name string, isElecting, isCutOff bool) {
		t.Helper()
		assert.Equal(t, isElecting, m.isElecting, "%s: isElecting", name)
		assert.Equal(t, isCutOff, m.isCutOff, "%s: isCutOff", name)
	}

	run(UpdateInterval, false, false)
	expect("a new node", false, true)
	run(time.Second, true, false)
	run(UpdateInterval, false, true)
	expect("a short election", false, false)
	run(time.Minute, false, true)
	expect("a long election", true, false)
	run(timeout, false, false)
	expect("slow voters", true, false)
	run(timeout, false, false)
	expect("cut off during an election", false, true)

	run(time.Second, false, true)
	run(UpdateInterval, true, false)
	expect("a new leader", false, false)
	run(time.Second, false, false)
	expect("cut off directly after an election", false, false)

	now = now.Add(time.Minute)
	run(UpdateInterval, false, false)
	expect("a pause", false, false)
	run(timeout, false, false)
	expect("cut off after a pause", false, true)
}
