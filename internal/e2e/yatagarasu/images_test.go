package yatagarasu

import (
	"bytes"
	"fmt"
	"image"
	_ "image/jpeg"
	"image/png"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// putPicture stores a black PNG of 400 by 200 pixels, and returns its size in bytes.
func putPicture(t *testing.T, s3 *s3test.Server, key string) int {
	t.Helper()
	var file bytes.Buffer
	testkit.Must(t, png.Encode(&file, image.NewGray(image.Rect(0, 0, 400, 200))))
	putInEachBucket(s3, key, s3test.Meta{Text: file.String(), Header: http.Header{"Content-Type": {"image/png"}}})
	return file.Len()
}

// putInEachBucket stores an object in each bucket at S3 that images.yaml names.
func putInEachBucket(s3 *s3test.Server, key string, m s3test.Meta) {
	for _, name := range []string{"photos", "previews", "signed"} {
		s3.Put(pattern.Object{Bucket: name, Key: key, Size: int64(len(m.Text))}, m)
	}
}

// startWithImages starts a node on images.yaml. Its buckets stay apart at S3, because a node refuses the objects that
// another of its buckets marks.
func startWithImages(t *testing.T, s3 *s3test.Server) *process {
	t.Helper()
	p := newTestbed(t, s3.URL, "")
	p.keepsBuckets = true
	return start(t, p, "testdata/images.yaml")
}

// wantPicture checks an answer's format and size, and whether anything is drawn on the black picture. It returns the
// answer's length.
func (s *process) wantPicture(path, format string, size image.Point, marked bool) int {
	s.t.Helper()
	got := s.send("GET", path, "", "")
	img, is, err := image.Decode(strings.NewReader(got.Text()))
	if got.Status != 200 || err != nil {
		s.t.Fatalf("%s: %d, %v: %.300s", path, got.Status, err, got.Text())
	}
	drawn := false
	for i := range size.X * size.Y {
		red, _, _, _ := img.At(i%size.X, i/size.X).RGBA()
		drawn = drawn || red > 0x1000
	}
	if is != format || got.Header.Get("Content-Type") != "image/"+format || img.Bounds().Size() != size || drawn != marked {
		s.t.Errorf("%s: %s as %s, %v, marked %v", path, is, got.Header.Get("Content-Type"), img.Bounds().Size(), drawn)
	}
	return len(got.Text())
}

func TestImages(t *testing.T) {
	s3 := newS3(t, "text")
	putInEachBucket(s3, "o", s3test.Meta{Text: strings.Repeat("text ", 1000)})
	putPicture(t, s3, "a/b.png")
	s := startWithImages(t, s3)
	s.wantPicture("/photos/a/b.png", "png", image.Pt(400, 200), false)
	s.wantPicture("/photos/a/b.png?w=100&f=jpg", "jpeg", image.Pt(100, 50), false)
	s.wantPicture("/photos/a/b.png?w=50%&h=300&fit=contain&rot=90", "png", image.Pt(100, 200), false)
	s.want("GET", "/photos/a/b.png?w=600&enlarge=1", "", 400, "max_width")
	s.want("GET", "/photos/a/b.png?q=0", "", 400, "parameter q")
	s.want("GET", "/photos/o?w=100", "Accept-Encoding: gzip", 200, "text text")

	s.wantPicture("/previews/a/b.png", "png", image.Pt(400, 200), true)
	s.wantPicture("/previews/a/b.png?w=300&fmt=jpeg", "jpeg", image.Pt(300, 150), true)
	s.want("GET", "/previews/a/b.png?cw=10&ch=10", "", 403, "")
	s.want("GET", "/previews/o", "", 200, "text text")

	s.wantPicture("/signed/a/b.png", "png", image.Pt(400, 200), false)
	s.want("GET", "/signed/a/b.png?w=100&sig=abc", "", 403, "signed URL")
	sign := exec.Command(os.Getenv(program), "sign", "--key-id", "images", "--url", "http://h?w=100", "--bucket", "signed", "--key", "a/b.png")
	sign.Env = []string{"ROOKERY_SIGN_SECRET=" + secret, "GOCOVERDIR=" + os.Getenv("GOCOVERDIR")}
	url, err := sign.Output()
	testkit.Must(t, err)
	s.wantPicture(strings.TrimPrefix(strings.TrimSpace(string(url)), "http://h"), "png", image.Pt(100, 50), false)
}

func TestImageMetrics(t *testing.T) {
	s3 := newS3(t, "text")
	source := putPicture(t, s3, "a.png")
	putInEachBucket(s3, "cut.png", s3test.Meta{Text: "\x89PNG\r\n\x1a\n\x00\x00", Header: http.Header{"Content-Type": {"image/png"}}})
	s := startWithImages(t, s3)
	made := 0
	for range 3 {
		made = s.wantPicture("/photos/a.png?w=20", "png", image.Pt(20, 10), false)
	}
	s.want("GET", "/photos/cut.png?w=20", "", 422, "")
	for series, want := range map[string]int{
		"processing_total": 1, "cache_misses_total": 1, "cache_hits_total": 2, "processing_errors_total": 1,
		`errors_by_type_total{type="damaged"}`: 1, `formats_total{format="png"}`: 1,
		`transformations_total{type="resize"}`: 1, `transformations_total{type="blur"}`: 0,
		"bytes_original_total": source, "bytes_processed_total": made, "bytes_saved_total": source - made,
	} {
		line := fmt.Sprintf("\nyatagarasu_image_%s %d\n", series, want)
		s.Until(t, line, func() bool { // the page is kept for a second
			return strings.Contains(s.send("GET", "/metrics", "", "").Text(), line)
		})
	}
	s.want("GET", "/metrics", "", 200, `yatagarasu_image_processing_duration_us{quantile="0.95"} `)
}
