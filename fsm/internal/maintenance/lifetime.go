package maintenance

import (
	"context"
	"time"

	"example.com/chat/internal/state"
)

// deleteIdleRooms deletes the rooms whose lifetime has ended.
func (c *Cleanup) deleteIdleRooms(ctx context.Context) error {
	now, err := c.replica.ExpiryTime(ctx)
	if err != nil {
		return err
	}

	before := now.UnixMilli()
	hasEntries := func(v *state.View, at *state.ExpiryPosition) (bool, error) { return v.HasLifetimesBefore(before, at) }
	return c.expireList(ctx, hasEntries, &state.ExpireRooms{BeforeMs: before})
}

// forgetEndedRooms removes the last records of the rooms with a lifetime that
// were deleted more than [state.EndedRoomMemory] ago, for one cleanupTurn.
func (c *Cleanup) forgetEndedRooms(ctx context.Context, now time.Time) error {
	before := now.Add(-state.EndedRoomMemory).UnixMilli()
	var at state.ExpiryPosition
	for end := time.Now().Add(cleanupTurn); time.Now().Before(end); {
		command, err := readState(c, func(v *state.View) (*state.ForgetRoom, error) { return v.NextForgetRoom(before, &at) })
		if err != nil || command == nil {
			return err
		}
		if err := c.propose(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
