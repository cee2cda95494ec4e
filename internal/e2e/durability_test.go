package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// bucketFault runs before a request, and can delay or fail it.
type bucketFault func(ctx context.Context, method, key string) error

// bucketLink is the way of one process to a bucket that several processes share.
// A PUT takes 50 ms, and other requests take 20 ms.
type bucketLink struct {
	bucket.Bucket
	fault        atomic.Pointer[bucketFault]
	puts, others atomic.Int32
}

func (l *bucketLink) inject(f bucketFault) { l.fault.Store(&f) }
func (l *bucketLink) heal()                { l.fault.Store(nil) }

// deny fails the requests for the keys with a prefix.
func (l *bucketLink) deny(prefix string) {
	l.inject(func(_ context.Context, _, key string) error {
		if strings.HasPrefix(key, prefix) {
			return errors.New("access denied")
		}
		return nil
	})
}

func (l *bucketLink) begin(ctx context.Context, method, key string) error {
	if f := l.fault.Load(); f != nil {
		if err := (*f)(ctx, method, key); err != nil {
			return err
		}
	}

	if method == "Put" {
		l.puts.Add(1)
		time.Sleep(50 * time.Millisecond)
	} else {
		l.others.Add(1)
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}

// Put stores the object also if its caller has given up meanwhile, as a service
// may.
func (l *bucketLink) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if err := l.begin(ctx, "Put", key); err != nil {
		return err
	}
	return l.Bucket.Put(context.WithoutCancel(ctx), key, strings.NewReader(string(data)), size)
}

func (l *bucketLink) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if err := l.begin(ctx, "Open", key); err != nil {
		return nil, err
	}
	return l.Bucket.Open(ctx, key)
}

func (l *bucketLink) Delete(ctx context.Context, key string) error {
	if err := l.begin(ctx, "Delete", key); err != nil {
		return err
	}
	return l.Bucket.Delete(ctx, key)
}

func (l *bucketLink) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	if err := l.begin(ctx, "List", prefix); err != nil {
		return func(yield func(bucket.Object, error) bool) { yield(bucket.Object{}, err) }
	}
	return l.Bucket.List(ctx, prefix, after)
}

// disklessChat is a chat whose processes have Options.Restore. It records each
// note of alice that a receipt, an event, a read or a sink has shown.
type disklessChat struct {
	t       *testing.T
	bucket  *buckettest.Memory
	key     []byte           // the backup key of the processes that start next, or nil
	readers *disklessReaders // or nil
	sent    atomic.Int32

	mu    sync.Mutex
	shown map[string]string // what has shown each note first
}

// disklessProcess is a process of a disklessChat, on a network of its own.
type disklessProcess struct {
	*chattest.Node
	chat    *disklessChat
	cluster *chattest.Cluster
	link    *bucketLink
	alice   *client.Client
}

var aliceHerself = client.ToUser("alice")

// withDiskless runs a test with a process that has served for a while.
func withDiskless(t *testing.T, test func(t *testing.T, p *disklessProcess)) {
	synctest.Test(t, func(t *testing.T) {
		p := newDisklessChat(t).start()
		p.cluster.WaitStable()
		p.alice = p.cluster.Client("alice")
		must.Do(p.send(time.Second))
		time.Sleep(20 * time.Second)
		test(t, p)
	})
}

func newDisklessChat(t *testing.T) *disklessChat {
	return &disklessChat{t: t, bucket: buckettest.NewMemory(), shown: map[string]string{}}
}

func (c *disklessChat) start() *disklessProcess {
	p := &disklessProcess{chat: c, link: &bucketLink{Bucket: c.bucket}}
	p.cluster = chattest.Start(c.t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { p.configure(o) }))
	p.Node = p.cluster.Nodes[0]
	return p
}

func (p *disklessProcess) configure(o *chat.Options) {
	record := func(_ context.Context, _ *chat.Node, events []chat.Event) error {
		for _, e := range events {
			if e.Kind == client.MessageSent {
				p.chat.record(e.Message.Text, "a sink")
			}
		}
		return nil
	}

	o.Bucket = p.link
	o.BackupWindow = 7 * 24 * time.Hour
	o.BackupKey = p.chat.key
	o.Restore = true
	o.Sinks = map[string]chat.Sink{"notes": {Deliver: record}}
	if readers := p.chat.readers; readers != nil {
		o.Sinks["webhook"] = readers.newWebhook()
	}
}

func (c *disklessChat) record(note, by string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shown[note] == "" {
		c.shown[note] = by
	}
}

func (c *disklessChat) countShown() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.shown)
}

func (p *disklessProcess) send(limit time.Duration) error {
	ctx, cancel := context.WithTimeout(p.chat.t.Context(), limit)
	defer cancel()

	note := fmt.Sprint("note ", p.chat.sent.Add(1))
	_, err := p.alice.Send(ctx, aliceHerself, client.Draft{Text: note})
	if err == nil {
		p.chat.record(note, "a receipt")
	}
	return err
}

// read returns the newest notes.
func (p *disklessProcess) read(ctx context.Context, count int) (notes []string, _ error) {
	for m, err := range p.alice.History(ctx, aliceHerself, client.Query{}) {
		if err != nil || len(notes) == count {
			return notes, err
		}
		notes = append(notes, m.Text)
		p.chat.record(m.Text, "a read")
	}
	return notes, nil
}

// use sends, reads and subscribes in the background. stop waits for the results
// of the sends.
func (p *disklessProcess) use(interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(p.chat.t.Context())
	var users sync.WaitGroup
	users.Go(func() {
		for wait.Sleep(ctx, interval) {
			users.Go(func() { _ = p.send(15 * time.Second) })
		}
	})
	users.Go(func() {
		for wait.Sleep(ctx, interval) {
			_, _ = p.read(ctx, 5)
		}
	})
	users.Go(func() {
		for wait.Sleep(ctx, interval) {
			p.subscribe(ctx)
		}
	})
	return func() {
		cancel()
		users.Wait()
	}
}

func (p *disklessProcess) subscribe(ctx context.Context) {
	events, err := p.alice.Subscribe(ctx, client.SubscribeOptions{})
	if err != nil {
		return
	}
	defer func() { _ = events.Close() }()

	for e, err := range events.All(ctx) {
		if err != nil {
			return
		}
		if e.Kind == client.MessageSent {
			p.chat.record(e.Message.Text, "an event")
		}
	}
}

// redeploy starts a stopped process with an empty disk and a working bucket.
func (p *disklessProcess) redeploy() {
	p.link.heal()
	p.Wipe()
	p.Restart()
	must.Do(p.Ready(within(p.chat.t, 3*time.Minute)))
}

// expectAllShown fails unless the process has each note that was shown, once.
func (p *disklessProcess) expectAllShown() {
	t := p.chat.t
	t.Helper()
	counts := map[string]int{}
	for _, note := range must.Get(p.read(t.Context(), -1)) {
		counts[note]++
	}

	p.chat.mu.Lock()
	defer p.chat.mu.Unlock()
	for note, by := range p.chat.shown {
		assert.Equal(t, 1, counts[note], "copies of %q, which %s has shown", note, by)
	}
}

func (p *disklessProcess) hasFinding(code cluster.Code, text string) bool {
	return slices.ContainsFunc(p.Status().Findings, func(f cluster.Finding) bool {
		return f.Code == code && strings.Contains(f.Text, text)
	})
}

func hangUntilCanceled(ctx context.Context, _, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestDurability_Crash(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		for range 10 {
			assert.NoError(t, p.send(time.Second))
		}
		p.Kill()
		p.redeploy()
		p.expectAllShown()
	})
}

// While the bucket is down, reads work, nothing waits without a limit, and a
// finding names the bucket. Changes arrive once when it returns, and a deployment
// loses nothing and has nothing to report.
func TestDurability_Outage(t *testing.T) {
	for name, spoil := range map[string]func(*bucketLink){
		"revoked key":     func(l *bucketLink) { l.deny("") },
		"only the backup": func(l *bucketLink) { l.deny("backup/") },
		"hanging bucket":  func(l *bucketLink) { l.inject(hangUntilCanceled) },
	} {
		t.Run(name, func(t *testing.T) {
			withDiskless(t, func(t *testing.T, p *disklessProcess) {
				spoil(p.link)
				var waiting sync.WaitGroup
				for range 3 {
					waiting.Go(func() { assert.NoError(t, p.send(3*time.Minute)) })
					time.Sleep(20 * time.Second)
				}

				assert.Equal(t, 1, len(must.Get(p.read(within(t, time.Second), -1))))
				assert.Equal(t, 1, p.chat.countShown())
				assert.True(t, p.Status().Ready)
				assert.True(t, p.hasFinding(cluster.BucketFails, "accepts no changes"), "%+v", p.Status().Findings)
				assert.IsError(t, p.send(3*time.Second), client.ErrNoLeader)

				p.link.heal()
				waiting.Wait()
				assert.Equal(t, 4, p.chat.countShown())
				p.expectAllShown()

				spoil(p.link)
				stop := p.use(2 * time.Second)
				time.Sleep(time.Minute)
				stop()
				start := time.Now()
				p.Stop()
				assert.True(t, time.Since(start) < 15*time.Second, "the shutdown took %v of fake time", time.Since(start))
				p.redeploy()
				p.expectAllShown()
			})
		})
	}
}

// The log of a node that restarts with its disk can contain an entry that the
// bucket lacks. Nobody may see it before the bucket has it.
func TestDurability_Restart(t *testing.T) {
	for name, stop := range map[string]func(*chattest.Node){"crash": (*chattest.Node).Kill, "shutdown": (*chattest.Node).Stop} {
		t.Run(name, func(t *testing.T) {
			withDiskless(t, func(t *testing.T, p *disklessProcess) {
				p.link.deny("backup/")
				assert.Error(t, p.send(time.Second))
				for range 2 {
					stop(p.Node)
					p.Restart()
					stopUsers := p.use(time.Second)
					time.Sleep(10 * time.Second)
					stopUsers()
					assert.Equal(t, 1, p.chat.countShown())
					assert.Contains(t, p.Status().Detail, "bucket")
				}

				p.link.heal()
				must.Do(p.Ready(within(t, 10*time.Second)))
				assert.Equal(t, 2, len(must.Get(p.read(t.Context(), -1))))
				p.Kill()
				p.redeploy()
				p.expectAllShown()
			})
		})
	}
}

// The old process cannot renew its lease, and the new process restores beside it.
// An upload that was on its way arrives too late for that restore.
func TestDurability_RestoreBesideRunningNode(t *testing.T) {
	withDiskless(t, func(t *testing.T, old *disklessProcess) {
		old.link.inject(func(ctx context.Context, method, key string) error {
			if strings.HasPrefix(key, "backup/") {
				time.Sleep(25 * time.Second)
				return nil
			}
			return hangUntilCanceled(ctx, method, key)
		})
		next := old.chat.start()
		time.Sleep(27 * time.Second)
		stop := old.use(time.Second)
		must.Do(next.Ready(within(t, time.Minute)))
		time.Sleep(30 * time.Second)
		old.link.heal()
		time.Sleep(20 * time.Second)
		stop()

		assert.IsError(t, old.Err(), chat.ErrOtherCluster)
		old.Stop()
		next.alice = next.cluster.Client("alice")
		next.expectAllShown()
	})
}

// The old process regains its bucket after the restore has taken it, and its slow
// renewal overwrites the new lease. Only one of them may acknowledge changes.
func TestDurability_SlowRenewal(t *testing.T) {
	withDiskless(t, func(t *testing.T, old *disklessProcess) {
		arrives := make(chan struct{})
		var isRenewing atomic.Bool
		old.link.inject(func(_ context.Context, method, key string) error {
			switch {
			case isRenewing.Load():
				return errSlowDown
			case method == "Put" && key == "owner":
				isRenewing.Store(true)
				<-arrives
			}
			return nil
		})
		next := old.chat.start()
		must.Do(next.Ready(within(t, 2*time.Minute)))
		next.alice = next.cluster.Client("alice")
		must.Do(next.send(time.Second))
		time.Sleep(20 * time.Second) // its renewals have become rare
		readLease := func() string { return string(old.chat.bucket.Objects("owner")["owner"]) }
		lease := readLease()
		next.cluster.Until("the new process renews its lease", func() bool { return readLease() != lease })

		close(arrives)
		time.Sleep(time.Second)
		old.link.heal()
		stop := old.use(200 * time.Millisecond)
		time.Sleep(time.Minute)
		stop()
		next.expectAllShown()
	})
}

// The old process regains its bucket while the restore's write of the lease is on
// its way.
func TestDurability_SlowTakeover(t *testing.T) {
	withDiskless(t, func(t *testing.T, old *disklessProcess) {
		old.link.deny("")
		next := old.chat.start()
		next.link.inject(func(_ context.Context, method, key string) error {
			if method == "Put" && key == "owner" {
				next.link.heal()
				old.link.heal()
				time.Sleep(12 * time.Second)
			}
			return nil
		})

		stop := old.use(time.Second)
		must.Do(next.Ready(within(t, 5*time.Minute)))
		stop()
		assert.True(t, old.chat.countShown() > 1)
		next.alice = next.cluster.Client("alice")
		next.expectAllShown()
	})
}

// One request that hangs delays a change by two seconds at most.
func TestDurability_HangingRequest(t *testing.T) {
	for _, request := range []string{"Put backup/", "Put owner", "Open owner"} {
		t.Run(request, func(t *testing.T) {
			withDiskless(t, func(t *testing.T, p *disklessProcess) {
				time.Sleep(time.Minute) // renewals have become rare
				var hasHung atomic.Bool
				p.link.inject(func(ctx context.Context, method, key string) error {
					if strings.HasPrefix(method+" "+key, request) && !hasHung.Swap(true) {
						return hangUntilCanceled(ctx, method, key)
					}
					return nil
				})

				for range 45 {
					assert.NoError(t, p.send(2*time.Second))
					time.Sleep(time.Second)
				}
				assert.True(t, hasHung.Load())
			})
		})
	}
}

// A backup file cannot be written while an entry waits, and says so.
func TestDurability_BackupFile(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		p.link.deny("")
		assert.Error(t, p.send(time.Second))
		assert.IsError(t, p.Admin().Backup(within(t, time.Minute), io.Discard), client.ErrNoLeader)

		p.link.heal()
		assert.NoError(t, p.send(time.Minute))
		assert.NoError(t, p.Admin().Backup(t.Context(), io.Discard))
	})
}

// An operator can give the node a bucket that was emptied while an entry waits.
func TestDurability_EmptiedBucket(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		for key := range p.chat.bucket.Objects("") {
			must.Do(p.chat.bucket.Delete(t.Context(), key))
		}
		time.Sleep(3 * time.Second)
		assert.Error(t, p.send(20*time.Second))

		must.Do(offline.TakeBucket(t.Context(), p.chat.bucket, p.Status().ClusterID))
		assert.NoError(t, p.send(time.Minute))
		p.Kill()
		p.redeploy()
		p.expectAllShown()
	})
}

// Changes wait for the bucket exactly while the node is the only voter.
func TestDurability_GrowAndShrink(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		first := p.Node
		p.link.deny("")
		assert.Error(t, p.send(10*time.Second))

		second := p.cluster.Add(p.configure)
		p.cluster.Until("both nodes vote", func() bool { return first.Status().Voters == 2 })
		assert.NoError(t, p.send(10*time.Second))

		p.link.heal()
		stop := p.use(50 * time.Millisecond)
		time.Sleep(5 * time.Second)
		must.Do(first.Leave(within(t, time.Minute)))
		first.Stop()
		time.Sleep(5 * time.Second)
		p.link.deny("")
		time.Sleep(2 * time.Second)
		stop()
		assert.Error(t, p.send(10*time.Second))

		second.Kill()
		p.link.heal()
		next := p.chat.start()
		must.Do(next.Ready(within(t, 2*time.Minute)))
		next.alice = next.cluster.Client("alice")
		next.expectAllShown()
	})
}

// TestDurability_Cost checks the latencies and the requests that the guide states.
func TestDurability_Cost(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		const span = 6 * time.Second
		measure := func(users int, pause time.Duration, call func() error) (median time.Duration, putsPerSecond float64) {
			var mu sync.Mutex
			var latencies []time.Duration
			var running sync.WaitGroup
			begin := time.Now()
			p.link.puts.Store(0)
			for user := range users {
				running.Go(func() {
					time.Sleep(pause * time.Duration(user) / time.Duration(users))
					for ; time.Since(begin) < span; time.Sleep(pause) {
						start := time.Now()
						assert.NoError(t, call())
						mu.Lock()
						latencies = append(latencies, time.Since(start))
						mu.Unlock()
					}
				})
			}
			running.Wait()

			slices.Sort(latencies)
			median = latencies[len(latencies)/2]
			putsPerSecond = float64(p.link.puts.Load()) / time.Since(begin).Seconds()
			t.Logf("%d users with pauses of %v: a median of %v, %.1f PUTs a second", users, pause, median, putsPerSecond)
			return median, putsPerSecond
		}
		send := func() error { return p.send(time.Second) }

		for _, pause := range []time.Duration{0, 300 * time.Millisecond, 3 * time.Second} {
			median, _ := measure(1, pause, send)
			assert.True(t, median <= 80*time.Millisecond)
		}
		for _, pause := range []time.Duration{0, 333 * time.Millisecond, time.Second} {
			median, puts := measure(30, pause, send)
			assert.True(t, median <= 150*time.Millisecond && puts <= 10)
		}

		last := must.Get(p.alice.Send(t.Context(), aliceHerself, client.Draft{Text: "last"}))
		var seq atomic.Uint64
		_, puts := measure(10, 77*time.Millisecond, func() error {
			return p.alice.MarkRead(t.Context(), last.RoomID, seq.Add(1))
		})
		assert.True(t, puts <= 2)

		time.Sleep(2 * time.Minute)
		p.link.puts.Store(0)
		p.link.others.Store(0)
		time.Sleep(2 * time.Minute)
		idlePuts, idleOthers := p.link.puts.Load(), p.link.others.Load()
		assert.True(t, idlePuts <= 8 && idleOthers <= 8, "the lease needs 8 PUTs and 8 GETs; got %d and %d", idlePuts, idleOthers)
	})
}
