package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat"
	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/demo"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

// waitTimeout ends a wait for a process that hangs. With the race detector on a
// busy machine, the start of a cluster can take more than a minute.
const waitTimeout = 3 * time.Minute

// asProgram is an environment variable that makes the test binary run the
// program instead of the tests.
const asProgram = "STANDALONE_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	// The workers of go test -fuzz inherit the variable, too.
	if os.Getenv(asProgram) != "" && !slices.Contains(os.Args, "-test.fuzzworker") {
		main()
		os.Exit(0)
	}
	_ = os.Setenv(asProgram, "1") // for the processes that tests start
	os.Exit(m.Run())
}

// reserveDemoPorts returns the port for a demo with one node. Its page has the
// port before.
func reserveDemoPorts(t *testing.T) int { return testport.Successive(t, 2)[1] }

// TestKill9 kills the leader with SIGKILL and restarts it, while four clients
// send messages. Every node must have every acknowledged message once, and in
// the same order.
func TestKill9(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	r, err := demo.KillLeaders(ctx, t.Output(), testport.Successive(t, demo.DefaultNodes)[0], heavy.Choose(1, 3))
	assert.NoError(t, err)
	if r.Acked < 10 || r.Delivered < r.Acked || r.Lost != 0 || r.Duplicated != 0 {
		t.Errorf("got %+v", r)
	}
	t.Logf("%+v", r)
}

// TestRunDemo_ParentKilled checks that the nodes exit after the process that
// started them was killed.
func TestRunDemo_ParentKilled(t *testing.T) {
	heavy.OrRace(t)
	self, err := os.Executable()
	assert.NoError(t, err)
	tmp := t.TempDir()
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	stdin, err := cmd.StdinPipe()
	assert.NoError(t, err)
	defer func() { _ = stdin.Close() }()
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	parent := testproc.Start(t, cmd)

	var pids []int
	for lines := bufio.NewScanner(out); len(pids) < demo.DefaultNodes && lines.Scan(); {
		if _, text, ok := strings.Cut(lines.Text(), "  pid "); ok {
			pid, err := strconv.Atoi(text)
			assert.NoError(t, err)
			pids = append(pids, pid)
		}
	}
	if len(pids) != demo.DefaultNodes {
		t.Fatalf("the program started %d nodes", len(pids))
	}

	assert.Error(t, parent.Stop(os.Kill))
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(20 * time.Millisecond) {
		alive := 0
		for _, pid := range pids {
			if p, err := os.FindProcess(pid); err == nil && p.Signal(syscall.Signal(0)) == nil && !isZombie(pid) {
				alive++
			}
		}
		if alive == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d of the nodes %v are alive", alive, pids)
		}
	}
}

// TestSmoke_Interrupted checks that Ctrl-C ends --smoke with an error, also in
// the report on its last line, and that no files remain.
func TestSmoke_Interrupted(t *testing.T) {
	heavy.Only(t)
	self, err := os.Executable()
	assert.NoError(t, err)
	tmp := t.TempDir()
	cmd := exec.Command(self, "--smoke")
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	var out, errs bytes.Buffer
	cmd.Stderr = &errs
	cmd.Stdout = io.MultiWriter(&out, &wordTrigger{word: "nodes are ready", do: func() { _ = cmd.Process.Signal(os.Interrupt) }})

	err = cmd.Run()
	if cmd.ProcessState.ExitCode() != 1 || errs.String() != "standalone: interrupted\n" {
		t.Errorf("%v: %q", err, errs.String())
	}

	var r demo.Report
	lastLine := out.Bytes()[bytes.LastIndexByte(bytes.TrimSpace(out.Bytes()), '\n')+1:]
	if err := json.Unmarshal(lastLine, &r); err != nil || r.Error == "" {
		t.Errorf("%v: %s", err, out.String())
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}

// isZombie reports whether a process has exited, but its parent has not waited
// for it. This happens to orphans on systems without an init process.
func isZombie(pid int) bool {
	stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	_, state, _ := bytes.Cut(stat, []byte(") "))
	return err == nil && bytes.HasPrefix(state, []byte("Z"))
}

// TestRun_Rejects checks the errors for invalid flags, configuration files,
// directories and ports.
func TestRun_Rejects(t *testing.T) {
	heavy.OrRace(t)
	write := func(text string) string {
		name := filepath.Join(t.TempDir(), "config.json")
		assert.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		return name
	}

	busy, err := net.Listen("tcp", "localhost:0")
	assert.NoError(t, err)
	defer func() { _ = busy.Close() }()
	_, busyPort, err := net.SplitHostPort(busy.Addr().String())
	assert.NoError(t, err)

	otherDir := t.TempDir()
	other, err := chat.New(chat.Options{NodeID: "other", DataDir: otherDir, Advertise: "localhost:1", BootstrapExpect: 1})
	assert.NoError(t, err)
	assert.NoError(t, other.Close())

	dirInUse := t.TempDir()
	owner, err := chat.New(chat.Options{NodeID: "a", DataDir: dirInUse, Advertise: "localhost:1", BootstrapExpect: 1})
	assert.NoError(t, err)
	defer func() { _ = owner.Close() }()

	newDir := filepath.Join(t.TempDir(), "own")
	certificate := filepath.Join(t.TempDir(), "cert.pem")
	writeCertificate(t, certificate, certificate+".key")
	port := testport.One(t)

	for name, tt := range map[string]struct {
		args  []string
		want  string // part of the error
		usage bool
	}{
		"unknown flag":              {[]string{"--prot", "1"}, "did you mean --port?", true},
		"a flag with one dash":      {[]string{"-port", "1"}, "did you mean --port?", true},
		"unknown flag of a tool":    {[]string{"replay", "--datadir", "x"}, "did you mean --data-dir?", true},
		"unknown command":           {[]string{"bakcup", "--to", "x"}, "did you mean backup?", true},
		"a node without a name":     {[]string{"node", "--port", "1"}, "CHAT_ID", true},
		"expect, no others":         {[]string{"--id", "a", "--port", port, "--expect", "3"}, "needs --join", true},
		"leave without an id":       {[]string{"--leave"}, "--leave is for one node and needs --id", true},
		"a lonely read replica":     {[]string{"--id", "a", "--port", port, "--read-replica"}, "needs --join", true},
		"TLS, no certificate":       {[]string{"--id", "a", "--port", port, "--tls-ca", certificate}, "needs --tls-cert and --tls-key", true},
		"not a flag":                {[]string{"serve"}, `unknown command "serve"`, true},
		"a port without an id":      {[]string{"--port", "8001"}, "--id", true},
		"smoke with an id":          {[]string{"--smoke", "--id", "a"}, "--smoke", true},
		"a name of a proxy":         {[]string{"--id", "a", "--port", port, "--proxies", "ingress"}, "neither an IP address", true},
		"a path in an origin":       {[]string{"--id", "a", "--port", port, "--origins", "https://x/y"}, "write it as https://app.example", true},
		"no port to listen on":      {[]string{"--id", "a", "--port", port, "--listen", "8001"}, "host:port", true},
		"a public address":          {[]string{"--id", "a", "--port", port, "--host", "203.0.113.1"}, "behind NAT, --listen", false},
		"a short heartbeat":         {[]string{"--id", "a", "--port", port, "--data-dir", newDir, "--heartbeat", "1ms"}, "want 50ms or more", false},
		"no port":                   {[]string{"--id", "a"}, "--port", true},
		"a port out of range":       {[]string{"--id", "a", "--port", "70000"}, "70000", true},
		"a typo in the file":        {[]string{"--id", "a", "--config-file", write(`{"severs":{"a":"localhost:1"}}`)}, `did you mean "servers"?`, true},
		"a typo in a key":           {[]string{"--id", "a", "--config-file", write(`{"data_dir":"x"}`)}, `did you mean "data-dir"?`, true},
		"a key of the demo":         {[]string{"--id", "a", "--config-file", write(`{"smoke":true}`)}, "the keys are servers, ", true},
		"an empty file":             {[]string{"--id", "a", "--config-file", write(`{}`)}, "no servers", true},
		"a value in the file":       {[]string{"--config-file", write(`{"id":"a","port":"x"}`)}, `key "port": invalid argument "x"`, true},
		"a file without an id":      {[]string{"node", "--config-file", write(`{"port":1}`)}, "no --id", true},
		"smoke with a file":         {[]string{"--smoke", "--config-file", write(`{"id":"a"}`)}, "--smoke", true},
		"text after the object":     {[]string{"--id", "a", "--config-file", write(`{"servers":{"a":"localhost:1"}} x`)}, "line 1: invalid character 'x' after", true},
		"not in the file":           {[]string{"--id", "b", "--config-file", write(`{"servers":{"a":"localhost:1"}}`)}, `"b"`, true},
		"another port":              {[]string{"--id", "a", "--port", "2", "--config-file", write(`{"servers":{"a":"localhost:1"}}`)}, "has port 1", true},
		"no such file":              {[]string{"--id", "a", "--config-file", filepath.Join(t.TempDir(), "none")}, syscall.ENOENT.Error(), true},
		"a port in use":             {[]string{"--id", "a", "--port", busyPort, "--data-dir", newDir}, "in use", false},
		"a port for metrics in use": {[]string{"--id", "a", "--port", port, "--data-dir", filepath.Join(t.TempDir(), "a"), "--metrics", busy.Addr().String()}, "in use", false},
		"no certificate yet":        {[]string{"--id", "a", "--port", port, "--tls-cert", certificate + ".new", "--tls-key", certificate + ".key"}, syscall.ENOENT.Error(), false},
		"another node's data":       {[]string{"--id", "a", "--port", port, "--data-dir", otherDir}, `start it with the ID "other"`, false},
		"data that is in use":       {[]string{"--id", "a", "--port", port, "--data-dir", dirInUse}, "stop the process that uses it", false},
		"an id with a slash":        {[]string{"--id", "a/b", "--port", port, "--data-dir", newDir}, "NodeID", false},
		"no such secret":            {[]string{"--id", "a", "--port", port, "--secret-file", filepath.Join(t.TempDir(), "none"), "--data-dir", newDir}, syscall.ENOENT.Error(), false},
	} {
		t.Run(name, func(t *testing.T) {
			err := run(t.Context(), tt.args, strings.NewReader(""), io.Discard, t.Output())
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q in it", err, tt.want)
			}
			var usage config.UsageError
			if errors.As(err, &usage) != tt.usage {
				t.Errorf("%v: usage error is %v, want %v", err, !tt.usage, tt.usage)
			}
		})
	}

	t.Setenv("CHAT_CLUSTER_SECRET", "short")
	err = run(t.Context(), []string{"--id", "a", "--port", port, "--data-dir", newDir}, nil, io.Discard, t.Output())
	if err == nil || !strings.Contains(err.Error(), "needs at least 32") {
		t.Errorf("a short secret: %v", err)
	}
	if _, err := os.Stat(newDir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("something was stored: %v", err)
	}
}

// TestRunNode_Listen checks that a node behind NAT works, although it can
// neither listen on its public address nor connect to it.
func TestRunNode_Listen(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	port := testport.One(t)
	local := "localhost:" + port

	ready := make(chan struct{})
	startNodeProcess(t, &wordTrigger{word: "is ready", do: func() { close(ready) }},
		"--id", "a", "--host", "203.0.113.1", "--port", "443", "--listen", local, "--data-dir", filepath.Join(t.TempDir(), "a"))
	select {
	case <-ready:
	case <-time.After(waitTimeout):
		t.Fatal("the node is not ready")
	}

	_, text, _ := request(t, "GET", "http://"+local+"/chat/session.json", "", "Host: 203.0.113.1:443")
	if !strings.Contains(text, "203.0.113.1:443/chat") {
		t.Errorf("the node does not advertise its public address: %s", text)
	}
}

// parseFlags returns the flags with which a command line would run a node or
// the demo.
func parseFlags(t *testing.T, args []string) (f flags, err error) {
	root := f.newCommand(func(*cobra.Command, []string) error { return nil })
	err = cli.Execute(t.Context(), root, args, io.Discard, io.Discard)
	return f, err
}

// TestNodeOptions checks the conversion of flags to node options.
func TestNodeOptions(t *testing.T) {
	t.Chdir(t.TempDir())
	assert.NoError(t, os.WriteFile("config.json", []byte(`{"servers":{"a":"10.0.0.1:8001","b":"10.0.0.2:8002"}}`), 0o600))

	for name, tt := range map[string]struct {
		args      string
		advertise string
		expect    int
		seeds     string
	}{
		"first":         {"--id a --port 8001", "localhost:8001", 1, ""},
		"join":          {"--id b --port 8002 --join localhost:8001", "localhost:8002", 0, "localhost:8001"},
		"form or join":  {"--id b --port 1 --host b.chat --join a.chat:1,b.chat:1 --expect 2", "b.chat:1", 2, "a.chat:1 b.chat:1"},
		"file":          {"--id b --config-file config.json", "10.0.0.2:8002", 2, "10.0.0.1:8001 10.0.0.2:8002"},
		"file and join": {"--id b --config-file config.json --join x:1", "10.0.0.2:8002", 0, "10.0.0.1:8001 10.0.0.2:8002 x:1"},
		"restore, join": {"--id b --config-file config.json --join x:1 --restore --bucket b", "10.0.0.2:8002", 2, "10.0.0.1:8001 10.0.0.2:8002 x:1"},
		"join the file": {"--id c --port 1 --config-file config.json --join x:1", "localhost:1", 0, "10.0.0.1:8001 10.0.0.2:8002 x:1"},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := parseFlags(t, strings.Fields(tt.args))
			assert.NoError(t, err)
			o, err := f.nodeOptions()
			assert.NoError(t, err)
			if o.Advertise != tt.advertise || o.BootstrapExpect != tt.expect || strings.Join(o.Seeds, " ") != tt.seeds {
				t.Errorf("got %s, %d, %q", o.Advertise, o.BootstrapExpect, o.Seeds)
			}
		})
	}
}

// TestParseFlags_Environment checks that the command line has priority over the
// environment, and the environment over the configuration file. Only the
// subcommand node and the tools use the environment.
func TestParseFlags_Environment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.json")
	assert.NoError(t, os.WriteFile(file, []byte(`{"servers":{"f":"h:1"},"id":"f","port":7001,"host":"filehost","join":"f:1"}`), 0o600))
	f, err := parseFlags(t, []string{"--config-file", file, "--host", "given"})
	if err != nil || f.id != "f" || f.port != 7001 || f.host != "given" {
		t.Errorf("without the environment: %+v, %v", f, err)
	}

	for name, value := range map[string]string{"CHAT_ID": "a", "CHAT_PORT": "8001", "CHAT_DATA_DIR": "there", "CHAT_JOIN": "b:1"} {
		t.Setenv(name, value)
	}
	f, err = parseFlags(t, []string{"node", "--port", "9001"})
	if err != nil || f.id != "a" || f.port != 9001 || f.dataDir != "there" || f.join != "b:1" {
		t.Errorf("got %+v, %v", f, err)
	}

	t.Setenv("CHAT_CONFIG_FILE", file)
	f, err = parseFlags(t, []string{"node", "--port", "9001"})
	if err != nil || f.id != "a" || f.port != 9001 || f.join != "b:1" || f.host != "filehost" || f.servers["f"] != "h:1" {
		t.Errorf("with a file: %+v, %v", f, err)
	}
	if f, err := parseFlags(t, nil); err != nil || f.id != "" || f.port != 0 {
		t.Errorf("three nodes: %+v, %v", f, err)
	}

	t.Setenv("CHAT_PORT", "x")
	if _, err := parseFlags(t, []string{"node"}); err == nil || !strings.Contains(err.Error(), `CHAT_PORT: invalid argument "x"`) {
		t.Errorf("got %v", err)
	}
}

// TestParseFlags_ThreeSources checks that each flag of a node has the same
// effect on the command line, as a variable, and in the configuration file.
func TestParseFlags_ThreeSources(t *testing.T) {
	s := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(flags).addNodeFlags(s)
	s.VisitAll(func(g *pflag.Flag) {
		if g.Name == "config-file" {
			return
		}
		t.Run(g.Name, func(t *testing.T) {
			values := []any{7, true, "7s", "a=b"}
			value := values[slices.IndexFunc(values, func(v any) bool { return g.Value.Set(fmt.Sprint(v)) == nil })]
			parse := func(args ...string) flags {
				t.Helper()
				if g.Name != "id" {
					args = append(args, "--id=a")
				}
				f, err := parseFlags(t, append([]string{"node"}, args...))
				assert.NoError(t, err)
				f.configFile = ""
				return f
			}
			want := parse(fmt.Sprintf("--%s=%v", g.Name, value))

			file := filepath.Join(t.TempDir(), "config.json")
			assert.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "{%q: %#v}", g.Name, value), 0o600))
			if got := parse("--config-file", file); !reflect.DeepEqual(got, want) {
				t.Errorf("from the file: got %+v, want %+v", got, want)
			}

			t.Setenv("CHAT_"+strings.ToUpper(strings.ReplaceAll(g.Name, "-", "_")), fmt.Sprint(value))
			if got := parse(); !reflect.DeepEqual(got, want) {
				t.Errorf("from the variable: got %+v, want %+v", got, want)
			}
		})
	})
}

// wordTrigger is a writer that calls do once, when the written text contains
// word, also across several writes.
type wordTrigger struct {
	word string
	do   func()
	text strings.Builder
	done bool
}

func (w *wordTrigger) Write(b []byte) (int, error) {
	w.text.Write(b)
	if !w.done && strings.Contains(w.text.String(), w.word) {
		w.done = true
		w.do()
	}
	return len(b), nil
}
