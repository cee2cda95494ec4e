package readmetest

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testproc"
)

// readQuickstart returns the source of one of the README's programs.
func readQuickstart(t *testing.T, name string) string {
	t.Helper()
	return readDocument(t, "examples/quickstart/"+name+"/main.go")
}

// TestQuickstart_Excerpts expects that each block of Go in the README and in
// the walk-through is an excerpt of a program that TestInstall runs. The
// indentation may differ, and a line "// ..." stands for omitted lines.
func TestQuickstart_Excerpts(t *testing.T) {
	calls := map[string]string{"http": "node.Handler(", "grpc": "node.Register(", "client": "client.Dial("}
	documents := readDocument(t, readme) + readDocument(t, examples)
	assert.Equal(t, len(calls), strings.Count(documents, "```go\n"), "each block of Go must run")

	indentation := regexp.MustCompile(`(?m)^\t+`)
	for name, call := range calls {
		excerpt := indentation.ReplaceAllString(findBlock(t, "go", call), "")
		source := indentation.ReplaceAllString(readQuickstart(t, name), "")
		for lines := range strings.SplitSeq(excerpt, "// ...\n") {
			_, rest, found := strings.Cut(source, "\n"+lines)
			assert.True(t, found, "examples/quickstart/%s lacks these lines of the excerpt:\n%s", name, lines)
			source = rest
		}
	}
}

// checkGRPCPrograms builds the README's gRPC server and client in the module in
// dir, and follows the walk-through with them. standalone is the path of that
// program, which contains the terminal client.
func checkGRPCPrograms(t *testing.T, dir string, env []string, standalone string) {
	q := buildQuickstart(t, dir, env)
	lines := strings.Split(findBlock(t, "sh", "quickstart/grpc"), "\n")
	nodeLines := lines[:3]
	clientLine := lines[3]

	// The secret has no default that somebody could deploy.
	out, err := q.command(nodeLines[0]).CombinedOutput()
	assert.Error(t, err)
	assert.Contains(t, string(out), "openssl rand")

	createSecret := exec.CommandContext(t.Context(), "sh", "-ec", findBlock(t, "sh", "openssl"))
	createSecret.Dir = q.dir
	out, err = createSecret.CombinedOutput()
	assert.NoError(t, err, "%s", out)

	nodes := q.startAll(nodeLines)
	client := q.start(clientLine)
	q.awaitMoreMessages(client)

	// The leader crashes, and returns.
	leader := q.awaitLeader(nodes)
	assert.NoError(t, nodes[leader].Process.Kill())
	assert.Error(t, nodes[leader].Wait())
	q.awaitMoreMessages(client)
	nodes[leader] = q.start(nodeLines[leader])
	q.awaitOutput(nodes[leader], "the leader")

	// The next leader shuts down, so the quorum needs the restarted node.
	leader = q.awaitLeader(nodes)
	q.stop(nodes[leader])
	q.awaitMoreMessages(client)

	typed := findAll("`((?:register|send) .*?)`", readDocument(t, examples))
	q.chatInTerminal(standalone, typed...)
	q.awaitOutput(client, `alice: "hi"`)

	// Everything runs a second time, with the data of the first time.
	assert.NoError(t, client.Process.Kill())
	for _, node := range slices.Delete(nodes, leader, leader+1) {
		q.stop(node)
	}
	q.startAll(nodeLines)
	q.awaitMoreMessages(q.start(clientLine))
	assert.Contains(t, q.chatInTerminal(standalone, "login alice "+password, "messages bob"), "alice: hi")
}

// quickstart is a shell in which the README's gRPC programs are built.
type quickstart struct{ *shell }

func buildQuickstart(t *testing.T, dir string, env []string) quickstart {
	t.Helper()
	q := quickstart{&shell{t: t, dir: t.TempDir(), ports: map[string]string{}}}
	for _, name := range []string{"grpc", "client"} {
		writeFile(t, filepath.Join(dir, name, "main.go"), q.replacePorts(readQuickstart(t, name)))
	}

	goRun(t, dir, env, "build", "-ldflags=-s -w", "-o", q.dir+"/quickstart/", "./grpc", "./client")
	return q
}

func (q quickstart) start(line string) *testproc.Process {
	return testproc.StartWithLog(q.t, q.command(line))
}

func (q quickstart) startAll(lines []string) (processes []*testproc.Process) {
	for _, line := range lines {
		processes = append(processes, q.start(line))
	}
	return processes
}

// stop expects that a node shuts down without an error, and without waiting for
// its deadline.
func (q quickstart) stop(node *testproc.Process) {
	q.t.Helper()
	start := time.Now()
	assert.NoError(q.t, node.Stop(syscall.SIGTERM))
	assert.True(q.t, time.Since(start) < 10*time.Second, "the shutdown has reached its deadline")
}

// chatInTerminal types lines into the terminal client, and returns the output.
// It uses the same client in standalone, which is linked already.
func (q quickstart) chatInTerminal(standalone string, typed ...string) string {
	q.t.Helper()
	const run = "CGO_ENABLED=0 go run ./examples/cli"
	line := strings.Replace(findBlock(q.t, "sh", run), run, "client", 1)
	c := exec.CommandContext(q.t.Context(), standalone, strings.Fields(q.replacePorts(line))...)
	c.Stdin = strings.NewReader(strings.Join(typed, "\n"))

	out, err := c.CombinedOutput()
	q.t.Logf("%s%s", line, out)
	assert.NoError(q.t, err)
	return string(out)
}

// awaitLeader returns the index of the node whose last report says that it
// leads, and how to kill it.
func (q quickstart) awaitLeader(nodes []*testproc.Process) (leader int) {
	q.t.Helper()
	leads := func(node *testproc.Process) bool {
		reports := findAll(`:\d\d (th.* leader.*)`, node.Log())
		want := fmt.Sprint("this node is the leader; try: kill -9 ", node.Process.Pid)
		return len(reports) > 0 && reports[len(reports)-1] == want
	}

	q.await("a node leads", func() bool {
		leader = slices.IndexFunc(nodes, leads)
		return leader >= 0
	})
	return leader
}

// awaitMoreMessages waits for two more messages of the client, because the
// first may be under way already. No number may be missing or repeated.
func (q quickstart) awaitMoreMessages(client *testproc.Process) {
	q.t.Helper()
	numbers := func() []string { return findAll(`bob: "hello (\d+)"`, client.Log()) }
	want := len(numbers()) + 2
	q.await("the client prints two more messages", func() bool { return len(numbers()) >= want })

	for i, number := range numbers() {
		assert.Equal(q.t, strconv.Itoa(i+1), number)
	}
}

func (q quickstart) awaitOutput(p *testproc.Process, text string) {
	q.t.Helper()
	q.await("the output has "+text, func() bool { return strings.Contains(p.Log(), text) })
}

func (q quickstart) await(condition string, isMet func() bool) {
	q.t.Helper()
	ctx, cancel := context.WithTimeout(q.t.Context(), time.Minute)
	defer cancel()
	for tick := time.Tick(50 * time.Millisecond); !isMet(); <-tick {
		assert.NoError(q.t, ctx.Err(), "it is still not true that %s", condition)
	}
}
