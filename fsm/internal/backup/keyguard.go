package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/backupkey"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

// ClusterKey is what the replicated state records about the backup key.
type ClusterKey struct {
	Fingerprint string // empty if there never was a key
	Since       uint64 // the log entry that has set it
}

// KeyGuardOptions configure a [KeyGuard]. All fields are required.
type KeyGuardOptions struct {
	NodeID  string
	Keys    backupkey.Ring
	Logger  *zap.Logger
	Leading func() bool

	// Read returns the key in the state of this node.
	Read func() (ClusterKey, error)
	// Replace proposes a new fingerprint. It has no effect if the key is no
	// longer old.
	Replace func(ctx context.Context, old ClusterKey, fingerprint string) error
}

// KeyGuard compares the keys of a node with the key of its cluster. A node that
// lacks that key writes no backups and deletes none, so a forgotten or mistyped
// key does no harm. A KeyGuard is safe for concurrent use.
type KeyGuard struct {
	options   KeyGuardOptions
	replacing chan struct{} // has a value while the leader replaces the key
	goroutine sync.WaitGroup
}

// NewKeyGuard returns a KeyGuard.
func NewKeyGuard(o KeyGuardOptions) *KeyGuard {
	return &KeyGuard{options: o, replacing: make(chan struct{}, 1)}
}

// Start records the key of this node whenever it leads, until ctx ends. Without
// a continuous backup, nothing else would do that.
func (g *KeyGuard) Start(ctx context.Context) {
	if g.options.Keys.IsZero() {
		return
	}
	g.goroutine.Go(func() {
		for wait.Sleep(ctx, pollInterval) {
			if g.options.Leading() {
				_, _ = g.settle(ctx) // Findings reports a missing key
			}
		}
	})
}

// Wait waits for the goroutine of Start, whose context must have ended.
func (g *KeyGuard) Wait() { g.goroutine.Wait() }

// settle returns the key of the cluster, or fails if this node does not have
// it. A leader first replaces that key with its own, if it may.
func (g *KeyGuard) settle(ctx context.Context) (ClusterKey, error) {
	o := g.options
	k, err := g.read()
	if err == nil && g.shouldReplace(k) && o.Leading() {
		k, err = g.replace(ctx)
	}
	if err == nil && !o.Keys.Has(k.Fingerprint) {
		err = g.newMismatch(k)
	}
	return k, err
}

// shouldReplace reports whether this node has another key, which may replace k.
func (g *KeyGuard) shouldReplace(k ClusterKey) bool {
	keys := g.options.Keys
	return k.Fingerprint != keys.Current() && keys.MayReplace(k.Fingerprint)
}

func (g *KeyGuard) replace(ctx context.Context) (ClusterKey, error) {
	select {
	case g.replacing <- struct{}{}:
		defer func() { <-g.replacing }()
	case <-ctx.Done():
		return ClusterKey{}, context.Cause(ctx)
	}

	o := g.options
	old, err := g.read()
	if err != nil || !g.shouldReplace(old) {
		return old, err
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := o.Replace(ctx, old, o.Keys.Current()); err != nil {
		return old, fmt.Errorf("record the backup key: %w", err)
	}

	k, err := g.read()
	if err == nil && k.Fingerprint == o.Keys.Current() {
		o.Logger.Info("changed the backup key", zap.String("from", old.Fingerprint), zap.String("to", k.Fingerprint))
	}
	return k, err
}

func (g *KeyGuard) read() (ClusterKey, error) {
	k, err := g.options.Read()
	k.Fingerprint = cmp.Or(k.Fingerprint, backupkey.None)
	return k, err
}

// Since returns the log entry at which the key has last changed, or 0. A base
// from before that entry needs an old key.
func (g *KeyGuard) Since() uint64 {
	k, _ := g.read() // a node that cannot read its state fails
	return k.Since
}

// EncryptFile returns a writer that encrypts a backup file with the current key
// of this node. It fails with [chaterr.ErrBackupKey] if the node lacks the key
// of its cluster.
func (g *KeyGuard) EncryptFile(w io.Writer) (io.WriteCloser, error) {
	keys := g.options.Keys
	k, err := g.read()
	if err != nil {
		return nil, err
	}
	if !keys.MayReplace(k.Fingerprint) {
		return nil, fmt.Errorf("%w; %s", g.newMismatch(k), keyFix(k))
	}
	return keys.Encrypt(w, keys.Current(), backupkey.File)
}

// Findings returns BACKUP_KEY_MISSING if this node lacks the key of its
// cluster. The finding is critical on the leader, where it stops the backup.
func (g *KeyGuard) Findings() []cluster.Finding {
	k, err := g.read()
	if err != nil || g.options.Keys.MayReplace(k.Fingerprint) {
		return nil
	}
	f := finding.Warning(cluster.BackupKeyMissing, g.options.NodeID,
		g.describe(k)+", so it writes no backups and deletes none", keyFix(k))
	f.Critical = g.options.Leading()
	return []cluster.Finding{f}
}

func (g *KeyGuard) newMismatch(k ClusterKey) error {
	return fmt.Errorf("%w: %s", chaterr.ErrBackupKey, g.describe(k))
}

func (g *KeyGuard) describe(k ClusterKey) string {
	return fmt.Sprintf("the backup key of the cluster is %s, but %s has %s", k.Fingerprint, g.options.NodeID, g.options.Keys)
}

func keyFix(k ClusterKey) string {
	return fmt.Sprintf("restart the node with the key %s (CHAT_BACKUP_KEY in standalone); "+
		"only if nobody has that key any more, give all nodes a new key, and lost:%[1]s as an old key", k.Fingerprint)
}

// Bucket returns a bucket for the [Uploader], which encrypts and decrypts
// objects. Its Check, Put and Delete fail with [chaterr.ErrBackupKey] while the
// node lacks the key of its cluster.
func (g *KeyGuard) Bucket(b OwnedBucket) OwnedBucket { return guardedBucket{b, g} }

type guardedBucket struct {
	OwnedBucket
	guard *KeyGuard
}

func (b guardedBucket) Check(ctx context.Context) error {
	err := b.OwnedBucket.Check(ctx)
	if err == nil {
		_, err = b.guard.settle(ctx)
	}
	return err
}

// Put reads the key after its caller has read the content. So no object with an
// old key has an entry after the change of the key.
func (b guardedBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	k, err := b.guard.settle(ctx)
	if err != nil {
		return err
	}
	return keyedBucket{b.OwnedBucket, b.guard.options.Keys}.putWith(ctx, k.Fingerprint, key, r, size)
}

// Open also reports a wrong key and an unknown format as corruption. A node reads
// only the newest base and the log after it, and knows each format of its
// cluster's level. So such an object is forged, and a new base helps.
func (b guardedBucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	r, err := WithKeys(b.OwnedBucket, b.guard.options.Keys).Open(ctx, key)
	if errors.Is(err, chaterr.ErrBackupKey) || errors.Is(err, chaterr.ErrUpgradeNeeded) {
		err = fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err)
	}
	return r, err
}

func (b guardedBucket) Delete(ctx context.Context, key string) error {
	if _, err := b.guard.settle(ctx); err != nil {
		return err
	}
	return b.OwnedBucket.Delete(ctx, key)
}
