package readmetest

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

// TestRename runs the first step of make rename in a copy of the repository. No
// file may keep an old name, public comments must link to the documents, and a
// second run must restore all files.
func TestRename(t *testing.T) {
	heavy.Only(t)
	const npm = "chat-client"
	// The script rejects names that occur in a file, also in this one.
	const newModule, newNPM = "github.com/" + "Renamed/v-talk", "@renamed/" + "v-talk"

	dir := t.TempDir()
	before := map[string]string{}
	for _, name := range listRepository(t) {
		text := readDocument(t, name)
		hasName := strings.Contains(text, module) || strings.Contains(text, npm)
		if hasName || name == ".ci/rename" || strings.HasSuffix(name, ".md") {
			before[name] = text
			writeFile(t, filepath.Join(dir, name), text)
		}
	}

	rename := func(module, npm string) (map[string]string, error) {
		c := exec.Command("sh", "-c", `git init -q && sh .ci/rename "$0" "$1"`, module, npm)
		c.Dir = dir
		c.Stderr = t.Output()
		if err := c.Run(); err != nil {
			return nil, err
		}

		after := map[string]string{}
		for name := range before {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				return nil, err
			}
			after[name] = string(text)
		}
		return after, nil
	}

	if _, err := rename(newModule, "client"); err == nil {
		t.Fatal("the script accepts a name that it could not replace again")
	}

	after, err := rename(newModule, newNPM)
	assert.NoError(t, err)
	assert.Contains(t, after["options.go"], "https://"+newModule+"/blob/HEAD/examples/docs/reference/hooks.md")
	assert.Contains(t, after["rpc/rpc.go"], "https://"+newModule+"/blob/HEAD/rpc/README.md")
	for name, text := range after {
		if strings.Contains(text, module) || strings.Contains(text, npm) {
			t.Errorf("%s keeps an old name", name)
		}
		if !strings.HasSuffix(name, ".md") {
			continue // gofmt sorts the imports of Go files, but not of documents
		}
		for _, imports := range regexp.MustCompile(`(?ms)^import \(.*?^\)\n`).FindAllString(text, -1) {
			if sorted, err := format.Source([]byte(imports)); err != nil || string(sorted) != imports {
				t.Errorf("%s: the imports of this module need a group of their own:\n%s", name, imports)
			}
		}
	}

	if after, err = rename(module, npm); err != nil {
		t.Fatal(err)
	}
	for name, text := range after {
		if text != before[name] {
			t.Errorf("%s differs after the second run", name)
		}
	}
}
