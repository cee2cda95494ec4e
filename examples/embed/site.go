package main

import (
	"crypto/rand"
	"embed"
	"errors"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"strings"
)

var (
	//go:embed static
	staticFiles embed.FS

	//go:embed page.html
	pageSource string

	page = template.Must(template.New("").Parse(pageSource))
)

// policy is the Content-Security-Policy of the shop. It allows no inline script
// or style, and nothing from another server.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; media-src 'self'; " +
	"connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'; " +
	"require-trusted-types-for 'script'"

// newHandler serves the pages of the shop and the chat, and one cookie
// authenticates the users of both. The protection against other origins is for
// the forms of the shop; the handler of chat protects itself.
//
// With several nodes, put a load balancer in front of them. Browsers then see
// one address, and send the cookie to each node.
func (s *shop) newHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.servePage)
	mux.HandleFunc("GET /messages", s.requireUser(s.servePage))
	mux.HandleFunc("GET /orders/{id}", s.requireUser(s.servePage))
	mux.Handle("GET /static/", http.FileServerFS(staticFiles))
	mux.HandleFunc("POST /login", s.logIn)
	mux.HandleFunc("POST /logout", logOut)
	mux.HandleFunc("POST /orders", s.requireUser(s.serveOrder))
	mux.HandleFunc("POST /orders/{id}/offers", s.orderAPI(s.makeOffer))
	mux.HandleFunc("POST /orders/{id}/accept", s.orderAPI(s.acceptOffer))
	mux.HandleFunc("POST /orders/{id}/close", s.orderAPI(s.closeOrder))
	mux.HandleFunc("POST /orders/{id}/reopen", s.orderAPI(s.reopenOrder))
	mux.HandleFunc("POST /translate", s.api(translate))
	mux.HandleFunc("POST /help", s.api(s.serveHelp))
	s.addChat(mux)
	return http.NewCrossOriginProtection().Handler(withCookie(mux))
}

// requireUser redirects visitors who are not logged in to the form.
func (s *shop) requireUser(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := s.currentUser(r.Context()); err != nil {
			http.Redirect(w, r, "/", http.StatusSeeOther)
			return
		}
		next(w, r)
	}
}

// servePage shows a form to log in, the catalog, an order or all messages.
func (s *shop) servePage(w http.ResponseWriter, r *http.Request) {
	u, _ := s.currentUser(r.Context()) // a visitor has no ID
	data := map[string]any{
		"Path":     r.URL.Path,
		"User":     u,
		"IsSeller": u.ID == seller.ID,
		"Users":    users,
		"Catalog":  catalog,
		"Orders":   s.orders.of(u),

		"IdempotencyKey": rand.Text(), // so that a double click places one order
	}
	if id := r.PathValue("id"); id != "" {
		o, found := s.orders.find(u, id)
		if !found {
			http.Error(w, errNoSuchOrder.text, errNoSuchOrder.status)
			return
		}
		data["Order"] = o
	}

	w.Header().Set("Cache-Control", "no-store") // or Back shows the page to the next user
	w.Header().Set("Content-Security-Policy", policy)
	_ = page.Execute(w, data) // fails if the browser has disconnected
}

// serveHelp creates the conversation with the assistant. The popup calls it when
// it first opens, so a page view stores no room.
func (s *shop) serveHelp(_ http.ResponseWriter, r *http.Request, u user) error {
	return s.openHelp(r.Context(), u)
}

// logIn stands for the identity provider, and asks for no password.
func (s *shop) logIn(w http.ResponseWriter, r *http.Request) {
	u := findUser(r.FormValue("user"))
	if u.ID == "" {
		http.Error(w, "no such user", http.StatusForbidden)
		return
	}

	token, err := s.newToken(u)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}

	http.SetCookie(w, &http.Cookie{
		Name:     tokenCookie,
		Value:    token,
		Path:     "/",
		HttpOnly: true,
		SameSite: http.SameSiteLaxMode,
		Secure:   !isLocalHTTP(r),
	})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// logOut removes the cookie. Like any JWT, its token is valid until it expires.
func logOut(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: tokenCookie, Path: "/", MaxAge: -1, HttpOnly: true, Secure: !isLocalHTTP(r)})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// isLocalHTTP reports whether the browser has opened the shop on its own machine
// without HTTPS. Safari drops a secure cookie there.
func isLocalHTTP(r *http.Request) bool {
	// A proxy that terminates TLS may also call the shop as localhost.
	isProxiedTLS := strings.HasPrefix(r.Header.Get("Origin"), "https:") || r.Header.Get("X-Forwarded-Proto") == "https"
	if r.TLS != nil || isProxiedTLS {
		return false
	}

	host := (&url.URL{Host: r.Host}).Hostname()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

func (s *shop) serveOrder(w http.ResponseWriter, r *http.Request) {
	switch id, err := s.placeOrder(r.Context(), r.FormValue("item"), r.FormValue("idempotency-key")); {
	case errors.Is(err, errNoSuchItem):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		http.Redirect(w, r, "/orders/"+id, http.StatusSeeOther)
	}
}
