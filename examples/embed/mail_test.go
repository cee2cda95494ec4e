package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// startMailScene lets the seller write three messages to Alice and to Bob, and
// kills the leader. Only Bob reads them. Alice is online, but does not look.
func startMailScene(t *testing.T, m *mailer) (write func(to user)) {
	t.Helper()
	c := chattest.New(t, 3, append(newTestShop().options(), chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Sinks = map[string]chat.Sink{"mail": m.sink()}
	}))...)
	ctx := t.Context()
	sam := c.Client(seller.ID)
	reader := c.Client(bob.ID)
	must(c.Client(alice.ID).Subscribe(ctx, client.SubscribeOptions{}))

	var last client.Receipt
	write = func(to user) {
		room := admin.Room{Key: to.ID, DisplayName: "Order 1", Members: []string{to.ID, seller.ID}}
		must(c.Leader().Admin().EnsureRoom(ctx, room))
		last = must(sam.Send(ctx, client.ToKey(to.ID), client.Draft{Text: "confidential"}))
	}

	for range 3 {
		write(bob)
		assert.NoError(t, reader.MarkRead(ctx, last.RoomID, last.Seq))
		write(alice)
		time.Sleep(m.delay / 20)
	}
	c.Leader().Kill()
	return write
}

func TestMail(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan string, 10)
		failures := 2
		send := func(_ context.Context, to user, subject string) error {
			failures--
			if failures >= 0 {
				return errors.New("the mail server is down")
			}
			sent <- to.Email + ": " + subject
			return nil
		}
		start := time.Now()
		write := startMailScene(t, &mailer{delay: 10 * time.Minute, send: send})

		select {
		case email := <-sent:
			assert.Equal(t, "alice@buyer.example: You have unread messages: Order 1", email)
		case <-time.After(10 * time.Minute):
			t.Fatal("no email")
		}
		assert.Equal(t, 10*time.Minute, time.Since(start).Truncate(20*time.Second), "the failover has changed the delay")

		time.Sleep(5 * time.Minute)
		assert.Zero(t, len(sent))

		write(alice)
		time.Sleep(11 * time.Minute)
		assert.Equal(t, 1, len(sent))
	})
}

// startMailServer sets SHOP_SMTP_URL to a real server, and returns its output, which
// has the emails. The server needs 300 ms for each.
func startMailServer(t *testing.T) *bufio.Scanner {
	t.Helper()
	if os.Getenv("CHAT_DEPLOY") != "required" {
		t.Skip("needs aiosmtpd; set CHAT_DEPLOY=required")
	}

	addr := testport.Addr(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	server := exec.CommandContext(ctx, "aiosmtpd", "--nosetuid", "--listen", addr, "--class", "slowmail.Handler")
	server.Env = append(os.Environ(), "PYTHONUNBUFFERED=1", "PYTHONPATH=testdata", "PYTHONDONTWRITEBYTECODE=1")
	lines := bufio.NewScanner(must(server.StdoutPipe()))
	testproc.Start(t, server)

	t.Setenv("SHOP_SMTP_URL", "smtp://"+addr)
	return lines
}

// TestMail_SMTP sends to a real server.
func TestMail_SMTP(t *testing.T) {
	lines := startMailServer(t)
	t.Setenv("SHOP_MAIL_DELAY", "10s")
	startMailScene(t, must(newMailer()))

	// An email to Bob would come first.
	var email string
	for !strings.Contains(email, "END MESSAGE") && lines.Scan() {
		email += lines.Text() + "\n"
	}
	assert.Contains(t, email, "To: <alice@buyer.example>")
	assert.Contains(t, email, "Subject: You have unread messages: Order 1")
	assert.NotContains(t, email, "confidential")
}

// TestMail_Announcement sends 300 emails for one message, which takes longer than a
// minute. Each member must get one, and then Alice gets that of a later message.
func TestMail_Announcement(t *testing.T) {
	heavy.OnlyFull(t)
	lines := startMailServer(t)
	t.Setenv("SHOP_MAIL_DELAY", "1s")

	before := users
	t.Cleanup(func() { users = before })
	news := admin.Room{Key: "news"}
	want := map[string]int{alice.Email: 1}
	for i := range 300 {
		u := user{ID: fmt.Sprint("buyer", i), Name: "Buyer", Email: fmt.Sprintf("buyer%d@buyer.example", i)}
		users = append(users, u)
		news.Members = append(news.Members, u.ID)
		want[u.Email] = 1
	}

	c := chattest.New(t, 1, append(newTestShop().options(), chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Sinks = map[string]chat.Sink{"mail": must(newMailer()).sink()}
	}))...)
	host := c.Leader().Admin()
	for _, room := range []admin.Room{news, {Key: "later", Members: []string{alice.ID}}} {
		for part := range slices.Chunk(room.Members, 100) {
			must(host.EnsureRoom(t.Context(), admin.Room{Key: room.Key, Members: part}))
		}
		must(host.Post(t.Context(), client.ToKey(room.Key), client.Draft{Text: "Sale!", MentionsEveryone: true}))
	}

	got := map[string]int{}
	for got[alice.Email] == 0 && lines.Scan() {
		if to, ok := strings.CutPrefix(lines.Text(), "To: "); ok {
			got[strings.Trim(to, "<>")]++
		}
	}
	assert.Equal(t, want, got)
}
