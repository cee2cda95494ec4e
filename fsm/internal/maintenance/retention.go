package maintenance

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state"
)

const (
	// maxExpiredGuests is the number of guests that one pass deletes.
	maxExpiredGuests = 5000

	// maxTrimsInFlight is the number of TrimRoom commands that are proposed
	// together. They must remove more messages than clients can add meanwhile,
	// or the state of a busy cluster would grow without a limit. Clients add
	// admission.MaxBatch messages with each log entry in flight, and with the
	// entry of these commands.
	maxTrimsInFlight = 12
)

// removeExpiredData removes expired reports, guests, uploads, invitations, held
// names and operations. The state has lists of all these, so the work does not
// depend on the size of the state.
func (c *Cleanup) removeExpiredData(ctx context.Context) error {
	now, err := c.replica.ExpiryTime(ctx)
	if err != nil {
		return err
	}

	if err := c.deleteExpiredReports(ctx, now); err != nil {
		return err
	}
	if err := c.forgetEndedRooms(ctx, now); err != nil { // which the reports have needed
		return err
	}
	if err := c.deleteExpiredGuests(ctx, now); err != nil {
		return err
	}
	if err := c.abandonExpiredUploads(ctx, now); err != nil {
		return err
	}
	if err := c.removeExpiredInvitations(ctx, now); err != nil {
		return err
	}
	if err := c.releaseExpiredNames(ctx, now); err != nil {
		return err
	}
	return c.deleteExpiredOperations(ctx, now)
}

func (c *Cleanup) deleteExpiredReports(ctx context.Context, now time.Time) error {
	for last := uint64(0); ; {
		reports, err := readState(c, func(v *state.View) ([]uint64, error) {
			return v.ExpiredReports(now.UnixMilli(), last)
		})
		if err != nil || len(reports) == 0 {
			return err
		}
		if err := c.propose(ctx, &state.DeleteReports{Reports: reports}); err != nil {
			return err
		}
		last = reports[len(reports)-1]
	}
}

func (c *Cleanup) deleteExpiredGuests(ctx context.Context, now time.Time) error {
	accounts, err := readState(c, func(v *state.View) ([]uint64, error) {
		return v.ExpiredGuests(now.UnixMilli(), maxExpiredGuests)
	})
	for i := 0; i < len(accounts) && err == nil; i++ {
		err = c.propose(ctx, &state.ExpireGuest{Account: accounts[i]})
	}
	return err
}

// abandonExpiredUploads queues the files that were not used in time.
func (c *Cleanup) abandonExpiredUploads(ctx context.Context, now time.Time) (err error) {
	var page state.FilePage
	for {
		page, err = readState(c, func(v *state.View) (state.FilePage, error) {
			return v.ExpiredUploads(now.UnixMilli(), page)
		})
		if err != nil || len(page.IDs) == 0 {
			return err
		}
		if err := c.propose(ctx, &state.AbandonFiles{Ids: page.IDs}); err != nil {
			return err
		}
	}
}

// removeExpiredInvitations removes the invitations that are older than
// [state.InvitationLifetime].
func (c *Cleanup) removeExpiredInvitations(ctx context.Context, now time.Time) error {
	before := now.Add(-state.InvitationLifetime).UnixMilli()
	hasEntries := func(v *state.View, at *state.ExpiryPosition) (bool, error) { return v.HasInvitationsBefore(before, at) }
	return c.expireList(ctx, hasEntries, &state.ExpireInvitations{BeforeMs: before})
}

// releaseExpiredNames releases the names of the accounts that were deleted
// more than [state.NameHold] ago.
func (c *Cleanup) releaseExpiredNames(ctx context.Context, now time.Time) error {
	before := now.Add(-state.NameHold).UnixMilli()
	hasEntries := func(v *state.View, at *state.ExpiryPosition) (bool, error) { return v.HoldsNames(before, at) }
	return c.expireList(ctx, hasEntries, &state.ExpireNames{BeforeMs: before})
}

// releaseKeptMessages removes the messages that were kept for sinks, and that all
// sinks have now received or skipped.
func (c *Cleanup) releaseKeptMessages(ctx context.Context) error {
	return c.expireList(ctx, (*state.View).HasReleasedMessages, &state.TrimSinkEvents{})
}

// expireList repeats a command while a list has expired entries, for one
// cleanupTurn.
func (c *Cleanup) expireList(
	ctx context.Context, hasEntries func(*state.View, *state.ExpiryPosition) (bool, error), command proto.Message,
) error {
	var at state.ExpiryPosition
	for end := time.Now().Add(cleanupTurn); time.Now().Before(end); {
		found, err := readState(c, func(v *state.View) (bool, error) { return hasEntries(v, &at) })
		if err != nil || !found {
			return err
		}
		if err := c.propose(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cleanup) deleteExpiredOperations(ctx context.Context, now time.Time) error {
	expired, err := readState(c, func(v *state.View) (bool, error) { return v.HasExpiredOperations(now.UnixMilli()) })
	if err != nil || !expired {
		return err
	}
	return c.propose(ctx, &state.ExpireOperations{})
}

// trimAllRooms removes the expired messages of all rooms.
func (c *Cleanup) trimAllRooms(ctx context.Context) error {
	now, err := c.replica.ExpiryTime(ctx)
	if err != nil {
		return err
	}

	for last := uint64(0); ; {
		rooms, err := readState(c, func(v *state.View) ([]uint64, error) { return v.RoomsAfter(last, pageSize) })
		if err != nil || len(rooms) == 0 {
			return err
		}
		if err := c.trimRooms(ctx, rooms, now); err != nil {
			return err
		}
		last = rooms[len(rooms)-1]
	}
}

// trimRooms removes the expired messages of rooms and of their threads.
func (c *Cleanup) trimRooms(ctx context.Context, rooms []uint64, now time.Time) error {
	if err := c.removeExpiredMessages(ctx, rooms, now); err != nil {
		return err
	}

	for _, room := range rooms {
		for next, more := uint64(0), true; more; more = next != 0 {
			threads, err := readState(c, func(v *state.View) (threads []uint64, err error) {
				threads, next, err = v.ExpiringThreads(room, next, pageSize)
				return threads, err
			})
			if err == nil && len(threads) > 0 {
				err = c.removeExpiredMessages(ctx, threads, now)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// removeExpiredMessages removes the expired messages of rooms, but not the
// messages in the threads of these rooms.
func (c *Cleanup) removeExpiredMessages(ctx context.Context, rooms []uint64, now time.Time) error {
	trims, err := readState(c, func(v *state.View) ([]pendingTrim, error) { return findTrims(v, rooms, now) })
	for err == nil && len(trims) > 0 {
		err = c.proposeTrims(ctx, trims)
		trims = slices.DeleteFunc(trims, func(t pendingTrim) bool { return t.reached >= t.firstSeq })
	}
	return err
}

// pendingTrim is a room with expired messages.
type pendingTrim struct {
	room     uint64
	firstSeq uint64 // of the messages that have not expired
	reached  uint64 // first message that remains; 0 before the first result
}

// findTrims returns those of the rooms that have expired messages.
func findTrims(v *state.View, rooms []uint64, now time.Time) (trims []pendingTrim, err error) {
	settings, err := v.Settings()
	if err != nil {
		return nil, err
	}

	for _, room := range rooms {
		seq, expired, err := v.FirstUnexpired(room, now.UnixMilli(), settings)
		if err != nil {
			return nil, err
		}
		if expired {
			trims = append(trims, pendingTrim{room: room, firstSeq: seq})
		}
	}
	return trims, nil
}

// minCommands returns the number of commands that the room needs at least.
func (t pendingTrim) minCommands() int {
	if t.reached == 0 {
		return 1
	}
	return int((t.firstSeq - t.reached + state.MaxTrim - 1) / state.MaxTrim)
}

// proposeTrims executes the next commands for the first rooms concurrently, and
// records their progress in trims. A full queue rejects some of the commands,
// so proposeTrims fails only if all commands fail.
func (c *Cleanup) proposeTrims(ctx context.Context, trims []pendingTrim) error {
	var commands []*pendingTrim
	for i, t := range trims {
		for range min(t.minCommands(), maxTrimsInFlight-len(commands)) {
			commands = append(commands, &trims[i])
		}
	}

	results := make([]*state.Result, len(commands))
	errs := make([]error, len(commands))
	var goroutines sync.WaitGroup
	for i, t := range commands {
		goroutines.Go(func() {
			results[i], errs[i] = c.replica.ProposeInternal(ctx, &state.TrimRoom{Room: t.room, FirstSeq: t.firstSeq})
		})
	}
	goroutines.Wait()
	if !slices.Contains(errs, nil) {
		return errs[0]
	}

	for i, t := range commands { // they were applied in any order
		t.reached = max(t.reached, results[i].GetSeq())
	}
	return nil
}
