//go:build linux && (heavy || full)

package proxytest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const password = "correct horse"

// The flows of messages that traffic records.
const (
	goSent, goReceived = "Go sent", "Go received"
	jsSent, jsReceived = "JavaScript sent", "JavaScript received"

	// The JavaScript client would hide a proxy that rejects sockets.
	socketReceived = "socket received"
)

var flows = []string{goSent, goReceived, jsSent, jsReceived, socketReceived}

// traffic is a conversation of alice and bob. alice sends with a Go client. bob
// sends with the JavaScript client, and subscribes with both clients and with a
// plain WebSocket. Each sender sends ten messages a second.
type traffic struct {
	t       *testing.T
	alice   *client.Client
	events  chan flowEvent
	stop    chan struct{} // ends the sends of alice
	jsInput io.Closer     // ends the sends of bob

	// Only the goroutine of the test uses the fields below.
	texts   map[string][]string  // by flow
	last    map[string]time.Time // by flow
	pauses  map[string]time.Duration
	stopped int // number of senders
}

// flowEvent is a message in a flow, a failure, or without both the end of a
// sender.
type flowEvent struct {
	flow, text string
	err        error
	time       time.Time
}

func startTraffic(t *testing.T, d *deployment) *traffic {
	t.Helper()
	ctx := t.Context()
	var goroutines sync.WaitGroup
	t.Cleanup(goroutines.Wait)
	bob := logIn(t, d, "bob")
	tr := &traffic{
		t:      t,
		alice:  logIn(t, d, "alice"),
		events: make(chan flowEvent, 10_000),
		stop:   make(chan struct{}),
		texts:  map[string][]string{},
		last:   map[string]time.Time{},
		pauses: map[string]time.Duration{},
	}

	subscription, err := bob.Subscribe(ctx, client.SubscribeOptions{})
	assert.NoError(t, err)
	goroutines.Go(func() { tr.receive(ctx, subscription) })

	subscribed := make(chan struct{})
	goroutines.Go(func() { tr.receiveOnSockets(ctx, d, bob.Token(), sync.OnceFunc(func() { close(subscribed) })) })
	select {
	case <-subscribed:
	case <-time.After(waitTimeout):
		t.Fatal("the proxy does not pass on a WebSocket")
	}

	script, err := os.ReadFile("testdata/bob.mjs")
	assert.NoError(t, err)
	d.writeFile("bob.mjs", string(script))
	d.writeFile("client.mjs", d.get("https://"+d.addr+"/chat/client.js"))
	js := d.command("node", "bob.mjs", "https://"+d.addr+"/chat", password)
	js.Env = append(os.Environ(), "NODE_EXTRA_CA_CERTS=cert.pem")
	tr.jsInput, err = js.StdinPipe()
	assert.NoError(t, err)
	output, err := js.StdoutPipe()
	assert.NoError(t, err)
	testproc.Start(t, js)

	goroutines.Go(func() { tr.readJavaScript(output) })
	tr.waitUntil("the JavaScript client has subscribed", func() bool { return len(tr.texts[jsSent]) > 0 })
	goroutines.Go(func() { tr.send(ctx) })
	return tr
}

func logIn(t *testing.T, d *deployment, name string) *client.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	c, err := client.Dial(ctx, []string{d.addr}, client.WithTLS(d.tls), client.WithoutDiscovery())
	assert.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() }) // the test has its result

	_, err = c.Register(ctx, name, password)
	assert.NoError(t, err)
	_, err = c.Login(ctx, name, password)
	assert.NoError(t, err)
	return c
}

func (tr *traffic) report(flow, text string, err error) {
	tr.events <- flowEvent{flow, text, err, time.Now()}
}

func (tr *traffic) send(ctx context.Context) {
	for i := 0; ctx.Err() == nil; i++ {
		text := fmt.Sprintf("go-%d", i)
		_, err := tr.alice.Send(ctx, client.ToUser("bob"), client.Draft{Text: text})
		tr.report(goSent, text, err)
		select {
		case <-time.After(100 * time.Millisecond):
		case <-tr.stop:
			tr.report(goSent, "", nil)
			return
		}
	}
}

func (tr *traffic) receive(ctx context.Context, s *client.Subscription) {
	for event, err := range s.All(ctx) {
		if err != nil || event.Kind == client.MessageSent {
			tr.report(goReceived, event.Message.Text, err)
		}
	}
}

// receiveOnSockets subscribes on a new socket after each failure. It calls
// onFrame for each frame.
func (tr *traffic) receiveOnSockets(ctx context.Context, d *deployment, token string, onFrame func()) {
	for cursor := ""; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		s, err := d.dialSocket("127.0.0.1", "")
		if err != nil {
			continue
		}
		stop := context.AfterFunc(ctx, func() { _ = s.Close() }) // the test has its result

		_, err = s.Start("EventService/Subscribe", &chatpb.SubscribeRequest{Cursor: cursor}, &chatpb.SocketRequest{Token: &token})
		for err == nil {
			var r *chatpb.SocketResponse
			if r, err = s.Receive(); r.GetFrame() == nil {
				break
			}
			cursor = r.GetFrame().Cursor
			onFrame()
			for _, e := range r.GetFrame().Events {
				if m := e.GetMessage(); m != nil {
					tr.report(socketReceived, m.Text, nil)
				}
			}
		}

		stop()
		_ = s.Close() // it has failed
	}
}

func (tr *traffic) readJavaScript(output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		verb, text, _ := strings.Cut(lines.Text(), " ")
		tr.report("JavaScript "+verb, text, nil)
	}
	tr.report(jsReceived, "", io.ErrUnexpectedEOF)
}

// waitUntil records events until a condition is true.
func (tr *traffic) waitUntil(what string, isDone func() bool) {
	tr.t.Helper()
	for timeout := time.After(waitTimeout); !isDone(); {
		select {
		case <-timeout:
			tr.t.Fatalf("waited in vain until %s; the last events were at %v", what, tr.last)
		case e := <-tr.events:
			switch {
			case e.err != nil:
				tr.t.Fatalf("while waiting until %s: %s %s: %v", what, e.flow, e.text, e.err)
			case e.text == "":
				tr.stopped++
			default:
				if last, ok := tr.last[e.flow]; ok {
					tr.pauses[e.flow] = max(tr.pauses[e.flow], e.time.Sub(last).Round(time.Millisecond))
				}
				tr.texts[e.flow] = append(tr.texts[e.flow], e.text)
				tr.last[e.flow] = e.time
			}
		}
	}
}

// waitForProgress waits until each flow has some more messages, and logs the
// longest pauses.
func (tr *traffic) waitForProgress(after string) {
	tr.t.Helper()
	tr.waitUntil("all events are recorded", func() bool { return len(tr.events) == 0 })
	before := maps.Clone(tr.texts)
	tr.waitUntil("messages flow after "+after, func() bool {
		return !slices.ContainsFunc(flows, func(flow string) bool { return len(tr.texts[flow]) < len(before[flow])+15 })
	})
	tr.t.Logf("the longest pauses after %s: %v", after, tr.pauses)
	clear(tr.pauses)
}

// finish stops the senders, and checks that all subscribers have each
// acknowledged message once, and in the same order.
func (tr *traffic) finish() {
	tr.t.Helper()
	close(tr.stop)
	assert.NoError(tr.t, tr.jsInput.Close())
	tr.waitUntil("the senders have stopped", func() bool { return tr.stopped == 2 })

	_, err := tr.alice.Send(tr.t.Context(), client.ToUser("bob"), client.Draft{Text: "end"})
	assert.NoError(tr.t, err)
	tr.waitUntil("the last message has arrived", func() bool {
		return slices.Contains(tr.texts[goReceived], "end") && slices.Contains(tr.texts[jsReceived], "end") &&
			slices.Contains(tr.texts[socketReceived], "end")
	})

	sent := slices.Sorted(slices.Values(slices.Concat(tr.texts[goSent], tr.texts[jsSent], []string{"end"})))
	if got := slices.Sorted(slices.Values(tr.texts[goReceived])); !slices.Equal(got, sent) {
		tr.t.Errorf("the Go client has received %v, want %v", got, sent)
	}
	for _, flow := range []string{jsReceived, socketReceived} {
		if !slices.Equal(tr.texts[flow], tr.texts[goReceived]) {
			tr.t.Errorf("%s %v, but %s %v", flow, tr.texts[flow], goReceived, tr.texts[goReceived])
		}
	}
}
