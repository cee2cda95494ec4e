//go:build unix

package readmetest

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

const oneProcess = "examples/docs/howto/oneprocess.md"

// TestOneProcess runs the tutorial's program with one node as a process. It
// follows the page about such a process, and the page about emergencies.
func TestOneProcess(t *testing.T) {
	heavy.Only(t)
	bin := buildOneProcess(t)

	var all sync.WaitGroup // the situations mostly wait, so -parallel must not limit them
	for name, situation := range map[string]func(*shop){
		"drill":           (*shop).drill,
		"undo, no volume": (*shop).undoDeletionWithoutVolume,
		"wrong deletion":  (*shop).undoDeletion,
		"lost disk":       (*shop).loseDisk,
		"no volume":       (*shop).deployWithoutVolume,
		"overlap":         (*shop).overlapOnVolume,
		"old disk":        (*shop).keepOldDisk,
		"tools":           (*shop).connectTools,
	} {
		addrs := []string{"localhost:" + testport.One(t), "localhost:" + testport.One(t)}
		all.Go(func() { t.Run(name, func(t *testing.T) { situation(openShop(t, bin, addrs)) }) })
	}
	all.Wait()
}

// buildOneProcess returns a directory with three programs: standalone, the shop
// as chapter1, and testdata/overlap.go as chapter2. The shop is that of the
// tutorial's last chapter with one node, and has the options of the page.
func buildOneProcess(t *testing.T) (bin string) {
	chapters, _ := followTutorial(t)
	hasSeeds := func(p program) bool { return strings.Contains(p["main.go"], "Seeds") }
	shop := chapters[slices.IndexFunc(chapters, hasSeeds)-1]

	const start = "\tnode, err := chat.New(options)\n"
	options := findText(t, oneProcess, "BackupWindow") +
		`if os.Getenv("RESTORE") != "" {` + findText(t, oneProcess, "Restore") + "}\n" +
		`if os.Getenv("CHAT_CLUSTER_SECRET") != "" {` + findText(t, oneProcess, "ClusterSecret") + "}\n"
	options = strings.Replace(options, "localhost:8001", `" + os.Getenv("ADDRESS") + "`, 1)
	shop["main.go"] = strings.Replace(shop["main.go"], start, options+start, 1)

	overlap := readDocument(t, "internal/dev/readmetest/testdata/overlap.go")
	overlap = strings.Replace(overlap, "// The piece of the page.", findText(t, oneProcess, "ErrDataDirInUse"), 1)

	bin = t.TempDir()
	build(t, []program{shop, {"main.go": overlap}}, "-ldflags=-s -w", "-o", bin)
	linkStandalone(t, bin)
	return bin
}

// findText returns the first block of a document that contains a word.
func findText(t *testing.T, document, word string) string {
	t.Helper()
	blocks := readBlocks(t, document)
	i := slices.IndexFunc(blocks, func(b block) bool { return strings.Contains(b.text, word) })
	assert.True(t, i >= 0, "%s has no block with %q", document, word)
	return blocks[i].text
}

func (s *shop) drill() {
	s.stop(s.process) // completes the backup
	s.start(0, "./chapter1")
	s.awaitStatus(0, "/chat/ready", http.StatusOK)

	s.env = append(s.env, "TMPDIR="+s.TempDir())
	copied := s.start(0, s.emergencyCommand("./standalone drill"))
	s.awaitOutput(copied, "drill is ready")
	link := must.Get(url.Parse(findAll(`chat in the browser: (\S+)`, copied.Log())[0]))
	assert.Equal(s, "127.0.0.1", link.Hostname())

	// logIn does what the page does with the query of its address.
	logIn := func(query url.Values) http.Header {
		response, text := s.request("GET", link.Host, "/chat/session.json?"+query.Encode(), nil, "")
		assert.Zero(s, response.Cookies())
		var page struct{ Token string }
		assert.NoError(s, json.Unmarshal([]byte(text), &page))
		return http.Header{"Authorization": {"Bearer " + page.Token}}
	}
	key := link.Query().Get("key")
	for _, query := range []url.Values{link.Query(), {"key": {key}, "user": {"sam"}}} {
		code, text := s.listMessages(link.Host, logIn(query))
		assert.Equal(s, http.StatusOK, code, text)
		assert.Contains(s, text, "kept")
	}

	for name, header := range map[string]http.Header{
		"no key":            logIn(url.Values{"user": {"alice"}}),
		"an empty key":      logIn(url.Values{"key": {""}, "user": {"alice"}}),
		"a wrong key":       logIn(url.Values{"key": {rand.Text()}, "user": {"alice"}}),
		"the shop's cookie": aliceCookie,
	} {
		code, _ := s.listMessages(link.Host, header)
		assert.Equal(s, http.StatusUnauthorized, code, name)
	}
	code, _ := s.listMessages(s.addrs[0], logIn(link.Query()))
	assert.Equal(s, http.StatusUnauthorized, code, "the key in production")

	tools := findAll(`Tools reach it with (.*)`, copied.Log())[0]
	assert.Contains(s, s.run("./standalone admin list-accounts "+tools), "Sam the seller")
	s.stop(copied)
	s.expectTexts(0, "kept")
	assert.Contains(s, s.run("./standalone verify"), "no corruption")
}

// deleteByMistake deletes the message, and returns the command that undoes it.
func (s *shop) deleteByMistake() (command string) {
	s.env = append(s.env, "BEFORE="+time.Now().Format(time.RFC3339Nano))
	_, text := s.listMessages(s.addrs[0], aliceCookie)
	s.call(0, "DeleteMessages", fmt.Sprintf(`{"roomId": %q, "seqs": [2]}`, findAll(`"roomId": *"(\w+)"`, text)[0]))
	_, text = s.listMessages(s.addrs[0], aliceCookie)
	assert.NotContains(s, text, "kept")
	return s.emergencyCommand(`./standalone restore --take-bucket --time "$BEFORE"`)
}

func (s *shop) undoDeletion() {
	command := s.deleteByMistake()
	out, err := s.command(command).CombinedOutput()
	assert.Error(s, err)
	assert.Contains(s, string(out), "before its node has stopped")

	s.stop(s.process)
	out = []byte(s.run(command))
	assert.Contains(s, string(out), "node n1 ")
	assert.NotContains(s, string(out), "./standalone", "that program lacks the hooks of the shop")
	s.start(0, "./chapter1")
	s.expectTexts(0, "kept")
}

func (s *shop) undoDeletionWithoutVolume() {
	heavy.OnlyFull(s) // the process waits for the end of the command's lease
	command := s.deleteByMistake()
	s.stop(s.process)
	assert.NoError(s, os.RemoveAll(filepath.Join(s.dir, "data")))

	s.run(command)
	assert.NoError(s, os.RemoveAll(filepath.Join(s.dir, "data")))
	s.env = append(s.env, "RESTORE=true")
	s.start(0, "./chapter1")
	s.expectTexts(0, "kept")
}

func (s *shop) loseDisk() {
	s.stop(s.process)
	out, _ := s.command(s.emergencyCommand("./standalone recover --yes")).CombinedOutput()
	assert.Contains(s, string(out), "start it as before")

	assert.NoError(s, os.RemoveAll(filepath.Join(s.dir, "data")))
	empty := s.start(0, "./chapter1")
	s.awaitOutput(empty, "WARN this node has no data")
	assert.Contains(s, empty.Log(), emergencies)
	s.awaitStatus(0, "/chat/ready", http.StatusServiceUnavailable) // by now, it handles signals
	s.stop(empty)

	s.run(s.emergencyCommand("./standalone restore --take-bucket"))
	s.start(0, "./chapter1")
	s.expectTexts(0, "kept")
}

// deployWithoutVolume starts the next process while the first one still runs.
func (s *shop) deployWithoutVolume() {
	s.env = append(s.env, "RESTORE=true", "BUCKET="+filepath.Join(s.dir, "bucket"))
	s.dir = s.newMachine()
	s.start(1, "./chapter1")
	s.awaitStatus(1, "/", http.StatusOK)
	s.awaitStatus(1, "/chat/ready", http.StatusServiceUnavailable)

	s.send(0, "last")
	s.stop(s.process)
	s.expectTexts(1, "kept", "last")
}

func (s *shop) overlapOnVolume() {
	next := s.start(1, "./chapter2")
	s.awaitOutput(next, "waiting for the old process")
	s.awaitStatus(1, "/healthz", http.StatusOK)
	s.awaitStatus(1, "/chat/ready", http.StatusServiceUnavailable)

	s.send(0, "last")
	s.stop(s.process)
	s.expectTexts(1, "kept", "last")
	s.stop(next)
}

// connectTools gives a secret to a node that has run with the defaults.
func (s *shop) connectTools() {
	s.stop(s.process)
	s.env = append(s.env, "CHAT_CLUSTER_SECRET="+rand.Text()+rand.Text())
	s.process = s.start(0, "./chapter1")
	s.expectTexts(0, "kept")

	status := strings.Replace(findText(s.T, oneProcess, "standalone status"), "localhost:8001", s.addrs[0], 1)
	assert.Contains(s, s.run(status), "n1")
	servers := " --servers " + findAll(`--servers (\S+)`, status)[0]
	s.run("./standalone backup --to monday.backup" + servers)

	s.stop(s.process)
	assert.NoError(s, os.RemoveAll(filepath.Join(s.dir, "data")))
	s.run("./standalone restore --from monday.backup --take-bucket")
	s.start(0, "./chapter1")
	s.expectTexts(0, "kept")
}

// keepOldDisk starts a snapshot of the volume, and accepts the loss.
func (s *shop) keepOldDisk() {
	s.stop(s.process)
	s.run("cp -a data snapshot")
	s.process = s.start(0, "./chapter1")
	s.expectTexts(0, "kept")
	s.stop(s.process)

	s.run("mv data newest")
	s.run("mv snapshot data")
	s.env = append(s.env, "CHAT_CLUSTER_SECRET="+rand.Text()+rand.Text())
	s.start(0, "./chapter1")
	servers := " --servers http://" + s.addrs[0] + "/chat/"
	s.await("the node reports its old disk", func() bool {
		out, _ := s.command("./standalone status" + servers).CombinedOutput() // fails with a critical finding
		return strings.Contains(string(out), "CLUSTER_REPLACED")
	})

	s.run("./standalone take-bucket --yes" + servers)
	s.expectTexts(0, "kept")
}

// shop is the tutorial's program, with a backup and an order that has the
// message "kept". The second address is for the next process of a deployment.
type shop struct {
	*testing.T
	ctx            context.Context
	bin, dir, room string
	addrs, env     []string
	process        *testproc.Process
}

var aliceCookie = http.Header{"Cookie": {"user=alice"}}

func openShop(t *testing.T, bin string, addrs []string) *shop {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	s := &shop{T: t, ctx: ctx, bin: bin, addrs: addrs, env: os.Environ()}
	s.dir = s.newMachine()
	s.process = s.start(0, "./chapter1")
	s.awaitStatus(0, "/chat/ready", http.StatusOK)

	_, page := s.request("POST", addrs[0], "/orders", aliceCookie, "")
	s.room = findAll(`room-key="(order:\w+)"`, page)[0]
	s.send(0, "kept")
	s.await("the backup has a base", func() bool { return s.command("./standalone verify").Run() == nil })
	return s
}

// newMachine returns a directory that has only the programs.
func (s *shop) newMachine() string {
	dir := s.TempDir()
	for _, name := range []string{"standalone", "chapter1", "chapter2"} {
		assert.NoError(s, os.Symlink(filepath.Join(s.bin, name), filepath.Join(dir, name)))
	}
	return dir
}

// emergencyCommand returns line, which the page about emergencies must have.
func (s *shop) emergencyCommand(line string) string {
	s.Helper()
	assert.Contains(s, readDocument(s.T, emergencies), "`"+line+"`")
	return line
}

// command returns a line for a shell that has the settings of that page.
func (s *shop) command(line string) *exec.Cmd {
	c := exec.CommandContext(s.ctx, "sh", "-c", findText(s.T, emergencies, "CHAT_DATA_DIR")+"exec "+line)
	c.Dir = s.dir
	c.Env = slices.Clone(s.env)
	return c
}

func (s *shop) run(line string) string {
	s.Helper()
	out, err := s.command(line).CombinedOutput()
	s.Logf("%s\n%s", line, out)
	assert.NoError(s, err)
	return string(out)
}

func (s *shop) start(addr int, line string) *testproc.Process {
	c := s.command(line)
	c.Env = append(c.Env, "ADDRESS="+s.addrs[addr])
	return testproc.StartWithLog(s.T, c)
}

// stop ends a process as a platform does, and expects no error.
func (s *shop) stop(p *testproc.Process) {
	s.Helper()
	assert.NoError(s, p.Stop(syscall.SIGTERM))
}

func (s *shop) await(condition string, isMet func() bool) {
	s.Helper()
	for tick := time.Tick(200 * time.Millisecond); !isMet(); <-tick {
		assert.NoError(s, s.ctx.Err(), "it is still not true that %s", condition)
	}
}

func (s *shop) awaitOutput(p *testproc.Process, text string) {
	s.Helper()
	s.await("the output has "+text, func() bool { return strings.Contains(p.Log(), text) })
}

func (s *shop) awaitStatus(addr int, path string, want int) {
	s.Helper()
	s.await(fmt.Sprint(path, " responds with ", want), func() bool {
		response, err := http.Get("http://" + s.addrs[addr] + path)
		return err == nil && response.Body.Close() == nil && response.StatusCode == want
	})
}

func (s *shop) request(method, addr, path string, header http.Header, body string) (*http.Response, string) {
	s.Helper()
	r := must.Get(http.NewRequestWithContext(s.ctx, method, "http://"+addr+path, strings.NewReader(body)))
	r.Header.Set("Content-Type", "application/json")
	maps.Copy(r.Header, header)

	response, err := http.DefaultClient.Do(r)
	assert.NoError(s, err)
	defer func() { _ = response.Body.Close() }()
	return response, string(must.Get(io.ReadAll(response.Body)))
}

const messageService = "/chat/raftchat.v1.MessageService/"

func (s *shop) send(addr int, text string) {
	s.Helper()
	s.call(addr, "Send", fmt.Sprintf(`{"target": {"roomKey": %q}, "text": %q}`, s.room, text))
}

// call calls a method as the buyer.
func (s *shop) call(addr int, method, body string) {
	s.Helper()
	response, text := s.request("POST", s.addrs[addr], messageService+method, aliceCookie, body)
	assert.Equal(s, http.StatusOK, response.StatusCode, text)
}

func (s *shop) listMessages(addr string, header http.Header) (code int, text string) {
	s.Helper()
	body := fmt.Sprintf(`{"target": {"roomKey": %q}}`, s.room)
	response, text := s.request("POST", addr, messageService+"ListMessages", header, body)
	return response.StatusCode, text
}

// expectTexts waits for a process, which must accept a message and have each of
// the texts once.
func (s *shop) expectTexts(addr int, texts ...string) {
	s.Helper()
	s.awaitStatus(addr, "/chat/ready", http.StatusOK)
	s.send(addr, "works")

	_, messages := s.listMessages(s.addrs[addr], aliceCookie)
	for _, text := range texts {
		assert.Equal(s, 1, strings.Count(messages, `"`+text+`"`), "%s in %s", text, messages)
	}
}
