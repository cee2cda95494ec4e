package main

import (
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
)

// exportedLines has two tenants. Its texts have what could break a loader of SQL.
const exportedLines = `{"room_key":"acme:1","members":["ada","ben"]}
{"room_key":"acme:1","id":"1","sender":"ada","time":"2016-03-01T10:00:00Z","text":"a \"quote\", a \\, a | and\n\\.\n\t👍"}
{"room_key":"acme:1","id":"2","time":"2016-03-01T23:59:59Z","text":"An order","type":"order","data":"{}"}
{"room_key":"acme:1","id":"3","time":"2016-03-02T09:00:00Z","deleted":true}
{"room_key":"acme:1","id":"4","sender":"ben","time":"2016-03-02T10:00:00Z","thread":"3","attachments":[{"file":"plan.txt"}]}
{"direct":["ada","ben"],"sender":"ada","time":"2016-03-02T11:00:00Z","text":"direct"}
{"room_key":"globex:1","members":["gus"]}
{"room_key":"globex:1","sender":"gus","time":"2016-03-04T10:00:00Z","text":"other tenant"}
`

// TestExport runs the command export, imports its result, and follows the guide.
func TestExport(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	source, target := startAdminTest(t), startAdminTest(t)
	dir := t.TempDir()
	path := func(name string) string { return strconv.Quote(filepath.Join(dir, name)) } // for a command line
	write := func(name, text string) string {
		must.Do(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return path(name)
	}

	must.Do(os.Mkdir(filepath.Join(dir, "old.files"), 0o700))
	write("old.files/plan.txt", "the plan")
	source.want("import "+write("old.jsonl", exportedLines), "messages imported.* 0 with errors; rooms: 3, files: 1")

	all := "export " + path("chat.jsonl")
	source.want(all, `^exported to .*chat.jsonl and the directory .*chat.files\nusers: 3, rooms: 3, messages: 5, files: 1, .*\n$`)
	source.want(all, "^error: .*never overwrites anything")
	t.Run("SQLite", func(t *testing.T) { checkSQLite(t, dir) })

	part := "export " + path("acme.jsonl")
	source.want(part+" --key-prefix=", "^wrong usage: --key-prefix is empty")
	source.want(part+" --user-list=", "^wrong usage: --user-list is empty")
	source.want(part+" --user-list "+write("empty", "\n"), "^error: .*is empty.*one user per line")
	source.want(part+" --user-list "+write("map", `{"ada": "ada"}`), "^error: .*has JSON")
	source.want("export -", "^wrong usage: .*name a file")
	source.want("export "+path("missing/chat.jsonl"), "^error: nothing was exported.*choose a directory")
	source.want("export "+path("none.jsonl")+" --key-prefix acne:", "^warning: the flags select no room")

	source.want(part+" --json --key-prefix acme: --user-list "+write("users", "\ufeffada\r\n\r\nnobody\r\n"),
		`"users":2,"rooms":2,"messages":4,"files":1,"omitted_reactions":0,"lost_files":\[\],"shared_rooms":\[\],"outsiders":\[\],"extra_rooms":\[\],"unknown_users":\["nobody"\],"file":".*acme.jsonl","directory":".*acme.files"`)
	target.want("import "+path("acme.jsonl"), "messages imported.* 0 with errors; rooms: 2, files: 1")

	corruptFile(t, filepath.Join(source.dir, "bucket"), "the plan")
	source.want("export "+path("lost.jsonl"), `^lost: chat-file:\w+\nexported to .*\n.*files: 0.*\nerror: the export lacks 1 of the files`)
}

// corruptFile changes the one file of a bucket that has a content.
func corruptFile(t *testing.T, bucket, content string) {
	t.Helper()
	changed := 0
	must.Do(filepath.WalkDir(bucket, func(name string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(name) // a directory has no text
		if !strings.Contains(string(text), content) {
			return nil
		}
		changed++
		return os.WriteFile(name, []byte(strings.ReplaceAll(string(text), content, strings.ToUpper(content))), 0o600)
	}))
	assert.Equal(t, 1, changed)
}

// startAdminTest starts a single node, and waits until it has formed its cluster.
func startAdminTest(t *testing.T) *adminTest {
	t.Helper()
	port := testport.One(t)
	a := &adminTest{T: t, addr: "localhost:" + port, dir: t.TempDir(), succeeded: map[string]bool{}}
	startNodeProcess(t, io.Discard, "--id", "one", "--port", port, "--data-dir", filepath.Join(a.dir, "one"),
		"--bucket", filepath.Join(a.dir, "bucket"))
	dial(t, a.addr)
	return a
}

// checkSQLite runs the commands of the guide on the file chat.jsonl in dir, and
// expects the output that the guide shows.
func checkSQLite(t *testing.T, dir string) {
	if _, err := exec.LookPath("sqlite3"); err != nil && os.Getenv("CHAT_DEPLOY") != "required" {
		t.Skip("needs sqlite3; install it with: apt-get install sqlite3")
	}

	guide := must.Get(os.ReadFile("../docs/howto/export.md"))
	blocks := regexp.MustCompile("(?s)```sh\n(sqlite3 .*?)```\\s+```text\n(.*?)```").FindSubmatch(guide)
	assert.NotZero(t, blocks, "the guide has no block for SQLite with its output")

	// Without -init, SQLite would take its output format from ~/.sqliterc.
	const withoutSettings = `sqlite3() { command sqlite3 -init /dev/null "$@"; }; `
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", withoutSettings+string(blocks[1]))
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	assert.NoError(t, err, "%s", out)
	assert.Equal(t, string(blocks[2]), string(out))

	const query = "SELECT text FROM messages ORDER BY time LIMIT 1"
	text := must.Get(exec.Command("sqlite3", "-init", os.DevNull, filepath.Join(dir, "chat.db"), query).Output())
	assert.Equal(t, "a \"quote\", a \\, a | and\n\\.\n\t👍\n", string(text))
}
