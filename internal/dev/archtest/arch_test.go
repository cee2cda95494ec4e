// Package archtest checks the shape of this module: which way imports run,
// which dependencies a package may link, and which types are public.
package archtest

import (
	"errors"
	"fmt"
	"go/build"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/checkout"
)

const module = "example.com/chat"

// layers are the top-level directories. A package may import only from its own
// layer and from later ones. "" is the root package.
var layers = []string{"examples", "", "rpc", "fsm", "membership", "internal"}

// extensions extend a node, so they import the root package, and no library
// package may import them.
var extensions = []string{"rpc/chattest", "rpc/jwtauth", "rpc/linkpreview", "rpc/webhook", "rpc/webpush"}

// isTestSupport reports whether a package exists only for tests, and so may
// import anything and be imported by anybody.
func isTestSupport(pkg string) bool {
	return strings.HasPrefix(pkg, "internal/dev/") || pkg == "internal/e2e"
}

func layerOf(pkg string) string {
	layer, _, _ := strings.Cut(pkg, "/")
	return layer
}

// mayImport applies the rules of layers and extensions.
func mayImport(pkg, imported string) bool {
	switch {
	case isTestSupport(pkg), imported == "" && slices.Contains(extensions, pkg):
		return true
	case slices.Contains(extensions, imported):
		return layerOf(pkg) == "examples"
	case isTestSupport(imported):
		return pkg == "rpc/chattest"
	default:
		return slices.Index(layers, layerOf(pkg)) <= slices.Index(layers, layerOf(imported))
	}
}

const (
	raftPkg   = "github.com/hashicorp/raft"
	gossipPkg = "github.com/hashicorp/memberlist"
	boltPkg   = "go.etcd.io/bbolt"
	pebblePkg = "github.com/cockroachdb/pebble/v2"
	s3Pkg     = "github.com/minio/minio-go/v7"
	grpcPkg   = "google.golang.org/grpc"
)

// forbiddenDependencies lists packages that a package must not import, not even
// indirectly.
var forbiddenDependencies = map[string][]string{
	"":                     {s3Pkg},
	"fsm/offline":          {s3Pkg},
	"rpc/chattest":         {s3Pkg},
	"rpc/client":           {raftPkg, gossipPkg, boltPkg, pebblePkg, "testing"},
	"rpc/admin":            {boltPkg, pebblePkg},
	"rpc/web":              {raftPkg, gossipPkg, boltPkg, pebblePkg, "testing"},
	"examples/cli":         {raftPkg, gossipPkg, boltPkg, pebblePkg, s3Pkg, "testing"},
	"rpc/internal/handler": {raftPkg, gossipPkg},
	"internal/state":       {raftPkg, gossipPkg, grpcPkg},
	"internal/peer/tunnel": {raftPkg, gossipPkg},
	"fsm/internal/store":   {gossipPkg, grpcPkg},
	"membership":           {raftPkg, grpcPkg},
}

// forbiddenImports lists packages that a package must not import directly.
// Package state must return the same results on every node, so it has no access
// to anything that differs between nodes. The linter forbidigo restricts its
// use of package time.
var forbiddenImports = map[string][]string{
	"internal/state": {"math/rand", "math/rand/v2", "crypto/rand", "net", "os", "runtime", "unicode", "context", "sync"},
}

// findViolations checks lines of the form "path|name|imports|dependencies",
// which go list prints.
func findViolations(list string) (violations []string) {
	report := func(format string, args ...any) { violations = append(violations, fmt.Sprintf(format, args...)) }
	relative := func(path string) (string, bool) {
		rest, isOwn := strings.CutPrefix(path, module)
		return strings.TrimPrefix(rest, "/"), isOwn
	}

	users := map[string][]string{} // the layers that import each top-level package of internal
	for line := range strings.Lines(list) {
		f := strings.Split(strings.TrimSpace(line), "|")
		pkg, _ := relative(f[0])
		if !slices.Contains(layers, layerOf(pkg)) {
			report("%q belongs to no component", pkg)
		}
		if layerOf(pkg) == "examples" && f[1] != "main" && !strings.Contains(pkg, "/internal/") {
			report("%q is an importable package in examples", pkg)
		}

		for path := range strings.FieldsSeq(f[2]) {
			imported, isOwn := relative(path)
			if (isOwn && !mayImport(pkg, imported)) || slices.Contains(forbiddenImports[pkg], path) {
				report("%q may not import %q", pkg, imported)
			}
			isShared := isOwn && layerOf(imported) == "internal" && strings.Count(imported, "/") == 1
			if isShared && !isTestSupport(pkg) {
				users[imported] = append(users[imported], layerOf(pkg))
			}
		}

		for _, dependency := range forbiddenDependencies[pkg] {
			if slices.Contains(strings.Fields(f[3]), dependency) {
				report("%q depends on %q", pkg, dependency)
			}
		}
	}

	for pkg, by := range users {
		slices.Sort(by)
		if len(slices.Compact(by)) == 1 && by[0] != "internal" {
			report("only %q uses %q: move the package there", by[0], pkg)
		}
	}
	return violations
}

func goList(t *testing.T, args ...string) string {
	t.Helper()
	list := exec.Command("go", append([]string{"list"}, args...)...)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return string(out)
}

func TestImports(t *testing.T) {
	list := goList(t, "-tags", "heavy",
		"-f", `{{.ImportPath}}|{{.Name}}|{{join .Imports " "}}|{{join .Deps " "}}`, module+"/...")
	list += listNestedModule(t, "examples/mcp") + listNestedModule(t, "examples/bench")

	for _, v := range findViolations(list) {
		t.Error(v)
	}
	for pkg := range forbiddenDependencies {
		path := strings.TrimSuffix(module+"/"+pkg, "/")
		if !strings.Contains(list, path+"|") {
			t.Errorf("%q is listed in forbiddenDependencies, but is not a package", pkg)
		}
	}
}

// listNestedModule returns the lines of a module's packages for findViolations.
// It reads their sources, because go list would download the dependencies.
func listNestedModule(t *testing.T, root string) (list string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(checkout.Root), root, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}

		pkg, err := build.ImportDir(filepath.Join(checkout.Root, dir), 0)
		if _, isEmpty := errors.AsType[*build.NoGoError](err); isEmpty {
			return nil
		}
		list += fmt.Sprintf("%s/%s|%s|%s|\n", module, dir, pkg.Name, strings.Join(pkg.Imports, " "))
		return err
	})
	assert.NoError(t, err)
	return list
}

// TestRootPackage_Files expects that the root package stays small. Further code
// belongs to the packages below it, and further tests to internal/e2e.
func TestRootPackage_Files(t *testing.T) {
	const files = `{{join .GoFiles " "}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	got := strings.TrimSpace(goList(t, "-f", files, module))
	want := "chat.go options.go options_test.go example_test.go"
	if got != want {
		t.Errorf("the root package has the files %s, want %s", got, want)
	}
}

func TestFindViolations(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"@/rpc|rpc|@/fsm @/rpc/chatpb @/internal/base/wait|fmt", ""},
		{"@/rpc/webpush|webpush|@|fmt", ""},
		{"@/fsm|fsm|@/rpc/chatpb|fmt", `"fsm" may not import "rpc/chatpb"`},
		{"@/internal/peer|peer|@/membership/cluster|fmt", `"internal/peer" may not import "membership/cluster"`},
		{"@/rpc/admin|admin|@|fmt", `"rpc/admin" may not import ""`},
		{"@/rpc|rpc|@/rpc/webpush|fmt", `"rpc" may not import "rpc/webpush"`},
		{"@/rpc|rpc|@/internal/dev/simnet|fmt", `"rpc" may not import "internal/dev/simnet"`},
		{"@/rpc|rpc|@/internal/search|fmt", `only "rpc" uses "internal/search": move the package there`},
		{"@/examples/page|page|fmt|fmt", `"examples/page" is an importable package in examples`},
		{"@/rpc/client|client|fmt|fmt testing", `"rpc/client" depends on "testing"`},
		{"@/internal/state|state|crypto/rand|crypto/rand net", `"internal/state" may not import "crypto/rand"`},
		{"@/util|util|fmt|fmt", `"util" belongs to no component`},
	} {
		if got := strings.Join(findViolations(strings.ReplaceAll(tt.line, "@", module)), "; "); got != tt.want {
			t.Errorf("violations(%q) = %q, want %q", tt.line, got, tt.want)
		}
	}
}
