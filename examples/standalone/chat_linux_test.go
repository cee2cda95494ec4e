package main

import (
	"strings"
	"testing"
	"time"

	"example.com/chat/internal/dev/heavy"
)

// waitForOutput waits for a text in the output after a position, and returns
// the position after the text.
func (c *console) waitForOutput(after int, text string) int {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		out := c.output()
		if i := strings.Index(out[min(after, len(out)):], text); i >= 0 {
			return after + i + len(text)
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("the output lacks %q: %q", text, out[min(after, len(out)):])
		}
	}
}

// TestDemo_Chat chats in the terminal of the demo and returns to the screen,
// twice. No typed character may be lost, and the keys of the screen must work
// again, with Ctrl-C at the end.
func TestDemo_Chat(t *testing.T) {
	heavy.OrRace(t)
	c := openConsole(t, 80, 24)
	c.waitForFrame(`Lost 0`)
	at := len(c.output())
	for _, end := range []string{"/quit\r", "\x04"} {
		c.press("chello from here\r") // typed before the chat is open
		at = c.waitForOutput(at, "(guest to #launch) ")
		at = c.waitForOutput(at, "hello from here")
		c.press(end)
		at = c.waitForOutput(at, "\x1b[?1049h")
		at = c.waitForOutput(at, "q quit")
	}
	c.press("k")
	c.waitForFrame(`killed the leader`)
	c.press("\x03")
	if code := c.waitForExit(); code != 0 || strings.Contains(c.output(), "goroutine ") {
		t.Errorf("exit code %d: %q", code, c.output())
	}
}
