package archtest

import (
	"regexp"
	"strings"
	"testing"

	"example.com/chat/internal/dev/checkout"
)

// harmlessSkips has the files with a skip that hides no test from the
// workflows, and the reason.
var harmlessSkips = map[string]string{
	"examples/embed/cluster_test.go":             "it is not a test, but a program that the browser tests start",
	"fsm/internal/replica/rafttest/bugs_test.go": "make release-bugs runs it",
	"internal/dev/browsertest/harness_test.go":   "TestMain has checked CHAT_BROWSER",
	"internal/dev/heavy/heavy.go":                "make release-test has the tag",
	"internal/dev/simtest/bugs_test.go":          "make release-bugs runs it",
	"rpc/internal/handler/admin_audit.go":        "it omits a field of a log line",
	"rpc/internal/text/control/control_test.go":  "it rejects an input of a fuzz target",
	"rpc/web/server_test.go":                     "it reports that Go has fixed a defect",
}

// TestSkips expects that a workflow can turn each skip into a failure. The line
// before a skip must test a variable such as CHAT_S3, or test for Windows.
func TestSkips(t *testing.T) {
	guard := regexp.MustCompile(`!= "required"|runtime\.GOOS == "windows"`)
	skips := checkout.Git(t, "grep", "--untracked", "--null", "-B1", "-E", `\.Skip(f|Now)?\(`, "--", "*.go", ":!*.pb.go")
	for skip := range strings.SplitSeq(skips, "\n--\n") {
		file, _, _ := strings.Cut(skip, "\x00")
		if !guard.MatchString(skip) && harmlessSkips[file] == "" {
			t.Errorf("a workflow could skip this test without notice; use package need:\n%s", strings.ReplaceAll(skip, "\x00", ":"))
		}
	}
}
