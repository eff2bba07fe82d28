package hooks

import (
	"mime"
	"net/url"
	"strings"
	"testing"

	"rookery/internal/testkit/web"
)

func TestSinglePageApplication(t *testing.T) {
	w := start(t, recipe(t, "A single-page application"))
	w.put("acme-app/index.html", "text/html", "the page")
	w.put("acme-app/LICENSE", "text/plain", "the licence")
	for _, path := range []string{"/", "/index.html", "/settings", "/settings/", "/settings/profile?tab=2"} {
		w.get(path).StatusIs(200).BodyIs("the page").HeaderIs("Content-Type", "text/html")
	}
	w.get("/LICENSE").StatusIs(200).BodyIs("the licence")
	w.get("/main.js").StatusIs(404)
	w.get("/settings", "If-None-Match", w.get("/").Field("ETag")).StatusIs(304)
	w.do(request{method: "HEAD", target: "/settings"}).StatusIs(200).BodyIs("").HeaderIs("Content-Length", "8")

	w.get("/old/settings").StatusIs(308).HeaderIs("Location", "/settings")
	for _, name := range []string{"a b", "a?b#c", "a\r\nSet-Cookie: b", "100%", "ä", `\other.test`, "\t/other.test"} {
		to, err := url.Parse(w.get("/old/" + url.PathEscape(name)).StatusIs(308).Field("Location"))
		if err != nil || to.Host != "" || to.Path != "/"+name || strings.ContainsAny(to.String(), "\\\t") {
			t.Errorf("%q is redirected to %v: %v", name, to, err)
		}
	}
	w.get("/old//other.test").StatusIs(400).HeaderIs("Location", "")
}

func TestSecurityHeaders(t *testing.T) {
	w := start(t, recipe(t, "Security headers"))
	w.put("acme-site/a.html", "text/html; charset=utf-8", "page", "X-Amz-Meta-Author", "ann")
	w.put("acme-site/a.css", "text/css", "style")
	const policy = "default-src 'self'"
	for _, r := range []web.Response{
		w.get("/site/a.html").StatusIs(200).BodyIs("page").HeaderIs("Content-Security-Policy", policy),
		w.get("/site/a.html").StatusIs(200).BodyIs("page").HeaderIs("Content-Security-Policy", policy).HeaderIs("X-Cache", "HIT"),
		w.get("/site/a.html", "Range", "bytes=1-2").StatusIs(206).HeaderIs("Content-Security-Policy", policy),
		w.get("/site/a.html", "If-None-Match", "*").StatusIs(304),
		w.get("/site/a.css").StatusIs(200).BodyIs("style").HeaderIs("Content-Security-Policy", ""),
		w.get("/site/none").StatusIs(404),
		w.get("/site/").StatusIs(403),
	} {
		r.HeaderIs("Strict-Transport-Security", "max-age=31536000").HeaderIs("X-Content-Type-Options", "nosniff")
		r.HeaderIs("X-Amz-Meta-Author", "").HeaderIs("Vary", "")
	}
}

func TestDownloadsWithAFileName(t *testing.T) {
	w := start(t, recipe(t, "Downloads with a file name"))
	w.put("acme-files/7f3a", "application/pdf", "report", "Content-Disposition", "inline")
	for _, name := range []string{
		"Report.pdf", "Bericht für März.pdf", `a"; filename="b.exe`, "a\r\nSet-Cookie: b=c", `a\`, "100%25 'b'+c;d", "\x00\x7f",
	} {
		r := w.get("/files/7f3a?download="+strings.ReplaceAll(url.QueryEscape(name), "+", "%20")).StatusIs(200).BodyIs("report").
			HeaderIs("Set-Cookie", "")
		kind, parameters, err := mime.ParseMediaType(r.Field("Content-Disposition"))
		if err != nil || kind != "attachment" || len(parameters) != 1 || parameters["filename"] != name {
			t.Errorf("%q gives %q: %v", name, r.Field("Content-Disposition"), err)
		}
	}
	w.get("/files/7f3a").StatusIs(200).BodyIs("report").HeaderIs("Content-Disposition", "inline")
	w.get("/files/7f3a?download").StatusIs(200).BodyIs("report")
	w.get("/files/7f3a?download=%FF").StatusIs(200).BodyIs("report")
	w.get("/files/none?download=a").StatusIs(404).HeaderIs("Content-Disposition", "")
}

func TestAFolderForEachUser(t *testing.T) {
	w := start(t, recipe(t, "A prefix for each user"))
	w.put("acme-home/users/ann/a.txt", "text/plain", "of Ann")
	w.put("acme-home/users/bob/a.txt", "text/plain", "of Bob")
	as := func(user, path string) web.Response {
		return w.get("/home/"+path, "Authorization", "Bearer "+token("sub", user))
	}
	for range 2 {
		as("ann", "me/a.txt").StatusIs(200).BodyIs("of Ann").HeaderIs("Cache-Control", "private")
		as("bob", "me/a.txt").StatusIs(200).BodyIs("of Bob").HeaderIs("Cache-Control", "private")
	}
	as("ann", "users/ann/a.txt").StatusIs(200).BodyIs("of Ann")
	as("ann", "me/none").StatusIs(404)
	as("ann", "users/bob/a.txt").StatusIs(403)
	as("ann", "me/../bob/a.txt").StatusIs(400)
	as("ann", "me/%2E%2E/bob/a.txt").StatusIs(400)
	w.get("/home/me/a.txt").StatusIs(403)
	w.get("/home/me/a.txt", "Authorization", "Bearer "+token("sub", "ann")+"x").StatusIs(403)
	for _, r := range []web.Response{as("ann/../bob", "me/a.txt"), w.get("/home/me/a.txt", "Authorization", "Bearer "+token("name", "ann"))} {
		if r.Status < 400 {
			t.Errorf("%s: %d", r.Asked(), r.Status)
		}
	}
}

const refuseSQLInjection = `buckets:
  - name: assets
    s3: {bucket: acme-assets, region: eu-central-1}
    cache: {ttl: 1h}
    hooks:
      request:
        - deny: true
          when: >-
            key.matches(r"(?i)'\s*(or|and)\s.*=|'\s*(--|;)|\bunion\s+(all\s+)?select\b|;\s*drop\s+table")
    auth: {enabled: false}
`

func TestPathsThatLookLikeSQLInjection(t *testing.T) {
	w := start(t, refuseSQLInjection)
	for _, name := range []string{"a' OR '1'='1", "a'--", "a'; DROP TABLE users", "1 UNION ALL\nSELECT a", "1;drop table a"} {
		w.put("acme-assets/"+name, "text/plain", "text")
		w.get("/assets/" + url.PathEscape(name)).StatusIs(403)
	}
	if asked := w.S3.Requests(); len(asked) > 0 {
		t.Errorf("S3 got %v", asked)
	}
	for _, name := range []string{"O'Reilly.pdf", "union/selection.txt", "rock 'n' roll and more.mp3", "a--b;c=d"} {
		w.put("acme-assets/"+name, "text/plain", "text")
		w.get("/assets/" + url.PathEscape(name)).StatusIs(200).BodyIs("text")
	}
}

func TestARedactingService(t *testing.T) {
	w := start(t, recipe(t, "Transforms"))
	for _, name := range []string{"patients/a", "patients/b", "prices"} {
		w.put("acme-records/"+name, "text/plain", "born 1970")
	}
	w.get("/records/patients/a").StatusIs(200).BodyIs("born ####")
	w.do(request{method: "GET", target: "/records/patients/a", accessKey: "ANY"}).StatusIs(200).BodyIs("born ####")
	w.get("/records/patients/a", "Range", "bytes=5-").StatusIs(206).BodyIs("####")
	if calls := w.calls.Load(); calls != 1 {
		t.Errorf("%d calls of the service", calls)
	}
	for _, way := range []string{"?partNumber=1", "?transform=", "?transform=none", "?versionId=null", "?attributes"} {
		if r := w.get("/records/patients/a" + way); strings.Contains(r.Text(), "born 1970") {
			t.Errorf("%s has the original", r.Asked())
		}
	}
	w.get("/records/prices").StatusIs(200).BodyIs("born 1970")
	w.get("/records/prices?transform=redact").StatusIs(200).BodyIs("born ####")

	w.serviceFails.Store(true)
	if r := w.get("/records/patients/b").StatusIs(502); strings.Contains(r.Text(), "born") {
		t.Errorf("the error has the original: %s", r.Text())
	}
}

func TestSecurityHeadersOnAnswersWithoutAContentType(t *testing.T) {
	listed := strings.Replace(recipe(t, "Security headers"), "    hooks:",
		"    anonymous_lists: true\n    anonymous_versions: true\n    hooks:", 1)
	const hook = "        - {when: \"object['x-amz-meta-kind'] == 'a'\", set: {X-Kind: a}}\n"
	w := start(t, strings.Replace(listed, "    auth:", hook+"    auth:", 1))
	w.put("acme-site/a", "", "text", "X-Amz-Meta-Kind", "a")
	w.get("/site/a").StatusIs(200).BodyIs("text").HeaderIs("X-Kind", "a")
	for _, target := range []string{"/site/", "/site?list-type=2", "/site?location", "/site/a?tagging"} {
		w.get(target).StatusIs(200).HeaderIs("X-Content-Type-Options", "nosniff").HeaderIs("X-Kind", "")
	}
}
