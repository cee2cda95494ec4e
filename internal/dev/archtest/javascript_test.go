package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// siblingImport matches an import from, or an export from, a TypeScript file in
// the same directory. It also matches imports of only types.
var siblingImport = regexp.MustCompile(`(?:from|import) "\./([^"/]+\.ts)"`)

// TestJavaScriptClient_NoImportCycle expects that the modules of the JavaScript
// client form layers. Unlike Go, TypeScript accepts a cycle, and a module in it
// can then read a constant of another module before that constant has a value.
func TestJavaScriptClient_NoImportCycle(t *testing.T) {
	names, err := filepath.Glob("../../../rpc/web/js/*.ts")
	if err != nil {
		t.Fatal(err)
	}
	imports := map[string][]string{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range siblingImport.FindAllStringSubmatch(string(text), -1) {
			imports[filepath.Base(name)] = append(imports[filepath.Base(name)], match[1])
		}
	}
	if len(imports) == 0 {
		t.Fatal("no imports were found")
	}
	checked := map[string]bool{}
	var visit func(path []string, module string)
	visit = func(path []string, module string) {
		if i := slices.Index(path, module); i >= 0 {
			t.Errorf("import cycle: %s > %s", strings.Join(path[i:], " > "), module)
		} else if !checked[module] {
			checked[module] = true
			for _, imported := range imports[module] {
				visit(append(path, module), imported)
			}
		}
	}
	for _, name := range names {
		visit(nil, filepath.Base(name))
	}
}
