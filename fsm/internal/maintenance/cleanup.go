package maintenance

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// cleanupInterval is the time between two searches for data that must be
	// removed.
	cleanupInterval = time.Minute

	// cleanupTurn is the time that one pass may spend on each kind of work, such
	// as revocations or deleted rooms. Without a limit, a room with millions of
	// threads would delay the expiry of all messages.
	cleanupTurn = cleanupInterval / 2

	// maxTrimInterval is how long an expired message stays in the state at
	// most. It is a part of the seven days within which its text disappears.
	maxTrimInterval = 12 * time.Hour

	// pageSize is the number of rooms, threads or messages that one read of the
	// state examines.
	pageSize = 1000
)

// cleanupReplica has the methods of replica.Replica that [Cleanup] uses.
type cleanupReplica interface {
	Leading() bool
	Err() error
	Linearizable(context.Context) error
	View() (*state.View, error)
	ExpiryTime(context.Context) (time.Time, error)
	ProposeInternal(context.Context, proto.Message) (*state.Result, error)
}

// Cleanup removes expired messages, rooms, restrictions, reports, guests,
// uploads and held names, the data of deleted rooms and of erased accounts, and
// what has ended with a right in a room.
//
// One command that removes millions of records would delay all other commands.
// The leader therefore finds the data in its own state, and removes it with
// many small commands.
type Cleanup struct {
	replica cleanupReplica
	log     *zap.Logger
}

// Run makes a pass every minute while this node leads, until ctx ends. Erasures
// and restrictions cannot wait for these passes, so eraser.run and
// endRestrictions have goroutines of their own.
func (c *Cleanup) Run(ctx context.Context) {
	var goroutines sync.WaitGroup
	goroutines.Go(func() { newEraser(c).run(ctx) })
	goroutines.Go(func() { c.endRestrictions(ctx) })
	goroutines.Go(func() { c.runPasses(ctx) })
	goroutines.Wait()
}

func (c *Cleanup) runPasses(ctx context.Context) {
	var progress cleanupProgress
	for range wait.Ticks(ctx, cleanupInterval) {
		if !c.replica.Leading() || c.replica.Err() != nil {
			continue
		}
		if err := c.runPass(ctx, &progress); err != nil && ctx.Err() == nil {
			c.log.Info("cannot remove obsolete data; trying again in a minute", zap.Error(err))
		}
	}
}

// cleanupProgress is what one pass tells the next pass.
type cleanupProgress struct {
	trims        trimSchedule
	lastFullTrim time.Time // when the last complete trimAllRooms began
}

func (c *Cleanup) runPass(ctx context.Context, progress *cleanupProgress) error {
	// A new leader may not have applied the last change of a retention yet.
	if err := c.replica.Linearizable(ctx); err != nil {
		return err
	}

	if err := c.finishRevocations(ctx); err != nil {
		return err
	}
	if err := c.deleteIdleRooms(ctx); err != nil {
		return err
	}
	if err := c.cleanRooms(ctx); err != nil {
		return err
	}
	if err := c.releaseKeptMessages(ctx); err != nil {
		return err
	}
	if err := c.cleanReactions(ctx); err != nil {
		return err
	}
	if err := c.removeExpiredData(ctx); err != nil {
		return err
	}
	if err := c.trimDueRooms(ctx, &progress.trims); err != nil {
		return err
	}

	settings, err := readState(c, (*state.View).Settings)
	if err != nil {
		return err
	}
	// The retention of the cluster concerns all rooms, so they are due together.
	now := time.Now()
	retentionMS := settings.GetRetentionMs()
	if retentionMS == 0 || now.Sub(progress.lastFullTrim) < trimDelay(retentionMS) {
		return nil
	}

	if err := c.trimAllRooms(ctx); err != nil {
		return err
	}
	progress.lastFullTrim = now
	return nil
}

// finishRevocations removes void invitations and the reactions of banned users
// for one cleanupTurn.
func (c *Cleanup) finishRevocations(ctx context.Context) error {
	step := func(command *state.CleanRevocation) error { return c.propose(ctx, command) }
	return serveList(c, (*state.View).Revocations, (*state.View).UnfinishedRevocations, step)
}

// serveList calls step for the entries of a list until none is left, for one
// cleanupTurn. The entries are served round-robin, so that a large room does not
// delay the others. selectDue returns those of some entries that need a step now.
//
// A read of the list passes the deleted keys of all finished entries. So the list
// is read again only when the known entries are finished.
func serveList[T any](
	c *Cleanup, list func(*state.View) ([]T, error), selectDue func(*state.View, []T) ([]T, error), step func(T) error,
) (err error) {
	var entries []T
	readDue := func(v *state.View) ([]T, error) {
		if due, err := selectDue(v, entries); err != nil || len(due) > 0 {
			return due, err
		}
		all, err := list(v)
		if err != nil {
			return nil, err
		}
		return selectDue(v, all)
	}

	for end := time.Now().Add(cleanupTurn); time.Now().Before(end); {
		if entries, err = readState(c, readDue); err != nil || len(entries) == 0 {
			return err
		}
		for _, entry := range entries {
			if err := step(entry); err != nil {
				return err
			}
		}
	}
	return nil
}

// PrepareBackup removes the deleted rooms and erased accounts that
// [Cleanup.Run] has not reached yet, so that a backup does not contain them. It
// works on any node. A failure must not prevent the backup, so it is only
// logged.
func (c *Cleanup) PrepareBackup(ctx context.Context) {
	e := newEraser(c)
	var err error
	for range 3 { // a command is rejected if Run has just finished its room
		if err = c.removeDeletedData(ctx, e); err == nil || ctx.Err() != nil {
			return
		}
	}
	c.log.Warn("the backup may contain deleted rooms or erased accounts; write another one later", zap.Error(err))
}

// removeDeletedData removes the data of deleted rooms, the data of erased
// accounts and removed reactions, for a limited time each.
func (c *Cleanup) removeDeletedData(ctx context.Context, e *eraser) error {
	if err := c.cleanRooms(ctx); err != nil {
		return err
	}
	if err := e.finishAccounts(ctx); err != nil {
		return err
	}
	if err := c.cleanReactions(ctx); err != nil {
		return err
	}
	return c.cleanAfterSinks(ctx)
}

// sinkCommitTime is how long a working sink needs to store its position.
const sinkCommitTime = 2 * time.Second

// cleanAfterSinks removes what has waited for sinks. It leaves what a sink that
// lags still needs, because a restored cluster must deliver that too.
func (c *Cleanup) cleanAfterSinks(ctx context.Context) error {
	rooms, err := readState(c, (*state.View).DeletedRooms)
	if err != nil {
		return err
	}
	due, err := readState(c, func(v *state.View) ([]uint64, error) { return v.RoomsToClean(rooms) })
	if err != nil {
		return err
	}

	if len(due) < len(rooms) && wait.Sleep(ctx, sinkCommitTime) {
		if err := c.cleanRooms(ctx); err != nil {
			return err
		}
	}
	return c.releaseKeptMessages(ctx)
}

// cleanRooms removes the data of deleted rooms for one cleanupTurn. It leaves what
// a sink has yet to receive.
func (c *Cleanup) cleanRooms(ctx context.Context) error {
	step := func(room uint64) error { return c.propose(ctx, &state.CleanRoom{Room: room}) }
	return serveList(c, (*state.View).DeletedRooms, (*state.View).RoomsToClean, step)
}

// cleanReactions removes reactions from the records of accounts, if a message
// had too many of them for the command that has removed them.
func (c *Cleanup) cleanReactions(ctx context.Context) (err error) {
	var command *state.CleanReactions
	for end := time.Now().Add(cleanupTurn); time.Now().Before(end); {
		command, err = readState(c, func(v *state.View) (*state.CleanReactions, error) {
			return v.NextCleanReactions(command)
		})
		if err != nil || command == nil {
			return err
		}
		if err := c.propose(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

// propose executes a command whose result does not matter.
func (c *Cleanup) propose(ctx context.Context, payload proto.Message) error {
	_, err := c.replica.ProposeInternal(ctx, payload)
	return err
}

// readState calls read with a new view of the state.
func readState[T any](c *Cleanup, read func(*state.View) (T, error)) (result T, err error) {
	v, err := c.replica.View()
	if err != nil {
		return result, err
	}
	defer func() { _ = v.Close() }() // only read
	return read(v)
}
