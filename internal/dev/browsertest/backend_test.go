package browsertest

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

// startServer runs a program for Node.js until stop is called or the test ends.
func startServer(t *testing.T, dir, addr string, env []string, args ...string) (stop func()) {
	t.Helper()
	cmd := exec.Command("node", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	server := testproc.StartGroup(t, cmd) // it may have a child such as esbuild

	waitUntil(t, args[0]+" listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return false
		}
		return conn.Close() == nil
	})
	return server.Kill
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		assert.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}

// TestBackend runs the backend and the page of the how-to on another origin
// than the nodes. The user chats through deployments of the backend and, with
// tokens of ten seconds, through kill -9 of each node.
func TestBackend(t *testing.T) {
	waits.enter(t)
	profile := newProfile(t)
	dir := t.TempDir()
	source := readExamples(t, docs+"howto/backend.md", "js")

	secrets := map[string]string{
		"jwt-secret":     rand.Text() + rand.Text(),
		"host-key":       rand.Text() + rand.Text(),
		"webhook-secret": "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text())),
	}
	writeFiles(t, dir, secrets)
	writeFiles(t, dir, map[string]string{
		"package.json":      "{}",
		"backend.mjs":       source,
		"public/index.html": readExamples(t, docs+"howto/backend.md", "html"),
	})
	installPackage(t, dir, "express@5.3.0", "jose@6.3.3", "standardwebhooks@1.4.2")

	port := testport.One(t)
	addr := "localhost:" + port
	args := []string{"--origins", "http://" + addr, "--webhook", "http://" + addr + "/webhook"}
	env := []string{"PORT=" + port}
	for name, secret := range secrets {
		args = append(args, "--"+name+"-file", filepath.Join(dir, name))
		env = append(env, "CHAT_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))+"="+secret)
	}
	c := startCluster(t, args...)

	env = append(env, "CHAT_URLS=http://"+strings.Join(c.addrs, "/chat,http://")+"/chat")
	deploy := func(tokenLife string) (stop func()) {
		return startServer(t, dir, addr, append(env, "TOKEN_LIFE="+tokenLife), "backend.mjs")
	}

	stop := deploy("15m")
	ann := person{profile.openTab(t, "http://"+addr), t, "ann"}
	ann.hasOnce("The order is placed.")

	questions := 0
	ask := func() {
		t.Helper()
		questions++
		ann.fill(composerField, fmt.Sprintf("question %d?", questions))
		ann.sees(".row:not(.pending) .body", fmt.Sprintf("question %d?", questions))
	}
	waitForAnswers := func() {
		t.Helper()
		waitUntil(t, "each question has one answer", func() bool {
			return strings.Count(strings.Join(ann.sent(), "\n"), "Sam will answer soon.") == questions
		})
	}

	ask()
	waitForAnswers()
	ann.sees(".row", "Sam's Books")

	ann.waitFor(`sockets.some((s) => s.readyState === WebSocket.OPEN)`)
	ann.run(`globalThis.closes = 0; for (const s of sockets) s.addEventListener("close", () => closes++)`)
	deployments := heavy.Choose(2, 10)
	for i := range deployments {
		stop()
		if i == deployments-1 {
			ask() // while the backend is down
		}
		stop = deploy("15m")
	}
	waitForAnswers()
	ann.expect(`closes`, "0")

	stop()
	deploy("10s")
	ann.reload()
	ann.hasOnce("The order is placed.")
	questions = 0 // the page has placed another order
	rejectionTime := time.Now().Add(15 * time.Second)

	ann.run(`const canvas = new OffscreenCanvas(64, 64);
	  canvas.getContext("2d").fillRect(0, 0, 32, 32);
	  globalThis.photo = new File([await canvas.convertToBlob()], "photo.png", { type: "image/png" })`)
	ann.paste("[photo]") // the next question is its caption

	for i := range 3 {
		restart := c.kill(t, fmt.Sprint("node", i+1))
		ask()
		waitForAnswers()
		restart()
		if i == 0 {
			ann.waitFor(`$$(".row img").some((image) => image.naturalWidth > 0)`)
			time.Sleep(time.Until(rejectionTime)) // until the nodes reject the first token
		}
	}

	ann.screenshot("backend")
	ann.expect(`performance.getEntriesByName(location.origin + "/token").length > 1`, "true")

	// The application's logout removes the push token of this browser.
	ann.run(`const ui = await import("%s/chat/ui.js");
	  await ui.session.client.accounts.updateSession({ pushToken: "browser" });
	  const request = fetch;
	  globalThis.fetch = async (url, options) => {
	    const response = await request(url, options);
	    if (/UpdateSession/.test(url) && response.ok) globalThis.sessionUpdate = await new Response(options.body).text();
	    return response;
	  };
	  await ui.logout()`, c.url)
	ann.expect(isRemoval+` && sessionUpdate.includes("browser")`, "true")
}

// oidcProvider signs access tokens with the first of the keys that its
// arguments name, and keeps each key in a file.
const oidcProvider = `import { generateKeyPairSync } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import Provider from "oidc-provider";

const [addr, ...ids] = process.argv.slice(2);
const keys = ids.map((kid) => {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  if (!existsSync(kid)) writeFileSync(kid, JSON.stringify({ ...privateKey.export({ format: "jwk" }), kid }));
  return JSON.parse(readFileSync(kid));
});
const getResourceServerInfo = (_, audience) => ({ scope: "", audience, accessTokenFormat: "jwt", jwt: { sign: { alg: "ES256", kid: ids[0] } } });
new Provider("http://" + addr, {
  jwks: { keys },
  clients: [{ client_id: "ann", client_secret: "secret", grant_types: ["client_credentials"], redirect_uris: [], response_types: [],
    id_token_signed_response_alg: "ES256" }],
  features: { clientCredentials: { enabled: true }, devInteractions: { enabled: false }, resourceIndicators: { getResourceServerInfo } },
}).listen(addr.split(":")[1], "127.0.0.1");
`

// TestOIDC: the nodes accept the tokens of a real provider, follow a rotation
// of its key, and continue while it is down.
func TestOIDC(t *testing.T) {
	waits.enter(t)
	needBrowser(t) // and with it Node.js

	dir := t.TempDir()
	addr := testport.Addr(t)
	writeFiles(t, dir, map[string]string{"package.json": "{}", "provider.mjs": oidcProvider})
	runCommand(t, dir, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", "oidc-provider@9.17.0")
	stop := startServer(t, dir, addr, nil, "provider.mjs", addr, "old")
	c := startCluster(t, "--jwt-keys", "http://"+addr+"/jwks", "--jwt-issuer", "http://"+addr, "--jwt-audience", "urn:shop")

	newToken := func(audience string) string {
		res, err := http.PostForm("http://ann:secret@"+addr+"/token", url.Values{"grant_type": {"client_credentials"}, "resource": {audience}})
		assert.NoError(t, err)
		defer res.Body.Close()

		var body map[string]any
		assert.NoError(t, json.NewDecoder(res.Body).Decode(&body))
		assert.NotZero(t, body["access_token"], "%v", body)
		return body["access_token"].(string)
	}

	// call retries as a client does.
	call := func(token string) (response string) {
		waitUntil(t, "the node has decided", func() bool {
			r, _ := http.NewRequest(http.MethodPost, c.url+"/chat/raftchat.v1.AccountService/GetOwnAccount", strings.NewReader("{}"))
			r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
			res, err := http.DefaultClient.Do(r)
			assert.NoError(t, err)
			defer res.Body.Close()

			body, err := io.ReadAll(res.Body)
			response = string(body)
			return err == nil && res.StatusCode != http.StatusServiceUnavailable
		})
		return response
	}

	old := newToken("urn:shop")
	assert.Contains(t, call(old), `"ann"`)
	assert.Contains(t, call(newToken("urn:blog")), "invalid audience")

	stop()
	stop = startServer(t, dir, addr, nil, "provider.mjs", addr, "next")
	next := newToken("urn:shop")
	unused := newToken("urn:shop")
	assert.Contains(t, call(next), `"ann"`)
	assert.Contains(t, call(old), "does not have the key")

	stop()
	assert.Contains(t, call(unused), `"ann"`)
}
