package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"regexp"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

// TestRun checks that the program prints a link that works, and ends without an
// error.
func TestRun(t *testing.T) {
	heavy.OrRace(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := run(ctx, w)
		_ = w.CloseWithError(err)
		ended <- err
	}()

	line, err := bufio.NewReader(r).ReadString('\n')
	assert.NoError(t, err)
	res, err := http.Get(regexp.MustCompile(`http://\S+`).FindString(line))
	assert.NoError(t, err)
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK {
		t.Errorf("the link of %q has the status %s", line, res.Status)
	}

	stop()
	assert.NoError(t, <-ended)
}
