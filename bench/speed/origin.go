//go:build linux

package speed

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rookery/bench/s3sim"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/nodes"
)

// bucket is the origin's bucket and the first segment of every path.
const bucket = s3sim.Bucket

// sizes are the objects' sizes by the first segment of their names.
var sizes = map[string]int64{
	"2k": 2 << 10, "4k": 4 << 10, "signed": 4 << 10, "8k": 8 << 10, "110k": 110_000,
	"64k": 64 << 10, "1m": 1 << 20, "16m": 16 << 20, "32m": 32 << 20, "64m": 64 << 20, "1g": 1 << 30,
}

// objectAt returns the object of a path such as /bench/4k/17.
func objectAt(path string) (pattern.Object, bool) {
	key, found := strings.CutPrefix(path, "/"+bucket+"/")
	kind, rest, _ := strings.Cut(key, "/")
	if inner, _, nested := strings.Cut(rest, "/"); kind == "signed" && nested {
		kind = inner
	}
	size, known := sizes[kind]
	return pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: size}, found && known
}

// etagOf returns an object's ETag.
func etagOf(o pattern.Object) string { return `"` + o.Key + `"` }

// origin is the simulated S3 of the rows that measure CPU time. It has no delay and no limit.
type origin struct{ *s3sim.Server }

func startOrigin(address string) (*origin, error) {
	s, err := s3sim.Start(address, s3sim.Options{
		Open: openObject, Receive: checkUpload, List: new(pages).list, Delete: deleteAll,
	})
	return &origin{s}, err
}

// requests returns the number of requests that the origin has received.
func (s *origin) requests() int64 { return int64(s.Counts().Requests()) }

// after returns a handler that serves the origin after a delay. It does not delay readyPath, because the clients read
// that object one after the other when they connect.
func (s *origin) after(delay time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == readyPath || nodes.Pause(r.Context(), delay) == nil {
			s.ServeHTTP(w, r)
		}
	})
}

// overTLS serves the origin with TLS too, after a delay, and writes the certificate to the file ca in dir. The caller
// closes the server.
func (s *origin) overTLS(dir string, delay time.Duration) (_ *httptest.Server, ca string, err error) {
	encrypted := httptest.NewTLSServer(s.after(delay))
	ca = filepath.Join(dir, "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encrypted.Certificate().Raw})
	if err := os.WriteFile(ca, certificate, 0o600); err != nil {
		encrypted.Close()
		return nil, "", err
	}
	return encrypted, ca, nil
}

func openObject(r *http.Request, _ string) io.ReadSeeker {
	if object, found := objectAt(r.URL.Path); found {
		return object.Reader()
	}
	return nil
}
