package web

import (
	"compress/gzip"
	"context"
	"io"
	"math"
	"net/netip"
	"runtime"
	"slices"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connectgzip"
	"google.golang.org/grpc/peer"

	"example.com/chat/internal/base/limit"
)

// maxSmallSize is the size in bytes up to which a message bypasses the fair
// queue.
const maxSmallSize = 4 << 10

// codingQueue limits the decoding, encoding and compression of large messages
// to half of the CPUs. Each large message takes milliseconds, so the heartbeats
// of raft would wait too long behind a hundred such messages. The queue needs
// no limit of its own, because the limits for slow calls and unread responses
// bound the number of waiting messages.
type codingQueue struct {
	turns *limit.FairQueue[netip.Prefix]
}

func newCodingQueue() codingQueue {
	slots := max(1, runtime.GOMAXPROCS(0)/2)
	return codingQueue{limit.NewFairQueue[netip.Prefix](slots, slots, math.MaxInt)}
}

// do runs the work for a message of size bytes. For large messages, the
// addresses of the callers are served round-robin. All responses count as one
// address.
func (t codingQueue) do(ctx context.Context, size int, work func() error) error {
	if size <= maxSmallSize {
		return work()
	}
	var from netip.Addr
	if p, ok := peer.FromContext(ctx); ok {
		from, _ = limit.ParseAddr(p.Addr)
	}
	return t.turns.Do(ctx, limit.NetworkOf(from), work)
}

// fastGzip is the fastest level of gzip. It reuses its writers.
var fastGzip = connectgzip.New(connectgzip.WithLevel(gzip.BestSpeed))

// queuedGzip is a gzip compression that waits in the fair queue.
type queuedGzip struct {
	*connectgzip.Compressor
	turns codingQueue
}

var _ connect.Compressor = queuedGzip{}

func (g queuedGzip) Compress(to io.Writer) (io.WriteCloser, error) {
	w, err := g.Compressor.Compress(to)
	if err != nil {
		return nil, err
	}
	return compressor{w, g.turns}, nil
}

// compressor compresses in a slot of the fair queue. It writes to a buffer of
// connect, so a slow client never holds a slot.
type compressor struct {
	io.WriteCloser
	turns codingQueue
}

func (c compressor) Write(p []byte) (written int, err error) {
	for part := range slices.Chunk(p, 256<<10) {
		err := c.turns.do(context.Background(), len(part), func() error {
			n, err := c.WriteCloser.Write(part)
			written += n

			// Otherwise, Close would compress the last 64 KiB.
			if w, ok := c.WriteCloser.(interface{ Flush() error }); ok && err == nil {
				return w.Flush()
			}
			return err
		})
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
