package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"example.com/chat/fsm/bucket"
)

const (
	// maxSortedBytes limits the memory in which List sorts a directory. Each
	// entry counts as its key and entryBytes. That suffices for about half a
	// million objects of the log.
	maxSortedBytes = 64 << 20
	entryBytes     = 32
	// maxPageBytes limits the response to one request for a listing.
	maxPageBytes = 16 << 20
	// maxEmptyPages limits successive pages without a usable key. Amazon sends
	// such pages for objects that have only old versions.
	maxEmptyPages = 10_000
)

// These are the values of Bucket.order.
const (
	orderUnknown  = iota // no directory has needed a second page yet
	orderSorted          // the service sorts keys, and can start at any of them
	orderUnsorted        // the service has listed keys in another order
)

var (
	errOrder = errors.New("the service listed keys out of order; " +
		"retry, because further listings are sorted in memory")
	errTooMany = errors.New("the service does not list keys in order, and there are too many to sort them in memory; " +
		"copy the objects to a directory or to a service that sorts keys, and use that bucket")
	errEndless = errors.New("the service returns an endless sequence of pages; " +
		"check its version and any proxies in front of it")
)

// List implements [bucket.Bucket]. It omits objects with invalid keys.
//
// List reads one directory at a time, so a directory that it skips costs no
// request. Some services do not sort their keys, such as rclone, Storj and S3
// Express. There, List reads each directory completely and sorts it in memory,
// and fails if it has more than about half a million objects. List also fails,
// once, if a service shows another order only after it has seemed to sort.
func (b *Bucket) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	return func(yield func(bucket.Object, error) bool) {
		l := listing{bucket: b, prefix: prefix, after: after, yield: yield}
		dir := prefix[:strings.LastIndex(prefix, "/")+1]
		if _, err := l.walk(ctx, dir); err != nil {
			yield(bucket.Object{}, b.describe(ctx, "list", prefix, err))
		}
	}
}

// listing is a call of List in progress.
type listing struct {
	bucket        *Bucket
	prefix, after string
	yield         func(bucket.Object, error) bool
}

// walk yields the objects below dir, which is empty or ends with a slash. It
// returns false if the listing has ended.
func (l listing) walk(ctx context.Context, dir string) (more bool, err error) {
	start := startBefore(dir, max(l.prefix, l.after))
	for entry, err := range l.bucket.readDir(ctx, dir, start) {
		isDir := strings.HasSuffix(entry.Key, "/")
		switch {
		case err != nil:
			return false, err
		case !strings.HasPrefix(entry.Key, l.prefix):
			if entry.Key > l.prefix {
				return false, nil
			}
		case isDir && (entry.Key > l.after || strings.HasPrefix(l.after, entry.Key)):
			if more, err := l.walk(ctx, entry.Key); !more {
				return false, err
			}
		case !isDir && entry.Key > l.after:
			if !l.yield(entry, nil) {
				return false, nil
			}
		}
	}
	return true, nil
}

// startBefore returns a text that sorts just before the entry of dir that has
// key, or "" for the beginning of dir. The text is neither a key nor a
// directory, because SeaweedFS omits keys if a listing starts at or below a
// directory.
func startBefore(dir, key string) string {
	rest, ok := strings.CutPrefix(key, dir)
	name, _, _ := strings.Cut(rest, "/")
	if !ok || bucket.CheckKey(name) != nil {
		return ""
	}

	last := name[len(name)-1] - 1
	if last == '/' {
		last--
	}
	return dir + name[:len(name)-1] + string(rune(last)) + "~"
}

// readDir returns the objects and subdirectories of dir in order. It may omit
// those up to start. The key of a subdirectory ends with a slash.
func (b *Bucket) readDir(ctx context.Context, dir, start string) iter.Seq2[bucket.Object, error] {
	return func(yield func(bucket.Object, error) bool) {
		if b.order.Load() != orderSorted {
			entries, isComplete, err := b.sortDir(ctx, dir)
			if err != nil {
				yield(bucket.Object{}, err)
				return
			}
			for _, entry := range entries {
				if !yield(entry, nil) {
					return
				}
			}
			if isComplete {
				return
			}
		}

		// Without a start, SeaweedFS 4.09 skips all pages after the first. "!"
		// sorts before all names.
		var last string
		for p, err := range b.readPages(ctx, dir, cmp.Or(start, dir+"!")) {
			if err == nil && !p.follows(last) {
				b.order.Store(orderUnsorted)
				err = errOrder
			}
			if err != nil {
				yield(bucket.Object{}, err)
				return
			}
			for _, entry := range p.entries {
				last = entry.Key
				if !yield(entry, nil) {
					return
				}
			}
		}
	}
}

// sortDir reads all entries of dir, and sorts them. If the first of several
// pages shows that the service sorts them itself, sortDir returns none.
func (b *Bucket) sortDir(ctx context.Context, dir string) (entries []bucket.Object, isComplete bool, err error) {
	var size int
	var last string
	for p, err := range b.readPages(ctx, dir, "") {
		if err != nil {
			return nil, false, err
		}
		if !p.follows(last) {
			b.order.Store(orderUnsorted)
		}

		isFirstOfSeveral := entries == nil && !p.isLast
		if isFirstOfSeveral && b.order.Load() != orderUnsorted {
			if ok, err := b.canStartWithin(ctx, dir, p); err != nil {
				return nil, false, err
			} else if ok {
				b.order.CompareAndSwap(orderUnknown, orderSorted)
				return nil, false, nil
			}
		}

		for _, entry := range p.entries {
			last = entry.Key
			size += len(entry.Key) + entryBytes
		}
		if size > maxSortedBytes {
			return nil, false, errTooMany
		}
		entries = append(entries, p.entries...)
	}
	return sortEntries(entries), true, nil
}

// canStartWithin reports whether a listing that starts in the middle of a page
// continues as that page does. A sorted page alone proves nothing: rclone lists
// keys by age, which for the log is nearly their order. But only a service with
// a sorted index finds a start that is not a key.
func (b *Bucket) canStartWithin(ctx context.Context, dir string, first page) (bool, error) {
	start := startBefore(dir, first.entries[len(first.entries)/2].Key)
	if start <= first.entries[0].Key {
		return false, nil
	}

	last := first.entries[len(first.entries)-1].Key
	for p, err := range b.readPages(ctx, dir, start) {
		if status := statusOf(err); status == http.StatusBadRequest || status == http.StatusNotImplemented {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		return p.follows(start) && p.entries[0].Key <= last, nil
	}
	return false, nil
}

// page has the valid entries of one response, of which there is at least one.
type page struct {
	entries   []bucket.Object // sorted
	wasSorted bool            // the objects were in order in the response
	isLast    bool            // the service has announced no further page
}

// follows reports whether a service that sorts could send p after a key.
func (p page) follows(key string) bool { return p.wasSorted && p.entries[0].Key > key }

// readPages returns the pages of dir as the service sends them. It reads one
// page ahead, because only the next request shows where a page has ended.
func (b *Bucket) readPages(ctx context.Context, dir, start string) iter.Seq2[page, error] {
	return func(yield func(page, error) bool) {
		o := minio.ListObjectsOptions{Prefix: b.prefix + dir, FetchOwner: new(false)}
		if start != "" {
			o.StartAfter = b.prefix + start
		}

		var requests int // since the last valid entry
		var entries []bucket.Object
		for info := range b.client.ListObjectsIter(context.WithValue(ctx, requestsKey{}, &requests), b.name, o) {
			if info.Err != nil {
				yield(page{}, info.Err)
				return
			}

			key := strings.TrimPrefix(info.Key, b.prefix)
			isInDir := strings.HasPrefix(info.Key, o.Prefix) && key != dir
			if !isInDir || bucket.CheckKey(strings.TrimSuffix(key, "/")) != nil {
				continue
			}

			if requests > 0 && entries != nil {
				if !yield(newPage(entries, false), nil) {
					return
				}
				entries = nil
			}
			requests = 0
			entries = append(entries, bucket.Object{Key: key, Size: info.Size})
		}

		if ctx.Err() != nil { // minio-go then ends the sequence without an error
			yield(page{}, ctx.Err())
		} else if entries != nil {
			yield(newPage(entries, requests == 0), nil)
		}
	}
}

func newPage(entries []bucket.Object, isLast bool) page {
	p := page{wasSorted: true, isLast: isLast}
	last := ""
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Key, "/") { // a response has the directories apart
			p.wasSorted = p.wasSorted && entry.Key > last
			last = entry.Key
		}
	}
	p.entries = sortEntries(entries)
	return p
}

// sortEntries also removes duplicates, which rclone lists if the last object of
// a page is deleted.
func sortEntries(entries []bucket.Object) []bucket.Object {
	slices.SortFunc(entries, func(a, b bucket.Object) int { return strings.Compare(a.Key, b.Key) })
	return slices.CompactFunc(entries, func(a, b bucket.Object) bool { return a.Key == b.Key })
}

// isListed reports whether the listing has an object.
func (b *Bucket) isListed(ctx context.Context, key string) (bool, error) {
	o := minio.ListObjectsOptions{Prefix: b.prefix + key, FetchOwner: new(false)}
	for info := range b.client.ListObjectsIter(context.WithValue(ctx, requestsKey{}, new(0)), b.name, o) {
		if info.Err != nil || info.Key == o.Prefix {
			return info.Err == nil, info.Err
		}
	}
	return false, ctx.Err()
}

// requestsKey is the key of a context for the *int in which pageTransport
// counts the requests of a listing.
type requestsKey struct{}

// pageTransport counts and limits the pages of a listing, which minio-go does
// not show to a caller with a context.
type pageTransport struct{ http.RoundTripper }

func (t pageTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	requests, ok := r.Context().Value(requestsKey{}).(*int)
	if !ok || !r.URL.Query().Has("list-type") {
		return t.RoundTripper.RoundTrip(r)
	}

	*requests++
	if *requests > maxEmptyPages {
		return nil, fmt.Errorf("%d pages without a key: %w", maxEmptyPages, errEndless)
	}

	response, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(response.Body, maxPageBytes), response.Body}
	}
	return response, err
}
