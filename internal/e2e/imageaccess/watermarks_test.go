package imageaccess

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const text = `{type: text, text: "%s", position: center, opacity: 1, font_size: 12}`

// shop marks its objects below paid/. The bucket drop accepts copies, and S3 decides about the bucket judged.
var shop = `
  - name: shop
    path_prefix: /pictures
    plus_is_space: true
    writes: true
    passthrough: list
    index_document: index.png
    error_document: paid/error.png
    s3: {S3, bucket: stock, prefix: site/}
    anonymous_versions: true
    trust_public: true
    ` + publicAuth + `
    compress: {enabled: true, min_size: 1}
    images:
      enabled: true
      allow: any
      presets: {thumb: {w: 32, h: 32}}
      watermarks:
        - match: "paid/*"
          marks: [` + fmt.Sprintf(text, "SHOP") + `]
          original_claims: [{claim: plan, operator: equals, value: paid}]
        - match: "never sold/*"
          marks: [` + fmt.Sprintf(text, "MINE") + `]
  - name: drop
    writes: true
    s3: {S3, bucket: drop}
    ` + publicAuth + `
  - name: judged
    writes: true
    s3: {S3, bucket: judged}
    auth: {enabled: true, s3: {enabled: true, hosts: s3.test, addressing: path}}`

// startShop starts the shop, which either everybody may read, or passes everything on.
func startShop(t *testing.T, isPublic bool) *world {
	t.Helper()
	buckets := shop
	if !isPublic {
		buckets = strings.NewReplacer(
			"public: true", "public: false", "passthrough: list", "passthrough: all", ", prefix: site/", "",
		).Replace(shop)
	}
	w := start(t, buckets)
	public := func(m *s3test.Meta) {
		m.VersionID = "v1"
		m.Header.Set("Cache-Control", "public, max-age=600")
		m.Header.Set("Cdn-Cache-Control", "public, max-age=600")
	}
	for _, name := range []string{"paid/a.png", "paid/index.png", "paid/error.png", "never sold/a.png", "free/a.png"} {
		w.put("stock/site/"+name, "image/png", photo, public)
	}
	return w
}

func TestEveryReadIsMarked(t *testing.T) {
	w := startShop(t, true)
	w.Get("/shop/free/a.png").RequireStatus(200).BodyIs(string(photo)) // so the source may be in the cache under another name
	w.Get("/shop/paid/a.png", signedBy("OWNER")).RequireStatus(200).BodyIs(string(photo))
	marked := wantMarked(w.Get("/shop/paid/a.png"), true).HeaderIs("Cache-Control", "public, max-age=600")
	for _, target := range []string{
		"/shop/paid/a.png?versionId=v1", "/pictures/paid/a.png", "/shop/%70aid%2Fa.png", "/shop/paid/", "/shop/never+sold/a.png",
		"/shop/paid/a.png?w=60", "/shop/paid/a.png?fmt=png", "/shop/paid/a.png?fmt=webp", "/shop/paid/a.png?preset=thumb",
		"/shop/paid/a.png?w=60&h=60&fit=contain", "/shop/paid/a.png?torrent=page",
	} {
		wantMarked(w.Get(target, web.Header("Accept-Encoding", "gzip, br")), true)
	}
	for _, client := range []web.Option{signedURL, token("sub", "ann"), token("plan", "free")} {
		w.Get("/shop/paid/a.png", client).RequireStatus(200).BodyIs(marked.Text())
	}
	wantMarked(w.Get("/shop/never+sold/a.png", token("plan", "paid")), true)
	if part := w.Get("/shop/paid/a.png", web.Header("Range", "bytes=20-")).RequireStatus(206); !bytes.Equal(part.Body, marked.Body[20:]) {
		t.Error("a range is not of the marked image")
	}
	w.Do(http.MethodHead, "/shop/paid/a.png").RequireStatus(200).HeaderIs("ETag", marked.Header.Get("ETag"))
	w.Get("/shop/missing").RequireStatus(404).RequireInBody("NoSuchKey") // the error document is withheld
	w.Check = nil                                                        // the error document is the photo, and this client may see it
	w.Get("/shop/missing", token("plan", "paid"), web.Header("Range", "bytes=0-")).
		HeaderIs("Content-Type", "image/png", "Cache-Control", "private")
}

// Some stores take names for paths.
func TestOtherSpellingsOfANameAreMarked(t *testing.T) {
	w := startShop(t, true)
	for _, name := range []string{"./paid/a.png", "/paid/a.png", `paid\a.png`} {
		w.put("stock/site/"+name, "image/png", photo)
		wantMarked(w.Get("/shop/"+name), true)
	}
}

func TestOriginalsArePrivate(t *testing.T) {
	w := startShop(t, true)
	for _, client := range []web.Option{token("plan", "paid"), signedBy("OWNER"), presignedBy("OWNER")} {
		for range 2 { // the header of a hit is cached
			r := w.Get("/shop/paid/a.png", client).RequireStatus(200).BodyIs(string(photo)).
				HeaderIs("Cache-Control", "private", "Cdn-Cache-Control", "private")
			w.Get("/shop/paid/a.png", web.Header("If-None-Match", r.Header.Get("ETag")), client).RequireStatus(304).
				HeaderIs("Cache-Control", "private")
			wantMarked(w.Get("/shop/paid/a.png", web.Header("If-None-Match", r.Header.Get("ETag"))), true)
			wantMarked(wantWidth(w.Get("/shop/paid/a.png?w=40&h=40", client), 40), false).HeaderIs("Cache-Control", "private")
			w.Get("/shop/free/a.png", client).RequireStatus(200).BodyIs(string(photo)).HeaderIs("Cache-Control", "public, max-age=600")
		}
	}
}

func TestReadsThatCannotBeMarkedAreRefused(t *testing.T) {
	w := startShop(t, true)
	const a = "/shop/paid/a.png"
	for _, client := range []web.Option{signedBy("DEFAULT"), signedBy("WRITER"), presignedBy("DEFAULT")} {
		w.Get(a, client).RequireStatus(403)
		w.Get(a+"?w=20", client).RequireStatus(403)
		w.Do(http.MethodHead, a, client).RequireStatus(403)
	}
	w.Get(a + "?partNumber=1").RequireStatus(403)
	w.Get(a + "?w=x").RequireStatus(400)
	for _, query := range []string{
		"?cw=10", "?w=20&h=20", "?r=90", "?flip=h", "?w=60&h=99&fit=pad", "?preset=thumb&g=n", "?w=200&enlarge=1",
		"?brightness=-100", "?contrast=-100", "?saturation=-100", "?saturation=50", "?grayscale=1", "?blur=100", "?sharpen=5",
	} {
		w.Get(a + query).RequireStatus(403).RequireInBody("preset")
		w.Get(a+query, signedURL).RequireStatus(200)
	}
	for i, contentType := range []string{"image/svg+xml", "text/html", "image/tiff", "application/octet-stream"} {
		name := fmt.Sprint("paid/", i, ".svg")
		w.put("stock/site/"+name, contentType, bytes.Repeat([]byte("<svg/>"), 500))
		w.Get("/shop/"+name, web.Header("Accept-Encoding", "gzip")).RequireStatus(403).RequireInBody("watermark")
		w.Get("/shop/" + name + "?w=x").RequireStatus(400)
		w.Get("/shop/"+name, token("plan", "paid")).RequireStatus(200).RequireInBody("<svg/>")
	}
	w.put("stock/site/paid/cut.png", "image/png", photo[:len(photo)-20])
	w.Get("/shop/paid/cut.png").RequireStatus(422)
	if w.Count(`rookery_denied_total{bucket="shop",reason="original"}`) != 10 {
		t.Error("the refusals are not counted")
	}
}

// reachesS3 reports whether S3 got a request while send ran. A request that does not must get a 403.
func (w *world) reachesS3(send func() web.Response) bool {
	w.T.Helper()
	w.S3.Forget()
	r := send()
	if slices.ContainsFunc(w.S3.Requests(), func(q s3test.Request) bool { return q.Method != http.MethodHead }) {
		return true
	}
	r.RequireStatus(403)
	return false
}

func TestCopiesOfMarkedObjectsAreRefused(t *testing.T) {
	w := startShop(t, true)
	for _, target := range []string{"/shop/free/copy.png", "/drop/copy.png", "/drop/copy.png?uploadId=u&partNumber=1"} {
		copies := func(source, accessKey string) bool {
			return w.reachesS3(func() web.Response {
				return w.Do(http.MethodPut, target, web.Header("X-Amz-Copy-Source", source), signedBy(accessKey))
			})
		}
		for _, source := range []string{"shop/paid/a.png", "/shop/%70aid/a.png?versionId=v1", "shop/never+sold/a.png", "shop/./paid/a.png"} {
			if copies(source, "WRITER") || !copies(source, "OWNER") {
				t.Errorf("%s from %s: want only the owner's copy", target, source)
			}
		}
		if !copies("shop/free/a.png", "WRITER") {
			t.Errorf("%s: a free object was not copied", target)
		}
	}
	inQuery := func() web.Response {
		return w.Do(http.MethodPut, "/drop/copy.png?x-amz-copy-source=shop/paid/a.png", presignedBy("WRITER"))
	}
	if w.reachesS3(inQuery) {
		t.Error("a source in the query was copied")
	}
	for source, want := range map[string]bool{
		"stock/site/paid/a.png": false, "stock/site/never+sold/a.png": false, "judged/../stock/site/paid/a.png": false,
		"stock/site/free/a.png": true,
	} {
		send := func() web.Response {
			return w.Do(http.MethodPut, "/judged/copy.png", web.Host("s3.test"), web.Header("X-Amz-Copy-Source", source), signedBy("ANN"))
		}
		if got := w.reachesS3(send); got != want {
			t.Errorf("a copy of %s where S3 decides: passed on is %v", source, got)
		}
	}
}

func TestPassedOnRequestsForMarkedObjectsAreRefused(t *testing.T) {
	w := startShop(t, false)
	passes := func(request, accessKey string) bool {
		method, target, _ := strings.Cut(request, " ")
		return w.reachesS3(func() web.Response { return w.Do(method, target, signedBy(accessKey)) })
	}
	for _, request := range []string{
		"GET /shop/paid/a.png?torrent", "POST /shop/paid/a.png?select&select-type=2", "PUT /shop/paid/a.png?acl", "PUT /shop?policy",
	} {
		if passes(request, "WRITER") || !passes(request, "OWNER") {
			t.Errorf("%s: want only the owner's request at S3", request)
		}
	}
	for _, request := range []string{"GET /shop/free/a.png?torrent", "PUT /shop/paid/new.png", "DELETE /shop/paid/a.png"} {
		if !passes(request, "WRITER") {
			t.Errorf("%s was refused", request)
		}
	}
}

func TestRulesOfEveryBucket(t *testing.T) {
	marks := `images: {enabled: true, watermarks: [{match: "*.png", marks: [` + fmt.Sprintf(text, "{{bucket}}") + `]}]}`
	w := start(t, "\n  - {name: \"*\", s3: {S3, parallel: 1}, auth: {enabled: false}, "+marks+"}")
	w.put("one/a.png", "image/png", photo)
	w.put("two/a.png", "image/png", photo)
	if bytes.Equal(wantMarked(w.Get("/one/a.png"), true).Body, wantMarked(w.Get("/two/a.png"), true).Body) {
		t.Error("both have the same text")
	}

	w = start(t, "\n  - {name: \"*\", s3: {S3, parallel: 1}, auth: {enabled: false}}\n  - {name: shop, s3: {S3, "+
		"bucket: stock}, auth: {enabled: false}, "+marks+"}")
	w.put("stock/a.png", "image/png", photo)
	wantMarked(w.Get("/shop/a.png"), true)
	w.Get("/stock/a.png").RequireStatus(404).RequireInBody("NoSuchBucket")
}

// ruleFor returns a rule with one text, for the names that begin with a word.
func ruleFor(word, template string) string {
	return fmt.Sprintf(`{match: "%s*", marks: [`+text+`]}`, word, template)
}

func TestMarksWithAClientsDataArePrivate(t *testing.T) {
	rules := []string{
		ruleFor("sub", "{{jwt.sub}}"), ruleFor("ip", "{{ip}}"), ruleFor("header", "{{header.x-name}}"),
		ruleFor("date", "{{date}}"), ruleFor("path", "{{path}}"),
	}
	w := start(t, bucket("shop", "watermarks: ["+strings.Join(rules, ", ")+"]")+
		bucket("slow", "new_variants: {per_second: 1, burst: 1}, watermarks: ["+ruleFor("", "{{ip}}")+"]"))
	for _, name := range []string{"shop/sub", "shop/ip", "shop/header", "shop/date", "shop/path", "slow/a"} {
		w.put(name, "image/png", photo, func(m *s3test.Meta) { m.Header.Set("Cache-Control", "public, max-age=600") })
	}
	for target, clients := range map[string][2]web.Option{
		"/shop/sub": {token("sub", "ann"), token("sub", "bob")}, "/shop/ip": {from("192.0.2.1"), from("192.9.9.9")},
		"/shop/header": {web.Header("X-Name", "ann"), web.Header("X-Name", `"}];`)},
	} {
		first := wantMarked(w.Get(target, clients[0]), true).HeaderIs("Cache-Control", "private")
		if bytes.Equal(wantMarked(w.Get(target, clients[1]), true).Body, first.Body) {
			t.Errorf("%s: two clients got the same image", target)
		}
		made := w.Count(`rookery_image_operations_total{type="watermark"}`)
		w.Get(target, clients[0]).RequireStatus(200).BodyIs(first.Text())
		if w.Count(`rookery_image_operations_total{type="watermark"}`) != made+1 {
			t.Errorf("%s: the image was stored", target)
		}
	}
	wantMarked(w.Get("/shop/date"), true).HeaderIs("Cache-Control", "private")
	wantMarked(w.Get("/shop/path"), true)
	w.Get("/shop/path").HeaderIs("Cache-Control", "public, max-age=600").HeaderIs("X-Cache", "HIT")
	w.Get("/shop/sub").RequireStatus(403) // an empty text would leave the original
	w.Get("/shop/header", web.Header("X-Name", "\u200b")).RequireStatus(403)
	exhaust(t, func(int) web.Response { return w.Get("/slow/a") })
}

func TestMarksFollowTheirImages(t *testing.T) {
	broken := httptest.NewUnstartedServer(http.NotFoundHandler()) // the node does not trust its certificate
	broken.Config.ErrorLog = log.New(io.Discard, "", 0)
	broken.StartTLS()
	defer broken.Close()
	rule := `{match: "%s", marks: [{type: image, source: "%s", position: center, opacity: 1}]}`
	w := start(t, bucket("shop", "watermarks: ["+fmt.Sprintf(rule+", "+rule, "web", broken.URL, "*", "s3://logos/logo.png")+"]")+`
  - name: logos
    writes: true
    s3: {S3, bucket: logos}
    `+strings.Replace(publicAuth, "public: true", "public: false", 1))
	w.put("shop/a.png", "image/png", photo)
	w.put("shop/web", "image/png", photo)
	w.Get("/shop/web").RequireStatus(503).RequireInBody("WatermarkUnavailable").HeaderIs("Retry-After", "1")
	w.Get("/shop/a.png").RequireStatus(503).RequireInBody("WatermarkUnavailable")
	for _, logo := range [][]byte{imagetest.PNG(imagetest.Solid(8, 8, imagetest.Red)), imagetest.PNG(imagetest.Solid(8, 8, imagetest.Green))} {
		w.Do(http.MethodPut, "/logos/logo.png", web.Body(logo), signedBy("WRITER")).RequireStatus(200)
		got := imagetest.Decode(w.Get("/shop/a.png").RequireStatus(200).Body).At(32, 24)
		if want := imagetest.Decode(logo).At(0, 0); !imagetest.Near(got, want, 4) {
			t.Errorf("the mark is %v, want %v", got, want)
		}
		w.Get("/shop/a.png").HeaderIs("X-Cache", "HIT")
	}
	w.Do(http.MethodPut, "/logos/logo.png", web.Body([]byte("no image")), signedBy("WRITER")).RequireStatus(200)
	w.Get("/shop/a.png").RequireStatus(503).RequireInBody("WatermarkUnavailable")
}
