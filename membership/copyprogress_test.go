package membership

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/peer/nodeinfo"
)

// TestCopyProgress checks whether a node warns of its lag after a minute.
func TestCopyProgress(t *testing.T) {
	for name, tt := range map[string]struct {
		self       string
		lag, bytes int // the change in each second
		warns      bool
	}{
		"a snapshot arrives": {"d", 1, 1, false},
		"the lag falls":      {"d", -1, 0, false},
		"the copy is stuck":  {"d", 0, 0, true},
		"the lag rises":      {"d", 1, 0, true},
		"a voter lags":       {"b", -1, 1, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newServerOfFour(tt.self, nil)
			for i := range 60 {
				m.progress.record(1000)
				m.copyProgress.record(uint64(1000+i*tt.lag), int64(i*tt.bytes))
				time.Sleep(time.Second)
			}
			assert.Equal(t, tt.warns, strings.Contains(codesAndTexts(m.Status().Findings), "SERVER_LAGS"), name)
		})
	}
}

// TestContactServer_Copying: the leader's lagTime begins when a copy is stuck.
func TestContactServer_Copying(t *testing.T) {
	for _, isCopying := range []bool{true, false} {
		m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
			return nodeinfo.Info{ServerID: id, Copying: isCopying}, nil
		})
		start := time.Now().Add(-lagTime)

		c := m.contactServer(fourServers[3], contact{behindSince: start}, 1000)
		assert.Equal(t, isCopying, c.behindSince.After(start))
	}
}
