package state

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// NewCluster describes a cluster whose state is that of an earlier cluster.
type NewCluster struct {
	ID string
	// EndSessions ends all sessions. Without it, sessions that ended after a
	// backup would be valid again.
	EndSessions bool
	// NowMS is the current time in milliseconds since 1970.
	NowMS int64
	// KeepTime keeps the log time even if it is later than NowMS. The log time
	// may be right, and the clock of this machine wrong.
	KeepTime bool
	// IsComplete says that the state has every change of the earlier cluster,
	// so that sinks continue without a gap.
	IsComplete bool
	// FirstUncommitted is the first entry in the state that the earlier cluster
	// may have replaced by another one, or 0 if all entries were committed.
	FirstUncommitted uint64
}

// ResetForNewCluster turns the state into that of a new cluster. Use it only
// for a state that has no raft log, such as a backup. The new cluster forgets
// which servers were removed from the old cluster, and accepts its cursors up to
// the last entry of the state.
//
// If a leader had a clock in the future, the log time is later than c.NowMS.
// Unless c.KeepTime is set, c.NowMS then replaces the log time. In this case
// all sessions end, and the IDs of earlier operations are rejected, because the
// state has forgotten these operations.
func (s *State) ResetForNewCluster(c NewCluster) error {
	s.cache.clear()
	b := s.db.NewBatch()
	meta := proto.CloneOf(s.meta)
	meta.ClusterId = c.ID
	meta.ResetTimeMs = c.NowMS
	// The application may still have the IDs of lost rooms, which must not lead
	// to the rooms of other people. The time grows faster than IDs do, so this
	// also skips the IDs of an earlier cluster from the same backup.
	meta.LastId += uint64(max(c.NowMS, 0))

	var obsolete []byte // kinds of records
	wrongTime := !c.KeepTime && meta.TimeMs > c.NowMS+OperationSkew.Milliseconds()
	if wrongTime {
		meta.TimeMs = c.NowMS
		meta.ForgottenMs = c.NowMS
		obsolete = append(obsolete, keyOperation)
		if err := s.limitAccountTimes(b, c.NowMS); err != nil {
			return errors.Join(err, b.Close())
		}
	}
	if c.EndSessions || wrongTime {
		obsolete = append(obsolete, keySession, keyToken, keyPushToken)
	}
	for _, letter := range obsolete {
		if err := b.DeleteRange(kindPrefix(letter), kindEnd(letter), nil); err != nil {
			return errors.Join(err, b.Close())
		}
	}

	if err := b.Delete(removedServersKey(), nil); err != nil {
		return errors.Join(err, b.Close())
	}
	if err := s.addPredecessor(b, c); err != nil {
		return errors.Join(err, b.Close())
	}
	if !c.IsComplete {
		if err := s.addSinkGaps(b, meta.TimeMs); err != nil {
			return errors.Join(err, b.Close())
		}
	}

	v, err := proto.Marshal(meta)
	if err == nil {
		err = b.Set(metaKey(), v, nil)
	}
	if err != nil {
		return errors.Join(err, b.Close())
	}
	if err := b.Commit(pebble.NoSync); err != nil {
		return err
	}

	s.meta = meta
	s.shared = newSharedReads()
	return s.readRemovedServers()
}

// limitAccountTimes replaces creation times in the future. An erasure omits
// messages that are older than their account. The times of messages remain: if
// nowMS were the wrong time, they would all expire.
func (s *State) limitAccountTimes(b *pebble.Batch, nowMS int64) (err error) {
	r := reader{store: s.db}
	r.scan(kindPrefix(keyAccount), kindEnd(keyAccount), func(k, v []byte) bool {
		var a fsmpb.Account
		if r.decode(k, v, &a) && a.CreateTimeMs > nowMS {
			a.CreateTimeMs = nowMS
			if v, err = proto.Marshal(&a); err == nil {
				err = errors.Join(b.Set(k, v, nil), keepStorageKey(&r, b, parseIDKey(k)))
			}
		}
		return err == nil
	})
	return errors.Join(err, r.err)
}

// keepStorageKey stores the key of an account in its profile, because the key
// cannot be derived once the creation time has changed.
func keepStorageKey(r *reader, b *pebble.Batch, account uint64) error {
	profile := proto.CloneOf(r.profile(account))
	profile.StorageKey = r.storageKey(account)
	if profile.StorageKey == nil {
		return nil
	}

	v, err := proto.Marshal(profile)
	if err != nil {
		return err
	}
	return b.Set(profileKey(account), v, nil)
}

// addSinkGaps makes each sink receive EventsSkipped, because it may have
// received changes that the new cluster does not have. The positions stay
// valid: the log of the new cluster continues with the next index.
func (s *State) addSinkGaps(b *pebble.Batch, timeMS int64) error {
	r := reader{store: s.db}
	all := r.sinks()
	if len(all.Sinks) == 0 {
		return r.err
	}

	for _, sink := range all.Sinks {
		addGap(sink, timeMS)
	}
	v, err := proto.Marshal(all)
	if err != nil {
		return err
	}
	return b.Set(sinksKey(), v, nil)
}

// BackupValue returns the value that a backup contains for a record. It omits
// all hashes of texts, because the reader of the backup could confirm a guess
// of a deleted text with them, for example of a PIN.
//
// A restored cluster therefore takes each command for a retry that has the
// account, the operation ID and the kind of an earlier one. It also begins a
// new hash of the state, so no other cluster can use the result.
func BackupValue(k, v []byte) ([]byte, error) {
	switch k[0] {
	case keyOperation:
		var o fsmpb.Operation
		if err := fsmpb.Unmarshal(v, &o); err != nil {
			return nil, fmt.Errorf("record %q: %w: %w", k, chaterr.ErrCorrupt, err)
		}
		o.RequestHash = o.RequestHash[:min(1, len(o.RequestHash))]
		return fsmpb.Append(nil, &o)
	case keyMeta:
		var m fsmpb.Meta
		if err := fsmpb.Unmarshal(v, &m); err != nil {
			return nil, fmt.Errorf("record %q: %w: %w", k, chaterr.ErrCorrupt, err)
		}
		m.Hash = 0
		if m.StateHash != nil {
			m.StateHash.Hash = 0
		}
		return fsmpb.Append(nil, &m)
	default:
		return v, nil
	}
}

// Check reads every record of a store, and thereby every block of its tables,
// and returns the number of replicated ones. It returns [chaterr.ErrCorrupt]
// for an invalid record and for a block with a wrong checksum. It calls
// progress from time to time, with the number of records so far.
func Check(db pebble.Reader, progress func(records int64)) (records int, err error) {
	r := reader{store: db}
	r.scan(nil, nil, func(k, v []byte) bool {
		if !IsDerived(k) {
			records++
			if records%1024 == 1 {
				progress(int64(records))
			}
		}
		if err := checkRecord(k, v); err != nil {
			r.setError(k, fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err))
		}
		return r.err == nil
	})

	return records, markCorruption(r.err)
}

func checkRecord(k, v []byte) error {
	if len(k) == 0 {
		return errors.New("no key")
	}
	kind := &recordKinds[k[0]]
	switch {
	case kind.name == "":
		return errors.New("an unknown kind of record")
	case kind.keySize != anySize && len(k) != 1+kind.keySize:
		return fmt.Errorf("%s: the key has %d bytes, want %d (%s)", kind.name, len(k), 1+kind.keySize, kind.key)
	case kind.value != nil:
		return proto.Unmarshal(v, kind.value.ProtoReflect().New().Interface())
	case kind.valueSize != anySize && len(v) != kind.valueSize:
		return fmt.Errorf("%s: the value has %d bytes, want %d", kind.name, len(v), kind.valueSize)
	}
	return nil
}
