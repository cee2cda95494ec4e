package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/mirrortest"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// oldDay returns a time before the start of the fake clock.
func oldDay(day int) time.Time { return time.Date(1996, 3, day, 10, 0, 0, 0, time.UTC) }

// oldMessage returns a message whose ID is its text.
func oldMessage(day int, sender, text, threadRoot string) *adminpb.ImportedMessage {
	return &adminpb.ImportedMessage{
		Id:         text,
		Sender:     sender,
		Text:       text,
		CreateTime: timestamppb.New(oldDay(day)),
		ThreadRoot: threadRoot,
	}
}

// TestImport_RegisteredName imports the rooms of a user whose name somebody has
// registered.
func TestImport_RegisteredName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 1)
		ctx := t.Context()
		operator := c.Leader().Admin()
		must.Get(operator.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "ben", Password: "correct horse"}))

		secret := []*adminpb.ImportedMessage{oldMessage(1, "ada", "secret", "")}
		reacted := oldMessage(1, "ada", "secret", "")
		reacted.Reactions = []*adminpb.ImportedReaction{{Key: "👍", Users: []string{"ben"}}}
		requests := []*adminpb.ImportMessagesRequest{
			{RoomKey: "sender", Messages: []*adminpb.ImportedMessage{oldMessage(1, "BEN", "secret", "")}},
			{RoomKey: "reactor", Messages: []*adminpb.ImportedMessage{reacted}},
			{RoomKey: "member", Members: []string{"ben"}, Messages: secret},
			{DirectUsers: []string{"ada", "ben"}, Messages: secret},
		}

		for _, r := range requests {
			for _, validateOnly := range []bool{true, false} {
				r.ValidateOnly = validateOnly
				r.ConfirmedUsers = []string{"ada"}
				_, err := operator.ImportMessages(ctx, r)
				expectError(t, err, client.ErrNameTaken)
				if !strings.Contains(fmt.Sprint(err), `["ben"]`) {
					t.Errorf("%v: the error %v does not name the account", r, err)
				}
			}
		}

		// The cluster remembers the confirmation of a member.
		requests[2].ConfirmedUsers = []string{"Ben"}
		for _, r := range requests[2:] {
			if resp := must.Get(operator.ImportMessages(ctx, r)); resp.Added != 1 {
				t.Errorf("%v: got %v", r, resp)
			}
		}
	})
}

// TestImport imports messages that are older than their room and their senders.
// Mirrors, the search, an erasure and the retention must include them.
func TestImport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 1)
		ctx := t.Context()
		operator := c.Leader().Admin()
		ben := c.Client("ben")
		room := must.Get(ben.CreateRoom(ctx, "general")).ID
		mirror := must.Get(mirrortest.New(ctx, ben, mirrortest.Options{}))

		r := &adminpb.ImportMessagesRequest{
			RoomId:         room,
			ConfirmedUsers: []string{"ben"},
			Messages: []*adminpb.ImportedMessage{
				oldMessage(1, "ada", "word one", ""),
				oldMessage(2, "ben", "word two", ""),
				oldMessage(5, "ada", "word three", "word two"),
				oldMessage(4, "ben", "word four", ""),
			},
		}
		r.Messages[1].Reactions = []*adminpb.ImportedReaction{{Key: "👍", Users: []string{"ada", "ben"}}}
		r.Messages[1].UpdateTime = timestamppb.New(oldDay(3))
		if resp := must.Get(operator.ImportMessages(ctx, r)); resp.Added != 4 || len(resp.Notes) > 0 {
			t.Fatalf("got %v", resp)
		}

		expectTexts(t, collect(t, mirror.All(within(t, time.Second))))
		got := mirror.Messages(room)
		if unread, _ := mirror.Unread(); unread != 0 || len(got) != 3 || got[0].Sender != "ada" ||
			!got[0].Time.Equal(oldDay(1)) || got[1].Revision != 1 || got[1].Reactions[0].Count != 2 {
			t.Fatalf("the mirror has %d unread messages, and %+v", unread, got)
		}
		must.Do(mirror.Close())

		expectFound := func(q client.SearchQuery, want string) {
			t.Helper()
			var found []string
			for _, m := range collect(t, ben.Search(ctx, "word", q)) {
				found = append(found, strings.TrimPrefix(m.Text, "word "))
			}
			if got := strings.Join(found, " "); got != want {
				t.Errorf("%+v: found %q, want %q", q, got, want)
			}
		}
		expectFound(client.SearchQuery{}, "four three two one")
		expectFound(client.SearchQuery{Start: oldDay(2), End: oldDay(5)}, "four two")
		expectFound(client.SearchQuery{Start: oldDay(5)}, "three")

		must.Get(operator.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ada", Erase: true}))
		time.Sleep(time.Minute + time.Second)
		if resp := must.Get(operator.ImportMessages(ctx, r)); resp.Existing != 4 {
			t.Errorf("a second import: got %v", resp)
		}
		expectFound(client.SearchQuery{}, "four two")
		if got := collect(t, ben.History(ctx, client.ToRoom(room), client.Query{}))[1]; got.Reactions[0].Count != 1 {
			t.Errorf("the erased user still has a reaction: %+v", got)
		}

		setRetention(t, c, time.Since(oldDay(3)))
		time.Sleep(time.Minute + time.Second)
		expectFound(client.SearchQuery{}, "four")
	})
}

// TestImport_LeaderKilled kills the leader during a call that needs several
// commands. Each message must be there once, and in its place.
func TestImport_LeaderKilled(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 3)
		ctx := t.Context()
		leader := c.Leader()
		operator := c.Others(leader)[0].Admin()

		r := &adminpb.ImportMessagesRequest{RoomKey: "old"}
		var want []string
		for i := range 100 {
			m := oldMessage(1, "ada", fmt.Sprint(i), "")
			m.Mentions = slices.Repeat([]string{"ben"}, 50) // so that a command has few messages
			r.Messages = append(r.Messages, m)
			want = append(want, m.Text)
		}

		importing, cancel := context.WithCancel(ctx)
		go func() {
			defer cancel()
			if resp, err := operator.ImportMessages(ctx, r); err != nil || resp.Added+resp.Existing != 100 {
				t.Errorf("got %v, %v", resp, err)
			}
		}()

		_, err := leader.Admin().RoomByKey(ctx, "old")
		for err != nil && importing.Err() == nil {
			_, err = leader.Admin().RoomByKey(ctx, "old")
			time.Sleep(100 * time.Microsecond)
		}
		leader.Kill()
		<-importing.Done()

		var got []string
		for _, m := range collect(t, operator.History(ctx, client.ToKey("old"), client.Query{OldestFirst: true})) {
			got = append(got, m.Text)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
