package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// findUncommented returns the exported names of a file that have no comment.
// Fields and constants may have the comment behind them. They may also share
// the comment of the line above, if that comment names them.
func findUncommented(file *ast.File) (names []*ast.Ident) {
	var shared string // the last comment above a field or a constant
	check := func(doc, behind *ast.CommentGroup, idents ...*ast.Ident) {
		if doc != nil {
			shared = doc.Text()
		}
		words := strings.FieldsFunc(shared, func(r rune) bool { return strings.ContainsRune(" \n,.:;", r) })
		for _, name := range idents {
			if name.IsExported() && doc == nil && behind == nil && !slices.Contains(words, name.Name) {
				names = append(names, name)
			}
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if shared = ""; n.Recv == nil || ast.IsExported(strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*")) {
				check(n.Doc, nil, n.Name)
			}
			return false
		case *ast.GenDecl:
			shared = n.Doc.Text()
		case *ast.TypeSpec:
			check(n.Doc, n.Comment, n.Name)
			shared = ""
			return n.Name.IsExported()
		case *ast.ValueSpec:
			check(n.Doc, n.Comment, n.Names...)
			return false
		case *ast.Field:
			check(n.Doc, n.Comment, n.Names...)
			return false
		}
		return true
	})
	return names
}

// TestPublicAPI_Comments expects a comment for each exported name of the public
// packages. The generated code has the comments of its schemas.
func TestPublicAPI_Comments(t *testing.T) {
	const files = `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	positions := token.NewFileSet()
	for line := range strings.Lines(goList(t, append([]string{"-f", files}, publicPackages...)...)) {
		file, err := parser.ParseFile(positions, strings.TrimSpace(line), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if ast.IsGenerated(file) {
			continue
		}
		for _, name := range findUncommented(file) {
			t.Errorf("%s: %s has no comment", positions.Position(name.Pos()), name.Name)
		}
	}
}

func TestFindUncommented(t *testing.T) {
	const source = `package p
		// T has Missing1.
		type T struct {
			Missing1 int
			// A and B share a comment.
			A        int
			B        int
			Missing2 int
			C        int // in bytes
			d        int
		}
		func (*T) Missing3() {}
		func (t) E() {}
		type t struct{ F int }
		// Errors.
		var (
			Missing4 error
		)
		type Missing5 interface{ Missing6() }`
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	got, want := fmt.Sprint(findUncommented(file)), "[Missing1 Missing2 Missing3 Missing4 Missing5 Missing6]"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestSchemas_Comments expects a comment for each field, enum value and method
// of the public schemas. AccountService describes the fields that mean the same
// everywhere.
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
			if err != nil {
				t.Fatal(err)
			}
			lines := strings.Split(string(source), "\n")
			for i, line := range lines {
				if declaration.MatchString(line) && !isCommon.MatchString(line) && !strings.Contains(lines[i-1], "//") {
					t.Errorf("%s:%d: no comment for %s", name, i+1, strings.TrimSpace(line))
				}
			}
		}
	}
}
