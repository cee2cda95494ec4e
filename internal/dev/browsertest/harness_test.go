// Package browsertest tests the JavaScript client, the components and the web
// pages in Chromium. It is a module of its own, so that programs that import
// the library do not depend on the tools.
//
//	go test -C internal/dev/browsertest .
//
// Without Chromium the tests are skipped, and fail if CHAT_BROWSER=required.
// All tests share one browser, and each test begins by choosing a [lane].
//
// # Tests of the components
//
// A [testSite] is an application inside of the test process. Its users have Go
// clients, so only the user whose screen matters needs a tab:
//
//	pages.enter(t)
//	ann, ben, room := newPair(t)
//	ben.send(room, "hello")
//	tab := ann.open(room.tag(), pageOptions{dark: true})
//	tab.sees(".row", "hello")
//	tab.fill("textarea", "hello, ben")
//	tab.press("ArrowUp")
//	tab.waitFor(`$("textarea").value === %q`, "hello, ben")
//
// The files of the harness:
//
//	site_test.go    sites, users, rooms, and messages of the application
//	open_test.go    pages with any tags, their language, device and policy
//	shell_test.go   rpc/web/page with the stored login of a user
//	person_test.go  what a person sees and does; $ and $$ for shadow roots
//
// Most tests use [sharedSite]. [startSite] is for other options, such as
// [hostUsers], and [demoSite] has three nodes for [killLeader].
//
// An uncaught exception, a violation of the content security policy, or a
// request to another host fails the test. If CHAT_SCREENSHOTS names a
// directory, a failed test leaves a picture of each tab there.
//
// # Tests of the client
//
// These tests open empty pages of the demo of examples/standalone, whose nodes
// are processes:
//
//	faults.enter(t)
//	carol := openClient(t, newProfile(t), "carol")
//	killLeader(t)
//	eval[any](t, carol, `chat.rooms.listRooms({}).then(() => 0)`)
//
// A test that needs other flags, or would disturb the demo, has a [cluster].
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
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testproc"
)

const (
	// waitLimit is the maximum time until a condition is true.
	waitLimit = 30 * time.Second
	// evalLimit is the maximum time of an expression, so that no test hangs.
	evalLimit = time.Minute
)

var (
	browser context.Context // the browser, nil without Chromium
	tempDir string          // deleted after the last test
)

// standalone returns the file of the program examples/standalone.
func standalone(t *testing.T) string {
	t.Helper()
	needBrowser(t)
	return testproc.Standalone(t)
}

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

	var stop context.CancelFunc
	if browser, stop, err = startBrowser(path); err != nil {
		return 1, err
	}
	defer stop()

	if tempDir, err = os.MkdirTemp("", "browsertest"); err != nil {
		return 1, err
	}
	defer os.RemoveAll(tempDir)

	// A test that waits for its lane counts as running, so only the lanes may
	// limit the number of tests.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		return 1, err
	}
	code = m.Run()

	if sharedHost.host != nil {
		err = sharedHost.stop()
	}
	return code, errors.Join(err, clients.err, faults.err)
}

// startBrowser starts the Chromium at path.
func startBrowser(path string, further ...chromedp.ExecAllocatorOption) (_ context.Context, stop context.CancelFunc, _ error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
		// Without a screen, Chromium would report that there is no mouse.
		chromedp.Flag("blink-settings", "primaryHoverType=2,primaryPointerType=4,availableHoverTypes=2,availablePointerTypes=4"),
		// The language of a page without a lang attribute is the browser's.
		chromedp.Flag("accept-lang", "en-US"),
		// Without an installed UTF-8 locale, pages lose their localStorage if the
		// path of the temporary directory is not ASCII.
		chromedp.Env("LC_ALL=C.UTF-8"),
		// The microphone beeps, and each page may use it.
		chromedp.Flag("use-fake-device-for-media-stream", true), chromedp.Flag("use-fake-ui-for-media-stream", true),
		// For each profile, Chromium would start processes for an address bar
		// that nobody sees, and a spare process.
		chromedp.Flag("disable-features", "Translate,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,"+
			"InitialWebUI,PreloadTopChromeWebUI,SpareRendererForSitePerProcess"))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}

	allocator, stopAllocator := chromedp.NewExecAllocator(context.Background(), append(options, further...)...)
	ctx, cancel := chromedp.NewContext(allocator)
	stop = func() {
		cancel()
		stopAllocator()
	}
	if err := chromedp.Do(ctx); err != nil { // starts the browser
		stop()
		return nil, nil, fmt.Errorf("start %s: %w", path, err)
	}
	return ctx, stop, nil
}

// profile is a browser profile. Its tabs share storage, locks and connections
// with each other, and nothing with other profiles.
type profile struct{ context.Context }

// newProfile returns a profile for one test. It skips the test if there is no
// browser.
func newProfile(t *testing.T) profile {
	t.Helper()
	needBrowser(t)

	// WithNewBrowserContext would also open a window, which costs a process.
	connection := chromedp.FromContext(browser).Browser
	created, err := cdp.Call(browser, connection, target.CreateBrowserContext, target.CreateBrowserContextParams{})
	assert.NoError(t, err)
	id := created.BrowserContextID

	ctx, cancel := chromedp.NewContext(browser, chromedp.WithExistingBrowserContext(id))
	t.Cleanup(func() {
		cancel()
		_, err := cdp.Call(browser, connection, target.DisposeBrowserContext, target.DisposeBrowserContextParams{BrowserContextID: id})
		assert.NoError(t, err)
	})
	return profile{ctx}
}

var defaultProfileInUse sync.Mutex

// defaultProfile returns the only profile that is not private. One test has it
// at a time, because the tabs of two tests would share their storage.
func defaultProfile(t *testing.T) profile {
	t.Helper()
	needBrowser(t)
	defaultProfileInUse.Lock()
	t.Cleanup(defaultProfileInUse.Unlock)
	return profile{browser}
}

// forbiddingProfile returns a profile whose user forbids sites to save data. The
// DevTools protocol cannot change that setting, so it needs a browser of its own.
func forbiddingProfile(t *testing.T) profile {
	t.Helper()
	needBrowser(t)

	// The processes of the browser may still write when the test ends, which
	// would fail the removal of t.TempDir.
	dir := must.Get(os.MkdirTemp(tempDir, "profile"))
	const preferences = `{"profile": {"default_content_setting_values": {"cookies": 2}}}`
	must.Do(os.Mkdir(filepath.Join(dir, "Default"), 0o700))
	must.Do(os.WriteFile(filepath.Join(dir, "Default", "Preferences"), []byte(preferences), 0o600))

	ctx, stop, err := startBrowser(must.Get(exec.LookPath("chromium")), chromedp.UserDataDir(dir))
	assert.NoError(t, err)
	t.Cleanup(stop)
	return profile{ctx}
}

func needBrowser(t *testing.T) {
	t.Helper()
	if browser == nil {
		t.Skip("no chromium; install it with: apt-get install chromium")
	}
}

// openTab opens a page of the demo, such as "/chat/?as=alice", or a URL in a
// new tab. The test fails if the page throws an exception that nothing catches.
func (p profile) openTab(t *testing.T, path string) (tab context.Context) {
	t.Helper()
	if strings.HasPrefix(path, "/") {
		path = demoURL(t) + path
	}

	tab, cancel := chromedp.NewContext(p)
	console := chromedp.Console(tab)
	ended := make(chan struct{})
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
	t.Cleanup(func() {
		cancel()
		<-ended
	})

	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: networkScript + queryScript + patienceScript}
	if _, err := chromedp.Call(tab, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		t.Fatal(err)
	}

	if path == "about:blank" { // which a new tab shows
		return tab
	}
	ctx, cancelLoad := context.WithTimeout(tab, evalLimit)
	defer cancelLoad()
	if err := chromedp.Do(ctx, chromedp.Navigate(path)); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return tab
}

// patienceScript keeps two clicks of a test from forming a double tap, whose
// second tap the components may ignore: $aim returns no point near the previous
// click until a person would have seen its result. See ui/core/taps.ts.
const patienceScript = `{
  let last;
  addEventListener("click", (e) => e.isTrusted && e.detail && (last = e), true);
  const aim = $aim;
  globalThis.$aim = (e, isClick) => {
    const [x, y] = aim(e, false);
    const pause = performance.now() - last?.timeStamp; // negative for the clock of a [pointer]
    const isTooSoon = pause > -10 && pause < 520 && Math.hypot(x - last.clientX, y - last.clientY) < 26;
    return isTooSoon ? [] : aim(e, isClick);
  };
}`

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
    const method = text.match(/\/raftchat\.v1\.\w+\/(\w+)/)?.[1];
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

// quote returns a JavaScript literal of a string. The verb %q is wrong for some
// characters, such as the tags of an emoji.
func quote(s string) string {
	literal, _ := json.Marshal(s) // cannot fail for a string
	return string(literal)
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
	start := time.Now()
	for !condition() {
		if time.Since(start) > waitLimit {
			t.Fatalf("not true after %v: %s", waitLimit, what)
		}

		// The checks of a long wait must leave the CPUs to the other lanes.
		pause := 20*time.Millisecond + time.Since(start)/10
		time.Sleep(min(pause, 200*time.Millisecond))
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
		if leader < 0 {
			return false
		}

		id = nodes[leader].ID
		isNotRunning := func(n node) bool { return n.Role != "leader" && n.Role != "follower" }
		return !slices.ContainsFunc(nodes, isNotRunning)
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
	assert.NoError(t, err)
	res, err := http.DefaultClient.Do(req)
	assert.NoError(t, err)
	defer res.Body.Close()

	var status struct{ Nodes []node }
	if err := json.NewDecoder(res.Body).Decode(&status); err != nil {
		t.Fatalf("%s %s: %s: %v", method, path, res.Status, err)
	}
	return status.Nodes
}
