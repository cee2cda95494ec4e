package main

import (
	"io"
	"net/http"
	"strings"
)

// phraseBook stands for a translation service. It knows only these sentences,
// and the page says so.
var phraseBook = map[string]string{
	"hallo":                       "Hello",
	"vielen dank":                 "Thank you very much",
	"wann kommt mein paket":       "When will my parcel arrive?",
	"hola":                        "Hello",
	"muchas gracias":              "Thank you very much",
	"cuándo llega mi paquete":     "When will my parcel arrive?",
	"bonjour":                     "Hello",
	"merci beaucoup":              "Thank you very much",
	"quand mon colis arrive-t-il": "When will my parcel arrive?",
}

// translate responds with a text in English; see static/translate.js.
func translate(w http.ResponseWriter, r *http.Request, _ user) error {
	english, found := phraseBook[strings.ToLower(strings.Trim(r.FormValue("text"), " ¿¡?!."))]
	if !found {
		return rejection{http.StatusNotFound, "This demo has only a phrase book. Try “Wann kommt mein Paket?”"}
	}
	_, _ = io.WriteString(w, english) // fails if the browser has disconnected
	return nil
}
