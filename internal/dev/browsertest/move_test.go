//go:build unix

package browsertest

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// tenantSite is an application whose tenants live in two clusters behind haproxy.
// A single node stands for each cluster.
type tenantSite struct {
	t           *testing.T
	dir         string
	url         string // of the application
	proxyAddr   string
	proxy       *testproc.Process
	tokenSecret string
	homes       sync.Map // the name of the cluster, by tenant
}

// tenantCluster is a cluster of a tenantSite.
type tenantCluster struct {
	*admin.Client
	cluster cluster
}

func startTenantSite(t *testing.T) (s *tenantSite, a, b tenantCluster) {
	t.Helper()
	needBrowser(t)
	if _, err := exec.LookPath("haproxy"); err != nil && os.Getenv("CHAT_BROWSER") != "required" {
		t.Skip("no haproxy; install it with: apt-get install haproxy")
	}

	s = &tenantSite{t: t, dir: t.TempDir(), proxyAddr: testport.Addr(t), tokenSecret: rand.Text() + rand.Text()}
	application := httptest.NewServer(s)
	t.Cleanup(application.Close)
	s.url = application.URL
	a = s.startCluster("a")
	b = s.startCluster("b")

	pairs := []string{"/etc/chat/tenants.map", "tenants.map", ":443 ssl crt /etc/chat/proxy.pem alpn h2,http/1.1", s.proxyAddr}
	for i := 1; i <= 3; i++ {
		pairs = append(pairs, fmt.Sprintf("a%d.example:8443", i), a.cluster.addrs[0], fmt.Sprintf("b%d.example:8443", i), b.cluster.addrs[0])
	}
	config := must.Get(os.ReadFile("../../../examples/standalone/deploy/haproxy-tenants.cfg"))
	writeFiles(t, s.dir, map[string]string{"haproxy.cfg": strings.NewReplacer(pairs...).Replace(string(config))})
	s.homes.Store("globex", "a")
	s.route("acme", "a")
	return s, a, b
}

func (s *tenantSite) startCluster(name string) tenantCluster {
	s.t.Helper()
	writeFiles(s.t, s.dir, map[string]string{"jwt-secret": s.tokenSecret})
	c := startClusterOf(s.t, 1, "--jwt-secret-file", filepath.Join(s.dir, "jwt-secret"), "--jwt-audience", name,
		"--origins", s.url, "--proxies", "127.0.0.1")

	secret := must.Get(os.ReadFile(c.secretFile))
	operator := must.Get(admin.Dial(s.t.Context(), admin.Options{Addresses: c.addrs, ClusterSecret: secret}))
	s.t.Cleanup(func() { assert.NoError(s.t, operator.Close()) })
	return tenantCluster{operator, c}
}

// route gives a tenant the tokens of a cluster, changes the map, and reloads
// haproxy. The old process keeps its WebSockets.
func (s *tenantSite) route(tenant, cluster string) {
	s.t.Helper()
	s.homes.Store(tenant, cluster)
	var lines string
	for tenant, cluster := range s.homes.Range {
		lines += fmt.Sprintf("%s cluster_%s\n", tenant, cluster)
	}
	writeFiles(s.t, s.dir, map[string]string{"tenants.map": lines})

	proxy := exec.CommandContext(s.t.Context(), "haproxy", "-f", "haproxy.cfg")
	if s.proxy != nil {
		proxy.Args = append(proxy.Args, "-sf", fmt.Sprint(s.proxy.Process.Pid))
	}
	proxy.Dir = s.dir
	s.proxy = testproc.Start(s.t, proxy)

	waitUntil(s.t, "haproxy leads "+tenant+" to "+cluster, func() bool {
		url := "http://" + s.proxyAddr + "/" + tenant + "/chat/raftchat.v1.AccountService/GetOwnAccount"
		r := must.Get(http.NewRequest(http.MethodPost, url, strings.NewReader("{}")))
		r.Header = http.Header{"Authorization": {"Bearer " + s.sign("probe", cluster)}, "Content-Type": {"application/json"}}
		r.Close = true
		res, err := http.DefaultClient.Do(r)
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
	})
}

// sign returns a JWT for a user of a cluster.
func (s *tenantSite) sign(user, cluster string) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"sub": %q, "aud": %q, "exp": %d}`, user, cluster, time.Now().Add(time.Hour).Unix())
	signed := encode([]byte(`{"alg": "HS256"}`)) + "." + encode(claims)

	mac := hmac.New(sha256.New, []byte(s.tokenSecret))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil))
}

// ServeHTTP serves the page with the room TENANT:support, and its tokens. With
// the parameter "badge", the page has only the number of unread messages.
func (s *tenantSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	tenant, user := r.FormValue("tenant"), r.FormValue("user")
	if r.URL.Path == "/token" {
		cluster, _ := s.homes.Load(tenant)
		_, _ = io.WriteString(w, s.sign(user, cluster.(string))) // fails if the tab has closed
		return
	}

	element := fmt.Sprintf(`<chat-room room-key="%s:support"></chat-room>`, tenant)
	if r.Form.Has("badge") {
		element = `<chat-unread></chat-unread>`
	}
	_, _ = fmt.Fprintf(w, `<!doctype html><meta charset="utf-8">%[4]s
	  <script type="module">
	    const endpoint = "http://%[3]s/%[1]s/chat";
	    globalThis.ui = await import(endpoint + "/ui.js");
	    ui.configure({ user: %[2]q, endpoints: [endpoint], token: async () => (await fetch("/token" + location.search)).text() });
	  </script>`, tenant, user, s.proxyAddr, element)
}

func (s *tenantSite) open(tenant, user string) person {
	s.t.Helper()
	return openURL(s.t, user, s.url+"/?tenant="+tenant+"&user="+user, pageOptions{})
}

// dial connects a user directly to the cluster with a name.
func (s *tenantSite) dial(c tenantCluster, cluster, user string) *client.Client {
	s.t.Helper()
	connection := must.Get(client.Dial(s.t.Context(), c.cluster.addrs, client.WithToken(s.sign(user, cluster))))
	s.t.Cleanup(func() { assert.NoError(s.t, connection.Close()) })
	return connection
}

// runTool runs a tool of standalone on a cluster.
func (s *tenantSite) runTool(c tenantCluster, line string) string {
	s.t.Helper()
	return runCommand(s.t, s.dir, standalone(s.t), c.cluster.connect(c.cluster.addrs, strings.Fields(line)...)...)
}

// findRoom returns the ID of a room that a user has.
func findRoom(c tenantCluster, user, key string) (id string) {
	for _, room := range must.Get(c.ListRooms(context.Background(), &adminpb.ListRoomsRequest{User: user})).Rooms {
		if room.Key == key {
			id = room.Id
		}
	}
	return id
}

// TestMoveTenant follows the five steps of the capacity guide. Ann's page is open
// all the time, and Ben's is offline during the move. Sam returns afterwards,
// to a page that loads his draft only when it is already connected.
func TestMoveTenant(t *testing.T) {
	waits.enter(t)
	ctx := t.Context()
	s, a, b := startTenantSite(t)
	acme := []string{"ann", "ben", "left"}
	for _, user := range append(acme, "sam", "gus") { // Sam supports both tenants
		must.Do(a.EnsureUser(ctx, admin.User{ID: user, DisplayName: user}))
	}
	must.Do(setDisabled(ctx, a.Client, []string{"left"}, true))

	s.runTool(a, "admin ensure-room globex:support gus sam")
	s.runTool(a, "admin ensure-room acme:support ann ben sam")
	s.runTool(a, "admin post key=acme:support welcome --sender sam")
	oldID := findRoom(a, "ann", "acme:support")

	ann, ben, gus := s.open("acme", "ann"), s.open("acme", "ben"), s.open("globex", "gus")
	ann.say("before")
	ben.hasOnce("before")
	gus.waitFor(`globalThis.ui?.session.mirror?.state === "live" && sockets.length > 0`)
	gus.run(`globalThis.troubles = 0;
	  for (const s of sockets) s.addEventListener("close", () => troubles++);
	  ui.session.mirror.subscribe(() => ui.session.mirror.state === "live" || troubles++)`)

	ann.run(`swallowed.add("Send")`)
	setOffline(t, ben, true)
	for _, tab := range []person{ann, ben} {
		tab.say("unsent of " + tab.name)
		tab.sees(".row.pending", "unsent of "+tab.name)
		tab.write(composerField, "draft of "+tab.name)
	}

	sam := s.open("acme", "sam")
	sam.hasOnce("before")
	sam.paste(`[new File(["plan"], "plan.txt")]`)
	sam.storesFiles(1)
	sam.navigate("about:blank")
	annAtSource := s.dial(a, "a", "ann")

	// 1. Lock the users out.
	locked := must.Get(listEnabled(ctx, a.Client, append(acme, "sam", "never seen")))
	assert.Equal(t, []string{"ann", "ben", "sam"}, locked)
	must.Do(setDisabled(ctx, a.Client, locked, true))
	_, err := annAtSource.Send(ctx, client.ToRoom(oldID), client.Draft{Text: "too late"})
	assert.IsError(t, err, client.ErrAccountDisabled)
	ann.misses(composerField, "")
	ann.run(`swallowed.clear()`)
	gus.say("during")

	// 2. Export, and 3. import.
	writeFiles(t, s.dir, map[string]string{"acme.txt": strings.Join(acme, "\n")})
	for line := range strings.Lines(readExamples(t, docs+"howto/tenants.md", "sh")) {
		command, _, _ := strings.Cut(strings.TrimPrefix(line, "./standalone "), " --servers ")
		s.runTool(map[bool]tenantCluster{true: a, false: b}[strings.Contains(line, "a1.example")], command)
	}

	// 4. Change the route, and 5. delete the tenant at the source.
	must.Do(setDisabled(ctx, b.Client, locked, false))
	s.route("acme", "b")
	must.Do(deleteTenantWith(ctx, a.Client, "acme", acme, nil))
	must.Do(setDisabled(ctx, a.Client, []string{"sam"}, false))

	setOffline(t, ben, false)
	for _, tab := range []person{ann, ben} {
		tab.waitFor(`$$("dialog textarea").map((e) => e.value).sort().join() === "draft of %[1]s,unsent of %[1]s"`, tab.name)
		tab.sees("dialog", "The chat has moved")
		tab.screenshot("move-" + tab.name)
		tab.click("dialog button", "Discard")
		tab.hasOnce("before")
		tab.hasTyped("")
		tab.say("after, " + tab.name)
		tab.hasOnce("after, " + tab.name)
	}

	sam.navigate(s.url + "/?tenant=acme&user=sam&badge")
	sam.waitFor(`globalThis.ui?.session.mirror?.state === "live"`)
	sam.run(`document.body.insertAdjacentHTML("beforeend", '<chat-room room-key="acme:support"></chat-room>')`)
	sam.waitFor(`$("dialog textarea")?.value === "plan.txt"`)

	ann.hasOnce("after, ben")
	assert.Equal(t, []string{"welcome", "before", "after, ann", "after, ben"}, ann.sent())
	_, err = b.Post(ctx, client.ToRoom(oldID), client.Draft{Text: "to a stored ID"})
	assert.IsError(t, err, client.ErrNoSuchRoom)
	assert.Equal(t, []string{"sam"}, must.Get(listEnabled(ctx, b.Client, []string{"left", "sam", "gus"})))
	assert.Equal(t, "", findRoom(a, "sam", "acme:support"))

	must.Get(s.dial(a, "a", "sam").Send(ctx, client.ToRoom(findRoom(a, "sam", "globex:support")), client.Draft{Text: "back"}))
	gus.hasOnce("back")
	assert.Equal(t, []string{"during", "back"}, gus.sent())
	gus.expect(`troubles`, "0")
}

// TestMoveTenant_Guide expects that this package has the same functions as the
// example from which readers of the guide copy them.
func TestMoveTenant_Guide(t *testing.T) {
	read := func(name string) string { return string(must.Get(os.ReadFile(name))) }
	source := read("move_test.go") + read("supportdesk_test.go")

	// The first part has the imports, and the second is the example itself.
	functions := strings.Split(read("../../../rpc/admin/exporter/example_test.go"), "\n\n// ")[2:]
	assert.Equal(t, 5, len(functions))
	for _, f := range functions {
		assert.Contains(t, source, f)
	}
}

// listEnabled returns those users who have an account that is not disabled.
func listEnabled(ctx context.Context, host *admin.Client, users []string) (enabled []string, err error) {
	for _, user := range users {
		page, err := host.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: []string{user}})
		if err != nil {
			return nil, err
		}
		if u := page.Users[0]; !u.Deleted && !u.Disabled {
			enabled = append(enabled, user)
		}
	}
	return enabled, nil
}

// setDisabled disables or enables accounts. Call it again after an error.
func setDisabled(ctx context.Context, host *admin.Client, users []string, disabled bool) error {
	for _, user := range users {
		_, err := host.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: user, Disabled: &disabled})
		if err != nil && !errors.Is(err, client.ErrNoSuchUser) { // the export may lack a shared user
			return err
		}
	}
	return nil
}
