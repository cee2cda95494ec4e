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
	"example.com/chat/internal/dev/must"
)

const (
	npmName     = "chat-client"
	npmManifest = "rpc/web/js/package.json"

	// The script rejects names that occur in a file, also in this one.
	newModule  = "github.com/" + "Renamed/v-talk"
	newNPMName = "@renamed/" + "v-talk"
)

// TestRename runs the first step of make rename in a copy of the repository. No
// file may keep an old name, public comments must link to the documents, and a
// second run must restore all files.
func TestRename(t *testing.T) {
	heavy.Only(t)
	var names []string
	for _, name := range listRepository(t) {
		if hasOldName(readDocument(t, name)) || strings.HasSuffix(name, ".md") {
			names = append(names, name)
		}
	}
	c := newRenameCopy(t, names...)
	before := c.read()

	after := c.rename(newModule, newNPMName, "")
	assert.Contains(t, after["options.go"], "https://"+newModule+"/blob/HEAD/examples/docs/reference/hooks.md")
	assert.Contains(t, after["rpc/rpc.go"], "https://"+newModule+"/blob/HEAD/rpc/README.md")

	descriptor := regexp.MustCompile(`(?s)_rawDesc = "" \+\n.*?\n\n`)
	example := regexp.MustCompile(`(MODULE|NPM|REPOSITORY)=\S+`)
	for name, text := range after {
		switch filepath.Ext(name) {
		case ".go":
			if descriptor.FindString(text) != descriptor.FindString(before[name]) {
				t.Errorf("%s has a changed descriptor, so programs panic until make generate has run", name)
			}
			text = descriptor.ReplaceAllString(text, "")
		case ".js", ".mjs", ".ts":
			if strings.Contains(text, "/^"+newNPMName) {
				t.Errorf("%s: the slash of the name ends a regular expression; use new RegExp", name)
			}
		case ".md":
			checkImportOrder(t, name, text)
		}
		if hasOldName(text) && hasOldName(example.ReplaceAllString(text, "")) {
			t.Errorf("%s keeps an old name", name)
		}
	}

	repository := regexp.MustCompile(`github\.com/[^"]+\.git`).FindString(before[npmManifest])
	for name, text := range c.rename(module, npmName, strings.TrimSuffix(repository, ".git")) {
		if text != before[name] {
			t.Errorf("%s differs after the second run", name)
		}
	}
}

func hasOldName(text string) bool {
	return strings.Contains(text, module) || strings.Contains(text, npmName)
}

// checkImportOrder checks the imports in a document, which gofmt does not sort.
func checkImportOrder(t *testing.T, name, text string) {
	t.Helper()
	for _, imports := range regexp.MustCompile(`(?ms)^import \(.*?^\)\n`).FindAllString(text, -1) {
		if sorted, err := format.Source([]byte(imports)); err != nil || string(sorted) != imports {
			t.Errorf("%s: the imports of this module need a group of their own:\n%s", name, imports)
		}
	}
}

// renameSample has enough files for the tests that run the script many times.
var renameSample = []string{".github/CONTRIBUTING.md", "go.mod", "rpc/README.md", "rpc/rpc.go", npmManifest}

// TestRename_Arguments tries each form that CONTRIBUTING.md describes.
func TestRename_Arguments(t *testing.T) {
	heavy.Only(t)
	const otherHost = "renamed.example/" + "talk"

	t.Run("the example", func(t *testing.T) {
		command := regexp.MustCompile(`(?m)^make rename MODULE=(\S+) NPM=(\S+)$`)
		args := command.FindStringSubmatch(readDocument(t, ".github/CONTRIBUTING.md"))
		after := newRenameCopy(t, renameSample...).rename(args[1], args[2], "")
		assert.Contains(t, after["go.mod"], "module "+args[1]+"\n")
		assert.Contains(t, after[npmManifest], `"name": "`+args[2]+`"`)
	})

	t.Run("a repository", func(t *testing.T) {
		after := newRenameCopy(t, renameSample...).rename(otherHost, "", newModule)
		assert.Contains(t, after["rpc/rpc.go"], "https://"+newModule+"/blob/HEAD/rpc/README.md")
		assert.Contains(t, after[npmManifest], "git+https://"+newModule+".git")
	})

	t.Run("one name at a time", func(t *testing.T) {
		want := newRenameCopy(t, renameSample...).rename(otherHost, newNPMName, newModule)
		c := newRenameCopy(t, renameSample...)
		c.rename(otherHost, "", newModule)
		assert.Equal(t, want, c.rename("", newNPMName, ""))
	})

	t.Run("a name that could not be replaced again", func(t *testing.T) {
		c := newRenameCopy(t, renameSample...)
		before := c.read()
		assert.Error(t, c.run(newModule, "client", ""))
		assert.Equal(t, before, c.read())
	})
}

// TestRename_Repeat lets a program of the script fail halfway, and expects that
// the next run has the result of an undisturbed one. The new path contains the
// old one, so a second replacement would show.
func TestRename_Repeat(t *testing.T) {
	heavy.Only(t)
	const longer = module + "/v99"
	c := newRenameCopy(t, renameSample...)
	want := c.rename(longer, newNPMName, newModule)
	assert.Equal(t, want, c.rename(longer, newNPMName, newModule), "a run after a failure of buf or npm")

	for program, fake := range map[string]string{
		"xargs": `case $* in *OLD_MODULE*) printf go.mod | xargs "$@"; exit 1 ;; esac; xargs "$@"`,
		"cp":    `cp "$2/rpc/rpc.go" rpc; : > go.mod; exit 1`,
	} {
		t.Run(program, func(t *testing.T) {
			bin := t.TempDir()
			must.Do(os.WriteFile(filepath.Join(bin, program), []byte("#!/bin/sh\nPATH=${PATH#*:}\n"+fake), 0o700))
			c := newRenameCopy(t, renameSample...)
			c.env = []string{"PATH=" + bin + ":" + os.Getenv("PATH")}
			assert.Error(t, c.run(longer, newNPMName, newModule))

			c.env = nil
			assert.Equal(t, want, c.rename(longer, newNPMName, newModule))
		})
	}
}

// renameCopy is a directory with .ci/rename and other files of the repository.
type renameCopy struct {
	t     *testing.T
	dir   string
	names []string
	env   []string // further variables for the script
}

func newRenameCopy(t *testing.T, names ...string) *renameCopy {
	t.Helper()
	c := &renameCopy{t: t, dir: t.TempDir(), names: append([]string{".ci/rename"}, names...)}
	for _, name := range c.names {
		writeFile(t, filepath.Join(c.dir, name), readDocument(t, name))
	}
	return c
}

// rename runs the script, which must succeed, and returns the files.
func (c *renameCopy) rename(module, npm, repository string) map[string]string {
	c.t.Helper()
	assert.NoError(c.t, c.run(module, npm, repository))
	return c.read()
}

func (c *renameCopy) run(module, npm, repository string) error {
	cmd := exec.Command("sh", "-c", `git init -q && sh .ci/rename "$@"`, "sh", module, npm, repository)
	cmd.Dir = c.dir
	cmd.Env = append(cmd.Environ(), c.env...)
	cmd.Stderr = c.t.Output()
	return cmd.Run()
}

func (c *renameCopy) read() map[string]string {
	files := map[string]string{}
	for _, name := range c.names {
		files[name] = string(must.Get(os.ReadFile(filepath.Join(c.dir, name))))
	}
	return files
}
