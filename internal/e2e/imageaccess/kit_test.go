package imageaccess

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/run"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

const secret = inproc.Secret

// photo is 64 by 48 pixels of one colour, so that every other colour is a mark.
var photo = imagetest.PNG(imagetest.Solid(64, 48, imagetest.Blue))

// publicAuth lets everybody read, and checks all three kinds of credentials.
const publicAuth = `auth:
      enabled: true
      public: true
      jwt: {algorithm: HS256, secret: ` + secret + `}
      signed_urls: {keys: [{id: web, secret: url-` + secret + `}]}
      sigv4:
        keys:
          - {access_key: DEFAULT, secret_key: ` + secret + `}
          - {access_key: WRITER, secret_key: ` + secret + `, actions: [read, list, write, delete]}
          - {access_key: OWNER, secret_key: ` + secret + `, actions: [read, write, original]}`

// world is a node and its S3.
type world struct{ *inproc.World }

// start starts a node with a list of buckets, in which S3 stands for the keys that lead to the test's S3.
func start(t *testing.T, buckets string) *world {
	t.Helper()
	return startWith(t, "", buckets)
}

// startWith is start with further keys of the section server, each after a comma.
func startWith(t *testing.T, server, buckets string) *world {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableCompression: true}}
	w := &world{inproc.NewWorld(t, client.Do)}
	w.Check = requireNoPhotoInError
	w.S3.Accept(func(r *s3test.Request, body []byte) string { return w.put(r.Bucket+"/"+r.Key, "image/png", body) })
	w.Start(func() string { return w.Config(server, "", "buckets:"+buckets) }, run.Options{})
	t.Cleanup(client.CloseIdleConnections)
	return w
}

func requireNoPhotoInError(r web.Response) {
	r.T.Helper()
	if r.Status >= http.StatusBadRequest && bytes.Contains(r.Body, photo) {
		r.T.Fatalf("%s: got %d with the photo, want an error without it", r.Asked(), r.Status)
	}
}

// put stores BUCKET/KEY at S3, and returns its ETag.
func (w *world) put(path, contentType string, body []byte, change ...func(*s3test.Meta)) string {
	meta := s3test.Meta{Header: http.Header{"Content-Type": {contentType}}}
	for _, c := range change {
		c(&meta)
	}
	return w.S3.PutText(path, string(body), meta)
}

func from(address string) web.Option { return web.Header("X-Forwarded-For", address) }

// token sends a token with claims, as name, value, name, value.
func token(claims ...string) web.Option {
	all := web.Claims{"exp": time.Now().Add(time.Hour).Unix()}
	for i := 0; i < len(claims); i += 2 {
		all[claims[i]] = claims[i+1]
	}
	return web.Bearer(web.Token(secret, all))
}

func signer(accessKey string) sigtest.Signer {
	return sigtest.Signer{AccessKey: accessKey, Secret: secret, Region: "eu-1"}
}

func signedBy(accessKey string) web.Option { return signer(accessKey).Sign }

func presignedBy(accessKey string) web.Option {
	return func(r *http.Request) { signer(accessKey).Presign(r, 10*time.Minute) }
}

// signedURL signs the URL with Rookery's own scheme.
func signedURL(r *http.Request) {
	bucket, name, _ := strings.Cut(r.URL.Path[1:], "/")
	key := auth.SignedURLKey{ID: "web", Secret: []byte("url-" + secret)}
	query, err := key.Sign(&auth.URLToSign{Bucket: bucket, Name: name, Query: r.URL.RawQuery, Expires: time.Now().Add(time.Minute)})
	if err != nil {
		panic(err) // the test built the URL
	}
	r.URL.RawQuery = query
}

// appended adds to a query that is signed already.
func appended(text string) web.Option {
	return func(r *http.Request) { r.URL.RawQuery += text }
}

func wantWidth(r web.Response, width int) web.Response {
	r.T.Helper()
	if got := imagetest.Header(r.RequireStatus(200).Body).Width; got != width {
		r.T.Errorf("%s: %d pixels wide, want %d", r.Asked(), got, width)
	}
	return r
}

// wantMarked checks whether the picture has a pixel that is not the photo's.
func wantMarked(r web.Response, want bool) web.Response {
	r.T.Helper()
	img, got := imagetest.Decode(r.RequireStatus(200).Body), false
	for y := range img.Rect.Dy() {
		for x := range img.Rect.Dx() {
			got = got || !imagetest.Near(img.At(x, y), imagetest.Blue, 24)
		}
	}
	if got != want {
		r.T.Errorf("%s: marked is %v, want %v", r.Asked(), got, want)
	}
	return r
}
