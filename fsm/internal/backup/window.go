package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// windowKey is the key of the object with the storedWindow, which has at
	// most maxWindowSize bytes.
	windowKey     = "window"
	maxWindowSize = 1024

	// Without a window, a pass that has failed or may have left something is
	// retried after windowRetry.
	windowRetry = 15 * time.Second
)

// storedWindow is the copy of the setting in the bucket. A restore can bring
// back an earlier setting, but the bucket still knows what was promised for its
// objects.
type storedWindow struct {
	Cluster  string        `json:"cluster"`
	Revision uint64        `json:"revision"`
	Duration time.Duration `json:"nanoseconds"`
	// IsFound is true if Duration is not the setting of this revision, because
	// the cluster had no window when it found a backup in the bucket.
	IsFound bool `json:"found,omitempty"`
}

// window returns how far a restore can go back, or 0 without a backup.
func (u *Uploader) window() time.Duration { return u.options.State.BackupWindow().Duration }

// isOn reports whether this node takes part in a backup.
func (u *Uploader) isOn() bool { return u.window() > 0 && u.options.Bucket.Exists() == nil }

// awaitsFirstWindow reports whether the option of this node is about to become
// the window.
func (u *Uploader) awaitsFirstWindow() bool {
	return u.options.FirstWindow > 0 && u.options.State.BackupWindow().Revision == 0
}

// optionLoop offers the option of this node as the first window. Afterwards it
// logs each setting that differs from the option.
func (u *Uploader) optionLoop(ctx context.Context) {
	option := u.options.FirstWindow.Truncate(time.Millisecond)
	for u.offerWindow(ctx, option) != nil {
		if !wait.Sleep(ctx, pollInterval) {
			return
		}
	}

	for last, ok := option, true; ok; ok = wait.Sleep(ctx, time.Second) {
		setting := u.window()
		if setting != last && setting != option {
			u.options.Logger.Warn("the backup window of this node has no effect, because the cluster has another one",
				zap.String("option", formatWindow(option)), zap.String("cluster", formatWindow(setting)),
				zap.String("next_step", "remove the option, or change the setting with UpdateSettings of Node.Admin, "+
					"or with: standalone admin update-settings --backup-window "+formatWindow(option)))
		}
		last = setting
	}
}

// offerWindow writes to the log only if this node may be one of the first with
// a window. After it has succeeded, the state of the node is up to date.
func (u *Uploader) offerWindow(ctx context.Context, option time.Duration) error {
	r := u.options.Replica
	if u.options.State.ClusterID() == "" {
		return chaterr.ErrNoLeader
	}
	if err := r.Linearizable(ctx); err != nil {
		return err
	}
	if !u.isFirst || option <= u.window() {
		return nil
	}

	offer := &state.ExtendBackupWindow{WindowMs: option.Milliseconds(), First: true}
	if _, err := r.ProposeInternal(ctx, offer); err != nil {
		return err
	}
	return r.Linearizable(ctx)
}

// agreeOnWindow returns the window by which objects may be deleted. If the
// bucket has a longer window, and this cluster has not shortened it, that
// window first becomes the setting. But anybody may have written the bucket, so
// it never turns the backup on: its window then only keeps the objects.
func (k *keeper) agreeOnWindow(ctx context.Context) (w storedWindow, _ error) {
	stored, err := k.readWindow(ctx)
	if err != nil {
		return w, err
	}
	if err := k.confirmLeadership(ctx); err != nil {
		return w, err
	}

	w = k.settingToStore()
	hasNewerSetting := stored.Cluster == w.Cluster && stored.Revision < w.Revision
	isOutdated := hasNewerSetting && (!stored.IsFound || w.Duration == 0)
	if stored.Duration > w.Duration && !isOutdated {
		if err := k.Bucket.Check(ctx); err != nil { // the window of another owner does not concern this cluster
			return w, err
		}
		if w, err = k.keepLongerWindow(ctx, w, stored.Duration); err != nil {
			return w, err
		}
	}

	if w != stored && w.Duration > 0 {
		text, _ := json.Marshal(w) // its types cannot fail
		// A full bucket must not prevent the expiry.
		if err := k.Bucket.Put(ctx, windowKey, bytes.NewReader(text), int64(len(text))); err != nil && ctx.Err() == nil {
			k.Logger.Warn("cannot store the backup window in the bucket; trying again", zap.Error(fencing.Cause(err)))
		}
	}
	return w, nil
}

func (k *keeper) settingToStore() storedWindow {
	w := k.State.BackupWindow()
	return storedWindow{Cluster: k.clusterID, Revision: w.Revision, Duration: w.Duration}
}

// keepLongerWindow returns the window that replaces the setting w.
func (k *keeper) keepLongerWindow(ctx context.Context, w storedWindow, longer time.Duration) (storedWindow, error) {
	if w.Duration == 0 {
		w.Duration = longer
		w.IsFound = true
		return w, nil
	}
	k.Logger.Warn("the backup in the bucket has a longer window than the state; keeping the longer window",
		zap.String("state", formatWindow(w.Duration)), zap.String("bucket", formatWindow(longer)))
	_, err := k.Replica.ProposeInternal(ctx, &state.ExtendBackupWindow{WindowMs: longer.Milliseconds()})
	return k.settingToStore(), err
}

// readWindow returns the window of the bucket, or the zero value. If its object
// is missing or corrupt, the result keeps all bases of other clusters.
func (k *keeper) readWindow(ctx context.Context) (stored storedWindow, _ error) {
	var text []byte
	r, err := k.Bucket.Open(ctx, windowKey)
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(r, maxWindowSize))
		err = errors.Join(err, r.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return stored, fmt.Errorf("read the backup window: %w", err)
	}

	if json.Unmarshal(text, &stored) == nil && stored.Duration >= state.MinBackupWindow {
		stored.Duration = stored.Duration.Truncate(time.Millisecond)
		return stored, nil
	}

	_, all, err := listAllBases(ctx, k.Bucket, nil)
	_, now := k.Replica.Clock()
	stored = storedWindow{}
	for _, base := range all {
		if base.Done && base.ClusterID != k.clusterID {
			age := min(now.Sub(base.Start).Abs(), math.MaxInt64-day)
			stored.Duration = max(stored.Duration, age.Truncate(day)+day)
		}
	}
	return stored, err
}

// runWithoutWindow is run for a cluster that has no window, until ctx ends.
func (k *keeper) runWithoutWindow(ctx context.Context) {
	defer k.progress.hasFoundBackup.Store(false)
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		done, err := k.deleteBackup(ctx)
		isRetry := pause == windowRetry
		if errors.Is(err, chaterr.ErrNoBucket) { // package fencing reports the other owner
			err = nil
		} else if err != nil && ctx.Err() == nil && !errors.Is(err, chaterr.ErrNoLeader) && !isRetry {
			k.Logger.Warn("cannot check or delete the former backup; trying again", zap.Error(fencing.Cause(err)))
		}

		pause = windowRetry
		if done && err == nil {
			pause = maxPassInterval
		}
	}
}

// deleteBackup deletes the backups of all clusters, if an operator has turned
// the backup off. done is true if nothing was left: another node may still have
// been uploading while the objects were listed.
func (k *keeper) deleteBackup(ctx context.Context) (done bool, _ error) {
	w, err := k.agreeOnWindow(ctx)
	if err == nil || errors.Is(err, chaterr.ErrNoBucket) { // other errors say nothing about the content
		k.progress.hasFoundBackup.Store(w.IsFound)
	}
	if err != nil || w.Duration > 0 || w.Revision == 0 {
		return true, err
	}
	if !k.Bucket.MayDelete() {
		return false, k.Bucket.Check(ctx)
	}

	ids, all, err := listAllBases(ctx, k.Bucket, nil)
	if err != nil {
		return false, err
	}
	// The backup may have been turned on again during the listing.
	if err := k.confirmLeadership(ctx); err != nil || k.State.BackupWindow().Duration > 0 {
		return false, err
	}

	if err := k.Bucket.Delete(ctx, recordKey); err != nil { // or a later backup would miss its base
		return false, err
	}
	for _, base := range all {
		if err := DeleteBase(ctx, k.Bucket, base); err != nil {
			return false, err
		}
	}
	for _, id := range ids {
		if err := k.deleteLog(ctx, id, math.MaxUint64, time.Time{}); err != nil {
			return false, err
		}
	}

	if len(all) > 0 {
		k.Logger.Info("deleted the backup, because it was turned off")
	}
	return len(all) == 0, k.Bucket.Delete(ctx, windowKey)
}

const day = 24 * time.Hour

// formatWindow returns a window as an operator writes it, such as 7d or 1h0m0s.
func formatWindow(d time.Duration) string {
	if d > 0 && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return d.String()
}
