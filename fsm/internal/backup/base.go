package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/store"
)

const (
	// partSize is the size of the parts of a base in bytes. The writer keeps
	// one part in memory, because a bucket needs the size of an object in
	// advance.
	partSize = 16 << 20
	// parallelParts is the number of parts that a reader downloads
	// concurrently.
	parallelParts = 4

	// baseNameFormat has the start in milliseconds since 1970, and a random
	// text, so that two leaders never write the same base.
	baseNameFormat = "%013d-%s"
	// doneNameFormat has the index, the time and the size of a base. It sorts
	// before partNameFormat, so the first key of a base tells whether the base
	// is complete.
	doneNameFormat = "done-%016x-%013d-%d"
	partNameFormat = "part-%08d"
)

// Base describes a copy of the state in a bucket.
type Base struct {
	ClusterID string
	Start     time.Time // when its writer began
	Random    string    // distinguishes bases with the same Start

	// Done reports whether the base is complete. If not, it is being written,
	// or its writer has failed, and the fields below are zero.
	Done bool

	// Index is the last log entry that the base covers. A restore continues
	// with the next entry.
	Index uint64

	// Time is the earliest time that can be restored from the base. It is later
	// than all its entries, and not before Start.
	Time time.Time

	Size int64 // in bytes
}

// Prefix returns the prefix of the keys of all objects of the base.
func (s Base) Prefix() string {
	return basePrefix(s.ClusterID) + fmt.Sprintf(baseNameFormat, toMS(s.Start), s.Random) + "/"
}

func basePrefix(clusterID string) string { return ClusterPrefix(clusterID) + "base/" }

func (s Base) doneKey() string {
	return s.Prefix() + fmt.Sprintf(doneNameFormat, s.Index, toMS(s.Time), s.Size)
}

func (s Base) partKey(i int) string { return s.Prefix() + fmt.Sprintf(partNameFormat, i) }

// parts is at least 1 whatever size a key claims, so that no base is read
// without a check of its done object.
func (s Base) parts() int { return int((max(s.Size, 1)-1)/partSize) + 1 }

// WriteBase stores the output of write, which is [store.FSM.WriteBase], as a
// new base. now is the time of the cluster. After an error, the bucket may have
// an incomplete base, and the result describes it for [DeleteBase].
func WriteBase(
	ctx context.Context, b bucket.Bucket, clusterID string, now time.Time, write func(io.Writer) (store.Position, error),
) (Base, error) {
	started := Base{ClusterID: clusterID, Start: fromMS(toMS(now)), Random: strings.ToLower(rand.Text()[:8])}
	w := &partWriter{ctx: ctx, bucket: b, base: started, part: []byte(objectMagic)}
	position, err := write(w)
	if err == nil {
		err = w.flush()
	}
	if err != nil {
		return started, err
	}

	s := w.base
	s.Done = true
	s.Index = position.Index
	s.Time = fromMS(max(position.TimeMS+1, toMS(now)))
	if err := putObject(ctx, b, s.doneKey(), []byte(objectMagic)); err != nil {
		return started, err
	}
	return s, nil
}

// partWriter stores a stream as the parts of a base.
type partWriter struct {
	ctx    context.Context
	bucket bucket.Bucket
	base   Base   // its Size counts the stored parts
	part   []byte // objectMagic, and the bytes that are not stored yet
}

func (w *partWriter) Write(p []byte) (written int, err error) {
	for err = context.Cause(w.ctx); written < len(p) && err == nil; {
		n := min(len(p)-written, len(objectMagic)+partSize-len(w.part))
		w.part = append(w.part, p[written:written+n]...)
		written += n
		if len(w.part) == len(objectMagic)+partSize {
			err = w.flush()
		}
	}
	return written, err
}

func (w *partWriter) flush() error {
	size := len(w.part) - len(objectMagic)
	if size == 0 {
		return nil
	}

	key := w.base.partKey(int(w.base.Size / partSize))
	if err := putObject(w.ctx, w.bucket, key, w.part); err != nil {
		return err
	}
	w.base.Size += int64(size)
	w.part = w.part[:len(objectMagic)]
	return nil
}

// ReadBase returns the content of a complete base in parts, which together are
// the output of [store.FSM.WriteBase]. Its errors are those of [ReadLog].
func ReadBase(ctx context.Context, b bucket.Bucket, s Base) iter.Seq2[[]byte, error] {
	return Prefetch(ctx, s.parts(), parallelParts, func(ctx context.Context, i int) ([]byte, error) {
		return readPart(ctx, b, s, i)
	})
}

func readPart(ctx context.Context, b bucket.Bucket, s Base, i int) ([]byte, error) {
	if i == 0 { // the checksum of this object confirms the fields of s
		if _, err := getObject(ctx, b, s.doneKey()); err != nil {
			return nil, err
		}
	}

	part, err := getObject(ctx, b, s.partKey(i))
	wantSize := min(s.Size-int64(i)*partSize, partSize)
	if err == nil && int64(len(part)) != wantSize {
		return nil, newCorruption(s.partKey(i), "does not have the size that its base specifies")
	}
	return part, err
}

// ListBases returns the complete and the incomplete bases of a cluster, ordered
// by their starts. It makes one request for each base.
func ListBases(ctx context.Context, b bucket.Bucket, clusterID string) (bases []Base, err error) {
	for key, err := range firstKeys(ctx, b, basePrefix(clusterID)) {
		if err != nil {
			return nil, err
		}
		if s, ok := parseBaseKey(clusterID, key); ok {
			bases = append(bases, s)
		}
	}
	return bases, nil
}

// parseBaseKey returns the base whose first object has the given key.
func parseBaseKey(clusterID, key string) (s Base, ok bool) {
	dir, name, _ := strings.Cut(strings.TrimPrefix(key, basePrefix(clusterID)), "/")
	var startMS, timeMS int64
	_, err := fmt.Sscanf(dir, baseNameFormat, &startMS, &s.Random)
	s.ClusterID = clusterID
	s.Start = fromMS(startMS)
	if err != nil || s.Prefix()+name != key {
		return Base{}, false
	}

	done := s
	_, err = fmt.Sscanf(name, doneNameFormat, &done.Index, &timeMS, &done.Size)
	done.Done = true
	done.Time = fromMS(timeMS)
	if err == nil && done.doneKey() == key {
		return done, true
	}
	return s, true
}

// confirmUnfinished fails if a base is complete, although its first key says
// otherwise. A listing in the wrong order must not cause a deletion.
func confirmUnfinished(ctx context.Context, b bucket.Bucket, s Base) error {
	for o, err := range b.List(ctx, s.Prefix(), "") {
		if err != nil {
			return err
		}
		if listed, _ := parseBaseKey(s.ClusterID, o.Key); listed.Done {
			return fmt.Errorf("the bucket does not list the objects below %s in the order of their keys", s.Prefix())
		}
	}
	return nil
}

// DeleteBase deletes all objects of a base. The first deletion makes the base
// incomplete, so an interrupted call leaves no base that only seems complete.
func DeleteBase(ctx context.Context, b bucket.Bucket, s Base) error {
	for o, err := range b.List(ctx, s.Prefix(), "") {
		if err == nil {
			err = b.Delete(ctx, o.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
