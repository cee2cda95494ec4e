package simnet

import (
	"math"
	"math/rand/v2"
	"time"
)

// LogUniform returns a duration between low and high for which each order of
// magnitude is equally likely. Faults of such durations end within a round
// trip, within an election, and long after both.
func LogUniform(r *rand.Rand, low, high time.Duration) time.Duration {
	return time.Duration(float64(low) * math.Pow(float64(high)/float64(low), r.Float64()))
}
