//go:build upgrade && unix

package browsertest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path"
	"sync/atomic"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// upgradeTabs has the pages of TestUpgrade, which show the same room. They stay
// open, and never load again.
type upgradeTabs struct {
	fleet  *fleet
	reader *client.Client // of a member whom the pages mention
	room   string
	tabs   []person
}

func newUpgradeTabs(f *fleet) *upgradeTabs {
	ctx := f.t.Context()
	p := &upgradeTabs{fleet: f, reader: f.register("reader")}
	must.Get(p.reader.UpdateAccount(ctx, client.AccountUpdate{DisplayName: new("Ada Lovelace")}))
	p.room = must.Get(p.reader.CreateRoom(ctx, "pages")).ID
	return p
}

// open opens a page with the components of one version, and the JavaScript
// client of another or the same version.
func (p *upgradeTabs) open(ui, jsClient *version) {
	t := p.fleet.t
	name := fmt.Sprintf("%s-ui-%s-client", ui.name, jsClient.name)
	t.Log("open the page", name)
	user := p.fleet.register(name)
	must.Get(user.JoinRoom(t.Context(), "pages"))
	address := p.startBalancer(map[string]*version{"ui.js": ui, "client.js": jsClient})

	tab := openLoggedIn(t, name, user.Token(), address+"/chat/#"+p.room)
	tab.sees(".scroll:not(.opening)", "")
	tab.run(`globalThis.isFirstLoad = true`)
	p.tabs = append(p.tabs, tab)
}

// checkMixedScripts tries a page whose load balancer has taken the two scripts
// from nodes of different versions, and closes it.
func (p *upgradeTabs) checkMixedScripts(ui, jsClient *version) {
	p.open(ui, jsClient)
	p.checkMessages()

	last := len(p.tabs) - 1
	p.tabs[last].navigate("about:blank")
	p.tabs = p.tabs[:last]
}

// startBalancer starts a load balancer, and returns its URL. It takes the given
// files from nodes of their versions, and all else from all nodes in turns.
func (p *upgradeTabs) startBalancer(files map[string]*version) string {
	var turn atomic.Int32
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			addrs := p.fleet.addrsOf(files[path.Base(r.In.URL.Path)])
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = addrs[int(turn.Add(1))%len(addrs)]
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	p.fleet.t.Cleanup(server.Close)
	return server.URL
}

// checkMessages lets each page send a mention, which all pages must show once.
func (p *upgradeTabs) checkMessages() {
	for _, sender := range p.tabs {
		word := newWord()
		sender.say("@Ada Lovelace, " + word)

		for _, tab := range p.tabs {
			tab.sees(".row:not(.pending) .body", word)
			tab.waitFor(`$$(".row .body").filter((e) => e.textContent.includes(%q)).length === 1`, word)
		}
		sender.expect(`globalThis.isFirstLoad`, "true")
		p.checkMention(sender, word)
	}
}

func (p *upgradeTabs) checkMention(sender person, word string) {
	t := sender.t
	var found []client.Message
	for m, err := range p.reader.Search(client.WithConsistency(t.Context(), client.Linearizable), word, client.SearchQuery{}) {
		assert.NoError(t, err)
		found = append(found, m)
	}
	assert.Equal(t, 1, len(found), "the copies of a message of %s", sender.name)
	assert.Equal(t, []string{"reader"}, found[0].Mentions, "the mentions of %s", sender.name)
}

// checkThreadsAndSearch lets each page reply in a thread, and find its reply.
func (p *upgradeTabs) checkThreadsAndSearch() {
	for _, tab := range p.tabs {
		root := newWord()
		tab.say(root)
		tab.openMenu(root, "Reply in thread")
		reply := newWord()
		tab.fill(".pane.thread textarea", reply)
		tab.hasOnce(reply)
		tab.run(`location.hash = %q`, p.room)
		tab.misses(".pane.thread", "")

		tab.click("[aria-label='Search messages']", "")
		tab.fill("chat-search .filter input", reply)
		tab.sees("chat-search mark", reply)
		tab.click("chat-panel button", "Close")
	}
}

// checkLazyModule opens the emoji picker, which a page loads at its first use.
// If no node has the page's version of that module, the page asks for a reload.
func (p *upgradeTabs) checkLazyModule() {
	for _, tab := range p.tabs {
		tab.click("chat-composer button", "Add emoji")
		picker := tab.find("chat-emoji-picker input", "")
		tab.waitFor(`%s || %s`, picker, tab.find("dialog", "reload the page"))
		if !eval[bool](tab.t, tab, "!!"+picker) {
			tab.t.Log(tab.name, "needs a reload for the emoji picker")
		}
		tab.press("Escape")
	}
}
