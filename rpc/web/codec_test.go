package web

import (
	"compress/gzip"
	"context"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

// TestCodingQueue: only the work for large messages waits in the fair queue.
func TestCodingQueue(t *testing.T) {
	works := map[string]func(codingQueue, string) error{
		"decode": func(turns codingQueue, text string) error {
			m := message{data: []byte(`{"text":"` + text + `"}`), codec: newJSONCodec("json", turns)}
			return m.decode(context.Background(), &chatpb.SendRequest{})
		},
		"encode": func(turns codingQueue, text string) error {
			return newJSONCodec("json", turns).MarshalWrite(context.Background(), io.Discard, &chatpb.Message{Text: text})
		},
		"compress": func(turns codingQueue, text string) error {
			_, err := compressor{gzip.NewWriter(io.Discard), turns}.Write([]byte(text))
			return err
		},
	}

	for name, work := range works {
		synctest.Test(t, func(t *testing.T) {
			end := time.Now().Add(time.Second)
			turns := newBusyQueue(end)

			for _, size := range []int{100, 2 * maxSmallSize} {
				err := work(turns, strings.Repeat("x", size))
				hasWaited := time.Now().Equal(end)
				if err != nil || hasWaited != (size > maxSmallSize) {
					t.Errorf("%s %d bytes: %v, %v before a turn was free", name, size, err, time.Until(end))
				}
			}
		})
	}
}

// TestCodingQueue_SharedFrame: a crowd does not wait behind the large messages of
// single callers.
func TestCodingQueue_SharedFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		turns := newBusyQueue(start.Add(time.Second))
		shared := httpcall.Share(&chatpb.SubscribeResponse{Cursor: strings.Repeat("x", 2*maxSmallSize)})

		err := newProtoCodec(turns).MarshalWrite(t.Context(), io.Discard, shared.Frame)
		assert.NoError(t, err)
		assert.Zero(t, time.Since(start))

		runtime.KeepAlive(shared)
		time.Sleep(time.Second)
	})
}

// newBusyQueue returns a queue that has no free turn until end.
func newBusyQueue(end time.Time) codingQueue {
	turns := newCodingQueue()
	for range runtime.GOMAXPROCS(0) {
		//nolint:errcheck // The call only occupies a turn.
		go turns.do(context.Background(), maxSmallSize+1, func() error {
			time.Sleep(time.Until(end))
			return nil
		})
	}
	synctest.Wait()
	return turns
}
