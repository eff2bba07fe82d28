package imageaccess

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/imagetest"
)

type info struct {
	Width, Height, Frames int
	Format, ThumbHash     string
}

func (r *reply) info() (i info) {
	r.t.Helper()
	if err := json.Unmarshal(r.is(200).has("Content-Type", "application/json").body, &i); err != nil || i.ThumbHash == "" {
		r.t.Fatalf("%s: %q, %v", r.request, r.body, err)
	}
	return i
}

// infoAgrees checks that a target with the parameter info has the status of the target itself, and the info that the
// target's bytes have as an object of the bucket plain.
func (w *world) infoAgrees(target string, options ...option) {
	w.t.Helper()
	separator := "?"
	if strings.Contains(target, "?") {
		separator = "&"
	}
	picture, got := w.get(target, options...), w.get(target+separator+"info", options...)
	if got.is(picture.status).status != 200 {
		return
	}
	name := fmt.Sprint("plain/", len(w.s3.Requests()))
	w.put(name, "image/png", picture.body)
	if want := w.get("/" + name + "?info").info(); got.info() != want {
		w.t.Errorf("%s: %+v, want %+v", got.request, got.info(), want)
	}
	got.has("Cache-Control", picture.header.Get("Cache-Control")).has("Vary", strings.Join(picture.header.Values("Vary"), ", "))
}

func TestInfoDescribesTheSource(t *testing.T) {
	w := start(t, bucket("presets", "max_width: 20"))
	moving := imagetest.Animation{Width: 30, Height: 10, Frames: make([]imagetest.Frame, 3)}
	for want, file := range map[info][]byte{
		{64, 48, 1, "png", ""}:  photo,
		{48, 64, 1, "jpeg", ""}: imagetest.WithOrientation(imagetest.JPEG(imagetest.Photo(1, 64, 48), imagetest.JPEGOptions{}), 6),
		{30, 10, 3, "gif", ""}:  imagetest.GIF(moving),
		{9, 7, 1, "tiff", ""}:   imagetest.TIFF(image.NewGray(image.Rect(0, 0, 9, 7))),
	} {
		a := "/presets/" + want.Format
		w.put(a[1:], "application/octet-stream", file)
		got := w.get(a + "?info").info()
		if want.ThumbHash = got.ThumbHash; got != want || w.get(a+"?info=1").has("X-Cache", "HIT").info() != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		w.get(a + "?info=other").equals(file)
	}
	w.do(http.MethodHead, "/presets/png?info").is(200).has("Content-Type", "application/json")
	w.get("/presets/missing?info").is(404)
}

func TestInfoShowsWhatTheClientGets(t *testing.T) {
	const cover = `{type: text, text: "%s", position: center, opacity: 1, scale: 1}`
	marks := fmt.Sprintf(`watermarks: [{match: "marked*", marks: [`+cover+`], original_claims: [{claim: plan, operator: exists}]},
      {match: "named*", marks: [`+cover+`]}]`, "##", "{{jwt.sub}}")
	w := start(t, bucket("plain", "")+bucket("any", "allow: any, "+marks)+bucket("signed", "allow: signed")+privateBucket("private", ""))
	clients := []option{header("Accept", "image/webp"), token("sub", "ann"), token("sub", "WW", "plan", "paid")}
	for _, path := range []string{"any/a", "any/marked", "any/named", "signed/a", "private/a"} {
		w.put(path, "image/png", photo)
		for _, query := range []string{"", "?preset=thumb", "?w=20&fmt=jpeg", "?fmt=auto", "?w=9&fmt=auto", "?cw=5", "?w=x"} {
			for _, client := range clients {
				w.infoAgrees("/"+path+query, client)
			}
			if query != "" { // a signed URL for the object itself is always private
				w.infoAgrees("/"+path+query, signedURL)
			}
		}
	}
	for path, isPrivate := range map[string]bool{"any/a": false, "any/marked": true, "private/a": true} {
		w.get("/"+path+"?info", signedURL).is(200).isPrivate(isPrivate)
	}
	if w.get("/any/marked?info").info() == w.get("/any/a?info").info() {
		t.Error("the hash does not show the mark")
	}
}

func TestInfoFollowsTransforms(t *testing.T) {
	w := startFiles(t)
	w.put("files/secret/a.jpg", "image/png", photo) // the service's result is no image
	w.get("/files/secret/a.jpg?info").equals(append([]byte("en: "), photo...))
	w.get("/files/secret/a.txt?info").equals(redacted)
	w.put("files/secret/replaced", "image/png", photo)
	if got := w.get("/files/secret/replaced?info&w=20").info(); got.Width != 5 {
		t.Errorf("%+v is not the service's picture", got)
	}
	if got := w.get("/files/secret/replaced?info", signedBy("OWNER")).has("Cache-Control", "private").info(); got.Width != 64 {
		t.Errorf("%+v is not the original", got)
	}
	w.put("files/secret/a.png", "image/png", photo)
	w.get("/files/secret/a.png?info").is(403)
}

func TestALinkToAnInfoGivesNoObject(t *testing.T) {
	w := start(t, privateBucket("private", "")+"\n    compress: {enabled: true, min_size: 1}")
	escape := func(_ *testing.T, r *http.Request) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "info", "%69nfo", 1)
	}
	w.put("private/a", "image/png", photo)
	w.get("/private/a?info", signedURL, escape).info()
	w.get("/private/a?info", header("Accept-Encoding", "gzip"), signedURL).info()
	page := bytes.Repeat([]byte(place), 50)
	for name, c := range map[string][2]string{"heic": {"image/heic", heic}, "page.html": {"text/html", string(page)}} {
		w.put("private/"+name, c[0], []byte(c[1]))
		w.get("/private/"+name+"?info", signedURL).is(415).hasNoPlace()
		w.get("/private/"+name+"?info", header("Accept-Encoding", "gzip"), signedURL).is(415)
	}
	w.put("private/film", "video/mp4", page)
	for _, name := range []string{"heic", "page.html", "film"} {
		for _, query := range []string{"info", "info&preset=thumb", "preset=thumb&info=1"} {
			for _, link := range []option{signedURL, presignedBy("DEFAULT")} {
				w.get("/private/"+name+"?"+query, link).is(415).hasNoPlace()
				w.get("/private/"+name+"?"+query, link, header("Authorization", "Basic eDp5")).is(415).hasNoPlace()
			}
		}
	}
	w.get("/private/film?info&preset=thumb", signedBy("DEFAULT")).equals(page)
	w.get("/private/page.html?info", token("sub", "ann")).equals(page)
	w.get("/private/page.html?info", header("Accept-Encoding", "gzip"), token("sub", "ann")).is(200).has("Content-Encoding", "gzip")
}
