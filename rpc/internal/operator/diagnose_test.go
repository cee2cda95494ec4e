package operator

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"example.com/chat/internal/peer/nodeinfo"
)

// TestCheckConnections_Timeout: a tunnel on an open connection is canceled when
// its time is over. That means nothing to an operator.
func TestCheckConnections_Timeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := checkConnections(t.Context(), "n1", []nodeinfo.Server{{ID: "n2", Address: "n2:1"}}, func(ctx context.Context, _, _ string) error {
			<-ctx.Done()
			return context.Canceled
		})
		if len(got) != 1 || !strings.HasSuffix(got[0].Text, ": timeout") {
			t.Errorf("got %+v, want a timeout", got)
		}
	})
}
