//go:build linux && (heavy || full)

package proxytest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

const (
	deployDir = "../../../examples/standalone/deploy"
	howto     = "../../docs/howto/" // from deployDir
	// waitTimeout limits each wait. It does not assert anything about speed.
	waitTimeout = time.Minute
)

// deployment is three node processes behind a proxy, as the guide describes.
type deployment struct {
	t         *testing.T
	dir       string
	addr      string      // of the proxy
	tls       *tls.Config // for clients of the proxy
	nodeAddrs [3]string
	nodes     [3]*testproc.Process
	proxy     *testproc.Process
	localize  *strings.Replacer // replaces the addresses and paths of the guide
}

// deploy starts the nodes and the proxy, and waits until the proxy serves them.
func deploy(t *testing.T, p proxy) *deployment {
	t.Helper()
	port := testport.One(t)
	d := &deployment{t: t, dir: t.TempDir(), addr: "localhost:" + port}
	pairs := []string{
		"/etc/chat/", "./", "/etc/ssl/certs/ca-certificates.crt", "proxy.pem", "10.0.0.1", "127.0.0.1",
		"https://chat.example", "https://" + d.addr, "chat.example:443", d.addr, "chat.example", "localhost",
		":443", "127.0.0.1:" + port, " 443", " 127.0.0.1:" + port,
	}
	for i := range d.nodeAddrs {
		d.nodeAddrs[i] = testport.Addr(t)
		pairs = append(pairs, fmt.Sprintf("n%d.example:8443", i+1), d.nodeAddrs[i])
	}
	d.localize = strings.NewReplacer(pairs...)

	var settings map[string]any
	assert.NoError(t, json.Unmarshal([]byte(d.findInGuide(`(?m)^({"id".*)`)), &settings))
	assert.NoError(t, json.Unmarshal([]byte(d.findInGuide(`(?m)^({"origins".*)`)), &settings))
	settings["bucket"] = filepath.Join(d.dir, "bucket")
	nodeJSON, err := json.Marshal(settings)
	assert.NoError(t, err)

	d.writeFile("node.json", string(nodeJSON))
	d.writeFile("main.conf", nginxMain)
	d.writeFile("main.cfg", haproxyMain)
	d.writeFile(p.file, d.readExample(p.file))
	d.createCertificate()

	for i := range d.nodes {
		d.startNode(i)
	}
	for i := range d.nodes {
		d.waitForNode(i)
	}

	d.startProxy(p.program, strings.Fields(d.localize.Replace(p.args))...)
	d.get("https://" + d.addr + "/readyz")
	if page := d.get("https://" + d.addr); !strings.Contains(page, "<html") {
		t.Errorf("the page is %.200q", page)
	}
	return d
}

func (d *deployment) readExample(name string) string {
	text, err := os.ReadFile(filepath.Join(deployDir, name))
	assert.NoError(d.t, err)
	return d.localize.Replace(string(text))
}

// findInGuide returns the first group of a pattern in deploy.md or proxy.md.
func (d *deployment) findInGuide(pattern string) string {
	guide := d.readExample(howto+"deploy.md") + d.readExample(howto+"proxy.md")
	match := regexp.MustCompile(pattern).FindStringSubmatch(guide)
	if match == nil {
		d.t.Fatalf("the guide does not contain %s", pattern)
	}
	return match[1]
}

func (d *deployment) writeFile(name, text string) {
	assert.NoError(d.t, os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600))
}

// createCertificate writes proxy.pem with the command for tests in tls.md.
func (d *deployment) createCertificate() {
	command := regexp.MustCompile("openssl req [^`]+").FindString(d.readExample(howto + "tls.md"))
	cmd := exec.Command("sh", "-c", strings.TrimSpace(command)+" && cat cert.pem key.pem")
	cmd.Dir = d.dir
	pem, err := cmd.Output()
	assert.NoError(d.t, err)

	d.writeFile("proxy.pem", string(pem))
	d.tls = &tls.Config{RootCAs: x509.NewCertPool()}
	d.tls.RootCAs.AppendCertsFromPEM(pem)
}

// command returns a command in the directory of the deployment.
func (d *deployment) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = d.dir
	return cmd
}

func (d *deployment) startStandalone(args ...string) *testproc.Process {
	return testproc.Start(d.t, d.command(testproc.Standalone(d.t), args...))
}

func (d *deployment) startNode(i int) {
	d.nodes[i] = d.startStandalone("node", "--config-file", "node.json", "--id", fmt.Sprintf("n%d", i+1))
}

func (d *deployment) waitForNode(i int) { d.get("http://" + d.nodeAddrs[i] + "/readyz") }

// get retries a request until it has the status 200, and returns the body.
func (d *deployment) get(url string) string {
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: d.tls.Clone(), ForceAttemptHTTP2: true}, Timeout: waitTimeout}
	defer web.CloseIdleConnections()

	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		var body []byte
		response, err := web.Get(url)
		if err == nil {
			body, err = io.ReadAll(response.Body)
			_ = response.Body.Close()
			if err == nil && response.StatusCode == http.StatusOK {
				return string(body)
			}
		}
		if time.Since(start) > waitTimeout {
			d.t.Fatalf("%s: %v, %s", url, err, body)
		}
	}
}
