package slack

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"example.com/chat/internal/dev/must"
)

func readCases() (cases []struct{ Mrkdwn, Markdown string }) {
	must.Do(json.Unmarshal(must.Get(os.ReadFile("testdata/mrkdwn.json")), &cases))
	return cases
}

func TestMrkdwn(t *testing.T) {
	for _, tt := range readCases() {
		if got := (Converter{}).Mrkdwn(tt.Mrkdwn); got != tt.Markdown {
			t.Errorf("%q: got %q, want %q", tt.Mrkdwn, got, tt.Markdown)
		}
	}
}

// FuzzMrkdwn expects that no placeholder remains, and that a text without
// references and emoji keeps its digits.
func FuzzMrkdwn(f *testing.F) {
	for _, tt := range readCases() {
		f.Add(tt.Mrkdwn)
	}

	f.Fuzz(func(t *testing.T, text string) {
		got := Converter{}.Mrkdwn(text)
		hasLostDigits := !strings.ContainsAny(text, "<:") && strings.Count(got, "1") != strings.Count(text, "1")
		if hasLostDigits || strings.ContainsAny(got, inlinePlaceholder+blockPlaceholder) {
			t.Errorf("%q: got %q", text, got)
		}
	})
}
