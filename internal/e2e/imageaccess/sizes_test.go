package imageaccess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/derive/image"
	"rookery/internal/testkit/web"
)

// sizedBucket is a public bucket that accepts signed sizes. replace changes its text.
func sizedBucket(name string, replace ...string) string {
	text := strings.Replace(bucket(name, "allow: signed"), "signed_urls: {", "signed_urls: {sizes: true, ", 1)
	return strings.NewReplacer(replace...).Replace(text)
}

func signedSize(r *http.Request) {
	bucket, name, _ := strings.Cut(r.URL.Path[1:], "/")
	sizes := auth.Sizes{IsParameter: image.IsParameter, Keys: []auth.SignedURLKey{{ID: "web", Secret: []byte("url-" + secret)}}}
	query, err := sizes.Sign(bucket, name, r.URL.RawQuery)
	if err != nil {
		panic(err) // the test built the URL
	}
	r.URL.RawQuery = query
}

func wantPrivate(r web.Response, want bool) {
	r.T.Helper()
	if got := r.RequireStatus(200).Header.Get("Cache-Control"); strings.Contains(got, "private") != want {
		r.T.Errorf("Cache-Control is %q, want private: %t", got, want)
	}
}

func TestASignedSizeGivesNoOtherRight(t *testing.T) {
	w := start(t, sizedBucket("open")+sizedBucket("closed", "public: true", "public: false")+bucket("plain", "allow: signed"))
	for _, path := range []string{"open/a.png", "open/b.png", "closed/a.png", "plain/a.png"} {
		w.put(path, "image/png", photo)
	}
	wantPrivate(wantWidth(w.Get("/open/a.png?w=32", signedSize), 32), false)
	wantWidth(w.Get("/open/a.png?w=32", signedSize, appended("&v=2")), 32)
	w.Get("/open/a.png?w=32", signedSize, appended("&h=8")).RequireStatus(403)
	w.Get("/open/a.png?w=32", signedSize, appended("&%68=8")).RequireStatus(403)
	w.Get("/open/a.png?w=32", signedSize, func(r *http.Request) { r.URL.Path = "/open/b.png" }).RequireStatus(403)
	w.Get("/open/a.png?w=32&rk-size=web.").RequireStatus(403)
	w.Get("/plain/a.png?w=32", signedSize).RequireStatus(403)
	w.Get("/closed/a.png?w=32", signedSize).RequireStatus(403)
	wantWidth(w.Get("/closed/a.png?w=32", signedSize, token("sub", "ann")), 32)
}

func TestSignedURLsForOpenSourcesAreNotPrivate(t *testing.T) {
	marks := "allow: signed, watermarks: [" + ruleFor("a.png", "MARK") + "]"
	w := start(t, sizedBucket("open")+sizedBucket("closed", "public: true", "public: false")+
		sizedBucket("filtered", "images: {", "ip_filter: {blocklist: [192.0.2.1]}\n    images: {")+
		sizedBucket("hooked", "images: {", "hooks: {request: [{when: \"address == ''\", deny: true}]}\n    images: {")+
		sizedBucket("marked", "allow: signed", marks))
	for name, isPrivate := range map[string]bool{"open": false, "closed": true, "filtered": true, "hooked": true, "marked": true} {
		w.put(name+"/a.png", "image/png", photo)
		wantPrivate(w.Get("/"+name+"/a.png?w=32", signedURL), isPrivate)
		if name != "marked" { // A marked bucket refuses presigned URLs.
			wantPrivate(w.Get("/"+name+"/a.png?w=32", presignedBy("DEFAULT")), isPrivate)
		}
	}
	wantPrivate(w.Get("/open/a.png?v=1", signedURL), true)
}
