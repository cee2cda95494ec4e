package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testenv"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/rpc/client"
)

// scriptTest runs commands as a script does, which relies on their exit codes.
type scriptTest struct {
	*testing.T
	addr, dir string
	codes     map[string]map[int]bool // the exit codes of each command so far
}

// startScriptTest starts a single node with some variables.
func startScriptTest(t *testing.T, env ...string) *scriptTest {
	t.Helper()
	heavy.OrRace(t)
	t.Parallel()
	port := testport.One(t)
	s := &scriptTest{T: t, addr: "localhost:" + port, dir: t.TempDir(), codes: map[string]map[int]bool{}}
	startProcessWithEnv(t, io.Discard, env, "--id", "one", "--port", port, "--data-dir", filepath.Join(s.dir, "one"))
	dial(t, s.addr)

	// A command waits only five seconds for the first election.
	args := []string{"admin", "get-settings", "--servers", s.addr, "--secret-file", filepath.Join(s.dir, config.SecretName)}
	for start := time.Now(); ; {
		err := run(t.Context(), args, nil, io.Discard, io.Discard)
		if err == nil {
			return s
		}
		if time.Since(start) > waitTimeout {
			t.Fatal(err)
		}
	}
}

// want runs a command line, in which DIR stands for the test's directory. All
// that the command prints must match a pattern, whose last group is the result.
func (s *scriptTest) want(code int, line, pattern string) string {
	s.Helper()
	args := testenv.Split(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "DIR", s.dir)
	}
	cmd, _, err := new(flags).newCommand(nil).Find(args)
	assert.NoError(s, err)
	if cmd.Flag("servers") != nil {
		args = append(args, "--servers", s.addr, "--secret-file", filepath.Join(s.dir, config.SecretName))
	}

	var out strings.Builder
	err = run(s.Context(), args, strings.NewReader(""), &out, &out)
	got := cli.ExitCode(s.Context(), "standalone", err, &out)
	if s.codes[cmd.Name()] == nil {
		s.codes[cmd.Name()] = map[int]bool{}
	}
	s.codes[cmd.Name()][got] = true

	match := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(out.String())
	if got != code || match == nil {
		s.Errorf("%s: got exit code %d, want %d and %s\n%s", line, got, code, pattern, &out)
		return ""
	}
	return match[len(match)-1]
}

// register returns the client of a new user.
func (s *scriptTest) register(name string) *client.Client {
	c := dial(s.T, s.addr)
	must.Get(c.Register(s.Context(), name, "correct horse"))
	must.Get(c.Login(s.Context(), name, "correct horse"))
	return c
}

// TestTools_Mistakes runs each tool with a wrong name, and without --yes. A tool
// that has not done its work must not exit with 0.
func TestTools_Mistakes(t *testing.T) {
	s := startScriptTest(t)
	ada := s.register("ada")
	lobby := must.Get(ada.CreateRoom(t.Context(), "lobby")).ID
	private := must.Get(ada.CreatePrivateRoom(t.Context(), "diary")).ID
	must.Get(ada.Send(t.Context(), client.ToRoom(lobby), client.Draft{Text: "hello"}))
	s.want(0, "admin create-account ben", "ben")
	s.want(0, "admin ensure-room team ada ben", "team")
	s.want(0, "admin post key=team hello", ":1")

	for line, want := range map[string]string{
		"remove nobody":                                                   "nobody",
		"remove nobody --yes":                                             "nobody",
		"change nobody --yes":                                             "nobody",
		"keep nobody":                                                     "nobody",
		"transfer nobody":                                                 "nobody",
		"raise-level 99":                                                  "99",
		"raise-level 1":                                                   "never decreases",
		"backup --to DIR/nowhere/backup":                                  "nowhere",
		"import DIR/nowhere":                                              "nowhere",
		"export DIR/nowhere/chat.jsonl":                                   "nowhere",
		"verify DIR/nowhere":                                              "nowhere",
		"restore --data-dir DIR/new --from nowhere":                       "nowhere",
		"drill --bucket DIR/nowhere":                                      "check its address",
		"recover --data-dir DIR/nowhere":                                  "nowhere",
		"replay --data-dir DIR/nowhere":                                   "nowhere",
		"admin create-account ada":                                        "taken",
		"admin update-account nobody --disabled":                          "no such user",
		"admin create-token nobody":                                       "no such user",
		"admin delete-account nobody":                                     "no such user.*nobody",
		"admin delete-account nobody --erase --yes":                       "no such user",
		"admin release-name ada":                                          "only a deletion",
		"admin release-name #lobby":                                       "only a deletion",
		"admin mute #lobby nobody --for 1h":                               "no such user",
		"admin mute everywhere nobody":                                    "no such user",
		"admin mute #nowhere ada":                                         "no such room.*#nowhere",
		"admin end-mute everywhere nobody":                                "no such user.*nobody",
		"admin end-mute r999 ada":                                         "no such room.*r999",
		"admin set-role #lobby nobody banned --for 1h":                    "no such user",
		"admin update-account nobody --disabled --for 1h":                 "no such user",
		"admin list-restrictions #nowhere":                                "no such room.*#nowhere",
		"admin list-restrictions --user nobody":                           "no such user",
		"admin delete-messages #lobby --sender nobody --max-age 1h --yes": "no such user.*nobody",
		"admin delete-messages #nowhere --sender ada --max-age 1h --yes":  "no such room.*#nowhere",
		"admin ensure-room nowhere --archived --must-exist":               "no such room.*nowhere",
		"admin delete-room key=nowhere":                                   "no such room.*key=nowhere",
		"admin delete-room #nowhere --yes":                                "no such room.*#nowhere",
		"admin delete-room r999 --yes":                                    "no such room.*r999",
		"admin list-rooms --user nobody":                                  "no such user",
		"admin list-members #nowhere":                                     "no such room.*#nowhere",
		"admin set-role #lobby nobody none":                               "no such user",
		"admin end-ban #lobby nobody":                                     "no such user",
		"admin delete-room r999":                                          "no such room.*r999",
		"admin delete-messages #lobby:1 #lobby:9":                         "no such message.*#lobby:9",
		"admin delete-messages #lobby:1 #lobby:9 --yes":                   "nothing was deleted: no such message: #lobby:9",
		"admin ensure-room team nobody":                                   "nobody",
		"admin remove-members key=team ada,ben":                           "ada,ben.*spaces",
		"admin remove-members #lobby nobody":                              "no such user.*nobody",
		"admin remove-members #lobby nobody --yes":                        "no such user.*nobody",
		"admin post key=nowhere text":                                     "no such room.*key=nowhere",
		"admin post #lobby text --sender nobody":                          "nobody",
		"admin read-messages #lobby:1":                                    "no such room.*#lobby:1",
		"admin set-record-keeping r999 --legal-hold":                      "no such room",
		"admin read-versions #lobby:9":                                    "no such message",
		"admin download-files #lobby:9":                                   "no such message",
		"admin download-report 9":                                         "no such report",
		"admin resolve-report 9":                                          "no such report",
	} {
		s.want(1, line, want)
	}
	for line, want := range map[string]string{
		"admin mute #lobby ada --for -1h":                 "not negative",
		"admin mute lobby ada":                            "neither the ID",
		"admin set-role #lobby ben reader --for 1h":       "need the role banned",
		"admin update-account ben --reason spam":          "need --disabled",
		"admin delete-messages #lobby --sender ada --yes": "--max-age 1h",
		"admin delete-messages #lobby --max-age 1h --yes": "--sender bob",
		"admin ensure-room key=team --rule slow_mode=5s":  "omit key=",
		"admin ensure-room team --rule slow=5s":           "not a rule",
	} {
		s.want(cli.ExitUsage, line, want)
	}
	s.want(0, "admin release-name nobody", `nothing holds the name "nobody"`)
	s.want(0, "admin list-accounts nobody", `no account matches "nobody"`)
	s.want(0, "admin list-rooms nowhere", `no room matches "nowhere"`)

	for line, want := range map[string]string{
		"take-bucket --bucket DIR/cluster.bucket":                    "would own",
		"take-bucket --bucket DIR/nowhere":                           "nowhere is empty",
		"admin delete-account ada --erase":                           `ada \(person, \d+ \w+ stored.*all its messages`,
		"admin delete-account ada":                                   "another owner or none: lobby\n.*last member.*: diary",
		"admin delete-messages #lobby --sender ada --max-age 1h":     "ada: hello.*that ada has sent since",
		"admin delete-messages everywhere --sender ada --max-age 1h": "in 3 rooms",
		"admin ensure-room team --delete-after 1h --retention 1d":    "older than 1d.*no message for 1h",
		"admin delete-account ada --json":                            `"done":false`,
		"admin delete-room " + lobby:                                 `#lobby \(` + lobby + `, 1 member, 1 message\)`,
		"admin delete-messages #lobby:1":                             "ada: hello",
		"admin remove-members #lobby ben":                            "ben was not a member",
		"admin remove-members #lobby ada":                            "remove ada from #lobby",
		"admin remove-members " + private + " ada":                   "deletes this private room",
		"admin set-role " + private + " ada none":                    "deletes this private room",
		"admin update-settings --retention 30d --guests-allowed":     "older than 30d",
		"admin update-settings --backup-window 0 --retention 1d ":    "delete the whole backup",
	} {
		s.want(3, line, want+".*nothing was done.*--yes")
	}
	s.want(0, "admin get-settings", "retention +no limit.*guests-allowed +false")
	s.want(0, "admin list-rooms", `1 +1 +- +#lobby\n.* 1 +0 +- +#diary\n.* 2 +1 +- +key=team\n`)

	s.want(1, "admin set-role "+private+" ada banned --for 1h --yes", "would delete this room")

	// A wrong name does not delay the lockout of the others.
	s.want(1, "admin remove-members key=team nobody ben", `done only for ben: no such user: "nobody"`)
	s.want(0, "admin list-members key=team", `ROLE\nada +member\n$`)

	// A hold forbids these, so --yes would be bad advice.
	s.want(0, "admin set-record-keeping #lobby --legal-hold", "true +true")
	s.want(1, "admin delete-room #lobby", "legal hold.*#lobby")
	s.want(1, "admin delete-account ada", "legal hold.*#lobby")
	s.want(3, "admin delete-messages #lobby:1", "keeps the text")
	must.Get(ada.Send(t.Context(), client.ToThread(lobby, 1), client.Draft{Text: "a reply"}))
	s.want(3, "admin delete-messages #lobby:1:1", "in #lobby.*a reply.*on a legal hold")
	s.want(3, "admin set-record-keeping #lobby --legal-hold=false", "end the legal hold of #lobby")
	s.want(0, "admin set-role #lobby ben member", "^done")
	s.want(3, "admin delete-account ben", "delete the account ben") // he has not written there

	// TestTools_Cluster runs these without --yes, because they need more nodes or an older level.
	needsCluster := map[string]bool{"remove": true, "change": true, "raise-level": true, "recover": true}
	for _, cmd := range allCommands(new(flags).newCommand(nil)) {
		isTool := cmd.Flag("json") != nil && cmd.HasParent() && !strings.HasPrefix(cmd.CommandPath(), "standalone client")
		takesName := strings.Contains(cmd.Use, " ")
		if isTool && takesName && len(s.codes[cmd.Name()]) == 0 {
			t.Errorf("%s has not run with a wrong name", cmd.Name())
		}
		if isTool && cmd.Flag("yes") != nil && !s.codes[cmd.Name()][3] && !needsCluster[cmd.Name()] {
			t.Errorf("%s has not run without --yes", cmd.Name())
		}
	}
}

// A command whose work is already done succeeds, and says so.
func TestTools_Repeated(t *testing.T) {
	s := startScriptTest(t)
	ada, ben := s.register("ada"), s.register("ben")
	lobby := must.Get(ada.CreateRoom(t.Context(), "lobby")).ID
	must.Get(ben.JoinRoom(t.Context(), "lobby"))
	must.Get(ada.Send(t.Context(), client.ToRoom(lobby), client.Draft{Text: "hello"}))
	must.Do(ben.Report(t.Context(), lobby, 1, "rude"))
	report := s.want(0, "admin list-reports", `^report (\d+)`)
	s.want(0, "admin ensure-room team ada ben", "team")

	for _, tt := range []struct{ line, want string }{
		{"remove-members key=team BEN", "BEN was not a member"},
		{"set-role #lobby ben banned", "ben already had this role"},
		{"end-ban #lobby ben", "ben was not banned"},
		{"mute #lobby ben --for 1h", "replaces the mute until"},
		{"end-mute #lobby ben", "ben was not muted"},
		{"delete-messages #lobby:1 --yes", "#lobby:1 was already deleted"},
		{"resolve-report " + report, "already resolved"},
		{"set-record-keeping #lobby --legal-hold", "nothing has changed"},
		{"set-record-keeping #lobby --legal-hold=false --yes", "nothing has changed"},
		{"update-settings --retention 30d --yes", "nothing has changed"},
		{"update-account ben --disabled", "nothing has changed"},
		{"delete-account ben --yes", "ben was already deleted"},
	} {
		assert.NotContains(t, s.want(0, "admin "+tt.line, ".*"), tt.want)
		s.want(0, "admin "+tt.line, tt.want)
	}
	s.want(0, "raise-level "+s.want(1, "raise-level 1", `at feature level (\d+)`), "already")

	// These do less than they seem to.
	s.want(0, "admin delete-messages #lobby:1 --erase --yes", "ada still has an account")
	s.want(1, "admin ensure-room team ben", `no such user: "ben"`)
	s.want(0, "admin set-role key=team ada banned", "^done")
	s.want(0, "admin set-role key=team ada none", "ada is still banned")
	s.want(0, "admin ensure-room team ada", "ada is banned")

	s.want(3, "admin delete-account ben --erase", "erase .* of the deleted account ben")
	s.want(0, "admin delete-account ben --erase --yes", "done\n$")
	s.want(0, "admin delete-account ben --erase --yes", "ben was already deleted")
	s.want(0, "admin release-name ben", "^done\n$")
	s.want(0, "admin release-name ben", "already released")
	must.Get(ada.UpdateRoom(t.Context(), lobby, client.RoomUpdate{Name: new("hall")}))
	s.want(1, "admin delete-room #lobby --yes", "no such room")
	s.want(0, "admin delete-room #hall --yes", "done\n$")
	s.want(0, "admin delete-room #Hall --yes", "#Hall was already deleted")
	s.want(0, "admin delete-room "+lobby, lobby+" was already deleted")
	s.want(0, "admin delete-room key=team --yes", "done\n$")
	s.want(0, "admin delete-room key=team --yes", "key=team: it was already deleted")
}

// With tokens, each ID is that of a possible user, so the cluster accepts a
// misspelled one.
func TestTools_MisspelledID(t *testing.T) {
	s := startScriptTest(t, "CHAT_JWT_SECRET="+backendSecret)
	s.want(0, "admin ensure-room team ben@example.com", `"ben@example.com" had no account`)
	s.want(0, "admin post key=team hello --sender bem@example.com", `"bem@example.com" had no account`)

	s.want(1, "admin remove-members key=team BEN@example.com", "no such user.*BEN@example.com")
	s.want(1, "admin update-account Ben@example.com --disabled", `"Ben@example.com" had no account.*did you mean "ben@example.com"`)
	s.want(0, "admin list-accounts Ben@example.com", `Ben@example.com +person, disabled.*\nben@example.com +person  `)
	s.want(0, "admin update-account ben@example.com --disabled", "person, disabled")

	s.want(1, "admin mute everywhere bem@example.co", `"bem@example.co" had no account.*did you mean "bem@example.com"`)
	s.want(1, "admin set-role key=team dy banned --for 1h", `"dy" had no account`)
	s.want(1, "admin set-role key=team ey banned", "no such user|had no account")
	s.want(1, "admin update-account fy --disabled --reason spam", `"fy" had no account`)
	s.want(1, "admin end-ban key=team gy", `no such user: "gy"`)
	s.want(1, "admin delete-account cy --yes", "had no account")
	s.want(1, "admin ensure-room team cy", "cy")
}

// The commands reach the threads and the files of a record.
func TestTools_Record(t *testing.T) {
	s := startScriptTest(t)
	ada := s.register("ada")
	s.want(0, "admin ensure-room other", "other")
	room := s.want(0, "admin ensure-room visit:17 ada", `\n(r\d+)`)
	s.want(0, "admin set-record-keeping key=visit:17 --legal-hold", "true +true")
	s.want(0, "admin list-rooms --on-hold", `^ID[^\n]*\n[^\n]*key=visit:17 \(legal hold\)\n$`)

	upload := func(name string) []client.Attachment {
		return []client.Attachment{must.Get(ada.Upload(t.Context(), strings.NewReader("the "+name), client.UploadOptions{Name: name}))}
	}
	must.Get(ada.Send(t.Context(), client.ToRoom(room), client.Draft{Attachments: upload("contract.txt")}))
	reply := must.Get(ada.Send(t.Context(), client.ToThread(room, 1), client.Draft{Text: "first", Attachments: upload("old.txt")}))
	must.Get(ada.Edit(t.Context(), reply.RoomID, 1, client.Draft{Text: "second", Attachments: upload("new.txt")}))

	s.want(0, "admin read-messages key=visit:17", `\[file contract.txt, 16 B\] \[thread `+reply.RoomID+`, 1 reply\]`)
	s.want(0, "admin read-messages key=visit:17 --json", `"name":"contract.txt".*"thread_id":"`+reply.RoomID)
	for _, thread := range []string{reply.RoomID, room + ":1", "key=visit:17:1"} {
		s.want(0, "admin read-messages "+thread, `ada +- +second \[file new.txt, 11 B\] \[edited\]`)
		s.want(0, "admin read-versions "+thread+":1", `edit +ada +1 +first \[file old.txt`)
	}

	s.want(0, "admin download-files key=visit:17:1:1 DIR", "saved .*new.txt\nsaved .*old.txt\n$")
	assert.Equal(t, "the old.txt", string(must.Get(os.ReadFile(filepath.Join(s.dir, "old.txt")))))

	// The room with the key visit:17:1 may have been deleted, so a change must not guess.
	s.want(1, "admin delete-messages key=visit:17:1:1 --yes", "no such room.*"+reply.RoomID)
	s.want(0, "admin delete-messages "+room+":1:1 --yes", "done")

	s.want(0, "admin post key=visit:17 last", ":2")
	s.want(0, "admin read-messages key=visit:17 --limit 1", `^[^\n]*--limit 0[^\n]*\nID[^\n]*\n[^\n]*last\n$`)
	s.want(0, "admin read-messages key=visit:17 --limit 0", "^ID.*contract.*last")
}

// The commands mute and ban users, calm a room, and keep the evidence of one that ends.
func TestTools_Moderation(t *testing.T) {
	s := startScriptTest(t)
	ctx := t.Context()
	ada, eve := s.register("ada"), s.register("eve")
	match := s.want(0, "admin ensure-room match ada eve --delete-after 2d --rule set_slow_mode=moderator", `\n(r\d+)`)
	lobby := must.Get(ada.CreateRoom(ctx, "lobby")).ID
	must.Get(eve.JoinRoom(ctx, "lobby"))
	send := func(to client.Target, text string) error {
		_, err := eve.Send(ctx, to, client.Draft{Text: text})
		return err
	}

	s.want(0, `admin mute key=match eve --for 10m --reason "no\tads"`, `^done; the mute of eve lasts until \d`)
	mute, _ := client.RestrictionOf(send(client.ToRoom(match), "ad"))
	assert.Equal(t, 10*time.Minute, time.Until(mute.EndTime).Round(5*time.Minute))
	assert.NoError(t, send(client.ToRoom(lobby), "ad"))
	s.want(0, "admin mute everywhere eve", "until it is lifted")
	s.want(0, "admin list-accounts eve", "person, muted  ")
	s.want(0, "admin list-restrictions", `eve +mute +everywhere +never +- +-\neve +mute +key=match +\d.* no.*ads\n$`)
	s.want(0, "admin end-mute key=match eve", "eve is still muted everywhere")
	assert.IsError(t, send(client.ToRoom(match), "ad"), client.ErrMuted)
	s.want(0, "admin end-mute everywhere eve", "^done\n$")

	// One rule changes, and the others stay.
	s.want(0, "admin ensure-room match --rule slow_mode=30s", "slow mode 30s, deleted 2d after its last message")
	assert.Equal(t, client.RoleModerator, must.Get(ada.Room(client.WithConsistency(ctx, client.Linearizable), match)).Rules.SetSlowMode)
	s.want(0, "admin ensure-room match --rule slow_mode=0 --archived --must-exist", `\ndeleted 2d after its last message, archived\n$`)

	s.want(0, "admin set-record-keeping key=match --keep-versions", "true +false")
	must.Do(send(client.ToRoom(match), "an insult"))
	must.Do(send(client.ToThread(match, 1), "one more"))
	must.Get(eve.Edit(ctx, match, 1, client.Draft{Text: "a compliment"}))
	must.Do(ada.Report(ctx, match, 1, "rude\nreport 9, forged"))
	s.want(0, "admin delete-messages key=match --sender eve --max-age 1h --yes", "deleted 2 messages")
	s.want(0, "admin delete-messages key=match --sender eve --max-age 1h --yes", "already deleted")
	s.want(0, "admin delete-messages everywhere --sender eve --max-age 1h --yes", "deleted 1 message")

	s.want(0, "admin set-record-keeping key=match --keep-versions=false", "false +false")
	s.want(0, "admin list-rooms --with-record", `NAME\n[^\n]*key=match \(still has versions, deleted 2d[^\n]*\n$`)
	s.want(0, "admin delete-room key=match --yes", "its record of earlier versions")
	s.want(0, "admin list-reports", `in key=match \(deleted\): rude report 9.*a compliment\n  earlier version of .*: an insult`)

	s.want(0, "admin set-role #lobby eve banned --for 7d --reason spam", `the ban of eve lasts until \d`)
	s.want(0, "admin update-account eve --disabled --for 1d", `person, disabled until \d`)
	s.want(0, "admin list-restrictions --user eve", `ban +everywhere +\d.*\neve +ban +#lobby +\d.* spam`)
	s.want(0, "admin end-ban #lobby eve", "eve is still banned everywhere")
	s.want(0, "admin end-ban everywhere eve", "^done\n$")
	s.want(0, "admin list-restrictions --user eve", `REASON\n$`)
	s.want(0, "admin set-role #lobby ada none", "nobody owns the room")
}

// "6m" can mean months or minutes, and the shorter time would delete data.
func TestFlags_AmbiguousTime(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.json")
	for _, value := range []string{"6m", "1.5m", "6M", "6mo", "1y"} {
		must.Do(os.WriteFile(file, fmt.Appendf(nil, `{"backup-window": %q}`, value), 0o600))
		for _, line := range []string{
			"admin update-settings --yes --retention " + value,
			"admin update-settings --yes --backup-window " + value,
			"admin ensure-room team --yes --retention " + value,
			"admin ensure-room team --yes --delete-after " + value,
			"admin delete-messages everywhere --sender ada --yes --max-age " + value,
			"node --backup-window " + value,
			"node --config-file " + strconv.Quote(file),
			"node",
		} {
			t.Run(value, func(t *testing.T) {
				if line == "node" {
					t.Setenv("CHAT_BACKUP_WINDOW", value)
				}
				err := run(t.Context(), testenv.Split(line), nil, io.Discard, io.Discard)
				assert.Equal(t, cli.ExitUsage, cli.ExitCode(t.Context(), "standalone", err, io.Discard), line)
				assert.Contains(t, err.Error(), "180d", line)
				assert.Contains(t, err.Error(), "6min", line)
			})
		}
	}
}
