//go:build linux && (heavy || full)

package proxytest

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"github.com/golang-jwt/jwt/v5"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testsocket"
	"example.com/chat/rpc/chatpb"
)

// TestTenants: haproxy sends the requests and the sockets of each tenant to its
// cluster, which rejects the users of the other cluster.
func TestTenants(t *testing.T) {
	if os.Getenv("CHAT_DEPLOY") != "required" {
		t.Skip("needs haproxy; set CHAT_DEPLOY=required")
	}

	const secret = "one secret for the tokens of all tenants"
	port := testport.One(t)
	d := &deployment{t: t, dir: t.TempDir(), addr: "localhost:" + port}
	pairs := []string{"/etc/chat/", "./", "chat.example", "localhost", ":443", "127.0.0.1:" + port}
	d.writeFile("jwt.secret", secret)
	for _, name := range []string{"a", "b"} { // one node stands for all three
		nodePort := testport.One(t)
		d.startStandalone("--id", name, "--host", "127.0.0.1", "--port", nodePort, "--data-dir", name+"/data",
			"--origins", "https://"+d.addr, "--proxies", "127.0.0.1", "--jwt-secret-file", "jwt.secret", "--jwt-audience", name)
		for i := range 3 {
			pairs = append(pairs, fmt.Sprintf("%s%d.example:8443", name, i+1), net.JoinHostPort("127.0.0.1", nodePort))
		}
	}

	d.localize = strings.NewReplacer(pairs...)
	d.createCertificate()
	d.writeFile("tenants.map", "acme cluster_a\nglobex cluster_b\n")
	d.writeFile("haproxy.cfg", d.readExample("haproxy-tenants.cfg"))
	d.writeFile("main.cfg", haproxyMain)
	d.startProxy("haproxy", "-f", "main.cfg", "-f", "haproxy.cfg")

	claims := jwt.MapClaims{"sub": "ann", "aud": "a", "exp": time.Now().Add(time.Hour).Unix()}
	token := must.Get(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret)))
	for tenant, isHome := range map[string]bool{"acme": true, "globex": false} {
		d.get("https://" + d.addr + "/" + tenant + "/chat/ready")
		config := d.tls.Clone()
		config.NextProtos = []string{"http/1.1"}
		s := must.Get(testsocket.Dial(t.Context(), ws.Dialer{TLSConfig: config, Timeout: waitTimeout},
			"wss://"+d.addr+"/"+tenant+"/chat/socket"))
		must.Get(s.Start("AccountService/GetOwnAccount", &chatpb.GetOwnAccountRequest{}, &chatpb.SocketRequest{Token: &token}))
		failure := must.Get(s.Receive()).GetFailure()
		assert.Equal(t, isHome, failure == nil, "%s: %v", tenant, failure)
		assert.NoError(t, s.Close())
	}

	transport := &http.Transport{TLSClientConfig: d.tls.Clone()}
	defer transport.CloseIdleConnections()
	for _, path := range []string{"/initech/chat/ready", "/acme/readyz"} {
		res := must.Get((&http.Client{Transport: transport}).Get("https://" + d.addr + path))
		assert.NoError(t, res.Body.Close())
		assert.Equal(t, http.StatusNotFound, res.StatusCode, path)
	}

	claims["padding"] = strings.Repeat("x", maxTokenBytes*3/4-200)
	token = must.Get(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret)))
	d.checkToken("/acme/chat/", token, http.StatusOK)
	d.checkLog("/acme/chat/", "files/id?token=confidential")
}
