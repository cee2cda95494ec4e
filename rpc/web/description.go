package web

import (
	"cmp"
	_ "embed"
	"fmt"
	"net/http"
	"strings"
)

// description is the OpenAPI document of all methods without streams. make
// generate builds it from the schema.
//
//go:embed openapi.yaml
var description []byte

// serveDescription serves the OpenAPI document, with the path under which the
// application serves this handler.
func serveDescription(w http.ResponseWriter, r *http.Request) {
	uri, _, _ := strings.Cut(r.RequestURI, "?")
	basePath := cmp.Or(strings.TrimSuffix(uri, "/openapi.yaml"), "/")
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = fmt.Fprintf(w, "basePath: %q\n", basePath) // fails if the caller has disconnected
	// Fprintf would hold a copy of the document for as long as the caller takes
	// to read.
	_, _ = w.Write(description)
}
