//go:build linux && (heavy || full || race)

package faulttest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/testenv"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// shopVariable has the ID, the directory, the address and the seeds of a child
// process that runs a shop.
const shopVariable = "CHAT_TEST_SHOP"

// shopAnswer is what the bot of a shop streams, word by word.
const shopAnswer = "Your order is on its way, and should arrive within three days."

// The signals select the order in which a shop stops.
const serverFirst, drainFirst = syscall.SIGTERM, syscall.SIGINT

// TestHTTPOnly runs three processes that have only an http.Server. It kills the
// leader, and then restarts the processes one after the other, during orders
// and streamed answers. Nothing may be lost or duplicated, and the restarts may
// fail no order and cut no answer.
func TestHTTPOnly(t *testing.T) {
	if args := testenv.Split(os.Getenv(shopVariable)); len(args) > 0 {
		assert.NoError(t, runShop(args[0], args[1], args[2], args[3:]))
		return
	}

	s := startShops(t)
	duringKill := s.orderDuring(func() { s.restart(s.leader(), syscall.SIGKILL) })
	s.checkOrders(duringKill, true)

	duringRestarts := s.orderDuring(func() {
		for _, stop := range []syscall.Signal{serverFirst, drainFirst} {
			leader := s.leader()
			for i := range s.addrs {
				s.restart((leader+2+i)%3, stop) // a follower, the leader, and the third
			}
		}
	})
	s.checkOrders(duringRestarts, false)
}

// runShop is the application.
func runShop(id, dir, addr string, seeds []string) error {
	stopping := make(chan os.Signal, 1)
	signal.Notify(stopping, serverFirst, drainFirst)
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}

	node, err := chat.New(chat.Options{
		NodeID:          id,
		DataDir:         dir,
		Advertise:       "http://" + addr + "/chat/",
		Seeds:           seeds,
		BootstrapExpect: 3,
		ClusterSecret:   bytes.Repeat([]byte("s"), 32),
		Bots:            map[string]chat.Bot{"bot": {Answer: streamShopAnswer}},
	})
	if err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.Handle("/chat/", node.Handler("/chat/"))
	mux.HandleFunc("/leader", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, node.Status().Leader) })
	mux.HandleFunc("/orders/{key}", func(w http.ResponseWriter, r *http.Request) {
		if err := serveOrder(w, r, node); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(l) }()

	if stop := <-stopping; stop == drainFirst {
		err = node.Drain(context.Background())
	}
	shutdownErr := server.Shutdown(context.Background())
	return errors.Join(err, shutdownErr, node.Close())
}

func streamShopAnswer(_ context.Context, _ chat.Question, a *chat.Answer) error {
	for word := range strings.SplitAfterSeq(shopAnswer, " ") {
		if _, err := io.WriteString(a, word); err != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond) // the work of a language model
	}
	return nil
}

// serveOrder creates a room with a card and a question, or lists its texts.
func serveOrder(w http.ResponseWriter, r *http.Request, node *chat.Node) error {
	ctx := r.Context()
	key := r.PathValue("key")
	if r.Method == http.MethodPost {
		w.WriteHeader(http.StatusProcessing)
		time.Sleep(300 * time.Millisecond) // the payment, during which a shutdown begins
	}

	buyer, err := node.Client(ctx, "buyer-"+key)
	if err != nil {
		return err
	}
	defer func() { _ = buyer.Close() }()
	room, err := node.Admin().EnsureRoom(ctx, admin.Room{Key: key, Members: []string{"buyer-" + key, "bot"}})
	if err != nil {
		return err
	}

	if r.Method == http.MethodPost {
		if _, err = node.Admin().Post(ctx, client.ToRoom(room.ID), client.Draft{Text: "card"}); err == nil {
			_, err = buyer.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "when?", Mentions: []string{"bot"}})
		}
		return err
	}

	var texts []string
	states := map[client.StreamState]string{client.StreamOpen: "open", client.StreamInterrupted: "interrupted"}
	ctx = client.WithConsistency(ctx, client.Linearizable)
	for m, err := range buyer.History(ctx, client.ToRoom(room.ID), client.Query{OldestFirst: true}) {
		if err != nil {
			return err
		}
		texts = append(texts, cmp.Or(states[m.StreamState], m.Text))
	}
	return json.NewEncoder(w).Encode(texts)
}

// shops are three processes of runShop, whose node IDs are their indexes.
type shops struct {
	t         *testing.T
	dir       string
	addrs     [3]string
	processes [3]*testproc.Process
	completed [3]atomic.Int64 // orders
	lastKey   atomic.Int64
}

func startShops(t *testing.T) *shops {
	s := &shops{t: t, dir: t.TempDir()}
	for i := range s.addrs {
		s.addrs[i] = testport.Addr(t)
	}

	for i := range s.addrs {
		s.start(i)
	}
	return s
}

func (s *shops) start(i int) {
	cmd := exec.CommandContext(s.t.Context(), os.Args[0], "-test.run=^TestHTTPOnly$")
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d %q %s http://%s/chat/",
		shopVariable, i, fmt.Sprint(s.dir, "/", i), s.addrs[i], strings.Join(s.addrs[:], "/chat/ http://")))
	cmd.Stdout = new(bytes.Buffer)
	cmd.Stderr = os.Stderr
	s.processes[i] = testproc.Start(s.t, cmd)
}

// restart returns as soon as the new process is ready, as a deployment does.
func (s *shops) restart(i int, stop syscall.Signal) {
	p := s.processes[i]
	if err := p.Stop(stop); err != nil && stop != syscall.SIGKILL {
		s.t.Errorf("shop %d, %v: %v\n%s", i, stop, err, p.Stdout)
	}
	s.start(i)
	s.await(i, "/chat/ready", func(string) bool { return true })
}

func (s *shops) leader() int {
	id := s.await(0, "/leader", func(id string) bool { return id != "" })
	return int(id[0] - '0')
}

// await polls a path until it responds with a body that isDone accepts.
func (s *shops) await(i int, path string, isDone func(body string) bool) string {
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		body, err := s.call(s.t.Context(), i, http.MethodGet, path)
		if err == nil && isDone(body) {
			return body
		} else if time.Since(start) > testTimeout {
			s.t.Fatalf("shop %d: %s: %q, %v", i, path, body, err)
		}
	}
}

func (s *shops) call(ctx context.Context, i int, method, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+s.addrs[i]+path, nil)
	if err != nil {
		return "", err
	}
	req.Close = true
	resp, err := (&http.Client{Timeout: testTimeout}).Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()

	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("shop %d: %s: %s", i, resp.Status, body)
	}
	return string(body), err
}

// orderDuring sends orders to all shops while f runs. It returns the results by
// path, without the orders that no HTTP server has begun to serve.
func (s *shops) orderDuring(f func()) map[string]error {
	results := map[string]error{}
	var mu sync.Mutex
	var done atomic.Bool
	var buyers sync.WaitGroup
	defer buyers.Wait()
	defer done.Store(true)

	for i := range s.addrs {
		s.completed[i].Store(0)
		buyers.Go(func() {
			for ; !done.Load(); time.Sleep(10 * time.Millisecond) {
				var begun atomic.Bool
				trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { begun.Store(true) }}
				path := fmt.Sprint("/orders/", s.lastKey.Add(1))
				_, err := s.call(httptrace.WithClientTrace(s.t.Context(), trace), i, http.MethodPost, path)
				if begun.Load() {
					s.completed[i].Add(1)
					mu.Lock()
					results[path] = err
					mu.Unlock()
				}
			}
		})
	}

	for i := range s.addrs {
		s.await(i, "/chat/ready", func(string) bool { return s.completed[i].Load() >= 2 })
	}
	f()
	return results
}

// checkOrders waits for the answers, and checks the room of each order. Only a
// kill may fail an order or interrupt an answer.
func (s *shops) checkOrders(results map[string]error, afterKill bool) {
	want := []string{"card", "when?", shopAnswer}
	checked := 0
	failed := 0
	interrupted := 0
	for path, err := range results {
		var got []string
		s.await(checked%3, path, func(body string) bool {
			err := json.Unmarshal([]byte(body), &got)
			awaitsAnswer := slices.Contains(got, "open") || len(got) == 2
			return err == nil && !awaitsAnswer
		})

		checked++
		switch {
		case err == nil && slices.Equal(got, want):
		case afterKill && slices.Equal(got, []string{"card", "when?", "interrupted"}):
			interrupted++
		case afterKill && err != nil && slices.Equal(got, want[:min(len(got), len(want))]):
			failed++
		default:
			s.t.Errorf("%s: got %q, %v; want %q", path, got, err, want)
		}
	}

	s.t.Logf("%d orders, %d failed, %d answers interrupted", checked, failed, interrupted)
}
