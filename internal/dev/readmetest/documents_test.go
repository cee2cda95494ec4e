package readmetest

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"example.com/chat/internal/dev/checkout"
)

// trackedFiles returns the files of the repository that match git's patterns.
func trackedFiles(t *testing.T, patterns ...string) []string {
	t.Helper()
	return strings.Fields(checkout.Git(t, append([]string{"ls-files"}, patterns...)...))
}

// readProse returns a document without its blocks of code.
func readProse(t *testing.T, document string) string {
	t.Helper()
	return regexp.MustCompile("(?ms)^ *```.*?^ *```$").ReplaceAllString(readDocument(t, document), "")
}

// linkTarget matches the target of an inline link, of a link definition, and of
// an HTML attribute.
var linkTarget = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]]+\]: +|\b(?:href|src|srcset)=")([^\s)"]+)`)

// readLinks returns the targets of the links in a document that stay inside the
// repository. Each target is a path from the root, and may have an anchor.
func readLinks(t *testing.T, document string) (targets []string) {
	t.Helper()
	prose := regexp.MustCompile("`[^`\n]*`").ReplaceAllString(readProse(t, document), "code")
	for _, m := range linkTarget.FindAllStringSubmatch(prose, -1) {
		switch target := m[1]; {
		case strings.HasPrefix(target, "#"):
			targets = append(targets, document+target)
		case !strings.Contains(target, ":"):
			targets = append(targets, path.Join(path.Dir(document), target))
		}
	}
	return targets
}

// readAnchors returns the HTML anchors of a document, and those that GitHub
// gives its headings. GitHub numbers the repetitions of a heading.
func readAnchors(t *testing.T, document string) (anchors []string) {
	t.Helper()
	punctuation := regexp.MustCompile(`[^\w -]`)
	seen := map[string]int{}
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(readProse(t, document), -1) {
		anchor := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		seen[anchor]++
		if seen[anchor] > 1 {
			anchor += "-" + strconv.Itoa(seen[anchor]-1)
		}
		anchors = append(anchors, anchor)
	}
	return append(anchors, findAll(`<a id="([^"]+)">`, readProse(t, document))...)
}

// TestDocuments_Links looks for each file and each heading that a document
// links.
func TestDocuments_Links(t *testing.T) {
	for _, document := range trackedFiles(t, "*.md") {
		for _, target := range readLinks(t, document) {
			file, anchor, hasAnchor := strings.Cut(target, "#")
			if _, err := os.Stat(filepath.Join(root, file)); err != nil {
				t.Errorf("%s: %v", document, err)
			} else if hasAnchor && !slices.Contains(readAnchors(t, file), anchor) {
				t.Errorf("%s: %s has no heading for #%s", document, file, anchor)
			}
		}
	}
}

// TestExamples_NoFixedSecret expects that no document and no example has a
// cluster secret that a reader could copy into a deployment.
func TestExamples_NoFixedSecret(t *testing.T) {
	fixed := regexp.MustCompile(`(?i)cluster_?secret( *[:=]+ *(\[\]byte\("|bytes\.Repeat|"\w)|=\w).*`)
	files := slices.Concat(
		trackedFiles(t, "*.md", "*example_test.go", "chat.go"),
		trackedFiles(t, "examples", ":!*.md", ":!*_test.go"),
	)

	for _, file := range files {
		if line := fixed.FindString(readDocument(t, file)); line != "" {
			t.Errorf("%s has a fixed secret: %s", file, line)
		}
	}
}
