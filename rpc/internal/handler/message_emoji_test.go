package handler

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/zap"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/text"
)

// emojiForm is one encoding of an emoji.
type emojiForm struct{ form, fullyQualified string }

// readEmojiForms returns the lines of Unicode's emoji-test.txt. It skips the
// test if the file is missing, unless CHAT_UNICODE has the value required.
func readEmojiForms(t *testing.T) (forms []emojiForm) {
	t.Helper()
	data, err := os.ReadFile("/usr/share/unicode/emoji/emoji-test.txt")
	if err != nil && os.Getenv("CHAT_UNICODE") != "required" {
		t.Skip("needs the Debian package unicode-data")
	}

	var fullyQualified string // precedes the other forms of its emoji
	for line := range strings.Lines(string(data)) {
		codes, status, ok := strings.Cut(line, "; ")
		if !ok || strings.HasPrefix(line, "#") {
			continue
		}

		form := ""
		for code := range strings.FieldsSeq(codes) {
			r, _ := strconv.ParseInt(code, 16, 32)
			form += string(rune(r))
		}
		if strings.HasPrefix(status, "fully-qualified") || strings.HasPrefix(status, "component") {
			fullyQualified = form
		}
		forms = append(forms, emojiForm{form, fullyQualified})
	}

	if len(forms) < 4000 {
		t.Fatalf("emoji-test.txt has %d emoji: %v", len(forms), err)
	}
	return forms
}

// TestReact_AllEmoji: each emoji works as a reaction in each of its forms, and
// comes back fully qualified. Labels keep it unchanged.
func TestReact_AllEmoji(t *testing.T) {
	heavy.Only(t)
	forms := readEmojiForms(t)
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	room := h.createLobby(alice)
	ctx := alice.withToken(t.Context())
	messages := chatpb.NewMessageServiceClient(h.conn)

	var seq uint64
	for i, e := range forms {
		if i == 0 || e.fullyQualified != forms[i-1].fullyQualified {
			seq = h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), Text: e.form}).Seq
		}
		resp, err := messages.React(ctx, &chatpb.ReactRequest{RoomId: formatRoomID(room), Seq: seq, Key: e.form})
		if got := resp.GetMessage().GetReactions(); len(got) != 1 || got[0].Key != e.fullyQualified || got[0].Count != 1 {
			t.Errorf("%+q: got %v, %v, want %+q", e.form, got, err, e.fullyQualified)
		}
		if got := text.CleanLabel(e.form); got != e.form {
			t.Errorf("the label %+q has become %+q", e.form, got)
		}
	}
}

func TestIsEmoji_AllEmoji(t *testing.T) {
	for _, e := range readEmojiForms(t) {
		if !text.IsEmoji(text.CleanReaction(e.form)) {
			t.Errorf("%+q is rejected", e.form)
		}
	}
}

// TestSearch_AllEmoji: each form of an emoji is one word, and both finds the
// fully qualified form and is found by it.
func TestSearch_AllEmoji(t *testing.T) {
	for _, e := range readEmojiForms(t) {
		for query, emoji := range map[string]string{e.form: e.fullyQualified, e.fullyQualified: e.form} {
			terms := text.ParseTerms(query)
			words := string(text.AppendWords(nil, "a"+emoji+"1", false))
			if len(terms) != 1 || words != " a"+string(terms[0].Words)+"1 " || len(strings.Fields(words)) != 3 {
				t.Errorf("%+q has the terms %+v, and %+q the words %+q", query, terms, emoji, words)
			}
		}
	}
}

// TestSearchMessages_AllEmoji: each form of an emoji finds the messages with
// any form of that emoji, also between letters.
func TestSearchMessages_AllEmoji(t *testing.T) {
	heavy.Only(t)
	forms := readEmojiForms(t)
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	messages := chatpb.NewMessageServiceClient(h.conn)

	for part := range slices.Chunk(forms, 40) { // all messages of a room fit on one page
		room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "room", Kind: state.PrivateRoom}).Room
		for _, e := range part {
			h.sendMessage(alice, room, "look"+e.form+"here")
		}

		for _, query := range part {
			resp, err := messages.SearchMessages(alice.withToken(t.Context()), &chatpb.SearchMessagesRequest{
				Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(room)}},
				Words:  query.form,
			})
			for i, e := range part {
				found := slices.ContainsFunc(resp.GetMessages(), func(m *chatpb.Message) bool { return m.Seq == uint64(i+1) })
				if e.fullyQualified == query.fullyQualified && !found {
					t.Errorf("%+q does not find %+q: %v", query.form, e.form, err)
				}
			}
		}
	}
}
