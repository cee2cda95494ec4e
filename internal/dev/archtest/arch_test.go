// Package archtest checks the imports of each package of this module: it may
// import only the listed packages of this module, and must not depend on the
// forbidden ones.
package archtest

import (
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const module = "example.com/chat"

// sharedImports have only errors, data types and waits, and depend on nothing.
var sharedImports = []string{"internal/base/chaterr", "internal/base/wait", "membership/cluster"}

// allowedImports lists the packages of this module that each package may
// import. These are always packages of lower layers. Every package must be
// listed. All of them may also import the sharedImports.
var allowedImports = map[string][]string{
	// The library, from the top layer down.
	"": {
		"rpc", "internal/peer", "membership", "internal/replica", "internal/admission", "internal/maintenance", "internal/datadir", "internal/fanout", "internal/signals", "internal/sink",
		"internal/base/zaplog", "internal/peer/nodeinfo", "rpc/web", "internal/base/metrics", "internal/operator", "fsm", "internal/state", "rpc/client",
		"internal/testenv", // for rpc/chattest
		"rpc/chatpb",       // for the status of a node
		"rpc/admin",
		"fsm/bucket", "internal/bucketowner", "internal/backup", "internal/bot", "internal/requester", "internal/unexported", "internal/drain",
	},
	"rpc":                        {"internal/base/grpccodec", "internal/base/httpshutdown", "rpc/chatpb", "rpc/adminpb", "internal/state", "internal/fanout", "internal/search", "internal/text", "internal/text/caseless", "internal/signals", "internal/peer/nodeinfo", "internal/auth", "internal/guard", "internal/base/limit", "internal/base/grpcerr", "internal/base/cursor", "internal/transport", "internal/mediatype", "internal/requester", "internal/base/tracing"},
	"rpc/chatpb":                 {},
	"rpc/adminpb":                {"rpc/chatpb"},
	"rpc/web":                    {"rpc/chatpb", "internal/base/grpcerr", "internal/guard", "internal/base/limit", "internal/transport", "internal/mediatype"},
	"rpc/client":                 {"rpc/chatpb", "internal/text/caseless", "internal/text/control", "internal/base/grpcdial", "internal/base/grpcerr", "internal/base/cursor", "internal/requester", "internal/unexported"},
	"internal/peer":              {"internal/base/grpccodec", "internal/base/httpshutdown", "internal/peer/peerpb", "internal/guard", "internal/base/limit", "internal/base/grpcdial", "internal/base/grpcerr", "internal/peer/nodeinfo"},
	"internal/peer/peerpb":       {},
	"membership":                 {"internal/clock", "internal/peer/nodeinfo"},
	"membership/cluster":         {},
	"internal/replica":           {"internal/admission", "internal/clock", "internal/datadir", "internal/replication", "fsm", "internal/state", "internal/raftlog", "internal/peer/nodeinfo", "internal/base/zaplog", "internal/base/tracing"},
	"internal/maintenance":       {"fsm", "fsm/bucket", "internal/state", "internal/backup", "internal/bucketowner", "internal/datadir", "internal/peer/nodeinfo"},
	"internal/admission":         {"internal/state", "internal/base/limit"},
	"internal/clock":             {"internal/peer/nodeinfo"},
	"internal/replication":       {},
	"internal/datadir":           {"fsm", "internal/raftlog", "internal/files", "internal/base/memdisk", "internal/peer/nodeinfo"},
	"internal/backup":            {"fsm", "fsm/bucket", "internal/bucketowner", "internal/peer/nodeinfo"},
	"internal/raftlog":           {"internal/files", "internal/base/memdisk"},
	"fsm":                        {"internal/state", "internal/state/fsmpb", "internal/files", "internal/base/sysinfo"},
	"fsm/offline":                {"internal/datadir", "fsm", "internal/state", "internal/raftlog", "internal/files", "internal/peer/nodeinfo", "fsm/bucket", "internal/bucketowner", "internal/backup"},
	"internal/state":             {"internal/state/fsmpb", "internal/base/cursor", "internal/state/viewcache"},
	"internal/state/viewcache":   {},
	"internal/state/fsmpb":       {},
	"internal/fanout":            {"internal/state"},
	"internal/search":            {"internal/state", "internal/text"},
	"internal/signals":           {"internal/fanout", "internal/peer/nodeinfo"},
	"internal/bot":               {"internal/state", "internal/sink", "rpc", "rpc/client", "internal/requester", "internal/base/tracing"},
	"internal/sink":              {"internal/state", "internal/peer/nodeinfo"},
	"internal/base/tracing":      {"internal/base/grpcerr"},
	"internal/base/metrics":      {"internal/peer/nodeinfo"},
	"internal/base/httpshutdown": {},
	"internal/drain":             {"rpc", "membership", "internal/backup", "internal/bot", "internal/peer/nodeinfo", "internal/peer", "internal/replica", "internal/sink"},
	"internal/operator": {
		"rpc/client", "internal/base/tracing", "internal/unexported", // for the application's clients
		"rpc", "rpc/chatpb", "rpc/adminpb", "membership", "fsm", "internal/replica", "internal/peer", "internal/datadir",
		"internal/clusterconv", "internal/files", "internal/base/grpcerr", "internal/guard", "internal/base/metrics", "internal/peer/nodeinfo",
	},
	"internal/clusterconv":    {"rpc/chatpb", "rpc/adminpb"},
	"rpc/admin":               {"rpc/chatpb", "rpc/adminpb", "rpc/client", "internal/clusterconv", "internal/peer", "internal/base/grpcerr", "internal/peer/nodeinfo", "internal/unexported"},
	"internal/auth":           {},
	"internal/testenv":        {"internal/auth", "internal/base/memdisk"},
	"internal/base/chaterr":   {},
	"internal/guard":          {"internal/base/grpccodec", "internal/base/limit", "internal/base/grpcerr", "internal/base/sysinfo", "rpc/chatpb", "internal/transport"},
	"internal/transport":      {"internal/base/grpcerr", "rpc/chatpb"},
	"internal/base/limit":     {},
	"internal/unexported":     {},
	"internal/requester":      {},
	"internal/mediatype":      {},
	"internal/files":          {"internal/base/zaplog"},
	"internal/base/memdisk":   {},
	"internal/base/sysinfo":   {},
	"internal/base/wait":      {},
	"internal/base/grpcdial":  {"internal/base/grpccodec"},
	"internal/base/grpccodec": {"internal/base/grpcerr"},
	"internal/base/grpcerr":   {},
	"internal/base/zaplog":    {},
	"internal/peer/nodeinfo":  {},
	"internal/base/cursor":    {},
	"internal/text":           {"internal/text/control"},

	"internal/text/caseless": {},
	"internal/text/control":  {},

	"internal/bucketowner":  {"fsm/bucket", "internal/state", "internal/peer/nodeinfo"},
	"fsm/bucket":            {},
	"fsm/bucket/buckettest": {"fsm/bucket"},
	"fsm/bucket/s3":         {"fsm/bucket"},

	// Examples.
	"examples/standalone": {
		"", "rpc/webpush", "examples/internal/cli", "examples/standalone/internal/ctl",
		"examples/standalone/internal/demo", "examples/internal/config", "examples/internal/nearest", "examples/standalone/internal/bucketurl",
	},
	"examples/standalone/internal/ctl": {
		"fsm/offline", "rpc/admin",
		"", "rpc/client", "rpc/chatpb", "rpc/adminpb", "examples/internal/cli", "examples/internal/config",
		"examples/internal/nearest", "rpc/admin/importer", "examples/standalone/internal/bucketurl",
	},
	"rpc/admin/importer": {"rpc/admin", "rpc/adminpb", "rpc/chatpb", "rpc/client", "rpc/internal/shortcode"},
	"examples/standalone/internal/demo": {
		"rpc/admin",
		"", "rpc/client", "rpc/web", "examples/internal/cli", "examples/standalone/internal/ctl",
		"examples/internal/config", "examples/standalone/internal/bucketurl",
	},
	"examples/standalone/internal/bucketurl": {"fsm/bucket", "fsm/bucket/s3", "examples/internal/config"},

	"examples/webhook":          {"", "rpc/client", "rpc/chatpb"},
	"rpc/webpush":               {"", "rpc/client"},
	"examples/cli":              {"examples/internal/cli"},
	"examples/embed":            {"", "rpc/client", "rpc/admin", "fsm/bucket"},
	"examples/internal/cli":     {"rpc/client", "examples/internal/config", "examples/internal/nearest"},
	"examples/internal/config":  {"examples/internal/nearest"},
	"examples/internal/nearest": {},

	// These examples show what the public client is enough for.
	"examples/mcp":              {"rpc/client", "examples/internal/connect"},
	"rpc/slackhook":             {"rpc/client", "rpc/internal/shortcode"},
	"examples/slackhook":       {"rpc/client", "rpc/slackhook", "examples/internal/connect"},
	"examples/internal/connect": {"rpc/client", "examples/internal/config"},
	"rpc/internal/shortcode":    {},

	// Tests and measurements.
	"examples/bench":                  {"examples/bench/internal/harness"},
	"examples/bench/internal/harness": {},
	"examples/bench/chat": {
		"examples/bench/internal/harness", "", "rpc/admin", "fsm/offline", "rpc/client", "rpc/chatpb", "rpc/adminpb", "internal/base/metrics", "fsm/bucket", "fsm/bucket/s3",
	},
	"internal/dev/archtest":    {},
	"internal/e2e":             {},
	"internal/dev/faulttest":   {},
	"internal/dev/diskscan":    {},
	"internal/dev/testsocket":  {"rpc/chatpb"},
	"internal/dev/golden":      {},
	"internal/dev/apilist":     {},
	"internal/dev/heavy":       {},
	"internal/dev/proxytest":   {},
	"internal/dev/readmetest":  {},
	"internal/dev/s3test":      {},
	"internal/dev/simnet":      {},
	"internal/state/statetest": {"internal/state/fsmpb"},
	"internal/dev/rafttest":    {},
	"internal/dev/mutant":      {},
	"internal/dev/simtest":     {},
	// for the tests of host programs
	"rpc/chattest": {"", "rpc/client", "rpc/admin", "internal/testenv", "internal/unexported", "internal/base/memdisk", "internal/dev/simnet", "fsm/bucket/buckettest"},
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
	"":               {s3Pkg},
	"fsm/offline":    {s3Pkg},
	"rpc/chattest":   {s3Pkg},
	"rpc/client":     {raftPkg, gossipPkg, boltPkg, pebblePkg, "testing"},
	"rpc/admin":      {boltPkg, pebblePkg},
	"rpc/web":        {raftPkg, gossipPkg, boltPkg, pebblePkg, "testing"},
	"examples/cli":   {raftPkg, gossipPkg, boltPkg, pebblePkg, s3Pkg, "testing"},
	"rpc":            {raftPkg, gossipPkg},
	"internal/state": {raftPkg, gossipPkg, grpcPkg},
	"fsm":            {gossipPkg, grpcPkg},
	"membership":     {raftPkg, grpcPkg},
}

// forbiddenImports lists packages that a package must not import directly.
// Package state must return the same results on every node, so it has no access
// to anything that differs between nodes. TestState_NoClock restricts its use
// of package time.
var forbiddenImports = map[string][]string{
	"internal/state": {"math/rand", "math/rand/v2", "crypto/rand", "net", "os", "runtime", "unicode", "context", "sync"},
}

// findViolations checks lines of the form "path|imports|dependencies", which go
// list prints.
func findViolations(list string) []string {
	var violations []string
	for line := range strings.Lines(list) {
		f := strings.Split(strings.TrimSpace(line), "|")
		pkg := strings.TrimPrefix(strings.TrimPrefix(f[0], module), "/")
		allowed, ok := allowedImports[pkg]
		if !ok {
			violations = append(violations, fmt.Sprintf("%q is not listed in allowedImports", pkg))
		}
		for imp := range strings.FieldsSeq(f[1]) {
			importPath, isOwn := strings.CutPrefix(imp, module)
			importPath = strings.TrimPrefix(importPath, "/")
			if isOwn && !slices.Contains(sharedImports, importPath) && !slices.Contains(allowed, importPath) {
				violations = append(violations, fmt.Sprintf("%q may not import %q", pkg, importPath))
			}
			if slices.Contains(forbiddenImports[pkg], imp) {
				violations = append(violations, fmt.Sprintf("%q may not import %q", pkg, imp))
			}
		}
		closure := strings.Fields(f[2])
		for _, b := range forbiddenDependencies[pkg] {
			if slices.Contains(closure, b) {
				violations = append(violations, fmt.Sprintf("%q depends on %q", pkg, b))
			}
		}
	}
	return violations
}

func goList(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("go", append([]string{"list"}, args...)...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return string(out)
}

func TestImports(t *testing.T) {
	list := goList(t, "-tags", "heavy",
		"-f", `{{.ImportPath}}|{{join .Imports " "}}|{{join .Deps " "}}`, module+"/...")
	// This example is a module of its own, for which go list would download the
	// dependencies.
	mcp, err := build.ImportDir("../../../examples/mcp", 0)
	if err != nil {
		t.Fatal(err)
	}
	list += module + "/examples/mcp|" + strings.Join(mcp.Imports, " ") + "|\n"
	for _, v := range findViolations(list) {
		t.Error(v)
	}
	for pkg := range allowedImports {
		path := strings.TrimSuffix(module+"/"+pkg, "/")
		if !strings.Contains(list, path+"|") {
			t.Errorf("%q is listed in allowedImports, but is no package", pkg)
		}
	}
}

// TestModule_NoMCP expects that the SDK of examples/mcp stays out of go.mod,
// from where it would reach the module graph of each host program.
func TestModule_NoMCP(t *testing.T) {
	text, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(text), "modelcontextprotocol") {
		t.Error("go.mod requires the SDK for MCP; use it only in the module examples/mcp")
	}
}

// TestRootPackage_Files expects that the root package stays small. Further code
// belongs to the packages below it, and further tests to internal/e2e.
func TestRootPackage_Files(t *testing.T) {
	const files = `{{join .GoFiles " "}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	got, want := strings.TrimSpace(goList(t, "-f", files, module)), "chat.go options.go options_test.go example_test.go"
	if got != want {
		t.Errorf("the root package has the files %s, want %s", got, want)
	}
}

// TestReplica_Methods expects that Replica only runs raft, proposes and reads.
// Periodic work belongs to package maintenance, and other jobs need a type of
// their own.
func TestReplica_Methods(t *testing.T) {
	const maxMethods = 90
	files := goList(t, "-f", `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`, module+"/internal/replica")
	method, methods := regexp.MustCompile(`(?m)^func \((\w+ )?\*?Replica\) `), 0
	for name := range strings.Lines(strings.TrimSpace(files)) {
		source, err := os.ReadFile(strings.TrimSpace(name))
		if err != nil {
			t.Fatal(err)
		}
		methods += len(method.FindAll(source, -1))
	}
	if methods == 0 || methods > maxMethods {
		t.Errorf("Replica has %d methods, want 1 to %d", methods, maxMethods)
	}
}

// TestState_NoClock expects that package state uses durations and never the
// current time.
func TestState_NoClock(t *testing.T) {
	dir := strings.TrimSpace(goList(t, "-f", "{{.Dir}}", module+"/fsm/state"))
	files := strings.Fields(goList(t, "-f", `{{join .GoFiles " "}}`, module+"/fsm/state"))
	for _, f := range files {
		for _, use := range findClockUses(t, dir+"/"+f) {
			t.Errorf("%s uses time.%s", f, use)
		}
	}
}

func TestFindViolations(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{module + "/rpc|" + module + "/rpc/chatpb " + module + "/internal/chaterr|fmt", ""},
		{module + "/rpc|" + module + "/fsm|fmt", `"rpc" may not import "fsm"`},
		{module + "/rpc/client|fmt|fmt testing", `"rpc/client" depends on "testing"`},
		{module + "/fsm/state|crypto/rand|crypto/rand net", `"internal/state" may not import "crypto/rand"`},
		{module + "/util|fmt|fmt", `"util" is not listed in allowedImports`},
	} {
		if got := strings.Join(findViolations(tt.line), "; "); got != tt.want {
			t.Errorf("violations(%q) = %q, want %q", tt.line, got, tt.want)
		}
	}
}
