package zaplog

import (
	"math"
	"strings"
	"time"

	"go.uber.org/zap/zapcore"
)

// The audit log and the security log must be complete, but zap's production
// logger samples: it counts the lines of each second by a hash of their message,
// and keeps only the first hundred. Distinct messages would not be enough,
// because they can share a counter with a frequent line of the application. And
// to skip Check would also skip the application's levels and filters.

// endOfTime is the time of an entry for which a sampler always begins a new
// interval. The end of that interval overflows into the past, so the counter
// does not hold back later lines either.
var endOfTime = time.Unix(0, math.MaxInt64)

// maxChecks is enough for a sampler that keeps only every nth line.
const maxChecks = 1000

// checkUnsampled is like core.Check, but no sampler of zap drops the entry.
func checkUnsampled(core zapcore.Core, e zapcore.Entry) *zapcore.CheckedEntry {
	first := e
	first.Time = endOfTime
	checked := core.Check(first, nil)
	for i := 0; checked == nil && i < maxChecks; i++ {
		checked = core.Check(e, nil)
	}

	if checked != nil {
		checked.Entry = e
	}
	return checked
}

// isFrom reports whether the last part of an entry's logger is name.
func isFrom(e zapcore.Entry, name string) bool {
	return e.LoggerName == name || strings.HasSuffix(e.LoggerName, "."+name)
}
