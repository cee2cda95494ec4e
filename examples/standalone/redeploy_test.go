//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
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

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/s3test"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

// subscribeScript keeps one subscription of the JavaScript client open, and prints
// the cursor and the text of each message.
const subscribeScript = `
import { readFileSync } from "node:fs";

const script = readFileSync("../../rpc/web/ui/dist/client.js", "base64");
const { Client } = await import("data:text/javascript;base64," + script);

const [token, cursor, ...endpoints] = process.argv.slice(1);
for await (const event of new Client({ endpoints, token }).events({ cursor })) {
  if (event.kind.case === "message") console.log(event.cursor, event.kind.value.text);
}
`

// redeployment replaces a process without a volume, and records what the programs
// around it see.
type redeployment struct {
	*testing.T
	ctx                  context.Context
	dir, bucket, webhook string
	ports                []int // the processes take turns

	mu           sync.Mutex // guards the fields below
	acknowledged []string
	longestSend  time.Duration
	inGo, inJS   []string          // the cursor and the text of each message
	textOf       map[string]string // by the ID of a webhook's element
}

// TestRedeploy deploys a node without a volume again and again, while four senders
// write. Each process starts with an empty directory before the old one stops, and
// every tenth one is killed. No operator acts. A subscription in Go, one in
// JavaScript and a webhook must each receive every message, with one ID.
func TestRedeploy(t *testing.T) {
	heavy.Only(t)
	s3 := s3test.StartMinIO(t)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	d := &redeployment{
		T:      t,
		ctx:    ctx,
		dir:    t.TempDir(),
		bucket: s3.URL("prod"),
		ports:  testport.Successive(t, 2),
		textOf: map[string]string{},
	}
	receiver := httptest.NewServer(http.HandlerFunc(d.receiveWebhook))
	defer receiver.Close()
	d.webhook = receiver.URL

	process := d.startProcess(0)
	alice := d.logIn()
	room := client.ToRoom(must.Get(alice.CreateRoom(ctx, "general")).ID)
	var programs sync.WaitGroup
	defer programs.Wait()
	defer cancel()
	d.subscribe(alice, &programs)

	load, endLoad := context.WithCancel(ctx)
	var senders sync.WaitGroup
	defer senders.Wait()
	defer endLoad()
	for sender := range 4 {
		senders.Go(func() { d.keepSending(load, alice, room, sender) })
	}

	deployments := heavy.Choose(2, 20)
	for i := 1; i <= deployments; i++ {
		next := d.startProcess(i)
		d.awaitSends(40)
		if i%10 == 0 {
			process.Kill()
		} else {
			assert.NoError(t, process.Stop(syscall.SIGTERM))
		}
		assert.NoError(t, os.RemoveAll(d.dataDir(i-1)))

		process = next
		d.awaitSends(20)
	}
	endLoad()
	senders.Wait()

	var history []string
	for m, err := range alice.History(ctx, room, client.Query{OldestFirst: true}) {
		assert.NoError(t, err)
		history = append(history, m.Text)
	}
	d.expectEverywhere(history)
	t.Logf("%d messages through %d deployments; the longest send took %v", len(history), deployments, d.longestSend)
}

func (d *redeployment) dataDir(number int) string { return filepath.Join(d.dir, fmt.Sprint(number)) }

func (d *redeployment) startProcess(number int) *testproc.Process {
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("s", 32)))
	return startProcessWithEnv(d.T, nil, []string{"CHAT_WEBHOOK_SECRET=" + secret},
		"--id", "a", "--port", fmt.Sprint(d.ports[number%2]), "--data-dir", d.dataDir(number),
		"--bucket", d.bucket, "--backup-window", "1h", "--restore", "--webhook", d.webhook)
}

// addresses formats both ports.
func (d *redeployment) addresses(format string) (addresses []string) {
	for _, port := range d.ports {
		addresses = append(addresses, fmt.Sprintf(format, port))
	}
	return addresses
}

func (d *redeployment) logIn() *client.Client {
	c := must.Get(client.Dial(d.ctx, d.addresses("localhost:%d")))
	d.Cleanup(func() { _ = c.Close() })
	must.Get(c.Register(d.ctx, "alice", disasterPassword))
	must.Get(c.Login(d.ctx, "alice", disasterPassword))
	return c
}

// subscribe opens both subscriptions at the same position.
func (d *redeployment) subscribe(c *client.Client, programs *sync.WaitGroup) {
	events := must.Get(c.Subscribe(d.ctx, client.SubscribeOptions{}))
	args := []string{"--input-type=module", "--eval", subscribeScript, "--", c.Token(), events.Cursor()}
	cmd := exec.CommandContext(d.ctx, "node", append(args, d.addresses("http://localhost:%d/chat")...)...)
	lines := bufio.NewScanner(must.Get(cmd.StdoutPipe()))
	testproc.Start(d.T, cmd)

	programs.Go(func() {
		for lines.Scan() {
			d.update(func() { d.inJS = append(d.inJS, lines.Text()) })
		}
		if d.ctx.Err() == nil {
			d.Error("the subscription in JavaScript has ended")
		}
	})
	programs.Go(func() {
		for e, err := range events.All(d.ctx) {
			if err != nil {
				d.Errorf("the subscription in Go has ended: %v", err)
			} else if e.Kind == client.MessageSent {
				d.update(func() { d.inGo = append(d.inGo, e.Cursor+" "+e.Message.Text) })
			}
		}
	})
}

func (d *redeployment) receiveWebhook(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Events []struct {
			ID    string
			Event struct{ Message *struct{ Text string } }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil { // its sender was killed
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	for _, e := range body.Events {
		if m := e.Event.Message; m != nil {
			d.update(func() { d.textOf[e.ID] = m.Text })
		}
	}
}

// keepSending sends messages until load ends. It lets the last send finish.
func (d *redeployment) keepSending(load context.Context, c *client.Client, room client.Target, sender int) {
	for i := 0; wait.Sleep(load, 50*time.Millisecond); i++ {
		text := fmt.Sprint(sender, "-", i)
		start := time.Now()
		if _, err := c.Send(d.ctx, room, client.Draft{Text: text}); err != nil {
			d.Errorf("send %s: %v", text, err)
			return
		}

		d.update(func() {
			d.acknowledged = append(d.acknowledged, text)
			d.longestSend = max(d.longestSend, time.Since(start))
		})
	}
}

func (d *redeployment) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

// until waits for a condition on the guarded fields.
func (d *redeployment) until(condition string, isMet func() bool) {
	d.Helper()
	for isDone := false; !isDone; d.update(func() { isDone = isMet() }) {
		if !wait.Sleep(d.ctx, 20*time.Millisecond) || d.Failed() {
			d.Fatalf("it is still not true that %s", condition)
		}
	}
}

func (d *redeployment) awaitSends(count int) {
	d.Helper()
	d.update(func() { count += len(d.acknowledged) })
	d.until("more messages are acknowledged", func() bool { return len(d.acknowledged) >= count })
}

// expectEverywhere compares the history with what each program has seen.
func (d *redeployment) expectEverywhere(history []string) {
	end := time.Now().Add(time.Minute)
	d.until("all programs have all messages", func() bool {
		return min(len(d.inGo), len(d.inJS), len(d.textOf)) >= len(history) || time.Now().After(end)
	})

	d.mu.Lock()
	defer d.mu.Unlock()
	d.Logf("of %d messages, Go has received %d, JavaScript %d, and the webhook %d",
		len(history), len(d.inGo), len(d.inJS), len(d.textOf))
	var texts []string
	for _, line := range d.inGo {
		_, text, _ := strings.Cut(line, " ")
		texts = append(texts, text)
	}
	assert.Equal(d, history, texts)
	assert.Equal(d, d.inGo, d.inJS)

	sorted := slices.Sorted(slices.Values(history))
	assert.Equal(d, sorted, slices.Sorted(slices.Values(d.acknowledged)))
	assert.Equal(d, sorted, slices.Sorted(maps.Values(d.textOf)))
}
