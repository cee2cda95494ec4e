//go:build linux && full

package soaktest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"github.com/golang-jwt/jwt/v5"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testsocket"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const (
	// callTimeout limits each step of a user. Clients hide the faults of the
	// test, so any error is a failure.
	callTimeout = 2 * time.Minute
	// tokenLife is short, so that tokens expire on open connections.
	tokenLife = 5 * time.Minute
)

func signToken(user string) string {
	claims := jwt.MapClaims{"sub": user, "aud": "chat", "exp": time.Now().Add(tokenLife).Unix()}
	return must.Get(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(jwtSecret)))
}

// connect returns the client of a user, which prefers a random node.
func connect(user string, addresses []string, options ...client.Option) *client.Client {
	token := client.WithTokenFunc(func(context.Context) (string, error) { return signToken(user), nil })
	c := must.Get(client.New(addresses, append(options, token)...))
	_ = c.Prefer(addresses[rand.IntN(len(addresses))]) // it is one of the endpoints
	return c
}

// startLoad starts the users. The function that it returns lets each of them
// finish the current step.
func (s *soak) startLoad() (stop func()) {
	var users sync.WaitGroup
	load, cancel := context.WithCancel(s.Context())
	repeat := func(what string, meanPause time.Duration, step func(context.Context) error) {
		users.Go(func() {
			for ; load.Err() == nil; time.Sleep(rand.N(2 * meanPause)) {
				ctx, cancel := context.WithTimeout(s.Context(), callTimeout)
				if err := step(ctx); err != nil {
					s.Errorf("%s: %v", what, err)
				}
				cancel()
				s.ledger.count(what)
			}
		})
	}

	var residents []*client.Client
	resident := func(name string) *client.Client {
		residents = append(residents, connect(name, s.addresses))
		return residents[len(residents)-1]
	}

	reader := resident("reader")
	for i, name := range writers {
		c := resident(name)
		room := []string{s.kept, s.expiring}[i%2]
		repeat("messages", 150*time.Millisecond, func(ctx context.Context) error { return s.send(ctx, c, room, s.newDraft()) })
		repeat("files", 15*time.Second, func(ctx context.Context) error { return s.shareFile(ctx, c, reader, room) })
		repeat("searches", 6*time.Second, func(ctx context.Context) error { return s.search(ctx, c, reader, room) })
	}

	asker := resident("asker")
	repeat("questions", 2*time.Second, func(ctx context.Context) error {
		_, err := asker.Send(ctx, client.ToUser(botName), s.newDraft())
		return err
	})
	for range 4 {
		repeat("visits", time.Second, s.visit)
	}
	repeat("gatherings", 30*time.Second, s.gather)

	stop = func() {
		cancel()
		users.Wait()
		for _, c := range residents {
			_ = c.Close() // all calls have returned
		}
	}
	s.Cleanup(stop)
	return stop
}

// newDraft returns a message whose first word occurs in no other message.
func (s *soak) newDraft() client.Draft {
	return client.Draft{Text: fmt.Sprintf("m%08d is about order %d, which ships today", s.serial.Add(1), rand.IntN(1000))}
}

func (s *soak) send(ctx context.Context, c *client.Client, room string, d client.Draft) error {
	start := time.Now()
	receipt, err := c.Send(ctx, client.ToRoom(room), d)
	if err != nil {
		return err
	}
	return s.ledger.addReceipt(receipt, d.Text, time.Since(start))
}

// shareFile sends a file whose name is its checksum. Another user reads it.
func (s *soak) shareFile(ctx context.Context, c, reader *client.Client, room string) error {
	content := bytes.Repeat([]byte(s.newDraft().Text), 1+rand.IntN(5000))
	o := client.UploadOptions{Name: fmt.Sprintf("%x", sha256.Sum256(content)), RoomID: room}
	file, err := c.Upload(ctx, bytes.NewReader(content), o)
	if err != nil {
		return err
	}

	d := s.newDraft()
	d.Attachments = []client.Attachment{file}
	if err := s.send(ctx, c, room, d); err != nil {
		return err
	}
	return checkFile(client.WithConsistency(ctx, client.Linearizable), reader, file)
}

func checkFile(ctx context.Context, c *client.Client, file client.Attachment) error {
	download, err := c.Download(ctx, file.URI)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(download)
	if err == nil && fmt.Sprintf("%x", sha256.Sum256(content)) != file.Name {
		err = fmt.Errorf("%s has other content", file.URI)
	}
	return errors.Join(err, download.Close())
}

// search expects that another user finds a new message, and nothing else.
func (s *soak) search(ctx context.Context, c, reader *client.Client, room string) error {
	d := s.newDraft()
	if err := s.send(ctx, c, room, d); err != nil {
		return err
	}

	var found []string
	for m, err := range reader.Search(client.WithConsistency(ctx, client.Linearizable), d.Text, client.SearchQuery{}) {
		if err != nil {
			return err
		}
		found = append(found, m.Text)
	}
	if len(found) != 1 || found[0] != d.Text {
		return fmt.Errorf("found %q for %q", found, d.Text)
	}
	return nil
}

// visit is the life of a new user, who writes in the lobby and has a page open.
// Then the backend erases the user, or only ends the membership.
func (s *soak) visit(ctx context.Context) error {
	name := fmt.Sprint("visitor", s.serial.Add(1))
	isErased := rand.IntN(2) == 0
	if err := s.backend.EnsureUser(ctx, admin.User{ID: name}); err != nil {
		return err
	}
	if _, err := s.backend.EnsureRoom(ctx, admin.Room{Key: "lobby", Members: []string{name}}); err != nil {
		return err
	}

	c := connect(name, s.addresses)
	defer func() { _ = c.Close() }() // also ends the subscription
	if _, err := c.Subscribe(ctx, client.SubscribeOptions{RoomSignals: true, PresenceUsers: writers}); err != nil {
		return err
	}
	leave := openPage(ctx, name, s.addresses[rand.IntN(len(s.addresses))])
	defer leave()

	for range 3 {
		time.Sleep(rand.N(3 * time.Second))
		d := s.newDraft()
		s.ledger.addVisitorText(d.Text, isErased)
		if err := c.SendSignal(ctx, client.ToRoom(s.lobby), "typing", nil); err != nil {
			return err
		}
		if err := s.send(ctx, c, s.lobby, d); err != nil {
			return err
		}
	}

	if !isErased {
		return s.backend.RemoveMembers(ctx, s.lobby, name)
	}
	s.ledger.count("erasures")
	_, err := s.backend.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: name, Erase: true})
	return err
}

// openPage subscribes on a WebSocket, as a browser does. It never reads, and
// leaves without a goodbye. The node may be down, so errors mean nothing.
func openPage(ctx context.Context, user, address string) (leave func()) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	socket, err := testsocket.Dial(ctx, ws.Dialer{}, "ws://"+address+"/chat/socket")
	if err != nil {
		return func() {}
	}
	_, _ = socket.Start(chatpb.EventService_Subscribe_FullMethodName, &chatpb.SubscribeRequest{RoomSignals: true},
		&chatpb.SocketRequest{Token: new(signToken(user))})
	return func() { _ = socket.Close() }
}

// listen records the messages that a user receives, and marks some as read,
// until all ends. After each stay, the user resumes with a new client.
func (s *soak) listen(all context.Context, user string, stay time.Duration, subscribed func()) {
	var cursor string
	for all.Err() == nil {
		c := connect(user, s.addresses)
		ctx, cancel := context.WithTimeout(all, stay)
		events, err := c.Subscribe(all, client.SubscribeOptions{Cursor: cursor})
		subscribed()

		for err == nil {
			var e client.Event
			if e, err = events.Next(ctx); err != nil {
				break
			}
			cursor = e.Cursor
			if e.Kind == client.MessageSent {
				s.ledger.addDelivery(user, e.RoomID, e.Message.Text)
				if e.Message.Seq%20 == 0 {
					err = c.MarkRead(all, e.RoomID, e.Message.Seq)
				}
			}
		}

		if !errors.Is(err, context.DeadlineExceeded) && all.Err() == nil {
			s.Errorf("%s: %v", user, err)
		}
		cancel()
		_ = c.Close() // the cursor is all that the user needs
	}
}

// newWebhookReceiver returns a backend that deduplicates events by their IDs,
// and that fails for one request in a hundred.
func (s *soak) newWebhookReceiver() http.HandlerFunc {
	verifier := must.Get(standardwebhooks.NewWebhook(webhookSecret))
	var mu sync.Mutex // a deposed leader and the new one may call concurrently
	seen := map[string]bool{}

	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || rand.IntN(100) == 0 {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}

		var batch struct {
			Events []struct {
				ID    string
				Event struct {
					Message *struct{ RoomID, Text string }
				}
			}
		}
		if err := errors.Join(verifier.Verify(body, r.Header), json.Unmarshal(body, &batch)); err != nil {
			s.Errorf("webhook: %v", err)
		}

		mu.Lock()
		defer mu.Unlock()
		for _, e := range batch.Events {
			if m := e.Event.Message; m != nil && !seen[e.ID] {
				seen[e.ID] = true
				s.ledger.addDelivery("webhook", m.RoomID, m.Text)
			}
		}
	}
}
