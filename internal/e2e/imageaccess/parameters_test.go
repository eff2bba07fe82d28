package imageaccess

import (
	"fmt"
	"image"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/derive/image/probe"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// bucket returns a public bucket with images. S3 has it under the same name.
func bucket(name, images string) string {
	return fmt.Sprintf(`
  - name: %s
    s3: {S3, bucket: %s}
    %s
    images: {enabled: true, presets: {thumb: {w: 16, h: 16}}, %s}`, name, name, publicAuth, images)
}

func TestWhoMayChooseParameters(t *testing.T) {
	w := start(t, bucket("presets", "allow: presets")+bucket("signed", "allow: signed")+bucket("any", "allow: any"))
	for _, name := range []string{"presets", "signed", "any"} {
		a := "/" + name + "/a.png"
		w.put(a[1:], "image/png", photo)
		w.Get(a).RequireStatus(200).BodyIs(string(photo))
		w.Get(a + "?utm_source=mail&bg=000").RequireStatus(200).BodyIs(string(photo))
		w.Get(a, signedBy("DEFAULT")).RequireStatus(200).BodyIs(string(photo))
		w.Get(a, signedURL).RequireStatus(200).BodyIs(string(photo))
		wantWidth(w.Get(a+"?preset=thumb"), 16)
		w.Get(a + "?preset=other").RequireStatus(400).RequireInBody("images.presets")
		w.Get(a + "?w=x").RequireStatus(400).RequireInBody("parameter w")
		w.Get(a + "?preset=thumb&partNumber=1").RequireStatus(400).RequireInBody("partNumber")
		for _, sign := range []web.Option{signedURL, presignedBy("DEFAULT")} {
			w.Get(a, sign, appended("&w=20")).RequireStatus(403)
			w.Get(a+"?w=20", sign, appended("&blur=3")).RequireStatus(403)
		}
		if gets := w.S3.Count(http.MethodGet, name, "a.png"); gets != 1 {
			t.Errorf("%s: %d GETs", a, gets)
		}
	}
	for query, width := range map[string]int{"?w=20": 20, "?w=50%": 32, "?preset=thumb&dpr=2": 32, "?preset=thumb&w=8": 8} {
		wantWidth(w.Get("/any/a.png"+query), width)
		w.Get("/presets/a.png" + query).RequireStatus(403).RequireInBody("images.allow")
		w.Get("/signed/a.png" + query).RequireStatus(403).RequireInBody("images.allow")
		w.Get("/signed/a.png"+query, token("sub", "ann")).RequireStatus(403).RequireInBody("images.allow")
	}
	for _, sign := range []web.Option{signedURL, signedBy("DEFAULT"), presignedBy("DEFAULT")} {
		wantWidth(w.Get("/signed/a.png?w=20", sign), 20)
		w.Get("/presets/a.png?w=20", sign).RequireStatus(403).RequireInBody("images.allow")
	}
}

// Signatures cover the decoded query, so they stay valid if a client escapes a name.
func TestASignedURLCannotLoseParameters(t *testing.T) {
	w := start(t, bucket("signed", "allow: signed"))
	w.put("signed/a.png", "image/png", photo)
	escape := func(r *http.Request) {
		r.URL.RawQuery = strings.NewReplacer("w=20", "%77=20", "preset=", "pres%65t=").Replace(r.URL.RawQuery)
	}
	for _, sign := range []web.Option{signedURL, presignedBy("DEFAULT")} {
		wantWidth(w.Get("/signed/a.png?w=20", sign, escape), 20)
		wantWidth(w.Get("/signed/a.png?preset=thumb", sign, escape), 16)
	}
	w.Get("/signed/a.png?w=20", escape).RequireStatus(403).RequireInBody("images.allow")
}

func TestASignatureThatNobodyChecksAllowsNothing(t *testing.T) {
	w := start(t, `
  - name: signed
    s3: {S3, bucket: signed}
    auth: {enabled: true, public: true, signed_urls: {keys: [{id: web, secret: url-`+secret+`}]}}
    images: {enabled: true, allow: signed}`)
	w.put("signed/a.png", "image/png", photo)
	wantWidth(w.Get("/signed/a.png?w=20", signedURL), 20)
	w.Get("/signed/a.png?w=20", signedBy("NOBODY")).RequireStatus(403)
	w.Get("/signed/a.png?w=20", presignedBy("NOBODY")).RequireStatus(403)
}

func TestParametersWhereS3Decides(t *testing.T) {
	w := start(t, `
  - name: judged
    s3: {S3, bucket: judged}
    auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}
    images: {enabled: true, allow: signed}`)
	w.put("judged/a.png", "image/png", photo)
	w.Get("/judged/a.png", web.Host("s3.test"), signedBy("ANN")).RequireStatus(200).BodyIs(string(photo))
	wantWidth(w.Get("/judged/a.png?w=20", web.Host("s3.test"), signedBy("ANN")), 20)
	w.Get("/judged/a.png?w=20&other", web.Host("s3.test"), signedBy("ANN")).RequireStatus(501)
	w.Get("/judged/a.png?w=20", web.Host("s3.test")).RequireStatus(403)
	w.S3.Everything(&s3test.Stub{Status: 403, Code: "AccessDenied"})
	w.Get("/judged/a.png?w=20&x-id=GetObject", web.Host("s3.test"), signedBy("BOB")).RequireStatus(403)
}

func TestAutoFollowsAccept(t *testing.T) {
	w := start(t, bucket("any", "allow: any"))
	w.put("any/a.png", "image/png", photo)
	w.put("any/cut.png", "image/png", photo[:len(photo)/2])
	const auto = "/any/a.png?w=20&fmt=auto"
	for accept, want := range map[string]string{
		"image/avif,image/webp,*/*": "image/webp", "image/*,*/*": "image/png", "image/webp;q=0": "image/png", "": "image/png",
	} {
		r := wantWidth(w.Get(auto, web.Header("Accept", accept)), 20).HeaderIs("Content-Type", want).HeaderIs("Vary", "Accept")
		w.Get(auto, web.Header("Accept", accept), web.Header("If-None-Match", r.Header.Get("ETag"))).RequireStatus(304).HeaderIs("Vary", "Accept")
		w.Get(auto, web.Header("Accept", accept), web.Header("Range", "bytes=99999-")).RequireStatus(416).HeaderIs("Vary", "Accept")
	}
	w.Get("/any/a.png?fmt=auto").RequireStatus(200).BodyIs(string(photo)).HeaderIs("Vary", "Accept")
	w.Get("/any/cut.png?fmt=auto").RequireStatus(422).HeaderIs("Vary", "Accept")
	w.Get("/any/a.png?fmt=webp").HeaderIs("Content-Type", "image/webp").HeaderIs("Vary", "")
	if made := w.Count(`rookery_image_jobs_total{format="png"}`); made != 1 {
		t.Errorf("%d PNGs were made for the clients without WebP", made)
	}
}

func TestOtherTypesPassUnchanged(t *testing.T) {
	w := start(t, bucket("presets", "allow: presets")+bucket("any", "allow: any, max_bytes: 1KiB"))
	text := []byte(`<svg xmlns="http://www.w3.org/2000/svg"/>`)
	for i, contentType := range []string{"image/svg+xml", "text/html; charset=utf-8", "image/tiff"} {
		for _, name := range []string{"presets", "any"} {
			path := fmt.Sprint(name, "/", i)
			w.put(path, contentType, text)
			for _, query := range []string{"?preset=thumb", "?w=20", "?q=shoes"} {
				w.Get("/"+path+query).RequireStatus(200).BodyIs(string(text)).HeaderIs("Content-Type", contentType)
			}
		}
	}
	for name, data := range map[string][]byte{"small": text, "large": make([]byte, 9000), "empty": nil} {
		w.put("any/"+name, "application/octet-stream", data)
		w.Get("/any/" + name + "?w=20").RequireStatus(200).BodyIs(string(data))
	}
	w.put("any/untyped", "application/octet-stream", photo)
	wantWidth(w.Get("/any/untyped?w=20"), 20).HeaderIs("Content-Type", "image/png")
	w.Get("/any/missing?w=20").RequireStatus(404)
}

// Uploaders often name an encoding that the bytes do not have. Browsers ignore it.
func TestTheBytesDecideWhetherAnImageIsEncoded(t *testing.T) {
	w := start(t, bucket("any", "allow: any"))
	encoded := func(name string) func(*s3test.Meta) {
		return func(m *s3test.Meta) { m.Header.Set("Content-Encoding", name) }
	}
	for _, name := range []string{"base64", "UTF-8", "aws-chunked"} {
		w.put("any/"+name, "image/png", photo, encoded(name))
		wantWidth(w.Get("/any/"+name+"?w=20"), 20).HeaderIs("Content-Encoding", "")
	}
	w.put("any/gzip", "image/png", []byte("\x1f\x8b\x08 and so on"), encoded("gzip"))
	w.Get("/any/gzip?w=20").RequireStatus(415).RequireInBody("UnsupportedImage")
}

func TestSourcesBeyondTheLimitsStartNoWorker(t *testing.T) {
	w := start(t, bucket("any", "allow: any, max_bytes: 8KiB, max_pixels: 10000, max_side: 500, max_frames: 3, max_width: 100"))
	animation := func(side, frames int) []byte {
		a := imagetest.Animation{Width: side, Height: side}
		for range frames {
			a.Frames = append(a.Frames, imagetest.Frame{Rect: image.Rect(0, 0, 1, 1), Color: imagetest.Red})
		}
		return imagetest.GIF(a)
	}
	large := imagetest.PNG(imagetest.Photo(1, 99, 99))
	for i, c := range []struct {
		contentType string
		data        []byte
		status      int
		text        string
	}{
		{"image/png", large, 413, "images.max_bytes"},
		{"binary/octet-stream", large, 413, "images.max_bytes"},
		{"image/png", imagetest.Huge(probe.PNG, 501, 1), 413, "images.max_side"},
		{"image/jpeg", imagetest.Huge(probe.JPEG, 101, 100), 413, "images.max_pixels"},
		{"image/gif", animation(60, 3), 413, "images.max_pixels"},
		{"image/gif", animation(2, 4), 413, "images.max_frames"},
		{"image/jpeg", imagetest.ScanBomb(probe.MaxScans + 1), 413, "scans"},
		{"image/png", photo[:len(photo)-20], 422, "InvalidImage"},
		{"image/png", []byte("no image at all"), 422, "InvalidImage"},
		{"image/png", nil, 422, "InvalidImage"},
	} {
		w.put(fmt.Sprint("any/", i), c.contentType, c.data)
		w.Get(fmt.Sprint("/any/", i, "?w=20")).RequireStatus(c.status).RequireInBody(c.text)
	}
	w.put("any/a.png", "image/png", photo)
	w.Get("/any/a.png?w=101&enlarge=1").RequireStatus(400).RequireInBody("max_width")
	if starts := w.Count("rookery_derive_worker_starts_total"); starts != 0 {
		t.Errorf("%d workers were started", starts)
	}
	if refused := w.Count(`rookery_image_errors_total{reason="too_large"}`); refused != 7 {
		t.Errorf("%d sources were counted as too large", refused)
	}
}

func TestVariantsOfASourceAreLimited(t *testing.T) {
	w := start(t, bucket("any", "allow: any, max_variants: 2, max_width: 100"))
	w.put("any/a.png", "image/png", photo)
	w.put("any/b.png", "image/png", photo)
	w.Get("/any/a.png?w=101&enlarge=1").RequireStatus(400) // it does not count
	wantWidth(w.Get("/any/a.png?w=10", from("192.0.2.1")), 10)
	wantWidth(w.Get("/any/a.png?w=11", from("192.0.2.2")), 11)
	if r := w.Get("/any/a.png?w=12", from("192.0.2.3")).RequireStatus(429).
		RequireInBody("images.max_variants"); r.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	wantWidth(w.Get("/any/a.png?w=5&dpr=2"), 10).HeaderIs("X-Cache", "HIT")
	wantWidth(w.Get("/any/a.png?preset=thumb"), 16)
	wantWidth(w.Get("/any/a.png?w=12", signedURL), 12)
	wantWidth(w.Get("/any/b.png?w=12"), 12)
}

// exhaust sends requests until one gets a 429. The limit allows one a second, so that ends unless it never counts.
func exhaust(t *testing.T, send func(i int) web.Response) {
	t.Helper()
	for i := range 50 {
		if r := send(i); r.Status != 200 {
			r.RequireStatus(429).RequireInBody("images.new_variants").HeaderIs("Retry-After", "1")
			return
		}
	}
	t.Fatal("no request was refused")
}

func TestNewVariantsOfAClientAreLimited(t *testing.T) {
	w := start(t, bucket("any", "allow: any, new_variants: {per_second: 1, burst: 1}"))
	w.put("any/a.png", "image/png", photo)
	w.put("any/page", "text/html", []byte("page"))
	w.Get("/any/a.png?h=9", from("192.0.2.9")).RequireStatus(200)
	exhaust(t, func(i int) web.Response { return w.Get(fmt.Sprint("/any/a.png?w=", 1+i)) })
	for i := range 5 {
		w.Get("/any/a.png?h=9").RequireStatus(200).HeaderIs("X-Cache", "HIT") // another client has had it made
		w.Get("/any/a.png?preset=thumb").RequireStatus(200)
		w.Get(fmt.Sprint("/any/a.png?h=", 20+i), signedURL).RequireStatus(200)
		w.Get(fmt.Sprint("/any/a.png?h=", 30+i), from(fmt.Sprint("192.0.2.", 1+i))).RequireStatus(200)
		w.Get(fmt.Sprint("/any/a.png?h=", 40+i), token("sub", fmt.Sprint("user", i))).RequireStatus(200)
		w.Get(fmt.Sprint("/any/page?q=", 1+i)).RequireStatus(200).RequireInBody("page")
	}
	exhaust(t, func(i int) web.Response {
		return w.Get(fmt.Sprint("/any/a.png?blur=1&w=", 1+i), from(fmt.Sprint("198.51.100.", i)), token("sub", "ann"))
	})
	exhaust(t, func(i int) web.Response {
		w.Reload()
		return w.Get(fmt.Sprint("/any/a.png?blur=2&w=", 1+i))
	})
}
