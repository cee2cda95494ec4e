package zaplog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
)

// No sampler drops a line of the audit or the security log, but the
// application's other rules still apply. The test also reports when a new
// version of zap samples in another way.
func TestStoppable_Sampling(t *testing.T) {
	for name, tt := range map[string]struct {
		first, thereafter int
		hasSibling        bool // another core accepts each line, and so hides the sampler's decision
	}{
		"production":      {100, 100, true},
		"only the first":  {1, 0, true},
		"every hundredth": {0, 100, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			core, logs := observer.New(zap.InfoLevel)
			errorCore, errorLogs := observer.New(zap.ErrorLevel)
			cores := []zapcore.Core{zapcore.NewSamplerWithOptions(core, time.Second, tt.first, tt.thereafter), errorCore}
			if tt.hasSibling {
				sibling, _ := observer.New(zap.InfoLevel)
				cores = append(cores, sibling)
			}
			l, _ := Stoppable(zap.New(zapcore.NewTee(cores...)))

			const lines = 1000
			for range lines {
				l.Named("audit").Info("audited")
				l.Named("chat").Named("security").Info("secured")
				l.Named("raft").Info("sampled")
			}
			audited := logs.FilterMessage("audited").All()
			assert.Equal(t, lines, len(audited), name)
			assert.Equal(t, time.Now(), audited[0].Time, name)
			assert.Equal[any](t, uint64(lines), audited[lines-1].ContextMap()["serial"], name)
			assert.Equal(t, lines, logs.FilterMessage("secured").Len(), name)
			assert.True(t, logs.FilterMessage("sampled").Len() < lines/5, name)
			assert.Equal(t, 0, errorLogs.Len(), name)

			// A line of the application can share its counter with an audit line.
			time.Sleep(time.Minute)
			logs.TakeAll()
			for range 100 {
				l.Info("audited")
			}
			assert.NotZero(t, logs.Len(), name)
		})
	}
}
