//go:build unix

package readmetest

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

const emergencies = "examples/docs/howto/emergency.md"

// TestEmergencies runs the commands of the page unchanged, in a shell. Each
// situation has a cluster of its own.
func TestEmergencies(t *testing.T) {
	heavy.Only(t)
	t.Parallel() // it mostly waits, as TestPython_Failover does
	situations := map[string]func(p *production, command string){
		"One node is lost":   loseOne,
		"The quorum is lost": loseMajority,
		"All nodes are lost": loseAll,
		"A wrong deletion":   undoDeletion,
		"A drill":            drill,
	}
	rows := regexp.MustCompile("(?m)^\\| \\[(.+?)\\]\\S+ \\| `(.+?)` \\|").FindAllStringSubmatch(readDocument(t, emergencies), -1)
	assert.Equal(t, len(situations), len(rows))

	testproc.Standalone(t) // before the deadlines of the situations begin

	var all sync.WaitGroup // the situations mostly wait, so -parallel must not limit them
	for _, row := range rows {
		all.Go(func() {
			t.Run(row[1], func(t *testing.T) { situations[row[1]](startProduction(t), row[2]) })
		})
	}
	all.Wait()
}

func loseOne(p *production, command string) {
	p.lose(0)
	p.awaitAdvice(0, command)
	p.nodes[0] = p.start(0, command)
	p.expectHealthy("kept")
}

func loseMajority(p *production, command string) {
	p.expectTexts(p.addrs[1], "kept") // the message has reached the survivor
	p.lose(0, 2)
	p.awaitAdvice(1, command)
	p.stop(syscall.SIGTERM, 1)
	p.run(1, command)
	p.startAll("./standalone node")
	p.expectHealthy("kept")
}

func loseAll(p *production, command string) {
	p.lose(0, 1, 2)
	p.awaitAdvice(0, command)
	p.nodes[0] = p.start(0, "./standalone node")
	p.await("the empty node waits", func() bool { return strings.Contains(p.status(0), "WAITING_FOR_NODES") })
	p.awaitAdvice(0, command)
	p.stop(syscall.SIGTERM, 0)
	p.startAll(command)
	p.expectHealthy("kept")
}

func undoDeletion(p *production, command string) {
	p.env = append(p.env, "BEFORE="+time.Now().Format(time.RFC3339Nano))
	p.run(0, "./standalone admin delete-room "+p.room+" --yes --secret-file cluster.secret --servers "+p.addrs[0])
	p.awaitBackup()

	assert.Error(p, p.command(0, command).Run(), "the node still runs")
	p.stop(syscall.SIGTERM, 0, 1, 2)
	p.run(0, command)
	_, err := os.Stat(filepath.Join(p.dirs[0], "data.before-recover-1", "node.json"))
	assert.NoError(p, err)

	for _, dir := range p.dirs[1:] {
		assert.NoError(p, os.Rename(filepath.Join(dir, "data"), filepath.Join(dir, "old")))
	}
	p.startAll("./standalone node")
	p.await("alice can log in", func() bool {
		c := p.dial(p.addrs[0], "")
		_, err := c.Login(p.ctx, "alice", password)
		p.token = c.Token()
		return err == nil
	})
	p.expectHealthy("kept")
}

// drill runs on the machine of a running node, with all of its settings.
func drill(p *production, command string) {
	tmp := p.TempDir()
	p.env = append(p.env, "TMPDIR="+tmp)
	copied := p.start(0, command+" >drill.out")
	var out []byte
	p.await("the copy is ready", func() bool {
		out, _ = os.ReadFile(filepath.Join(p.dirs[0], "drill.out")) // may not exist yet
		return strings.Contains(string(out), "drill is ready")
	})
	p.Logf("%s", out)

	addr := findAll(`--servers (\S+)`, string(out))[0]
	_, err := p.dial(addr, "").Login(p.ctx, "alice", password)
	assert.NoError(p, err)
	p.send(addr, "only in the copy")
	p.expectTexts(addr, "kept", "only in the copy")
	p.send(p.addrs[0], "only in production")
	p.expectHealthy("kept", "only in production")

	assert.Contains(p, p.run(0, "./standalone diagnose --secret-file cluster.secret --servers "+p.addrs[0]), "no problems")
	assert.Error(p, p.command(0, "./standalone members --secret-file cluster.secret --servers "+addr).Run())
	assert.Contains(p, p.run(0, "./standalone verify"), "no corruption")
	assert.True(p, p.sendsPushes(p.addrs[0]))
	assert.False(p, p.sendsPushes(addr))

	// Even a lease that has ended is not taken.
	p.stop(syscall.SIGTERM, 0, 1, 2)
	before := p.readBucket()
	_, err = p.dial(addr, p.token).Upload(p.ctx, strings.NewReader("file"), client.UploadOptions{Name: "a.txt"})
	assert.Error(p, err)
	assert.NoError(p, copied.Stop(os.Interrupt))
	assert.Equal(p, before, p.readBucket())
	left, err := os.ReadDir(tmp)
	assert.NoError(p, err)
	assert.Zero(p, len(left))
}

// production is a cluster of three processes, whose backup has the message
// "kept". Each node has a directory that stands for its machine.
type production struct {
	*testing.T
	ctx                 context.Context
	addrs, dirs, env    []string
	nodes               [3]*testproc.Process
	bucket, room, token string
	export              string // the line of the page that selects the settings
}

func startProduction(t *testing.T) *production {
	addrs := []string{testport.Addr(t), testport.Addr(t), testport.Addr(t)}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	p := &production{T: t, ctx: ctx, addrs: addrs, bucket: t.TempDir(), export: readBlocks(t, emergencies)[0].text}
	secret := rand.Text() + rand.Text()
	p.env = append(os.Environ(), "CHAT_BACKUP_KEY="+strings.Repeat("5e", 32), "CHAT_PUSH_SECRET="+secret)

	configure := func(i int, more string) {
		writeFile(t, filepath.Join(p.dirs[i], "node.json"), fmt.Sprintf(`{"id": "n%d", "data-dir": "data", "bucket": %q,
			"backup-window": "1h", "heartbeat": "1s", "push": "mailto:a@example.com",
			"servers": {"n0": %q, "n1": %q, "n2": %q}%s}`, i, p.bucket, addrs[0], addrs[1], addrs[2], more))
	}
	for i := range addrs {
		p.dirs = append(p.dirs, t.TempDir())
		linkStandalone(t, p.dirs[i])
		assert.NoError(t, os.WriteFile(filepath.Join(p.dirs[i], "cluster.secret"), []byte(secret), 0o600))
		configure(i, "")
	}

	p.startAll("./standalone node")
	p.awaitTolerance()
	for i := range addrs { // as deploy.md recommends
		configure(i, fmt.Sprintf(`, "join": %q`, strings.Join(addrs, ",")))
	}

	alice := p.dial(addrs[0], "")
	_, err := alice.Register(ctx, "alice", password)
	assert.NoError(t, err)
	_, err = alice.Login(ctx, "alice", password)
	assert.NoError(t, err)
	room, err := alice.CreateRoom(ctx, "plans")
	assert.NoError(t, err)
	p.room = room.ID
	p.token = alice.Token()

	p.send(addrs[0], "kept")
	p.awaitBackup()
	return p
}

// command returns a line for the shell on machine i.
func (p *production) command(i int, line string) *exec.Cmd {
	c := exec.CommandContext(p.ctx, "sh", "-c", p.export+"exec "+line)
	c.Dir = p.dirs[i]
	c.Env = p.env
	return c
}

func (p *production) run(i int, line string) string {
	p.Helper()
	out, err := p.command(i, line).CombinedOutput()
	p.Logf("%s\n%s", line, out)
	assert.NoError(p, err)
	return string(out)
}

func (p *production) start(i int, line string) *testproc.Process {
	c := p.command(i, line)
	c.Stdout = p.Output()
	c.Stderr = c.Stdout
	return testproc.Start(p.T, c)
}

func (p *production) startAll(line string) {
	for i := range p.nodes {
		p.nodes[i] = p.start(i, line)
	}
}

func (p *production) stop(signal syscall.Signal, nodes ...int) {
	for _, i := range nodes {
		assert.NoError(p, p.nodes[i].Process.Signal(signal))
	}
	for _, i := range nodes {
		_ = p.nodes[i].Wait() // it may have been killed
	}
}

// lose kills nodes, and deletes their data.
func (p *production) lose(nodes ...int) {
	p.stop(syscall.SIGKILL, nodes...)
	for _, i := range nodes {
		assert.NoError(p, os.RemoveAll(filepath.Join(p.dirs[i], "data")))
	}
}

func (p *production) await(condition string, isMet func() bool) {
	p.Helper()
	for tick := time.Tick(500 * time.Millisecond); !isMet(); <-tick {
		assert.NoError(p, p.ctx.Err(), "it is still not true that %s", condition)
	}
}

func (p *production) status(i int) string {
	out, _ := p.command(i, "./standalone status").CombinedOutput() // fails with a critical finding
	return string(out)
}

// awaitAdvice waits until status prints a command and the name of the page.
func (p *production) awaitAdvice(i int, command string) {
	p.Helper()
	var out string
	p.await("status advises "+command, func() bool {
		out = p.status(i)
		return strings.Contains(out, "  "+command+"\n")
	})
	p.Log(out)
	assert.Contains(p, out, emergencies)
}

func (p *production) awaitTolerance() {
	p.Helper()
	p.await("all nodes vote", func() bool { return strings.Contains(p.status(0), "tolerates 1 further failure") })
}

func (p *production) awaitBackup() {
	p.Helper()
	p.await("the backup is complete", func() bool { return strings.Contains(p.status(0), "has every change, and goes back") })
}

func (p *production) dial(addr, token string) *client.Client {
	c, err := client.Dial(p.ctx, []string{addr}, client.WithoutDiscovery(), client.WithToken(token))
	assert.NoError(p, err)
	p.Cleanup(func() { _ = c.Close() })
	return c
}

func (p *production) send(addr, text string) {
	p.Helper()
	_, err := p.dial(addr, p.token).Send(p.ctx, client.ToRoom(p.room), client.Draft{Text: text})
	assert.NoError(p, err)
}

func (p *production) expectTexts(addr string, want ...string) {
	p.Helper()
	var got []string
	ctx := client.WithConsistency(p.ctx, client.Linearizable) // a new client does not know what others have written
	for m, err := range p.dial(addr, p.token).History(ctx, client.ToRoom(p.room), client.Query{}) {
		assert.NoError(p, err)
		if m.Text != "" {
			got = append(got, m.Text)
		}
	}
	assert.Equal(p, want, slices.Sorted(slices.Values(got)))
}

// expectHealthy expects three voters that accept a message, and then have it
// and the given texts.
func (p *production) expectHealthy(texts ...string) {
	p.Helper()
	p.awaitTolerance()
	p.send(p.addrs[0], "works")
	for _, addr := range p.addrs {
		p.expectTexts(addr, append(texts, "works")...)
	}
}

// sendsPushes reports whether a node has the key for push notifications.
func (p *production) sendsPushes(addr string) bool {
	response, err := http.Get("http://" + addr + "/chat/session.json")
	assert.NoError(p, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	assert.NoError(p, err)
	assert.Equal(p, http.StatusOK, response.StatusCode)
	return strings.Contains(string(text), "pushKey")
}

// readBucket returns the contents of all objects by their paths.
func (p *production) readBucket() map[string]string {
	objects := map[string]string{}
	assert.NoError(p, filepath.WalkDir(p.bucket, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		objects[path] = string(content)
		return err
	}))
	return objects
}
