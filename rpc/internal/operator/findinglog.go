package operator

import (
	"cmp"
	"time"

	"go.uber.org/zap"

	"example.com/chat/membership/cluster"
)

// logDelay is how long a finding must last before it is logged. Each election
// causes findings for a moment, and a healthy cluster must log no warnings.
const logDelay = 10 * time.Second

// logDelays replaces logDelay for some findings. Most of them are normal for a
// longer time, while operators start, restart or upgrade the nodes.
var logDelays = map[cluster.Code]time.Duration{
	cluster.CPUStarved:         time.Second,     // its detection has waited already
	cluster.SetupWrong:         7 * time.Second, // with its detection, at most 15 s
	cluster.WaitingForNodes:    time.Minute,
	cluster.NoFailureTolerated: time.Minute,
	cluster.TwoVoters:          time.Minute,
	cluster.ChangeWaits:        time.Minute,
	cluster.SinkMissing:        5 * time.Minute,
	cluster.OldSecretAccepted:  time.Hour,
	cluster.LevelHeld:          time.Hour,
	cluster.OptionsDiffer:      time.Hour,
}

// findingLog writes one line when a finding begins, and one line when it ends.
type findingLog struct {
	log   *zap.Logger
	known map[findingKey]*loggedFinding
}

type findingKey struct {
	code cluster.Code
	node string
}

type loggedFinding struct {
	since, last time.Time // the first and the latest update with the finding
	logged      bool
}

// newFindingLog returns a findingLog that writes to a logger.
func newFindingLog(l *zap.Logger) *findingLog { return &findingLog{l, map[findingKey]*loggedFinding{}} }

// Update receives the present findings. It must not be called concurrently. A
// finding ends when it has been absent for logDelay, because a new leader needs
// some seconds to find it again.
func (l *findingLog) Update(findings []cluster.Finding, now time.Time) {
	for _, f := range findings {
		key := findingKey{f.Code, f.Node}
		k := l.known[key]
		if k == nil {
			k = &loggedFinding{since: now}
			l.known[key] = k
		}
		k.last = now
		if k.logged || now.Sub(k.since) < cmp.Or(logDelays[f.Code], logDelay) {
			continue
		}

		k.logged = true
		write := l.log.Warn
		if f.Critical {
			write = l.log.Error
		}
		write("found a problem",
			zap.String("code", string(f.Code)), zap.String("text", f.Text), zap.String("fix", f.Fix))
	}

	for key, k := range l.known {
		if now.Sub(k.last) < logDelay {
			continue
		}
		delete(l.known, key)
		if k.logged {
			l.log.Info("a problem has ended", zap.String("code", string(key.code)), zap.String("id", key.node))
		}
	}
}
