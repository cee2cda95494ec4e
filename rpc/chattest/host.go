package chattest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// gracefulStopTimeout is the longest time that a node and its server may take
// to stop.
const gracefulStopTimeout = time.Minute

// TestHost checks that chat works with the gRPC server and the options of an
// application. Describe that setup with [WithServer], [WithOptions],
// [WithLogin] and [WithClient]. Call TestHost from a test of the application,
// inside or outside [testing/synctest.Test]. It takes some seconds.
//
// TestHost checks that
//
//   - three nodes in one process form a cluster through the servers of the
//     application,
//   - the server's limits allow chat's largest messages,
//   - the interceptors keep the context, chat's metadata and the codes of its
//     errors, and give streams no short timeout,
//   - a host key works, if the server has [chat.Node.RegisterAdmin],
//   - a caller without credentials cannot list rooms,
//   - users on different nodes receive each other's messages, once and in
//     order, while the leader is killed and restarted,
//   - each server stops gracefully within a minute although clients have open
//     streams,
//   - nothing is printed, and the flags, the standard logger, the environment
//     and the working directory stay the same.
//
// To detect output, TestHost replaces [os.Stdout], [os.Stderr] and the output
// of the standard logger while it runs. So no parallel test may write to these.
func TestHost(t testing.TB, opts ...Option) {
	t.Helper()
	before := describeProcess(t)
	stopCapture := captureOutput(t)

	in := &inspector{mistakes: map[string]bool{}}
	defer in.report(t) // also after Fatal, whose cause it may know

	c := Start(t, 3, append(slices.Clip(opts), func(o *options) { o.register = in.register })...)
	checkLimits(c)
	waitReady(c)
	checkMessaging(c)
	checkErrors(c, c.Client("user1"))
	checkHostKey(c)
	checkDrain(c)

	if now := describeProcess(t); now != before {
		t.Errorf("chattest: the process state has changed to %s, from %s", now, before)
	}
	if output := stopCapture(); output != "" {
		t.Errorf("chattest: the process has printed %q", output)
	}
}

// waitReady waits until all nodes are ready. If a node does not become ready,
// the test fails with the likely causes.
func waitReady(c *Cluster) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for _, n := range c.Nodes {
		if err := n.Ready(ctx); err != nil {
			c.t.Fatalf("chattest: node %s: %v\nCheck that the interceptors of the server accept calls of other nodes "+
				"(chat.IsPeerMethod), and that PeerTLS matches its credentials.\n%s", n.Name, err, c)
		}
	}
}

// checkMessaging sends messages between users on all nodes before, during and
// after a failure of the leader, and checks that each user receives them.
func checkMessaging(c *Cluster) {
	c.t.Helper()
	isRejected := false
	for _, err := range c.Dial().Rooms(c.t.Context()) {
		isRejected = err != nil
		break
	}
	if !isRejected {
		c.t.Error("chattest: a caller without credentials can list rooms")
	}

	var clients []*client.Client
	for i, n := range c.Nodes {
		cl := c.Client(fmt.Sprintf("user%d", i+1))
		if err := cl.Prefer(n.Addr); err != nil {
			c.t.Fatal(err)
		}
		clients = append(clients, cl)
	}

	var members []string
	var subscriptions []*client.Subscription
	for _, cl := range clients {
		account, err := cl.OwnAccount(c.t.Context())
		if err != nil {
			c.t.Fatalf("chattest: read the user's own account: %v", err)
		}
		members = append(members, account.Name)
		sub, err := cl.Subscribe(c.t.Context(), client.SubscribeOptions{})
		if err != nil {
			c.t.Fatalf("chattest: subscribe: %v", err)
		}
		subscriptions = append(subscriptions, sub)
	}

	// The application may forbid its users to create rooms.
	room, err := c.Leader().Admin().EnsureRoom(c.t.Context(), admin.Room{Key: "chattest", Members: members})
	if err != nil {
		c.t.Fatalf("chattest: create a room: %v", err)
	}

	var want []string
	sendFromAll := func(round string) {
		c.t.Helper()
		for i, cl := range clients {
			text := fmt.Sprintf("%s, from user %d", round, i+1)
			if _, err := cl.Send(c.t.Context(), client.ToRoom(room.ID), client.Draft{Text: text}); err != nil {
				c.t.Fatalf("chattest: send: %v", err)
			}
			want = append(want, text)
		}
	}

	sendFromAll("before the failure")
	killed := c.Leader()
	killed.Kill()
	sendFromAll("without the old leader")
	killed.Restart()
	c.WaitStable()
	sendFromAll("after the restart")

	for i, sub := range subscriptions {
		if got := readTexts(c, sub, len(want)); !slices.Equal(got, want) {
			c.t.Errorf("chattest: user %d received %q, want %q", i+1, got, want)
		}
	}
}

// readTexts returns the texts of the next n messages of a subscription.
func readTexts(c *Cluster, sub *client.Subscription, n int) (texts []string) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for len(texts) < n {
		e, err := sub.Next(ctx)
		if err != nil {
			c.t.Errorf("chattest: read the next event: %v", err)
			return texts
		}
		if e.Kind == client.MessageSent {
			texts = append(texts, e.Message.Text)
		}
	}
	return texts
}

// checkDrain stops each node while a client has an open stream on it.
func checkDrain(c *Cluster) {
	c.t.Helper()
	for _, n := range c.Nodes {
		sub, err := c.Client("user1", n).Subscribe(c.t.Context(), client.SubscribeOptions{})
		if err != nil {
			c.t.Fatalf("chattest: subscribe at %s: %v", n.Name, err)
		}
		defer func() { _ = sub.Close() }()

		timer := time.AfterFunc(gracefulStopTimeout, func() {
			c.t.Errorf("chattest: node %s and its server have not stopped within %v. "+
				"Check that the streams of the application's own services end.", n.Name, gracefulStopTimeout)
			n.server.Stop()
		})
		n.Stop()
		timer.Stop()

		if n != c.Nodes[len(c.Nodes)-1] {
			n.Restart()
			c.WaitStable()
		}
	}
}

// describeProcess returns the properties of the process that a library must not
// change.
func describeProcess(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	flags := 0
	flag.VisitAll(func(*flag.Flag) { flags++ })
	return fmt.Sprintf("directory %s, %d flags, log %q %d, environment %q",
		dir, flags, log.Prefix(), log.Flags(), strings.Join(os.Environ(), " "))
}

// captureOutput redirects standard output, standard error and the standard
// logger to a file. The returned function ends the redirection and returns the
// captured text. If the test does not call that function, its cleanup does.
//
//nolint:forbidigo // it checks that the library prints nothing
func captureOutput(t testing.TB) func() string {
	t.Helper()
	file, err := os.CreateTemp(t.TempDir(), "printed")
	if err != nil {
		t.Fatal(err)
	}

	stdout := os.Stdout
	stderr := os.Stderr
	logWriter := log.Writer()
	os.Stdout = file
	os.Stderr = file
	log.SetOutput(file)

	stop := sync.OnceValue(func() string {
		os.Stdout = stdout
		os.Stderr = stderr
		log.SetOutput(logWriter)
		text, err := os.ReadFile(file.Name())
		if err = errors.Join(err, file.Close()); err != nil {
			t.Error(err)
		}
		return string(text)
	})
	t.Cleanup(func() { stop() })
	return stop
}
