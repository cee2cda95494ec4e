//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
)

// These constants describe the load of the profile busy.
const (
	onlineTeams = 3000 / teamSize

	// idleFactor is the number of idle pages for each page under load.
	idleFactor = 5

	// The highest rate is searched between these rates.
	minBusyRate, maxBusyRate = 50, 6400

	// lagSamples is how often in a minute the lags are read.
	lagSamples = 12
)

// busy is a run of the profile busy. Its clients stay open until the process
// ends.
type busy struct {
	*harness.Cluster
	operator *admin.Client
	lines    []string
	roomIDs  []string
	teams    []int     // in the order of their visits
	activity []float64 // of each room that is online, and all before it
	minute   time.Duration

	connectConcurrency int

	highestRate float64 // 0 without the phase rate

	timings    harness.Timings
	background sync.WaitGroup // users who arrive, and teams that leave

	mu               sync.Mutex // guards the fields below
	online           []*visit
	arriving         *visit
	visits, arrivals int
	failedSends      int
	rejections       map[string]int // by reason
	checked          int            // deliveries
	deliveryErr      error

	// See [CrowdReport] for these fields.
	interruptions, offline int
	lastResumed            time.Time
}

// busyPhase is a measurement that -phases can select.
type busyPhase struct {
	name string
	run  func(context.Context) error
}

// runBusy is the profile busy.
func runBusy(ctx context.Context, c *harness.Cluster) error {
	b, err := openBusy(ctx, c)
	if err != nil {
		return err
	}

	loaded := b.selectPhases([]busyPhase{
		{"rate", b.measureRate}, {"steady", b.measureSteady}, {"faults", b.measureFaults},
	})
	quiet := b.selectPhases([]busyPhase{{"idle", b.measureIdle}, {"restore", b.measureRestore}})

	if len(loaded) > 0 {
		err = b.runWithUsers(ctx, loaded)
	}
	return errors.Join(err, b.runPhases(ctx, quiet))
}

func openBusy(ctx context.Context, c *harness.Cluster) (b *busy, err error) {
	if c.N < teamSize {
		return nil, fmt.Errorf("the product needs a -n of at least %d", teamSize)
	}
	if err := installProduct(ctx, c, "teams", (*filler).fillTeams); err != nil {
		return nil, err
	}
	if b, err = newBusy(c, onlineTeams, 0, 1); err != nil {
		return nil, err
	}
	if b.operator, err = dialAdmin(ctx, c); err != nil {
		return nil, err
	}

	c.ShowProgress("waiting for the first base backup")
	if err := b.setBackupWindow(ctx, backupWindow); err != nil {
		return nil, err
	}
	if err := b.awaitBase(ctx, time.Time{}); err != nil {
		return nil, err
	}
	return b, c.AwaitRest(ctx, c.For)
}

// newBusy prepares the load for one of several equal parts of the teams, of
// which at most slots are online at a time.
func newBusy(c *harness.Cluster, slots, part, parts int) (b *busy, err error) {
	b = &busy{Cluster: c, minute: time.Minute, rejections: map[string]int{}}
	b.connectConcurrency = harness.SetupConcurrency / parts
	if b.isTrial() {
		b.minute = c.For
	}

	// With a multiple of the slots, no team is in two slots at a time.
	teams := countTeams(c.N) / parts
	b.online = make([]*visit, min(teams, slots))
	for _, team := range rand.Perm(teams)[:teams-teams%len(b.online)] {
		b.teams = append(b.teams, team*parts+part)
	}

	activity := 0.0
	for rank := range len(b.online) * teamSize {
		activity += roomActivity(rank)
		b.activity = append(b.activity, activity)
	}

	if b.lines, err = c.ReadLines(); err != nil {
		return nil, err
	}
	b.roomIDs, err = readRoomIDs(c)
	return b, err
}

// selectPhases returns the phases that -phases names, or all without that flag.
func (b *busy) selectPhases(phases []busyPhase) []busyPhase {
	isSkipped := func(p busyPhase) bool { return len(b.Phases) > 0 && !slices.Contains(b.Phases, p.name) }
	return slices.DeleteFunc(phases, isSkipped)
}

// isTrial reports whether the run is too short for meaningful figures.
func (b *busy) isTrial() bool { return b.For < time.Second }

func (b *busy) setBackupWindow(ctx context.Context, window time.Duration) error {
	request := &adminpb.UpdateSettingsRequest{BackupWindow: durationpb.New(window), ConfirmBackupDeletion: true}
	_, err := b.operator.UpdateSettings(ctx, request)
	return err
}

// awaitBase waits until the backup begins with a base that is newer than a time,
// and has been read back.
func (b *busy) awaitBase(ctx context.Context, after time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	for {
		status, err := b.operator.Status(ctx)
		if err == nil && status.Backup.Oldest.After(after) && !status.Backup.ReadBack.IsZero() {
			return nil
		}
		if cause := harness.Sleep(ctx, b.For/10); cause != nil {
			return fmt.Errorf("wait for a base backup: %w", errors.Join(cause, err))
		}
	}
}

// runPhases goes on after a phase that fails, because a start takes long.
func (b *busy) runPhases(ctx context.Context, phases []busyPhase) (errs error) {
	for _, phase := range phases {
		b.BeginSection(phase.name)
		if err := phase.run(ctx); err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s: %w", phase.name, err))
		}
	}
	return errs
}

// runWithUsers runs phases while teams are online, and checks all deliveries.
func (b *busy) runWithUsers(ctx context.Context, phases []busyPhase) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	if b.online, err = b.connectTeams(ctx, len(b.online)); err != nil {
		return err
	}
	err = b.runPhases(ctx, phases)

	b.ShowProgress("checking the deliveries")
	defer time.AfterFunc(5*time.Minute, cancel).Stop() // users reload a broken page forever
	if err := b.endVisits(ctx); err == nil {
		b.PrintLine("each of %d deliveries has arrived once; %d users have arrived", b.checked, b.arrivals)
	}
	return errors.Join(err, b.deliveryErr, context.Cause(ctx))
}

// endVisits lets all teams leave, and returns the first wrong delivery of the run.
func (b *busy) endVisits(ctx context.Context) error {
	b.background.Wait()
	for _, v := range b.online {
		b.background.Go(func() { b.endVisit(ctx, v) })
	}
	b.background.Wait()
	return b.deliveryErr
}
