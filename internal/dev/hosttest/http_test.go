package hosttest

import (
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/gin-contrib/gzip"
	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	chimiddleware "github.com/go-chi/chi/v5/middleware"
	"github.com/go-chi/cors"
	kratoshttp "github.com/go-kratos/kratos/v2/transport/http"
	"github.com/gorilla/handlers"
	"github.com/klauspost/compress/gzhttp"
	"github.com/labstack/echo/v5"
	echomiddleware "github.com/labstack/echo/v5/middleware"
	"go.uber.org/fx"

	"example.com/chat"
)

func newGin(h http.Handler) http.Handler {
	r := gin.New()
	r.Use(gin.LoggerWithWriter(io.Discard), gin.Recovery(), gzip.Gzip(gzip.DefaultCompression))
	r.Any("/chat/*path", gin.WrapH(h))
	r.GET("/shop", gin.WrapF(serveShop))
	return r
}

func newEcho(h http.Handler) http.Handler {
	e := echo.New()
	e.Use(echomiddleware.Recover(), echomiddleware.RequestID(), echomiddleware.Secure(), echomiddleware.CORS("*"),
		echomiddleware.Gzip(), echomiddleware.BodyLimit(2<<20), echomiddleware.ContextTimeout(2*time.Second))
	e.Any("/chat/*", echo.WrapHandler(h))
	e.GET("/shop", echo.WrapHandler(http.HandlerFunc(serveShop)))
	return e
}

func newChi(h http.Handler) http.Handler {
	r := chi.NewRouter()
	r.Use(chimiddleware.RequestID, chimiddleware.RealIP, chimiddleware.Recoverer,
		chimiddleware.RequestLogger(&chimiddleware.DefaultLogFormatter{Logger: log.New(io.Discard, "", 0)}),
		cors.AllowAll().Handler, chimiddleware.Compress(5), chimiddleware.Timeout(2*time.Second))
	r.Mount("/chat", h)
	r.Get("/shop", serveShop)
	return r
}

type silentFlusher struct{ http.ResponseWriter }

func (silentFlusher) Flush() {}

func TestHTTP(t *testing.T) {
	gin.SetMode(gin.ReleaseMode)
	t.Parallel()
	for name, newApplication := range map[string]func(http.Handler) http.Handler{
		"gin":  newGin,
		"echo": newEcho,
		"chi":  newChi,
		"Kratos": func(h http.Handler) http.Handler {
			s := kratoshttp.NewServer() // gives each request one second
			s.HandlePrefix("/chat/", h)
			s.HandleFunc("/shop", serveShop)
			return s
		},
		"gorilla": func(h http.Handler) http.Handler {
			return handlers.LoggingHandler(io.Discard, handlers.ProxyHeaders(handlers.CompressHandler(newMux(h))))
		},
		"gzhttp":         func(h http.Handler) http.Handler { return gzhttp.GzipHandler(newMux(h)) },
		"TimeoutHandler": func(h http.Handler) http.Handler { return http.TimeoutHandler(newMux(h), 2*time.Second, "") },
		// Here, the Flush of gin does nothing, and its Hijack panics.
		"gin in TimeoutHandler": func(h http.Handler) http.Handler {
			return http.TimeoutHandler(newGin(h), 2*time.Second, "")
		},
		"logger": func(h http.Handler) http.Handler {
			return newMux(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				h.ServeHTTP(struct{ http.ResponseWriter }{w}, r)
			}))
		},
		"silent Flush": func(h http.Handler) http.Handler {
			return newMux(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(silentFlusher{w}, r) }))
		},
		"buffer": func(h http.Handler) http.Handler {
			return newMux(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				buffer := httptest.NewRecorder()
				h.ServeHTTP(buffer, r)
				maps.Copy(w.Header(), buffer.Header())
				w.WriteHeader(buffer.Code)
				_, _ = buffer.Body.WriteTo(w)
			}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := serve(t, newApplication(newHandler(t)))
			checkTunnel(t, url, name == "buffer" || strings.Contains(name, "TimeoutHandler"))
			checkHTTP(t, url)
		})
	}
}

// TestChi_ProxyAndCORS: RealIP hides the address of the proxy, and the CORS
// middleware does not open the chat to other origins.
func TestChi_ProxyAndCORS(t *testing.T) {
	t.Parallel()
	url := serve(t, newChi(startNode(t, chat.Options{TrustedProxies: []string{"127.0.0.1"}}).Handler("/chat/")))
	for origin, want := range map[string]string{url: `"alice"`, "https://other.example": "AllowOrigin"} {
		r, err := http.NewRequest("POST", url+"/chat/raftchat.v1.AccountService/Register",
			strings.NewReader(fmt.Sprintf(`{"name":"alice","password":%q}`, password)))
		assert.NoError(t, err)
		r.Header = http.Header{"Content-Type": {"application/json"}, "X-Forwarded-For": {"203.0.113.7"}, "Origin": {origin}}

		res, err := http.DefaultClient.Do(r)
		assert.NoError(t, err)
		if got, err := io.ReadAll(res.Body); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("from %s: got %s, %v, want %s", origin, got, err, want)
		}
		assert.NoError(t, res.Body.Close())
	}
}

// TestForgedAddress: these middlewares take the first address in
// X-Forwarded-For, which the client has written. That must not lift the rate
// limit for registrations.
func TestForgedAddress(t *testing.T) {
	t.Parallel()
	handler := startNode(t, chat.Options{
		TrustedProxies: []string{"192.0.2.1"},
		Limits:         chat.Limits{RegistrationsPerHour: 1},
	}).Handler("/")

	users := 0
	for name, h := range map[string]http.Handler{"gorilla": handlers.ProxyHeaders(handler), "chi": chimiddleware.RealIP(handler)} {
		for _, forged := range []string{"127.0.0.%d", "127.0.0.%d:5"} {
			var w *httptest.ResponseRecorder
			for range 3 {
				users++
				r := httptest.NewRequest("POST", "https://shop.example/raftchat.v1.AccountService/Register",
					strings.NewReader(fmt.Sprintf(`{"name":"user%d","password":%q}`, users, password)))
				r.Header.Set("Content-Type", "application/json")
				r.Header.Set("X-Forwarded-For", fmt.Sprintf(forged, users)+", 203.0.113.7")
				w = httptest.NewRecorder()
				h.ServeHTTP(w, r)
			}

			if w.Code != http.StatusTooManyRequests {
				t.Errorf("%s with %s: got %d %s", name, forged, w.Code, w.Body)
			}
		}
	}
}

// TestFx: fx stops the HTTP server before the node on which it depends. An open
// event stream must not block that.
func TestFx(t *testing.T) {
	t.Parallel()
	l := listen(t)
	app := fx.New(fx.NopLogger,
		fx.Provide(func(life fx.Lifecycle) *chat.Node {
			node := startNode(t, chat.Options{Authenticator: asAlice, PublicDirectory: true})
			life.Append(fx.StopHook(node.Close))
			return node
		}),
		fx.Invoke(func(life fx.Lifecycle, node *chat.Node) {
			server := &http.Server{Handler: newMux(node.Handler("/chat/")), ReadHeaderTimeout: time.Minute}
			life.Append(fx.StartStopHook(func() { go func() { _ = server.Serve(l) }() }, server.Shutdown))
		}))

	assert.NoError(t, app.Start(t.Context()))
	url := "http://" + l.Addr().String()
	checkHTTP(t, url)

	events, err := http.Get(url + "/chat/events")
	assert.NoError(t, err)
	defer func() { _ = events.Body.Close() }()

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	assert.NoError(t, app.Stop(ctx))
	if got, err := io.ReadAll(events.Body); err != nil || !strings.Contains(string(got), "event: end") {
		t.Errorf("the stream has ended with %q, %v", got, err)
	}
}
