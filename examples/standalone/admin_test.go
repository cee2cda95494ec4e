package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testenv"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// adminTest runs commands of admin on one node.
type adminTest struct {
	*testing.T
	addr, dir string
	input     string          // of each command
	succeeded map[string]bool // names of commands, without hyphens
}

// want runs a command. Its output, followed by its error, must match a pattern.
// It returns the last group of the pattern.
func (t *adminTest) want(line, pattern string) string {
	t.Helper()
	var out strings.Builder
	args := append(testenv.Split("admin "+line), "--servers", t.addr, "--secret-file", filepath.Join(t.dir, config.SecretName))
	if args[1] == "import" || args[1] == "export" { // tools of their own
		args = args[1:]
	}

	switch err := run(t.Context(), args, strings.NewReader(t.input), &out, io.Discard); {
	case errors.As(err, new(config.UsageError)):
		fmt.Fprint(&out, "wrong usage: ", err)
	case err != nil:
		fmt.Fprint(&out, "error: ", err)
	default:
		t.succeeded[strings.ReplaceAll(args[1], "-", "")] = true
	}

	for l := range strings.Lines(out.String()) {
		isBadJSON := strings.Contains(line, "--json") && !json.Valid([]byte(l))
		if strings.Contains(l, "\x1b") || isBadJSON {
			t.Errorf("%s: got the line %q", line, l)
		}
	}
	match := regexp.MustCompile(pattern).FindStringSubmatch(out.String())
	if match == nil {
		t.Fatalf("%s: got\n%s\nwant %s", line, &out, pattern)
	}
	return match[len(match)-1]
}

func (t *adminTest) must(_ any, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestAdmin runs a command for each method of raftchat.admin.v1.
func TestAdmin(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	port := testport.One(t)
	a := &adminTest{T: t, addr: "localhost:" + port, dir: t.TempDir(), succeeded: map[string]bool{}}
	startNodeProcess(t, io.Discard, "--id", "one", "--port", port, "--data-dir", filepath.Join(a.dir, "one"), "--push", "mailto:a@example.com")
	alice := dial(t, a.addr)
	a.must(alice.Register(t.Context(), "alice", "correct horse"))

	bot := a.checkAccounts(alice)
	a.checkRooms(alice, bot)

	a.want("ensure-room order:1 alice --display-name Order", `r\d+ +1 +order:1 +Order`)
	a.want("ensure-room order:1 nobody", `error: .*no such user: "nobody"`)
	a.want("post key=order:1 placed --type order --data {}", `^r\d+:1`)
	a.want("post key=order:1 thanks --sender alice --json", `"seq":2`)
	a.want("remove-members key=order:1 alice", "^done")
	a.want("read-messages key=order:1", `\(system\) +order +placed\n.* alice +- +thanks`)
	a.want("read-messages key=order:2", "error: .*no such room")

	a.want("set-record-keeping key=order:1", "wrong usage: .*nothing to change")
	a.want("set-record-keeping key=order:1 --legal-hold", `r\d+ +true +true`)
	a.want("list-rooms order:1", `key=order:1 \(legal hold\)`)
	a.want("delete-messages key=order:1:2 --yes", "done")
	a.want("read-versions key=order:1:2", `deletion +\(application\) +0 +thanks`)
	a.want("delete-room key=order:1 --yes", "error: .*legal hold")
	a.want("set-record-keeping key=order:1 --legal-hold=false --keep-versions=false --yes", `r\d+ +false +false`)

	a.want("mute key=order:1 alice --for 1h", "^done")
	a.want("list-restrictions --json", `^{"kind":"RESTRICTION_KIND_MUTE","user":"alice"`)
	a.succeeded["restrict"] = a.succeeded["mute"]
	a.succeeded["previewchange"] = a.succeeded["deleteroom"]

	a.checkImport()
	a.checkSettings()

	a.want("update-account echo --end-sessions", "echo +bot")
	if _, err := bot.OwnAccount(t.Context()); !errors.Is(err, client.ErrUnauthenticated) {
		t.Errorf("a revoked token: got %v", err)
	}

	a.want("delete-account echo", "keep its messages.*\nerror: nothing was done")
	a.want("delete-account echo --erase --yes", "all its messages.*\ndone")
	a.want("delete-account echo --erase --yes", "^done; .*already deleted")
	a.want("create-account echo --kind bot", "error: .*the name is taken.*admin release-name")
	a.want("release-name Echo", "^done")
	a.want("release-name echo", "^done; .*already released")
	a.want("create-account echo --kind bot", "echo +bot")

	a.want("update-account alice --quota 2GiB", "alice .*quota 2048 MiB")
	a.want("update-account alice --quota 2", "wrong usage: .*such as 500MiB")
	a.want("list-largest-accounts", `STORED.*\nalice .* \d+ (B|KiB), quota`)
	a.want("update-account alice --quota default", `alice .* \d+ (B|KiB)  `)
	a.want("update-settings --quota 0", "quota +no limit")
	a.want("update-account alice --file-quota 1GiB", "alice .* 781 KiB, quota 1024 MiB") // the file of her report
	a.want("update-settings --max-file-size 9MiB --file-quota 0 --guest-file-quota 7B",
		"max-file-size +9216 KiB\nfile-quota +no limit\nguest-file-quota +7 B")
	a.want("update-settings --max-file-size 0", "error: .*max_file_bytes is not between 1 byte and 5 GiB")

	a.want("list-sinks", `push-\S+ +\S+s`)
	a.want("get-cluster", "(?s)the leader one.*voter +true")
	a.want("list-acounts", "wrong usage: .*did you mean list-accounts")
	a.want("", "\nAccounts:\n  list-accounts ")

	for _, m := range adminpb.AdminService_ServiceDesc.Methods {
		if !a.succeeded[strings.ToLower(m.MethodName)] {
			t.Errorf("the method %s has no command, or this test does not run it", m.MethodName)
		}
	}
}

// checkAccounts logs alice in, and returns the client of the new bot echo.
func (t *adminTest) checkAccounts(alice *client.Client) *client.Client {
	t.want("update-account alice", "wrong usage: .*no flag")
	t.want("update-account alice --operater", "did you mean --operator")
	t.want("update-account alice --operator", "alice +person, operator ")
	t.want("update-account alice --operator false", "wrong usage: .*unexpected argument")
	t.want("update-account alice --password secret", "wrong usage: .*unexpected argument")
	t.want("update-account alice --password", "wrong usage: no password")

	t.input = "\n"
	t.want("update-account alice --password", "error: the password is empty")
	t.input = "battery staple\n"
	t.want("update-account alice --password", "person, operator ")
	t.must(alice.Login(t.Context(), "alice", "battery staple"))
	t.must(alice.UpdateAccount(t.Context(), client.AccountUpdate{DisplayName: new("A\x1b[2J")}))

	t.want("create-account echo --kind bot", "echo +bot +never")
	t.want("list-accounts", "alice .* A\necho")
	t.want("list-accounts ech --json", `^{"account":{"name":"echo".*"disabled":false,"stored_bytes":"0","file_bytes":"0"}\n$`)
	t.want("update-account echo --disabled", "bot, disabled")
	t.want("create-token echo", "error: .*--disabled=false")
	t.want("update-account echo --disabled=false", "bot +never")

	token := t.want("create-token echo --label test", `^(\S+)\n$`)
	bot, err := client.Dial(t.Context(), []string{t.addr}, client.WithToken(token))
	t.must(bot, err)
	t.Cleanup(func() { _ = bot.Close() })
	return bot
}

func (t *adminTest) checkRooms(alice, bot *client.Client) {
	room, err := alice.CreateRoom(t.Context(), "lobby")
	t.must(room, err)

	t.want("set-role #lobby echo", "wrong usage: .*ROLE is missing")
	t.want("set-role #lobby echo membr", "did you mean member")
	t.want("set-role #lob echo member", "no such room: #lob; admin list-rooms")
	t.want("set-role #lobby echo banned", "^done")
	t.want("set-role #lobby echo none", "^done")
	t.want("list-members #lobby --role banned", "echo +banned")
	t.want("end-ban #lobby echo", "^done")
	t.want("list-members #lobby --role banned", "ROLE\n$")
	t.want("set-role #lobby echo member", "^done")
	t.want("list-rooms --user echo", room.ID+" +public +2 +0 +member +#lobby")
	t.want("list-members "+room.ID+" --role owner", "ROLE\nalice +owner\n$")

	for range 11 {
		t.must(bot.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Text: "spam\nline"}))
	}
	t.must(nil, alice.Report(t.Context(), room.ID, 2, "rude\u202e"))
	message := t.want("list-reports", `(?s)by alice in #lobby: rude\x{FFFD}.*> (\S+) echo: spam line`)
	t.want("list-reports", `:1 echo.*\n  > \S+:2 echo.*\n.*:3 echo`)

	t.want("delete-messages "+message, "nothing was done")
	t.want("delete-messages --erase "+message, "accounts are deleted.*\nerror: nothing was done")
	t.want("delete-messages lobby:1 --yes", "wrong usage: .*neither the ID")
	t.want("delete-messages r1:1 r2:1 --yes", "wrong usage: .*several rooms")
	report := t.want("list-reports --json", `^{"report":{"id":"(\d+)".*"message_deleted":false`)
	t.want("delete-messages #lobby:1 #lobby:2 --yes --json", `"done":true`)

	t.want("resolve-report "+report+" --resolution warned", "^done")
	t.want("list-reports", "no reports")
	t.want("list-reports --resolved", "is deleted\n.*an operator: warned")
	t.want("download-report "+report, "has no files")
	t.want("download-report 999", "list-reports shows the IDs")

	content := strings.Repeat("evidence", 100_000) // two parts
	dir := t.TempDir()
	file, err := bot.Upload(t.Context(), strings.NewReader(content), client.UploadOptions{Name: "a.txt"})
	t.must(file, err)
	link := client.Attachment{URI: "https://a.example/", Name: "Bank", Data: "Log in"}
	receipt, err := bot.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Attachments: []client.Attachment{file, link}})
	t.must(receipt, err)
	t.must(nil, alice.Report(t.Context(), room.ID, receipt.Seq, "spam"))
	t.must(nil, bot.Delete(t.Context(), room.ID, receipt.Seq))
	report = t.want("list-reports",
		`\[file a.txt, 781 KiB\] \[attachment https://a.example/, Bank, Log in\]\n  admin download-report (\d+) saves`)
	path := t.want("download-report "+report+" "+strconv.Quote(dir), `^saved (.*a.txt)\n$`)
	if saved, err := os.ReadFile(path); string(saved) != content {
		t.Errorf("the saved file has %d bytes, %v", len(saved), err)
	}

	private, err := alice.CreatePrivateRoom(t.Context(), "lobby")
	t.must(private, err)
	t.want("delete-room #lobby --yes", "error: 2 rooms")
	t.want("set-role "+private.ID+" alice none", "deletes this private room.*\nerror: nothing was done")
	t.want("set-role "+private.ID+" alice none --yes", "\ndone")
	t.want("delete-room #lobby", "nothing was done")
	t.want("delete-room #lobby --yes", "\ndone")
	t.want("list-rooms --json", "^$")
}

func (t *adminTest) checkSettings() {
	t.want("update-settings", "wrong usage: .*no flag")
	t.want("update-settings --retention 30", "wrong usage: .*such as 180d")
	t.want("update-settings --edit-window 30", "wrong usage: .*such as 15m")
	t.want("update-settings --retention 30d", "nothing was done")
	t.want("get-settings", "retention +no limit")
	t.want("update-settings --retention 30d --yes", "retention +30d")
	t.want("update-settings --retention 29d", "nothing was done")
	t.want("update-settings --retention 31d", "retention +31d")
	t.want("update-settings --longer-retention-allowed", "longer-retention-allowed +true")
	t.want("update-settings --longer-retention-allowed=false", "older than 31d from all rooms.*\nerror: nothing was done")
	t.want("update-settings --retention 0", "retention +no limit")

	t.want("update-settings --backup-window 30d", "backup-window +30d")
	t.want("update-settings --backup-window 1min", "from 30d to 1m0s, and delete .*\nerror: nothing was done")
	t.want("update-settings --backup-window 0", "delete the whole backup.*\nerror: nothing was done")
	for range 2 { // the second call would delete a backup that the cluster has only found
		t.want("update-settings --backup-window 0 --yes", "backup-window +no continuous backup")
	}

	t.want("update-settings --edit-window 0 --delete-window 5m --guests-allowed --registration-closed", "(?s)no limit.*5m.*true.*true")
	t.want("update-settings --guests-allowed=false --json", `"guests_allowed":false,"registration_closed":true`)
}

// checkImport checks that a file with an error is imported only on request.
func (t *adminTest) checkImport() {
	file := filepath.Join(t.dir, "old.jsonl")
	t.must(nil, os.WriteFile(file, []byte(`{"room_key":"old","sender":"ada","time":"2016-03-01T10:00:00Z","text":"first"}
{"room_key":"old","sender":"ada","time":"2016-03-01T09:00:00Z","text":"too early"}`), 0o600))
	command := "import " + strconv.Quote(file)
	t.want(command, "error: time is before .*\n  line 2\ndry run: 1 messages to import.*\nerror: nothing was imported.*--skip-errors")
	t.want(command+" --skip-errors --dry-run --json", `"lines":\["line 2"\].*"dry_run":true`)
	t.want("read-messages key=old", "error: .*no such room")
	t.want(command+" --skip-errors", "1 messages imported, 0 already there.* 1 with errors; .*\n$")
	t.want(command+" --skip-errors", "0 messages imported, 1 already there")
	t.want("read-messages key=old", "ada .*first\n$")
}
