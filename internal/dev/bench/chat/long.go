//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/dev/bench/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// These constants describe the load of the profile long.
const (
	longRetention    = time.Minute
	longSenders      = 8
	longRoomsEach    = 2 // rooms of a sender
	longMessageBytes = 40
)

// longRun is a run of the profile long.
type longRun struct {
	*harness.Cluster
	store   *store
	admin   *admin.Client
	senders []*longSender

	// reserved counts the messages that senders have begun. It can exceed N,
	// because each sender reserves a whole frame.
	reserved atomic.Int64

	sent       atomic.Int64  // messages with a receipt
	failed     atomic.Int64  // repeated sends and failed reactions
	operations atomic.Uint64 // operation IDs so far

	// These fields describe the run up to the last line of the curve.
	start, lastTime time.Time
	lastSent        int64
	applies         applyTimes
}

// runLong sends N messages through a cluster with retention, and prints a
// curve. Then it restores a backup and checks its data. The end of ctx stops
// only the sending, so that an interrupted run has a complete result.
func runLong(ctx context.Context, c *harness.Cluster) (err error) {
	l := &longRun{Cluster: c}
	if l.store, err = newStore(ctx, c); err != nil {
		return err
	}
	l.admin, err = dialAdmin(ctx, c)
	if err != nil {
		return err
	}
	if err := l.setRetention(ctx, longRetention); err != nil {
		return err
	}
	for i := range longSenders {
		var rooms []int
		for k := range longRoomsEach {
			rooms = append(rooms, i*longRoomsEach+k)
		}
		u, err := l.store.newUser(ctx, harness.AnyNode, rooms)
		if err != nil {
			return err
		}
		l.senders = append(l.senders, newLongSender(l, u))
	}
	if err := l.sendMessages(ctx); err != nil {
		return err
	}
	l.AddFigure("messages", float64(l.lastSent))
	l.AddFigure("send, per second", float64(l.lastSent)/l.lastTime.Sub(l.start).Seconds())
	l.AddFigure("failed calls", float64(l.failed.Load()))
	l.AddFigure("batches", float64(l.applies.Batches))
	l.AddFigure(fmt.Sprint("batches with an entry above ", slowApply), float64(l.applies.SlowBatches))
	l.AddFigure("slowest entry, elapsed ms", harness.Milliseconds(l.applies.MaxEntry))
	l.AddFigure("slowest batch, processor ms", harness.Milliseconds(l.applies.MaxProcessor))
	if err := l.checkBackup(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("backup and restore: %w", err)
	}
	return nil
}

// setRetention sets the age at which messages are removed. With 0 they stay.
func (l *longRun) setRetention(ctx context.Context, age time.Duration) error {
	_, err := l.admin.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{Retention: durationpb.New(age)})
	return err
}

// sendMessages runs the senders and prints the curve. When ctx ends, the
// senders still wait for their receipts.
func (l *longRun) sendMessages(ctx context.Context) error {
	l.start, l.lastTime = time.Now(), time.Now()
	l.PrintLine(curveHeader)
	sending, stop := context.WithCancel(ctx)
	defer stop()
	ctx = context.WithoutCancel(ctx)
	done := make(chan error, 1)
	go func() {
		done <- harness.ForEach(ctx, longSenders, longSenders, func(i int) error {
			err := l.senders[i].sendFrames(sending)
			if err != nil {
				stop()
			}
			return err
		})
	}()
	lines, progress := time.Tick(l.For), time.Tick(time.Second)
	for {
		select {
		case <-progress:
			l.ShowProgress("%d messages", l.sent.Load())
		case <-lines:
			if err := l.printCurveLine(ctx); err != nil {
				l.PrintLine("no measurement: %v", err)
			}
		case err := <-done:
			return errors.Join(err, l.printCurveLine(ctx))
		}
	}
}

// DESIGN.md describes the columns of the curve.
const (
	curveHeader = "    s  messages  per_s    stored disk_mib rss_mib go_mib term batches  slow entry_ms cpu_ms"
	curveFormat = "%5.0f %9d %6.0f %9d %8.0f %7.0f %6.0f %4d %7d %5d %8.1f %6.1f"
)

func (l *longRun) printCurveLine(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	now, sent := time.Now(), l.sent.Load()
	rooms, err := l.readRooms(ctx)
	if err != nil {
		return err
	}
	var stored uint64
	for _, r := range rooms {
		stored += r.LastSeq + 1 - max(r.FirstSeq, 1)
	}
	sample, err := l.TakeSample(0)
	if err != nil {
		return err
	}
	var applies applyTimes
	var term uint64
	for _, u := range sample.Nodes {
		var times applyTimes
		if err := json.Unmarshal(u.Details, &times); err != nil {
			return err
		}
		applies.merge(times)
		term = max(term, u.Term)
	}
	rate := float64(sent-l.lastSent) / now.Sub(l.lastTime).Seconds()
	l.PrintLine(curveFormat, now.Sub(l.start).Seconds(), sent, rate, stored,
		harness.DiskMiB(l.LargestDir()), sample.Largest().ResidentMiB, sample.Largest().GoMiB, term,
		applies.Batches, applies.SlowBatches, harness.Milliseconds(applies.MaxEntry), harness.Milliseconds(applies.MaxProcessor))
	l.lastTime, l.lastSent = now, sent
	l.applies.merge(applies)
	return nil
}

// readRooms returns the rooms of all senders by their IDs.
func (l *longRun) readRooms(ctx context.Context) (map[string]client.Room, error) {
	rooms := map[string]client.Room{}
	for _, s := range l.senders {
		for r, err := range s.user.client.Rooms(client.WithConsistency(ctx, client.Linearizable)) {
			if err != nil {
				return nil, err
			}
			rooms[r.ID] = r
		}
	}
	return rooms, nil
}
