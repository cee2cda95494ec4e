package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
)

const backendSecret = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" // also valid in base64

// TestBackendFlags: a node with a wrong setting does not start, and names it.
func TestBackendFlags(t *testing.T) {
	t.Chdir(t.TempDir())
	assert.NoError(t, os.WriteFile("secret", []byte(backendSecret+"\r\nBBBB"+backendSecret+"\n"), 0o600))
	apply := func(t *testing.T, args string) (chat.Options, error) {
		o := chat.Options{Logger: zap.NewNop(), Sinks: map[string]chat.Sink{}, PublicDirectory: true}
		f := must.Get(parseFlags(t, strings.Fields("--id a --port 1 "+args)))
		err := f.backend.apply(t.Context(), &o)
		return o, err
	}

	for _, tt := range []struct{ variable, args, want string }{
		{"CHAT_JWT_SECRET=", "", "CHAT_JWT_SECRET contains 0 lines"},
		{"CHAT_JWT_SECRET=short", "", "secret 1 of CHAT_JWT_SECRET is 5 bytes long"},
		{"CHAT_HOST_KEY=short", "", "CHAT_HOST_KEY contains a key of 5 bytes"},
		{"", "--jwt-audience shop", "want CHAT_JWT_SECRET or --jwt-keys"},
		{"", "--users-start-conversations", "want CHAT_JWT_SECRET or --jwt-keys"},
		{"", "--jwt-keys https://login.example", "want --jwt-issuer and --jwt-audience"},
		{"", "--jwt-keys http://login.example --jwt-issuer a --jwt-audience b", "want https:// and a host in --jwt-keys"},
		{"", "--host-key-file missing", "--host-key-file: "},
		{"", "--webhook https://shop.example", "--webhook: want CHAT_WEBHOOK_SECRET"},
		{"CHAT_WEBHOOK_SECRET=whsec_", "--delayed-webhook https://shop.example", "secret 1 of CHAT_WEBHOOK_SECRET"},
		{"", "--webhook https://shop.example --webhook-delay 1m", "needs --delayed-webhook"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			if name, value, ok := strings.Cut(tt.variable, "="); ok {
				t.Setenv(name, value)
			}
			_, err := apply(t, tt.args)
			assert.Contains(t, fmt.Sprint(err), tt.want)
		})
	}

	o, err := apply(t, "--host-key-file secret --jwt-secret-file secret --webhook-secret-file secret "+
		"--webhook https://shop.example --delayed-webhook https://shop.example")
	assert.NoError(t, err)
	assert.Equal(t, []string{backendSecret, "BBBB" + backendSecret}, o.HostKeys)
	assert.True(t, o.Authenticator != nil && !o.UsersStartConversations && !o.PublicDirectory)
	assert.Equal(t, []time.Duration{0, 5 * time.Minute}, []time.Duration{o.Sinks["webhook"].Delay, o.Sinks["delayed-webhook"].Delay})

	o = must.Get(apply(t, "--users-start-conversations --jwt-secret-file secret"))
	assert.True(t, o.UsersStartConversations && !o.PublicDirectory)
	o = must.Get(apply(t, "--public-directory --jwt-secret-file secret"))
	assert.True(t, o.PublicDirectory)
}

// TestBackend_LostSettings: a node that restarts without its JWT settings lets
// nobody register.
func TestBackend_LostSettings(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	port := testport.One(t)
	addr := "localhost:" + port
	args := []string{"--id", "a", "--port", port, "--data-dir", filepath.Join(t.TempDir(), "a")}

	node := startProcessWithEnv(t, io.Discard, []string{"CHAT_JWT_SECRET=" + backendSecret}, args...)
	c := dial(t, addr)
	must.Eventually(t, "the registration is closed", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		settings, _ := c.Settings(ctx) // the next attempt follows
		return settings.RegistrationClosed
	})

	assert.NoError(t, node.Process.Kill())
	_ = node.Wait() // reports the signal
	startNodeProcess(t, io.Discard, args...)
	dial(t, addr)

	var response string
	must.Eventually(t, "the node has a leader", func() bool {
		var status int
		status, response, _ = request(t, http.MethodPost, "http://"+addr+"/chat/raftchat.v1.AccountService/Register",
			`{"name": "eve", "password": "correct horse"}`, "Content-Type: application/json")
		return status != http.StatusServiceUnavailable
	})
	assert.Contains(t, response, "REGISTRATION_CLOSED")
}
