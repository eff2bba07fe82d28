package faults

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"
	"math/rand/v2"
	"net/http"

	"github.com/klauspost/compress/zstd"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/web"
)

const pictureWidth, pictureHeight = 96, 64

func newRenderedShelves(dir string, render func(pattern.Object) ([]byte, string)) (all []*purgeShelf) {
	for i := range 8 {
		all = append(all, &purgeShelf{key: object.Key{Bucket: purgedBucket, Name: fmt.Sprint(dir, i)}, sizes: 1, render: render})
	}
	return all
}

func renderText(o pattern.Object) ([]byte, string) {
	return hex.AppendEncode(nil, o.Bytes(0, 16<<10)), "text/plain"
}

func renderPicture(o pattern.Object) ([]byte, string) {
	var file bytes.Buffer
	if err := png.Encode(&file, pictureOf(o)); err != nil {
		panic(err) // a buffer accepts everything
	}
	return file.Bytes(), "image/png"
}

// pictureOf returns an opaque picture whose colours are the object's pattern.
func pictureOf(o pattern.Object) *image.NRGBA {
	picture := image.NewNRGBA(image.Rect(0, 0, pictureWidth, pictureHeight))
	o.At(picture.Pix, 0)
	for i := 3; i < len(picture.Pix); i += 4 {
		picture.Pix[i] = 255
	}
	return picture
}

// fetch sends a GET through a node and reads the whole response.
func (s *soaking) fetch(ctx context.Context, m *machine, target string, header http.Header) (*http.Response, []byte, error) {
	response, err := web.Open(ctx, s.clients[m.index].Do, http.MethodGet, m.publicURL+target, func(r *http.Request) { r.Header = header })
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, body, err
}

// requestText is like request for a compressed form.
func (s *soaking) requestText(ctx context.Context, r *rand.Rand, m *machine, shelf *purgeShelf, g *history.Get) (bool, error) {
	response, body, err := s.fetch(ctx, m, shelf.path(), http.Header{"Accept-Encoding": {oneOf(r, []string{"gzip", "zstd"})}})
	if err != nil {
		return false, err
	}
	o, err := shelf.identify(m, response, g)
	if g.Version == 0 {
		return false, err
	}
	encoding := response.Header.Get("Content-Encoding")
	if encoding == "" {
		s.unchanged.Add(1)
	} else {
		s.compressed.Add(1)
	}
	if err := checkText(o, encoding, body); err != nil {
		g.Wrong = err.Error()
	}
	return false, nil
}

func checkText(o pattern.Object, encoding string, body []byte) (err error) {
	switch encoding {
	case "gzip":
		var reader *gzip.Reader
		if reader, err = gzip.NewReader(bytes.NewReader(body)); err == nil {
			body, err = io.ReadAll(reader)
		}
	case "zstd":
		body, err = zstd.DecodeTo(nil, body)
	}
	if want, _ := renderText(o); err == nil && !bytes.Equal(body, want) {
		return errors.New("the text is not that of its version")
	}
	return err
}

// requestPicture is like request for a mirror image.
func (s *soaking) requestPicture(ctx context.Context, r *rand.Rand, m *machine, shelf *purgeShelf, g *history.Get) (bool, error) {
	flip := oneOf(r, []string{"h", "v"})
	response, body, err := s.fetch(ctx, m, shelf.path()+"?preset="+flip, http.Header{})
	if err != nil {
		return false, err
	}
	o, err := shelf.identify(m, response, g)
	if g.Version == 0 {
		return false, err
	}
	if err := checkPicture(o, flip, body); err != nil {
		g.Wrong = err.Error()
	}
	return false, nil
}

// checkPicture compares each pixel. PNG's checksums cover the other bytes.
func checkPicture(o pattern.Object, flip string, body []byte) error {
	got, err := png.Decode(bytes.NewReader(body))
	if err != nil {
		return err
	}
	source := pictureOf(o)
	if got.Bounds() != source.Bounds() {
		return fmt.Errorf("the picture has the size %v", got.Bounds())
	}
	for i := range pictureWidth * pictureHeight {
		x, y := i%pictureWidth, i/pictureWidth
		want := source.NRGBAAt(pictureWidth-1-x, y)
		if flip == "v" {
			want = source.NRGBAAt(x, pictureHeight-1-y)
		}
		if color.NRGBAModel.Convert(got.At(x, y)) != want {
			return fmt.Errorf("wrong pixel at %d, %d", x, y)
		}
	}
	return nil
}
