package imageaccess

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

var (
	record   = []byte("Ann has the number 12345.")
	redacted = []byte("en: Ann has the number #.")
)

// redact hides the number, and names its parameter. Objects that are named after a failure get that failure.
func redact(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "text/x-redacted")
	switch _, name, _ := strings.Cut(r.Header.Get("Rookery-Key"), "%2F"); name {
	case "error":
		w.WriteHeader(http.StatusInternalServerError)
	case "partial":
		w.WriteHeader(http.StatusPartialContent)
	case "redirect":
		http.Redirect(w, r, "/", http.StatusSeeOther)
	case "encoded":
		w.Header().Set("Content-Encoding", "gzip")
	case "cut":
		w.Header().Set("Content-Length", "100")
	case "oversized":
		body = bytes.Repeat(body, 1000)
	case "replaced":
		body = imagetest.PNG(imagetest.Solid(5, 4, imagetest.Red))
	case "slow":
		<-r.Context().Done()
	default:
		if r.Header.Get("Authorization") == "" && len(r.URL.Query()) == 2 {
			body = fmt.Appendf(nil, "%s: %s", r.URL.Query().Get("lang"), bytes.ReplaceAll(body, []byte("12345"), []byte("#")))
		}
	}
	w.Write(body)
}

// files redacts its objects below secret/ for all, below staff/ unless the token's role is staff, and below lab/ unless
// the request has X-Lab. It marks the names that end in .png.
var files = `
  - name: files
    writes: true
    passthrough: list
    index_document: index.txt
    error_document: secret/a.txt
    s3: {S3, bucket: files}
    anonymous_versions: true
    ` + publicAuth + `
    compress: {enabled: true, min_size: 1}
    video: {enabled: true}
    images:
      enabled: true
      allow: any
      watermarks:
        - match: "*.png"
          marks: [` + fmt.Sprintf(text, "MARK") + `]
          original_claims: [{claim: plan, operator: equals, value: paid}]
    transforms:
      redact: {url: "SERVICE/?key=hidden", params: {lang: [en, de]}, max_input: 1KiB, max_output: 1KiB}
      hasty: {url: "SERVICE/?key=hidden", timeout: 100ms}
    hooks:
      request:
        - {match: "secret/slow", transform: hasty, hide: false}
        - {match: "secret/*", transform: redact, hide: false}
        - {match: "staff/*", when: "claims.?role.orValue('') != 'staff'", transform: redact, hide: false}
        - {match: "lab/*", when: "!('x-lab' in headers)", transform: redact, hide: false}
        - {match: "broken/*", when: "claims.role != 'staff'", transform: redact, hide: false}
        - {match: "alias/*", rewrite: "'secret/' + key.substring(6)"}
        - {match: "app/*", if_missing: "'secret/a.txt'"}
  - name: drop
    writes: true
    s3: {S3, bucket: drop}
    ` + publicAuth + `
  - name: judged
    writes: true
    s3: {S3, bucket: judged}
    auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}
    transforms: {redact: {url: "SERVICE/?key=hidden", params: {lang: [en, de]}}}
    hooks: {request: [{match: "secret/*", transform: redact, hide: false}]}`

const isPublic = "public, max-age=600"

// startFiles starts the buckets with pairs of texts to replace.
func startFiles(t *testing.T, replace ...string) *world {
	t.Helper()
	service := web.Serve(t, http.HandlerFunc(redact))
	w := start(t, strings.NewReplacer(append(replace, "SERVICE", service.URL)...).Replace(files))
	for _, name := range []string{"open/a.txt", "secret/a.txt", "secret/index.txt", "staff/a.txt", "lab/a.txt", "broken/a.txt"} {
		w.putRecord("files/" + name)
	}
	return w
}

func (w *world) putRecord(path string) (etag string) {
	return w.put(path, "text/plain", record, func(m *s3test.Meta) {
		m.VersionID = "v1"
		m.Header.Set("Cache-Control", isPublic)
		m.Header.Set("X-Amz-Checksum-Crc32", s3test.CRC32(record))
	})
}

// wantHidden checks the status of a refusal, and that it has neither the record nor the service's URL.
func wantHidden(r web.Response, status int, texts ...string) {
	r.T.Helper()
	if all := fmt.Sprint(r.Header, r.RequireStatus(status).RequireInBody(texts...).Text()); strings.Contains(all, "number") ||
		strings.Contains(all, "hidden") {
		r.T.Errorf("%s: got %s", r.Asked(), all)
	}
}

func TestClientsChooseTransforms(t *testing.T) {
	w := startFiles(t)
	const a = "/files/open/a.txt"
	w.Get(a+"?lang=de").RequireStatus(200).BodyIs(string(record)).HeaderIs("Cache-Control", isPublic)
	w.Get(a+"?transform=redact", token("sub", "ann")).RequireStatus(200).BodyIs(string(redacted)).HeaderIs("Content-Type", "text/x-redacted")
	w.Get(a+"?lang=en&page=2&transform=redact").RequireStatus(200).BodyIs(string(redacted)).
		HeaderIs("X-Cache", "HIT", "Cache-Control", isPublic)
	w.Get(a + "?transform=redact&lang=de").RequireStatus(200).RequireInBody("de: ")
	for _, query := range []string{"other", "", "redact&transform=redact", "redact&lang=fr", "redact&lang=de&lang=en", "redact&lang=%"} {
		wantHidden(w.Get(a+"?transform="+query), 400)
	}
	w.putRecord("judged/a.txt")
	w.Get("/judged/a.txt?lang=de&transform=redact", web.Host("s3.test"), signedBy("ANN")).RequireStatus(200).RequireInBody("de: ")
}

func TestAFailedTransformNeverGivesTheOriginal(t *testing.T) {
	w := startFiles(t)
	for _, name := range []string{"error", "partial", "redirect", "encoded", "cut", "oversized", "slow"} {
		w.putRecord("files/secret/" + name)
		wantHidden(w.Get("/files/secret/"+name, web.Header("Accept-Encoding", "gzip")), 502, "TransformFailed")
	}
	if n := w.Count(`rookery_derive_jobs_total{kind="transform",outcome="failed"}`); n != 7 {
		t.Errorf("%d failures are counted", n)
	}
	w.putRecord("files/open/error")
	wantHidden(w.Get("/files/open/error?transform=redact"), 502)
	w.put("files/secret/large", "text/plain", bytes.Repeat(record, 100))
	wantHidden(w.Get("/files/secret/large"), 413, "transforms.redact.max_input")
	wantHidden(w.Get("/files/broken/a.txt"), 500)
}

func TestEveryReadIsTransformed(t *testing.T) {
	w := startFiles(t)
	const a = "/files/secret/a.txt"
	ofSource := w.Get(a, signedBy("OWNER")).RequireStatus(200).BodyIs(string(record)).HeaderIs("Cache-Control", "private").Header.Get("ETag")
	etag := w.Get(a).RequireStatus(200).BodyIs(string(redacted)).HeaderIs("Cache-Control", isPublic).Header.Get("ETag")
	for _, target := range []string{
		a + "?versionId=v1", a + "?lang=de", a + "?transform=redact", a + "?w=10",
		"/files/%73ecret%2Fa.txt", "/files/secret/", "/files/alias/a.txt", "/files/app/missing",
	} {
		w.Get(target, web.Header("Accept-Encoding", "gzip, br")).RequireStatus(200).BodyIs(string(redacted))
	}
	for _, name := range []string{"./secret/a.txt", "/secret/a.txt", `secret\a.txt`} {
		w.putRecord("files/" + name)
		w.Get("/files/" + name).RequireStatus(200).BodyIs(string(redacted))
	}
	w.Get(a, signedURL).RequireStatus(200).BodyIs(string(redacted))
	for _, client := range []web.Option{signedBy("DEFAULT"), presignedBy("WRITER")} {
		w.Get(a, client).RequireStatus(200).BodyIs(string(redacted))
		w.Do(http.MethodHead, a, client).RequireStatus(200).HeaderIs("ETag", etag).HeaderIs("Content-Length", fmt.Sprint(len(redacted)))
		w.Get(a, web.Header("Range", "bytes=19-"), web.Header("If-Match", etag), client).RequireStatus(206).RequireInBody(string(redacted[19:]))
		w.Get(a, web.Header("If-None-Match", etag), client).RequireStatus(304)
		wantHidden(w.Get(a, web.Header("If-Match", ofSource), client), 412)
	}
	w.Get(a, web.Header("X-Amz-Checksum-Mode", "ENABLED"), signedBy("DEFAULT")).RequireStatus(200).BodyIs(string(redacted)).
		HeaderIs("X-Amz-Checksum-Crc32", "")
	w.putRecord("judged/secret/a.txt")
	w.Get("/judged/secret/a.txt", web.Host("s3.test"), signedBy("ANN")).RequireStatus(200).BodyIs(string(redacted))
}

func TestOtherWaysToATransformedObjectAreRefused(t *testing.T) {
	w := startFiles(t)
	const a = "/files/secret/a.txt"
	wantHidden(w.Get(a+"?transform=hasty"), 403)
	wantHidden(w.Get(a+"?transform=redact&lang=de"), 403)
	wantHidden(w.Get(a+"?hls"), 403)
	wantHidden(w.Get(a+"?poster=1"), 403)
	wantHidden(w.Get(a+"?partNumber=1"), 400)
	wantHidden(w.Get("/files/missing"), 404, "NoSuchKey") // the error document is withheld
	attributes := web.Header("X-Amz-Object-Attributes", "Checksum")
	wantHidden(w.Get(a+"?attributes", attributes, signedBy("DEFAULT")), 403)
	w.Get(a+"?attributes", attributes, signedBy("OWNER")).RequireStatus(200)
	wantHidden(w.Get("/judged/secret/a.txt?attributes", attributes, web.Host("s3.test"), signedBy("ANN")), 403, "AccessDenied")

	copies := func(target, source string, client ...web.Option) bool {
		return w.reachesS3(func() web.Response {
			return w.Do(http.MethodPut, target, append([]web.Option{web.Header("X-Amz-Copy-Source", source)}, client...)...)
		})
	}
	for _, target := range []string{"/files/open/copy", "/drop/copy", "/drop/copy?uploadId=u&partNumber=1"} {
		for _, source := range []string{"files/secret/a.txt?versionId=v1", "files/./secret/a.txt", "files/broken/a.txt", "files/open/a.png"} {
			if copies(target, source, signedBy("WRITER")) || !copies(target, source, signedBy("OWNER")) {
				t.Errorf("%s from %s: want only the owner's copy", target, source)
			}
		}
		if !copies(target, "files/open/a.txt", signedBy("WRITER")) {
			t.Errorf("%s: an open object was not copied", target)
		}
	}
	if copies("/judged/copy", "files/secret/a.txt", web.Host("s3.test"), signedBy("ANN")) {
		t.Error("S3 was asked to copy the original")
	}

	w = startFiles(t, "public: true", "public: false", "passthrough: list", "passthrough: all")
	for _, request := range []string{
		"GET " + a + "?torrent", "POST " + a + "?select&select-type=2", "PUT " + a + "?acl", "PUT /files?policy",
	} {
		method, target, _ := strings.Cut(request, " ")
		passes := func(key string) bool {
			return w.reachesS3(func() web.Response { return w.Do(method, target, signedBy(key)) })
		}
		if passes("WRITER") || !passes("OWNER") {
			t.Errorf("%s: want only the owner's request at S3", request)
		}
	}
}

func TestConditionalTransformsAreNotShared(t *testing.T) {
	w := startFiles(t)
	w.putRecord("files/./staff/a.txt")
	for range 2 { // the header of a hit is cached
		for _, a := range []string{"/files/staff/a.txt", "/files/./staff/a.txt"} {
			w.Get(a, token("role", "staff")).RequireStatus(200).BodyIs(string(record)).HeaderIs("Cache-Control", "private")
			w.Get(a, token("role", "guest")).RequireStatus(200).BodyIs(string(redacted)).HeaderIs("Cache-Control", "private")
			w.Get(a).RequireStatus(200).BodyIs(string(redacted)).HeaderIs("Cache-Control", "private")
		}
		w.Get("/files/lab/a.txt", web.Header("X-Lab", "1")).RequireStatus(200).BodyIs(string(record)).HeaderIs("Cache-Control", "private")
		if vary := w.Get("/files/lab/a.txt").RequireStatus(200).
			BodyIs(string(redacted)).Header.Get("Vary"); !strings.EqualFold(vary, "x-lab, Authorization") {
			t.Errorf("Vary is %q", vary)
		}
	}
}

func TestNoTransformGetsAroundAWatermark(t *testing.T) {
	w := startFiles(t)
	for _, name := range []string{"open", "secret", "staff"} {
		w.put("files/"+name+"/a.png", "image/png", photo, func(m *s3test.Meta) { m.Header.Set("Cache-Control", isPublic) })
	}
	result := append([]byte("en: "), photo...)
	wantMarked(w.Get("/files/open/a.png"), true)
	wantMarked(w.Get("/files/staff/a.png", token("role", "staff")), true)
	for _, target := range []string{"/files/open/a.png?transform=redact", "/files/secret/a.png", "/files/staff/a.png?w=20"} {
		w.Get(target, token("plan", "paid")).RequireStatus(200).BodyIs(string(result)).HeaderIs("Cache-Control", "private")
		w.Get(target).RequireStatus(403)
	}
	w.Get("/files/staff/a.png", token("role", "staff", "plan", "paid")).RequireStatus(200).BodyIs(string(photo)).
		HeaderIs("Cache-Control", "private")
}
