package readmetest

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/chat/internal/dev/checkout"
)

// index lists the documents for users.
const index = "examples/docs/README.md"

// TestIndex_HasAllPages expects a link in the index to each page for users.
func TestIndex_HasAllPages(t *testing.T) {
	links := readLinks(t, index)
	for _, page := range trackedFiles(t, "examples/docs/*.md") {
		if page != index && !slices.Contains(links, page) {
			t.Errorf("%s does not list %s", index, page)
		}
	}
}

// TestIndex_CommonTopics expects that at most two links lead from the README to
// the topics for which visitors look most. The text of the last link must name
// the topic, because a visitor cannot recognize the link otherwise.
func TestIndex_CommonTopics(t *testing.T) {
	targets := map[string][]string{} // by the text of the link, in lower case
	for _, target := range append(readLinks(t, readme), readme) {
		document, _, _ := strings.Cut(target, "#")
		if _, err := os.Stat(filepath.Join(root, document)); err != nil || path.Ext(document) != ".md" {
			continue // TestDocuments_Links reports missing files
		}
		for _, m := range regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`).FindAllStringSubmatch(readProse(t, document), -1) {
			text := strings.ToLower(m[1])
			targets[text] = append(targets[text], path.Join(path.Dir(document), m[2]))
		}
	}

	for topic, want := range map[string]string{
		"use your own users":     "examples/docs/tutorial.md#use-your-own-users",
		"replace a node":         "examples/docs/howto/servers.md",
		"point-in-time recovery": "examples/docs/howto/emergency.md#a-wrong-deletion",
		"all metrics":            "examples/docs/reference/metrics.md",
		"delivery guarantees":    "examples/docs/reference/guarantees.md#delivery",
	} {
		if !slices.ContainsFunc(targets[topic], func(got string) bool { return strings.HasPrefix(got, want) }) {
			t.Errorf("no link %q leads to %s within two links of the README", topic, want)
		}
	}
}

// TestDocuments_Short counts the words of each document as wc does.
func TestDocuments_Short(t *testing.T) {
	for _, document := range trackedFiles(t, "*.md") {
		if got := len(strings.Fields(readDocument(t, document))); got > 4000 {
			t.Errorf("%s has %d words, want at most 4000; split it by topic", document, got)
		}
	}
}

// TestDocuments_NamedInCode looks for each document for users that a comment, a
// message or a configuration file names.
func TestDocuments_NamedInCode(t *testing.T) {
	out := checkout.Git(t, "grep", "-IoE", `examples/[A-Za-z/-]+\.md`, "--", ":!*.md")
	for match := range strings.FieldsSeq(out) {
		file, document, _ := strings.Cut(match, ":")
		if _, err := os.Stat(filepath.Join(root, document)); err != nil {
			t.Errorf("%s names %s, which does not exist", file, document)
		}
	}
}
