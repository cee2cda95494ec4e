package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestSchemas_Comments expects a comment for each field, enum value and method
// of the public schemas. AccountService describes the fields that mean the same
// everywhere, so the rule COMMENT_FIELD of buf would be too strict.
func TestSchemas_Comments(t *testing.T) {
	declaration := regexp.MustCompile(`^\s*(rpc |[\w.<>, ]+ = \d+)`)
	isCommon := regexp.MustCompile(`(\b(operation_id|room_id|seq|page_size|(next_)?page_token)|_UNSPECIFIED) = `)

	for _, dir := range []string{"v1", "admin/v1"} {
		names, _ := filepath.Glob("../../../rpc/chatpb/raftchat/" + dir + "/*.proto")
		if len(names) == 0 {
			t.Errorf("%s has no schemas", dir)
		}

		for _, name := range names {
			source, err := os.ReadFile(name)
			assert.NoError(t, err)
			lines := strings.Split(string(source), "\n")
			for i, line := range lines {
				if declaration.MatchString(line) && !isCommon.MatchString(line) && !strings.Contains(lines[i-1], "//") {
					t.Errorf("%s:%d: no comment for %s", name, i+1, strings.TrimSpace(line))
				}
			}
		}
	}
}
