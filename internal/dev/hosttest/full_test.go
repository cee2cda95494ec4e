//go:build full

package hosttest

import (
	"net/http"
	"testing"

	"github.com/alecthomas/assert/v2"
	consul "github.com/hashicorp/consul/api"
	"github.com/pocketbase/pocketbase/apis"
	"github.com/pocketbase/pocketbase/core"
	_ "github.com/pocketbase/pocketbase/migrations"
	"github.com/zeromicro/go-zero/core/conf"
	"github.com/zeromicro/go-zero/rest"

	"example.com/chat"
)

func TestPocketBase(t *testing.T) {
	t.Parallel()
	app := core.NewBaseApp(core.BaseAppConfig{DataDir: t.TempDir()})
	assert.NoError(t, app.Bootstrap())
	app.Settings().Logs.MaxDays = 0 // the request log would outlive the database
	t.Cleanup(func() { assert.NoError(t, app.ResetBootstrapState()) })

	router, err := apis.NewRouter(app)
	assert.NoError(t, err)
	router.Bind(apis.CORS(apis.CORSConfig{}), apis.Gzip())
	router.Any("/chat/{path...}", apis.WrapStdHandler(newHandler(t)))
	router.GET("/shop", apis.WrapStdHandler(http.HandlerFunc(serveShop)))
	mux, err := router.BuildMux()
	assert.NoError(t, err)

	url := serve(t, mux)
	checkTunnel(t, url, false)
	checkHTTP(t, url)
}

// TestGoZero changes the global logger and tracer, so it is not parallel.
func TestGoZero(t *testing.T) {
	// These are the defaults, except that a busy machine sheds no load. The
	// port is required, but not used.
	var config rest.RestConf
	assert.NoError(t, conf.LoadFromJsonBytes([]byte(`{"Name":"shop","Port":0,"CpuThreshold":0,"Log":{"Level":"severe"}}`), &config))
	server, err := rest.NewServer(config)
	assert.NoError(t, err)

	handler := newHandler(t)
	for _, path := range []string{"/chat/:a", "/chat/:a/:b"} { // the router has no wildcard
		for _, method := range []string{"GET", "POST", "PUT"} {
			server.AddRoute(rest.Route{Method: method, Path: path, Handler: handler.ServeHTTP})
		}
	}
	server.AddRoute(rest.Route{Method: "GET", Path: "/shop", Handler: serveShop})
	routes, err := rest.NewServerless(server)
	assert.NoError(t, err)

	url := serve(t, http.HandlerFunc(routes.Serve))
	checkTunnel(t, url, false)
	checkHTTP(t, url)
}

// TestConsul: the client of Consul shares modules with raft and memberlist, so
// the main risk is that this file does not build.
func TestConsul(t *testing.T) {
	t.Parallel()
	_, err := consul.NewClient(consul.DefaultConfig())
	assert.NoError(t, err)
	startNode(t, chat.Options{})
}
