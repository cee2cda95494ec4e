//go:build upgrade && unix

package browsertest

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/web"
)

var openings = flag.Int("openings", 3, "the number of runs for each figure of TestOpeningTime")

// opening is a page with one element.
type opening struct {
	name, html     string
	selector, text string // of its content
}

// TestOpeningTime prints the tables "Opening the page" of benchmarks.md. It
// compares the components with those of the revision -from, at the same node.
func TestOpeningTime(t *testing.T) {
	s := startSite(t, hostUsers(nil))
	s.serveComponents("/old/", filepath.Join(extractRevision(t, *fromRevision), "rpc/web/ui/dist"))
	link := s.newSlowLink()
	small := s.prepareOpenings("ann", 1, 30, 0)

	t.Run("versions", func(t *testing.T) {
		for _, login := range []string{"token", "cookie"} {
			for _, o := range small {
				printPair(t, o.name+", "+login,
					func() [2]visit { return s.visitTwice(t, link, o, "/old", "ann", login) },
					func() [2]visit { return s.visitTwice(t, link, o, "/chat", "ann", login) })
			}
		}
	})

	t.Run("data", func(t *testing.T) {
		large := s.prepareOpenings("cat", 1000, 10_000, 20_000)
		for i, o := range small {
			printPair(t, o.name+", much data",
				func() [2]visit { return s.visitTwice(t, link, o, "/chat", "ann", "token") },
				func() [2]visit { return s.visitTwice(t, link, large[i], "/chat", "cat", "token") })
		}
		s.printResponseTimes(t, "cat")
	})
}

// serveComponents serves the built components in a directory, as a node would.
func (s testSite) serveComponents(prefix, dir string) {
	files := http.StripPrefix(strings.TrimSuffix(prefix, "/"), web.Static(os.DirFS(dir)))
	s.mux.HandleFunc(prefix, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, prefix+"ui/") {
			w = immutable{w}
		}
		files.ServeHTTP(w, r)
	})
}

// immutable lets the browser keep a response.
type immutable struct{ http.ResponseWriter }

func (w immutable) Write(p []byte) (int, error) {
	w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	return w.ResponseWriter.Write(p)
}

// prepareOpenings creates a user with rooms, of which the newest has messages and
// further members. Another room has an unread message.
func (s testSite) prepareOpenings(name string, rooms, messages, members int) []opening {
	ctx := s.t.Context()
	user, partner := s.newUserNamed(name), s.newUserNamed(name+"s partner")
	for range rooms - 1 {
		partner.send(s.newKeyRoom("An earlier order", user, partner), "The parcel has left our store, and arrives tomorrow.")
	}
	if rooms > 1 {
		for room, err := range user.Rooms(ctx) {
			must.Do(err)
			must.Do(user.MarkRead(ctx, room.ID, 1))
		}
	}

	room := s.newKeyRoom("Order", user, partner)
	for batch := range slices.Chunk(make([]string, members), 100) {
		for i := range batch {
			batch[i] = "member-" + randomName() + randomName()
		}
		s.ensureUsers(batch)
		must.Get(s.node.Admin().EnsureRoom(ctx, admin.Room{Key: room.Key, Members: batch}))
	}
	room.fill(messages, user, partner)
	partner.send(s.newKeyRoom("Unread", user, partner), "news")

	history := fmt.Sprint("message ", messages-2) // the list of rooms has only the last message
	return []opening{
		{"room by ID", room.tag(), ".row", history},
		{"room by key", fmt.Sprintf(`<chat-room room-key=%q></chat-room>`, room.Key), ".row", history},
		{"app", `<chat-app></chat-app>`, ".entry", "news"},
		{"badge", `<chat-unread></chat-unread>`, ".badge", "1"},
		{"closed popup", `<chat-popup></chat-popup>`, ".badge", "1"},
	}
}

func (s testSite) ensureUsers(ids []string) {
	done := make(chan error)
	for _, id := range ids {
		go func() { done <- s.node.Admin().EnsureUser(s.t.Context(), admin.User{ID: id}) }()
	}
	for range ids {
		assert.NoError(s.t, <-done)
	}
}

// visit is the result of loading a page. Its times are milliseconds since the
// arrival of its HTML.
type visit struct {
	Shown, Live float64
	Calls       []string
	bytes       int
}

// visitTwice opens a page in a new profile, and then again.
func (s testSite) visitTwice(t *testing.T, link *slowLink, o opening, components, user, login string) (visits [2]visit) {
	options := fmt.Sprintf(`{ endpoints: ["/chat"], token: async () => %q }`, user)
	if login == "cookie" {
		options = `{ endpoints: ["/chat"] }`
	}
	path := s.serve("text/html", "", fmt.Sprintf(`<!doctype html><link rel="icon" href="data:,">
	  <meta name="viewport" content="width=device-width, initial-scale=1">%s
	  <script>
	    if (%t) document.cookie = "user=%s";
	    const start = performance.now();
	    const timeOf = (isDone) => new Promise(function check(resolve) {
	      requestAnimationFrame(() => (isDone() ? resolve(performance.now() - start) : check(resolve)));
	    });
	    globalThis.times = Promise.all([timeOf(() => $find(%q, %q)), timeOf(() => globalThis.session?.mirror?.state === "live")]);
	  </script>
	  <script type="module">
	    import { configure, session } from "%s/ui.js";
	    configure(%s);
	    globalThis.session = session;
	  </script>`, o.html, login == "cookie", user, o.selector, o.text, components, options))

	tab := person{newProfile(t).openTab(t, "about:blank"), t, user}
	defer func() { _ = chromedp.Cancel(tab.Context) }()
	tab.usePhone()
	for i := range visits {
		before := link.received()
		tab.navigate(link.url + path)
		visits[i] = eval[visit](t, tab, `times.then(async ([Shown, Live]) => {
		  await new Promise((resolve) => setTimeout(resolve, 400)); // for the calls that follow
		  return { Shown, Live, Calls: attempts };
		})`)
		visits[i].bytes = link.received() - before
		tab.navigate("about:blank")
	}
	return visits
}

// printPair measures two pages in turn, and prints the ranges of their times and of the ratios.
func printPair(t *testing.T, name string, first, second func() [2]visit) {
	t.Run(name, func(*testing.T) {
		var runs [][2][2]visit
		for range *openings {
			runs = append(runs, [2][2]visit{first(), second()})
		}

		for i, kind := range []string{"first", "later"} {
			span := func(format string, figure func(a, b visit) float64) string {
				var values []float64
				for _, run := range runs {
					values = append(values, figure(run[0][i], run[1][i]))
				}
				return fmt.Sprintf(format+" to "+format, slices.Min(values), slices.Max(values))
			}
			last := runs[len(runs)-1]
			fmt.Printf("| %s | %s | %s ms | %s ms | %s | live %s | %d, %d kB | %d, %d calls |\n", name, kind,
				span("%.0f", func(a, _ visit) float64 { return a.Shown }),
				span("%.0f", func(_, b visit) float64 { return b.Shown }),
				span("%.2f", func(a, b visit) float64 { return b.Shown / a.Shown }),
				span("%.2f", func(a, b visit) float64 { return b.Live / a.Live }),
				last[0][i].bytes/1000, last[1][i].bytes/1000, len(last[0][i].Calls), len(last[1][i].Calls))
			t.Log(last[1][i].Calls)
		}
	})
}

// printResponseTimes prints how long a change of the room and a keystroke take
// until the next frame, on a CPU that is four times slower.
func (s testSite) printResponseTimes(t *testing.T, user string) {
	tab := s.open(`<chat-app></chat-app>`, pageOptions{config: fmt.Sprintf(`{ token: %q }`, user)})
	tab.sees(".row", "message 10000")
	tab.waitFor(`ui.session.mirror.state === "live"`)
	call(tab, emulation.SetCPUThrottlingRate, emulation.SetCPUThrottlingRateParams{Rate: 4})

	const timeOf = `async (act) => {
	  const nextFrame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
	  const times = [];
	  for (let i = 0; i < 20; i++) {
	    await new Promise((resolve) => setTimeout(resolve, 300));
	    const run = act(i), start = performance.now();
	    run();
	    await nextFrame();
	    times.push(performance.now() - start);
	  }
	  return times.sort((a, b) => a - b);
	}`
	for _, action := range [][2]string{
		{"change to a short room", `(i) => { const e = $$(".entry")[2 + i]; return () => e.click(); }`},
		{"change between a short and a long room", `(i) => { const e = $$(".entry")[2 - (i % 2)]; return () => e.click(); }`},
		{"keystroke", `() => { $("textarea").focus(); return () => document.execCommand("insertText", false, "a"); }`},
	} {
		times := eval[[]float64](t, tab, fmt.Sprintf(`(%s)(%s)`, timeOf, action[1]))
		fmt.Printf("| %s | median %.0f ms | %.0f to %.0f ms |\n", action[0], times[len(times)/2], times[0], times[len(times)-1])
	}
}
