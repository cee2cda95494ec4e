package archtest

import (
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

// TestPublicAPI_CompilesFast expects that an application's package compiles
// about as fast with any public package as with the client. Go compiles the
// methods of each generic type that it can reach from a type in use, also through
// unexported fields and the signatures of unexported methods (golang/go#56718). A
// path to Pebble costs four seconds after each edit.
//
// The size of the compiler's output stands for its time. If the test fails, hide
// the new field behind an interface, as chat.Node does.
func TestPublicAPI_CompilesFast(t *testing.T) {
	heavy.Only(t)
	references := loadPackages(t, module+"/rpc/client", module+"/fsm")
	limit := compileUser(t, references[0]) * 3 / 2
	if size := compileUser(t, references[1]); size <= limit {
		t.Errorf("fsm leads to Pebble, but its user compiles to only %d KiB, so this test is blind", size>>10)
	}

	for _, pkg := range loadPackages(t, publicPackages...) {
		size := compileUser(t, pkg)
		t.Logf("%5d KiB %s", size>>10, pkg.Path())
		if size > limit {
			t.Errorf("a package that uses %s compiles to %d KiB, want at most %d", pkg.Path(), size>>10, limit>>10)
		}
	}
}

// compileUser compiles a package that uses each public type, function and
// variable of pkg, and returns the size of its archive in bytes. It calls no
// function, and so misses a type that only an inlined body mentions.
func compileUser(t *testing.T, pkg *types.Package) int64 {
	t.Helper()
	var source strings.Builder
	fmt.Fprintf(&source, "package user\n\nimport used %q\n\n", pkg.Path())
	for _, name := range pkg.Scope().Names() {
		o := pkg.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}

		if _, isType := o.(*types.TypeName); isType {
			fmt.Fprintf(&source, "var %s used.%[1]s\n", name)
		} else {
			fmt.Fprintf(&source, "var %s = used.%[1]s\n", name)
		}
	}

	file := filepath.Join(t.TempDir(), "user.go")
	assert.NoError(t, os.WriteFile(file, []byte(source.String()), 0o600))
	archive, err := os.Stat(strings.TrimSpace(goList(t, "-export", "-f", "{{.Export}}", file)))
	assert.NoError(t, err)
	return archive.Size()
}
