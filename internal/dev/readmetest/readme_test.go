// Package readmetest tests the README and the documents that it links: it
// compiles and runs their programs, runs their commands in order, and looks for
// the tests and files that they name.
package readmetest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/checkout"
)

// root is the directory of the repository.
const root = checkout.Root

// The documents under test.
const (
	readme   = "README.md"
	examples = "examples/README.md"
	promises = "internal/e2e/README.md"
	tutorial = "examples/docs/tutorial.md"
	guard    = "rpc/internal/guard/DESIGN.md"
)

// block is the text between two fences of a document. If the paragraph before
// the block ends with "`NAME`:", the block is the content of that file, or a
// change of it.
type block struct{ file, language, text string }

func readBlocks(t *testing.T, document string) []block {
	t.Helper()
	return parseBlocks(readDocument(t, document))
}

func parseBlocks(text string) (blocks []block) {
	fenced := regexp.MustCompile("(?ms)(?:`([a-z]+\\.[a-z]+)`:\n\n)?^```([a-z]*)\n(.*?)^```$")
	for _, m := range fenced.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, block{m[1], m[2], m[3]})
	}
	return blocks
}

func readDocument(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	assert.NoError(t, err)
	return string(text)
}

// findBlock returns the only block of the two READMEs with the quickstart that
// has a language and contains a word.
func findBlock(t *testing.T, language, word string) string {
	t.Helper()
	var found []string
	for _, b := range readQuickstartBlocks(t) {
		if b.language == language && strings.Contains(b.text, word) {
			found = append(found, b.text)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d blocks of %s have %q", len(found), language, word)
	}
	return found[0]
}

// readQuickstartBlocks returns the blocks of the README, and of the walk-through
// that continues it.
func readQuickstartBlocks(t *testing.T) []block {
	t.Helper()
	return slices.Concat(readBlocks(t, readme), readBlocks(t, examples))
}

// TestReadme_Attacks looks for each test that the tables of attacks name.
func TestReadme_Attacks(t *testing.T) {
	checkNamedTests(t, guard)
	checkNamedTests(t, "internal/peer/tunnel/DESIGN.md")
}

// checkNamedTests fails if a document names a test that does not exist, or
// names suspiciously few tests.
func checkNamedTests(t *testing.T, document string) {
	t.Helper()
	names := regexp.MustCompile("`(Test[A-Za-z0-9_]+)`").FindAllStringSubmatch(readDocument(t, document), -1)
	if len(names) < 10 {
		t.Errorf("%s names only %d tests", document, len(names))
	}

	tests := checkout.Git(t, "grep", "-h", "^func Test", "--", "*_test.go")
	for _, n := range names {
		if !strings.Contains(tests, "func "+n[1]+"(") {
			t.Errorf("%s names %s, which does not exist", document, n[1])
		}
	}
}
