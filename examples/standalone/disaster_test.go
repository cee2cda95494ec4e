//go:build unix

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/s3test"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

const disasterPassword = "correct-horse-battery"

// disaster runs node processes on a real S3 server, and records what their
// users have sent.
type disaster struct {
	*testing.T
	ctx         context.Context
	dir, bucket string
	addrs       []string

	mu    sync.Mutex // guards the fields below
	sends []*send
	log   strings.Builder // of all nodes
}

// send is one attempt to send a message, whose text is its number.
type send struct {
	room        string
	photo       []byte
	sent, acked time.Time // acked is zero until the receipt has arrived
}

// TestDisaster sends messages and photos to three processes, kills the leader,
// pauses the bucket, deletes a room by mistake, and then loses all nodes with
// their data. One command must restore the second before the mistake, and
// another one the newest state.
func TestDisaster(t *testing.T) {
	heavy.Only(t)
	s3test.Run(t, runDisaster)
}

func runDisaster(t *testing.T, s3 *s3test.Server) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	d := &disaster{T: t, ctx: ctx, dir: t.TempDir(), bucket: s3.URL("prod")}
	ports := testport.Successive(t, 5)
	for _, port := range ports[:3] {
		d.addrs = append(d.addrs, fmt.Sprint("localhost:", port))
	}

	nodes := map[string]*testproc.Process{}
	for i, id := range []string{"a", "b", "c"} {
		nodes[id] = d.startNode(id, ports[i], "--expect", "3", "--join", strings.Join(d.addrs, ","))
	}
	d.until("the cluster is ready", d.isReady)

	alice := d.dial(d.addrs...)
	_, err := alice.Register(ctx, "alice", disasterPassword)
	d.must(err)
	_, err = alice.Login(ctx, "alice", disasterPassword)
	d.must(err)
	general, err := alice.CreateRoom(ctx, "general")
	d.must(err)
	plans, err := alice.CreateRoom(ctx, "plans")
	d.must(err)

	load, endLoad := context.WithCancel(ctx)
	var senders sync.WaitGroup
	defer senders.Wait()
	defer endLoad()
	for _, room := range []string{general.ID, plans.ID} {
		senders.Go(func() { d.keepSending(load, alice, room, false, 50*time.Millisecond) })
		senders.Go(func() { d.keepSending(load, alice, room, true, 300*time.Millisecond) })
	}
	d.waitForSends(plans.ID, true, 2)
	d.waitForBackup()

	var leader string
	d.until("there is a leader", func() bool {
		leader = d.status().Leader
		return leader != ""
	})
	d.must(nodes[leader].Process.Kill())
	d.waitForSends(plans.ID, true, 2)

	s3.Pause()
	d.waitForSends(plans.ID, false, 30)
	s3.Resume()
	d.waitForSends(plans.ID, true, 5) // more than a second

	_, err = d.tool("admin", "delete-room", plans.ID, "--yes")
	d.must(err)
	mistake := d.timeInAuditLog("DeleteRoom").Truncate(time.Second)
	d.waitForBackup()
	d.waitForSends(general.ID, true, 8) // more than two seconds

	for _, node := range nodes {
		_ = node.Process.Kill() // one is dead already
	}
	lost := time.Now()
	endLoad()
	senders.Wait()
	for id, node := range nodes {
		_ = node.Wait() // it was killed
		d.must(os.RemoveAll(filepath.Join(d.dir, id)))
	}

	// This restore is only a test, so it leaves the bucket to the old cluster.
	newest := d.restore("newest", ports[3])
	if _, err := newest.Room(ctx, plans.ID); err == nil {
		t.Error("the newest state has the deleted room")
	}
	d.expectMessages(newest, general.ID, lost.Add(-2*time.Second-d.overloadBefore(general.ID, lost)), lost)

	restored := d.restore("restored", ports[4], "--time", mistake.Format(time.RFC3339), "--take-bucket")
	d.expectMessages(restored, general.ID, mistake, mistake)
	d.expectMessages(restored, plans.ID, mistake, mistake)
	_, err = restored.Upload(ctx, bytes.NewReader(newPhoto()), client.UploadOptions{Name: "again.png"})
	d.must(err)

	d.addrs = []string{fmt.Sprint("localhost:", ports[4])}
	d.waitForBackup()
	if out := d.command("verify", "--bucket", d.bucket); strings.Count(out, "  cluster ") != 2 {
		t.Error("verify does not print the times of two clusters")
	}
}

func (d *disaster) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *disaster) until(condition string, isMet func() bool) {
	d.Helper()
	for ; !isMet(); time.Sleep(20 * time.Millisecond) {
		if d.ctx.Err() != nil {
			d.Fatalf("it is still not true that %s", condition)
		}
	}
}

// Write receives the logs of the nodes.
func (d *disaster) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.log.Write(p)
	return d.Output().Write(p)
}

func (d *disaster) startNode(id string, port int, args ...string) *testproc.Process {
	self, err := os.Executable()
	d.must(err)
	cmd := exec.Command(self, append(args, "--id", id, "--port", fmt.Sprint(port), "--data-dir", filepath.Join(d.dir, id),
		"--bucket", d.bucket, "--backup-window", "1h")...)
	cmd.Stderr = d
	return testproc.Start(d.T, cmd)
}

// tool runs a tool on the cluster.
func (d *disaster) tool(args ...string) (string, error) {
	var out strings.Builder
	args = append(args, "--servers", strings.Join(d.addrs, ","), "--secret-file", filepath.Join(d.dir, config.SecretName))
	err := run(d.ctx, args, strings.NewReader(""), &out, io.Discard)
	return out.String(), err
}

func (d *disaster) isReady() bool {
	_, err := d.tool("status", "--ready")
	return err == nil
}

// command runs the program, which must succeed.
func (d *disaster) command(args ...string) string {
	d.Helper()
	code, out := runProgram(d.T, args...)
	d.Logf("%s\n%s", strings.Join(args, " "), out)
	if code != 0 {
		d.FailNow()
	}
	return out
}

// status returns the status of the cluster, or the zero value.
func (d *disaster) status() (s struct {
	Leader string
	Backup struct {
		Oldest     time.Time
		AgeSeconds float64 `json:"age_seconds"`
	}
}) {
	out, _ := d.tool("status", "--json") // a dead server is an error
	_ = json.Unmarshal([]byte(out), &s)
	return s
}

// waitForBackup waits until the backup has a base, and is up to date.
func (d *disaster) waitForBackup() {
	d.Helper()
	start := time.Now()
	d.until("the backup is up to date", func() bool {
		asked := time.Now()
		b := d.status().Backup
		return !b.Oldest.IsZero() && b.AgeSeconds <= asked.Sub(start).Seconds()
	})
}

func (d *disaster) dial(addrs ...string) (c *client.Client) {
	c, err := client.Dial(d.ctx, addrs)
	d.must(err)
	d.Cleanup(func() { _ = c.Close() })
	return c
}

func newPhoto() []byte {
	photo := make([]byte, 200_000)
	_, _ = rand.Read(photo) // never fails
	return append([]byte("\x89PNG\r\n\x1a\n"), photo...)
}

// keepSending sends messages until ctx ends. A failure is not an error, because
// the room or the nodes may be gone.
func (d *disaster) keepSending(ctx context.Context, c *client.Client, room string, photos bool, pause time.Duration) {
	for ; ctx.Err() == nil; time.Sleep(pause) {
		s := &send{room: room, sent: time.Now()}
		if photos {
			s.photo = newPhoto()
		}
		d.mu.Lock()
		draft := client.Draft{Text: fmt.Sprint(len(d.sends))}
		d.sends = append(d.sends, s)
		d.mu.Unlock()

		if photos {
			a, err := c.Upload(ctx, bytes.NewReader(s.photo), client.UploadOptions{Name: "photo.png", RoomID: room})
			if err != nil {
				continue
			}
			draft.Attachments = []client.Attachment{a}
		}
		if _, err := c.Send(ctx, client.ToRoom(room), draft); err == nil {
			d.mu.Lock()
			s.acked = time.Now()
			d.mu.Unlock()
		}
	}
}

// waitForSends waits until a room has acknowledged n messages, with or without
// photos, that were sent after the call began.
func (d *disaster) waitForSends(room string, photos bool, n int) {
	d.Helper()
	start := time.Now()
	d.until("messages are acknowledged", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()

		acked := 0
		for _, s := range d.sends {
			matches := s.room == room && (s.photo != nil) == photos
			if matches && !s.sent.Before(start) && !s.acked.IsZero() {
				acked++
			}
		}
		return acked >= n
	})
}

// timeInAuditLog returns the start of a call, as an operator would find it.
func (d *disaster) timeInAuditLog(method string) time.Time {
	var found []string
	line := regexp.MustCompile(`called ` + method + `\b.*"started": "([^"]+)"`)
	d.until("the audit log has the call", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		found = line.FindStringSubmatch(d.log.String())
		return found != nil
	})
	started, err := time.Parse("2006-01-02T15:04:05Z0700", found[1])
	d.must(err)
	return started
}

// overloadBefore returns by how much an overloaded machine may have delayed the
// backup before a time. The bound of two seconds assumes a bucket that responds
// within half a second, and the photos in a room show how long it took.
func (d *disaster) overloadBefore(room string, end time.Time) (delay time.Duration) {
	for _, s := range d.sends {
		acked := s.acked
		if acked.IsZero() {
			acked = end
		}
		if s.room == room && s.photo != nil && end.Sub(acked) < 3*time.Second {
			delay = max(delay, 3*(acked.Sub(s.sent)-500*time.Millisecond))
		}
	}
	return delay
}

// restore restores a node with one command, starts it, and logs in.
func (d *disaster) restore(id string, port int, args ...string) *client.Client {
	d.command(append([]string{"restore", "--bucket", d.bucket, "--id", id, "--port", fmt.Sprint(port),
		"--data-dir", filepath.Join(d.dir, id)}, args...)...)
	d.startNode(id, port)
	d.addrs = []string{fmt.Sprint("localhost:", port)}
	d.until("the node is ready", d.isReady)

	c := d.dial(d.addrs...)
	_, err := c.Login(d.ctx, "alice", disasterPassword)
	d.must(err)
	return c
}

// expectMessages expects that a room has each message that was acknowledged
// before one time, none that was sent after another time, and their photos.
func (d *disaster) expectMessages(c *client.Client, room string, ackedBefore, sentBefore time.Time) {
	d.Helper()
	found := map[string][]client.Message{}
	for m, err := range c.History(d.ctx, client.ToRoom(room), client.Query{}) {
		d.must(err)
		found[m.Text] = append(found[m.Text], m)
	}

	var messages, photos int
	var lost time.Duration
	for i, s := range d.sends {
		copies := found[fmt.Sprint(i)]
		switch acked := !s.acked.IsZero(); {
		case s.room != room:
		case len(copies) == 0 && acked && s.acked.Before(ackedBefore):
			d.Errorf("message %d is missing, which was acknowledged %v before the end", i, sentBefore.Sub(s.acked))
		case len(copies) == 0 && acked:
			lost = max(lost, sentBefore.Sub(s.acked))
		case len(copies) > 1 || (len(copies) == 1 && s.sent.After(sentBefore)):
			d.Errorf("message %d from %v exists %d times", i, s.sent, len(copies))
		case len(copies) == 1:
			messages++
			if s.photo != nil {
				photos++
				d.expectPhoto(c, copies[0], s.photo)
			}
		}
	}

	d.Logf("room %s has %d messages and %d photos, and lacks the last %v", room, messages, photos, lost)
	if photos == 0 {
		d.Error("no photo was restored")
	}
}

func (d *disaster) expectPhoto(c *client.Client, m client.Message, want []byte) {
	d.Helper()
	download, err := c.Download(d.ctx, m.Attachments[0].URI)
	d.must(err)
	defer func() { _ = download.Close() }()
	if got, err := io.ReadAll(download); err != nil || !bytes.Equal(got, want) {
		d.Errorf("the photo of message %s has %d bytes, %v; want the %d that were sent", m.Text, len(got), err, len(want))
	}
}
