package main

import (
	"context"
	"io"
	"strings"
	"time"

	"example.com/chat"
)

// answer replies to questions. A real bot copies the output of a model to a.
func answer(ctx context.Context, q chat.Question, a *chat.Answer) error {
	if !q.Mentioned && !strings.HasSuffix(q.Message.Text, "?") {
		return nil
	}

	a.SetChoices("Thanks", "Sam, please help")
	for _, word := range strings.Fields("Your book leaves our store **today**, and arrives in two days.") {
		if _, err := io.WriteString(a, word+" "); err != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}
