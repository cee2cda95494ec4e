package hosttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestCharm: an application that uses version 1 of Charm's libraries still
// builds after it has added chat, whose terminal client uses version 2.
func TestCharm(t *testing.T) {
	t.Parallel()
	assert.NoError(t, buildApplication(t,
		"example.com/chat/rpc/client",
		"github.com/charmbracelet/lipgloss@v1.1.0",
		"github.com/charmbracelet/log@v1.0.0",
	))
}

// buildApplication builds a program that imports the packages. A package of a
// library has a version, as for go get, and a package of chat has none. The
// program is a new module, because the go.mod of this one would keep a version
// that chat no longer demands.
func buildApplication(t *testing.T, packages ...string) error {
	t.Helper()
	root, err := filepath.Abs("../../..")
	assert.NoError(t, err)
	dir := t.TempDir()

	get := []string{"get"}
	var imports strings.Builder
	for _, pkg := range packages {
		path, _, hasVersion := strings.Cut(pkg, "@")
		fmt.Fprintf(&imports, "import _ %q\n", path)
		if hasVersion {
			get = append(get, pkg)
		}
	}
	program := "package main\n" + imports.String() + "func main() {}\n"
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(program), 0o600))

	for _, args := range [][]string{
		{"mod", "init", "shop.example"},
		{"mod", "edit", "-require=example.com/chat@v0.0.0", "-replace=example.com/chat=" + root},
		get,
		{"mod", "tidy"},
		{"build"},
	} {
		c := exec.CommandContext(t.Context(), "go", args...)
		c.Dir = dir
		c.Env = append(os.Environ(), "GOWORK=off")
		out, err := c.CombinedOutput()
		if err != nil {
			return fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, out)
		}
	}
	return nil
}
