package readmetest

import (
	"bytes"
	"context"
	"crypto/rand"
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
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

// password is that of alice.
const password = "correct-horse"

// exitNotConfirmed is the exit code of a command that only shows its plan.
const exitNotConfirmed = 3

// notRun are the commands that this test leaves to others.
var notRun = map[string]string{
	"go run ./examples/standalone":   "TestDemo",
	"go build ./examples/standalone": "below, once for all",

	"./standalone admin update-settings --backup-window 30d": "checkSettings of examples/standalone, which has a bucket",
	"./standalone raise-level 4 --yes":                       "TestUpgrade of internal/dev/browsertest; a new cluster has level 4 already",
}

// shell runs the commands of a document with a program that was built once, in
// a directory of its own, with free ports in place of those in the document.
type shell struct {
	t     *testing.T
	dir   string
	ports map[string]string
	env   []string // of export
	nodes []*testproc.Process
}

// TestCommands runs the commands in the blocks of the language sh, first those
// that start standalone and its client, then those of the operators' pages.
func TestCommands(t *testing.T) {
	heavy.Only(t) // TestTools of examples/standalone runs most of these commands, too
	t.Parallel()
	s := &shell{t: t, dir: t.TempDir(), ports: map[string]string{}}
	linkStandalone(t, s.dir)
	s.runCurl()

	servers := ""
	for _, b := range readHowtos(t, "standalone") {
		if b.language == "text" {
			s.chat(servers, b.text)
		}
		if b.language != "sh" {
			continue
		}

		var starting []func()
		for line := range strings.Lines(b.text) {
			line, _, _ = strings.Cut(line, "#")
			line = strings.TrimSpace(line)
			switch {
			case notRun[line] != "":
			case strings.Contains(line, "standalone --id"):
				starting = append(starting, s.startNode(line))
			case strings.Contains(line, "standalone client --servers") && servers == "":
				servers = line // for the block of text that comes next
			case strings.HasSuffix(line, " login alice"):
				s.runWith(password, line)
			default:
				s.run(line)
			}
		}

		for _, waitReady := range starting {
			waitReady()
		}
	}

	var commands []string
	for _, b := range readHowtos(t, operatorPages...) {
		if b.file != "" {
			writeFile(t, filepath.Join(s.dir, b.file), b.text)
		}
		if b.language == "sh" {
			commands = append(commands, strings.Split(strings.TrimSpace(b.text), "\n")...)
		}
	}
	if len(commands) < 25 {
		t.Errorf("the operators' pages have %d commands", len(commands))
	}

	// These tools end the cluster that the other commands need, so they run
	// last, in this order.
	last := []string{"change", "replay", "restore", "recover"}
	position := func(line string) int { return slices.Index(last, strings.Fields(line)[1]) }
	slices.SortStableFunc(commands, func(a, b string) int { return position(a) - position(b) })
	for _, line := range commands {
		s.operate(line)
	}
}

// linkStandalone puts the program standalone into a directory.
func linkStandalone(t *testing.T, dir string) {
	t.Helper()
	assert.NoError(t, os.Symlink(testproc.Standalone(t), filepath.Join(dir, "standalone")))
}

// runCurl runs the commands of reference/http.md that send a file to bob, and
// that of the communityGuide, which mutes eve. It uses a single node, which has a
// bucket without a flag.
func (s *shell) runCurl() {
	s.t.Helper()
	if _, err := exec.LookPath("curl"); err != nil && os.Getenv("CHAT_SYSTEM") != "required" {
		s.t.Log("the lines of curl are not tested:", err)
		return
	}

	hostKey := "CHAT_HOST_KEY=" + rand.Text() + rand.Text()
	s.env = []string{hostKey}
	s.startNode("./standalone --id single --port 8099 --data-dir single/data")()
	s.env = nil
	defer s.kill(1)

	script := s.replacePorts("set -e; API=http://localhost:8099/chat\n") + `echo meow > cat.jpg
call() { curl -fsS -H 'Content-Type: application/json' -d '{"name": "'$2'", "password": "correct-horse"}' $API/raftchat.v1.AccountService/$1; }
call Register alice; call Register bob; call Register eve
TOKEN=$(call Login alice | sed -E 's/.*"token": *"([^"]*)".*/\1/')
`
	for _, b := range readBlocks(s.t, "examples/docs/reference/http.md") {
		if b.language == "sh" && strings.Contains(b.text, "$API") {
			script += b.text
		}
	}

	for _, b := range readBlocks(s.t, communityGuide) {
		if b.language == "sh" {
			script += strings.ReplaceAll(b.text, ":8001/", ":"+s.port("8099")+"/")
		}
	}

	c := exec.CommandContext(s.t.Context(), "sh", "-c", script+"cmp cat.jpg copy.jpg")
	c.Dir = s.dir
	c.Env = append(c.Environ(), hostKey, "HOME="+s.dir, "XDG_CONFIG_HOME="+s.dir) // hides ~/.curlrc
	out, err := c.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte(`"receipt"`)) || !bytes.Contains(out, []byte(`"endTime"`)) {
		s.t.Errorf("%s: %v\n%s", script, err, out)
	}
}

// operate runs a command of the operators' pages, in the situation that its
// page describes.
func (s *shell) operate(line string) {
	s.t.Helper()
	switch {
	case notRun[line] != "":
	case strings.HasPrefix(line, "export "):
		s.env = append(s.env, s.replacePorts(strings.TrimPrefix(line, "export ")))
	case strings.Contains(line, "standalone --id"):
		id := strings.Fields(line)[2]
		for i, c := range s.nodes {
			if slices.Contains(c.Args, id) { // its disk is lost
				s.nodes[0], s.nodes[i] = s.nodes[i], s.nodes[0]
				s.kill(1)
				assert.NoError(s.t, os.RemoveAll(filepath.Join(s.dir, "data", id)))
				break
			}
		}
		s.startNode(line)()
	case strings.Contains(line, "replay"):
		s.kill(len(s.nodes))
		if out, err := exec.Command("cp", "-a", filepath.Join(s.dir, "data", "server2"), filepath.Join(s.dir, "copy-of-data")).CombinedOutput(); err != nil {
			s.t.Fatalf("%v\n%s", err, out)
		}
		s.run(line)
	case strings.Contains(line, "recover"):
		c := s.command(line)
		plan, err := c.CombinedOutput()
		if c.ProcessState.ExitCode() != exitNotConfirmed {
			s.t.Fatalf("%s: %v\n%s", line, err, plan)
		}
		_, next, _ := strings.Cut(string(plan), " --lost ")
		// TestEmergencies has the 45 seconds for the lease of a bucket.
		s.run(line + " --bucket= --lost " + strings.TrimSpace(next))
	case strings.Contains(line, "verify --bucket"): // the cluster has no continuous backup
		s.startNode("./standalone --id solo --port 9003 --data-dir solo/data --bucket shared/bucket --backup-window 7d")()
		fallthrough
	default:
		want := 0
		if strings.HasPrefix(line, "./standalone remove ") && !strings.Contains(line, "--yes") {
			want = exitNotConfirmed
		}

		// Servers that have just joined are not ready for each change.
		for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(100 * time.Millisecond) {
			c := s.command(line)
			_ = c.Run() // ProcessState has the result
			if c.ProcessState.ExitCode() == want {
				return
			}
		}
		s.run(line)
	}
}

// command makes a command of a line of the document.
func (s *shell) command(line string) *exec.Cmd {
	s.t.Helper()
	line = s.replacePorts(line)
	line = strings.TrimPrefix(line, "CGO_ENABLED=0 ")
	line = strings.ReplaceAll(line, "go run ./examples/", "./")
	words := regexp.MustCompile(`"[^"]*"|'[^']*'|\S+`).FindAllString(line, -1)
	for i, word := range words {
		words[i] = strings.Trim(word, `"'`)
	}

	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute) // also for nodes
	s.t.Cleanup(cancel)
	c := exec.CommandContext(ctx, filepath.Join(s.dir, words[0]), words[1:]...)
	c.Dir = s.dir
	c.Env = append(os.Environ(), "HOME="+s.dir, "XDG_CONFIG_HOME="+s.dir)
	c.Env = append(c.Env, s.env...)
	return c
}

func (s *shell) replacePorts(line string) string {
	return regexp.MustCompile(`\b[89]0\d\d\b`).ReplaceAllStringFunc(line, s.port)
}

// port returns a free port for one of the document.
func (s *shell) port(named string) string {
	if s.ports[named] == "" {
		s.ports[named] = testport.One(s.t)
	}
	return s.ports[named]
}

// startNode starts a node. waitReady waits until it says that it is ready.
func (s *shell) startNode(line string) (waitReady func()) {
	s.t.Helper()
	c := s.command(line)
	ready := make(chan struct{})
	c.Stdout = &waiter{word: "is ready; the leader is", found: ready}
	s.nodes = append(s.nodes, testproc.Start(s.t, c))

	return func() {
		select {
		case <-ready:
		case <-time.After(time.Minute):
			s.t.Fatalf("not ready: %s", line)
		}
	}
}

// waiter closes found when a word was written.
type waiter struct {
	word  string
	found chan struct{}
	text  bytes.Buffer
	done  bool
}

func (w *waiter) Write(b []byte) (int, error) {
	w.text.Write(b)
	if !w.done && strings.Contains(w.text.String(), w.word) {
		w.done = true
		close(w.found)
	}
	return len(b), nil
}

// kill ends the first n nodes that run, as kill -9 does.
func (s *shell) kill(n int) {
	for _, c := range s.nodes[:n] {
		c.Kill()
	}
	s.nodes = s.nodes[n:]
}

func (s *shell) run(line string) {
	s.t.Helper()
	s.runWith("", line)
}

// runWith types something meanwhile.
func (s *shell) runWith(typed, line string) {
	s.t.Helper()
	c := s.command(line)
	c.Stdin = strings.NewReader(typed)
	if out, err := c.CombinedOutput(); err != nil {
		s.t.Errorf("%s: %v\n%s", line, err, out)
	}
}

// chat types what stands behind the prompts, with bob there to be written to.
func (s *shell) chat(servers, text string) {
	s.t.Helper()
	s.runWith("battery-staple", servers+" register bob")

	var typed strings.Builder
	for line := range strings.Lines(text) {
		_, command, _ := strings.Cut(line, ") ")
		typed.WriteString(command)
		if name, _, _ := strings.Cut(command, " "); name == "register" || name == "login" {
			typed.WriteString(password + "\n") // once, as it is not a terminal
		}
	}

	c := s.command(servers)
	c.Stdin = strings.NewReader(typed.String() + "/messages\n")
	out, err := c.CombinedOutput()
	for _, w := range []string{"hello", "hello all"} {
		if err != nil || !strings.Contains(string(out), w) {
			s.t.Errorf("%q: %v, want %q\n%s", typed.String(), err, w, out)
		}
	}
}
