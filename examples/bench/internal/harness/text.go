//go:build unix

package harness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
)

// ReadLines returns the lines of the file [Job.Texts] that are not empty,
// without the characters that a message must not have.
func (j Job) ReadLines() (lines []string, err error) {
	data, err := os.ReadFile(j.Texts)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(strings.ToValidUTF8(string(data), "")) {
		if words := strings.FieldsFunc(line, unicode.IsControl); strings.TrimSpace(strings.Join(words, "")) != "" {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	if len(lines) == 0 {
		return nil, fmt.Errorf("%s has no text: want one message in each line", j.Texts)
	}
	return lines, nil
}

// RandomText returns new random letters, digits and punctuation, so that no
// store can compress one message with the help of another.
func RandomText(size int) string {
	text := make([]byte, size)
	var bits uint64
	for i := range text {
		if i%8 == 0 {
			bits = rand.Uint64()
		}
		text[i] = '!' + byte((bits&0xff)*('~'-'!'+1)>>8)
		bits >>= 8
	}
	return string(text)
}

// A text begins with timePrefix and the time of its creation, which is 19
// decimal digits of nanoseconds.
const (
	timePrefix = "sent@"
	timeDigits = 19

	// messageBytes is the size of the texts that NewText returns.
	messageBytes = 200
)

// NewText returns the text of a message, which begins with the current time.
func NewText() string {
	now := strconv.FormatInt(time.Now().UnixNano(), 10)
	return timePrefix + now + RandomText(messageBytes-len(timePrefix)-timeDigits)
}

// delayRecorder records how long texts took from NewText to a subscriber. It is
// safe for concurrent use.
type delayRecorder struct {
	mu     sync.Mutex // guards delays
	delays []time.Duration
}

// record finds all texts in a frame. It searches for their times, so it needs
// no knowledge of the frame's encoding.
func (r *delayRecorder) record(frame string) {
	now := time.Now()
	for {
		_, frame, _ = strings.Cut(frame, timePrefix)
		if len(frame) < timeDigits {
			return
		}
		if nanoseconds, err := strconv.ParseInt(frame[:timeDigits], 10, 64); err == nil {
			r.mu.Lock()
			r.delays = append(r.delays, now.Sub(time.Unix(0, nanoseconds)))
			r.mu.Unlock()
		}
	}
}

// take waits until the recorder has n delays, and removes and returns them. It
// fails if deliveries are missing after half a minute.
func (r *delayRecorder) take(ctx context.Context, n int) (delays []time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	err = Retry(ctx, time.Second, func(context.Context) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.delays) < n {
			return fmt.Errorf("%d of %d deliveries have arrived", len(r.delays), n)
		}
		delays, r.delays = r.delays, nil
		return nil
	})
	return delays, err
}
