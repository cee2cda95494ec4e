//go:build newest

// The result of these tests changes without a commit, so they have a build tag
// and only make long runs them.

package hosttest

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// chatPackages together link the libraries that chat brings to an application.
var chatPackages = []string{
	"example.com/chat",
	"example.com/chat/fsm/bucket/s3",
	"example.com/chat/rpc/jwtauth",
	"example.com/chat/rpc/linkpreview",
	"example.com/chat/rpc/webhook",
	"example.com/chat/rpc/webpush",
}

// commonLibraries contains a package of each library that applications commonly
// use themselves, and that chat links or shares modules with. See
// [TestNewest_KnownBreak] for raft and memberlist.
var commonLibraries = []string{
	"connectrpc.com/connect/v2/connecthttp",
	"filippo.io/age",
	"github.com/cockroachdb/errors",
	"github.com/cockroachdb/pebble/v2",
	"github.com/coder/websocket",
	"github.com/getsentry/sentry-go",
	"github.com/gobwas/ws",
	"github.com/golang-jwt/jwt/v5",
	"github.com/golang/snappy",
	"github.com/go-jose/go-jose/v4",
	"github.com/go-logr/logr",
	"github.com/hashicorp/go-hclog",
	"github.com/klauspost/compress/zstd",
	"github.com/miekg/dns",
	"github.com/minio/minio-go/v7",
	"github.com/oklog/ulid/v2",
	"github.com/prometheus/client_golang/prometheus",
	"github.com/prometheus/common/expfmt",
	"go.etcd.io/bbolt",
	"go.opentelemetry.io/otel",
	"go.opentelemetry.io/otel/sdk/trace",
	"go.uber.org/multierr",
	"go.uber.org/zap",
	"golang.org/x/crypto/bcrypt",
	"golang.org/x/exp/constraints",
	"golang.org/x/net/http2",
	"golang.org/x/sys/cpu",
	"golang.org/x/text/language",
	"golang.org/x/time/rate",
	"google.golang.org/genproto/googleapis/api/annotations",
	"google.golang.org/genproto/googleapis/rpc/status",
	"google.golang.org/grpc",
	"google.golang.org/protobuf/proto",
}

// TestNewest expects that an application builds with chat and the newest
// version of each common library. All other tests use the minimum versions.
//
// A build takes minutes, so one application contains all libraries. Only if it
// fails does the test build one for each library, to name the cause.
func TestNewest(t *testing.T) {
	err := buildWithNewest(t, commonLibraries...)
	if err == nil {
		return
	}
	t.Errorf("all libraries together: %v", err)

	assert.NoError(t, buildWithNewest(t), "the build also fails without a newer library")
	for _, library := range commonLibraries {
		if err := buildWithNewest(t, library); err != nil {
			t.Errorf("chat does not build with the newest %s: %v", library, err)
		}
	}
}

// TestNewest_KnownBreak expects that the newest memberlist still breaks the
// build, with the error that the guide quotes. An application can upgrade raft,
// raft-boltdb and memberlist only together, so memberlist stands for all three.
func TestNewest_KnownBreak(t *testing.T) {
	const want = "does not contain package github.com/hashicorp/go-metrics/compat"
	guide, err := os.ReadFile("../../../examples/docs/howto/troubleshoot.md")
	assert.NoError(t, err)
	assert.Contains(t, string(guide), want)

	err = buildWithNewest(t, "github.com/hashicorp/memberlist")
	switch {
	case err == nil:
		t.Error("the newest memberlist builds: add it and raft to commonLibraries, and delete this test and the guide's section")
	case !strings.Contains(err.Error(), want):
		t.Errorf("the newest memberlist breaks the build in a new way: %v", err)
	}
}

func buildWithNewest(t *testing.T, libraries ...string) error {
	t.Helper()
	packages := slices.Clone(chatPackages)
	for _, library := range libraries {
		packages = append(packages, library+"@latest")
	}
	return buildApplication(t, packages...)
}
