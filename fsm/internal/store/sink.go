package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// Create starts a snapshot. The snapshot exists after the sink is closed
// without an error.
func (s *Snapshots) Create(
	_ raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	return s.create(index, term, c, configIndex)
}

func (s *Snapshots) create(index, term uint64, c raft.Configuration, configIndex uint64) (*sink, error) {
	s.mu.Lock()
	s.lastNumber++
	name := fmt.Sprintf(nameFormat, term, index, s.lastNumber)
	s.mu.Unlock()

	manifest := &fsmpb.Snapshot{
		Format:             streamFormat,
		Index:              index,
		Term:               term,
		Configuration:      raft.EncodeConfiguration(c),
		ConfigurationIndex: configIndex,
	}
	k := &sink{snapshots: s, dir: filepath.Join(s.dir, name), manifest: manifest}
	return k, s.fs.MkdirAll(k.tempDir(), 0o700)
}

// Import stores a backup, or a snapshot that another node has sent outside of
// raft, as a snapshot. [FSM.Repair] or [FSM.InstallNewestSnapshot] can then
// install it. Import fails with [chaterr.ErrCorrupt] if the data is corrupt or
// incomplete.
func (s *Snapshots) Import(r io.Reader) error {
	m, err := readManifest(r)
	if err != nil {
		return err
	}
	head, err := encodeManifest(m)
	if err != nil {
		return err
	}
	c, err := DecodeConfiguration(m.Configuration)
	if err != nil {
		return err
	}

	k, err := s.create(m.Index, m.Term, c, m.ConfigurationIndex)
	if err != nil {
		return err
	}
	if _, err := k.ReadFrom(io.MultiReader(bytes.NewReader(head), r)); err != nil {
		return errors.Join(err, k.Cancel())
	}
	return k.Close()
}

// DecodeConfiguration is raft.DecodeConfiguration, but returns an error instead
// of a panic.
func DecodeConfiguration(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: configuration: %v", chaterr.ErrCorrupt, p)
		}
	}()
	return raft.DecodeConfiguration(b), nil
}

// sink writes a snapshot. The data is either a checkpoint of this node's state
// or a stream from a leader.
type sink struct {
	snapshots  *Snapshots
	dir        string
	manifest   *fsmpb.Snapshot
	receiveErr error // error of ReadFrom
	closed     bool  // Close or Cancel was called
}

var (
	_ raft.SnapshotSink = (*sink)(nil)
	_ checkpointer      = (*sink)(nil)
	_ io.ReaderFrom     = (*sink)(nil)
)

func (k *sink) tempDir() string { return k.dir + tempSuffix }

// ID returns the name of the snapshot.
func (k *sink) ID() string { return filepath.Base(k.dir) }

func (k *sink) checkpoint(cluster string, applied uint64, write func(dir string) error) (err error) {
	dir := filepath.Join(k.tempDir(), "state")
	if err := write(dir); err != nil {
		return err
	}
	k.manifest.ClusterId = cluster
	k.manifest.AppliedIndex = applied
	k.manifest.Files, err = listFiles(k.snapshots.fs, dir)
	return err
}

// Write always fails. It is not needed: raft copies a stream with io.Copy,
// which calls ReadFrom, and Persist calls checkpoint.
func (k *sink) Write([]byte) (int, error) {
	return 0, errors.ErrUnsupported
}

// ReadFrom reads the whole stream of a snapshot.
func (k *sink) ReadFrom(r io.Reader) (int64, error) {
	counter := &countingReader{r: r}
	k.receiveErr = k.receive(counter)
	return counter.n, k.receiveErr
}

// countingReader counts the bytes that are read from r.
type countingReader struct {
	r io.Reader
	n int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	return n, err
}

// receive reads the stream into the temporary directory. Index and term in the
// stream must be those that raft passed to Create. The raft configuration is
// taken from Create.
func (k *sink) receive(r io.Reader) error {
	dir := filepath.Join(k.tempDir(), "state")
	if err := k.snapshots.fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	m, err := k.snapshots.receiveKeeping(r, dir)
	if err != nil {
		return err
	}

	if m.Index != k.manifest.Index || m.Term != k.manifest.Term {
		return fmt.Errorf("%w: the stream contains the snapshot of entry %d in term %d, not that of entry %d in term %d",
			chaterr.ErrCorrupt, m.Index, m.Term, k.manifest.Index, k.manifest.Term)
	}
	// The state must be verified before the snapshot is durable: the function
	// that OnDurable has set then deletes conflicting log entries.
	if err := verifyState(k.snapshots.fs, dir, m, k.snapshots.maxLevel, k.snapshots.log); err != nil {
		return err
	}

	m.Configuration = k.manifest.Configuration
	m.ConfigurationIndex = k.manifest.ConfigurationIndex
	k.manifest = m
	return nil
}

// Close makes the snapshot durable and adds it to the list.
func (k *sink) Close() error {
	if k.closed {
		return nil
	}
	k.closed = true

	if err := k.makeDurable(); err != nil {
		return errors.Join(err, k.snapshots.fs.RemoveAll(k.tempDir()))
	}
	snap, err := openStoredSnapshot(k.snapshots.fs, k.dir)
	if err != nil {
		return err
	}

	k.snapshots.mu.Lock()
	// A newer snapshot may have come from a leader in the meantime, so this one
	// is not always the last.
	at, _ := slices.BinarySearchFunc(k.snapshots.list, snap, func(a, b *storedSnapshot) int {
		return strings.Compare(a.dir, b.dir)
	})
	k.snapshots.list = slices.Insert(k.snapshots.list, at, snap)
	onDurable := k.snapshots.onDurable
	k.snapshots.mu.Unlock()

	if onDurable != nil {
		if err := onDurable(k.manifest.Index, k.manifest.Term); err != nil {
			return err
		}
	}

	// This snapshot stays even if it is not the newest one. If it is from a
	// leader, raft opens it next, and after an error the leader would send it
	// again and again.
	return errors.Join(k.snapshots.prune(snap), k.snapshots.removeKeptFiles(k.manifest.Index))
}

func (k *sink) makeDurable() error {
	if k.receiveErr != nil {
		return k.receiveErr
	}

	head, err := encodeManifest(k.manifest)
	if err != nil {
		return err
	}
	if err := k.snapshots.fs.WriteFile(filepath.Join(k.tempDir(), "manifest"), head); err != nil {
		return err
	}
	// Without this sync, a crash could leave a snapshot without a manifest.
	if err := k.snapshots.fs.SyncDir(k.tempDir()); err != nil {
		return err
	}

	if err := k.snapshots.fs.Rename(k.tempDir(), k.dir); err != nil {
		return err
	}
	return k.snapshots.fs.SyncDir(k.snapshots.dir)
}

// Cancel removes the unfinished snapshot.
func (k *sink) Cancel() error {
	if k.closed {
		return nil
	}
	k.closed = true
	return k.snapshots.fs.RemoveAll(k.tempDir())
}
