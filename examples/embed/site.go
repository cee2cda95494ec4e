package main

import (
	"encoding/json"
	"html/template"
	"net/http"
	"strings"

	"example.com/chat"
	"example.com/chat/examples/page"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/web"
)

// site is the web site of the shop.
type site struct {
	node     *chat.Node
	sessions *sessionStore
	orders   *orderService
}

// newHandler serves the pages of the shop and the chat, and one middleware
// authenticates the users of both. The protection against other origins is for
// the forms of the shop; the handler of chat protects itself.
//
// With several nodes, put a load balancer in front of them. Browsers then see
// one address, and send the cookie to each node.
func (s *site) newHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.serveShop)
	mux.HandleFunc("POST /login", s.signIn)
	mux.HandleFunc("POST /logout", requireUser(s.signOut))
	mux.HandleFunc("POST /orders", requireUser(s.placeOrder))
	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(s.node, web.Options{})))
	mux.HandleFunc("/messages/", requireUser(http.StripPrefix("/messages", page.Handler()).ServeHTTP))
	mux.HandleFunc("GET /messages/session.json", requireUser(serveUser))
	return http.NewCrossOriginProtection().Handler(s.sessions.middleware(mux))
}

// requireUser redirects visitors who are not logged in to the form.
func requireUser(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := userFromContext(r.Context()); err != nil {
			http.Redirect(w, r, "/", http.StatusSeeOther)
			return
		}
		next(w, r)
	}
}

// shopPage shows a form to log in, or the shop and the chat of the user.
var shopPage = template.Must(template.New("").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>Shop</title>
<style>
body { font: 16px system-ui; max-width: 60rem; margin: 2rem auto; padding: 0 1rem }
form { display: inline }
iframe { width: 100%; height: 32rem; margin-top: 1rem; border: 1px solid gray }
</style>
<h1>Shop</h1>
{{if .}}
<form method="post" action="/orders"><button name="item" value="a book">Order a book</button></form>
<form method="post" action="/logout"><button>Log out {{.}}</button></form>
<iframe src="/messages/" title="Messages"></iframe>
{{else}}
<form method="post" action="/login">
<label>Name <input name="user" placeholder="alice" required maxlength="64" pattern="\w+" autocapitalize="none"></label>
<button>Log in</button>
</form>
{{end}}
`))

func (s *site) serveShop(w http.ResponseWriter, r *http.Request) {
	user, _ := userFromContext(r.Context())
	_ = shopPage.Execute(w, user) // fails if the browser has disconnected
}

// serveUser tells the chat page who is logged in.
func serveUser(w http.ResponseWriter, r *http.Request) {
	user, _ := userFromContext(r.Context())
	w.Header().Set("Cache-Control", "no-store")
	// fails if the browser has disconnected
	_ = json.NewEncoder(w).Encode(map[string]string{"user": user})
}

func (s *site) signIn(w http.ResponseWriter, r *http.Request) {
	user := strings.ToLower(r.FormValue("user")) // chat tells Alice and alice apart
	http.SetCookie(w, &http.Cookie{
		Name: sessionCookie, Value: s.sessions.signIn(user), Path: "/",
		HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: true, // needs HTTPS, or localhost and a browser other than Safari
	})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// signOut ends the session of the browser. An open event stream would notice
// that only after up to a minute, so signOut also ends the user's chat sessions
// on all nodes. The other browsers and apps of the user then authenticate
// again, and continue.
func (s *site) signOut(w http.ResponseWriter, r *http.Request) {
	user, _ := userFromContext(r.Context())
	cookie, _ := r.Cookie(sessionCookie)
	s.sessions.signOut(cookie.Value)
	_, err := s.node.Admin().UpdateAccount(r.Context(), &adminpb.UpdateAccountRequest{User: user, EndSessions: true})
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (s *site) placeOrder(w http.ResponseWriter, r *http.Request) {
	if _, err := s.orders.placeOrder(r.Context(), r.FormValue("item")); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	// No Content makes the browser keep the page. The confirmation arrives in
	// the chat.
	w.WriteHeader(http.StatusNoContent)
}
