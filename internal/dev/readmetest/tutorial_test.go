package readmetest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testproc"
)

// program has the content of each file of a program.
type program map[string]string

// snippetPages are the pages whose blocks of Go continue the program of the
// tutorial.
var snippetPages = []string{
	"howto/embed", "howto/go-client", "howto/events", "howto/backend",
	"howto/oneprocess", "howto/export", "reference/hooks",
}

// readSnippets returns the blocks of Go in the snippetPages.
func readSnippets(t *testing.T) (snippets []block) {
	t.Helper()
	for _, page := range snippetPages {
		blocks := readBlocks(t, "examples/docs/"+page+".md")
		blocks = slices.DeleteFunc(blocks, func(b block) bool { return b.language != "go" })
		if len(blocks) == 0 {
			t.Errorf("%s.md has no block of Go", page)
		}
		snippets = append(snippets, blocks...)
	}
	return snippets
}

// followTutorial creates and changes files as the tutorial tells its reader. It
// returns the program as it is at the end of each chapter, and the pieces of Go
// that belong to no file.
func followTutorial(t *testing.T) (chapters []program, pieces []string) {
	t.Helper()
	files := program{}
	for chapter := range strings.SplitSeq(readDocument(t, tutorial), "\n## ") {
		before := maps.Clone(files)
		for _, b := range parseBlocks(chapter) {
			switch {
			case b.language == "diff":
				files[b.file] = applyDiff(t, files[b.file], b.text)
			case b.file != "":
				files[b.file] = b.text
			case b.language == "go":
				pieces = append(pieces, b.text)
			}
		}
		if !maps.Equal(files, before) {
			chapters = append(chapters, maps.Clone(files))
		}
	}

	if len(chapters) < 8 {
		t.Fatalf("got %d chapters that change the program, want at least 8", len(chapters))
	}
	return chapters, pieces
}

// applyDiff applies hunks that are separated by lines with "@@". A hunk has no
// line numbers, so its old lines must occur exactly once.
func applyDiff(t *testing.T, text, diff string) string {
	t.Helper()
	for hunk := range strings.SplitSeq(diff, "@@\n") {
		var before, after string
		for line := range strings.Lines(hunk) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}

		if n := strings.Count(text, before); n != 1 {
			t.Fatalf("got %d places for this change, want 1:\n%s", n, hunk)
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text
}

// build compiles programs as if they were packages of this module.
func build(t *testing.T, programs []program, flags ...string) {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{}
	packages := []string{}
	for i, p := range programs {
		pkg := fmt.Sprintf("./chapter%d", i+1)
		packages = append(packages, pkg)
		for name, text := range p {
			file := filepath.Join(dir, fmt.Sprint(i, name))
			writeFile(t, file, text)
			replace[filepath.Join(pkg, name)] = file
		}
	}

	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	assert.NoError(t, err)
	writeFile(t, filepath.Join(dir, "overlay.json"), string(overlay))

	const unoptimized = "-gcflags=-N -l -dwarf=false" // compiles faster, and applies only to the programs
	args := append([]string{"build", unoptimized, "-overlay", filepath.Join(dir, "overlay.json")}, flags...)
	goRun(t, root, nil, append(args, packages...)...)
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	assert.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	assert.NoError(t, os.WriteFile(name, []byte(text), 0o600))
}

// TestTutorial_Compiles compiles the program of each chapter. It compiles each
// other piece of Go, also of the snippetPages, as the body of a function.
// testdata/snippets.go declares the names that these pieces use.
func TestTutorial_Compiles(t *testing.T) {
	chapters, pieces := followTutorial(t)
	for _, p := range chapters {
		for name, text := range p { // only a package main is linked, which is slow
			p[name] = strings.Replace(text, "package main\n", "package shop\n", 1)
		}
	}

	for _, b := range readSnippets(t) {
		pieces = append(pieces, b.text)
	}

	source := readDocument(t, "internal/dev/readmetest/testdata/snippets.go")
	for _, piece := range pieces {
		source += fmt.Sprintf("\nfunc _() error {\n%sreturn err\n}\n", piece)
	}
	build(t, append(chapters, program{"pieces.go": source}))
}

// TestTutorial_Files expects that examples/tutorial has exactly the files that
// a reader has after the last chapter, and starts the nodes in the same way.
func TestTutorial_Files(t *testing.T) {
	files := program{}
	for _, name := range trackedFiles(t, "examples/tutorial") {
		files[filepath.Base(name)] = readDocument(t, name)
	}
	delete(files, "doc.go")
	delete(files, ".gitignore")

	chapters, _ := followTutorial(t)
	shop := chapters[len(chapters)-1]
	assert.Equal(t, slices.Sorted(maps.Keys(shop)), slices.Sorted(maps.Keys(files)))
	for name, text := range shop {
		assert.Equal(t, text, files[name], "examples/tutorial/%s differs from the tutorial", name)
	}

	want := findAll(`(NODE=.*) \./shop`, readDocument(t, tutorial))
	got := findAll(`(NODE=.*) go run \.`, readDocument(t, "examples/tutorial/doc.go"))
	assert.Equal(t, want, got)
}

// TestTutorial_NoPublicDirectory expects that neither the tutorial nor a page
// that continues it lets the customers of the shop list each other.
func TestTutorial_NoPublicDirectory(t *testing.T) {
	for _, b := range slices.Concat(readBlocks(t, tutorial), readSnippets(t)) {
		assert.NotContains(t, b.text, "PublicDirectory")
	}
}

// TestTutorial_Runs starts three nodes of the final program. A buyer places an
// order, asks with a file, and loses her node. The seller then reads the card,
// the file and the answer of the bot on another node.
func TestTutorial_Runs(t *testing.T) {
	heavy.Only(t)
	s := &shell{t: t, dir: t.TempDir(), ports: map[string]string{}}
	chapters, _ := followTutorial(t)
	shop := chapters[len(chapters)-1]
	shop["main.go"] = s.replacePorts(shop["main.go"])
	build(t, []program{shop}, "-ldflags=-s -w", "-o", filepath.Join(s.dir, "shop"))

	writeFile(t, filepath.Join(s.dir, "data", "cluster.secret"), strings.Repeat("secret", 6))
	for _, line := range regexp.MustCompile(`(?m)^NODE=.*`).FindAllString(readDocument(t, tutorial), -1) {
		c := exec.Command("sh", "-c", "exec env "+s.replacePorts(line))
		c.Dir = s.dir
		s.nodes = append(s.nodes, testproc.Start(t, c))
		if len(s.nodes) == 1 {
			s.fetch("alice", "GET", ":8001/", "", "")
			assert.Equal(t, http.StatusServiceUnavailable, s.statusOf(":8001/health"))
		}
	}
	for _, port := range []string{":8001", ":8002", ":8003"} {
		s.fetch("", "GET", port+"/health", "", "")
	}

	key := s.fetch("alice", "POST", ":8001/orders", "", `<chat-room room-key="(order:\w+)"`)
	id := s.fetch("alice", "PUT", ":8001/chat/files/list.txt", "tea", `chat-file:(\w+)`)
	target := `{"target": {"roomKey": "` + key + `"}`
	s.fetch("alice", "POST", ":8001/chat/raftchat.v1.MessageService/Send",
		target+`, "text": "When?", "attachments": [{"uri": "chat-file:`+id+`"}]}`, "receipt")
	s.fetch("sam", "POST", ":8002/chat/raftchat.v1.MessageService/ListMessages", target+"}", "in two days")

	s.kill(1)
	s.fetch("sam", "POST", ":8002/chat/raftchat.v1.MessageService/ListMessages", target+"}", "Order placed")
	s.fetch("sam", "GET", ":8003/chat/files/"+id, "", "^tea$")
}

// statusOf returns the status of one GET request.
func (s *shell) statusOf(portAndPath string) int {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://localhost"+s.replacePorts(portAndPath), nil)
	assert.NoError(s.t, err)
	response, err := http.DefaultClient.Do(r)
	assert.NoError(s.t, err)
	_ = response.Body.Close() // not read
	return response.StatusCode
}

// fetch retries a request of a user of the shop until it succeeds and its
// response matches a pattern. It returns the last group of the match.
func (s *shell) fetch(user, method, portAndPath, body, pattern string) string {
	s.t.Helper()
	var text []byte
	var failure error
	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(50 * time.Millisecond) {
		url := "http://localhost" + s.replacePorts(portAndPath)
		r, err := http.NewRequestWithContext(s.t.Context(), method, url, strings.NewReader(body))
		assert.NoError(s.t, err)
		r.Header = http.Header{"Cookie": {"user=" + user}, "Content-Type": {"application/json"}}

		var response *http.Response
		response, failure = http.DefaultClient.Do(r)
		if failure != nil {
			continue
		}
		text, failure = io.ReadAll(response.Body)
		_ = response.Body.Close() // only read
		if m := regexp.MustCompile(pattern).FindStringSubmatch(string(text)); m != nil && response.StatusCode == http.StatusOK {
			return m[len(m)-1]
		}
	}
	s.t.Fatalf("%s %s: got %q and %v, want %q", method, portAndPath, text, failure, pattern)
	return ""
}
