package videoaccess

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

const credentials = `jwt: {algorithm: HS256, secret: ` + secret + `,
        token_sources: [{type: bearer}, {type: query, name: token}, {type: cookie, name: session}]},
      signed_urls: {keys: [{id: web, secret: url-` + secret + `}]},
      sigv4: {keys: [{access_key: ANN, secret_key: key-` + secret + `},
        {access_key: OWNER, secret_key: key-` + secret + `, actions: [read, original]}]}`

const (
	privateAuth = "audit: reads, auth: {enabled: true, " + credentials + "}"
	publicAuth  = "auth: {enabled: true, public: true, " + credentials + "}"
)

func token(subject string) string {
	return web.Token(secret, web.Claims{"exp": time.Now().Add(time.Hour).Unix(), "sub": subject})
}

func signer(accessKey string) sigtest.Signer {
	return sigtest.Signer{AccessKey: accessKey, Secret: "key-" + secret, Region: "eu-1"}
}

func signedBy(accessKey string) web.Option { return signer(accessKey).Sign }

// presigned presigns a URL an hour ago, for two hours.
func presigned(r *http.Request) {
	s := signer("ANN")
	s.At = time.Now().Add(-time.Hour)
	s.Presign(r, 2*time.Hour)
}

// signedURL signs a URL with Rookery's own scheme, for clients on loopback.
func signedURL(r *http.Request) {
	bucket, name, _ := strings.Cut(r.URL.Path[1:], "/")
	key := auth.SignedURLKey{ID: "web", Secret: []byte("url-" + secret)}
	query, err := key.Sign(&auth.URLToSign{
		Bucket: bucket, Name: name, Query: r.URL.RawQuery, Expires: time.Now().Add(30 * time.Minute), From: "127.0.0.1",
	})
	if err != nil {
		panic(err) // the test built the URL
	}
	r.URL.RawQuery = query
}

func queryOf(t *testing.T, link string) url.Values {
	parsed := web.URL(t, link)
	return parsed.Query()
}

func TestSignaturesInAPlaylistGrantNoMoreThanItsOwn(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, privateAuth))
	w.put("films/a b.mp4", film, s3test.Meta{VersionID: "v+1"})
	w.put("films/other.mp4", film)
	for _, c := range []struct {
		sign  web.Option
		terms []string
	}{
		{signedURL, []string{"rk-key", "rk-expires", "versionId"}},
		{presigned, []string{"X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "versionId"}},
	} {
		master := w.Get("/films/a%20b.mp4?versionId=v%2B1&hls", c.sign).HeaderIs("Cache-Control", "no-cache, private")
		segment := last(w.play(master))
		for _, name := range c.terms {
			if got, want := queryOf(t, segment).Get(name), master.Request.URL.Query().Get(name); got != want || got == "" {
				t.Errorf("%s of a segment is %q, want %q", name, got, want)
			}
		}
		for old, changed := range map[string]string{
			"-2.m4s": "-1.m4s", "a%20b.mp4": "other.mp4", "hls=": "other=", "versionId=v%2B1&": "",
		} {
			w.Get(strings.Replace(segment, old, changed, 1)).RequireStatus(403)
		}
	}
	media := last(linksIn(w.Get("/films/other.mp4?hls", signedURL)))
	w.Get(media, web.Header("X-Forwarded-For", "192.0.2.1")).RequireStatus(403)
	w.Get(last(linksIn(w.Get(media))), web.Header("X-Forwarded-For", "192.0.2.1")).RequireStatus(403)

	withHeader := web.Header("X-Player", "one")
	media = last(linksIn(w.Get("/films/other.mp4?hls", withHeader, presigned)))
	w.Get(media, withHeader).RequireStatus(200)
	w.Get(media, web.Header("X-Player", "two")).RequireStatus(403)
}

func TestEachClientGetsOnlyItsOwnToken(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, privateAuth, "trust_public: true"))
	w.put("films/a.mp4", film, s3test.Meta{Header: http.Header{"Cache-Control": {"public, max-age=600"}}})
	ann, bob := token("ann"), token("bob")
	w.Get("/films/a.mp4?hls").RequireStatus(403)
	first := w.Get("/films/a.mp4?hls&token="+ann).HeaderIs("Cache-Control", "no-cache, private")
	w.Get(last(linksIn(first))).HeaderIs("Cache-Control", "private")
	segment := last(w.play(first))
	w.Get(strings.Replace(segment, "token="+ann+"&", "", 1)).RequireStatus(403)

	made := w.jobs("playlist", "made")
	second := w.Get("/films/a.mp4?token="+bob+"&hls", web.Header("If-None-Match", first.Header.Get("ETag"))).HeaderIs("X-Cache", "HIT")
	if w.play(second); bytes.Contains(second.Body, []byte(ann)) || w.jobs("playlist", "made") != made {
		t.Errorf("after %d more jobs Bob gets %s", w.jobs("playlist", "made")-made, second.Body)
	}
	for _, send := range []web.Option{web.Bearer(bob), web.Header("Cookie", "session="+bob), signedBy("ANN")} {
		plain := w.Get("/films/a.mp4?hls", send)
		if w.play(plain, send); bytes.Contains(plain.Body, []byte("&")) {
			t.Errorf("a playlist for credentials in the header has others: %s", plain.Body)
		}
	}
	w.Get("/films/a.mp4?hls=x&token=" + ann).RequireStatus(400)
	if log := w.Log.String(); !strings.Contains(log, "a.mp4") || strings.Contains(log, ann) || strings.Contains(log, bob) {
		t.Errorf("the log has a token, or no request:\n%.2000s", log)
	}
}

func TestAPlaylistWithCredentialsHasItsOwnLengthAndValidators(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, publicAuth))
	w.put("films/a.mp4", film)
	stored := w.Get("/films/a.mp4?hls").HeaderIs("Cache-Control", "no-cache")
	target := "/films/a.mp4?hls&token=" + token("ann")
	own := w.Get(target).RequireStatus(200)
	etag, length := own.Header.Get("ETag"), strconv.Itoa(len(own.Body))
	w.Do(http.MethodHead, target).RequireStatus(200).HeaderIs("Content-Length", length, "ETag", etag, "Cache-Control", "no-cache, private")
	w.Get(target, web.Header("If-None-Match", etag)).RequireStatus(304).HeaderIs("Cache-Control", "no-cache, private")
	w.Get(target, web.Header("If-None-Match", stored.Header.Get("ETag"))).RequireStatus(200)
	w.Get(target, web.Header("If-Match", stored.Header.Get("ETag"))).RequireStatus(412)
	w.Get(target, web.Header("Range", "bytes="+length+"-")).RequireStatus(416)
	if tail := w.Get(target, web.Header("Range", "bytes=-50"), web.Header("If-Range", etag)).
		RequireStatus(206); !bytes.HasSuffix(own.Body, tail.Body) {
		t.Errorf("the range has %q", tail.Body)
	}
	w.Get("/films/a.mp4?hls").HeaderIs("ETag", stored.Header.Get("ETag")).HeaderIs("Cache-Control", "no-cache")
}

func TestS3ClientsGetTheObject(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, privateAuth)+
		inproc.Bucket("judged", video, "auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}"))
	w.put("films/a.mp4", film)
	w.put("judged/a.mp4", film)
	for _, sign := range []web.Option{signedBy("ANN"), presigned} {
		w.Get("/films/a.mp4?x-id=GetObject", sign).RequireStatus(200).RequireInBody(string(film))
	}
	host := web.Host("s3.test")
	w.play(w.Get("/judged/a.mp4?hls", host, signedBy("ANN")), host, signedBy("ANN"))
	w.Get("/judged/a.mp4?hls", host, presigned).RequireStatus(400).RequireInBody("auth.s3")
	w.Get("/judged/a.mp4?hls", host, presigned, web.Header("Authorization", "x")).RequireStatus(400).RequireInBody("auth.s3")
	w.Get("/judged/a.mp4?hls", host).RequireStatus(403)
}

const marks = `watermarks: [{match: "paid/*", marks: [{type: text, text: SHOP, position: center, opacity: 1}],
      original_claims: [{claim: sub, operator: equals, value: ann}]}]`

func TestNoPlaylistOrSegmentGetsAroundAWatermark(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, publicAuth, "images: {enabled: true, "+marks+"}"))
	w.put("films/paid/a.mp4", film)
	w.put("films/free/a.mp4", film)
	w.play(w.Get("/films/free/a.mp4?hls"))
	ann := web.Bearer(token("ann"))
	master := w.Get("/films/paid/a.mp4?hls", ann).HeaderIs("Cache-Control", "no-cache, private")
	w.Get("/films/paid/a.mp4?hls", signedBy("OWNER")).RequireStatus(200)
	for _, link := range append(append(w.play(master, ann), linksIn(master)...), "/films/paid/a.mp4?hls", "/films/paid/a.mp4") {
		w.Get(link).RequireStatus(403)
		for _, other := range []web.Option{web.Bearer(token("bob")), signedURL, presigned, signedBy("ANN")} {
			w.Get(link, other).RequireStatus(403)
		}
	}
	w.Get("/films/paid/a.mp4?hls=0123456789abcdef-video-9.m4s").RequireStatus(403) // no 404 tells which versions exist
}

func TestNoVideoGetsAroundAnEnforcedTransform(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "blurred")
	}))
	defer service.Close()
	w := start(t, inproc.Bucket("films", video, publicAuth, "images: {enabled: true, "+marks+"}",
		`transforms: {blur: {url: "`+service.URL+`"}}`,
		`hooks: {request: [{match: "*.mp4", when: "claims.?sub.orValue('') != 'ann'", transform: blur, hide: false}]}`))
	ann := web.Bearer(token("ann"))
	for _, path := range []string{"/films/a.mp4", "/films/paid/a.mp4"} {
		w.put(path[1:], film)
		master := w.Get(path+"?hls", ann).HeaderIs("Cache-Control", "no-cache, private")
		for _, link := range append(append(w.play(master, ann), linksIn(master)...), path+"?hls", path+"?poster=1") {
			w.Get(link).RequireStatus(403)
			w.Get(link + "&transform=blur").RequireStatus(403)
		}
	}
	w.Get("/films/a.mp4").RequireStatus(200).RequireInBody("blurred")
}

func TestAddressesKeepAPathThatAHookRewrites(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, privateAuth, `hooks: {request: [{match: "latest", rewrite: "'2026/a.mp4'"}]}`))
	w.put("films/2026/a.mp4", film)
	if segment := last(w.play(w.Get("/films/latest?hls&token=" + token("ann")))); !strings.Contains(segment, "/films/latest?") {
		t.Errorf("a segment is at %s", segment)
	}
}
