package imagesets

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// set is the folder of one set, and a node that serves the files that tests upload.
type set struct {
	dir     string
	engine  string
	url     string
	objects sync.Map
}

func openSet(t *testing.T, folder string) *set {
	t.Helper()
	root := testkit.Env(t, "ROOKERY_IMAGE_SETS", "test-image-sets")
	s := &set{dir: filepath.Join(root, folder)}
	origin := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := strings.TrimPrefix(r.URL.Path, "/sets/")
		if file, ok := s.objects.Load(key); ok {
			w.Header().Set("ETag", `"1"`)
			if strings.HasSuffix(key, ".icc") { // a picture with that profile
				key = ""
			}
			http.ServeContent(w, r, key, time.Unix(1e9, 0), bytes.NewReader(file.([]byte))) // with a type by name or content
		} else {
			http.NotFound(w, r)
		}
	}))
	s.engine = cmp.Or(os.Getenv("ROOKERY_IMAGE_ENGINE"), "go")
	all := nodes.Run(t, nodes.Options{
		Program: os.Getenv("ROOKERY_IMAGE_PROGRAM"), Nodes: 1,
		Buckets: fmt.Sprintf(`
  - {name: sets, path_prefix: /sets, images: {enabled: true, allow: any, engine: %s, new_variants: {burst: 10000}},
    s3: {bucket: sets, region: eu-1, endpoint: %q, anonymous: true, path_style: true}, auth: {enabled: false}}
`, s.engine, origin.URL),
	})
	s.url = "http://" + all[0].Client + "/sets/"
	return s
}

// each runs check for the files that match the patterns. There must be count of them.
func (s *set) each(t *testing.T, count int, check func(t *testing.T, name string), patterns ...string) {
	var names []string
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(filepath.Join(s.dir, pattern))
		names = append(names, matches...)
	}
	if len(names) != count {
		t.Fatalf("%s has %d files like %q, want %d", s.dir, len(names), patterns, count)
	}
	for _, path := range names {
		name, _ := filepath.Rel(s.dir, path)
		t.Run(name, func(t *testing.T) { check(t, name) })
	}
}

func (s *set) read(t *testing.T, name string) []byte {
	t.Helper()
	file := testkit.ReadFile(t, filepath.Join(s.dir, name))
	return file
}

var client = &http.Client{Timeout: time.Minute}

// get uploads a file and requests its mirror image, so that the node cannot answer with the source.
func (s *set) get(t *testing.T, file []byte, query string, status int) []byte {
	t.Helper()
	s.objects.Store(t.Name(), file)
	return web.Do(t, client.Do, http.MethodGet, s.url+t.Name()+"?flip=h"+query).RequireStatus(status).Body
}

// pixels returns the picture that the node sees in a file.
func (s *set) pixels(t *testing.T, file []byte) *image.NRGBA {
	t.Helper()
	return mirror(decode(t, png.Decode, s.get(t, file, "&fmt=png", http.StatusOK)))
}

func mirror(img image.Image) *image.NRGBA { return imagetest.Stored(img, 2) }

// decode is for Go's own decoders: answers and expected results do not pass through the code under test.
func decode(t *testing.T, decoder func(io.Reader) (image.Image, error), file []byte) image.Image {
	t.Helper()
	img, err := decoder(bytes.NewReader(file))
	testkit.Must(t, err)
	return img
}

func wantPSNR(t *testing.T, got, want image.Image, least float64) {
	t.Helper()
	psnr := imagetest.PSNR(got, want)
	t.Logf("%.1f dB", psnr)
	if psnr < least {
		t.Errorf("%v with %.1f dB, want %v with %.1f", got.Bounds().Size(), psnr, want.Bounds().Size(), least)
	}
}
