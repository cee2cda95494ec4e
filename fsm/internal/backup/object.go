// Package backup keeps a continuous backup of a cluster in a bucket. The backup
// consists of bases, which are copies of the state, and of the log entries that
// follow them. Package fsm/offline restores it. DESIGN.md describes the
// objects.
package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"

	"github.com/cespare/xxhash/v2"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// Prefix begins the keys of all objects of backups.
const Prefix = fencing.BackupPrefix

// Each object consists of
//
//	magic, content, xxHash64 of the key, the magic and the content
//
// The checksum includes the key, so it also confirms what the key says about
// the content.
const (
	// objectMagic ends with the number of the format.
	objectMagic  = "chatbak1"
	checksumSize = 8
	// MaxObjectSize limits, in bytes, what a reader accepts, both before and
	// after decompression. It leaves room for any last entry of a log object.
	MaxObjectSize = 32 << 20
)

// ClusterPrefix returns the prefix of all keys in the backup of a cluster.
func ClusterPrefix(clusterID string) string { return Prefix + clusterID + "/" }

// ListClusters returns the IDs of the clusters that have objects of a backup in
// the bucket. It makes one request for each cluster.
func ListClusters(ctx context.Context, b bucket.Bucket) ([]string, error) {
	return listClusters(ctx, b, "")
}

// ListRestoredClusters is [ListClusters] for the clusters that were restored
// from one cluster.
func ListRestoredClusters(ctx context.Context, b bucket.Bucket, oldID string) ([]string, error) {
	return listClusters(ctx, b, nodeinfo.RestoredIDPrefix(oldID))
}

func listClusters(ctx context.Context, b bucket.Bucket, idPrefix string) (ids []string, err error) {
	for key, err := range firstKeys(ctx, b, Prefix+idPrefix) {
		if err != nil {
			return nil, err
		}
		id, _, _ := strings.Cut(strings.TrimPrefix(key, Prefix), "/")
		ids = append(ids, id)
	}
	return ids, nil
}

// firstKeys returns the first key of each directory below prefix. A directory
// can have a million objects, so firstKeys skips the other keys without listing
// them.
func firstKeys(ctx context.Context, b bucket.Bucket, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for after, found := "", true; found; {
			found = false
			for o, err := range b.List(ctx, prefix, after) {
				if err != nil {
					yield("", err)
					return
				}
				if o.Key <= after { // a bucket that ignores after must not cause an endless loop
					continue
				}

				if dir, _, ok := strings.Cut(strings.TrimPrefix(o.Key, prefix), "/"); ok {
					found = true
					if !yield(o.Key, nil) {
						return
					}
					after = prefix + dir + "0" // "0" is the character after "/"
					break
				}
			}
		}
	}
}

// putObject stores an object. data must begin with objectMagic.
func putObject(ctx context.Context, b bucket.Bucket, key string, data []byte) error {
	data = binary.BigEndian.AppendUint64(data, checksum(key, data))
	return b.Put(ctx, key, bytes.NewReader(data), int64(len(data)))
}

// getObject returns the content of an object. If the object is missing, the
// error wraps both [chaterr.ErrCorrupt] and [fs.ErrNotExist].
func getObject(ctx context.Context, b bucket.Bucket, key string) ([]byte, error) {
	data, err := download(ctx, b, key)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: object %s: %w", chaterr.ErrCorrupt, key, fs.ErrNotExist)
	} else if err != nil {
		return nil, fmt.Errorf("read object %s: %w", key, err)
	}

	if err := checkFormat(key, data); err != nil {
		return nil, fmt.Errorf("read object %s: %w", key, err)
	}
	data, intact := cutChecksum(key, data)
	if !intact {
		return nil, newCorruption(key, "does not match its checksum")
	}
	return data[len(objectMagic):], nil
}

// checkFormat fails with [chaterr.ErrUpgradeNeeded] if an object is intact, but
// has an unknown format.
func checkFormat(key string, data []byte) error {
	if bytes.HasPrefix(data, []byte(objectMagic)) {
		return nil
	}
	if _, intact := cutChecksum(key, data); !intact {
		return nil
	}
	return fmt.Errorf("it has the format %q, this binary knows %q: %w",
		data[:len(objectMagic)], objectMagic, chaterr.ErrUpgradeNeeded)
}

// cutChecksum returns an object without its checksum, if that is correct.
func cutChecksum(key string, data []byte) (body []byte, intact bool) {
	end := len(data) - checksumSize
	if end < len(objectMagic) || binary.BigEndian.Uint64(data[end:]) != checksum(key, data[:end]) {
		return nil, false
	}
	return data[:end], true
}

func download(ctx context.Context, b bucket.Bucket, key string) ([]byte, error) {
	r, err := b.Open(ctx, key)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // opened for reading
	return io.ReadAll(io.LimitReader(r, MaxObjectSize))
}

func checksum(key string, data []byte) uint64 {
	sum := xxhash.New()
	_, _ = sum.WriteString(key) // never fails
	_, _ = sum.Write(data)
	return sum.Sum64()
}

func newCorruption(key, problem string) error {
	return fmt.Errorf("%w: object %s %s", chaterr.ErrCorrupt, key, problem)
}
