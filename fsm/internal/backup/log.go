package backup

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/golang/snappy"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/store"
)

const (
	// LogObjectSize is the size of the data of entries, in bytes, after which a
	// writer must end a log object.
	LogObjectSize = 4 << 20

	// logNameFormat has the last entry, the first entry, and the time in
	// milliseconds since 1970. The last entry comes first, so that a listing
	// can begin with the object that contains a given entry.
	logNameFormat = "%016x-%016x-%013d"
	gapSuffix     = "-gap"
)

// LogObject describes an object with consecutive committed entries of the raft
// log. The objects of different leaders can overlap.
type LogObject struct {
	ClusterID   string
	First, Last uint64 // indexes of the entries

	// Time is the latest time in the entries. It is zero if no entry has
	// commands.
	Time time.Time

	// AfterGap means that the writer knew that the bucket lacks the entry
	// before First. Without AfterGap, the loss of that entry is corruption.
	AfterGap bool
}

// Key returns the key of the object in the bucket.
func (o LogObject) Key() string {
	key := logPrefix(o.ClusterID) + fmt.Sprintf(logNameFormat, o.Last, o.First, toMS(o.Time))
	if o.AfterGap {
		key += gapSuffix
	}
	return key
}

func logPrefix(clusterID string) string { return ClusterPrefix(clusterID) + "log/" }

// WriteLog stores committed entries as one object. There must be at least one
// entry, and none may be left out, whatever its type. end is the last entry of
// the log in the bucket, or 0; see [LogEnd]. If the entries begin later than
// directly after end, the object records the gap. After an error, the call may
// be retried, also with more entries.
func WriteLog(
	ctx context.Context, b bucket.Bucket, clusterID string, end uint64, entries []*raft.Log,
) (LogObject, error) {
	first := entries[0].Index
	o := LogObject{ClusterID: clusterID, First: first, Last: first + uint64(len(entries)) - 1, AfterGap: first > end+1}

	var records []byte
	var timeMS int64
	for i, e := range entries {
		if e.Index != first+uint64(i) {
			return LogObject{}, fmt.Errorf("entry %d follows entry %d", e.Index, entries[i-1].Index)
		}
		timeMS = max(timeMS, commandTimeMS(e))
		records = binary.AppendUvarint(records, e.Term)
		records = append(records, byte(e.Type))
		records = protowire.AppendBytes(records, e.Data)
	}

	o.Time = fromMS(timeMS)
	data := append([]byte(objectMagic), snappy.Encode(nil, records)...)
	return o, putObject(ctx, b, o.Key(), data)
}

// commandTimeMS returns the time of an entry, or 0 if it has no commands.
func commandTimeMS(e *raft.Log) int64 {
	if e.Type != raft.LogCommand {
		return 0
	}
	return store.EntryTimeMS(e.Data)
}

// ReadLog returns the entries of an object. It fails with chaterr.ErrCorrupt if
// the object is corrupt or missing, and in the second case also with
// fs.ErrNotExist.
func ReadLog(ctx context.Context, b bucket.Bucket, o LogObject) ([]*raft.Log, error) {
	data, err := getObject(ctx, b, o.Key())
	if err != nil {
		return nil, err
	}
	entries, ok := decodeEntries(data, o.First)
	if !ok || uint64(len(entries)) != o.Last-o.First+1 {
		return nil, newCorruption(o.Key(), "does not contain the entries that its key specifies")
	}
	return entries, nil
}

// decodeEntries reads the content of a log object. After decompression, each
// entry has its term as a varint, its type as a byte, and its data after the
// length as a varint.
func decodeEntries(data []byte, first uint64) (entries []*raft.Log, ok bool) {
	if size, err := snappy.DecodedLen(data); err != nil || size > MaxObjectSize {
		return nil, false
	}

	records, err := snappy.Decode(nil, data)
	for err == nil && len(records) > 0 {
		term, n := binary.Uvarint(records)
		if n <= 0 || n == len(records) {
			return nil, false
		}
		data, size := protowire.ConsumeBytes(records[n+1:])
		if size < 0 {
			return nil, false
		}

		entries = append(entries, &raft.Log{
			Index: first + uint64(len(entries)),
			Term:  term,
			Type:  raft.LogType(records[n]),
			Data:  data,
		})
		records = records[n+1+size:]
	}
	return entries, err == nil
}

// ListLog returns the log objects of a cluster that have entries after the
// given one, ordered by their last entries. It skips objects with other names.
func ListLog(ctx context.Context, b bucket.Bucket, clusterID string, after uint64) iter.Seq2[LogObject, error] {
	return func(yield func(LogObject, error) bool) {
		prefix := logPrefix(clusterID)
		for listed, err := range b.List(ctx, prefix, fmt.Sprintf("%s%016x", prefix, after+1)) {
			if err != nil {
				yield(LogObject{}, err)
				return
			}
			o, ok := parseLogKey(clusterID, listed.Key)
			if !ok || o.Last <= after {
				continue
			}
			if !yield(o, nil) {
				return
			}
		}
	}
}

func parseLogKey(clusterID, key string) (o LogObject, ok bool) {
	var timeMS int64
	_, err := fmt.Sscanf(strings.TrimPrefix(key, logPrefix(clusterID)), logNameFormat, &o.Last, &o.First, &timeMS)
	o.ClusterID = clusterID
	o.Time = fromMS(timeMS)
	o.AfterGap = strings.HasSuffix(key, gapSuffix)
	return o, err == nil && o.First > 0 && o.First <= o.Last && o.Key() == key
}

// LogEnd returns the log object of a cluster that has the latest entry, or the
// zero value if there is none.
//
// A bucket lists keys only in ascending order, and a log can have a million
// objects. So LogEnd begins shortly before the entry near, which should be the
// last entry that the caller has applied, and goes back in growing steps until
// it finds an object. This usually takes one request.
func LogEnd(ctx context.Context, b bucket.Bucket, clusterID string, near uint64) (last LogObject, err error) {
	for step := uint64(512); ; step *= 4 {
		near -= min(near, step)
		for o, err := range ListLog(ctx, b, clusterID, near) {
			if err != nil {
				return LogObject{}, err
			}
			last = o
		}
		if last.Last > 0 || near == 0 {
			return last, nil
		}
	}
}

// toMS converts a time to milliseconds since 1970, and the zero time to 0.
func toMS(t time.Time) int64 { return max(t.UnixMilli(), 0) }

// fromMS reverses toMS.
func fromMS(ms int64) time.Time {
	if ms <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
