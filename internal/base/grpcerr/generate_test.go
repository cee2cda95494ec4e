package grpcerr

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/genproto/googleapis/rpc/code"
)

var update = flag.Bool("update", false, "write the reference of errors, and the lists of reasons for other languages")

// TestGenerated expects that the clients for JavaScript and Python, and the
// reference of errors, say what the table of reasons says.
func TestGenerated(t *testing.T) {
	for _, f := range []struct {
		path string
		part string // a regular expression for what is generated
		want string
	}{
		{"examples/docs/reference/errors.md", `(?m)(^\|.*\n)+`, referenceTable(t)},
		{"examples/python/chat.py", `TEMPORARY_REASONS = \{[^}]*\}`, pythonSet()},
		{"rpc/web/js/client/base/reasons.ts", `(?s)export const .*`, typeScriptLists()},
	} {
		path := filepath.Join("../../..", f.path)
		text, err := os.ReadFile(path)
		assert.NoError(t, err)
		span := regexp.MustCompile(f.part).FindIndex(text)
		assert.NotZero(t, span, "%s lacks the generated part", f.path)

		if *update {
			assert.NoError(t, os.WriteFile(path, slices.Concat(text[:span[0]], []byte(f.want), text[span[1]:]), 0o600))
			continue
		}
		assert.Equal(t, f.want, string(text[span[0]:span[1]]), "%s is outdated; run this test with -update", f.path)
	}
}

// quotedReasons returns the sorted reasons that a function selects, in quotes.
func quotedReasons(selects func(mapping) bool) (reasons []string) {
	for _, m := range mappings {
		if selects(m) {
			reasons = append(reasons, strconv.Quote(m.reason))
		}
	}
	slices.Sort(reasons)
	return reasons
}

func hasClass(classes ...Class) func(mapping) bool {
	return func(m mapping) bool { return slices.Contains(classes, m.class) }
}

func pythonSet() string {
	reasons := quotedReasons(hasClass(NotDone, OutcomeUnknown, Overloaded, TooEarly))
	return fmt.Sprintf("TEMPORARY_REASONS = {\n    %s,\n}", strings.Join(reasons, ",\n    "))
}

// typeScriptLists returns declarations in the format of Biome.
func typeScriptLists() string {
	names := map[Class]string{NotDone: "notDone", OutcomeUnknown: "outcomeUnknown", Overloaded: "overloaded"}

	var b strings.Builder
	b.WriteString("export const reasonClasses: Record<string, \"notDone\" | \"outcomeUnknown\" | \"overloaded\"> = {\n")
	for _, m := range mappings {
		if name, ok := names[m.class]; ok {
			fmt.Fprintf(&b, "  %s: %q,\n", m.reason, name)
		}
	}
	b.WriteString("};\n")

	list := func(name, comment string, selects func(mapping) bool) {
		reasons := quotedReasons(selects)
		declaration := fmt.Sprintf("export const %s = [%s];", name, strings.Join(reasons, ", "))
		if len(declaration) > 120 {
			declaration = fmt.Sprintf("export const %s = [\n  %s,\n];", name, strings.Join(reasons, ",\n  "))
		}
		fmt.Fprintf(&b, "\n/** %s */\n%s\n", comment, declaration)
	}
	list("delayedReasons", "The client waits for the delay that such an error names.", hasClass(Overloaded, TooEarly))
	list("transferReasons", "The client does not keep retrying a transfer that has failed like this.", hasClass(TransferFailed))
	list("reasonsBeforeLog", "These rejections do not prove that an earlier attempt had no effect.", func(m mapping) bool {
		return m.proof == provesNothing && names[m.class] == ""
	})
	return b.String()
}

func referenceTable(t *testing.T) string {
	t.Helper()
	retries := map[Class]string{
		Rejected:       "no",
		NotDone:        "on another node",
		OutcomeUnknown: "on another node",
		Overloaded:     "after the delay",
		TooEarly:       "after the delay",
		TransferFailed: "later",
	}
	proofs := map[proof]string{provesNoEffect: "yes", provesNothing: "no"}
	meanings := readMeanings(t)

	var rows []string
	for _, m := range mappings {
		status := fmt.Sprintf("`%v`", code.Code(m.code))
		if m.reason == HostRejected {
			status = "the application's"
		}
		assert.NotZero(t, meanings[m.reason], `the comment for %s must begin with "NAME means that"`, m.reason)
		rows = append(rows,
			fmt.Sprintf("| `%s` | %s | %s | %s | %s |\n", m.reason, status, retries[m.class], proofs[m.proof], meanings[m.reason]))
	}
	slices.Sort(rows)
	return "| reason | status | retry | proof | meaning |\n|---|---|---|---|---|\n" + strings.Join(rows, "")
}

// readMeanings returns the comment of each reason's error or constant, with the
// names that a client sees in place of those of Go.
func readMeanings(t *testing.T) map[string]string {
	t.Helper()
	reasons := map[string]string{} // by the string in the declaration
	for _, m := range mappings {
		if m.sentinel != nil {
			reasons[strconv.Quote(m.sentinel.Error())] = m.reason
		} else {
			reasons[strconv.Quote(m.reason)] = m.reason
		}
	}

	meanings := map[string]string{}
	laterClause := regexp.MustCompile(`, (or |and )?that `) // continues "means that"
	names := map[string]string{"[RateError]": "`RetryInfo`", "[DelayError]": "`RetryInfo`"}
	for _, path := range []string{"reasons.go", "../chaterr/chaterr.go"} {
		for _, d := range readDeclarations(t, path) {
			reason := reasons[d.literal]
			if meaning, ok := strings.CutPrefix(d.comment, d.name+" means that "); ok && reason != "" {
				meaning = laterClause.ReplaceAllString(meaning, ", $1")
				meanings[reason] = strings.ToUpper(meaning[:1]) + meaning[1:]
				names[d.name] = "`" + reason + "`"
			}
		}
	}

	goName := regexp.MustCompile(`\bErr[A-Z]\w+|\[\w+\]`)
	for reason, meaning := range meanings {
		meanings[reason] = goName.ReplaceAllStringFunc(meaning, func(name string) string {
			assert.NotZero(t, names[name], "the comment for %s mentions %s, which clients do not see", reason, name)
			return names[name]
		})
	}
	return meanings
}

// declaration is a constant with a string, or a variable with errors.New.
type declaration struct{ name, literal, comment string }

func readDeclarations(t *testing.T, path string) (found []declaration) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
	assert.NoError(t, err)

	var group *ast.GenDecl
	for node := range ast.Preorder(file) {
		if d, ok := node.(*ast.GenDecl); ok {
			group = d
		}
		spec, ok := node.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			continue
		}

		value := spec.Values[0]
		if call, ok := value.(*ast.CallExpr); ok && len(call.Args) == 1 {
			value = call.Args[0]
		}
		doc := spec.Doc
		if doc == nil {
			doc = group.Doc
		}
		if literal, ok := value.(*ast.BasicLit); ok {
			found = append(found, declaration{spec.Names[0].Name, literal.Value, strings.Join(strings.Fields(doc.Text()), " ")})
		}
	}
	return found
}
