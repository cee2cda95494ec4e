package importer

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func importText(t *testing.T, cluster *admin.Client, content string, o Options) (Summary, error) {
	t.Helper()
	return Import(t.Context(), cluster, writeFile(t, content), o)
}

func writeFile(t *testing.T, content string) (name string) {
	t.Helper()
	name = filepath.Join(t.TempDir(), "file")
	assert.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

// expectImport imports a file. want has the numbers of new and of existing
// messages, and then the kind, the first word and the lines of each note. The
// errors among these are skipped.
func expectImport(t *testing.T, cluster *admin.Client, content string, o Options, want string) {
	t.Helper()
	o.SkipErrors = strings.Contains(want, "; error ")
	s, err := importText(t, cluster, content, o)
	got := fmt.Sprint(s.Added, s.Existing)
	for _, n := range s.Notes {
		got += fmt.Sprintf("; %s %s %s", n.Kind, strings.Fields(n.Text)[0], strings.Join(n.Lines, ","))
	}
	if err != nil || got != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

// expectHistory compares the senders, texts and reactions in a room or thread.
func expectHistory(t *testing.T, cluster *admin.Client, target client.Target, want string) (room string) {
	t.Helper()
	var got []string
	for m, err := range cluster.History(t.Context(), target, client.Query{OldestFirst: true}) {
		assert.NoError(t, err)
		line := fmt.Sprintf("%s: %.60s", m.Sender, m.Text)
		if !m.PinTime.IsZero() {
			line += " (pinned)"
		}
		for _, r := range m.Reactions {
			line += fmt.Sprint(" ", r.Key, r.Count)
		}
		got = append(got, line)
		room = m.RoomID
	}

	if got := strings.Join(got, "|"); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	return room
}

func TestImport_ConfirmedUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := chattest.Start(t, 1).Leader().Admin()
		if _, err := cluster.CreateAccount(t.Context(),
			&adminpb.CreateAccountRequest{Name: "ada", Password: "correct horse"}); err != nil {
			t.Fatal(err)
		}

		const file = `{"room_key":"k","sender":"Ada","time":"1996-03-01T10:00:00Z","text":"a"}`
		if _, err := importText(t, cluster, file, Options{Users: map[string]string{"ben": "ben"}}); err == nil {
			t.Error("the import has used an account with a password")
		}
		expectImport(t, cluster, file, Options{Users: map[string]string{"Ada": "Ada"}}, "1 0")
	})
}

func TestImport_Lines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := chattest.Start(t, 1).Leader().Admin()
		message := func(second int, fields string) string {
			return fmt.Sprintf(`{"room_key":"k","sender":"Ada","time":"1996-03-01T10:00:%02dZ",%s}`+"\n", second, fields)
		}

		start := "\ufeff" + message(1, `"id":"1","text":"a\u0007","reactions":{"👍":["ben"],"":["ben"]}`) +
			message(2, `"text":"same"`)
		file := start + message(2, `"text":"same"`) + message(3, `"text":""`) + "\n" +
			message(1, `"text":"early"`) + message(4, `"id":"1","text":"again"`) + message(4, `"txet":"b"`) +
			message(5, `"text":"b","reply_to":"9"`) + message(3, `"text":"c","thread":"1","sender":"ADA"`) +
			message(6, `"text":"`+strings.Repeat("x", maxTextBytes)+`yz"`) + message(7, `"text":"d","sender":"a b"`) +
			`{"room_key":"k","sen`
		const problems = "; empty the line 4; error an line 7; error sender line 12; error the line 13; " +
			"error time line 6; error unknown line 8"

		expectImport(t, cluster, file, Options{DryRun: true},
			"7 0; cleaned a line 11; cleaned control line 1; cleaned reactions line 1; cleaned reply_to line 9"+problems)
		expectImport(t, cluster, start, Options{}, "2 0; cleaned control line 1; cleaned reactions line 1")
		expectImport(t, cluster, start, Options{DryRun: true}, "0 2")
		expectImport(t, cluster, file, Options{}, "5 2; cleaned a line 11; cleaned reply_to line 9"+problems)
		expectImport(t, cluster, file, Options{}, "0 7; cleaned a line 11"+problems)

		room := expectHistory(t, cluster, client.ToKey("k"),
			"ada: a 👍1|ada: same|ada: same|ada: b|ada: "+strings.Repeat("x", 60)+"|ada: yz")
		expectHistory(t, cluster, client.ToThread(room, 1), "ada: c")

		if _, err := cluster.DeleteRoom(t.Context(), &adminpb.DeleteRoomRequest{RoomId: room}); err != nil {
			t.Fatal(err)
		}
		expectImport(t, cluster, start, Options{DryRun: true}, "0 0; error the line 1,line 2")
		expectImport(t, cluster, start, Options{}, "0 0; error the line 1,line 2")

		// One room has several spellings, and a thread is named by a reply.
		file = ""
		for i, room := range slices.Repeat([]string{`"direct":["a","b"]`, `"room":"x"`, `"direct":["B","a"]`, `"room":"X"`}, 2) {
			file += strings.Replace(message(i, `"text":"a"`), `"room_key":"k"`, room, 1)
		}
		expectImport(t, cluster, file, Options{}, "8 0; cleaned no line 2")

		file = message(1, `"id":"1","text":"a"`) + message(2, `"id":"2","text":"b","thread":"1"`) +
			message(4, `"text":"c","thread":"1"`) + message(3, `"text":"d","thread":"2"`)
		expectImport(t, cluster, strings.ReplaceAll(file, `"k"`, `"l"`), Options{DryRun: true}, "3 0; error time line 4")
	})
}

// TestImport_Outage loses all nodes but one in the middle of an import, for
// longer than the client retries a call. The import must wait and continue.
func TestImport_Outage(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		const count = 6 * maxBatchMessages
		c := chattest.Start(t, 3)
		n := c.Others(c.Leader())[0]
		var file strings.Builder
		for i := range count {
			fmt.Fprintf(&file, `{"room_key":"k","sender":"b","time":"1996-03-01T10:00:00Z","id":"%d","text":"%[1]d"}`+"\n", i)
		}

		start := time.Now()
		half := make(chan struct{})
		signalHalf := sync.OnceFunc(func() { close(half) })
		var outage sync.WaitGroup
		outage.Go(func() {
			<-half
			for _, other := range c.Others(n) {
				other.Kill()
				defer other.Restart()
			}
			time.Sleep(30 * time.Second)
		})

		s, err := importText(t, n.Admin(), file.String(), Options{Progress: func(part float64) {
			if part > 0.5+0.55/2 { // the first batch is stored, and the next ones wait
				signalHalf()
			}
		}})
		signalHalf()
		took := time.Since(start)
		outage.Wait()

		if err != nil || s.Added+s.Existing != count || took < 30*time.Second {
			t.Fatalf("got %+v, %v after %v, want all messages after the outage", s, err, took)
		}
		if room, err := n.Admin().RoomByKey(t.Context(), "k"); err != nil || room.LastSeq != count {
			t.Errorf("got %+v, %v, want %d messages", room, err, count)
		}
	})
}

// pack returns a ZIP archive. Its arguments are names and contents in turn.
func pack(t testing.TB, entries ...string) string {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for i := 0; i < len(entries); i += 2 {
		f, err := w.Create(entries[i])
		if err == nil {
			_, err = f.Write([]byte(entries[i+1]))
		}
		assert.NoError(t, err)
	}
	assert.NoError(t, w.Close())
	return b.String()
}

const slackDay = `[
{"ts":"825674400.000300","user":"U2","text":"in the thread","thread_ts":"825674400.000100"},
{"ts":"825674400.000100","user":"U1","text":"<@U2> &lt;3 <https://a.example|this> :tada:","thread_ts":"825674400.000100",
 "edited":{"ts":"825674400.000000"},"reactions":[{"name":"+1::skin-tone-2","users":["U1"]},{"name":"+1","users":["U2"]}]},
{"ts":"825674401.0","subtype":"channel_join","user":"U2","text":"has joined"},
{"ts":"825674402.0","bot_id":"B1","pinned_to":["G1"],"username":"CI","attachments":[{"fallback":"passed"}]}]`

func TestImport_Slack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := chattest.Start(t, 1).Leader().Admin()
		export := pack(t,
			"x/users.json", `[{"id":"U1","name":"ada"},{"id":"U2","name":"ben"}]`,
			"x/channels.json", `[{"id":"C1","name":"all","members":["U1"]},
				{"id":"C2","name":"old","is_archived":true,"is_private":true},
				{"id":"C3","name":"void"}]`,
			"x/old/1996-03-01.json", `[{"ts":"825674400.1","user":"U1","text":"secret"},{"ts":"825674401","blocks":[{},{}]}]`,
			"x/groups.json", `[{"id":"G1","name":"team","members":["U1","U2"]}]`,
			"x/dms.json", `[{"id":"D1","members":["U1","U2"]}]`,
			"x/team/1996-03-01.json", slackDay,
			"x/D1/1996-03-01.json", `[{"ts":"825674400.1","user":"U1","text":"hi"}]`,
			"x/lost/1996-03-01.json", "[]")

		expectImport(t, cluster, export, Options{Users: map[string]string{"ben": "benjamin"}},
			`5 0; cleaned a "x/team/1996-03-01.json" line 6; cleaned the "x/channels.json" line 2; `+
				`empty a "x/team/1996-03-01.json" line 5; empty the "x/channels.json" line 3; `+
				`error no "lost" line 1; error the "x/old/1996-03-01.json" line 1`)
		expectHistory(t, cluster, client.ToKey("slack:C2"), "ada: secret")
		room := expectHistory(t, cluster, client.ToKey("slack:G1"), "ada: @benjamin <3 [this](https://a.example) 🎉 👍2|b1: passed (pinned)")
		expectHistory(t, cluster, client.ToThread(room, 1), "benjamin: in the thread")
	})
}

// TestImport_BadFile checks the files that cannot be read to their end. They
// need no cluster.
func TestImport_BadFile(t *testing.T) {
	// claim returns an archive whose headers claim a size for each entry.
	claim := func(size uint64, names ...string) string {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for _, name := range names {
			f, err := w.CreateRaw(&zip.FileHeader{Name: name, CompressedSize64: 4, UncompressedSize64: size})
			if err == nil {
				_, err = f.Write([]byte("[  ]"))
			}
			assert.NoError(t, err)
		}
		assert.NoError(t, w.Close())
		return b.String()
	}

	long := strings.Repeat("x", 2*maxRecordBytes)
	for _, tt := range []struct{ content, want string }{
		{"\n" + long, "line 2 is longer than 2 MiB"},
		{pack(t, "channels.json", "[]")[:100], "truncated"},
		{pack(t, "a/channels.json", "[]", "b/channels.json", "[]"), "several"},
		{pack(t, "channels.json", `[{"id":"C","name":"a"}]`, "groups.json", `[{"id":"G","name":"a"}]`), "same name"},
		{pack(t, "other.json", "[]"), "does not contain channels.json"},
		{pack(t, "channels.json", "[{},\n{"), `"channels.json" line 2 is corrupt`},
		{pack(t, "channels.json", "[]", "users.json", `["`+long+`"]`), "too large"},
		{claim(1<<40, "channels.json"), "expands to more"},
		{claim(60<<20, "channels.json", "users.json"), "expands to more"},
		{claim(2, "channels.json"), "corrupt"},
	} {
		if _, err := importText(t, nil, tt.content, Options{}); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("got %v, want %q", err, tt.want)
		}
	}
}

// FuzzRecord checks that both formats turn any input into a note, or into a
// record that can be sent, and that splitting a text loses nothing.
func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"room":"a","sender":"b","time":"1996-03-01T10:00:00Z","text":"c"}`))
	f.Add([]byte(`{"ts":"1.2","text":"<@U1|a> <#C1> <!here> <|> :a::skin-tone-2:","files":[{"permalink":"x"}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		records := []record{new(slackExport).convertMessage(text)}
		if r, err := parseLine(text); err == nil {
			records = append(records, r)
		}

		for _, r := range records {
			if r.message == nil {
				continue
			}
			want := r.message.Text
			rest := splitText(r.message)
			got := r.message.Text
			for _, m := range rest {
				got += m.Text
			}
			if got != want || r.message.CreateTime == nil {
				t.Errorf("got %q at %v, want %q", got, r.message.CreateTime, want)
			}
		}
	})
}

// TestImport_SkippedRoot: the replies to a message that is skipped keep their
// thread, whatever is wrong with it, and do not put later messages out of order.
func TestImport_SkippedRoot(t *testing.T) {
	message := func(second int, fields string) string {
		return fmt.Sprintf(`{"room_key":"k","sender":"ada","time":"1996-03-01T10:00:%02dZ",%s}`+"\n", second, fields)
	}

	for name, tt := range map[string]struct{ root, note string }{
		"not JSON":       {`{"room_key":"k","id":"ro` + "\n", "error the"},
		"unknown field":  {message(2, `"id":"root","txet":"x"`), "error unknown"},
		"too early":      {message(0, `"id":"root","text":"x"`), "error time"},
		"in the future":  {message(2, `"id":"root","text":"x","time":"2999-01-01T00:00:00Z"`), "error time"},
		"no content":     {message(2, `"id":"root"`), "empty the"},
		"invalid sender": {message(2, `"id":"root","text":"x","sender":"a b"`), "error sender"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := chattest.Start(t, 1).Leader().Admin()
				file := message(1, `"text":"first"`) + tt.root +
					message(8, `"text":"reply","thread":"root"`) + message(9, `"text":"again","thread":"root"`) +
					message(3, `"text":"last"`)

				expectImport(t, cluster, file, Options{}, "5 0; "+tt.note+" line 2")
				expectImport(t, cluster, file, Options{}, "0 5; "+tt.note+" line 2")
				room := expectHistory(t, cluster, client.ToKey("k"), "ada: first|: |ada: last")
				expectHistory(t, cluster, client.ToThread(room, 2), "ada: reply|ada: again")
			})
		})
	}
}

// TestImport_SkippedRootInEarlierRun: an earlier run has put a reply into the room.
// That its root no longer fits there is not an error of the file.
func TestImport_SkippedRootInEarlierRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := chattest.Start(t, 1).Leader().Admin()
		const root = `{"room_key":"k","sender":"ada","time":"1996-03-01T10:00:00Z","id":"root"}` + "\n"
		const reply = `{"room_key":"k","sender":"ada","time":"1996-03-02T10:00:00Z","text":"a","thread":"root"}`

		expectImport(t, cluster, reply, Options{}, "1 0; cleaned the line 1")
		expectImport(t, cluster, root+reply, Options{}, "0 1; empty the line 1")
	})
}

// TestImport_CorrectedRoot: a placeholder does not pass for the message whose place
// it has taken, so nobody believes that a corrected line has arrived.
func TestImport_CorrectedRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := chattest.Start(t, 1).Leader().Admin()
		const file = `{"room_key":"k","sender":"ada","time":"1996-03-01T10:00:00Z","id":"root","txet":"a"}
			{"room_key":"k","sender":"ada","time":"1996-03-02T10:00:00Z","text":"b","thread":"root"}`
		expectImport(t, cluster, file, Options{}, "2 0; error unknown line 1")

		summary, err := importText(t, cluster, strings.Replace(file, "txet", "text", 1), Options{})
		assert.IsError(t, err, ErrBadLines)
		assert.Equal(t, 1, summary.Errors)
	})
}

// TestImport_RootAfterReply: an unreadable line does not cost a root that follows
// its reply in the file.
func TestImport_RootAfterReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := chattest.Start(t, 1).Leader().Admin()
		const file = `{"room_key":"k","sender":"ada","time":"1996-03-01T10:00:00Z","text":"first"}
			{"room_key":"k","id":"unrea
			{"room_key":"k","sender":"ada","time":"1996-03-02T10:00:00Z","text":"reply","thread":"root"}
			{"room_key":"k","sender":"ada","time":"1996-03-02T10:00:00Z","text":"root","id":"root"}`

		for _, o := range []Options{{SkipErrors: true, DryRun: true}, {SkipErrors: true}} {
			summary, err := importText(t, cluster, file, o)
			assert.NoError(t, err)
			assert.Equal(t, 1, summary.Errors)
		}
		expectHistory(t, cluster, client.ToKey("k"), "ada: first|ada: reply|ada: root")
	})
}
