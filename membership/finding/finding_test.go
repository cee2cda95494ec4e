package finding

import (
	"strings"
	"testing"

	"example.com/chat/membership/cluster"
)

func TestFinding_HostileText(t *testing.T) {
	text := "fails:\x1b[2J" + strings.Repeat("x", 1<<20)
	for _, f := range []cluster.Finding{Warning(cluster.SinkFails, "", text, ""), Critical(cluster.BucketFails, "", text, "")} {
		if len(f.Text) > 2000 || !strings.HasPrefix(f.Text, "fails: [2Jx") {
			t.Errorf("got %d bytes: %.20q", len(f.Text), f.Text)
		}
	}
}
