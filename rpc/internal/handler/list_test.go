package handler

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// readCounter is the context of a call. It counts the records that the call
// reads, because each read asks for the context's error, and is canceled after
// a number of them.
type readCounter struct {
	context.Context
	reads, end int
}

func (c *readCounter) Err() error {
	c.reads++
	if c.reads > c.end {
		return context.Canceled
	}
	return nil
}

// TestLists_Limit: a page of a list needs a limited number of reads,
// even if few of the records are results. The reads end when the context of the
// call ends. All pages together have all results, and some pages are empty.
func TestLists_Limit(t *testing.T) {
	heavy.OrRace(t)
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	const count = 2*maxExaminedRecords + 100
	for i := range count {
		room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: fmt.Sprintf("room%04d", i)}).Room
		if i != 3 && i != count-3 {
			h.mustPropose(alice.Actor, &state.LeaveRoom{Room: room})
		} else {
			h.mustPropose(alice.Actor, &state.ArchiveRoom{Room: room})
		}
	}

	self := h.mustPropose(alice.Actor, &state.OpenDirectRoom{Name: "alice"}).Room
	for seq := range uint64(count) {
		h.sendMessage(alice, self, "x")
		if seq+1 != 3 {
			h.mustPropose(alice.Actor, &state.HideMessages{Room: self, Seqs: []uint64{seq + 1}})
		}
	}

	for name, tt := range map[string]struct {
		list func(ctx context.Context, token string) (results []string, next string, err error)
		want []string
	}{
		"ListRooms": {func(ctx context.Context, token string) (results []string, next string, err error) {
			resp, err := roomService{Service: h.Service}.ListRooms(ctx, &chatpb.ListRoomsRequest{PageToken: token, Archived: true})
			for _, r := range resp.GetRooms() {
				results = append(results, r.Name+r.Peer)
			}
			return results, resp.GetNextPageToken(), err
		}, []string{"room1097", "room0003"}},
		"ListMessages": {func(ctx context.Context, token string) (results []string, next string, err error) {
			resp, err := messageService{Service: h.Service}.ListMessages(ctx, &chatpb.ListMessagesRequest{
				Target:    &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(self)}},
				PageToken: token,
			})
			for _, m := range resp.GetMessages() {
				results = append(results, fmt.Sprint(m.Seq))
			}
			return results, resp.GetNextPageToken(), err
		}, []string{"3"}},
	} {
		var got []string
		pages := 0
		empty := 0
		for token := ""; pages == 0 || token != ""; pages++ {
			ctx := &readCounter{Context: context.WithValue(context.Background(), callerKey{}, alice.Actor), end: math.MaxInt}
			results, next, err := tt.list(ctx, token)
			if err != nil || pages > count {
				t.Fatalf("%s: page %d: %v", name, pages, err)
			}
			if most := 2*maxExaminedRecords + 50; ctx.reads > most {
				t.Errorf("%s: page %d took %d reads, want at most %d", name, pages, ctx.reads, most)
			}

			if len(results) == 0 {
				empty++
			}
			got = append(got, results...)
			token = next
		}
		if !slices.Equal(got, tt.want) || empty == 0 {
			t.Errorf("%s: got %q in %d pages, of which %d were empty, want %q", name, got, pages, empty, tt.want)
		}

		ctx := &readCounter{Context: context.WithValue(context.Background(), callerKey{}, alice.Actor), end: maxExaminedRecords / 2}
		if _, _, err := tt.list(ctx, ""); !errors.Is(err, context.Canceled) || ctx.reads != ctx.end+1 {
			t.Errorf("%s: a call that ended after %d reads made %d: %v", name, ctx.end, ctx.reads, err)
		}
	}
}

// createDirectRooms makes a user send a message to each of n other users, in
// few log entries.
func (r *fakeReplica) createDirectRooms(u testUser, n int) {
	r.t.Helper()
	var commands []*state.Command
	for i := range n {
		name := fmt.Sprint("friend", i, "of", u.Account)
		for _, c := range []struct {
			caller  state.Actor
			payload proto.Message
		}{
			{state.Actor{}, &state.RegisterAccount{Name: name, PasswordHash: "none"}},
			{u.Actor, &state.SendMessage{Target: state.ToUser(name), Text: "hello " + name}},
		} {
			command, err := state.NewCommand(c.caller, nil, c.payload)
			assert.NoError(r.t, err)
			commands = append(commands, command)
		}

		if len(commands) > 1000 || i == n-1 {
			if _, _, err := r.apply(commands...); err != nil {
				r.t.Fatal(err)
			}
			commands = nil
		}
	}
}

// TestReads_Cancelled: searches wait in a fair queue, and end when their
// callers disconnect, also while they wait.
func TestReads_Cancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.reads = limit.NewFairQueue[uint64](2, 2, maxWaitingReads)
		finish := make(chan struct{})
		var calls sync.WaitGroup
		for range 2 {
			// returns no error
			calls.Go(func() {
				_ = h.reads.Do(t.Context(), 1<<40, func() error {
					<-finish
					return nil
				})
			})
		}
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		for i := range 20 {
			user := h.newUser(fmt.Sprintf("user-%d", i))
			calls.Go(func() {
				_, err := chatpb.NewRoomServiceClient(h.conn).SearchRooms(user.withToken(ctx), &chatpb.SearchRoomsRequest{})
				wantStatus(t, "a search", err, codes.DeadlineExceeded, "")
			})
		}

		time.Sleep(49 * time.Millisecond)
		count := func() int {
			h.users.mu.Lock()
			defer h.users.mu.Unlock()
			return h.users.activeCalls
		}
		if n := count(); n != 20 {
			t.Errorf("%d searches wait, want 20", n)
		}

		time.Sleep(2 * time.Millisecond)
		if n := count(); n != 0 {
			t.Errorf("%d searches continue", n)
		}

		close(finish)
		calls.Wait()
	})
}

// TestListRooms_LastMessages: one page has the last message of each
// conversation that the caller can read. It needs as many reads for a user with
// thousands of conversations as for one without an archive.
func TestListRooms_LastMessages(t *testing.T) {
	heavy.OrRace(t)
	var reads []int
	h := newTestHost(t, zap.NewNop())
	for _, rooms := range []int{state.MaxActiveRooms, 2500} {
		u := h.newUser(fmt.Sprint("user with ", rooms))
		h.createDirectRooms(u, rooms)

		ctx := &readCounter{Context: context.WithValue(context.Background(), callerKey{}, u.Actor), end: math.MaxInt}
		page, err := roomService{Service: h.Service}.ListRooms(ctx, &chatpb.ListRoomsRequest{})
		if err != nil || len(page.Rooms) != defaultPageSize {
			t.Fatalf("the page has %d rooms, %v", len(page.GetRooms()), err)
		}
		for _, r := range page.Rooms {
			if m := r.LastMessage; m.GetText() != "hello "+r.Peer || m.CreateTime == nil {
				t.Errorf("the last message with %s is %v", r.Peer, m)
			}
		}
		reads = append(reads, ctx.reads)
	}
	if reads[0] != reads[1] {
		t.Errorf("a page took %d reads with few rooms, and %d with many", reads[0], reads[1])
	}

	alice := h.newUser("alice")
	bob := h.newUser("bob")
	lobby := h.createLobby(bob)
	lastSeq := func(u testUser) uint64 {
		page, err := roomService{Service: h.Service}.ListRooms(context.WithValue(t.Context(), callerKey{}, u.Actor), &chatpb.ListRoomsRequest{})
		if err != nil || len(page.Rooms) != 1 {
			t.Fatalf("got %v, %v", page, err)
		}
		return page.Rooms[0].LastMessage.GetSeq()
	}

	h.mustPropose(bob.Actor, &state.SetRole{Room: lobby, Name: "alice", Role: state.RoleInvited})
	h.sendMessage(bob, lobby, "before alice")
	if got := lastSeq(alice); got != 0 {
		t.Errorf("an invited user can read message %d", got)
	}

	h.mustPropose(bob.Actor, &state.UpdateRoom{Room: lobby, Rules: &state.Rules{HideHistory: true}})
	h.mustPropose(alice.Actor, &state.JoinRoom{Room: lobby})
	if got := lastSeq(alice); got != 0 {
		t.Errorf("a new member can read message %d", got)
	}

	h.sendMessage(bob, lobby, "2")
	h.sendMessage(bob, lobby, "3")
	h.mustPropose(alice.Actor, &state.HideMessages{Room: lobby, Seqs: []uint64{3}})
	if a, b := lastSeq(alice), lastSeq(bob); a != 2 || b != 3 {
		t.Errorf("the last messages are %d for alice and %d for bob", a, b)
	}
}

// TestLists_LargeMessages: a response with the largest messages that users can
// send is smaller than the 4 MiB that a client accepts, and has all messages
// that the caller has asked for.
func TestLists_LargeMessages(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	large := &state.SendMessage{Text: strings.Repeat("x", state.MaxText), Data: strings.Repeat("x", state.MaxData)}
	for range state.MaxAttachments {
		large.Attachments = append(large.Attachments, &state.Attachment{
			Uri:       strings.Repeat("x", state.MaxURI),
			Name:      strings.Repeat("x", state.MaxDisplayName),
			MediaType: strings.Repeat("x", state.MaxDisplayName),
			Data:      strings.Repeat("x", state.MaxAttachmentData),
		})
	}

	lobby := h.createLobby(alice)
	var seqs []uint64
	for i := range 2 * maxBatch {
		large.Target = state.ToRoom(lobby)
		seqs = append(seqs, h.mustPropose(alice.Actor, large).Seq)
		h.mustPropose(alice.Actor, &state.SaveMessage{Room: lobby, Seq: seqs[i]})
		large.Target = state.ToRoom(h.mustPropose(alice.Actor, &state.CreateRoom{Name: fmt.Sprint("room", i)}).Room)
		h.mustPropose(alice.Actor, large)
	}

	ctx := context.WithValue(t.Context(), callerKey{}, alice.Actor)
	batch, err := messageService{Service: h.Service}.BatchGetMessages(ctx, &chatpb.BatchGetMessagesRequest{RoomId: formatRoomID(lobby), Seqs: seqs[:maxBatch]})
	if err != nil || len(batch.Messages) != maxBatch {
		t.Errorf("BatchGetMessages: %d messages, %v", len(batch.GetMessages()), err)
	}

	saved, err := messageService{Service: h.Service}.ListSavedMessages(ctx, &chatpb.ListSavedMessagesRequest{PageSize: maxPageSize})
	if err != nil || len(saved.Messages) != maxBatch {
		t.Errorf("ListSavedMessages: %d messages, %v", len(saved.GetMessages()), err)
	}

	rooms, err := roomService{Service: h.Service}.SearchRooms(ctx, &chatpb.SearchRoomsRequest{PageSize: maxPageSize})
	if err != nil || len(rooms.Rooms) == 0 || rooms.NextPageToken == "" {
		t.Errorf("SearchRooms: %d rooms, %v", len(rooms.GetRooms()), err)
	}

	for _, m := range []proto.Message{batch, saved, rooms} {
		if n := proto.Size(m); n > 4<<20 {
			t.Errorf("%T has %d bytes", m, n)
		}
	}
}
