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

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
)

const credentials = `jwt: {algorithm: HS256, secret: ` + secret + `,
        token_sources: [{type: bearer}, {type: query, name: token}, {type: cookie, name: session}]},
      signed_urls: {keys: [{id: web, secret: ` + secret + `}]},
      sigv4: {keys: [{access_key: ANN, secret_key: ` + secret + `},
        {access_key: OWNER, secret_key: ` + secret + `, actions: [read, original]}]}`

const (
	privateAuth = "audit: reads, auth: {enabled: true, " + credentials + "}"
	publicAuth  = "auth: {enabled: true, public: true, " + credentials + "}"
)

func token(t *testing.T, subject string) string {
	claims := jwt.MapClaims{"exp": time.Now().Add(time.Hour).Unix(), "sub": subject}
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func signer(accessKey string) sigtest.Signer {
	return sigtest.Signer{AccessKey: accessKey, Secret: secret, Region: "eu-1"}
}

func signedBy(accessKey string) option {
	return func(_ *testing.T, r *http.Request) { signer(accessKey).Sign(r) }
}

// presigned presigns a URL an hour ago, for two hours.
func presigned(_ *testing.T, r *http.Request) {
	s := signer("ANN")
	s.At = time.Now().Add(-time.Hour)
	s.Presign(r, 2*time.Hour)
}

// signedURL signs a URL with Rookery's own scheme, for clients on loopback.
func signedURL(t *testing.T, r *http.Request) {
	bucket, name, _ := strings.Cut(r.URL.Path[1:], "/")
	key := auth.SignedURLKey{ID: "web", Secret: []byte(secret)}
	query, err := key.Sign(&auth.URLToSign{
		Bucket: bucket, Name: name, Query: r.URL.RawQuery, Expires: time.Now().Add(30 * time.Minute), From: "127.0.0.1",
	})
	if err != nil {
		t.Fatal(err)
	}
	r.URL.RawQuery = query
}

func queryOf(t *testing.T, link string) url.Values {
	parsed, err := url.Parse(link)
	if err != nil {
		t.Fatal(err)
	}
	return parsed.Query()
}

func TestSignaturesInAPlaylistGrantNoMoreThanItsOwn(t *testing.T) {
	w := start(t, bucket("films", video, privateAuth))
	w.put("films/a b.mp4", film, s3test.Meta{VersionID: "v+1"})
	w.put("films/other.mp4", film)
	for _, c := range []struct {
		sign  option
		terms []string
	}{
		{signedURL, []string{"rk-key", "rk-expires", "versionId"}},
		{presigned, []string{"X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "versionId"}},
	} {
		master := w.get("/films/a%20b.mp4?versionId=v%2B1&hls", c.sign).has("Cache-Control", "no-cache, private")
		segment := last(w.play(master))
		for _, name := range c.terms {
			if got, want := queryOf(t, segment).Get(name), master.url.Query().Get(name); got != want || got == "" {
				t.Errorf("%s of a segment is %q, want %q", name, got, want)
			}
		}
		for old, changed := range map[string]string{
			"-2.m4s": "-1.m4s", "a%20b.mp4": "other.mp4", "hls=": "other=", "versionId=v%2B1&": "",
		} {
			w.get(strings.Replace(segment, old, changed, 1)).is(403)
		}
	}
	media := last(w.get("/films/other.mp4?hls", signedURL).links())
	w.get(media, header("X-Forwarded-For", "192.0.2.1")).is(403)
	w.get(last(w.get(media).links()), header("X-Forwarded-For", "192.0.2.1")).is(403)

	withHeader := header("X-Player", "one")
	media = last(w.get("/films/other.mp4?hls", withHeader, presigned).links())
	w.get(media, withHeader).is(200)
	w.get(media, header("X-Player", "two")).is(403)
}

func TestEachClientGetsOnlyItsOwnToken(t *testing.T) {
	w := start(t, bucket("films", video, privateAuth))
	w.put("films/a.mp4", film, s3test.Meta{Header: http.Header{"Cache-Control": {"public, max-age=600"}}})
	ann, bob := token(t, "ann"), token(t, "bob")
	w.get("/films/a.mp4?hls").is(403)
	first := w.get("/films/a.mp4?hls&token="+ann).has("Cache-Control", "no-cache, private")
	w.get(last(first.links())).has("Cache-Control", "private")
	segment := last(w.play(first))
	w.get(strings.Replace(segment, "token="+ann+"&", "", 1)).is(403)

	made := w.jobs("playlist", "made")
	second := w.get("/films/a.mp4?token="+bob+"&hls", header("If-None-Match", first.header.Get("ETag"))).has("X-Cache", "HIT")
	if w.play(second); bytes.Contains(second.body, []byte(ann)) || w.jobs("playlist", "made") != made {
		t.Errorf("after %d more jobs Bob gets %s", w.jobs("playlist", "made")-made, second.body)
	}
	for _, send := range []option{header("Authorization", "Bearer "+bob), header("Cookie", "session="+bob), signedBy("ANN")} {
		plain := w.get("/films/a.mp4?hls", send)
		if w.play(plain, send); bytes.Contains(plain.body, []byte("&")) {
			t.Errorf("a playlist for credentials in the header has others: %s", plain.body)
		}
	}
	w.get("/films/a.mp4?hls=x&token=" + ann).is(400)
	w.mu.Lock()
	defer w.mu.Unlock()
	if log := w.log.String(); !strings.Contains(log, "a.mp4") || strings.Contains(log, ann) || strings.Contains(log, bob) {
		t.Errorf("the log has a token, or no request:\n%.2000s", log)
	}
}

func TestAPlaylistWithCredentialsHasItsOwnLengthAndValidators(t *testing.T) {
	w := start(t, bucket("films", video, publicAuth))
	w.put("films/a.mp4", film)
	stored := w.get("/films/a.mp4?hls").has("Cache-Control", "no-cache")
	target := "/films/a.mp4?hls&token=" + token(t, "ann")
	own := w.get(target).is(200)
	etag, length := own.header.Get("ETag"), strconv.Itoa(len(own.body))
	w.do(http.MethodHead, target).is(200).has("Content-Length", length).has("ETag", etag).has("Cache-Control", "no-cache, private")
	w.get(target, header("If-None-Match", etag)).is(304).has("Cache-Control", "no-cache, private")
	w.get(target, header("If-None-Match", stored.header.Get("ETag"))).is(200)
	w.get(target, header("If-Match", stored.header.Get("ETag"))).is(412)
	w.get(target, header("Range", "bytes="+length+"-")).is(416)
	if tail := w.get(target, header("Range", "bytes=-50"), header("If-Range", etag)).is(206); !bytes.HasSuffix(own.body, tail.body) {
		t.Errorf("the range has %q", tail.body)
	}
	w.get("/films/a.mp4?hls").has("ETag", stored.header.Get("ETag")).has("Cache-Control", "no-cache")
}

func TestS3ClientsGetTheObject(t *testing.T) {
	w := start(t, bucket("films", video, privateAuth)+
		bucket("judged", video, "auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}"))
	w.put("films/a.mp4", film)
	w.put("judged/a.mp4", film)
	for _, sign := range []option{signedBy("ANN"), presigned} {
		w.get("/films/a.mp4?x-id=GetObject", sign).is(200, string(film))
	}
	host := func(_ *testing.T, r *http.Request) { r.Host = "s3.test" }
	w.play(w.get("/judged/a.mp4?hls", host, signedBy("ANN")), host, signedBy("ANN"))
	w.get("/judged/a.mp4?hls", host, presigned).is(400, "auth.s3")
	w.get("/judged/a.mp4?hls", host, presigned, header("Authorization", "x")).is(400, "auth.s3")
	w.get("/judged/a.mp4?hls", host).is(403)
}

const marks = `watermarks: [{match: "paid/*", marks: [{type: text, text: SHOP, position: center, opacity: 1}],
      original_claims: [{claim: sub, operator: equals, value: ann}]}]`

func TestNoPlaylistOrSegmentGetsAroundAWatermark(t *testing.T) {
	w := start(t, bucket("films", video, publicAuth, "images: {enabled: true, "+marks+"}"))
	w.put("films/paid/a.mp4", film)
	w.put("films/free/a.mp4", film)
	w.play(w.get("/films/free/a.mp4?hls"))
	ann := header("Authorization", "Bearer "+token(t, "ann"))
	master := w.get("/films/paid/a.mp4?hls", ann).has("Cache-Control", "no-cache, private")
	w.get("/films/paid/a.mp4?hls", signedBy("OWNER")).is(200)
	for _, link := range append(append(w.play(master, ann), master.links()...), "/films/paid/a.mp4?hls", "/films/paid/a.mp4") {
		w.get(link).is(403)
		for _, other := range []option{header("Authorization", "Bearer "+token(t, "bob")), signedURL, presigned, signedBy("ANN")} {
			w.get(link, other).is(403)
		}
	}
	w.get("/films/paid/a.mp4?hls=0123456789abcdef-video-9.m4s").is(403) // no 404 tells which versions exist
}

func TestNoVideoGetsAroundAnEnforcedTransform(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "blurred")
	}))
	defer service.Close()
	w := start(t, bucket("films", video, publicAuth, "images: {enabled: true, "+marks+"}",
		`transforms: {blur: {url: "`+service.URL+`"}}`,
		`hooks: {request: [{match: "*.mp4", when: "claims.?sub.orValue('') != 'ann'", transform: blur}]}`))
	ann := header("Authorization", "Bearer "+token(t, "ann"))
	for _, path := range []string{"/films/a.mp4", "/films/paid/a.mp4"} {
		w.put(path[1:], film)
		master := w.get(path+"?hls", ann).has("Cache-Control", "no-cache, private")
		for _, link := range append(append(w.play(master, ann), master.links()...), path+"?hls", path+"?poster=1") {
			w.get(link).is(403)
			w.get(link + "&transform=blur").is(403)
		}
	}
	w.get("/films/a.mp4").is(200, "blurred")
}

func TestAddressesKeepAPathThatAHookRewrites(t *testing.T) {
	w := start(t, bucket("films", video, privateAuth, `hooks: {request: [{match: "latest", rewrite: "'2026/a.mp4'"}]}`))
	w.put("films/2026/a.mp4", film)
	if segment := last(w.play(w.get("/films/latest?hls&token=" + token(t, "ann")))); !strings.Contains(segment, "/films/latest?") {
		t.Errorf("a segment is at %s", segment)
	}
}
