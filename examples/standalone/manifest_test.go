package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

// podCluster runs the pods of deploy/chat.yaml as processes with the arguments
// and variables of the manifest. Only ports, host names and files differ,
// because the processes share the network and the disk of this machine.
type podCluster struct {
	t            *testing.T
	dir          string
	args, env    []string // of the manifest
	ports        []int
	metricsPorts []int
	probes       map[string]string // paths by the name of the probe
	runningPod   map[int]*testproc.Process
}

func newPodCluster(t *testing.T, pods int) *podCluster {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("deploy", "chat.yaml"))
	assert.NoError(t, err)

	c := &podCluster{t: t, dir: t.TempDir(), probes: map[string]string{}, runningPod: map[int]*testproc.Process{}}
	for _, m := range regexp.MustCompile(`(?m)^ +- (node|--\S+)`).FindAllSubmatch(text, -1) {
		c.args = append(c.args, string(m[1]))
	}
	for _, m := range regexp.MustCompile(`{name: (CHAT_\w+), value: (.+)}`).FindAllSubmatch(text, -1) {
		if string(m[1]) == "CHAT_BUCKET" { // there is no S3
			m[2] = []byte(filepath.Join(c.dir, "bucket"))
		}
		c.env = append(c.env, fmt.Sprintf("%s=%s", m[1], strings.Trim(string(m[2]), `"`)))
	}
	for _, m := range regexp.MustCompile(`(\w+)Probe: {httpGet: {path: ([^,]+),`).FindAllSubmatch(text, -1) {
		c.probes[string(m[1])] = string(m[2])
	}
	if len(c.args) < 2 || len(c.env) == 0 || len(c.probes) != 3 {
		t.Fatalf("arguments %q, variables %q, probes %q", c.args, c.env, c.probes)
	}

	ports := testport.Successive(t, 2*pods)
	c.ports = ports[:pods]
	c.metricsPorts = ports[pods:]
	assert.NoError(t, config.CreateSecret(filepath.Join(c.dir, "cluster")))
	return c
}

// start starts a pod, or restarts it.
func (c *podCluster) start(pods ...int) {
	c.t.Helper()
	for _, pod := range pods {
		id := fmt.Sprintf("chat-%d", pod)
		pairs := []string{
			"$(CHAT_ID).chat-nodes", "localhost", "--port=8443", "--port=" + strconv.Itoa(c.ports[pod]),
			"--metrics=:9100", "--metrics=localhost:" + strconv.Itoa(c.metricsPorts[pod]),
			"/data/", filepath.Join(c.dir, id) + "/", "/secret/", c.dir + "/",
		}
		for i, port := range c.ports {
			pairs = append(pairs, fmt.Sprintf("chat-%d.chat-nodes:8443", i), fmt.Sprintf("localhost:%d", port))
		}
		inProcess := strings.NewReplacer(pairs...)

		env := []string{"CHAT_ID=" + id}
		for _, v := range c.env {
			env = append(env, inProcess.Replace(v))
		}
		var args []string
		for _, a := range c.args {
			args = append(args, inProcess.Replace(a))
		}
		c.runningPod[pod] = startProcessWithEnv(c.t, c.t.Output(), env, args...)
	}
}

// loseVolume kills a pod and deletes its data.
func (c *podCluster) loseVolume(pod int) {
	c.t.Helper()
	c.runningPod[pod].Kill()
	assert.NoError(c.t, os.RemoveAll(filepath.Join(c.dir, fmt.Sprintf("chat-%d", pod))))
}

// waitForProbe calls a probe of a pod until it has this status, and a text that
// contains this one.
func (c *podCluster) waitForProbe(probe string, pod, status int, text string) {
	c.t.Helper()
	url := fmt.Sprintf("http://localhost:%d%s", c.ports[pod], c.probes[probe])
	last := ""
	for start := time.Now(); time.Since(start) < waitTimeout; time.Sleep(20 * time.Millisecond) {
		response, err := http.Get(url)
		if err != nil {
			last = err.Error()
			continue
		}
		body, _ := io.ReadAll(response.Body) // an incomplete text does not match
		_ = response.Body.Close()
		last = response.Status + ": " + string(body)
		if response.StatusCode == status && strings.Contains(string(body), text) {
			return
		}
	}
	c.t.Fatalf("%s probe of chat-%d: the last response is %s; want %d, %q", probe, pod, last, status, text)
}

// checkOneCluster waits until pods are ready, and checks that all of them are
// in the same cluster.
func (c *podCluster) checkOneCluster(pods ...int) {
	c.t.Helper()
	for _, pod := range pods {
		c.waitForProbe("readiness", pod, http.StatusOK, "")
	}

	cluster := ""
	for _, pod := range pods {
		var out strings.Builder
		var s struct {
			Cluster string
			Servers []any
		}
		args := []string{"status", "--json", "--servers", fmt.Sprintf("localhost:%d", c.ports[pod]), "--secret-file", filepath.Join(c.dir, "cluster")}
		if err := run(c.t.Context(), args, nil, &out, io.Discard); err != nil {
			c.t.Fatalf("chat-%d: %v\n%s", pod, err, out.String())
		}
		assert.NoError(c.t, json.Unmarshal([]byte(out.String()), &s))

		cluster = cmp.Or(cluster, s.Cluster)
		if s.Cluster != cluster || len(s.Servers) != len(pods) {
			c.t.Errorf("chat-%d is in cluster %s with %d servers, want %s with %d", pod, s.Cluster, len(s.Servers), cluster, len(pods))
		}
	}
}

// checkAlerts checks that a pod with a problem has all metrics that the rules
// in deploy/alerts.yaml use.
func (c *podCluster) checkAlerts(pod int) {
	c.t.Helper()
	rules, err := os.ReadFile(filepath.Join("deploy", "alerts.yaml"))
	assert.NoError(c.t, err)
	names := regexp.MustCompile(`chat_\w+`).FindAllString(string(rules), -1)
	_, metrics, _ := request(c.t, "GET", fmt.Sprintf("http://localhost:%d/metrics", c.metricsPorts[pod]), "")

	for _, name := range names {
		if !strings.Contains(metrics, "\n"+strings.TrimSuffix(name, "_bucket")) {
			c.t.Errorf("chat-%d has no metric %s:\n%s", pod, name, metrics)
		}
	}
	if len(names) == 0 {
		c.t.Error("no rule uses a metric")
	}
}

// TestManifest_Variables checks that each variable in the deployment files and
// their guide, also in comments, reaches a node or the tools.
func TestManifest_Variables(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join("deploy", "*")) // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		assert.NoError(t, err)
		for _, variable := range regexp.MustCompile(`CHAT_[A-Z_]+`).FindAllString(string(text), -1) {
			t.Run(variable, func(t *testing.T) {
				parse := func() string {
					f, err := parseFlags(t, []string{"node"})
					toolErr := run(t.Context(), []string{"status"}, nil, io.Discard, io.Discard)
					return fmt.Sprint(f, err, toolErr)
				}

				without := parse()
				t.Setenv(variable, "1")
				if parse() == without {
					t.Errorf("%s of %s has no effect", variable, file)
				}
			})
		}
	}
}

// TestManifest_Starts starts the pods of the manifest in several orders. They
// must form one cluster. A pod with an empty volume, new or replaced, must join
// this cluster.
func TestManifest_Starts(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	t.Run("one after the other", func(t *testing.T) {
		t.Parallel()
		c := newPodCluster(t, 4)
		c.start(0)
		// With podManagementPolicy OrderedReady, this state would last forever.
		c.waitForProbe("readiness", 0, http.StatusServiceUnavailable, "gossip sees 1 of the 3 nodes")
		c.waitForProbe("liveness", 0, http.StatusOK, "")
		c.waitForProbe("startup", 0, http.StatusOK, "")
		c.checkAlerts(0)

		c.start(2)
		c.waitForProbe("readiness", 0, http.StatusServiceUnavailable, "gossip sees 2 of the 3 nodes")
		c.start(1)
		c.checkOneCluster(0, 1, 2)
		c.start(3) // kubectl scale
		c.checkOneCluster(0, 1, 2, 3)
	})
	if !heavy.Enabled {
		return
	}

	t.Run("in parallel", func(t *testing.T) {
		t.Parallel()
		c := newPodCluster(t, 5)
		c.start(4, 3, 2, 1, 0)
		c.checkOneCluster(0, 1, 2, 3, 4)
	})

	t.Run("lost volume", func(t *testing.T) {
		t.Parallel()
		c := newPodCluster(t, 3)
		c.start(0, 1, 2)
		c.checkOneCluster(0, 1, 2)
		c.loseVolume(0)
		c.start(0)
		c.checkOneCluster(0, 1, 2)
	})
}
