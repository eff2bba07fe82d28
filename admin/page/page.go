// Package page has the operators' web page: static files that are embedded in the program. The
// files contain no data. The page requests its data from the admin API, with the operator's token.
package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"time"
)

//go:embed files
var embedded embed.FS

// policy is the Content-Security-Policy. The page loads scripts and styles only from its own
// server, has none inline, connects to no other host, and cannot be framed. Trusted Types forbid
// the browser's functions that turn text into HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; " +
	"trusted-types 'none'"

// types are the content types of the files. mime.TypeByExtension would depend on the system.
var types = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// file is one file of the page.
type file struct {
	contentType string
	etag        string
	body        []byte
}

// Page serves the files. It is immutable and safe for concurrent use.
type Page struct{ files map[string]file }

// New returns the page. Its HTML is at "/", and all other files are below "/page/".
func New() *Page {
	p := &Page{files: map[string]file{}}
	// WalkDir cannot fail: the files are in the program.
	_ = fs.WalkDir(embedded, "files", func(name string, _ fs.DirEntry, _ error) error {
		contentType := types[path.Ext(name)]
		if contentType == "" {
			return nil // a directory, a licence or a note
		}
		body, err := embedded.ReadFile(name)
		sum := sha256.Sum256(body)
		at := "/page" + name[len("files"):]
		if at == "/page/index.html" {
			at = "/"
		}
		p.files[at] = file{contentType: contentType, etag: `"` + hex.EncodeToString(sum[:8]) + `"`, body: body}
		return err
	})
	return p
}

// Has reports whether the page has a file at a path.
func (p *Page) Has(path string) bool {
	_, ok := p.files[path]
	return ok
}

// ServeHTTP answers a GET or HEAD for a path that Has accepts.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f, ok := p.files[r.URL.Path]
	if !ok {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Content-Type", f.contentType)
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache") // stored, and revalidated by the ETag
	h.Set("ETag", f.etag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.body))
}
