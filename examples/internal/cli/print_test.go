package cli

import (
	"encoding/json"
	"strings"
	"testing"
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
