// Command retest runs go test, and runs the packages that fail a second time.
// It is for the gate: a test that fails now and then does not stop it, and is
// not hidden either.
//
//	go run ./internal/dev/retest go test -race ./...
//
// The last argument is the packages. The output is that of go test, followed by
// one line for each test that has failed and then passed:
//
//	FLAKY example.com/chat TestReady
//
// The exit code is 1 if a package fails twice.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "retest:", err)
		os.Exit(1)
	}
}

func run(command []string, out io.Writer) error {
	if len(command) < 3 {
		return errors.New("want a test command, such as \"go test ./...\"")
	}
	output, err := runTests(command, out)
	failed, _ := parseResults(output)
	if err == nil || len(failed) == 0 { // without a failed package, the command itself is wrong
		return err
	}
	packages := slices.Sorted(maps.Keys(failed))
	_, _ = fmt.Fprintf(out, "\nsecond run of %s\n", strings.Join(packages, " "))
	output, err = runTests(slices.Concat(command[:len(command)-1], packages), out)
	_, passed := parseResults(output)
	for _, p := range packages {
		if !passed[p] {
			continue
		}
		for _, test := range failed[p] {
			_, _ = fmt.Fprintf(out, "FLAKY %s %s\n", p, test)
		}
	}
	return err
}

// runTests runs a command, and returns what it has also written to out.
func runTests(command []string, out io.Writer) (output string, err error) {
	var b bytes.Buffer
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = io.MultiWriter(out, &b), os.Stderr
	err = cmd.Run()
	return b.String(), err
}

var (
	// packageResult is the line that ends the output of a package.
	packageResult = regexp.MustCompile(`^(ok  |FAIL)\t(\S+)`)
	// failedTest is the line of a test that has failed, or that was running at
	// a timeout.
	failedTest = regexp.MustCompile(`^(?:--- FAIL: |\t\t)([A-Z]\S*) \(`)
)

// parseResults reads the output of go test. failed contains the names of the
// tests that have failed, by package.
func parseResults(output string) (failed map[string][]string, passed map[string]bool) {
	failed, passed = map[string][]string{}, map[string]bool{}
	var tests []string
	for line := range strings.Lines(output) {
		if m := failedTest.FindStringSubmatch(line); m != nil && !slices.Contains(tests, m[1]) {
			tests = append(tests, m[1])
		}
		switch m := packageResult.FindStringSubmatch(line); {
		case m == nil:
		case m[1] == "FAIL":
			if len(tests) == 0 { // the package did not build, or its process has crashed
				tests = []string{"(no test is named)"}
			}
			failed[m[2]], tests = tests, nil
		default:
			passed[m[2]] = true
		}
	}
	return failed, passed
}
