package archtest

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

// publicPackages are the packages that other modules use.
var publicPackages = []string{
	module,
	module + "/fsm/bucket",
	module + "/fsm/bucket/buckettest",
	module + "/fsm/bucket/s3",
	module + "/fsm/offline",
	module + "/membership/cluster",
	module + "/rpc/admin",
	module + "/rpc/admin/exporter",
	module + "/rpc/admin/importer",
	module + "/rpc/adminpb",
	module + "/rpc/chatpb",
	module + "/rpc/chattest",
	module + "/rpc/client",
	module + "/rpc/jwtauth",
	module + "/rpc/linkpreview",
	module + "/rpc/slackhook",
	module + "/rpc/webhook",
	module + "/rpc/webpush",
}

// privateTypes lists the exported identifiers of a package that have a type of
// another package of this module, unless that package is public. go doc does
// not show the fields of such types.
func privateTypes(pkg *types.Package) (uses []string) {
	scope := pkg.Scope()
	for _, name := range scope.Names() {
		if o := scope.Lookup(name); o.Exported() {
			c := typeChecker{identifier: pkg.Name() + "." + name}
			c.checkObject(o)
			uses = append(uses, c.uses...)
		}
	}
	return uses
}

// typeChecker collects the private types that the declaration of an identifier
// contains.
type typeChecker struct {
	identifier string
	uses       []string
}

// checkObject checks the type of a constant, variable or function, or the
// declaration of a type.
func (c *typeChecker) checkObject(o types.Object) {
	_, isType := o.(*types.TypeName)
	named, isNamed := o.Type().(*types.Named)
	if !isType || !isNamed {
		c.checkType(o.Type())
		return
	}
	c.checkType(named.Underlying())
	for m := range named.Methods() {
		if m.Exported() {
			c.checkType(m.Type())
		}
	}
}

func (c *typeChecker) checkType(t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		c.checkType(t.Rhs())
	case *types.Named:
		if p := t.Obj().Pkg(); p != nil && isPrivate(p.Path()) {
			c.uses = append(c.uses, fmt.Sprintf("%s has the type %s", c.identifier, t))
		}
		for arg := range t.TypeArgs().Types() {
			c.checkType(arg)
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() && c.identifier+"."+f.Name() != "chat.Options.Test" { // opaque on purpose
				c.checkType(f.Type())
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			c.checkType(m.Type())
		}
	case *types.Signature:
		for v := range t.Params().Variables() {
			c.checkType(v.Type())
		}
		for v := range t.Results().Variables() {
			c.checkType(v.Type())
		}
	case *types.Map:
		c.checkType(t.Key())
		c.checkType(t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		c.checkType(t.Elem())
	}
}

func isPrivate(path string) bool {
	return strings.HasPrefix(path, module+"/") && !slices.Contains(publicPackages, path)
}

// loadPackages returns the type information that the compiler has written for
// packages.
func loadPackages(t *testing.T, paths ...string) (pkgs []*types.Package) {
	t.Helper()
	files := map[string]string{}
	for line := range strings.Lines(goList(t, append([]string{"-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}

	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	for _, path := range paths {
		pkg, err := imports.Import(path)
		assert.NoError(t, err)
		pkgs = append(pkgs, pkg)
	}
	return pkgs
}

// TestPublicAPI_NoPrivateTypes expects that the API of the public packages has
// only types that an application can import, and whose fields go doc shows.
// Package store is not public, and shows that the test finds private types in
// functions, fields and methods.
func TestPublicAPI_NoPrivateTypes(t *testing.T) {
	heavy.Only(t)
	fsm := module + "/fsm/internal/store"
	for _, pkg := range loadPackages(t, append([]string{fsm}, publicPackages...)...) {
		uses := strings.Join(privateTypes(pkg), "\n")
		if pkg.Path() != fsm {
			if uses != "" {
				t.Error(uses)
			}
			continue
		}
		for _, want := range []string{"store.Results has", "store.Options has", "store.FSM has"} {
			if !strings.Contains(uses, want) {
				t.Errorf("%q is missing in:\n%s", want, uses)
			}
		}
	}
}
