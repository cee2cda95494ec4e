package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/webhook"
)

const databaseAddress = "10.0.0.5:5432"

// hookFailures are the errors that a hook passes on from its database.
var hookFailures = []error{
	errors.New("dial tcp " + databaseAddress + ": connection refused"),
	fmt.Errorf("query %s: %w", databaseAddress, context.DeadlineExceeded),
	fmt.Errorf("query %s: %w", databaseAddress, context.Canceled),
	status.Error(codes.Unavailable, databaseAddress+" is down"),
	status.Error(codes.Unknown, databaseAddress+" is confused"),
	status.Error(codes.ResourceExhausted, databaseAddress+" has too many connections"),
	status.Error(codes.NotFound, databaseAddress+" has no such table"),
	status.Error(codes.FailedPrecondition, databaseAddress+" needs an index"),
	status.Error(codes.Unimplemented, databaseAddress+" is too old"),
	fmt.Errorf("read orders: %w", status.Error(codes.PermissionDenied, databaseAddress+" denies access")),
	fmt.Errorf("read orders: %w", status.Error(codes.Unauthenticated, databaseAddress+" needs a new key")),
	errors.Join(status.Error(codes.InvalidArgument, databaseAddress+" cannot parse the query")),
	libraryError{status.Error(codes.PermissionDenied, databaseAddress+" denies access")},
	errPanics,
}

// libraryError is the error of a client library that adds to a status.
type libraryError struct{ error }

func (e libraryError) GRPCStatus() *status.Status { return status.Convert(e.error) }
func (e libraryError) Unwrap() error              { return e.error }

// errPanics stands for a panic; see returnOrPanic.
var errPanics = errors.New("no rows from " + databaseAddress)

func returnOrPanic(err error) error {
	if errors.Is(err, errPanics) {
		panic(err)
	}
	return err
}

// withHooks gives the nodes of a shop all hooks. Each returns what decide
// returns for its name, and for its action if it has one.
func withHooks(hasBatch bool, decideOrFail func(hook string, a chat.Action) error) chattest.Option {
	decide := func(hook string, a chat.Action) error { return returnOrPanic(decideOrFail(hook, a)) }
	return chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			if err := decide("Authenticator", chat.Action{}); err != nil {
				return chat.Identity{}, err
			}
			return authenticateHostUser(ctx)
		}
		o.LookupUser = func(_ context.Context, id string) (chat.Identity, error) {
			return chat.Identity{ID: id}, decide("LookupUser", chat.Action{})
		}
		o.Authorizer = func(_ context.Context, a chat.Action) error { return decide("Authorizer", a) }
		o.BeforeCommit = func(_ context.Context, a chat.Action, _ *client.Draft) error { return decide("BeforeCommit", a) }
		if !hasBatch {
			return
		}

		o.BatchAuthorizer = func(_ context.Context, actions []chat.Action) (allowed []bool, _ error) {
			for _, a := range actions {
				err := decide("BatchAuthorizer", a)
				if err != nil && !errors.Is(err, errOnlyForAnn) {
					return nil, err
				}
				allowed = append(allowed, err == nil)
			}
			return allowed, nil
		}
	})
}

// TestHookFailure_HidesText: whoever calls while a hook fails gets UNAVAILABLE.
// Only the log has the error, and it names the remedy for a hook that meant to
// reject.
func TestHookFailure_HidesText(t *testing.T) {
	calls := map[string][2]string{ // by hook: the method and its request
		"Authenticator":   {"AccountService/GetOwnAccount", `{}`},
		"Authorizer":      {"RoomService/ListRooms", `{}`},
		"BatchAuthorizer": {"RoomService/ListRooms", `{}`},
		"LookupUser":      {"MessageService/Send", `{"target": {"user": "new"}, "text": "hi"}`},
		"BeforeCommit":    {"MessageService/Send", `{"target": {"user": "ann"}, "text": "hi"}`},
	}
	synctest.Test(t, func(t *testing.T) {
		var failingHook string
		var failure error
		core, logs := observer.New(zap.WarnLevel)
		hooks := withHooks(true, func(hook string, _ chat.Action) error {
			if hook == failingHook {
				return failure
			}
			return nil
		})
		c := chattest.New(t, 1, hooks, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Logger = zap.New(core)
			o.PublicDirectory = true
		}))
		must.Get(c.Nodes[0].Admin().EnsureRoom(t.Context(), admin.Room{Key: "order", Members: []string{"ann"}}))
		passedOn := errorsOfChat(t)

		for hook, call := range calls {
			failures := slices.Concat(hookFailures, passedOn)
			if hook != "Authenticator" {
				failures = append(failures, status.Error(codes.Unauthenticated, databaseAddress+" needs a new key"))
			}
			if hook != "BeforeCommit" {
				failures = append(failures, status.Error(codes.InvalidArgument, databaseAddress+" cannot parse the query"))
			}

			for _, failure = range failures {
				failingHook = hook
				r := httptest.NewRequest("POST", "https://shop.example/chat/raftchat.v1."+call[0], strings.NewReader(call[1]))
				r.Header.Set("Content-Type", "application/json")
				r.Header.Set("Authorization", "Bearer token of ann")
				w := httptest.NewRecorder()
				c.Nodes[0].Handler("/chat/").ServeHTTP(w, r)

				assert.Equal(t, http.StatusServiceUnavailable, w.Code, "%s, %v: %s", hook, failure, w.Body)
				assert.NotContains(t, w.Body.String(), databaseAddress)
			}

			lines := logs.TakeAll()
			assert.Equal(t, 1, len(lines), "%s: %v", hook, lines)
			assert.Contains(t, lines[0].Message, "chat.Reject")
			assert.Contains(t, fmt.Sprint(lines[0].ContextMap()), databaseAddress)
		}
	})
}

// errorsOfChat returns errors that a hook can get from its own calls of chat.
// They are about the hook's account, and not about the user.
func errorsOfChat(t *testing.T) []error {
	t.Helper()
	ctx := t.Context()
	c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.BeforeCommit = func(context.Context, chat.Action, *client.Draft) error { return chat.Reject("muted") }
	}))
	auditor := c.Client("auditor")
	send := func(to client.Target) error { return errorOf(auditor.Send(ctx, to, client.Draft{Text: "hi"})) }

	missing := send(client.ToKey("audit"))
	expectError(t, missing, client.ErrNoSuchRoom)
	denied := send(client.ToUser("auditor"))
	expectError(t, denied, client.ErrNotAllowed)
	stranger := firstError(c.Dial().Rooms(ctx))
	expectError(t, stranger, client.ErrUnauthenticated)

	events := must.Get(auditor.Subscribe(ctx, client.SubscribeOptions{}))
	must.Do(auditor.Logout(ctx))
	loggedOut := errorOf(events.Next(ctx))
	expectError(t, loggedOut, client.ErrUnauthenticated)

	return []error{
		missing, denied, stranger, loggedOut,
		fmt.Errorf("audit: %w", denied),
		status.Convert(denied).Err(), // as from a generated client
		client.ErrNoSuchRoom,
	}
}

// TestHookFailure_AlwaysPanics: a hook that panics in each call gets one line
// a minute in the log, with its stack, and leaves no goroutines behind.
func TestHookFailure_AlwaysPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var panics atomic.Int64
		core, logs := observer.New(zap.WarnLevel)
		c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Logger = zap.New(core)
			o.BeforeCommit = func(context.Context, chat.Action, *client.Draft) error {
				panics.Add(1)
				return returnOrPanic(errPanics)
			}
		}))
		ann := c.Client("ann")
		sendFor := func(d time.Duration) (goroutines int) {
			for start := time.Now(); time.Since(start) < d; time.Sleep(time.Second) {
				expectError(t, errorOf(ann.Send(t.Context(), client.ToUser("ann"), client.Draft{Text: "hi"})), client.ErrUnknownOutcome)
			}
			synctest.Wait()
			return runtime.NumGoroutine()
		}

		before := sendFor(time.Minute)
		after := sendFor(9 * time.Minute)
		assert.True(t, panics.Load() > 100, "%d panics", panics.Load())
		assert.True(t, after < before+50, "%d goroutines have become %d", before, after)

		lines := logs.FilterField(zap.String("hook", "BeforeCommit")).All()
		assert.True(t, len(lines) > 0 && logs.Len() <= 15, "got %d lines: %v", logs.Len(), logs.All())
		assert.Contains(t, fmt.Sprint(lines[0].ContextMap()), "returnOrPanic")
		assert.True(t, slices.ContainsFunc(c.Nodes[0].Status().Findings, func(f cluster.Finding) bool {
			return f.Code == cluster.HookFails
		}))
	})
}

// TestHookFailure_Rejections: each explicit form of a rejection hides its room
// at once, and gives the user its text once.
func TestHookFailure_Rejections(t *testing.T) {
	for _, tt := range []struct {
		rejection error
		want      string
	}{
		{chat.Reject("closed"), "not allowed: closed"},
		{fmt.Errorf("check %s: %w", databaseAddress, chat.Reject("closed")), "not allowed: closed"},
		{fmt.Errorf("%w: closed", client.ErrNotAllowed), "not allowed: closed"},
		{status.Error(codes.PermissionDenied, "closed"), "closed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, 1, chattest.WithLogin(withHostToken), withHooks(false, func(_ string, a chat.Action) error {
				if a.RoomKey == "order" {
					return tt.rejection
				}
				return nil
			}))
			must.Get(c.Nodes[0].Admin().EnsureRoom(t.Context(), admin.Room{Key: "order", Members: []string{"ann"}}))
			ann := c.Client("ann")

			assert.Zero(t, collect(t, ann.Rooms(t.Context())))
			_, err := ann.Send(t.Context(), client.ToKey("order"), client.Draft{Text: "hi"})
			assert.True(t, strings.HasSuffix(fmt.Sprint(err), tt.want), "got %v", err)
			assert.Equal(t, strings.Count(tt.want, "not allowed"), strings.Count(err.Error(), "not allowed"))
			assert.NotContains(t, err.Error(), databaseAddress)
		})
	}
}

// TestHookFailure_OneRoom: an Authorizer that keeps failing for one room delays
// the stream of its member, and no other. The retries back off, the node
// reports the hook, and the stream has no gap afterwards.
func TestHookFailure_OneRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fails atomic.Bool
		var failures atomic.Int64
		c := chattest.New(t, 1, chattest.WithLogin(withHostToken), withHooks(false, func(_ string, a chat.Action) error {
			if a.RoomKey != "ann" || !fails.Load() {
				return nil
			}
			failures.Add(1)
			return hookFailures[0]
		}))
		node := c.Nodes[0]
		streams := map[string]*client.Subscription{}
		for _, user := range []string{"ann", "bob"} {
			must.Get(node.Admin().EnsureRoom(t.Context(), admin.Room{Key: user, Members: []string{user}}))
			streams[user] = must.Get(c.Client(user).Subscribe(t.Context(), client.SubscribeOptions{}))
		}
		post := func(text string) {
			for user := range streams {
				must.Get(node.Admin().Post(t.Context(), client.ToKey(user), client.Draft{Text: text}))
			}
		}
		finding := func() string {
			findings := node.Status().Findings
			i := slices.IndexFunc(findings, func(f cluster.Finding) bool { return f.Code == cluster.HookFails })
			if i < 0 {
				return ""
			}
			return findings[i].Text
		}

		fails.Store(true)
		post("one")
		time.Sleep(10 * time.Second)
		assert.Zero(t, finding())

		failures.Store(0)
		time.Sleep(20 * time.Minute)
		post("two")
		synctest.Wait()
		expectTexts(t, takeEvents(t, streams["bob"]), "one", "two")
		assert.Contains(t, finding(), "Authorizer")
		assert.NotContains(t, finding(), databaseAddress)
		assert.True(t, failures.Load() <= 20*60, "%d attempts in 20 minutes", failures.Load())
		t.Log(failures.Load(), "attempts")

		fails.Store(false)
		time.Sleep(2 * time.Minute)
		expectTexts(t, takeEvents(t, streams["ann"]), "one", "two")
		assert.Zero(t, finding())
	})
}

// TestHookFailure_Random lets each hook, a sink and the receiver of a webhook
// fail at random moments, while rooms are deleted and messages expire.
// Afterwards, everybody has what a run without failures has.
func TestHookFailure_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 4}, func(t *testing.T, seed uint64) {
		var want, got map[string][]string
		synctest.Test(t, func(t *testing.T) { want = runShop(t, seed, false) })
		synctest.Test(t, func(t *testing.T) { got = runShop(t, seed, true) })

		for _, who := range []string{"stream of ann", "stream of bob", "rooms of bob", "sink", "mail to eve", "webhook", "webhook for eve"} {
			assert.NotZero(t, want[who], "%s", who)
		}
		assert.Equal(t, want, got)
	})
}

// flakyShop is an application whose parts fail at random.
type flakyShop struct {
	start time.Time

	mu       sync.Mutex // guards the fields below
	outages  map[string]outage
	failures int
	received map[string][]string // by recipient, in order and without duplicates
}

type outage struct {
	end    time.Time
	err    error
	status int // of the receiver
}

// failure returns the error of a part that is down, or nil.
func (s *flakyShop) failure(part string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.outages[part]; time.Now().Before(o.end) {
		s.failures++
		return o.err
	}
	return nil
}

func (s *flakyShop) breakRandomPart(r *rand.Rand) {
	parts := []string{"Authenticator", "Authorizer", "BatchAuthorizer", "BeforeCommit", "LookupUser", "sink", "receiver"}
	statuses := []int{400, 401, 403, 404, 409, 413, 422, 429, 500, 503}
	durations := []time.Duration{time.Second, 5 * time.Second, 70 * time.Second, 10 * time.Minute}

	s.mu.Lock()
	defer s.mu.Unlock()
	part := parts[r.IntN(len(parts))]
	if part == "receiver" && time.Since(s.outages[part].end) < 2*time.Minute {
		return // a webhook outlasts ten minutes of 4xx, but not any number of them in a row
	}

	if time.Since(s.start) > 10*time.Minute { // calls wait for hooks, and even fake time costs CPU
		durations = durations[:3]
	}

	s.outages[part] = outage{
		end:    time.Now().Add(durations[r.IntN(len(durations))]),
		err:    hookFailures[r.IntN(len(hookFailures))],
		status: statuses[r.IntN(len(statuses))],
	}
}

func (s *flakyShop) record(who, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if text != "" && !slices.Contains(s.received[who], text) {
		s.received[who] = append(s.received[who], text)
	}
}

var errOnlyForAnn = chat.Reject("only for ann")

// decide is each hook. It denies the room "secret" to bob and eve.
func (s *flakyShop) decide(hook string, a chat.Action) error {
	if err := s.failure(hook); err != nil {
		return err
	}
	if a.RoomKey == "secret" && a.User != "ann" {
		return errOnlyForAnn
	}
	return nil
}

// deliver is a sink that sends mail. Only eve is always offline.
func (s *flakyShop) deliver(ctx context.Context, node *chat.Node, events []chat.Event) error {
	for _, e := range events {
		if err := s.failure("sink"); err != nil {
			return returnOrPanic(err)
		}
		for r, err := range node.Recipients(ctx, e) {
			if err != nil {
				return err
			}
			if r.User == "eve" && r.Action == chat.ShowNotification {
				s.record("mail to eve", e.Message.Text)
			}
		}
		s.record("sink", e.Message.Text)
	}
	return nil
}

// RoundTrip is the receiver of a webhook. It passes on the status of a service
// that is down. Only questions need that service, unless its status blames the
// content: to reject only some messages in that way means to skip them.
func (s *flakyShop) RoundTrip(r *http.Request) (*http.Response, error) {
	body := must.Get(io.ReadAll(r.Body))
	w := httptest.NewRecorder()

	s.mu.Lock()
	code := s.outages["receiver"].status
	s.mu.Unlock()
	needsService := "question"
	if slices.Contains([]int{400, 403, 413, 422}, code) {
		needsService = `"message"`
	}
	if strings.Contains(string(body), needsService) && s.failure("receiver") != nil {
		w.WriteHeader(code)
		return w.Result(), nil
	}

	var request struct {
		Events []struct {
			Event  struct{ Message struct{ Text string } }
			Notify []string
		}
	}
	must.Do(json.Unmarshal(body, &request))
	for _, e := range request.Events {
		s.record("webhook", e.Event.Message.Text)
		if slices.Contains(e.Notify, "eve") {
			s.record("webhook for eve", e.Event.Message.Text)
		}
	}
	return w.Result(), nil
}

// runShop plays the conversation of a seed, and returns what each recipient has
// received.
func runShop(t *testing.T, seed uint64, hasFailures bool) map[string][]string {
	t.Helper()
	ctx := t.Context()
	s := &flakyShop{start: time.Now(), outages: map[string]outage{}, received: map[string][]string{}}
	hook := must.Get(webhook.New(webhook.Options{
		URL:       "http://receiver.example",
		Secrets:   []string{"whsec_" + strings.Repeat("A", 32)},
		Transport: s,
	}))
	c := chattest.New(t, 1+2*int(seed/2%2), chattest.WithLogin(withHostToken), withHooks(seed%2 == 1, s.decide),
		chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Sinks = map[string]chat.Sink{"mail": {Deliver: s.deliver}, "webhook": hook}
		}))

	host := c.Nodes[0].Admin()
	ann := c.Client("ann")
	bob := c.Client("bob")
	var readers sync.WaitGroup
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	for user, cl := range map[string]*client.Client{"ann": ann, "bob": bob} {
		events := must.Get(cl.Subscribe(ctx, client.SubscribeOptions{}))
		readers.Go(func() {
			for e, err := range events.All(reading) {
				if err != nil && reading.Err() == nil {
					t.Errorf("the stream of %s has ended: %v", user, err)
				}
				s.record("stream of "+user, e.Message.Text)
			}
		})
	}

	// A call may give up during a long outage, but is never rejected.
	retry := func(call func() error) {
		for err := call(); err != nil; err = call() {
			assert.False(t, errors.Is(err, client.ErrNotAllowed) || errors.Is(err, client.ErrUnauthenticated), "got %v", err)
			assert.NotContains(t, err.Error(), databaseAddress)
			time.Sleep(10 * time.Second)
		}
	}

	var matches []string
	plot := rand.New(rand.NewPCG(seed, 1))
	faults := rand.New(rand.NewPCG(seed, 2))
	for i := range 30 {
		if hasFailures && faults.IntN(2) == 0 {
			s.breakRandomPart(faults)
		}

		key := []string{"order", "support", "secret"}[plot.IntN(3)]
		room := admin.Room{Key: key, Members: []string{"ann", "bob", "eve", fmt.Sprint("visitor", i/10)}}
		retry(func() error { return errorOf(host.EnsureRoom(ctx, room)) })

		send := []func(context.Context, client.Target, client.Draft) (client.Receipt, error){ann.Send, host.Post}[plot.IntN(2)]
		draft := client.Draft{Text: fmt.Sprint([]string{"question ", "note "}[plot.IntN(2)], i), OperationID: ann.NewOperationID()}
		retry(func() error { return errorOf(send(ctx, client.ToKey(key), draft)) })

		if plot.IntN(3) == 0 {
			text := fmt.Sprint("question in match ", i)
			retry(func() error { return playMatch(ctx, host, text, i%2 == 0) })
			matches = append(matches, text)
		}

		if plot.IntN(5) == 0 {
			retry(func() error {
				var keys []string
				for r, err := range bob.Rooms(ctx) {
					if err != nil {
						return err
					}
					keys = append(keys, r.Key)
				}
				s.record("rooms of bob", fmt.Sprint(i, slices.Sorted(slices.Values(keys))))
				return nil
			})
		}
		time.Sleep(time.Duration(1+plot.IntN(8)) * time.Second)
	}

	for _, o := range s.outages { // only this goroutine writes them
		time.Sleep(time.Until(o.end))
	}
	time.Sleep(2 * time.Minute) // the longest backoff
	stopReading()
	readers.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	assert.Equal(t, hasFailures, s.failures > 0)
	for _, text := range matches {
		assert.SliceContains(t, s.received["sink"], text)
	}
	return s.received
}

// playMatch posts a text into a new room. It then deletes that room, or else the
// message expires after a minute. Only the first step calls a hook, and can fail.
func playMatch(ctx context.Context, host *admin.Client, text string, deletesRoom bool) error {
	match := admin.Room{Key: text, Members: []string{"player"}}
	if !deletesRoom {
		match.Rules = &client.Rules{Retention: time.Minute}
	}
	room, err := host.EnsureRoom(ctx, match)
	if err != nil {
		return err
	}

	must.Get(host.Post(ctx, client.ToRoom(room.ID), client.Draft{Text: text}))
	if deletesRoom {
		must.Get(host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room.ID}))
	}
	return nil
}

// TestAuthorizer_HidesLoginTime: whoever may not see the presence of a user
// does not see the last login either.
func TestAuthorizer_HidesLoginTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if a.Method == chatpb.AccountService_BatchGetPresences_FullMethodName && a.Target != "bob" {
					return chat.Reject("private")
				}
				return nil
			}
		}))
		users := []string{"ann", "bob", "doctor"}
		for _, user := range users {
			collect(t, c.Client(user).Rooms(t.Context()))
		}
		must.Get(c.Nodes[0].Admin().EnsureRoom(t.Context(), admin.Room{Key: "visit", Members: users}))

		ann := c.Client("ann")
		listed := collect(t, ann.SearchAccounts(t.Context(), "*"))
		named := must.Get(ann.Accounts(t.Context(), users...))
		assert.Equal(t, 6, len(listed)+len(named))
		for _, a := range slices.Concat(listed, named) {
			assert.Equal(t, a.Name == "doctor", a.LoginTime.IsZero(), "%s", a.Name)
		}
	})
}

// TestBeforeCommit_AppliedOrRefused: a change of the hook is in the stored
// message, or the call fails and stores nothing.
func TestBeforeCommit_AppliedOrRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		change := func(*client.Draft) {}
		c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.BeforeCommit = func(_ context.Context, _ chat.Action, d *client.Draft) error {
				change(d)
				return nil
			}
		}))
		ann := c.Client("ann")
		to := client.ToUser("ann")
		file := must.Get(ann.Upload(ctx, strings.NewReader("x"), client.UploadOptions{Name: "4111.txt"}))
		draft := client.Draft{Text: "changed", Attachments: []client.Attachment{file}}
		first := must.Get(ann.Send(ctx, to, client.Draft{Text: "first"}))
		edit := func(seq uint64) error { return errorOf(ann.Edit(ctx, first.RoomID, seq, draft)) }

		for _, change = range []func(*client.Draft){
			func(d *client.Draft) { d.Type = "order" },
			func(d *client.Draft) { d.Choices = []string{"yes"} },
			func(d *client.Draft) { d.Revision = new(uint32) },
			func(d *client.Draft) { d.OperationID = ann.NewOperationID() },
			func(d *client.Draft) { d.Attachments[0].Name = "[removed].txt" },
		} {
			expectError(t, errorOf(ann.Send(ctx, to, draft)), client.ErrNotAllowed)
			expectError(t, edit(first.Seq), client.ErrNotAllowed)
		}
		history := collect(t, ann.History(ctx, to, client.Query{}))
		assert.Equal(t, 1, len(history))
		assert.Equal(t, "first", history[0].Text)

		// An edit can only keep these fields.
		for _, change = range []func(*client.Draft){
			func(d *client.Draft) { d.Silent = true },
			func(d *client.Draft) { *d = client.Draft{Text: "replaced", ReplyTo: first.Seq} },
		} {
			assert.NoError(t, edit(must.Get(ann.Send(ctx, to, draft)).Seq))
			expectError(t, edit(first.Seq), client.ErrNotAllowed)
		}
	})
}
