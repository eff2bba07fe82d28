package imageaccess

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	place = "GPS 48.8584N"
	heic  = "\x00\x00\x00\x18ftypheic\x00\x00\x00\x00mif1heic" + place
)

func privateBucket(name, images string) string {
	return strings.Replace(bucket(name, images), "public: true", "public: false", 1)
}

func wantNoPlace(r web.Response) {
	r.T.Helper()
	if bytes.Contains(r.Body, []byte(place)) {
		r.T.Errorf("%s: got the source", r.Asked())
	}
}

func TestALinkToAVariantGivesNoUnreadableImage(t *testing.T) {
	w := start(t, privateBucket("private", "max_bytes: 8KiB")+bucket("public", "max_bytes: 8KiB"))
	for i, c := range []struct{ contentType, start, encoding string }{
		{"image/heic", heic, ""},
		{"application/octet-stream", heic, ""},
		{"text/html", heic, ""},
		{"image/svg+xml", heic, ""},
		{"video/mp4", heic + strings.Repeat("large", 2000), ""},
		{"image/tiff", "II*\x00", ""},
		{"", "MM\x00+", ""},
		{"application/x-raw", "FUJIFILMCCD-RAW", ""},
		{"application/x-raw", "\x00\x00\x00\x10ftypcrx \x00\x00\x00\x01", ""},
		{"application/dicom", strings.Repeat("\x00", 128) + "DICM", ""},
		{"text/plain", "P6\n", ""},
		{"image/x-tga", "\x00\x00\x02", ""},
		{"application/octet-stream", "\x1f\x8b\x08", "gzip"},
	} {
		source := []byte(c.start + place)
		for _, name := range []string{"private", "public"} {
			w.put(fmt.Sprint(name, "/", i), c.contentType, source, func(m *s3test.Meta) {
				if c.encoding != "" {
					m.Header.Set("Content-Encoding", c.encoding)
				}
			})
		}
		thumb := fmt.Sprint("/private/", i, "?preset=thumb")
		w.Get(thumb, token("sub", "ann")).RequireStatus(200).BodyIs(string(source)) // so the cluster has stored that the source is unchanged
		w.Get(thumb, signedBy("DEFAULT")).RequireStatus(200).BodyIs(string(source))
		for _, link := range []web.Option{signedURL, presignedBy("DEFAULT")} {
			wantNoPlace(w.Get(thumb, link).RequireStatus(415).RequireInBody("UnsupportedImage"))
			w.Get(thumb, web.Header("Range", "bytes=1-"), link).RequireStatus(415)
			w.Get(thumb, web.Header("If-None-Match", "*"), link).RequireStatus(415)
			w.Do(http.MethodHead, thumb, link).RequireStatus(415)
			wantNoPlace(w.Get(fmt.Sprint("/private/", i, "?w=20"), link).RequireStatus(403))
			wantNoPlace(w.Get(fmt.Sprint("/private/", i, "?preset=removed"), link).RequireStatus(400))
			w.Get(fmt.Sprint("/public/", i, "?preset=thumb"), link).RequireStatus(200).BodyIs(string(source))
		}
		w.Get(fmt.Sprint("/private/", i), signedURL).RequireStatus(200).BodyIs(string(source))
	}
}

func TestTheFirstBytesDecideWhatIsAnImage(t *testing.T) {
	w := start(t, privateBucket("private", "watermarks: ["+ruleFor("marked", "MARK")+"]"))
	located := slices.Concat(photo, []byte(place))
	for i, contentType := range []string{"image/x-png", "image/*", "multipart/form-data", "text/html", "image/svg+xml", "image/heic"} {
		a := fmt.Sprint("/private/", i)
		w.put(a[1:], contentType, located)
		wantNoPlace(wantWidth(w.Get(a+"?preset=thumb", signedURL), 16).HeaderIs("Content-Type", "image/png"))
		w.Get(a+"?w=20", signedURL).RequireStatus(403).RequireInBody("images.allow")
		w.put(fmt.Sprint("private/marked", i), contentType, photo)
		wantMarked(w.Get(fmt.Sprint("/private/marked", i), signedURL), true)
	}
	small := imagetest.PNG(imagetest.Solid(8, 8, imagetest.Blue))
	w.put("private/small", "image/png", small)
	w.Get("/private/small?preset=thumb", signedURL).RequireStatus(200).BodyIs(string(small))
	for i, c := range [][2]string{{"image/svg+xml", "<svg/>"}, {"text/html", "<p>"}, {"application/pdf", "%PDF-"}, {"text/css", ""}} {
		a := fmt.Sprint("/private/other", i)
		w.put(a[1:], c[0], []byte(c[1]))
		w.Get(a+"?preset=thumb", token("sub", "ann")).RequireStatus(200).BodyIs(c[1])
		for _, link := range []web.Option{signedURL, presignedBy("DEFAULT")} {
			w.Get(a+"?preset=thumb", link).RequireStatus(415)
			w.Get(a+"?preset=removed", link).RequireStatus(400)
			w.Get(a+"?w=20", link).RequireStatus(403)
		}
		w.Get(a+"?q=shoes", signedURL).RequireStatus(200).BodyIs(string([]byte(c[1])))
	}
}

func TestALinkToAVariantGivesNothingWithoutImages(t *testing.T) {
	turnOff := strings.NewReplacer("images: {enabled: true", "images: {enabled: false").Replace
	w := start(t, turnOff(privateBucket("private", "allow: signed")+bucket("public", "allow: signed")))
	w.put("private/a", "image/png", photo)
	w.put("public/a", "image/png", photo)
	for _, link := range []web.Option{signedURL, presignedBy("DEFAULT")} {
		for _, query := range []string{
			"?w=20", "?preset=thumb", "?fmt=auto&q=50", "?info", "?w=20&dpr=9", "?fit=bogus&h=20", "?w=999999",
			"?hls", "?poster", "?poster=2.5", "?poster=-1", "?poster&w=20",
		} {
			w.Get("/private/a"+query, link).RequireStatus(415)
			w.Get("/private/a"+query, token("sub", "ann")).RequireStatus(200).BodyIs(string(photo))
			w.Get("/public/a"+query, link).RequireStatus(200).BodyIs(string(photo))
		}
		w.Get("/private/a", link).RequireStatus(200).BodyIs(string(photo))
		w.Get("/private/a?q=shoes", link).RequireStatus(200).BodyIs(string(photo))
	}
}

func TestRulesThatDemandParametersKeepUnreadableImages(t *testing.T) {
	const bare = `when: "!('preset' in query)"`
	w := start(t, bucket("hooked", "allow: any")+`
    hooks:
      request:
        - {match: denied, `+bare+`, deny: true}
        - {match: moved, `+bare+`, redirect: "'/elsewhere'"}
        - {match: replaced, `+bare+`, rewrite: "'placeholder'"}
        - {match: staff, when: "!('preset' in query) && claims.?role.orValue('') != 'staff'", deny: true}
        - {match: alias, rewrite: "'free'"}
        - {match: missing, if_missing: "'free'"}
  - name: judged
    s3: {S3, bucket: judged}
    auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}
    images: {enabled: true, allow: signed}`)
	for _, path := range []string{"hooked/denied", "hooked/moved", "hooked/replaced", "hooked/staff", "hooked/free", "judged/a"} {
		w.put(path, "image/heic", []byte(heic))
	}
	for name, want := range map[string]int{
		"denied": 415, "moved": 415, "replaced": 415, "staff": 415, "free": 200, "alias": 200, "missing": 200,
	} {
		w.Get("/hooked/" + name + "?preset=thumb").RequireStatus(want)
	}
	w.Get("/hooked/staff?preset=thumb", token("role", "staff")).RequireStatus(200).RequireInBody(place).HeaderIs("Cache-Control", "private")
	w.Get("/judged/a?w=20", web.Host("s3.test"), signedBy("ANN")).RequireStatus(200).RequireInBody(place)
	w.Get("/judged/a?w=20", web.Host("s3.test"), presignedBy("ANN")).RequireStatus(415)
}
