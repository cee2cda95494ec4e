//go:build unix

// Command wukongim is the driver with which the benchmark measures WuKongIM 2.2,
// a chat server that replicates its messages itself. The flag -wukongim of the
// benchmark names the program of that server.
//
// Rooms are group channels with three replicas. Users speak the server's binary
// protocol over a WebSocket with TLS. They have no tokens, and the server does
// not encrypt each message a second time.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"example.com/chat/examples/bench/internal/harness"
)

func main() {
	harness.Main(harness.Driver{StartNode: startNode, OpenMessenger: openMessenger})
}

// startNode starts the server, which ends when this process does. Users connect
// to the main address, and the other nodes to the second address.
func startNode(config harness.NodeConfig) (func(*harness.Usage), error) {
	name, err := writeConfig(config)
	if err != nil {
		return nil, err
	}

	server := exec.Command(config.Job.WuKongIM, "--config", name)
	server.Dir = config.Dir()
	server.Stderr = os.Stderr
	if err := harness.StartChild(server, syscall.SIGKILL); err != nil {
		return nil, err
	}

	describe := func(u *harness.Usage) { *u = harness.Usage{CPUTime: readCPUTime(server.Process.Pid)} }
	health := apiURL(config.Addrs[config.Index]) + "/health"
	return describe, call(context.Background(), http.MethodGet, health, nil)
}

// writeConfig creates the directory of a node, and returns the name of its
// configuration.
func writeConfig(config harness.NodeConfig) (string, error) {
	dir := config.Dir()
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	certificate := filepath.Join(dir, "certificate.pem")
	if err := harness.WriteCertificate(certificate); err != nil {
		return "", err
	}

	var nodes []string
	for i, addrs := range config.Addrs {
		nodes = append(nodes, fmt.Sprint(i+1, "@", addrs.Second))
	}

	type section = map[string]any
	own := config.Addrs[config.Index]
	data, err := json.Marshal(section{
		"mode":              "release",
		"rootDir":           dir,
		"wssAddr":           "wss://" + own.Main,
		"wssConfig":         section{"certFile": certificate, "keyFile": certificate},
		"httpAddr":          furtherAddr(own, apiHost),
		"addr":              "tcp://" + furtherAddr(own, unusedTCPHost),
		"wsAddr":            "ws://" + furtherAddr(own, unusedWebSocketHost),
		"tokenAuthOn":       false,
		"disableEncryption": true,
		"external":          section{"ip": "127.0.0.1", "autoGetExternalIP": false},
		"logger":            section{"level": 4}, // errors
		"manager":           section{"on": false},
		"demo":              section{"on": false},
		"plugin":            section{"socketPath": filepath.Join(dir, "plugin.sock")},
		"cluster": section{
			"nodeId":              config.Index + 1,
			"addr":                "tcp://" + own.Second,
			"serverAddr":          own.Second,
			"apiUrl":              apiURL(own),
			"slotReplicaCount":    len(nodes),
			"channelReplicaCount": len(nodes),
			"initNodes":           nodes,
		},
	})
	if err != nil {
		return "", err
	}

	name := filepath.Join(dir, "config.json")
	return name, os.WriteFile(name, data, 0o600)
}

// The server has three listeners more than a node of the harness has ports. They
// use the main port on other addresses of the loopback interface.
const apiHost, unusedTCPHost, unusedWebSocketHost = "127.0.0.2", "127.0.0.3", "127.0.0.4"

func furtherAddr(addrs harness.NodeAddrs, host string) string {
	_, port, _ := net.SplitHostPort(addrs.Main) // the harness has valid addresses
	return net.JoinHostPort(host, port)
}

func apiURL(addrs harness.NodeAddrs) string { return "http://" + furtherAddr(addrs, apiHost) }

// readCPUTime returns the CPU time of a process, or 0 if the process has ended.
// See proc_pid_stat(5).
func readCPUTime(pid int) time.Duration {
	const userField, systemField, tick = 11, 12, 10 * time.Millisecond // fields count from the state
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}

	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	user, _ := strconv.Atoi(fields[userField]) // the kernel writes numbers
	system, _ := strconv.Atoi(fields[systemField])
	return time.Duration(user+system) * tick
}

// call calls the HTTP API, and retries until the cluster is ready.
func call(ctx context.Context, method, url string, body []byte) error {
	return harness.Retry(ctx, 10*time.Second, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }() // only read

		text, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s: %s", url, response.Status, text)
		}
		return err
	})
}

// messenger is a [harness.Messenger] whose users are spread over all nodes.
type messenger struct{ *harness.Cluster }

func openMessenger(_ context.Context, c *harness.Cluster) (harness.Messenger, error) {
	return messenger{c}, nil
}

func (m messenger) CreateRoom(ctx context.Context, members []int) (string, error) {
	var names []string
	for _, user := range members {
		names = append(names, harness.UserName(user))
	}

	room := fmt.Sprint("room", members[0])
	body, err := json.Marshal(map[string]any{"channel_id": room, "channel_type": groupChannel, "subscribers": names})
	if err != nil {
		return "", err
	}
	return room, call(ctx, http.MethodPost, apiURL(m.Addrs[0])+"/channel", body)
}

// Watch counts a receipt as the delivery to the sender, because the server does
// not return a message to the connection that has sent it.
func (m messenger) Watch(ctx context.Context, w *harness.Watcher) (harness.SendFunc, error) {
	c, err := dial(ctx, m.Addrs[w.User%len(m.Addrs)].Main, w)
	if err != nil {
		return nil, err
	}

	return func(text string) error {
		key := rand.Text()
		err := harness.Retry(ctx, time.Minute, func(ctx context.Context) error {
			err := c.send(ctx, key, text)
			w.AddCall(err)
			return err
		})
		if err == nil {
			w.AddMessages([]byte(text))
		}
		return err
	}, nil
}
