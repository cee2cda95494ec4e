package archtest

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// grpcModules are gRPC and the modules that it links.
var grpcModules = []string{
	"golang.org/x/net",
	"golang.org/x/sys",
	"golang.org/x/text",
	"google.golang.org/genproto/googleapis/rpc",
	"google.golang.org/grpc",
	"google.golang.org/protobuf",
}

// clientModules are all modules that a program links for rpc/client.
var clientModules = slices.Concat(grpcModules, []string{
	"github.com/oklog/ulid/v2", // the IDs of operations
})

// nodeModules are all modules that a program links for the root package. The
// modules for S3 are not among them.
var nodeModules = slices.Concat(clientModules, []string{
	// These are our own choices.
	"connectrpc.com/connect/v2",           // the methods over HTTP
	"github.com/coder/websocket",          // for connect, whose WebSockets stay off
	"filippo.io/age",                      // encryption of backups
	"filippo.io/hpke",                     // for age
	"github.com/gobwas/httphead",          // for gobwas/ws
	"github.com/gobwas/ws",                // WebSockets
	"github.com/bep/imagemeta",            // sizes of images
	"github.com/clipperhouse/uax29/v2",    // graphemes
	"github.com/cockroachdb/pebble/v2",    // the state and the log
	"github.com/hashicorp/memberlist",     // gossip
	"github.com/hashicorp/raft",           // replication
	"github.com/planetscale/vtprotobuf",   // encoding of the log
	"github.com/hashicorp/raft-boltdb/v2", // raft's term and vote
	"go.etcd.io/bbolt",                    // for raft-boltdb
	"go.mau.fi/util",                      // tables of emoji and of letters that look alike
	"go.uber.org/multierr",                // for zap
	"go.uber.org/zap",                     // logs
	"golang.org/x/crypto",                 // password hashes
	"golang.org/x/time",                   // rate limits

	// This is the API of OpenTelemetry. Its SDK, otel/sdk, stays out.
	"github.com/go-logr/logr",
	"github.com/go-logr/stdr",
	"go.opentelemetry.io/auto/sdk",
	"go.opentelemetry.io/otel",
	"go.opentelemetry.io/otel/log",
	"go.opentelemetry.io/otel/metric",
	"go.opentelemetry.io/otel/trace",

	// Pebble links these. We use Prometheus, snappy and xxhash, too.
	"github.com/DataDog/zstd", // only with cgo
	"github.com/RaduBerinde/axisds",
	"github.com/RaduBerinde/btreemap",
	"github.com/beorn7/perks",
	"github.com/cespare/xxhash/v2",
	"github.com/cockroachdb/crlib",
	"github.com/cockroachdb/errors",
	"github.com/cockroachdb/logtags",
	"github.com/cockroachdb/redact",
	"github.com/cockroachdb/swiss",
	"github.com/cockroachdb/tokenbucket",
	"github.com/getsentry/sentry-go", // for cockroachdb/errors; we send no reports
	"github.com/gogo/protobuf",
	"github.com/golang/snappy",
	"github.com/klauspost/compress",
	"github.com/kr/pretty",
	"github.com/kr/text",
	"github.com/minio/minlz",
	"github.com/munnerz/goautoneg",
	"github.com/pkg/errors",
	"github.com/prometheus/client_golang",
	"github.com/prometheus/client_model",
	"github.com/prometheus/common",
	"github.com/prometheus/procfs",
	"github.com/rogpeppe/go-internal",
	"golang.org/x/exp",

	// raft, raft-boltdb and memberlist link these.
	"github.com/armon/go-metrics",
	"github.com/boltdb/bolt",
	"github.com/fatih/color",
	"github.com/google/btree",
	"github.com/hashicorp/errwrap",
	"github.com/hashicorp/go-hclog",
	"github.com/hashicorp/go-immutable-radix",
	"github.com/hashicorp/go-metrics",
	"github.com/hashicorp/go-msgpack/v2",
	"github.com/hashicorp/go-multierror",
	"github.com/hashicorp/go-sockaddr",
	"github.com/hashicorp/golang-lru",
	"github.com/mattn/go-colorable",
	"github.com/mattn/go-isatty",
	"github.com/miekg/dns",
	"github.com/sean-/seed",
})

// TestLinkedModules expects that an application links exactly the listed
// modules. Each of them is code that the host must trust and keep up to date,
// so the commit that adds a module gives the reason.
func TestLinkedModules(t *testing.T) {
	for pkg, want := range map[string][]string{module: nodeModules, module + "/rpc/client": clientModules} {
		list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", pkg)
		list.Env = append(os.Environ(), "GOOS=linux", "GOARCH=amd64", "CGO_ENABLED=1") // the same on each machine
		list.Stderr = t.Output()
		out, err := list.Output()
		assert.NoError(t, err)

		got := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
		for _, m := range got {
			if !slices.Contains(want, m) {
				t.Errorf("%s links %s, which is not listed; see go mod why -m %[2]s", pkg, m)
			}
		}
		for _, m := range want {
			if !slices.Contains(got, m) {
				t.Errorf("%s no longer links %s; remove it from the list", pkg, m)
			}
		}
	}
}
