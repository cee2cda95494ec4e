// Package browsertest tests the JavaScript client and the web page in Chromium,
// against the demo of examples/standalone. It is a module of its own, so that
// programs that import the library do not depend on the tools.
//
//	go test -C internal/dev/browsertest .
//
// All tests share one browser. Each test chooses a [lane], and opens its tabs
// in a browser profile of its own:
//
//	faults.enter(t)
//	p := newProfile(t)
//	alice := p.openTab(t, "/me/?as=alice")
//	waitFor(t, alice, `document.querySelector("#state").className === "live"`)
//	killLeader(t)
//
// Without Chromium the tests are skipped, and fail if CHAT_BROWSER=required.
package browsertest

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

const (
	// waitLimit is the maximum time until a condition is true.
	waitLimit = 30 * time.Second
	// evalLimit is the maximum time of an expression, so that no test hangs.
	evalLimit = time.Minute
)

var (
	browser context.Context // the browser, nil without Chromium
	binary  string          // file of the program examples/standalone
)

func TestMain(m *testing.M) {
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func runTests(m *testing.M) (code int, err error) {
	path, err := exec.LookPath("chromium")
	if err != nil {
		if os.Getenv("CHAT_BROWSER") == "required" {
			return 1, err
		}
		return m.Run(), nil
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
		// For each profile, Chromium would start processes for an address bar
		// that nobody sees, and a spare process.
		chromedp.Flag("disable-features", "Translate,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,"+
			"InitialWebUI,PreloadTopChromeWebUI,SpareRendererForSitePerProcess"))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	defer cancel()
	browser, cancel = chromedp.NewContext(ctx)
	defer cancel()
	if err := chromedp.Do(browser); err != nil { // starts the browser
		return 1, fmt.Errorf("start %s: %w", path, err)
	}
	dir, err := os.MkdirTemp("", "browsertest")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "standalone")
	if err := build(binary, "./examples/standalone"); err != nil {
		return 1, err
	}
	// A test that waits for its lane counts as running, so only the lanes may
	// limit the number of tests.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		return 1, err
	}
	code = m.Run()
	return code, errors.Join(calmDemo.stop(), faultyDemo.stop())
}

// build builds a program of the repository, unless file is current. It omits
// the symbols, which saves time.
func build(file, source string) error {
	cmd := exec.Command("go", "build", "-ldflags=-s -w", "-o", file, source)
	cmd.Dir = "../../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", source, err, out)
	}
	return nil
}

// profile is a browser profile. Its tabs share storage, locks and connections
// with each other, and nothing with other profiles.
type profile struct{ context.Context }

// newProfile returns a profile for one test. It skips the test if there is no
// browser.
func newProfile(t *testing.T) profile {
	t.Helper()
	if browser == nil {
		t.Skip("no chromium; install it with: apt-get install chromium")
	}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	return profile{ctx}
}

// openTab opens a page of the demo, such as "/me/?as=alice", or a URL in a new
// tab. The test fails if the page throws an exception that nothing catches.
func (p profile) openTab(t *testing.T, path string) (tab context.Context) {
	t.Helper()
	if strings.HasPrefix(path, "/") {
		path = demoURL(t) + path
	}
	tab, cancel := chromedp.NewContext(p)
	console, ended := chromedp.Console(tab), make(chan struct{})
	go func() { // ends with the tab
		defer close(ended)
		for m, err := range console {
			if err != nil {
				return
			}
			if m.IsException() {
				t.Errorf("%s: %s", path, m.Text)
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-ended })
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: networkScript}
	if _, err := chromedp.Call(tab, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		t.Fatal(err)
	}
	ctx, cancelLoad := context.WithTimeout(tab, evalLimit)
	defer cancelLoad()
	if err := chromedp.Do(ctx, chromedp.Navigate(path)); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return tab
}

// networkScript watches and breaks the requests and the sockets of each page.
// The emulation of the browser would not end those in progress.
//
//   - setOffline is for the Go function of this name.
//   - attempts has the attempts of calls, such as "socket Send" or "HTTP Send".
//   - A call whose method is in the set swallowed never reaches a node.
//   - sockets has all sockets, oldest first.
const networkScript = `{
  const request = fetch;
  let network = new AbortController();
  Object.assign(globalThis, { attempts: [], swallowed: new Set(), sockets: [] });
  const passes = (transport, text) => {
    const method = text.match(/\/chat\.v1\.\w+\/(\w+)/)?.[1];
    if (method) attempts.push(transport + " " + method);
    return !swallowed.has(method);
  };
  globalThis.setOffline = (offline) => (offline ? network.abort(new TypeError("no network")) : (network = new AbortController()));
  globalThis.fetch = (url, options) =>
    passes("HTTP", String(url))
      ? request(url, { ...options, signal: AbortSignal.any([network.signal, options?.signal].filter(Boolean)) })
      : new Promise(() => {});
  globalThis.WebSocket = class extends WebSocket {
    constructor(...args) {
      super(...args);
      sockets.push(this);
      const cut = () => (this.dispatchEvent(new Event("error")), this.close());
      if (network.signal.aborted) queueMicrotask(cut);
      else network.signal.addEventListener("abort", cut);
    }
    send(data) {
      if (passes("socket", new TextDecoder().decode(data))) super.send(data);
    }
  };
}`

// setOffline ends all requests and sockets of a tab and lets new ones fail, or
// ends this state.
func setOffline(t *testing.T, tab context.Context, offline bool) {
	t.Helper()
	eval[any](t, tab, fmt.Sprintf(`void setOffline(%t)`, offline))
}

// eval evaluates a JavaScript expression in a tab, and returns its value or
// that of its promise.
func eval[T any](t *testing.T, tab context.Context, js string) T {
	t.Helper()
	ctx, cancel := context.WithTimeout(tab, evalLimit)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](js, chromedp.EvalAwaitPromise))
	if err != nil {
		t.Fatalf("%s: %v", js, err)
	}
	return v
}

// waitFor waits until a JavaScript expression is true in a tab. The page may
// load again meanwhile.
func waitFor(t *testing.T, tab context.Context, js string) {
	t.Helper()
	waitUntil(t, js, func() bool {
		ctx, cancel := context.WithTimeout(tab, evalLimit)
		defer cancel()
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](js, chromedp.EvalAwaitPromise))
		// the code of the DevTools protocol for a navigation
		if err != nil && !strings.Contains(err.Error(), "(-32000)") {
			t.Fatalf("%s: %v", js, err)
		}
		return ok
	})
}

// waitUntil waits until a condition is true.
func waitUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	// The checks of a long wait must leave the processors to the other lanes.
	for start := time.Now(); !condition(); time.Sleep(min(20*time.Millisecond+time.Since(start)/10, 200*time.Millisecond)) {
		if time.Since(start) > waitLimit {
			t.Fatalf("not true after %v: %s", waitLimit, what)
		}
	}
}

// node is a node of the demo cluster.
type node struct {
	ID, Role, URL string
	PID           int
}

// demoNodes returns the nodes of the demo cluster.
func demoNodes(t *testing.T) []node {
	t.Helper()
	return requestDemo(t, http.MethodGet, "/demo/status")
}

// waitForLeader waits until all nodes run and one leads. It returns the ID of
// the leader.
func waitForLeader(t *testing.T) (id string) {
	t.Helper()
	var nodes []node
	defer func() {
		if t.Failed() {
			t.Logf("nodes: %+v", nodes)
		}
	}()
	waitUntil(t, "all nodes run and one leads", func() bool {
		nodes = demoNodes(t)
		leader := slices.IndexFunc(nodes, func(n node) bool { return n.Role == "leader" })
		if leader >= 0 {
			id = nodes[leader].ID
		}
		return leader >= 0 && !slices.ContainsFunc(nodes, func(n node) bool { return n.Role != "leader" && n.Role != "follower" })
	})
	return id
}

// killLeader waits until all nodes run and one leads, and kills the leader. The
// demo restarts it after some seconds.
func killLeader(t *testing.T) {
	t.Helper()
	id := waitForLeader(t)
	waitUntil(t, "the leader is down", func() bool {
		// The demo ignores the request while it does not know the leader.
		nodes := requestDemo(t, http.MethodPost, "/demo/kill")
		return slices.ContainsFunc(nodes, func(n node) bool { return n.ID == id && n.Role == "down" })
	})
}

func requestDemo(t *testing.T, method, path string) []node {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, demoURL(t)+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var status struct{ Nodes []node }
	if err := json.NewDecoder(res.Body).Decode(&status); err != nil {
		t.Fatalf("%s %s: %s: %v", method, path, res.Status, err)
	}
	return status.Nodes
}
