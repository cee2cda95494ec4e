//go:build unix

package main

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// largeRoom is the number of members at which the profile joins begins.
const largeRoom = 1001

// runJoins is the profile joins.
func runJoins(ctx context.Context, c *harness.Cluster) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, err := newGateway(c, 0)
	if err != nil {
		return err
	}
	room, err := g.CreateRoom(ctx, harness.Users(0, largeRoom))
	if err != nil {
		return err
	}
	connected, first, err := g.subscribe(ctx, 1, "")
	var start chatpb.SubscribeResponse
	if err := cmp.Or(err, proto.Unmarshal(first, &start)); err != nil {
		return err
	}
	growth, err := c.MeasureGrowth(0, func() error { return g.join(ctx, roomName(0), harness.Users(largeRoom, c.N)) })
	if err := cmp.Or(err, g.Send(ctx, 0, room, "welcome")); err != nil {
		return err
	}
	var counts eventCounts
	if err := counts.addUntilMessage(nil, connected); err != nil {
		return err
	}
	resumed, first, err := g.subscribe(ctx, 1, start.Cursor)
	if err != nil {
		return err
	}
	if err := counts.addUntilMessage(first, resumed); err != nil {
		return err
	}
	c.AddFigure("events about members, connected and resumed", counts.members)
	c.AddFigure("other events, connected and resumed", counts.others)
	c.AddCost("join", growth, c.N)
	return nil
}

type eventCounts struct{ members, others float64 }

// addUntilMessage counts the events before the first message, in data and in
// the following frames.
func (c *eventCounts) addUntilMessage(data []byte, next frameReader) (err error) {
	for ; err == nil; data, err = next() {
		var frame chatpb.SubscribeResponse
		if err := proto.Unmarshal(data, &frame); err != nil {
			return err
		}
		for _, event := range frame.Events {
			switch {
			case event.GetMessage() != nil:
				return nil
			case event.GetMemberChanged() != nil:
				c.members++
			default:
				c.others++
			}
		}
	}
	return err
}
