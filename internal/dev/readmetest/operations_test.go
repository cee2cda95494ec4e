package readmetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/chat/internal/dev/heavy"
)

// findAll returns the first group of each match of a pattern.
func findAll(pattern, text string) (groups []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, m[1])
	}
	return groups
}

// TestOperations_Findings checks that the operators' guide has a section with a
// remedy for each finding code, a link to that section, and no section for a
// code that does not exist.
func TestOperations_Findings(t *testing.T) {
	codes := findAll(`(?m)^\t\w+ +Code = "(\w+)"`, readDocument(t, "membership/cluster/finding.go"))
	if len(codes) < 30 {
		t.Fatalf("found only the codes %q", codes)
	}
	guide := readDocument(t, operations)
	for _, code := range codes {
		_, rest, found := strings.Cut(guide, "\n### "+code+"\n")
		if section, _, _ := strings.Cut(rest, "\n#"); !found || !strings.Contains(section, "**What to do.**") {
			t.Errorf("%s has no section ### %s that says what to do", operations, code)
		}
		if !strings.Contains(guide, "["+code+"](#") {
			t.Errorf("the table of findings in %s lacks %s", operations, code)
		}
	}
	for _, code := range findAll(`(?m)^### ([A-Z_]+)$`, guide) {
		if !slices.Contains(codes, code) {
			t.Errorf("%s explains %s, which is no finding code", operations, code)
		}
	}
}

// TestOperations_Anchors checks that each link to a section of the operators'
// guide names a heading.
func TestOperations_Anchors(t *testing.T) {
	guide := readDocument(t, operations)
	var anchors []string
	for _, heading := range findAll(`(?m)^#+ (.*)$`, guide) {
		anchors = append(anchors, strings.ReplaceAll(strings.ToLower(heading), " ", "-"))
	}
	links := findAll(`\]\(#([^)]+)\)`, guide)
	links = append(links, findAll(`OPERATIONS.md#([^)]+)\)`, readDocument(t, readme)+readDocument(t, standalone))...)
	for _, link := range links {
		if !slices.Contains(anchors, link) {
			t.Errorf("%s has no heading for #%s", operations, link)
		}
	}
}

// operationsProgram declares the variables of the Go calls in the operators'
// guide. %s stands for the calls.
const operationsProgram = `package main

import (
	"context"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
)

var (
	ctx      context.Context
	err      error
	node     *chat.Node
	operator *admin.Client
	secret   []byte
	files    chat.Bucket
	file     *os.File
	status   cluster.Status
	steps    []cluster.Step
	replayed offline.Replayed
	verified offline.Verified
	restored offline.Restored
	proven   offline.VerifiedBucket
	plan     offline.Recovery
	reports  *adminpb.ListReportsResponse
)

func main() {
%s}
`

// TestOperations_GoCalls checks the types of the Go calls in the operators'
// guide.
func TestOperations_GoCalls(t *testing.T) {
	heavy.Only(t)
	var calls strings.Builder
	for _, b := range readBlocks(t, operations) {
		if b.language == "go" {
			calls.WriteString(b.text)
		}
	}
	file := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, fmt.Appendf(nil, operationsProgram, &calls), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "vet", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
