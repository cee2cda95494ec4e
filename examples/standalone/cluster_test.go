package main

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testenv"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

// writeCertificate writes a certificate for localhost and its key to files.
func writeCertificate(t *testing.T, certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)

	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		NotAfter:              time.Now().Add(time.Hour),
		DNSNames:              []string{"localhost"},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	assert.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	assert.NoError(t, err)

	for name, block := range map[string]*pem.Block{certFile: {Type: "CERTIFICATE", Bytes: cert}, keyFile: {Type: "PRIVATE KEY", Bytes: private}} {
		assert.NoError(t, os.WriteFile(name, pem.EncodeToMemory(block), 0o600))
	}
}

// toolCluster is a cluster of node processes with TLS, and a way to run tools
// on it.
type toolCluster struct {
	t     *testing.T
	dir   string
	flags []string // for all nodes and tools
	addrs []string
}

// run runs a tool, and returns its output and error.
func (c *toolCluster) run(args ...string) (string, error) {
	var out bytes.Buffer
	args = append(args, "--servers", strings.Join(c.addrs, ","), "--secret-file", filepath.Join(c.dir, config.SecretName))
	err := run(c.t.Context(), append(args, c.flags[:2]...), strings.NewReader(""), &out, io.Discard)
	return out.String(), err
}

// want runs a tool until its output contains a text. An empty text stands for
// no error.
func (c *toolCluster) want(text string, args ...string) {
	c.t.Helper()
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		out, err := c.run(args...)
		if (err == nil && text == "") || (text != "" && strings.Contains(out, text)) {
			return
		}
		if time.Since(start) > waitTimeout {
			c.t.Fatalf("%q: %v, want %q in\n%s", args, err, text, out)
		}
	}
}

// TestTools_Cluster runs the tools on a cluster with TLS. Then the cluster
// loses its quorum, and the error of each tool must name the next step.
func TestTools_Cluster(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	ports := testport.Successive(t, 4)
	dir := t.TempDir()
	cert := filepath.Join(dir, "cert.pem")
	key := filepath.Join(dir, "key.pem")
	writeCertificate(t, cert, key)
	c := &toolCluster{t: t, dir: dir, flags: []string{"--tls-ca", cert, "--tls-cert", cert, "--tls-key", key}}

	ids := []string{"one", "two", "three", "four"}
	servers := map[string]string{}
	for i, id := range ids {
		c.addrs = append(c.addrs, fmt.Sprintf("localhost:%d", ports[i]))
		if id != "four" {
			servers[id] = c.addrs[i]
		}
	}
	file := filepath.Join(dir, "config.json")
	text, _ := json.Marshal(map[string]any{"servers": servers}) // cannot fail
	assert.NoError(t, os.WriteFile(file, text, 0o600))

	nodes := map[string]*testproc.Process{}
	removed := make(chan struct{})
	for i, id := range ids {
		args := append([]string{"--id", id, "--data-dir", filepath.Join(dir, id)}, c.flags...)
		if id == "four" {
			args = append(args, "--leave", "--port", fmt.Sprint(ports[i]), "--join", c.addrs[0])
		} else {
			args = append(args, "--config-file", file)
		}
		out := io.Discard
		if id == "three" {
			out = &wordTrigger{word: "three was removed from its cluster", do: func() { close(removed) }}
		}
		nodes[id] = startNodeProcess(t, out, args...)
	}

	c.want("four "+c.addrs[3]+" standby alive", "members")
	c.want("", "status", "--ready")
	if status, text := checkWebTLS(t, c.addrs[0], cert); status != http.StatusOK || !strings.Contains(text, "<title>chat</title>") {
		t.Errorf("the page: status %d\n%s", status, text)
	}

	for _, tool := range []struct{ args, want, problem string }{
		{"status", "tolerates 1 further failure", ""},
		{"status --json", `"failures_tolerated":1,`, ""},
		// four is not the leader, so status does not have it
		{"diagnose", "the certificate of four expires in 0 days", ""},
		{"diagnose --json", `{"code":"CERTIFICATE_EXPIRES","node":"four","critical":false,`, ""},
		{"members --json", `"id":"two","address":"` + c.addrs[1] + `"`, ""},
		{"transfer two", "two is the leader", ""},
		{"transfer four", "", "the members command shows which voters respond"},
		{"raise-level 99", "", "not all servers are known to support feature level 99"},
		{"raise-level 99 --yes", "", "the call needs feature level 99, and"},
		{"raise-level next", "", "the status command shows the pending level"},
		{"keep three", "three stays in the cluster", ""},
		{"keep nobody", "", "the servers are four, one, three, two"},
		{"remove nobody", "", "the servers are four, one, three, two"},
		{"remove one", "four becomes a voter; then the cluster tolerates 1 further failure", cli.ErrNotConfirmed.Error()},
		{"change one two three", "four is removed", cli.ErrNotConfirmed.Error()},
		{"change one two five", "", "five has not joined the cluster; start it with --join"},
		{"change one two three four", "no other servers", ""},
		{"backup --to " + strconv.Quote(filepath.Join(dir, "backup")), "contains cluster", ""},
		{"backup --to " + strconv.Quote(filepath.Join(dir, "backup")), "", "choose another name"},
	} {
		out, err := c.run(testenv.Split(tool.args)...)
		isWrongError := (err == nil) != (tool.problem == "") || (err != nil && !strings.Contains(err.Error(), tool.problem))
		if !strings.Contains(out, tool.want) || isWrongError {
			t.Errorf("%s: %v\n%s", tool.args, err, out)
		}
	}

	other := filepath.Join(dir, "other.secret")
	assert.NoError(t, os.WriteFile(other, []byte(strings.Repeat("o", 32)), 0o600))
	withCA := "--tls-ca " + strconv.Quote(cert)
	withOtherSecret := withCA + " --secret-file " + strconv.Quote(other)
	withoutCA := "--secret-file " + strconv.Quote(filepath.Join(dir, config.SecretName))
	for args, want := range map[string]string{
		withCA:          "use --secret-file",
		withOtherSecret: "the cluster secrets differ; check that --secret-file is the file of the nodes",
		withoutCA:       "add --tls-ca",
		withOtherSecret + " --servers localhost:1": "correct --servers, or start the nodes",
	} {
		err := run(t.Context(), append([]string{"status", "--servers", c.addrs[0]}, testenv.Split(args)...), nil, io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("status %s: %v, want %q", args, err, want)
		}
	}

	session := filepath.Join(dir, "session.json")
	code, out := runProgram(t, "client", "--servers", c.addrs[0], "--tls-ca", cert, "--session", session, "status")
	if code != 0 || !strings.Contains(out, "connected to one") {
		t.Errorf("client status: exit %d\n%s", code, out)
	}

	backup, err := c.run("backup", "--to", "-")
	assert.NoError(t, err)
	var verified strings.Builder
	err = run(t.Context(), []string{"verify", "-"}, strings.NewReader(backup), &verified, io.Discard)
	if err != nil || !strings.Contains(verified.String(), "no corruption: backup") {
		t.Errorf("backup --to - | verify -: %v\n%s", err, verified.String())
	}
	if err := run(t.Context(), []string{"verify", "-"}, strings.NewReader(backup[:len(backup)-1]), io.Discard, io.Discard); err == nil {
		t.Error("verify - accepts an incomplete backup")
	}

	// A node leaves, and an operator removes another one and changes his mind.
	assert.NoError(t, nodes["four"].Stop(syscall.SIGTERM))
	if out, err := c.run("members"); err != nil || strings.Contains(out, "four") {
		t.Errorf("four has left: %v\n%s", err, out)
	}

	if out, err := c.run("remove", "three", "--yes"); err != nil || !strings.Contains(out, "completed step 1: three is removed") {
		t.Errorf("remove: %v\n%s", err, out)
	}
	<-removed
	if out, err := c.run("remove", "three", "--yes"); err != nil || !strings.Contains(out, "done") {
		t.Errorf("a repeated removal: %v\n%s", err, out)
	}
	status, page := checkWebTLS(t, c.addrs[2], cert)
	if status != http.StatusServiceUnavailable || !strings.Contains(page, "three was removed") {
		t.Errorf("the page of a removed node: status %d\n%s", status, page)
	}

	// three runs, so it may have joined again before the command prints its
	// line. four is stopped.
	if out, err := c.run("keep", "three", "four"); err != nil || !strings.Contains(out, "four was removed before; it joins again") {
		t.Errorf("keep: %v\n%s", err, out)
	}

	// The leader lists a new server before the other nodes have stored it. It
	// promotes the server only after that, and the recovery below reads the disk
	// of a follower.
	c.want("three "+c.addrs[2]+" voter", "members")

	for _, id := range []string{"two", "three"} {
		_ = nodes[id].Process.Kill() // cannot fail for a running process
	}
	c.want("the cluster accepts no messages", "status")
	for _, args := range []string{"members", "remove one", "remove one --yes", "change one", "keep one", "transfer", "transfer two"} {
		out, err := c.run(strings.Fields(args)...)
		if err == nil || !strings.Contains(err.Error(), "the status command shows the next step") {
			t.Errorf("%s without a quorum: %v\n%s", args, err, out)
		}
	}

	if out, err := c.run("status"); !errors.Is(err, cli.ErrReported) || !strings.Contains(out, "next step: start ") {
		t.Errorf("status without a quorum: %v\n%s", err, out)
	}
	if out, err := c.run("diagnose"); !errors.Is(err, cli.ErrReported) || !strings.Contains(out, "critical NO_QUORUM") {
		t.Errorf("diagnose without a quorum: %v\n%s", err, out)
	}
	out, err = c.run("status", "--json")
	if !errors.Is(err, cli.ErrReported) || !strings.Contains(out, `"leader":"","failures_tolerated":-1,`) {
		t.Errorf("status --json without a quorum: %v\n%s", err, out)
	}
	if out, err := c.run("status", "--ready"); !errors.Is(err, cli.ErrReported) || out != "" {
		t.Errorf("status --ready without a quorum: %v\n%s", err, out)
	}
	if out, err := c.run("backup", "--to", filepath.Join(dir, "last")); err == nil || !strings.Contains(err.Error(), "copy its data") {
		t.Errorf("backup without a quorum: %v\n%s", err, out)
	}

	// The quorum is lost for good.
	_ = nodes["one"].Process.Kill() // cannot fail for a running process
	for _, id := range []string{"one", "two", "three"} {
		_ = nodes[id].Wait() // killed
	}

	one := filepath.Join(dir, "one")
	recover := []string{"recover", "--data-dir", one}
	code, out = runProgram(t, append(recover, "--json")...)
	if code != cli.ExitNotConfirmed || !strings.Contains(out, `"removed":["t`) || !strings.Contains(out, `"unreachable":[]`) {
		t.Errorf("recover --json: exit %d\n%s", code, out)
	}
	code, out = runProgram(t, recover...)
	if code != cli.ExitNotConfirmed || !strings.Contains(out, "voter two at "+c.addrs[1]+" does not run\n") || !strings.Contains(out, "--lost t") {
		t.Errorf("recover: exit %d\n%s", code, out)
	}

	// The bucket shows that the servers only seem lost.
	inUse := newRenewedBucket(t)
	code, out = runProgram(t, append(recover, "--bucket", inUse)...)
	if code != cli.ExitNotConfirmed || !strings.Contains(out, " --bucket ") {
		t.Errorf("the plan with a bucket: exit %d\n%s", code, out)
	}
	code, out = runProgram(t, append(recover, "--bucket", inUse, "--yes")...)
	if code != 1 || !strings.Contains(out, "renews its lease") {
		t.Errorf("recover while the lease is renewed: exit %d\n%s", code, out)
	}

	// A bucket that cannot be read prevents no recovery.
	recover = append(recover, "--bucket", "s3://bucket/?endpoint=http://"+c.addrs[1])
	code, out = runProgram(t, append(recover, "--lost", "two")...)
	if code != 1 || !strings.Contains(out, "not all other servers are named: three") {
		t.Errorf("recover with one lost server: exit %d\n%s", code, out)
	}
	code, out = runProgram(t, append(recover, "--lost", "two,three")...)
	if code != 0 || !strings.Contains(out, "warning: cannot check") || !strings.Contains(out, "start this node as before") {
		t.Errorf("recover with both lost servers: exit %d\n%s", code, out)
	}
}

// newRenewedBucket returns the directory of a bucket whose lease is renewed
// until the test ends.
func newRenewedBucket(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	b, err := bucket.OpenDir(dir)
	assert.NoError(t, err)
	renew := func() error {
		lease := fmt.Sprintf(`{"version": "%d", "cluster": "c", "generation": "m"}`, time.Now().UnixNano())
		return b.Put(context.Background(), "owner", strings.NewReader(lease), int64(len(lease)))
	}
	assert.NoError(t, renew())

	var renewing sync.WaitGroup
	t.Cleanup(renewing.Wait)
	renewing.Go(func() {
		for range wait.Ticks(t.Context(), 500*time.Millisecond) {
			_ = renew() // the next renewal is enough
		}
	})
	return dir
}

// TestTools_SplitBrain: commands that cannot be undone fail while two
// clusters run.
func TestTools_SplitBrain(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	ports := testport.Successive(t, 2)
	dir := t.TempDir()

	start := func(id string, port int, args ...string) *testproc.Process {
		args = append(args, "--bucket", filepath.Join(dir, id+".bucket")) // one bucket would prevent the split brain
		return startNodeProcess(t, io.Discard, append(args, "--id", id, "--port", fmt.Sprint(port), "--data-dir", filepath.Join(dir, id))...)
	}
	call := func(port int, line string) string {
		var out strings.Builder
		args := append(strings.Fields(line), "--servers", fmt.Sprint("localhost:", port), "--secret-file", filepath.Join(dir, config.SecretName))
		err := run(ctx, args, strings.NewReader(""), &out, io.Discard)
		return fmt.Sprint(&out, err)
	}
	waitFor := func(port int, text string) {
		for !strings.Contains(call(port, "status"), text) {
			time.Sleep(100 * time.Millisecond)
			if ctx.Err() != nil {
				t.Fatalf("the status does not contain %q", text)
			}
		}
	}

	start("a", ports[0])
	b := start("b", ports[1])
	waitFor(ports[0], "leader a")
	waitFor(ports[1], "leader b")

	b.Kill()
	start("b", ports[1], "--join", fmt.Sprint("localhost:", ports[0]))
	waitFor(ports[1], "SPLIT_BRAIN")
	for _, line := range []string{"change b", "change b --yes", "remove a --yes", "admin delete-account alice --yes"} {
		if got := call(ports[1], line); !strings.Contains(got, "split brain") {
			t.Errorf("%s: got %s", line, got)
		}
	}
}
