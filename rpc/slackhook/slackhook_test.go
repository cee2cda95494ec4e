package slackhook

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// A tool that retried would post its backlog at the end of the mute.
func TestAnswerFor_Muted(t *testing.T) {
	code, _ := answerFor(client.ErrMuted)
	assert.Equal(t, http.StatusForbidden, code)
}

// fixture is a hook for a room of alice and the bot. The bot is the owner, so
// it would be allowed to mention everyone.
type fixture struct {
	cluster    *chattest.Cluster
	alice, bot *client.Client
	hook       Hook
	roomID     string
	handler    http.Handler
	logs       *observer.ObservedLogs
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	c := chattest.New(t, 1)
	f := &fixture{cluster: c, alice: c.Client("alice"), bot: c.Client("alerts")}
	room, err := f.bot.CreateRoom(t.Context(), "ops")
	assert.NoError(t, err)
	_, err = f.alice.JoinRoom(t.Context(), "ops")
	assert.NoError(t, err)

	core, logs := observer.New(zap.DebugLevel)
	f.hook = Hook{Name: "ops", Token: rand.Text(), To: client.ToRoom(room.ID)}
	f.roomID = room.ID
	f.logs = logs
	f.handler, err = NewHandler(f.bot, zap.New(core), f.hook)
	assert.NoError(t, err)
	return f
}

func (f *fixture) request(method, token string, body io.Reader) string {
	w := httptest.NewRecorder()
	f.handler.ServeHTTP(w, httptest.NewRequest(method, "/hooks/"+token, body))
	return fmt.Sprint(w.Code, " ", w.Body)
}

func TestHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ctx := t.Context()
		expect := func(method, token, body, want string) {
			t.Helper()
			if got := f.request(method, token, strings.NewReader(body)); got != want {
				t.Errorf("%s %.40q: got %q, want %q", method, body, got, want)
			}
		}

		const hello = `{"text": "<!everyone> <@alice> @all", "link_names": true}`
		token := f.hook.Token
		expect("POST", token, hello, "200 ok")
		expect("POST", token, `{"text": "`+strings.Repeat("ä", maxTextBytes)+`"}`, "200 ok")
		expect("POST", token+"x", hello, "403 invalid_token")
		expect("POST", f.bot.Token(), hello, "403 invalid_token")
		expect("GET", token, hello, "405 invalid_method")
		expect("POST", token, "<xml>"+token, "400 invalid_payload")
		expect("POST", token, `{"alerts": []}`, "400 no_text")
		expect("POST", token, strings.Repeat(" ", maxBodyBytes)+hello, "413 payload_too_large")

		var messages []client.Message
		for m, err := range f.alice.History(ctx, f.hook.To, client.Query{OldestFirst: true}) {
			assert.NoError(t, err)
			messages = append(messages, m)
		}
		if len(messages) != 2 {
			t.Fatalf("got %d messages, want 2", len(messages))
		}
		if m := messages[0]; m.Text != "@everyone @alice @all" || m.MentionsEveryone || len(m.Mentions) > 0 {
			t.Errorf("got %+v, want a text that mentions nobody", m)
		}

		thief, err := client.Dial(ctx, []string{f.cluster.Nodes[0].Addr},
			client.WithDialer(f.cluster.Dialer("thief")), client.WithTrustedNetwork(), client.WithToken(token))
		assert.NoError(t, err)
		defer thief.Close()
		if _, err := thief.Messages(ctx, f.roomID, 1); !errors.Is(err, client.ErrUnauthenticated) {
			t.Errorf("a read with the token of the hook: got %v, want %v", err, client.ErrUnauthenticated)
		}

		assert.NoError(t, f.bot.DeleteRoom(ctx, f.roomID))
		expect("POST", token, hello, "404 channel_not_found")
		assert.NoError(t, f.bot.Logout(ctx))
		expect("POST", token, hello, "403 action_prohibited")
		f.cluster.Nodes[0].Kill()
		expect("POST", token, hello, "503 service_unavailable")

		logs := ""
		for _, entry := range f.logs.All() {
			logs += fmt.Sprintln(entry.Message, entry.ContextMap())
		}
		if strings.Count(logs, "hook:ops") != 6 || strings.Contains(logs, token) {
			t.Errorf("got these logs, want 6 lines with the name of the hook and none with its token:\n%s", logs)
		}
	})
}

// TestHandler_Limits floods a hook whose client has no limits of its own.
func TestHandler_Limits(t *testing.T) {
	for name, dial := range map[string]func(*testing.T, *chattest.Cluster) (*client.Client, error){
		"application": func(t *testing.T, c *chattest.Cluster) (*client.Client, error) {
			return c.Leader().Client(t.Context(), "alerts")
		},
		"remote bot": func(t *testing.T, c *chattest.Cluster) (*client.Client, error) {
			ctx := t.Context()
			host := c.Leader().Admin()
			_, err := host.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "alerts", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT})
			assert.NoError(t, err)
			created, err := host.CreateToken(ctx, &adminpb.CreateTokenRequest{User: "alerts"})
			assert.NoError(t, err)
			return client.Dial(ctx, []string{c.Nodes[0].Addr},
				client.WithDialer(c.Dialer("hook")), client.WithTrustedNetwork(), client.WithToken(created.Token))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
					o.Limits = chat.Limits{MessagesPerSecond: 2}
				}))
				alerts, err := dial(t, c)
				assert.NoError(t, err)
				defer alerts.Close()

				ctx := t.Context()
				host := c.Leader().Admin()
				hook := Hook{Token: rand.Text(), To: client.ToKey("ops")}
				_, err = host.EnsureRoom(ctx, admin.Room{Key: "ops", Members: []string{"alerts"}})
				assert.NoError(t, err)
				_, err = host.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{QuotaBytes: new(int64(16 << 10))})
				assert.NoError(t, err)

				handler, err := NewHandler(alerts, nil, hook)
				assert.NoError(t, err)
				flood := func() (w *httptest.ResponseRecorder) {
					for range 20 {
						w = httptest.NewRecorder()
						body := strings.NewReader(`{"text": "` + strings.Repeat("x", 1000) + `"}`)
						handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/hooks/"+hook.Token, body))
						if w.Code != http.StatusOK {
							break
						}
					}
					return w
				}

				if w := flood(); w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") == "" {
					t.Errorf("above the rate limit: got %d with %v, want 429 with Retry-After", w.Code, w.Header())
				}

				time.Sleep(30 * time.Second)
				if w := flood(); w.Code != http.StatusForbidden {
					t.Errorf("at the quota: got %d, want 403", w.Code)
				}
			})
		})
	}
}

// TestHandler_BeforeCommit expects that the application's hook sees a message,
// and that a tool does not retry a rejection, unless that names a delay.
func TestHandler_BeforeCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rejections := map[string]error{
			"rude":   chat.Reject("no"),
			"status": status.Error(codes.InvalidArgument, "no"),
			"early":  chat.RejectWith("wait", client.ErrorDetails{RetryDelay: time.Minute + time.Millisecond}),
		}
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.BeforeCommit = func(_ context.Context, _ chat.Action, d *client.Draft) error { return rejections[d.Text] }
		}))
		alerts, err := c.Leader().Client(t.Context(), "alerts")
		assert.NoError(t, err)
		defer alerts.Close()
		hook := Hook{Token: rand.Text(), To: client.ToUser("alerts")}
		handler, err := NewHandler(alerts, zap.NewNop(), hook)
		assert.NoError(t, err)

		for text, want := range map[string]string{"fine": "200 ", "rude": "403 ", "status": "403 ", "early": "429 61"} {
			w := httptest.NewRecorder()
			body := strings.NewReader(`{"text": "` + text + `"}`)
			handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/hooks/"+hook.Token, body))
			assert.Equal(t, want, fmt.Sprint(w.Code, " ", w.Header().Get("Retry-After")), "%s", text)
		}
	})
}

// TestHandler_SlowBodies expects that a hook reads only a few bodies
// concurrently.
func TestHandler_SlowBodies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		body, w := io.Pipe()
		for range maxRequests {
			go f.request("POST", f.hook.Token, body)
		}

		for _, want := range []string{"503 service_unavailable", "200 ok"} {
			synctest.Wait()
			if got := f.request("POST", f.hook.Token, strings.NewReader(`{"text": "a"}`)); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			w.Close()
		}
	})
}

func TestNewHandler_NoLogger(t *testing.T) {
	var output strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&output) // where the default logger of slog writes

	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var err error
		f.handler, err = NewHandler(f.bot, nil, f.hook)
		assert.NoError(t, err)
		f.request("POST", f.hook.Token, strings.NewReader("<xml>"))
	})

	if want := "webhook has failed hook=ops"; !strings.Contains(output.String(), want) {
		t.Errorf("got the log %q, want %q in it", &output, want)
	}
}

func TestNewHandler_BadTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for _, token := range []string{"", "too-short", rand.Text() + "/x", f.hook.Token, f.bot.Token()} {
			_, err := NewHandler(f.bot, nil, f.hook, Hook{Name: "bad", Token: token})
			if err == nil || (token != "" && strings.Contains(err.Error(), token)) {
				t.Errorf("%q: got %v, want an error without the token", token, err)
			}
		}
	})
}

const alertmanagerConfig = `
route: {receiver: chat, group_by: [alertname], group_wait: 0s}
receivers:
- name: chat
  slack_configs:
  - api_url: %s
    channel: "#ignored"
    text: "{{ .CommonAnnotations.summary }}"
`

// TestAlertmanager lets a real Alertmanager send an alert.
func TestAlertmanager(t *testing.T) {
	heavy.Only(t)
	if _, err := exec.LookPath("prometheus-alertmanager"); err != nil && os.Getenv("CHAT_DEPLOY") != "required" {
		t.Skip(err)
	}

	f := newFixture(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	server := httptest.NewServer(f.handler)
	defer server.Close()
	events, err := f.alice.Subscribe(ctx, client.SubscribeOptions{})
	assert.NoError(t, err)

	address := startAlertmanager(ctx, t, fmt.Sprintf(alertmanagerConfig, server.URL+"/"+f.hook.Token))
	resp, err := http.Post("http://"+address+"/api/v2/alerts", "application/json", strings.NewReader(`[{
		"labels": {"alertname": "DiskFull", "instance": "db1"},
		"annotations": {"summary": ":fire: *97 %* used, see <https://wiki.example/disk|the runbook>"}}]`))
	assert.NoError(t, err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatal(resp.Status)
	}

	const want = "🔴 **[[FIRING:1] DiskFull (db1)](https://alerts.example/#/alerts?receiver=chat)**\n" +
		"🔥 **97 %** used, see [the runbook](https://wiki.example/disk)"
	for e, err := range events.All(ctx) {
		assert.NoError(t, err)
		if e.Kind == client.MessageSent {
			if e.Message.Text != want {
				t.Errorf("got %q, want %q", e.Message.Text, want)
			}
			return
		}
	}
	t.Fatal("no alert has arrived")
}

// startAlertmanager returns the address of an Alertmanager that runs until ctx
// ends.
func startAlertmanager(ctx context.Context, t *testing.T, config string) string {
	t.Helper()
	dir := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(config), 0o600))

	cmd := exec.CommandContext(ctx, "prometheus-alertmanager", "--config.file=config.yaml", "--storage.path=.",
		"--web.listen-address=127.0.0.1:0", "--web.external-url=https://alerts.example", "--cluster.listen-address=")
	cmd.Dir = dir
	logs, err := cmd.StderrPipe()
	assert.NoError(t, err)
	process := testproc.Start(t, cmd)
	t.Cleanup(func() {
		_ = process.Signal(os.Kill) // it may have ended
		_, _ = io.Copy(t.Output(), logs)
	})

	listening := regexp.MustCompile(`Listening on.* address=(127\.0\.0\.1:[1-9]\d*)`)
	for lines := bufio.NewScanner(logs); lines.Scan(); {
		t.Log(lines.Text())
		if m := listening.FindStringSubmatch(lines.Text()); m != nil {
			return m[1]
		}
	}
	t.Fatal("Alertmanager has ended before it listened")
	return ""
}
