package grpcerr

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
)

func withSentinels() []mapping {
	return slices.DeleteFunc(slices.Clone(mappings), func(m mapping) bool { return m.sentinel == nil })
}

// An error after which clients try another node has not reached the log, and so
// says nothing about earlier attempts.
func TestProvesNoEffect(t *testing.T) {
	for _, m := range mappings {
		if m.class == NotDone || m.class == OutcomeUnknown || m.class == Overloaded {
			assert.False(t, ProvesNoEffect(ToStatus(m.sentinel)), m.reason)
		}
	}

	assert.True(t, ProvesNoEffect(ToStatus(chaterr.ErrNameTaken)))
	assert.True(t, ProvesNoEffect(Failure{Reason: "OF_A_NEWER_NODE"}.Err()))
	assert.False(t, ProvesNoEffect(ToStatus(errors.New("a bug"))))
	assert.False(t, ProvesNoEffect(status.Error(codes.NotFound, "the page of a proxy")))
	assert.False(t, ProvesNoEffect(nil))
}

// Each error is the same after it was sent once, and has the same status when
// it is sent again.
func TestMappings_BothWays(t *testing.T) {
	for _, m := range withSentinels() {
		t.Run(m.reason, func(t *testing.T) {
			sent := fmt.Errorf("open room 7: %w", m.sentinel)
			wireErr := ToStatus(sent)
			if got := status.Code(wireErr); got != m.code {
				t.Errorf("code %v, want %v", got, m.code)
			}
			received := FromStatus(wireErr)
			if !errors.Is(received, m.sentinel) || received.Error() != sent.Error() {
				t.Errorf("received %v, want %v", received, sent)
			}
			for _, other := range withSentinels() {
				if other.sentinel != m.sentinel && errors.Is(received, other.sentinel) {
					t.Errorf("the received error is %v too", other.sentinel)
				}
			}
			if status.Code(ToStatus(received)) != m.code || Reason(ToStatus(received)) != m.reason {
				t.Error("the status changes when the error is sent again")
			}
		})
	}
}

// TestRateError: the exceeded rate limit and the time until the next attempt
// reach the client, also through another node.
func TestRateError(t *testing.T) {
	err := ToStatus(fmt.Errorf("login: %w", &chaterr.RateError{Limit: "failed_logins", Scope: "address", Delay: 2999 * time.Millisecond}))
	for range 2 {
		info := errorInfo(err)
		if info.GetReason() != "RATE_LIMITED" || info.GetMetadata()["limit"] != "failed_logins" || info.GetMetadata()["scope"] != "address" {
			t.Errorf("details %v", info)
		}
		if delay := RetryDelay(err); delay != 2999*time.Millisecond {
			t.Errorf("retry after %v", delay)
		}
		if want := "login: rate limit exceeded: too many failed logins for this address; retry in 3s"; status.Convert(err).Message() != want {
			t.Errorf("got %v, want %q", err, want)
		}
		err = ToStatus(FromStatus(err))
	}
}

func TestToStatus_HidesInternals(t *testing.T) {
	err := ToStatus(errors.New("open /secret/path: no such file"))
	if status.Code(err) != codes.Internal || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}

func TestFromStatus_Foreign(t *testing.T) {
	foreign := status.Error(codes.Unavailable, "connection refused")
	if got := FromStatus(foreign); got != foreign {
		t.Errorf("got %v", got)
	}
}

// Each error of chaterr that a node can send has a mapping.
func TestMappings_Complete(t *testing.T) {
	// Calls do not return these errors.
	localOnly := map[string]bool{
		"ErrDataDirInUse":    true,
		"ErrOtherNode":       true,
		"ErrCorrupt":         true,
		"ErrServersNotNamed": true,
		"ErrTimeNotInBackup": true,
		"ErrBucketInUse":     true,
	}
	file, err := parser.ParseFile(token.NewFileSet(), "../chaterr/chaterr.go", nil, 0)
	assert.NoError(t, err)
	mapped := map[string]bool{}
	for _, m := range withSentinels() {
		mapped[m.sentinel.Error()] = true
	}
	count := 0
	ast.Inspect(file, func(n ast.Node) bool {
		v, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		count++
		text := v.Values[0].(*ast.CallExpr).Args[0].(*ast.BasicLit).Value
		if name := v.Names[0].Name; !localOnly[name] && !mapped[strings.Trim(text, `"`)] {
			t.Errorf("%s has no mapping", name)
		}
		return true
	})
	if count < len(mapped) {
		t.Errorf("found %d errors in chaterr.go, but there are %d mappings", count, len(mapped))
	}
}
