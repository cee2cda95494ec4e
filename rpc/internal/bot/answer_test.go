package bot_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/bot"
)

// TestAnswer_FormerLeader lets the first write of a former leader arrive after
// the new leader has called the function. It expects no second answer, and that
// the bot learns of the unfinished one.
func TestAnswer_FormerLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			m := q.Message
			room, err := strconv.ParseUint(m.RoomID[1:], 10, 64)
			if err != nil {
				return err
			}

			late := client.Draft{ReplyTo: m.Seq, OperationID: bot.OperationID(room, m.Seq, m.Time.UnixMilli(), 0)}
			former := q.Client.Stream(context.WithoutCancel(ctx), client.ToRoom(m.RoomID), late)
			if _, err = io.WriteString(former, "former"); err == nil {
				_, err = io.WriteString(a, "new")
			}
			return err
		}
		resume := func(_ context.Context, q chat.Question, a *chat.Answer) error {
			_, err := io.WriteString(a, "after "+q.Interrupted.Text)
			return err
		}

		alice := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bots = map[string]chat.Bot{"bot": {Answer: answer, Resume: resume}}
		})).Client("alice")

		if _, err := alice.Send(t.Context(), client.ToUser("bot"), client.Draft{Text: "question"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)

		var got []string
		for m, err := range alice.History(t.Context(), client.ToUser("bot"), client.Query{OldestFirst: true, After: 1}) {
			assert.NoError(t, err)
			got = append(got, fmt.Sprint(m.Text, ": ", m.StreamState))
		}
		if want := []string{"former: interrupted", "after former: finished"}; !slices.Equal(got, want) {
			t.Errorf("got the answers %q, want %q", got, want)
		}
	})
}

// TestReleasedFormat pins the ID of an answer. With another ID, a leader of the
// next version would answer questions again.
func TestReleasedFormat(t *testing.T) {
	assert.Equal(t, "0000000003RTRYRN3VRWRYQRSM", bot.OperationID(1, 2, 3, 0))
}
