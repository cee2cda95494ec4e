package maintenance

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state"
)

// trimSchedule says when the leader examines each room that has a retention of
// its own. With the zero value, all these rooms are due.
type trimSchedule struct {
	dueMS map[uint64]int64 // by room, in the time of the cluster

	// The fields below are those of the last update.

	index    uint64
	settings *state.Settings
	time     time.Time
}

// trimDelay returns the time after which an examined room is due again. A removal
// may be late by a sixtieth of the retention, up to maxTrimInterval. That
// includes the wait for the next pass.
func trimDelay(retentionMS int64) time.Duration {
	intervalMS := min(retentionMS/60, maxTrimInterval.Milliseconds())
	return time.Duration(intervalMS)*time.Millisecond - cleanupInterval
}

// trimDueRooms removes the expired messages of the rooms that are due.
func (c *Cleanup) trimDueRooms(ctx context.Context, s *trimSchedule) error {
	now, err := c.replica.ExpiryTime(ctx)
	if err != nil {
		return err
	}
	due, err := readState(c, func(v *state.View) ([]uint64, error) { return s.update(v, now) })
	if err != nil {
		return err
	}

	for rooms := range slices.Chunk(due, pageSize) {
		if err := c.trimRooms(ctx, rooms, now); err != nil {
			return err
		}
		if _, err := readState(c, func(v *state.View) (any, error) { return nil, s.postpone(v, rooms) }); err != nil {
			return err
		}
	}
	return nil
}

// update makes the rooms due whose retention has changed, and returns all rooms
// that are due.
func (s *trimSchedule) update(v *state.View, now time.Time) (due []uint64, err error) {
	settings, err := v.Settings()
	if err != nil {
		return nil, err
	}
	// The settings limit the retention of each room, and the times of a clock
	// that was ahead are too late.
	if s.dueMS == nil || !proto.Equal(settings, s.settings) || now.UnixMilli() < s.time.UnixMilli() {
		*s = trimSchedule{dueMS: map[uint64]int64{}, settings: settings}
	}

	changed, err := v.RoomsWithRetention(s.index)
	if err != nil {
		return nil, err
	}
	for _, room := range changed {
		s.dueMS[room] = 0
	}
	s.index = v.Applied()
	s.time = now

	for room, dueMS := range s.dueMS {
		if dueMS <= now.UnixMilli() {
			due = append(due, room)
		}
	}
	slices.Sort(due)
	return due, nil
}

// postpone sets the next time for rooms that were examined after the update.
func (s *trimSchedule) postpone(v *state.View, rooms []uint64) error {
	for _, room := range rooms {
		retentionMS, err := v.OwnRetentionMS(room, s.settings)
		switch {
		case err != nil:
			return err
		case retentionMS == 0:
			delete(s.dueMS, room)
		default:
			s.dueMS[room] = s.time.Add(trimDelay(retentionMS)).UnixMilli()
		}
	}
	return nil
}
