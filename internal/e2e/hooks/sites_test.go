package hooks

import (
	"strings"
	"testing"

	"rookery/internal/testkit/web"
)

// cleanURLs ends with the hook that the manual gives for clean URLs.
const cleanURLs = `buckets:
  - name: site
    path_prefix: /
    s3: {bucket: acme-site, region: eu-central-1}
    cache: {ttl: 1h}
    index_document: index.html
    hooks:
      request:
        - {match: "shop-2019/*", deny: true, status: 410}
        - when: "key.matches('^blog/[0-9]{4}/[0-9]{2}/.')"
          redirect: "key.substitute('^blog/([0-9]{4})/[0-9]{2}/(.*)', '/posts/$1/$2')"
          status: 301
          keep_query: true
        - {when: "key != '' && !key.endsWith('/')", if_missing: "key + '.html'"}
    auth: {enabled: false}
`

func TestCleanURLs(t *testing.T) {
	w := start(t, cleanURLs)
	for _, name := range []string{"index.html", "about.html", "v1.2.html", "docs/index.html", "shop-2019/a"} {
		w.put("acme-site/"+name, "text/html", name)
	}
	w.get("/").StatusIs(200).BodyIs("index.html")
	w.get("/about").StatusIs(200).BodyIs("about.html")
	w.get("/v1.2").StatusIs(200).BodyIs("v1.2.html")
	w.get("/docs").StatusIs(302).HeaderIs("Location", "/docs/")
	w.get("/none").StatusIs(404)
	w.get("/shop-2019/a").StatusIs(410)
	w.get("/blog/2024/05/hello").StatusIs(301).HeaderIs("Location", "/posts/2024/hello")
	w.get("/blog/2024/05/a%3Fb%20c?ref=a%26b&x").StatusIs(301).HeaderIs("Location", "/posts/2024/a%3Fb%20c?ref=a%26b&x")
}

func TestASiteForEachHost(t *testing.T) {
	w := start(t, recipe(t, "A site for each host"))
	for _, name := range []string{"a.example.com/index.html", "a.example.com/docs/index.html", "b.example.com/index.html", "private/a"} {
		w.put("acme-sites/"+name, "text/html", name)
	}
	get := func(host, target string) web.Response {
		return w.get(target, "X-Forwarded-Host", host, "X-Forwarded-Proto", "https")
	}
	get("a.example.com", "/").StatusIs(200).BodyIs("a.example.com/index.html").HeaderIs("Vary", "X-Forwarded-Proto")
	get("B.example.com", "/").StatusIs(200).BodyIs("b.example.com/index.html")
	get("a.example.com", "/docs?a=b").StatusIs(302).HeaderIs("Location", "/docs/?a=b")
	get("a.example.com", "/docs/").StatusIs(200).BodyIs("a.example.com/docs/index.html")
	get("b.example.com", "/docs").StatusIs(404)
	get("private", "/a").StatusIs(404)
	w.get("/docs/?a=b", "X-Forwarded-Host", "a.example.com").StatusIs(308).HeaderIs("Location", "https://a.example.com/docs/?a=b")
}

func TestLifetimesByTheKindOfFile(t *testing.T) {
	w := start(t, recipe(t, "Cache-Control for browsers"))
	for name, want := range map[string]string{
		"app.3f9a1c27.js": "max-age=31536000, immutable", "INDEX.HTML": "no-cache", "IMG_0001.JPG": "max-age=3600", "app.js": "max-age=3600",
	} {
		w.put("acme-site/"+name, "text/plain", "x")
		w.get("/site/"+name).HeaderIs("Cache-Control", want)
	}
	if got := w.get("/site/missing.3f9a1c27.js").StatusIs(404).Field("Cache-Control"); strings.Contains(got, "max-age") {
		t.Errorf("a 404 has %q", got)
	}
}

func TestRecipesAcceptOrdinaryNames(t *testing.T) {
	w := start(t, recipe(t, "A single-page application"))
	w.put("acme-app/index.html", "text/html", "the page")
	w.get("/users/john.doe").StatusIs(200).BodyIs("the page")
	w.get("/v1.2/docs").StatusIs(200).BodyIs("the page")
	w.get("/LOGO.PNG").StatusIs(404)
	w = start(t, refuseSQLInjection)
	for _, name := range []string{"Reunion selection.jpg", "union selected.pdf"} {
		w.put("acme-assets/"+name, "image/jpeg", "x")
		w.get("/assets/" + strings.ReplaceAll(name, " ", "%20")).StatusIs(200)
	}
}
