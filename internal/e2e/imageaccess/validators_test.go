package imageaccess

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

var uploaded = time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)

func dated(m *s3test.Meta) { m.LastModified = uploaded }

func TestDatesDoNotValidateVariants(t *testing.T) {
	w := startFiles(t)
	long := bytes.Repeat(record, 20)
	w.put("files/open/a.png", "image/png", photo, dated)
	w.put("files/open/photo", "image/png", photo, dated)
	w.put("files/secret/a.txt", "text/plain", record, dated)
	w.put("files/open/long.txt", "text/plain", long, dated)
	w.put("files/open/long", "text/plain", long, dated)
	w.put("files/open/short.txt", "text/plain", record, dated)
	w.put("files/open/index.txt", "text/plain", record, dated)
	date, gzip, part := uploaded.Format(http.TimeFormat), web.Header("Accept-Encoding", "gzip"), web.Header("Range", "bytes=5-")
	for target, isVariant := range map[string]bool{
		"open/a.png": true, "open/photo?w=20": true, "open/photo?w=64": true, "secret/a.txt": true, "open/short.txt?transform=redact": true,
		"open/long.txt": true, "open/long": true, "open/photo": false, "open/short.txt": false, "open/": false,
	} {
		target = "/files/" + target
		whole := w.Get(target, gzip).RequireStatus(200).HeaderIs("Last-Modified", date)
		etag := whole.Header.Get("ETag")
		w.Get(target, gzip, web.Header("If-None-Match", etag), web.Header("If-Modified-Since", date)).RequireStatus(304)
		if whole.Header.Get("Content-Encoding") == "" {
			w.Get(target, gzip, part, web.Header("If-Range", etag)).RequireStatus(206)
		}
		since, resumed := w.Get(target, gzip, web.Header("If-Modified-Since", date)), w.Get(target, gzip, part, web.Header("If-Range", date))
		if !isVariant {
			since.RequireStatus(304)
			resumed.RequireStatus(206)
			continue
		}
		since.RequireStatus(200).BodyIs(whole.Text())
		resumed.RequireStatus(200).BodyIs(whole.Text())
		w.Do(http.MethodHead, target, gzip, web.Header("If-Modified-Since", date)).RequireStatus(200)
	}
}

// The client may have a newer object, from before the hook changed or that object was deleted.
func TestOnlyItsOwnDateValidatesAnObjectThatAHookChose(t *testing.T) {
	w := startFiles(t, "'secret/", "'open/")
	w.put("files/open/a.txt", "text/plain", record, dated)
	w.put("files/open/index.txt", "text/plain", record, dated)
	own, later := web.Header("If-Modified-Since", uploaded.Format(http.TimeFormat)), uploaded.Add(time.Hour).Format(http.TimeFormat)
	for target, want := range map[string]int{"alias/a.txt": 200, "app/deleted": 200, "open/a.txt": 304, "open/": 304} {
		w.Get("/files/"+target, own).RequireStatus(304)
		w.Get("/files/"+target, web.Header("If-Modified-Since", later)).RequireStatus(want)
	}
}

// wantVary checks the names in Vary, which want has sorted.
func wantVary(r web.Response, want string) {
	r.T.Helper()
	names := strings.Fields(strings.ReplaceAll(strings.Join(r.Header.Values("Vary"), " "), ",", " "))
	if slices.Sort(names); strings.Join(names, " ") != want {
		r.T.Errorf("%s: Vary has %q, want %q", r.Asked(), names, want)
	}
}

func TestResponsesVaryOnTheCredentialsThatChangeThem(t *testing.T) {
	rules := `images: {enabled: true, allow: signed, watermarks: [` + ruleFor("all", "ALL") + `, ` + ruleFor("sub", "by {{jwt.sub}}") + `, ` +
		ruleFor("name", "by {{header.x-name}}") + `, {match: "paid*", marks: [` + fmt.Sprintf(text, "PAID") + `],
          original_claims: [{claim: plan, operator: equals, value: paid}]}]}`
	const (
		links = "signed_urls: {keys: [{id: web, secret: url-" + secret + "}]}, "
		jwt   = "jwt: {algorithm: HS256, secret: " + secret
		keys  = ", sigv4: {keys: [{access_key: OWNER, secret_key: " + secret + ", actions: [read, original]}]}"
	)
	cases := []struct{ auth, byKey, byEither string }{
		{jwt + "}", "", "Authorization"},
		{jwt + ", token_sources: [{type: query, name: t}]}", "", ""},
		{jwt + ", token_sources: [{type: cookie, name: t}, {type: header, name: x-token}]}", "", "Cookie X-Token"},
		{jwt + ", token_sources: [{type: cookie, name: t}]}" + keys, "Authorization", "Authorization Cookie"},
		{"certificates: {claims: [{claim: cn, operator: equals, value: ann}]}", "", "Client-Cert"},
	}
	buckets := ""
	for i, c := range cases {
		buckets += fmt.Sprintf("\n  - {name: b%d, index_document: index, s3: {S3, bucket: b%[1]d}, auth: {enabled: true, public: true, %s}, %s}",
			i, links+c.auth, rules)
	}
	authorities := filepath.Join(t.TempDir(), "ca.crt")
	testkit.Must(t, os.WriteFile(authorities, certtest.PEM(certtest.NewCA(t, "clients")), 0o600))
	w := startWith(t, fmt.Sprintf(", client_cert_header: true, tls: {client_ca: %q}", authorities), buckets)
	for i, c := range cases {
		for name, want := range map[string]string{
			"free": "", "all": c.byKey, "paid": c.byEither, "sub": c.byEither, "name": strings.TrimSpace(c.byKey + " X-Name"),
		} {
			path := fmt.Sprintf("b%d/%s", i, name)
			w.put(path, "image/png", photo)
			first := w.Get("/" + path).RequireStatus(200)
			wantVary(first, want)
			wantVary(w.Get("/"+path, web.Header("If-None-Match", first.Header.Get("ETag"))).RequireStatus(304), want)
		}
		w.put(fmt.Sprintf("b%d/index", i), "text/html", record)
		wantVary(w.Get(fmt.Sprintf("/b%d/", i)).RequireStatus(200), c.byKey)
	}
	wantVary(w.Get("/b0/paid", token("plan", "paid")).RequireStatus(200).BodyIs(string(photo)), "Authorization")
	wantVary(w.Get("/b3/all", signedBy("OWNER")).RequireStatus(200).BodyIs(string(photo)), "Authorization")
	wantVary(wantWidth(w.Get("/b3/free?w=20", signedBy("OWNER")), 20), "Authorization")

	w = startFiles(t)
	wantVary(w.Get("/files/secret/a.txt").RequireStatus(200).BodyIs(string(redacted)), "Authorization")
}
