package main

import (
	"errors"
	"html/template"
	"net/http"
	"slices"
)

// newHandler serves the pages of the shop and the chat, and one cookie
// authenticates the users of both. The protection against other origins is for
// the forms of the shop; the handler of chat protects itself.
//
// With several nodes, put a load balancer in front of them. Browsers then see
// one address, and send the cookie to each node.
func (s *shop) newHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.serveShop)
	mux.HandleFunc("POST /login", s.logIn)
	mux.HandleFunc("POST /logout", logOut)
	mux.HandleFunc("POST /orders", s.requireUser(s.serveOrder))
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
{{if .User.ID}}
<form method="post" action="/orders"><button name="item" value="a book">Order a book</button></form>
<form method="post" action="/logout"><button>Log out {{.User.Name}}</button></form>
<iframe src="/messages/" title="Messages"></iframe>
{{else}}
<form method="post" action="/login">
{{range .Users}}<button name="user" value="{{.ID}}">Log in as {{.Name}}</button> {{end}}
</form>
{{end}}
`))

func (s *shop) serveShop(w http.ResponseWriter, r *http.Request) {
	u, _ := s.currentUser(r.Context())                                 // a visitor has no ID
	_ = shopPage.Execute(w, map[string]any{"User": u, "Users": users}) // fails if the browser has disconnected
}

// logIn stands for the identity provider, and asks for no password.
func (s *shop) logIn(w http.ResponseWriter, r *http.Request) {
	i := slices.IndexFunc(users, func(u user) bool { return u.ID == r.FormValue("user") })
	if i < 0 {
		http.Error(w, "no such user", http.StatusForbidden)
		return
	}
	token, err := s.newToken(users[i])
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: tokenCookie, Value: token, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: true, // needs HTTPS, or localhost and a browser other than Safari
	})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// logOut removes the cookie. Like any JWT, its token is valid until it expires.
func logOut(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: tokenCookie, Path: "/", MaxAge: -1, HttpOnly: true, Secure: true})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (s *shop) serveOrder(w http.ResponseWriter, r *http.Request) {
	switch _, err := s.placeOrder(r.Context(), r.FormValue("item")); {
	case errors.Is(err, errNoSuchItem):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		// No Content makes the browser keep the page. The confirmation arrives
		// in the chat.
		w.WriteHeader(http.StatusNoContent)
	}
}
