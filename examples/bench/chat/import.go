//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
)

// These constants describe the load of the profile import. The import tool also
// sends to eight rooms at a time.
const (
	importRooms        = 8
	importSenders      = 1000
	importBatch        = 1000
	importMessageBytes = 100
)

// runImport is the profile import.
func runImport(ctx context.Context, c *harness.Cluster) (err error) {
	cluster, err := dialAdmin(ctx, c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()

	g, err := measureImport(ctx, c, cluster)
	if err != nil {
		return err
	}

	c.AddFigure("message, per second", float64(c.N)/g.Elapsed.Seconds())
	c.AddCost("message", g, c.N)
	return nil
}

// measureImport imports c.N messages.
func measureImport(ctx context.Context, c *harness.Cluster, cluster *admin.Client) (harness.Growth, error) {
	return c.MeasureGrowth(0, func() error {
		return harness.ForEach(ctx, importRooms, importRooms, func(room int) error {
			return importMessages(ctx, c, cluster, room)
		})
	})
}

// importMessages imports the share of one room. Each call has to wait for the
// previous one.
func importMessages(ctx context.Context, c *harness.Cluster, cluster *admin.Client, room int) error {
	for first := room * importBatch; first < c.N; first += importRooms * importBatch {
		r := &adminpb.ImportMessagesRequest{RoomName: "history" + strconv.Itoa(room)}
		for i := first; i < min(first+importBatch, c.N); i++ {
			r.Messages = append(r.Messages, &adminpb.ImportedMessage{
				Id:         strconv.Itoa(i),
				Sender:     "user" + strconv.Itoa(i%importSenders),
				CreateTime: &timestamppb.Timestamp{Seconds: 1 + int64(i)},
				Text:       harness.RandomText(importMessageBytes),
			})
		}

		if err := importAll(ctx, cluster, r); err != nil {
			return err
		}
		c.ShowProgress("%d messages", first)
	}
	return nil
}

// importAll fails if the cluster skips a part of the request.
func importAll(ctx context.Context, cluster *admin.Client, r *adminpb.ImportMessagesRequest) error {
	resp, err := cluster.ImportMessages(ctx, r)
	if err == nil && len(resp.Notes) > 0 {
		return fmt.Errorf("the import has the note %v", resp.Notes[0])
	}
	return err
}
