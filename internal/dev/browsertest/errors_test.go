package browsertest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
)

// response is a response of a node to MessageService.Send.
type response struct {
	status      int
	contentType string
	body        string
}

var sent = response{200, "application/proto", ""}

// refuse returns the error of a node. A retryDelay is in seconds, or 0.
func reject(reason string, retryDelay byte) response {
	type detail struct {
		Type  string `json:"type"`
		Value string `json:"value"`
	}
	encode := base64.RawStdEncoding.EncodeToString
	details := []detail{{"google.rpc.ErrorInfo", encode([]byte("\x0a" + string(rune(len(reason))) + reason + "\x12\x04chat"))}}
	if retryDelay > 0 {
		details = append(details, detail{"google.rpc.RetryInfo", encode([]byte{0x0a, 2, 0x08, retryDelay})})
	}
	// cannot fail
	body, _ := json.Marshal(map[string]any{"code": "internal", "message": "text of " + reason, "details": details})
	return response{500, "application/json", string(body)}
}

// TestClient_Errors: the client repeats a call, with the same operation ID,
// after the same errors as the Go client. It returns the reason and the text of
// all others.
func TestClient_Errors(t *testing.T) {
	waits.enter(t)
	type test struct {
		name       string
		responses  []response
		wantResult string
	}
	tests := []test{
		{"slow mode", []response{reject("SLOW_DOWN", 1), sent}, "sent"},
		{"long slow mode", []response{reject("SLOW_DOWN", 60)}, "SLOW_DOWN: text of SLOW_DOWN"},
		{"rate", []response{reject("RATE_LIMITED", 1), sent}, "sent"},
		{"long rate", []response{reject("RATE_LIMITED", 60)}, "RATE_LIMITED: text of RATE_LIMITED"},
		{"rate after an unknown outcome", []response{reject("UNKNOWN_OUTCOME", 0), reject("RATE_LIMITED", 60)},
			"UNKNOWN_OUTCOME: the outcome is unknown: text of RATE_LIMITED"},
		{"session ends after an unknown outcome", []response{reject("UNKNOWN_OUTCOME", 0), reject("UNAUTHENTICATED", 0)},
			"UNKNOWN_OUTCOME: the outcome is unknown: the session has ended since the first attempt"},
		{"proxy", []response{{502, "text/plain", "bad gateway"}, sent}, "sent"},
		{"page of a proxy", []response{{200, "text/html", "<!doctype html>"}, {404, "text/html", "no route"}, {500, "text/html", "oops"}, sent}, "sent"},
		{"short denial", []response{{403, "text/html", "reloading"}, sent}, "sent"},
		{"lasting denial", []response{{401, "text/plain", "log in first"}}, "UNKNOWN_OUTCOME: the outcome is unknown: HTTP 401"},
		{"host program", []response{reject("HOST_REJECTED", 0)}, "INTERNAL: text of HOST_REJECTED"},
	}
	for _, reason := range []string{"NO_LEADER", "DRAINING", "CLOSED", "NODE_REMOVED", "FAULT", "DIVERGED", "OVERLOADED", "UNKNOWN_OUTCOME"} {
		tests = append(tests, test{reason, []response{reject(reason, 0), sent}, "sent"})
	}
	for _, reason := range []string{"NOT_MEMBER", "LIMIT", "UPGRADE_NEEDED", "OPERATION_MISMATCH", "QUARANTINED", "INTERNAL"} {
		tests = append(tests, test{reason, []response{reject(reason, 0)}, reason + ": text of " + reason})
	}

	var mu sync.Mutex // guards operationIDs
	operationIDs := map[string][]string{}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /client.js", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, "../../../rpc/web/ui/dist/client.js")
	})
	mux.HandleFunc("POST /{test}/raftchat.v1.MessageService/Send", func(w http.ResponseWriter, r *http.Request) {
		name := r.PathValue("test")
		body, _ := io.ReadAll(r.Body) // a request that is cut short has a wrong ID
		mu.Lock()
		defer mu.Unlock()
		i := slices.IndexFunc(tests, func(tt test) bool { return tt.name == name })
		response := tests[i].responses[min(len(operationIDs[name]), len(tests[i].responses)-1)]
		operationIDs[name] = append(operationIDs[name], string(body[2:28])) // the first field
		w.Header().Set("Content-Type", response.contentType)
		w.WriteHeader(response.status)
		_, _ = io.WriteString(w, response.body) // fails if the page has closed
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	tab := newProfile(t).openTab(t, "/chat/session.json")
	if err := chromedp.Do(tab, chromedp.Navigate(server.URL)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range tests { // all at once, because many of them wait
		eval[any](t, tab, fmt.Sprintf(`void (globalThis[%[1]q] = (async () => {
		  const { Client, reason, toUser } = await import("/client.js");
		  const chat = new Client({ endpoints: ["/%[1]s"] });
		  return chat.messages.send({ target: toUser("bob"), text: "hello" }).then(() => "sent", (err) => reason(err) + ": " + err.message);
		})())`, tt.name))
	}
	for _, tt := range tests {
		got := eval[string](t, tab, fmt.Sprintf(`globalThis[%q]`, tt.name))
		if got != tt.wantResult {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.wantResult)
		}
		mu.Lock()
		ids := operationIDs[tt.name]
		mu.Unlock()
		if len(ids) != len(tt.responses) && tt.name != "lasting denial" || len(slices.Compact(slices.Clone(ids))) != 1 || strings.Trim(ids[0], "0123456789ABCDEFGHJKMNPQRSTVWXYZ") != "" {
			t.Errorf("%s: got %d attempts with the operation IDs %q, want %d with the same ID", tt.name, len(ids), ids, len(tt.responses))
		}
	}
}

// TestClient_ExpectedUser: a call with cookies names its user, so that the node
// can refuse the cookies of another one.
func TestClient_ExpectedUser(t *testing.T) {
	pages.enter(t)
	got := eval[string](t, newProfile(t).openTab(t, "/chat/session.json"), `(async () => {
	  const { Client } = await import("/chat/client.js");
	  return new Promise((resolve) => {
	    globalThis.fetch = (url, { headers }) => new Promise(() => resolve(String(headers.get("Chat-User"))));
	    new Client({ user: "zoë" }).rooms.listRooms({});
	  });
	})()`)
	if want := "zo%C3%AB"; got != want {
		t.Errorf("Chat-User is %q, want %q", got, want)
	}
}
