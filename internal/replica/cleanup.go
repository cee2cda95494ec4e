package replica

import (
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/state"
)

// cleanupInterval is the time between two searches for data that must be
// removed.
const cleanupInterval = time.Minute

// cleanupTurn is the time after which a pass turns from the deleted rooms, and
// from the erased accounts, to its other work. One account can have millions of
// threads.
const cleanupTurn = cleanupInterval / 2

// cleanupLoop removes expired messages, reports and guests, and the data of
// deleted rooms and of erased accounts. The leader finds the data in its own
// state, and removes it with many small commands, so that no command delays the
// others.
func (r *Replica) cleanupLoop() {
	tick := time.NewTicker(cleanupInterval)
	defer tick.Stop()
	var lastPass time.Time // over all rooms
	erased := erasedRooms{}
	for {
		select {
		case <-tick.C:
		case <-r.ctx.Done():
			return
		}
		r.storeLeaderSeen()
		if !r.Leading() || r.Err() != nil {
			continue
		}
		// a new leader may not have applied the last change of a retention time
		// yet
		err := r.Linearizable(r.ctx)
		if err == nil {
			err = r.removeObsoleteData(erased)
		}
		var retention time.Duration
		if err == nil {
			retention, err = readState(r, r.retention)
		}
		// The tick nearest to the due time counts, because a pass begins a
		// varying time after its tick.
		if now := time.Now(); err == nil && retention > 0 && now.Sub(lastPass) >= retention/60-cleanupInterval/2 {
			if err = r.trimAllRooms(); err == nil {
				lastPass = now
			}
		}
		if err != nil && r.ctx.Err() == nil {
			r.log.Info("cannot remove obsolete data; trying again in a minute", zap.Error(err))
		}
	}
}

// retention returns the lifetime of messages in rooms without one of their own.
func (r *Replica) retention(v *state.View) (time.Duration, error) {
	s, err := v.Settings()
	return time.Duration(s.GetRetentionMs()) * time.Millisecond, err
}

// readState returns a result of a new view.
func readState[T any](r *Replica, read func(*state.View) (T, error)) (result T, err error) {
	v, err := r.View()
	if err != nil {
		return result, err
	}
	defer func() { _ = v.Close() }() // only read
	return read(v)
}

// removeDeletedData removes the data of deleted rooms and of erased accounts,
// each for one cleanupTurn.
func (r *Replica) removeDeletedData(erased erasedRooms) error {
	for end := time.Now().Add(cleanupTurn); time.Now().Before(end); {
		rooms, err := readState(r, (*state.View).DeletedRooms)
		if err != nil {
			return err
		}
		if len(rooms) == 0 {
			break
		}
		for _, room := range rooms {
			if err := r.proposeInternal(r.ctx, &state.CleanRoom{Room: room}); err != nil {
				return err
			}
		}
	}
	accounts, err := readState(r, (*state.View).ErasedAccounts)
	if err != nil {
		return err
	}
	for _, account := range accounts {
		end := time.Now().Add(max(cleanupTurn/time.Duration(len(accounts)), time.Second))
		if err := r.eraseAccount(account, erased, end); err != nil {
			return err
		}
	}
	return nil
}

// removeObsoleteData removes what the lists in the state name.
func (r *Replica) removeObsoleteData(erased erasedRooms) error {
	if err := r.removeDeletedData(erased); err != nil {
		return err
	}
	now, err := r.ExpiryTime(r.ctx)
	if err != nil {
		return err
	}
	if err := r.deleteExpiredReports(now); err != nil {
		return err
	}
	if err := r.deleteExpiredGuests(now); err != nil {
		return err
	}
	rooms, err := readState(r, (*state.View).RoomsWithRetention)
	if err != nil {
		return err
	}
	return r.trimRooms(rooms, now)
}

func (r *Replica) deleteExpiredReports(now time.Time) error {
	for {
		reports, err := readState(r, func(v *state.View) ([]uint64, error) { return v.ExpiredReports(now.UnixMilli()) })
		if err != nil || len(reports) == 0 {
			return err
		}
		if err := r.proposeInternal(r.ctx, &state.DeleteReports{Reports: reports}); err != nil {
			return err
		}
	}
}

// maxExpiredGuests is the number of guests that the leader deletes in one
// cleanupInterval.
const maxExpiredGuests = 5000

func (r *Replica) deleteExpiredGuests(now time.Time) error {
	accounts, err := readState(r, func(v *state.View) ([]uint64, error) { return v.ExpiredGuests(now.UnixMilli(), maxExpiredGuests) })
	for i := 0; i < len(accounts) && err == nil; i++ {
		err = r.proposeInternal(r.ctx, &state.ExpireGuest{Account: accounts[i]})
	}
	return err
}

// erasedRooms has the number of finished rooms of each account whose erasure
// has begun. The list of these rooms does not change until all are finished.
type erasedRooms map[uint64]int

// eraseAccount deletes the messages and reactions of a deleted account in all
// rooms, and then its other data. After the time end, it leaves further rooms
// to the next call.
func (r *Replica) eraseAccount(account uint64, erased erasedRooms, end time.Time) error {
	rooms, err := readState(r, func(v *state.View) ([]uint64, error) { return v.FormerRooms(account) })
	if err != nil {
		return err
	}
	for _, room := range rooms[min(erased[account], len(rooms)):] {
		next := uint64(0)
		read := func(v *state.View) (seqs []uint64, err error) {
			if next == 0 {
				seqs, next, err = v.OldMessagesOf(account, room)
			} else {
				seqs, next, err = v.MessagesOf(account, room, next, 1000)
			}
			return seqs, err
		}
		for more := true; more; more = next != 0 {
			seqs, err := readState(r, read)
			if err != nil {
				return err
			}
			for part := range slices.Chunk(seqs, state.MaxDelete) {
				if err := r.proposeInternal(r.ctx, &state.EraseMessages{Account: account, Room: room, Seqs: part}); err != nil {
					return err
				}
			}
		}
		if erased[account]++; time.Now().After(end) {
			return nil
		}
	}
	delete(erased, account)
	for {
		accounts, err := readState(r, (*state.View).ErasedAccounts)
		if err != nil || !slices.Contains(accounts, account) {
			return err
		}
		if err := r.proposeInternal(r.ctx, &state.CleanAccount{Account: account}); err != nil {
			return err
		}
	}
}

// trimAllRooms removes the expired messages of all rooms.
func (r *Replica) trimAllRooms() error {
	now, err := r.ExpiryTime(r.ctx)
	if err != nil {
		return err
	}
	for last := uint64(0); ; {
		rooms, err := readState(r, func(v *state.View) ([]uint64, error) { return v.RoomsAfter(last, 1000) })
		if err != nil || len(rooms) == 0 {
			return err
		}
		if err := r.trimRooms(rooms, now); err != nil {
			return err
		}
		last = rooms[len(rooms)-1]
	}
}

// trimRooms removes the expired messages of rooms and of their threads.
func (r *Replica) trimRooms(rooms []uint64, now time.Time) error {
	if err := r.removeExpiredMessages(rooms, now); err != nil {
		return err
	}
	for _, room := range rooms {
		for next, more := uint64(0), true; more; more = next != 0 {
			threads, err := readState(r, func(v *state.View) (threads []uint64, err error) {
				threads, next, err = v.ExpiringThreads(room, next, 1000)
				return threads, err
			})
			if err == nil && len(threads) > 0 {
				err = r.removeExpiredMessages(threads, now)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// removeExpiredMessages removes the expired messages of rooms, without those of
// their threads.
func (r *Replica) removeExpiredMessages(rooms []uint64, now time.Time) error {
	var trims []pendingTrim
	if _, err := readState(r, func(v *state.View) (bool, error) {
		settings, _ := v.Settings() // FirstUnexpired returns the error
		for _, room := range rooms {
			seq, expired, err := v.FirstUnexpired(room, now.UnixMilli(), settings.GetRetentionMs())
			if err != nil {
				return false, err
			}
			if expired {
				trims = append(trims, pendingTrim{room: room, firstSeq: seq})
			}
		}
		return true, nil
	}); err != nil {
		return err
	}
	for len(trims) > 0 {
		if err := r.proposeTrims(trims); err != nil {
			return err
		}
		trims = slices.DeleteFunc(trims, func(t pendingTrim) bool { return t.reached >= t.firstSeq })
	}
	return nil
}

// pendingTrim is a room with expired messages.
type pendingTrim struct {
	room     uint64
	firstSeq uint64 // of the messages that have not expired
	reached  uint64 // number of the first message that remains; 0 before the first result
}

// minCommands returns the number of commands that the room needs at least.
func (t pendingTrim) minCommands() int {
	if t.reached == 0 {
		return 1
	}
	return int((t.firstSeq - t.reached + state.MaxTrim - 1) / state.MaxTrim)
}

// maxTrimsInFlight is the number of TrimRoom commands that are proposed
// together. They must remove more messages than clients can add meanwhile,
// which is maxBatch for each of the batches in flight and for their own.
const maxTrimsInFlight = 12

// proposeTrims executes the next commands of the first rooms concurrently, and
// records their progress. It fails only if all commands fail, because a full
// queue refuses some of them.
func (r *Replica) proposeTrims(trims []pendingTrim) error {
	var commands []*pendingTrim
	for i, t := range trims {
		for range min(t.minCommands(), maxTrimsInFlight-len(commands)) {
			commands = append(commands, &trims[i])
		}
	}
	results, errs := make([]*state.Result, len(commands)), make([]error, len(commands))
	var goroutines sync.WaitGroup
	for i, t := range commands {
		goroutines.Go(func() {
			results[i], errs[i] = r.executeInternal(r.ctx, &state.TrimRoom{Room: t.room, FirstSeq: t.firstSeq})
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
