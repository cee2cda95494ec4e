package fencing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/peer/nodeinfo"
)

// TestLease_Random runs several clusters on one bucket: an owner, and clones,
// recoveries and restores of any of them. Each puts objects, and deletes as if
// it were alone, whenever its Bucket allows that. The clusters crash, reboot,
// pause, lose the bucket and have wrong clocks, and their writes arrive minutes
// late.
//
// DESIGN.md lists the invariants. In every fourth schedule, the first cluster
// only has elections and quick restarts.
func TestLease_Random(t *testing.T) {
	heavy.OrRace(t)
	seeds := randomized.Seeds{Count: heavy.Choose(12, 1000), Regressions: []uint64{154}, Parallel: true}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			w := &world{
				t:      t,
				host:   buckettest.NewMemory(),
				start:  time.Now(),
				plan:   &random{rng: rand.New(rand.NewPCG(seed, 0))},
				jitter: &random{rng: rand.New(rand.NewPCG(seed, 1))},
			}
			w.ctx, w.cancel = context.WithCancel(t.Context())
			w.run(seed%4 == 0)
		})
	})
}

// world is one schedule.
type world struct {
	t          *testing.T
	host       *buckettest.Memory
	start      time.Time
	ctx        context.Context
	cancel     func()
	goroutines sync.WaitGroup

	// Only the goroutine of run uses plan, so a seed always has the same
	// clusters and faults. The other goroutines draw from jitter, in any order.
	plan, jitter *random

	mu      sync.Mutex // guards the fields below, and those of each site
	sites   []*site
	changes []change
	trace   []string
	renewal renewal // the last one
}

// renewal is a write of the lease that has arrived in time, and what has
// happened to the lease since. The next renewal repairs all of that.
type renewal struct {
	owner       *site
	time        time.Time
	lease       Lease
	generatedAt time.Time // the first renewal with this generation

	overwrittenBy   *site // with the last delayed write, or nil
	hadUnknownWrite bool  // the owner cannot recognize one of the delayed writes
	wasDeletedNew   bool  // before the owner had a base
}

// recognizes reports whether the owner can tell that a lease is a delayed
// write: it has the owner's places, comes from the owner's predecessor, or was
// granted to a rival.
func (r renewal) recognizes(l Lease) bool {
	predecessor := r.lease.TakenFrom
	isRival := l.TakenFrom == predecessor
	hadGeneration := l.OldGeneration != nil && *l.OldGeneration == predecessor

	isOwn := maps.Equal(l.Servers, r.lease.Servers)
	isFromPredecessor := l.Generation == predecessor || (hadGeneration && !isRival)
	isGrantedToRival := l.isGranted() && l.Cluster != r.lease.Cluster && isRival
	return isOwn || isFromPredecessor || isGrantedToRival
}

// period is the time of a fault.
type period struct{ from, to time.Time }

func overlaps(periods []period, from, to time.Time) bool {
	return slices.ContainsFunc(periods, func(p period) bool { return p.from.Before(to) && p.to.After(from) })
}

// site is a cluster, and its faulty way to the bucket.
type site struct {
	*buckettest.Memory
	world   *world
	name    string
	cluster *fakeCluster

	pausedUntil, cutUntil time.Time
	delay                 time.Duration // of the next write of the lease
	lastResponse          period        // to a read; the slowest, if several arrive together

	faults    []period // of all kinds, with their aftermath
	stops     []period // of all nodes
	elections []period // without a leader
	outages   []period // because of a pause or a lost bucket
}

// change is a Put or Delete that a Bucket has allowed.
type change struct {
	site *site
	time time.Time
	key  string
	kind string // "put" or "delete"
}

// random is a source of random numbers that is safe for concurrent use.
type random struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func (r *random) intN(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rng.IntN(n)
}

// duration returns up to limit, with as many short durations as long ones.
func (r *random) duration(limit time.Duration) time.Duration {
	return time.Duration(r.intN(int(limit/time.Millisecond)>>r.intN(4))) * time.Millisecond
}

func (w *world) logf(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trace = append(w.trace, fmt.Sprintf("%8.2fs  ", time.Since(w.start).Seconds())+fmt.Sprintf(format, args...))
}

func (w *world) run(isDrill bool) {
	first := w.addSite("a", nil, false)
	must.Do(put(w.ctx, first.cluster.node(0), baseKey))

	for range 30 {
		time.Sleep(w.plan.duration(LeaseTime))
		s := w.sites[w.plan.intN(len(w.sites))]
		switch id := s.cluster.id(); {
		case len(w.sites) < 4 && w.plan.intN(4) == 0:
			for range 1 + w.plan.intN(2) { // two of them race
				id := []string{id, nodeinfo.NewRecoveredID(id), nodeinfo.NewRestoredID(id)}[w.plan.intN(3)]
				w.addSite(id, s, nodeinfo.IsRestoredFrom(id, s.cluster.id()))
			}
		case w.plan.intN(10) == 0:
			// An owner that restarts without a lease has to wait, and counts as
			// down.
			if isDrill {
				time.Sleep(RenewInterval)
			}
			w.logf("a lifecycle rule deletes the lease")
			w.deleteLease()
			if isDrill {
				time.Sleep(RenewInterval)
			}
		case s == first && isDrill:
			w.logf("%s restarts or elects", s.name)
			s.cluster.elect(w.plan.intN(3))
			if w.plan.intN(2) == 0 {
				s.cluster.kill()
			}
			s.cluster.start()
		default:
			w.disturb(s)
		}
	}

	w.logf("no more faults")
	w.mu.Lock()
	for _, s := range w.sites {
		s.delay = 0 // or it would wait for the site's next write, however late
	}
	w.mu.Unlock()
	time.Sleep(10 * LeaseTime)

	l := must.Get(ReadLease(w.ctx, w.host))
	if !w.isUsed() && w.mayNeedOperator(l) {
		w.logf("an operator takes the bucket")
		w.t.Log("the schedule has reached a limit, and needs an operator")
		must.Do(Seize(w.ctx, w.host, cmp.Or(l.Cluster, first.cluster.id())))
	}
	time.Sleep(3 * LeaseTime)

	w.cancel()
	w.goroutines.Wait()
	w.check(isDrill)

	for _, s := range w.sites {
		s.cluster.kill()
	}
	time.Sleep(5 * LeaseTime) // for the calls on their way
	if w.t.Failed() {
		w.t.Log("\n" + strings.Join(w.trace, "\n"))
	}
}

// addSite starts a cluster, which is a copy of another one unless from is nil.
// A restore first waits until it can take the bucket.
func (w *world) addSite(id string, from *site, isRestore bool) *site {
	s := &site{Memory: w.host, world: w, name: fmt.Sprint("site", len(w.sites))}
	if from == nil {
		s.cluster = newCluster(w.t, id, s, 3)
		s.cluster.backup.Window = time.Hour
	} else {
		s.cluster = from.cluster.copyAs(id, s)
		s.cluster.skew = w.plan.duration(2*time.Hour) - 15*time.Minute
		w.logf("%s starts as %.20s, from %s", s.name, id, from.name)
	}
	w.sites = append(w.sites, s)
	s.cluster.start()

	w.goroutines.Go(func() {
		for isRestore && wait.Sleep(w.ctx, time.Second) {
			ended, err := AwaitEnd(w.ctx, s, nil)
			if err == nil {
				err = Take(w.ctx, s, id, ended)
			}
			isRestore = err != nil
		}
	})

	for i := range 3 {
		w.goroutines.Go(func() {
			for wait.Sleep(w.ctx, w.jitter.duration(10*time.Second)+time.Second) {
				b := s.cluster.node(i)
				if b == nil {
					continue
				}
				if err := put(w.ctx, b, BackupPrefix+id+"/base/2"); err == nil && b.MayDelete() {
					_ = b.Delete(w.ctx, "file")
				}
			}
		})
	}
	return s
}

// disturb begins a fault that ends by itself.
func (w *world) disturb(s *site) {
	c := s.cluster
	d := w.plan.duration(4 * LeaseTime)
	set := func(f func()) {
		w.mu.Lock()
		defer w.mu.Unlock()
		f()
	}
	during := period{time.Now(), time.Now().Add(d)}
	beginOutage := func(until *time.Time) {
		set(func() {
			*until = during.to
			s.outages = append(s.outages, during)
		})
	}
	restartLater := func(periods *[]period) {
		set(func() { *periods = append(*periods, period{during.from, time.Now().Add(d)}) })
		leader := w.plan.intN(3)
		w.goroutines.Go(func() {
			time.Sleep(d)
			c.start()
			c.elect(leader)
		})
	}

	faults := []struct {
		name  string
		begin func()
	}{
		{"crashes", func() {
			c.kill()
			restartLater(&s.stops)
		}},
		{"loses power", func() {
			c.kill()
			c.reboot()
			restartLater(&s.stops)
		}},
		{"shuts down", func() {
			c.stop()
			restartLater(&s.stops)
		}},
		{"has no leader", func() {
			c.elect(-1)
			restartLater(&s.elections)
		}},
		{"is paused", func() { beginOutage(&s.pausedUntil) }},
		{"loses the bucket", func() { beginOutage(&s.cutUntil) }},
		{"has a delayed write", func() { set(func() { s.delay = d }) }},
	}

	fault := faults[w.plan.intN(len(faults))]
	w.logf("%s %s for %v", s.name, fault.name, d)
	set(func() { s.faults = append(s.faults, period{time.Now(), time.Now().Add(d + LeaseTime)}) })
	fault.begin()
}

// pass delays or fails a request or a response. It ignores the context, as a
// paused process and a packet on its way do.
func (s *site) pass() error {
	time.Sleep(s.world.jitter.duration(200 * time.Millisecond))
	s.world.mu.Lock()
	pause := time.Until(s.pausedUntil)
	isCut := time.Now().Before(s.cutUntil)
	s.world.mu.Unlock()

	time.Sleep(pause)
	if isCut {
		return errors.New("no route to host")
	}
	return nil
}

func (s *site) record(kind, key string) (delay time.Duration) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	s.world.changes = append(s.world.changes, change{s, time.Now(), key, kind})
	if key == leaseKey {
		delay = s.delay
		s.delay = 0
		if delay > 0 {
			s.faults = append(s.faults, period{time.Now(), time.Now().Add(delay)})
		}
	}
	return delay
}

func (s *site) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if err := s.pass(); err != nil {
		return nil, err
	}
	r, err := s.Memory.Open(ctx, key)
	readAt := time.Now()
	if err := s.pass(); err != nil {
		return nil, err
	}

	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	if now := time.Now(); now.After(s.lastResponse.to) || readAt.Before(s.lastResponse.from) {
		s.lastResponse = period{readAt, now}
	}
	return r, err
}

// readTime returns when the bucket has served the read on which a write that
// begins now relies.
func (s *site) readTime() time.Time {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	return s.lastResponse.from
}

func (s *site) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	delay := s.record("put", key)
	readAt := s.readTime()
	generationBefore, _ := s.cluster.generation()
	data, err := io.ReadAll(r)
	time.Sleep(delay)
	passErr := s.pass()
	if err != nil || passErr != nil {
		return errors.New("not sent")
	}

	must.Do(s.Memory.Put(context.Background(), key, strings.NewReader(string(data)), size))
	if key == leaseKey {
		generation, _ := s.cluster.generation()
		s.noteLease(ctx.Err() != nil || generation != generationBefore || s.wasOvertaken(readAt))
	}
	return s.pass()
}

// wasOvertaken reports whether a write of the site was too slow for Fischer's
// wait, and has replaced a lease that another cluster is renewing.
func (s *site) wasOvertaken(readAt time.Time) bool {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()

	wasSlow := time.Since(readAt) >= settleTime
	return wasSlow && w.renewal.owner != s && time.Since(w.renewal.time) < deleteTime
}

// noteLease records that a lease of the site has arrived in the bucket. The
// write is delayed if its node has given it up, if another leader of the site
// has replaced the generation meanwhile, or if another site has overtaken it.
func (s *site) noteLease(isDelayed bool) {
	w := s.world
	l := must.Get(ReadLease(context.Background(), s.Memory))
	w.logf("    %s writes the generation %.4s, taken from %.4s, for %d servers; delayed: %t",
		s.name, l.Generation, l.TakenFrom, len(l.Servers), isDelayed)

	w.mu.Lock()
	defer w.mu.Unlock()
	if isDelayed {
		w.renewal.overwrittenBy = s
		w.renewal.hadUnknownWrite = w.renewal.hadUnknownWrite || !w.renewal.recognizes(l)
		return
	}

	generatedAt := w.renewal.generatedAt
	if l.Generation != w.renewal.lease.Generation {
		generatedAt = time.Now()
	}
	w.renewal = renewal{owner: s, time: time.Now(), lease: l, generatedAt: generatedAt}
}

func (s *site) Delete(_ context.Context, key string) error {
	s.record("delete", key)
	return s.pass()
}

func (w *world) isUsed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.changes[len(w.changes)-1].time) < LeaseTime
}

// mayNeedOperator reports whether one of the three cases applies in which
// DESIGN.md allows that no cluster continues. Only faults that follow the very
// last renewal count. l is the lease in the bucket.
func (w *world) mayNeedOperator(l Lease) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	r := w.renewal
	end := r.time.Add(LeaseTime)
	lastRetry := end.Add(-2 * retryInterval)

	hasRestarted := overlaps(r.owner.stops, r.time, end)
	electedEarly := r.time.Sub(r.generatedAt) < RenewInterval && overlaps(r.owner.elections, r.time, end)
	missedLastRetry := overlaps(r.owner.outages, lastRetry, end) || overlaps(r.owner.elections, lastRetry, end)
	missedRepair := r.overwrittenBy != nil && (hasRestarted || electedEarly || missedLastRetry)

	gaveWayInVain := r.hadUnknownWrite && !r.overwrittenBy.canContinue(l)
	return missedRepair || gaveWayInVain || r.wasDeletedNew
}

// canContinue reports whether the lease still exists, and has the generation of
// the site.
func (s *site) canContinue(l Lease) bool {
	generation, _ := s.cluster.generation()
	return l.exists() && observation{generation: generation, lease: l}.matchesGeneration()
}

func (w *world) deleteLease() {
	l := must.Get(ReadLease(w.ctx, w.host))
	isNew := l.exists() && !must.Get(hasPrefix(w.ctx, w.host, BackupPrefix+l.Cluster+"/base/"))
	must.Do(w.host.Delete(w.ctx, leaseKey))

	w.mu.Lock()
	defer w.mu.Unlock()
	w.renewal.wasDeletedNew = w.renewal.wasDeletedNew || isNew
}

// isLive reports whether a site has stored an object in the 30 seconds before a
// time, and has had no fault in the minute before it. Each node that may store
// objects does so at least every 11 seconds.
func (w *world) isLive(s *site, at time.Time) bool {
	hasUsed := slices.ContainsFunc(w.changes, func(c change) bool {
		isRecent := c.time.After(at.Add(-2*RenewInterval)) && c.time.Before(at)
		return c.site == s && strings.HasPrefix(c.key, BackupPrefix) && isRecent
	})
	return hasUsed && !overlaps(s.faults, at.Add(-time.Minute), at)
}

func (w *world) check(isDrill bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	var deletion change
	atEnd := map[*site]bool{}
	for _, c := range w.changes {
		at := c.time.Sub(w.start)
		if isDrill && c.site != w.sites[0] {
			w.t.Errorf("%v: %s changes %s while the owner lives", at, c.site.name, c.key)
			return
		}
		if time.Since(c.time) < LeaseTime {
			atEnd[c.site] = true
		}

		if c.kind != "delete" || c.key == probeKey {
			continue
		}
		if c.site != deletion.site && c.time.Sub(deletion.time) < LeaseTime-checkTime {
			w.t.Errorf("%v: both %s and %s delete", at, deletion.site.name, c.site.name)
			return
		}
		deletion = c

		for _, s := range w.sites {
			if s != c.site && w.isLive(s, c.time) {
				w.t.Errorf("%v: %s deletes what %s needs", at, c.site.name, s.name)
				return
			}
		}
	}

	if len(atEnd) != 1 || time.Since(deletion.time) > LeaseTime {
		w.t.Errorf("in the end, %d clusters use the bucket, and the last deletion was at %v", len(atEnd), deletion.time.Sub(w.start))
	}
}
