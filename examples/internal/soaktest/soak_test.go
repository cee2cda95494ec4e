//go:build linux && full

package soaktest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/chart"
	"example.com/chat/fsm/bucket/s3"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/loopdisk"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/s3test"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

var (
	duration  = flag.Duration("duration", 5*time.Minute, "how long the users chat; a node fails in each minute")
	chartFile = flag.String("chart", "", "`file` for the chart of a run of at least an hour")
)

var writers = []string{"writer1", "writer2", "writer3", "writer4", "writer5", "writer6"}

// soak is a cluster with its backend and its users.
type soak struct {
	*testing.T
	dir       string
	volume    string         // of the first node; empty if the test cannot mount one
	stalls    [][2]time.Time // of that volume, from start to end
	addresses []string
	nodes     []*process
	operator  *admin.Client // has the cluster secret
	backend   *admin.Client // has the host key

	kept, expiring, lobby, lively string // IDs of rooms
	ledger                        *ledger
	serial                        atomic.Int64 // makes texts and names unique
}

// TestSoak runs all features together while nodes fail, and then compares the
// receipts with the deliveries, the nodes and a restore. With -artifacts, the
// data and the logs of the nodes are kept.
func TestSoak(t *testing.T) {
	s := &soak{T: t, dir: t.ArtifactDir(), ledger: newLedger()}
	spare := s.startCluster()
	s.createRooms()
	atRest := must.Get(s.usageAsLeader(t.Context()))
	stopListeners := s.startListeners()

	stopLoad := s.startLoad()
	recording, stopRecording := context.WithCancel(t.Context())
	defer stopRecording()
	recorded := make(chan chart.Chart, 1)
	go func() { recorded <- s.record(recording) }()

	start := time.Now()
	for minute := range int(duration.Minutes()) {
		time.Sleep(time.Until(start.Add(time.Duration(minute)*time.Minute + 15*time.Second)))
		fault := s.injectFault(minute)
		t.Logf("minute %d: %s; %v", minute+1, fault, s.ledger)
	}
	time.Sleep(time.Until(start.Add(*duration)))

	stopRecording()
	usage := <-recorded
	stopLoad()
	t.Logf("the users have stopped: %v", s.ledger)
	if *chartFile != "" && *duration >= time.Hour {
		assert.NoError(t, os.WriteFile(*chartFile, []byte(usage.SVG()), 0o644))
	}
	s.checkLevels(usage)

	for _, receiver := range []string{"listener", "commuter", "webhook"} {
		s.until(receiver+" has each message once", func(context.Context) error {
			return errors.Join(s.ledger.checkDeliveries(receiver, s.kept), s.ledger.checkDeliveries(receiver, s.expiring))
		})
	}
	stopListeners()

	t.Log("each message has arrived once; waiting for retention and erasure")
	for _, p := range s.nodes {
		s.checkContent(p)
	}
	s.checkRest(atRest)
	state := s.stopAndCompareStates()
	s.checkRestore(spare, state)
	s.checkLogs()
}

// startCluster starts three nodes, and returns a fourth that it has not
// started.
func (s *soak) startCluster() (spare *process) {
	bucket := s3test.StartMinIO(s.T)
	receiver := httptest.NewServer(s.newWebhookReceiver())
	s.Cleanup(receiver.Close)
	var addresses []string
	for range 4 {
		addresses = append(addresses, testport.Addr(s))
	}
	s.addresses = addresses[:3]

	var err error
	if s.volume, err = loopdisk.Mount(s, 8<<30); err != nil {
		if os.Getenv("CHAT_ROOT") == "required" {
			s.Fatal(err)
		}
		s.Logf("no disk will stall: %v", err)
	}

	for i, id := range []string{"a", "b", "c", "restored"} {
		p := &process{nodeConfig: nodeConfig{
			ID:      id,
			DataDir: filepath.Join(s.dir, id),
			Address: addresses[i],
			Bucket:  bucket.URL("soak"),
			Webhook: receiver.URL,
		}}
		if i == 0 && s.volume != "" {
			p.DataDir = filepath.Join(s.volume, id)
		}

		spare = p
		if i < len(s.addresses) {
			p.Seeds = s.addresses
			p.Expect = len(s.addresses)
			s.nodes = append(s.nodes, p)
			s.start(p)
		}
	}
	s.Logf("the nodes listen on %v, and their files are in %s", s.addresses, s.dir)

	s.until("a node responds", func(ctx context.Context) (err error) {
		s.operator, err = admin.Dial(ctx, admin.Options{Addresses: s.addresses, ClusterSecret: []byte(clusterSecret)})
		return err
	})
	c := must.Get(client.New(s.addresses, client.WithToken(hostKey)))
	s.backend = admin.New(c)
	s.Cleanup(func() { // all is checked
		_ = s.operator.Close()
		_ = c.Close()
	})
	s.waitForThreeVoters()
	return spare
}

func (s *soak) createRooms() {
	members := append([]string{"listener", "commuter", "reader"}, writers...)
	for _, name := range slices.Concat(members, crowd) {
		assert.NoError(s, s.backend.EnsureUser(s.Context(), admin.User{ID: name}))
	}
	create := func(r admin.Room) string { return must.Get(s.backend.EnsureRoom(s.Context(), r)).ID }
	s.kept = create(admin.Room{Key: "kept", Members: members})
	s.expiring = create(admin.Room{Key: "expiring", Members: members, Rules: &client.Rules{Retention: 2 * time.Minute}})
	s.lobby = create(admin.Room{Key: "lobby", Members: []string{"reader"}})
	s.lively = create(admin.Room{Key: "lively", Members: crowd, Rules: &client.Rules{Retention: 2 * time.Minute}})
}

// startListeners starts one user who stays, and one who comes and goes.
func (s *soak) startListeners() (stop func()) {
	var subscribed, running sync.WaitGroup
	ctx, cancel := context.WithCancel(s.Context())
	for user, stay := range map[string]time.Duration{"listener": *duration + time.Hour, "commuter": 13 * time.Second} {
		subscribed.Add(1)
		running.Go(func() { s.listen(ctx, user, stay, sync.OnceFunc(subscribed.Done)) })
	}

	stop = func() {
		cancel()
		running.Wait()
	}
	s.Cleanup(stop)
	subscribed.Wait()
	return stop
}

// checkContent waits until a node has just what the users expect: their
// messages and files, an answer to each question, and nothing that has expired
// or was erased.
func (s *soak) checkContent(p *process) {
	reader := connect("reader", []string{p.Address}, client.WithoutDiscovery())
	asker := connect("asker", []string{p.Address}, client.WithoutDiscovery())
	defer func() { // only read
		_ = reader.Close()
		_ = asker.Close()
	}()

	check := func(condition string, c *client.Client, to client.Target, check func([]client.Message) error) {
		s.Helper()
		s.until(p.ID+" "+condition, func(ctx context.Context) error {
			var history []client.Message
			for m, err := range c.History(ctx, to, client.Query{OldestFirst: true}) {
				if err != nil {
					return err
				}
				history = append(history, m)
			}
			return check(history)
		})
	}

	check("has all messages and files", reader, client.ToRoom(s.kept), func(history []client.Message) error {
		err := s.ledger.checkHistory(s.kept, history)
		for _, m := range history {
			for _, file := range m.Attachments {
				err = errors.Join(err, checkFile(s.Context(), reader, file))
			}
		}
		return err
	})
	check("has erased its users", reader, client.ToRoom(s.lobby), func(history []client.Message) error {
		return s.ledger.checkHistory(s.lobby, history)
	})
	check("has removed expired messages", reader, client.ToRoom(s.expiring), func(history []client.Message) error {
		return s.ledger.checkHistory("", history)
	})
	check("has all answers", asker, client.ToUser(botName), checkAnswers)
	s.Logf("%s has the expected content", p.ID)
}

// checkAnswers expects one answer to each question, which is complete unless it
// is marked as interrupted.
func checkAnswers(history []client.Message) error {
	open := map[uint64]string{}
	for _, m := range history {
		question, isOpen := open[m.ReplyTo]
		switch {
		case m.Sender != botName:
			open[m.Seq] = m.Text
		case !isOpen:
			return fmt.Errorf("message %d is a second answer to %d", m.Seq, m.ReplyTo)
		case m.Text != "you said: "+question && m.StreamState != client.StreamInterrupted:
			return fmt.Errorf("the answer to %q is %q", question, m.Text)
		default:
			delete(open, m.ReplyTo)
		}
	}
	if len(open) > 0 || len(history) == 0 {
		return fmt.Errorf("%d messages, and no answer to %v", len(history), open)
	}
	return nil
}

// stopAndCompareStates kills all nodes when the cluster is idle, and expects
// the same records on their disks.
func (s *soak) stopAndCompareStates() offline.Replayed {
	var applied uint64
	var since time.Time
	s.untilStatus("the cluster is idle", s.operator.Diagnose, func(status cluster.Status) bool {
		if status.Applied != applied {
			applied = status.Applied
			since = time.Now()
		}
		isUnexpected := func(f cluster.Finding) bool { return f.Code != cluster.LeaderChanges }
		return time.Since(since) > 5*time.Second && status.Backup.Age == 0 && !slices.ContainsFunc(status.Findings, isUnexpected)
	})

	for _, p := range s.nodes {
		s.kill(p)
	}
	first := s.replay(s.nodes[0])
	for _, p := range s.nodes[1:] {
		if state := s.replay(p); state.Content != first.Content || state.Hash != first.Hash {
			s.Errorf("the state of %s differs from that of %s", p.ID, s.nodes[0].ID)
		}
	}
	return first
}

func (s *soak) replay(p *process) offline.Replayed {
	state, err := offline.Replay(s.Context(), p.DataDir)
	assert.NoError(s, err)
	s.Logf("%s is at entry %d: changes %x, records %x", p.ID, state.To, state.Hash, state.Content[:8])
	return state
}

// checkRestore expects that a node from the bucket has the state of the others.
func (s *soak) checkRestore(p *process, want offline.Replayed) {
	o := offline.RestoreOptions{
		NodeID:    p.ID,
		DataDir:   p.DataDir,
		Advertise: p.Address,
		Bucket:    must.Get(s3.Open(p.Bucket)),
		BackupKey: []byte(backupKey),
	}
	restored, err := offline.RestoreAt(s.Context(), time.Time{}, o)
	assert.NoError(s, err)

	// The records differ in the ID of the cluster.
	if s.replay(p).Hash != want.Hash || len(restored.Corruption) > 0 {
		s.Errorf("the restore differs from the nodes: %+v", restored)
	}

	p.Expect = 1 // it has no seeds
	s.start(p)
	s.checkContent(p)
}

// checkLogs expects no error in the logs. Above all, a node whose state differs
// repairs itself, so only its log shows that fault.
func (s *soak) checkLogs() {
	errorLine := regexp.MustCompile(`(?m)^(\{"level":"error"|panic:|fatal error:).*`)
	for _, file := range must.Get(filepath.Glob(filepath.Join(s.dir, "*.log"))) {
		lines := errorLine.FindAll(must.Get(os.ReadFile(file)), -1)
		switch filepath.Base(file) {
		case s.nodes[0].ID + ".log":
			lines = slices.DeleteFunc(lines, s.isFromStall)
		case "restored.log": // that node has not taken the bucket, so it has no backup
			lines = slices.DeleteFunc(lines, func(line []byte) bool { return bytes.Contains(line, []byte(cluster.BackupUnusable)) })
		}
		for _, line := range lines[:min(len(lines), 10)] {
			s.Errorf("%s: %.500s", filepath.Base(file), line)
		}
	}
}

// isFromStall reports whether the first node has logged a line while its disk
// stalled. Errors are right then.
func (s *soak) isFromStall(line []byte) bool {
	var entry struct{ TS float64 }
	_ = json.Unmarshal(line, &entry) // a panic has no time
	at := time.UnixMilli(int64(entry.TS * 1000))
	return slices.ContainsFunc(s.stalls, func(stall [2]time.Time) bool {
		return at.After(stall[0]) && at.Before(stall[1].Add(time.Second))
	})
}
