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

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

const findings = "examples/docs/reference/findings.md"

// operatorPages are the how-to pages with the tasks of an operator. The
// commands of each page continue with the cluster of the previous page.
var operatorPages = []string{
	"troubleshoot", "servers", "upgrade", "bucket", "backup", "emergency", "tls", "import", "admin", "monitor",
}

// readHowtos returns the blocks of the how-to pages with these names.
func readHowtos(t *testing.T, names ...string) (blocks []block) {
	t.Helper()
	for _, name := range names {
		blocks = append(blocks, readBlocks(t, "examples/docs/howto/"+name+".md")...)
	}
	return blocks
}

// findAll returns the first group of each match of a pattern.
func findAll(pattern, text string) (groups []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, m[1])
	}
	return groups
}

// TestOperations_Findings checks that the reference has one complete row with an
// anchor for each finding code, and no other rows.
func TestOperations_Findings(t *testing.T) {
	codes := findAll(`(?m)^\t\w+ +Code = "(\w+)"`, readDocument(t, "membership/cluster/finding.go"))
	if len(codes) < 30 {
		t.Fatalf("found only the codes %q", codes)
	}

	_, table, _ := strings.Cut(readDocument(t, findings), "|---|\n")
	row := regexp.MustCompile(`^\| <a id="(\w+)"></a>(\w+) \| (?:warning|critical)[^|]* \| [^|]+ \| [^|]+ \|\n$`)
	var explained []string
	for line := range strings.Lines(table) {
		m := row.FindStringSubmatch(line)
		if m == nil || m[1] != strings.ToLower(m[2]) {
			t.Fatalf("%s: want an anchor, a code, a severity, a meaning and a next step in %q", findings, line)
		}
		explained = append(explained, m[2])
	}
	assert.Equal(t, slices.Sorted(slices.Values(codes)), slices.Sorted(slices.Values(explained)))
}

// TestOperations_Configuration checks that the reference names each option.
func TestOperations_Configuration(t *testing.T) {
	source := readDocument(t, "options.go")
	fields := func(name string) []string {
		return findAll(`(?m)^\t(\w+) `, findAll(`(?s)\ntype `+name+` struct (.*?)\n}`, source)[0])
	}
	names := slices.Concat(fields("Options"), fields("WebOptions"), fields("Limits"))
	if len(names) < 30 {
		t.Fatalf("found only the names %q", names)
	}

	page := readDocument(t, "examples/docs/reference/configuration.md")
	for _, name := range names {
		if name != "Test" && !regexp.MustCompile("[`.]"+name+"[`.]").MatchString(page) {
			t.Errorf("configuration.md lacks %s", name)
		}
	}
}

// operationsProgram declares the variables of the Go calls in the operators'
// pages. %s stands for the calls.
const operationsProgram = `package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat"
	"example.com/chat/fsm/bucket/s3"
	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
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
	summary  importer.Summary
	options  chat.Options
	server   *grpc.Server

	authorities     *x509.CertPool
	loadCertificate func() (*tls.Certificate, error)
)

func main() {
%s}
`

// TestOperations_GoCalls checks the types of the Go calls in the operators'
// pages.
func TestOperations_GoCalls(t *testing.T) {
	heavy.Only(t)
	var calls strings.Builder
	for _, b := range readHowtos(t, operatorPages...) {
		if b.language == "go" {
			calls.WriteString("{\n" + b.text + "_ = err\n}\n")
		}
	}

	file := filepath.Join(t.TempDir(), "main.go")
	assert.NoError(t, os.WriteFile(file, fmt.Appendf(nil, operationsProgram, &calls), 0o600))
	if out, err := exec.Command("go", "vet", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
