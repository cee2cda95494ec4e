// Apilist prints the API of the public Go packages and the names that the npm
// package exports, one fact in each line, like the files in api/ of Go itself.
// A change breaks programs if it removes a line. Run it in the root of the
// module:
//
//	apilist          prints the lines
//	apilist FILE     fails if a line of FILE is no longer true
//
// The lines do not contain the path of the module, so they survive a rename.
package main

import (
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// publicPackages are those in the first table of internal/README.md. The
// generated packages are missing, because buf compares their schemas.
var publicPackages = []string{
	".", "./rpc/client", "./rpc/admin", "./rpc/chattest", "./membership/cluster",
	"./fsm/bucket", "./fsm/bucket/s3", "./fsm/bucket/buckettest", "./fsm/offline",
}

func main() {
	log.SetFlags(0)
	lines := slices.Concat(listGo(), listNPM())
	slices.Sort(lines)
	if len(os.Args) == 1 {
		fmt.Println(strings.Join(lines, "\n"))
		return
	}
	broken := false
	for line := range strings.Lines(string(must(os.ReadFile(os.Args[1])))) {
		if line = strings.TrimSpace(line); !slices.Contains(lines, line) {
			log.Print("removed or changed: ", line)
			broken = true
		}
	}
	if broken {
		log.Fatal("the API is not compatible with the last release; see Compatibility in CONTRIBUTING.md")
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// lister collects the lines of Go packages.
type lister struct {
	module string
	public []string // import paths
	lines  []string
}

// listGo reads the packages as the compiler has described them.
func listGo() []string {
	list := exec.Command("go", append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"},
		publicPackages...)...)
	list.Stderr = os.Stderr
	l, files := &lister{}, map[string]string{}
	for line := range strings.Lines(string(must(list.Output()))) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		l.public, files[path] = append(l.public, path), file
	}
	l.module = l.public[0]
	open := func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
	packages := importer.ForCompiler(token.NewFileSet(), "gc", open)
	for _, path := range l.public {
		scope := must(packages.Import(path)).Scope()
		for _, name := range scope.Names() {
			if token.IsExported(name) {
				l.addObject(scope.Lookup(name))
			}
		}
	}
	return l.lines
}

func (l *lister) add(format string, args ...any) {
	l.lines = append(l.lines, fmt.Sprintf(format, args...))
}

// qualify returns the path of a package, without the path of this module.
func (l *lister) qualify(p *types.Package) string {
	if p.Path() == l.module {
		return "chat"
	}
	return strings.TrimPrefix(p.Path(), l.module+"/")
}

func (l *lister) addObject(o types.Object) {
	name := l.qualify(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const:
		l.add("%s const %s = %s", name, l.format(o.Type()), o.Val().ExactString())
	case *types.Var:
		l.add("%s var %s", name, l.format(o.Type()))
	case *types.Func:
		l.add("%s %s", name, l.format(o.Type()))
	case *types.TypeName:
		l.addType(name, o.Type())
	}
}

// addType lists a type with its members. For an alias, these are the members of
// its target, which may belong to an internal package.
func (l *lister) addType(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		l.add("%s type struct", name)
		if types.Comparable(t) {
			l.add("%s is comparable", name)
		}
		for f := range u.Fields() {
			if f.Exported() {
				l.add("%s.%s field %s", name, f.Name(), l.format(f.Type()))
			}
		}
	case *types.Interface:
		// A further method would break the types that implement the interface,
		// so one line names all methods.
		var methods []string
		for m := range u.Methods() {
			methods = append(methods, m.Name())
		}
		l.add("%s type interface {%s}", name, strings.Join(methods, ", "))
	default:
		l.add("%s type %s", name, l.format(u))
	}
	onValue := types.NewMethodSet(t)
	for m := range onValue.Methods() {
		if m.Obj().Exported() {
			l.add("%s.%s method %s", name, m.Obj().Name(), l.format(m.Type()))
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() && onValue.Lookup(nil, m.Obj().Name()) == nil {
			l.add("%s.%s pointer method %s", name, m.Obj().Name(), l.format(m.Type()))
		}
	}
}

// format returns a type without the names of parameters, which may change.
func (l *lister) format(t types.Type) string {
	f, ok := t.(*types.Signature)
	if !ok {
		return types.TypeString(t, l.qualify)
	}
	join := func(vars *types.Tuple, variadic bool) string {
		var all []string
		for v := range vars.Variables() {
			all = append(all, l.format(v.Type()))
		}
		if last := len(all) - 1; variadic {
			all[last] = "..." + strings.TrimPrefix(all[last], "[]")
		}
		return "(" + strings.Join(all, ", ") + ")"
	}
	return "func" + join(f.Params(), f.Variadic()) + " " + join(f.Results(), false)
}

// exportStatement matches a list of exports or an exported declaration.
var exportStatement = regexp.MustCompile(
	`(?m)^export (?:type )?\{([^}]*)\}|^export (?:async )?(?:const|function|class|interface|type|enum) (\w+)`)

// listNPM returns only the names that each entry point of the npm package
// exports. Their types would need the compiler of TypeScript.
func listNPM() (lines []string) {
	const dir = "rpc/web/js/"
	var manifest struct {
		Exports map[string]struct{ Default string }
	}
	must(0, json.Unmarshal(must(os.ReadFile(dir+"package.json")), &manifest))
	for entry, files := range manifest.Exports {
		source := dir + strings.TrimSuffix(strings.TrimPrefix(files.Default, "./dist/"), ".js") + ".ts"
		for _, match := range exportStatement.FindAllStringSubmatch(string(must(os.ReadFile(source))), -1) {
			for export := range strings.SplitSeq(match[1]+match[2], ",") {
				if words := strings.Fields(export); len(words) > 0 { // as in "type A" or "a as b"
					lines = append(lines, fmt.Sprintf("npm %s exports %s", entry, words[len(words)-1]))
				}
			}
		}
	}
	return lines
}
