package fanout

import (
	"math/rand/v2"
	"time"
)

// Each crowded room has its own pause, so together they can ask for more writes
// than the node can do. Fifteen rooms of 600 would each have a round every 30 ms.
// Their rounds would never end, and each send would wait behind them.
//
// So the hub measures the share of the time in which any round runs. If normal
// pauses would leave no time for sends, it multiplies all pauses by one factor,
// with which the rounds take a third of the time.
//
// The measure is the time on the clock, and not CPU time. So it also sees a busy
// application, a quota, or other processes on the machine.
const (
	// minWindow is the shortest time over which the hub measures.
	minWindow = 500 * time.Millisecond

	// Sends lack time if the rounds take more than maxShare of the time, and if the
	// average gap between them is shorter than minGap. A send passes all its steps
	// in such a gap, so a large room may take most of its long pause.
	maxShare = 0.5
	minGap   = 25 * time.Millisecond

	// During a slowdown, the rounds take slowedShare of the time. But frames that
	// have the events of maxPause save little by growing further. So pauses exceed
	// maxPause only to keep the rounds below fullShare, and end at maxSlowedPause.
	slowedShare    = 1.0 / 3
	fullShare      = 0.8
	maxSlowedPause = time.Second
)

// slowdown has the factor of the pauses. It is not safe for concurrent use.
type slowdown struct {
	factor     float64   // at least 1
	rounds     int       // that run now
	lastChange time.Time // of rounds
	window     window
}

// window is what the rounds have done since the factor was last set.
type window struct {
	start time.Time
	busy  time.Duration // time with at least one round
	gaps  int           // between these times

	// writes counts the subscriptions of the rounds. normalWrites is that number
	// if each pause had had its normal length.
	writes, normalWrites float64
}

// beginRound counts a round, and may change the factor. stretch is how many times
// longer than normal the pause before that round has been.
func (s *slowdown) beginRound(now time.Time, crowd int, stretch float64) {
	w := &s.window
	w.writes += float64(crowd)
	w.normalWrites += float64(crowd) * stretch
	endsGap := s.rounds == 0
	if endsGap {
		w.gaps++
	}
	s.changeRounds(now, +1)

	// A window should not end within a burst of rounds, which would be only a part
	// of the truth. But an overloaded node may never get to the end of its burst.
	length := now.Sub(w.start)
	isComplete := endsGap || w.busy == length || length >= maxSlowedPause
	if length >= minWindow && isComplete {
		s.factor = w.neededFactor(length)
		s.window = window{start: now}
	}
}

func (s *slowdown) endRound(now time.Time) { s.changeRounds(now, -1) }

func (s *slowdown) changeRounds(now time.Time, change int) {
	if s.rounds > 0 {
		s.window.busy += now.Sub(s.lastChange)
	}
	s.rounds += change
	s.lastChange = now
}

// neededFactor judges the load as it would be with normal pauses. So a slowdown
// begins and ends by the same rule, and does not depend on the present factor.
func (w *window) neededFactor(length time.Duration) float64 {
	normalLength := length.Seconds() * w.writes / w.normalWrites
	share := w.busy.Seconds() / normalLength
	gap := (normalLength - w.busy.Seconds()) / float64(max(w.gaps, 1))

	if share > maxShare && gap < minGap.Seconds() {
		return share / slowedShare
	}
	return 1
}

// pauseLength returns the length of a pause. A slowed pause has jitter, because
// the rounds of all rooms end together on an overloaded node. They would otherwise
// go on as one long burst.
func (s *slowdown) pauseLength(normal time.Duration) time.Duration {
	wanted := time.Duration(float64(normal) * s.factor)
	needed := time.Duration(float64(wanted) * slowedShare / fullShare)
	slowed := min(wanted, max(needed, maxPause), maxSlowedPause)
	return slowed - rand.N((slowed-normal)/4+1)
}
