package web

import (
	"cmp"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

var (
	// script is the JavaScript client as one ES module. make client builds it
	// from the directory client.
	//
	//go:embed client.js
	script []byte

	scriptETag = fmt.Sprintf(`"%x"`, sha256.Sum256(script))

	// adminScript is the module of the JavaScript client for operators.
	//
	//go:embed admin.js
	adminScript []byte

	adminScriptETag = fmt.Sprintf(`"%x"`, sha256.Sum256(adminScript))

	// description is the OpenAPI document of all methods without streams. make
	// generate builds it from the schema.
	//
	//go:embed openapi.yaml
	description []byte
)

// Script returns a handler that serves only the JavaScript client. It is for a
// program that serves web pages and runs no node, because [NewHandler] serves
// the client too. For a path that ends with /admin.js, the handler serves the
// module for operators, and for any other path it serves client.js.
func Script() http.Handler { return http.HandlerFunc(serveScript) }

func serveScript(w http.ResponseWriter, r *http.Request) {
	content, etag := script, scriptETag
	if strings.HasSuffix(r.URL.Path, "/admin.js") {
		content, etag = adminScript, adminScriptETag
	}
	w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache") // use the copy only if it has the same ETag
	w.Header().Set("ETag", etag)
	if strings.Contains(r.Header.Get("If-None-Match"), etag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	// http.ServeContent would hold a buffer of 32 KiB for as long as the caller
	// takes to read.
	_, _ = w.Write(content)
}

// serveDescription serves the OpenAPI document, with the path under which the
// host program serves this handler.
func serveDescription(w http.ResponseWriter, r *http.Request) {
	path, _, _ := strings.Cut(r.RequestURI, "?")
	basePath := cmp.Or(strings.TrimSuffix(path, "/openapi.yaml"), "/")
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = fmt.Fprintf(w, "basePath: %q\n", basePath) // fails if the caller has disconnected
	// Fprintf would hold a copy of the document for as long as the caller takes
	// to read.
	_, _ = w.Write(description)
}
