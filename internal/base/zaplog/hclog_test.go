package zaplog

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
)

// TestNewHC_Levels: only faults of this node remain errors.
func TestNewHC_Levels(t *testing.T) {
	core, logs := observer.New(zap.DebugLevel)
	l := NewHC(zap.New(core)).Named("test").With("term", 1)

	l.Error("failed to append to logs", "error", errors.New("input/output error"))
	l.Error("failed to appendEntries to", "peer", raft.Server{ID: "n2"}, "error", errors.New("connection refused"))
	l.Error("failed to make requestVote RPC", "target", raft.Server{ID: "n2"}, "error", errors.New("connection refused"))
	l.Error("failed to get log", "index", 7, "error", fmt.Errorf("entry 7: %w", raft.ErrLogNotFound))
	l.Error("failed to take snapshot", "error", raft.ErrNothingNewToSnapshot)
	l.Error("failed to take snapshot", "error",
		errors.New("cannot take snapshot now, wait until the configuration entry at 9 has been applied (have applied 7)"))
	l.Warn("failed to get previous log", "previous-index", uint64(8), "last-index", uint64(7), "error", raft.ErrLogNotFound)
	l.Warn("failed to get previous log", "previous-index", uint64(6), "last-index", uint64(7), "error", raft.ErrLogNotFound)
	l.Warn("heartbeat timeout reached, starting election")
	l.Info("election won")

	for i, want := range []zapcore.Level{
		zap.ErrorLevel,
		zap.DebugLevel,
		zap.DebugLevel,
		zap.DebugLevel,
		zap.DebugLevel,
		zap.DebugLevel,
		zap.DebugLevel,
		zap.InfoLevel,
		zap.InfoLevel,
		zap.InfoLevel,
	} {
		if line := logs.All()[i]; line.Level != want {
			t.Errorf("%q has level %v, want %v", line.Message, line.Level, want)
		}
	}
}
