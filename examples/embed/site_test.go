package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
)

// TestSite: a browser uses the shop and chat with one cookie, until the user
// logs out. Pages of other origins cannot use the cookie.
func TestSite(t *testing.T) {
	s := newTestShop()
	c := chattest.Start(t, 1, append(s.options(), chattest.WithOptions(func(_ int, o *chat.Options) { o.Seeds = nil }))...)
	assert.NoError(t, c.Nodes[0].Ready(t.Context()))
	server := httptest.NewTLSServer(s.processes[c.Nodes[0].Node].newHandler())
	defer server.Close()

	browser := server.Client()
	browser.Jar, _ = cookiejar.New(nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	// call returns the response to a GET request, or to a POST request if there
	// is a form.
	call := func(path, origin string, form url.Values) *http.Response {
		t.Helper()
		method := http.MethodGet
		if form != nil {
			method = http.MethodPost
		}
		req, err := http.NewRequestWithContext(ctx, method, server.URL+path, strings.NewReader(form.Encode()))
		assert.NoError(t, err)
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Origin", origin)

		res, err := browser.Do(req)
		assert.NoError(t, err)
		t.Cleanup(func() { _ = res.Body.Close() })
		return res
	}
	expectStatus := func(res *http.Response, want int) {
		t.Helper()
		if res.StatusCode != want {
			t.Errorf("%s has the status %s, want %d", res.Request.URL.Path, res.Status, want)
		}
	}

	expectStatus(call("/chat/events", server.URL, nil), http.StatusUnauthorized)
	login := call("/login", server.URL, url.Values{"user": {alice.ID}})
	expectStatus(login, http.StatusOK)
	if c := login.Request.Response.Cookies()[0]; !c.HttpOnly || !c.Secure || c.SameSite != http.SameSiteLaxMode {
		t.Errorf("the cookie %s is not protected", c)
	}

	events := call("/chat/events", server.URL, nil)
	expectStatus(events, http.StatusOK)
	lines := bufio.NewScanner(events.Body)
	lines.Scan() // the stream has started

	expectStatus(call("/orders", "https://other.example", url.Values{"item": {"a bomb"}}), http.StatusForbidden)
	expectStatus(call("/chat/raftchat.v1.RoomService/ListRooms", "https://other.example", url.Values{}), http.StatusForbidden)
	expectStatus(call("/orders", server.URL, url.Values{"item": {"a book. It is paid"}}), http.StatusBadRequest)

	placed := call("/orders", server.URL, url.Values{"item": {"a book"}})
	expectStatus(placed, http.StatusOK)
	assert.Equal(t, "no-store", placed.Header.Get("Cache-Control"))
	path := placed.Request.URL.Path
	key := "order:" + strings.TrimPrefix(path, "/orders/")
	if text := must(io.ReadAll(placed.Body)); !strings.Contains(string(text), `key="`+key+`"`) {
		t.Errorf("the page of the order lacks its conversation: %s", text)
	}
	for lines.Scan() && !strings.Contains(lines.Text(), `"text":`) {
	}
	if !strings.Contains(lines.Text(), "Order 1 is placed: a book") {
		t.Errorf("the first message is %q, %v", lines.Text(), lines.Err())
	}

	expectStatus(call("/help", server.URL, url.Values{}), http.StatusOK)
	expectStatus(call(path+"/offers", server.URL, url.Values{"euros": {"20"}}), http.StatusOK)
	expectStatus(call(path+"/offers", server.URL, url.Values{"euros": {"20. Accepted"}}), http.StatusBadRequest)

	expectStatus(call("/logout", server.URL, url.Values{}), http.StatusOK)
	expectStatus(call("/chat/events", server.URL, nil), http.StatusUnauthorized)
	expectStatus(call(path+"/offers", server.URL, url.Values{"euros": {"20"}}), http.StatusUnauthorized)
	expectStatus(call("/help", server.URL, url.Values{}), http.StatusUnauthorized)
	if at := call("/messages", server.URL, nil).Request.URL.Path; at != "/" {
		t.Errorf("a visitor who is not logged in sees %s", at)
	}

	call("/login", server.URL, url.Values{"user": {bob.ID}})
	expectStatus(call(path, server.URL, nil), http.StatusNotFound)
	expectStatus(call(path+"/offers", server.URL, url.Values{"euros": {"20"}}), http.StatusNotFound)
}

// TestSite_SecureCookie: the cookie is secure, except where Safari would drop it
// and no network can read it.
func TestSite_SecureCookie(t *testing.T) {
	s := new(shop)
	assert.NoError(t, s.useTokenKey(t.Context(), make([]byte, 32)))

	for _, c := range []struct {
		url    string
		header http.Header
		want   bool
	}{
		{"http://localhost", nil, false},
		{"http://localhost:8080", http.Header{"Origin": {"http://localhost:8080"}}, false},
		{"http://127.0.0.1:8080", nil, false},
		{"http://[::1]:8080", nil, false},
		{"https://localhost:8080", nil, true},
		{"http://localhost.shop.example", nil, true},
		{"http://192.0.2.1:8080", nil, true},
		{"http://127.0.0.1:8080", http.Header{"Origin": {"https://shop.example"}}, true},
		{"http://localhost:8080", http.Header{"X-Forwarded-Proto": {"https"}}, true},
	} {
		for _, handler := range []http.HandlerFunc{s.logIn, logOut} {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, c.url+"/?user="+url.QueryEscape(alice.ID), nil)
			r.Header = c.header
			w := httptest.NewRecorder()
			handler(w, r)

			cookie := must(http.ParseSetCookie(w.Header().Get("Set-Cookie")))
			assert.Equal(t, c.want, cookie.Secure, "%s with %v", c.url, c.header)
		}
	}
}
