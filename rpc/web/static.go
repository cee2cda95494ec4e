package web

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
)

// Static returns a handler for files that never change while the program runs,
// such as those of an [embed.FS]. Unlike [http.FileServerFS], it compresses
// them with gzip, and gives them an ETag. It does both at the first request for
// a file, and keeps the results in memory. So create the handler only once.
// If there is a file NAME.br, it must have the content of NAME in the format
// Brotli, and browsers that accept this format receive it in place of NAME.
//
// Browsers check their copy before each use. A path that ends with a slash stands
// for its index.html. The handler lists no directories, and ignores ranges.
func Static(fsys fs.FS) http.Handler { return newStaticFiles(fsys) }

// staticFiles has a function for each path, which loads the file only once.
type staticFiles map[string]func() (*staticFile, error)

func newStaticFiles(fsys fs.FS) staticFiles {
	files := staticFiles{}
	// A file that cannot be listed gets the status 404, like a missing file.
	_ = fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[name] = sync.OnceValues(func() (*staticFile, error) { return loadStaticFile(fsys, name) })
		}
		return nil
	})
	return files
}

func (s staticFiles) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.serve(w, r, "no-cache") // use the copy only if it has the same ETag
}

// serve gives a file the header Cache-Control, but not an error or a redirect.
func (s staticFiles) serve(w http.ResponseWriter, r *http.Request, cacheControl string) {
	forbidCaching(w)

	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == "" || strings.HasSuffix(name, "/") {
		name += "index.html"
	}

	switch load := s[name]; {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		rejectStatic(w, http.StatusMethodNotAllowed)
	case load != nil:
		if f, err := load(); err != nil {
			rejectStatic(w, http.StatusInternalServerError)
		} else {
			w.Header().Set("Cache-Control", cacheControl)
			f.serve(w, r)
		}
	case s[name+"/index.html"] != nil:
		// http.Redirect would make the path absolute, and lose a prefix that
		// the application has stripped.
		w.Header().Set("Location", "./"+path.Base(name)+"/")
		w.WriteHeader(http.StatusMovedPermanently)
	default:
		rejectStatic(w, http.StatusNotFound)
	}
}

func rejectStatic(w http.ResponseWriter, status int) { http.Error(w, http.StatusText(status), status) }

// forbidCaching begins each response, and a route that allows caching sets the
// header again. Servers of single-page applications often set max-age for all
// paths. A browser would then keep an old script after an upgrade, or an error,
// and a shared cache could keep the data of a user.
func forbidCaching(w http.ResponseWriter) { w.Header().Set("Cache-Control", "no-store") }

// staticFile is a file that is ready to be sent.
type staticFile struct {
	mediaType string
	etag      string // with quotation marks
	content   []byte
	gzip      []byte // nil if it saves too little
	brotli    []byte // nil without a file NAME.br
}

// mediaTypes has the types on which browsers insist. Package mime reads its
// types from the operating system, where they can be missing or wrong.
var mediaTypes = map[string]string{
	".js":          "text/javascript; charset=utf-8",
	".css":         "text/css; charset=utf-8",
	".webmanifest": "application/manifest+json",
}

func loadStaticFile(fsys fs.FS, name string) (*staticFile, error) {
	content, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, err
	}

	ext := path.Ext(name)
	hash := sha256.Sum256(content)
	f := &staticFile{
		mediaType: cmp.Or(mediaTypes[ext], mime.TypeByExtension(ext), http.DetectContentType(content)),
		etag:      fmt.Sprintf(`"%x"`, hash[:16]),
		content:   content,
	}

	var b bytes.Buffer
	// The level is valid, and a write to a buffer cannot fail.
	z, _ := gzip.NewWriterLevel(&b, gzip.BestCompression)
	_, _ = z.Write(content)
	_ = z.Close()
	if b.Len() < len(content)*9/10 {
		f.gzip = bytes.Clone(b.Bytes())
	}

	if compressed, err := fs.ReadFile(fsys, name+".br"); err == nil {
		f.brotli = compressed
	}
	return f, nil
}

func (f *staticFile) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("ETag", "W/"+f.etag) // weak, because all encodings have it
	h.Add("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("If-None-Match"), f.etag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}

	body := f.content
	if f.brotli != nil && acceptsEncoding(r, "br") {
		body = f.brotli
		h.Set("Content-Encoding", "br")
	} else if f.gzip != nil && acceptsEncoding(r, "gzip") {
		body = f.gzip
		h.Set("Content-Encoding", "gzip")
	}

	h.Set("Content-Type", f.mediaType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("X-Content-Type-Options", "nosniff")
	// http.ServeContent would hold a buffer of 32 KiB for as long as the caller
	// takes to read.
	_, _ = w.Write(body)
}

// acceptsEncoding reports whether Accept-Encoding names an encoding with a
// weight above zero (RFC 9110, section 12.5.3).
func acceptsEncoding(r *http.Request, encoding string) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		name, weight, hasWeight := strings.Cut(coding, ";")
		if strings.EqualFold(strings.TrimSpace(name), encoding) {
			return !hasWeight || strings.ContainsAny(weight, "123456789")
		}
	}
	return false
}
