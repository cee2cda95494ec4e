package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// retiredWords matches the words that the table in CONTRIBUTING.md replaces,
// except those with other meanings, such as "file".
var retiredWords = []string{
	`sign(s|ed|ing)?[ -](in|out)`,
	`direct conversations?|conversations? of two`,
	`unsend`,
	`kick(s|ed| a| the)`,
	`silence[sd]|silence (a|or)|only allow to read`,
	`read receipts?`,
	`online status`,
	`lifetime of messages`,
}

// userFacingFiles contain the texts that users and adopters read.
var userFacingFiles = []string{
	"README.md", "chat.go", "options.go", "rpc/client/*.go", "rpc/web/js/README.md", "examples/*/*.md",
	"examples/README.md", "rpc/admin/*.go", "rpc/web/ui/README.md", "rpc/web/js/ui/core/strings/en.ts",
	"rpc/web/page/*.*", "rpc/web/page/admin/*", "examples/internal/cli/*.go", "examples/standalone/internal/ctl/*.go",
}

func TestWords(t *testing.T) {
	retired := regexp.MustCompile(`\b(` + strings.Join(retiredWords, "|") + `)\b`)
	for _, pattern := range userFacingFiles {
		names, err := filepath.Glob("../../../" + pattern)
		if err != nil || len(names) == 0 {
			t.Errorf("no file matches %s: %v", pattern, err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if found := retired.FindAllString(strings.ToLower(string(text)), -1); found != nil {
				t.Errorf("%s contains %q; use the words of the table in .github/CONTRIBUTING.md", name, found)
			}
		}
	}
}
