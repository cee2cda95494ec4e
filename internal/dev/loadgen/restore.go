//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"net"
	"os"
	"path/filepath"
	"time"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/rpc/client"
)

// checkBackup writes a backup, stops the cluster, restores the backup as a new
// cluster, and checks its data. It adds its measurements to extra.
func (l *longRun) checkBackup(ctx context.Context, extra map[string]float64) (err error) {
	start := time.Now()
	finishStep := func(name string) {
		d := time.Since(start)
		extra[name+"_ms"], start = float64(d.Milliseconds()), time.Now()
		l.printComment("%s: succeeded in %.1f s", name, d.Seconds())
	}
	backup := filepath.Join(l.cluster.dir, "backup")
	if err := l.cluster.writeBackup(ctx, backup); err != nil {
		return err
	}
	finishStep("backup")
	walkFiles(backup, func(f fileInfo) { extra["backup_mib"] = float64(f.size) / mib })
	rooms, err := l.readRooms(ctx)
	if err != nil {
		return err
	}
	for _, p := range l.cluster.processes {
		p.kill()
	}
	verified, err := offline.Verify(backup)
	if err != nil {
		return err
	}
	extra["backup_records"] = float64(verified.Records)
	finishStep("verify")
	n, err := startRestoredNode(ctx, backup, filepath.Join(l.cluster.dir, "restored"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.stop()) }()
	readyCtx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	if err := n.Ready(readyCtx); err != nil {
		return err
	}
	finishStep("restore")
	for _, s := range l.senders {
		count, err := checkRestoredRooms(ctx, n, s, rooms)
		if err != nil {
			return err
		}
		extra["restored_messages"] += float64(count)
	}
	finishStep("check")
	return nil
}

func (c *cluster) writeBackup(ctx context.Context, name string) (err error) {
	admin, err := chat.DialCluster(ctx, chat.DialOptions{Addresses: c.addrs, ClusterSecret: clusterSecret})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(admin.Backup(ctx, f), f.Close())
}

// startRestoredNode restores a backup and starts its node in this process,
// without retention.
func startRestoredNode(ctx context.Context, backup, dir string) (*node, error) {
	f, err := os.Open(backup)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	o := nodeOptions(0, []string{l.Addr().String()}, dir, hostAccounts)
	if err := offline.Restore(f, offline.RestoreOptions{NodeID: o.NodeID, DataDir: dir, Advertise: o.Advertise}); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return startNode(ctx, l, o, nil)
}

// checkRestoredRooms reads all messages in the rooms of a sender, and sends one
// more to each room. original has the rooms of the old cluster after the
// backup. It returns the number of messages that it has read.
func checkRestoredRooms(ctx context.Context, n *node, s *frameSender, original map[string]client.Room) (total uint64, err error) {
	c, err := n.Client(ctx, s.user.name)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	for _, room := range s.user.rooms {
		last := s.lastSeqs[room]
		// a limit selects the largest pages
		history := c.History(ctx, client.ToRoom(room), client.Query{Limit: math.MaxInt})
		count, err := checkHistory(history, max(original[room].FirstSeq, 1), last)
		if err != nil {
			return 0, fmt.Errorf("room %s: %w", room, err)
		}
		total += count
		receipt, err := c.Send(ctx, client.ToRoom(room), client.Draft{Text: "restored"})
		if err != nil {
			return 0, err
		}
		if receipt.Seq != last+1 {
			return 0, fmt.Errorf("room %s: a new message has number %d, want %d", room, receipt.Seq, last+1)
		}
	}
	return total, nil
}

// checkHistory expects undamaged messages without gaps, from number last down
// to first or further, and returns their count.
func checkHistory(newestFirst iter.Seq2[client.Message, error], first, last uint64) (count uint64, err error) {
	for m, err := range newestFirst {
		switch {
		case err != nil:
			return 0, err
		case m.Seq != last-count:
			return 0, fmt.Errorf("got message %d, want %d", m.Seq, last-count)
		case !isCheckedText(m.RoomID, m.Text):
			return 0, fmt.Errorf("message %d has the wrong text %q", m.Seq, m.Text)
		}
		count++
	}
	if last-count >= first {
		return 0, fmt.Errorf("messages %d to %d are missing", first, last-count)
	}
	return count, nil
}
