package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestPrint_JSON: the output with --json cannot control a terminal, and a
// program still reads the exact text.
func TestPrint_JSON(t *testing.T) {
	const text = "\x1b\x7f\u009b2J\u202e\u2067\u2028\\\u0085山👩\u200d💻"
	var out strings.Builder
	newPrinter(&out, true).print(map[string]any{"text": text}, "")
	line := strings.TrimSuffix(out.String(), "\n")
	var got struct{ Text string }
	if err := json.Unmarshal([]byte(line), &got); err != nil || got.Text != text || sanitize(line) != line {
		t.Errorf("%+q has the text %+q, %v", line, got.Text, err)
	}
}

func TestExitCode_HostileError(t *testing.T) {
	var out strings.Builder
	ExitCode(t.Context(), "tool", errors.New("one\x1b[2J\ntwo"), &out)
	assert.Equal(t, "tool: one\ufffd[2J\ntwo\n", out.String())
}
