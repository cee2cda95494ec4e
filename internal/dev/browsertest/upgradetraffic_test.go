//go:build upgrade && unix

package browsertest

import (
	"bufio"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

// goSender is a process of testdata/upgradeclient, with a room of its own.
type goSender struct {
	t              *testing.T
	name, room     string
	input          io.Closer
	sent, received textLog
	hasStopped     atomic.Bool
}

func startSender(f *fleet, v *version, name string) *goSender {
	t := f.t
	s := &goSender{t: t, name: name}
	user := f.register(s.name)
	s.room = must.Get(user.CreateRoom(t.Context(), s.name)).ID

	cmd := exec.CommandContext(t.Context(), v.client, strings.Join(f.addrs(), ","), user.Token(), s.room, s.name)
	s.input = must.Get(cmd.StdinPipe())
	output := must.Get(cmd.StdoutPipe())
	process := testproc.Start(t, cmd)

	var reader sync.WaitGroup
	t.Cleanup(reader.Wait)
	reader.Go(func() {
		s.read(output)
		if err := process.Wait(); t.Context().Err() == nil {
			t.Errorf("%s has ended: %v", s.name, err)
		}
	})
	return s
}

func (s *goSender) read(output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		switch kind, text, _ := strings.Cut(lines.Text(), " "); kind {
		case "sent":
			s.sent.add(text)
		case "received":
			s.received.add(text)
		case "stopped":
			s.hasStopped.Store(true)
		}
	}
}

// waitForProgress waits for a further message, reply and file.
func (s *goSender) waitForProgress() {
	want := len(s.sent.all()) + 3
	waitUntil(s.t, s.name+" sends and receives", func() bool { return len(s.received.all()) >= want })
}

// stop expects that the subscription has had each message once and in order.
func (s *goSender) stop() {
	must.Do(s.input.Close())
	waitUntil(s.t, s.name+" has stopped", s.hasStopped.Load)

	sent := s.sent.all()
	waitUntil(s.t, s.name+" has its last message", func() bool { return slices.Contains(s.received.all(), sent[len(sent)-1]) })
	assert.Equal(s.t, sent, s.received.all(), "the subscription of %s", s.name)
	s.t.Logf("%s has sent and received %d messages", s.name, len(sent))
}

// checkStored expects that each node has each message once, and its file.
func (s *goSender) checkStored(f *fleet) {
	clients, closeAll := f.dialEach(s.name)
	defer closeAll()

	for _, c := range clients {
		must.Get(c.Room(client.WithConsistency(s.t.Context(), client.Linearizable), s.room)) // the node catches up
		stored := s.readHistory(c, s.room)
		slices.Reverse(stored)
		assert.Equal(s.t, s.sent.all(), stored, "the messages on %s", c)
	}
}

// readHistory returns the texts of a room and of its threads, newest first.
func (s *goSender) readHistory(c nodeClient, room string) (texts []string) {
	ctx := s.t.Context()
	for m, err := range c.History(ctx, client.ToRoom(room), client.Query{}) {
		assert.NoError(s.t, err)
		if m.ThreadID != "" {
			texts = append(texts, s.readHistory(c, m.ThreadID)...)
		}
		texts = append(texts, m.Text)

		if strings.HasSuffix(m.Text, " file") {
			file := must.Get(c.Download(ctx, m.Attachments[0].URI))
			assert.Equal(s.t, m.Text, string(must.Get(io.ReadAll(file))))
			must.Do(file.Close())
		}
	}
	return texts
}

// webhookReceiver records the messages that a sink delivers.
type webhookReceiver struct {
	t     *testing.T
	flags []string // for the nodes
	seen  sync.Map // the IDs of the events
	texts textLog
}

func startWebhook(t *testing.T) *webhookReceiver {
	h := &webhookReceiver{t: t}
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)

	file := filepath.Join(t.TempDir(), "secret")
	must.Do(os.WriteFile(file, []byte("whsec_"+base64.StdEncoding.EncodeToString([]byte(rand.Text()))), 0o600))
	h.flags = []string{"--webhook", server.URL, "--webhook-secret-file", file}
	return h
}

func (h *webhookReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Events []struct {
			ID    string
			Event struct{ Message struct{ Text string } }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	// A new leader may repeat an event, but must give it the same ID.
	for _, e := range body.Events {
		if _, isRepeated := h.seen.LoadOrStore(e.ID, true); !isRepeated {
			h.texts.add(e.Event.Message.Text)
		}
	}
}

// expect expects that each text arrives once and in order.
func (h *webhookReceiver) expect(want []string) {
	waitUntil(h.t, "the webhook has the last message", func() bool { return slices.Contains(h.texts.all(), want[len(want)-1]) })
	got := slices.DeleteFunc(h.texts.all(), func(text string) bool { return !slices.Contains(want, text) })
	assert.Equal(h.t, want, got, "the messages of the webhook")
}

// textLog is a list that is safe for concurrent use.
type textLog struct {
	mu    sync.Mutex // guards texts
	texts []string
}

func (l *textLog) add(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.texts = append(l.texts, text)
}

func (l *textLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.texts)
}
