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
	"rookery/internal/testkit/web"
)

type info struct {
	Width, Height, Frames int
	Format, ThumbHash     string
}

func infoIn(r web.Response) (i info) {
	r.T.Helper()
	if err := json.Unmarshal(r.RequireStatus(200).HeaderIs("Content-Type", "application/json").Body, &i); err != nil || i.ThumbHash == "" {
		r.T.Fatalf("%s: %q, %v", r.Asked(), r.Body, err)
	}
	return i
}

// infoAgrees checks that a target with the parameter info has the status of the target itself, and the info that the
// target's bytes have as an object of the bucket plain.
func (w *world) infoAgrees(target string, options ...web.Option) {
	w.T.Helper()
	separator := "?"
	if strings.Contains(target, "?") {
		separator = "&"
	}
	picture, got := w.Get(target, options...), w.Get(target+separator+"info", options...)
	if got.RequireStatus(picture.Status).Status != 200 {
		return
	}
	name := fmt.Sprint("plain/", len(w.S3.Requests()))
	w.put(name, "image/png", picture.Body)
	if want := infoIn(w.Get("/" + name + "?info")); infoIn(got) != want {
		w.T.Errorf("%s: %+v, want %+v", got.Asked(), infoIn(got), want)
	}
	got.HeaderIs("Cache-Control", picture.Header.Get("Cache-Control")).HeaderIs("Vary", strings.Join(picture.Header.Values("Vary"), ", "))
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
		got := infoIn(w.Get(a + "?info"))
		if want.ThumbHash = got.ThumbHash; got != want || infoIn(w.Get(a+"?info=1").HeaderIs("X-Cache", "HIT")) != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		w.Get(a + "?info=other").RequireStatus(200).BodyIs(string(file))
	}
	w.Do(http.MethodHead, "/presets/png?info").RequireStatus(200).HeaderIs("Content-Type", "application/json")
	w.Get("/presets/missing?info").RequireStatus(404)
}

func TestInfoShowsWhatTheClientGets(t *testing.T) {
	const cover = `{type: text, text: "%s", position: center, opacity: 1, scale: 1}`
	marks := fmt.Sprintf(`watermarks: [{match: "marked*", marks: [`+cover+`], original_claims: [{claim: plan, operator: exists}]},
      {match: "named*", marks: [`+cover+`]}]`, "##", "{{jwt.sub}}")
	w := start(t, bucket("plain", "")+bucket("any", "allow: any, "+marks)+bucket("signed", "allow: signed")+privateBucket("private", ""))
	clients := []web.Option{web.Header("Accept", "image/webp"), token("sub", "ann"), token("sub", "WW", "plan", "paid")}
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
		wantPrivate(w.Get("/"+path+"?info", signedURL).RequireStatus(200), isPrivate)
	}
	if infoIn(w.Get("/any/marked?info")) == infoIn(w.Get("/any/a?info")) {
		t.Error("the hash does not show the mark")
	}
}

func TestInfoFollowsTransforms(t *testing.T) {
	w := startFiles(t)
	w.put("files/secret/a.jpg", "image/png", photo) // the service's result is no image
	w.Get("/files/secret/a.jpg?info").RequireStatus(200).BodyIs(string(append([]byte("en: "), photo...)))
	w.Get("/files/secret/a.txt?info").RequireStatus(200).BodyIs(string(redacted))
	w.put("files/secret/replaced", "image/png", photo)
	if got := infoIn(w.Get("/files/secret/replaced?info&w=20")); got.Width != 5 {
		t.Errorf("%+v is not the service's picture", got)
	}
	if got := infoIn(w.Get("/files/secret/replaced?info", signedBy("OWNER")).HeaderIs("Cache-Control", "private")); got.Width != 64 {
		t.Errorf("%+v is not the original", got)
	}
	w.put("files/secret/a.png", "image/png", photo)
	w.Get("/files/secret/a.png?info").RequireStatus(403)
}

func TestALinkToAnInfoGivesNoObject(t *testing.T) {
	w := start(t, privateBucket("private", "")+"\n    compress: {enabled: true, min_size: 1}")
	escape := func(r *http.Request) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "info", "%69nfo", 1)
	}
	w.put("private/a", "image/png", photo)
	infoIn(w.Get("/private/a?info", signedURL, escape))
	infoIn(w.Get("/private/a?info", web.Header("Accept-Encoding", "gzip"), signedURL))
	page := bytes.Repeat([]byte(place), 50)
	for name, c := range map[string][2]string{"heic": {"image/heic", heic}, "page.html": {"text/html", string(page)}} {
		w.put("private/"+name, c[0], []byte(c[1]))
		wantNoPlace(w.Get("/private/"+name+"?info", signedURL).RequireStatus(415))
		w.Get("/private/"+name+"?info", web.Header("Accept-Encoding", "gzip"), signedURL).RequireStatus(415)
	}
	w.put("private/film", "video/mp4", page)
	for _, name := range []string{"heic", "page.html", "film"} {
		for _, query := range []string{"info", "info&preset=thumb", "preset=thumb&info=1"} {
			for _, link := range []web.Option{signedURL, presignedBy("DEFAULT")} {
				wantNoPlace(w.Get("/private/"+name+"?"+query, link).RequireStatus(415))
				wantNoPlace(w.Get("/private/"+name+"?"+query, link, web.Header("Authorization", "Basic eDp5")).RequireStatus(415))
			}
		}
	}
	w.Get("/private/film?info&preset=thumb", signedBy("DEFAULT")).RequireStatus(200).BodyIs(string(page))
	w.Get("/private/page.html?info", token("sub", "ann")).RequireStatus(200).BodyIs(string(page))
	w.Get("/private/page.html?info", web.Header("Accept-Encoding", "gzip"), token("sub", "ann")).RequireStatus(200).
		HeaderIs("Content-Encoding", "gzip")
}
