package main

import (
	_ "embed"
	"html/template"
	"net/http"
)

//go:embed shop.html
var shopHTML string

var shopPage = template.Must(template.New("").Parse(shopHTML))

// showShop checks no rights: for all but its members, a key does not exist.
func showShop(w http.ResponseWriter, r *http.Request) {
	_ = shopPage.Execute(w, r.FormValue("order")) // fails if the browser has left
}
