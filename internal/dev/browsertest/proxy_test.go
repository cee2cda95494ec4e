package browsertest

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/chromedp"
)

// TestClient_Proxy: the events continue, each once, behind a proxy that answers
// with pages of HTML for a while, and behind one that holds each response back
// until it is complete. Neither proxy passes a WebSocket on.
func TestClient_Proxy(t *testing.T) {
	clients.enter(t)
	statuses := []int{502, 404, 403, 200, 500}
	var streams atomic.Int32
	for name, change := range map[string]func(*http.Response) error{
		"pages": func(r *http.Response) error {
			// the proxy ends the first stream after its first frame
			n := int(streams.Add(1))
			if n == 1 {
				first := make([]byte, 4096)
				size, _ := r.Body.Read(first)
				defer r.Body.Close()
				r.Body = io.NopCloser(bytes.NewReader(first[:size]))
			} else if n-2 < len(statuses) {
				defer r.Body.Close()
				r.StatusCode = statuses[n-2]
				r.Body = io.NopCloser(strings.NewReader("<!doctype html>"))
				r.Header = http.Header{"Content-Type": {"text/html"}}
			}
			return nil
		},
		"buffers": func(r *http.Response) error {
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProfile(t)
			tab := openClient(t, p, "carol")
			bob := openClient(t, p, "bob")
			token := eval[string](t, tab, `chat.token`)
			node, err := url.Parse(eval[string](t, tab, `fetch("/chat/session.json").then((r) => r.json()).then((s) => s.endpoints[0])`))
			assert.NoError(t, err)

			proxy := httptest.NewServer(&httputil.ReverseProxy{
				Rewrite: func(r *httputil.ProxyRequest) {
					r.SetURL(&url.URL{Scheme: node.Scheme, Host: node.Host})
					r.Out.Header.Del("Upgrade")
				},
				ModifyResponse: func(r *http.Response) error {
					if !strings.HasSuffix(r.Request.URL.Path, "/Subscribe") {
						return nil
					}
					return change(r)
				},
				ErrorLog: log.New(io.Discard, "", 0),
			})
			t.Cleanup(proxy.Close)
			t.Cleanup(proxy.CloseClientConnections) // Close waits for the stream

			assert.NoError(t, chromedp.Do(tab, chromedp.Navigate(proxy.URL+"/chat/session.json")))
			eval[any](t, tab, fmt.Sprintf(`import("/chat/client.js").then((m) => {
			  Object.assign(globalThis, m, { chat: new m.Client({ token: %q }) });
			})`, token))
			readEvents(t, tab, name)

			var want []int
			for range 3 {
				js := fmt.Sprintf(`chat.messages.send({ target: toUser("carol"), text: %q }).then((r) => Number(r.receipt.seq))`, name)
				want = append(want, eval[int](t, bob, js))
				waitFor(t, tab, fmt.Sprintf(`ended || seqs.length >= %d`, len(want)))
			}

			got := eval[[]int](t, tab, `seqs`)
			ended := eval[string](t, tab, `ended`)
			if !slices.Equal(got, want) || ended != "" {
				t.Errorf("got %v and the error %q, want %v", got, ended, want)
			}

			// ends the requests
			assert.NoError(t, chromedp.Do(tab, chromedp.Navigate("about:blank")))
		})
	}
}
