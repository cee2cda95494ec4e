package readmetest

import (
	"go/build/constraint"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The commands that run tests, from the most frequent to the least.
const (
	inCI           = ".ci/run"
	inLong         = "make long"
	inReleaseCheck = "make release-check"
)

// TestGuarantees_TestsRun expects that each test of a guarantee runs where the
// page says: in CI, unless another command stands behind its name.
func TestGuarantees_TestsRun(t *testing.T) {
	commands := findTestCommands(t)
	named := regexp.MustCompile("`((?:Test|Fuzz|Benchmark)\\w+)`(?: \\(`([^`]+)`\\))?")
	matches := named.FindAllStringSubmatch(readDocument(t, promises), -1)
	if len(matches) < 100 {
		t.Errorf("%s names only %d tests", promises, len(matches))
	}

	for _, m := range matches {
		name, want := m[1], m[2]
		if want == "" {
			want = inCI
		}

		if got := commands[name]; !slices.Equal(got, []string{want}) {
			t.Errorf("%s says that %s runs in %q, but it runs in %q", promises, name, want, got)
		}
	}
}

// findTestCommands returns the most frequent command that runs each test, by the
// test's name. Several packages can have a test with the same name.
func findTestCommands(t *testing.T) map[string][]string {
	t.Helper()
	testName := regexp.MustCompile(`^(?:Test|Fuzz|Benchmark)\w+`)
	commands := map[string][]string{}
	for _, file := range trackedFiles(t, "*_test.go") {
		source := readDocument(t, file)
		for text := range strings.SplitSeq(source, "\nfunc ") {
			name := testName.FindString(text)
			if name == "" {
				continue
			}

			command := inCI
			switch {
			case strings.HasPrefix(name, "Benchmark"), !buildsInCI(source), strings.Contains(text, "\n\theavy.OnlyFull("):
				command = inReleaseCheck
			case strings.HasPrefix(file, "examples/bench/"):
				command = inLong
			}
			if !slices.Contains(commands[name], command) {
				commands[name] = append(commands[name], command)
			}
		}
	}
	return commands
}

// buildsInCI reports whether the stage test of CI satisfies the build constraint
// of a file.
func buildsInCI(source string) bool {
	firstLine, _, _ := strings.Cut(source, "\n")
	expression, err := constraint.Parse(firstLine)
	if err != nil {
		return true // the file has no constraint
	}
	return expression.Eval(func(tag string) bool { return tag == "heavy" || tag == "linux" || tag == "unix" })
}
