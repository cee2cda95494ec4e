//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"example.com/chat"
	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/offline"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// measureRate measures at the rate of mix, and then searches the highest rate.
func (b *busy) measureRate(ctx context.Context) error {
	stop := b.startLoad(ctx, mixRate)
	_ = harness.Sleep(ctx, b.Warm) // the next Sleep returns the same error
	timed, err := b.observe(ctx, b.minute)
	stop()
	if err := cmp.Or(err, timed.Err); err != nil {
		return err
	}
	for _, name := range []string{"send", "delivery", "opening of the app"} {
		b.AddPercentiles(name, timed.Durations[name])
	}
	b.AddCost("message", timed.Growth, len(timed.Durations["send"]))
	if b.isTrial() {
		return nil
	}

	measure := func(rate float64) (harness.Timed, error) {
		b.BeginSection(fmt.Sprintf("rate-%.0f", rate))
		timed, err := b.MeasureTimings(ctx, &b.timings, func(running context.Context) { b.load(ctx, running, rate) })
		b.PrintLine("n = %d, %.0f a second: p99 %v, %d failures", b.N, rate, slowestP99(timed), timed.Failures)
		return timed, err
	}
	b.highestRate, err = measureHighestRate(ctx, b.Cluster, minBusyRate, maxBusyRate, measure)
	return err
}

// steadyRate returns the rate of the phases steady and faults.
func (b *busy) steadyRate() float64 { return cmp.Or(b.Rate, b.highestRate*2/3, mixRate) }

// observe returns the calls that end within a time, while a load runs.
func (b *busy) observe(ctx context.Context, d time.Duration) (harness.Timed, error) {
	return b.MeasureDuring(&b.timings, func() error { return harness.Sleep(ctx, d) })
}

// addTimed reports the rate, the latency and the failures of a part of a phase.
func (b *busy) addTimed(part string, timed harness.Timed) {
	b.AddFigure(part+", sends per second", float64(len(timed.Durations["send"]))/timed.Elapsed.Seconds())
	b.AddFigure(part+", p99 ms", harness.Milliseconds(slowestP99(timed)))
	b.AddFigure(part+", failed calls", float64(timed.Failures))
	if timed.Err != nil {
		b.PrintLine("%s, first failure: %v", part, timed.Err)
	}
}

// takeFailedSends reports the rejections since its last call, and returns the
// number of sends that have failed in that time.
func (b *busy) takeFailedSends(phase string) (failed int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.rejections) > 0 {
		b.PrintLine("%s, rejected attempts by reason: %v", phase, b.rejections)
	}
	clear(b.rejections)
	failed, b.failedSends = b.failedSends, 0
	return failed
}

// measureSteady reports each minute of a long load. After a third of the time,
// it turns the backup off and on, which is the only way to ask for a base.
func (b *busy) measureSteady(ctx context.Context) error {
	defer b.startLoad(ctx, b.steadyRate())()
	_ = harness.Sleep(ctx, b.Warm) // the next Sleep returns the same error
	b.AddFigure("steady, rate", b.steadyRate())

	var base sync.WaitGroup
	var baseErr error
	defer base.Wait()

	minutes := max(b.Minutes, 1)
	worst := map[string]float64{}
	for minute := 1; minute <= minutes; minute++ {
		b.BeginSection(fmt.Sprint("steady-", minute))
		if minute == minutes/3+1 && !b.isTrial() { // a new leader deletes nothing for 45 s
			base.Go(func() { baseErr = b.measureBase(ctx) })
		}

		figures, err := b.measureMinute(ctx)
		if err != nil {
			return err
		}
		line := fmt.Sprint("minute ", minute)
		for _, f := range figures {
			worst[f.Name] = max(worst[f.Name], f.Value)
			line += fmt.Sprintf(" | %s %.1f", f.Name, f.Value)
			if minute == minutes {
				b.AddFigure("steady, highest of a minute: "+f.Name, worst[f.Name])
			}
		}
		b.PrintLine("%s", line)
	}
	base.Wait()
	return baseErr
}

func (b *busy) measureBase(ctx context.Context) error {
	start := time.Now()
	if err := b.setBackupWindow(ctx, 0); err != nil {
		return err
	}
	if err := b.awaitEmptyBackup(ctx); err != nil {
		return err
	}
	if err := b.setBackupWindow(ctx, backupWindow); err != nil {
		return err
	}
	restarted := time.Now()
	if err := b.awaitBase(ctx, start); err != nil {
		return err
	}
	b.AddFigure("steady, base backup, s", time.Since(restarted).Seconds())
	return nil
}

// awaitEmptyBackup waits until the leader has deleted the bases.
func (b *busy) awaitEmptyBackup(ctx context.Context) error {
	return harness.Retry(ctx, time.Minute, func(ctx context.Context) error {
		// The pattern is valid, and each base has a directory.
		objects, _ := filepath.Glob(filepath.Join(bucketDir(b.Job), "backup", "*", "base", "*", "*"))
		if len(objects) == 0 {
			return nil
		}
		return cmp.Or(harness.Sleep(ctx, b.For/10), errors.New("the leader has not deleted the backup"))
	})
}

// measureMinute returns the figures of one minute. Nodes do not report the lag
// of their index, so it measures what that lag would slow down: a search.
func (b *busy) measureMinute(ctx context.Context) ([]harness.Figure, error) {
	var backupLag, sinkLag time.Duration
	timed, err := b.MeasureDuring(&b.timings, func() error {
		ticker := time.NewTicker(b.minute / lagSamples)
		defer ticker.Stop()
		for end := time.Now().Add(b.minute); time.Now().Before(end); <-ticker.C {
			status, err := b.operator.Status(ctx)
			if err != nil {
				return err
			}
			backupLag = max(backupLag, status.Backup.Age)

			sinks, err := b.operator.ListSinks(ctx, &adminpb.ListSinksRequest{})
			if err != nil {
				return err
			}
			for _, sink := range sinks.Sinks {
				sinkLag = max(sinkLag, sink.Lag.AsDuration())
			}
			b.search()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if timed.Err != nil {
		b.PrintLine("steady, first failure of a minute: %v", timed.Err)
	}

	sample, err := b.TakeSample(0)
	var memory float64
	for _, node := range sample.Nodes {
		memory = max(memory, node.ResidentMiB)
	}
	sends := float64(max(len(timed.Durations["send"]), 1))
	rate := sends / timed.Elapsed.Seconds()
	return []harness.Figure{
		{Name: "sends per second", Value: rate},
		{Name: "message, CPU µs", Value: timed.Cores() * 1e6 / rate},
		{Name: "message, log entries", Value: float64(timed.LogEntries) / sends},
		{Name: "p99 ms", Value: harness.Milliseconds(slowestP99(timed))},
		{Name: "opening, p99 ms", Value: harness.Milliseconds(timed.P99("opening of the app"))},
		{Name: "search, p99 ms", Value: harness.Milliseconds(timed.P99("search"))},
		{Name: "memory, MiB", Value: memory},
		{Name: "lag of the backup, s", Value: backupLag.Seconds()},
		{Name: "lag of the sink, s", Value: sinkLag.Seconds()},
		{Name: "failed calls", Value: float64(timed.Failures)},
	}, err
}

// search lets a member of the most active room search for a word that no
// message has.
func (b *busy) search() {
	b.mu.Lock()
	v := b.online[0]
	v.sends.Add(1) // keeps the team online
	b.mu.Unlock()
	defer v.sends.Done()

	start := time.Now()
	request := &chatpb.SearchMessagesRequest{Words: "xyzzyplugh"}
	_, err := v.sessions[0].call(chatpb.MessageService_SearchMessages_FullMethodName, request)
	b.timings.Add("search", start, err)
}

// measureFaults kills the leader, and later starts it with an empty directory.
func (b *busy) measureFaults(ctx context.Context) error {
	store, err := newStore(ctx, b.Cluster)
	if err != nil {
		return err
	}
	leader, err := store.Leader(ctx)
	if err != nil {
		return err
	}

	b.takeFailedSends("before the faults")
	stop := b.startLoad(ctx, b.steadyRate())
	defer stop()
	_ = harness.Sleep(ctx, b.For) // the next Sleep returns the same error

	b.ShowProgress("killing the leader")
	b.Kill(leader)
	timed, err := b.observe(ctx, 2*b.For)
	if err != nil {
		return err
	}
	b.addTimed("after kill -9 of the leader", timed)

	b.ShowProgress("replacing a node")
	if err := os.RemoveAll(b.NodeConfig(leader).Dir()); err != nil {
		return err
	}
	timed, err = b.MeasureDuring(&b.timings, func() error {
		if err := b.StartMissingNodes(ctx); err != nil {
			return err
		}
		return awaitVoters(ctx, b.Cluster)
	})
	if err != nil {
		return err
	}
	b.AddFigure("replacement of a node, s", timed.Elapsed.Seconds())
	b.addTimed("during the replacement", timed)

	if timed, err = b.observe(ctx, b.For); err != nil {
		return err
	}
	b.addTimed("after the replacement", timed)

	stop()
	failed := b.takeFailedSends("faults")
	b.AddFigure("faults, failed sends", float64(failed))
	if failed > 0 {
		return fmt.Errorf("%d sends have failed", failed)
	}
	return nil
}

// measureIdle measures the nodes without pages, and then with pages that only
// keep their subscriptions. Some of their work recurs once a minute.
func (b *busy) measureIdle(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	for _, teams := range []int{0, idleFactor * len(b.online)} {
		b.BeginSection("connecting")
		if _, err := b.connectTeams(ctx, teams); err != nil {
			return err
		}
		if err := b.AwaitRest(ctx, b.For); err != nil {
			return err
		}

		duration := b.minute
		if teams == 0 {
			duration = b.For
		}
		b.BeginSection(fmt.Sprint("idle-", teams*teamSize))
		timed, err := b.observe(ctx, duration)
		if err != nil {
			return err
		}
		b.AddCost(fmt.Sprintf("second with %d idle pages", teams*teamSize), timed.Growth, int(duration.Seconds()))
	}
	b.BeginSection("leaving")
	return nil
}

// measureRestore kills all nodes, and reports the time until a node that was
// restored from their bucket serves the room that they have created last.
func (b *busy) measureRestore(ctx context.Context) error {
	b.ShowProgress("restoring the backup")
	last := admin.Room{Key: "last"}
	if _, err := b.operator.EnsureRoom(ctx, last); err != nil {
		return err
	}
	if err := b.awaitUpload(ctx); err != nil {
		return err
	}

	b.KillAll()
	files, err := bucket.OpenDir(bucketDir(b.Job))
	if err != nil {
		return err
	}
	b.AddFigure("restore, size of the bucket, MiB", harness.DiskMiB(bucketDir(b.Job)))

	start := time.Now()
	dir := filepath.Join(b.Dir, "restored")
	if _, err := offline.RestoreAt(ctx, time.Time{}, offline.RestoreOptions{DataDir: dir, Bucket: files}); err != nil {
		return err
	}
	b.AddFigure("restore, s", time.Since(start).Seconds())
	b.AddFigure("restore, size of the node, MiB", harness.DiskMiB(dir))

	node, err := chat.New(chat.Options{DataDir: dir, Bucket: files, Authenticator: authenticateByName})
	if err != nil {
		return err
	}
	if _, err = node.Admin().RoomByKey(ctx, last.Key); err == nil {
		b.AddFigure("restore and start, s", time.Since(start).Seconds())
	}
	return errors.Join(err, node.Close())
}

// awaitUpload waits until the backup contains all changes.
func (b *busy) awaitUpload(ctx context.Context) error {
	return harness.Retry(ctx, time.Minute, func(ctx context.Context) error {
		status, err := b.operator.Status(ctx)
		if err == nil && status.Backup.Age > 0 {
			return errors.New("the backup is behind")
		}
		return err
	})
}

// notifyNobody is a sink that looks for recipients, as one for push would.
func notifyNobody(ctx context.Context, node *chat.Node, events []chat.Event) error {
	for _, event := range events {
		for _, err := range node.Recipients(ctx, event) {
			if err != nil {
				return err
			}
		}
	}
	return nil
}
