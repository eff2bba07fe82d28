package imageaccess

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const onlyKeys = "auth: {enabled: true, sigv4: {keys: [{access_key: DEFAULT, secret_key: " + secret + "}]}}"

func marksFor(word string) string {
	return "images: {enabled: true, allow: any, watermarks: [" + ruleFor(word, "MARK") + "]}"
}

// enforcers returns a function like marksFor for an enforced transform.
func enforcers(t *testing.T) func(word string) string {
	service := web.Serve(t, http.HandlerFunc(redact))
	return func(word string) string {
		return fmt.Sprintf(`transforms: {r: {url: "%s/?key=hidden", params: {lang: [en]}}}, `+
			`hooks: {request: [{match: "%s*", transform: r, hide: false}]}`, service.URL, word)
	}
}

func TestAProtectionFollowsTheKeyAtS3(t *testing.T) {
	for kind, rules := range map[string]func(string) string{"watermarks": marksFor, "transforms": enforcers(t)} {
		for _, c := range []struct {
			name    string
			buckets []string
			want    map[string]int // 200 is the original, and 0 is a variant
		}{
			{"named buckets", []string{
				"name: first, s3: {S3, bucket: stock, prefix: site/}, " + rules("paid/"),
				"name: same-rules, s3: {S3, bucket: stock, prefix: site/paid/}, " + rules("paid/"),
				"name: above, s3: {S3, bucket: stock}, " + rules("paid/"),
				"name: other-rules, s3: {S3, bucket: stock, prefix: site/}, " + rules("press/"),
				"name: own-rule, s3: {S3, bucket: stock, prefix: site/paid/}, " + rules("a"),
				"name: no-rules, s3: {S3, bucket: stock, prefix: site/free/}",
				"name: locked, s3: {S3, bucket: stock}, " + onlyKeys,
				"name: elsewhere, s3: {S3, bucket: copy}",
			}, map[string]int{
				"first/paid/a": 0, "same-rules/a": 403, "above/site/paid/a": 403, "above/./site/paid/a": 403, "other-rules/paid/a": 403,
				"own-rule/a": 0, "own-rule/b": 403, "first/free/a": 200, "above/site/free/a": 200, "other-rules/free/a": 200,
				"no-rules/a": 200, "locked/site/paid/a": 200, "elsewhere/site/paid/a": 200,
			}},
			{"a replica", []string{
				"name: first, s3: {S3, bucket: stock, replicas: [{S3, name: r, bucket: copy}]}, " + rules("site/paid/"),
				"name: second, s3: {S3, bucket: copy}, " + rules("press/"),
			}, map[string]int{"second/site/paid/a": 403, "second/site/free/a": 200}},
			{"every bucket is the second", []string{
				"name: first, s3: {S3, bucket: stock, prefix: site/}, " + rules("paid/"),
				`name: "*", s3: {S3, parallel: 1}, ` + rules("paid/"),
			}, map[string]int{"stock/site/paid/a": map[string]int{"watermarks": 403, "transforms": 404}[kind], "copy/site/paid/a": 200}},
			{"every bucket is the first", []string{
				`name: "*", s3: {S3, parallel: 1}, ` + rules("site/paid/"),
				"name: same-rules, s3: {S3, bucket: stock, prefix: site/}, " + rules("site/paid/"),
				"name: copy, s3: {S3, bucket: copy}",
			}, map[string]int{"same-rules/paid/a": 403, "same-rules/free/a": 200, "copy/site/paid/a": 200}},
		} {
			t.Run(kind+"/"+c.name, func(t *testing.T) {
				buckets := ""
				for _, keys := range c.buckets {
					buckets += "\n  - {" + testkit.Stated(keys) + "}"
				}
				w := start(t, buckets)
				for _, key := range []string{"site/paid/a", "site/paid/b", "./site/paid/a", "site/free/a"} {
					w.put("stock/"+key, "image/png", photo)
					w.put("copy/"+key, "image/png", photo)
				}
				for path, status := range c.want {
					var client []web.Option
					if strings.HasPrefix(path, "locked/") {
						client = append(client, signedBy("DEFAULT"))
					}
					switch r := w.Get("/"+path, client...); {
					case status == 200:
						r.RequireStatus(200).BodyIs(string(photo))
					case status != 0:
						r.RequireStatus(status)
					case kind == "watermarks":
						wantMarked(r, true)
					default:
						r.RequireStatus(200).RequireInBody("en: ")
					}
				}
			})
		}
	}
}

func TestEveryWayToAProtectedKeyIsRefused(t *testing.T) {
	const renames = `{match: alias, rewrite: "'paid/a'"}, {match: gone, if_missing: "'secret/a'"}`
	enforces := enforcers(t)
	w := start(t, `
  - {name: marks, s3: {S3, bucket: stock, prefix: paid/}, `+onlyKeys+`, `+marksFor("")+`}
  - {name: enforces, s3: {S3, bucket: stock, prefix: secret/}, `+onlyKeys+`, `+enforces("")+`}
  - name: second
    anonymous_versions: true
    s3: {S3, bucket: stock}
    writes: true
    index_document: a
    error_document: paid/a
    graphql: {enabled: true}
    compress: {enabled: true, min_size: 1}
    video: {enabled: true}
    `+publicAuth+`
    `+marksFor("secret/marked")+`
    `+strings.NewReplacer(", hooks", "\n    hooks", "false}]", "false}, "+renames+"]").
		Replace(enforces("paid/transformed")))
	for _, name := range []string{"paid/a", "secret/a", "paid/transformed", "secret/marked", "free/a"} {
		w.put("stock/"+name, "image/png", photo, func(m *s3test.Meta) { m.VersionID = "v1" })
	}
	for _, name := range []string{"paid/", "alias", "gone", "paid/transformed", "secret/marked"} { // a rule of the other kind does not count
		w.Get("/second/" + name).RequireStatus(403)
	}
	w.Get("/second/missing").RequireStatus(404).RequireInBody("NoSuchKey")
	for _, name := range []string{"paid/a", "secret/a"} {
		a := "/second/" + name
		wantVary(w.Get(a, signedBy("OWNER")).RequireStatus(200).BodyIs(string(photo)).HeaderIs("Cache-Control", "private"), "Authorization")
		for _, query := range []string{"", "?versionId=v1", "?partNumber=1", "?w=20", "?transform=r", "?hls", "?poster"} {
			w.Get(a + query).RequireStatus(403)
		}
		for _, client := range []web.Option{
			web.Header("Range", "bytes=0-"), web.Header("Accept-Encoding", "gzip"), web.Header("If-None-Match", "*"), signedURL, signedBy("WRITER"),
			token("plan", "paid"),
		} {
			w.Get(a, client).RequireStatus(403)
			w.Do(http.MethodHead, a, client).RequireStatus(403)
		}
		w.Get(a+"?attributes", web.Header("X-Amz-Object-Attributes", "Checksum"), signedBy("DEFAULT")).RequireStatus(403)
		for _, target := range []string{"/second/free/copy", "/second/free/copy?uploadId=u&partNumber=1"} {
			copies := func(key string) bool {
				return w.reachesS3(func() web.Response {
					return w.Do(http.MethodPut, target, web.Header("X-Amz-Copy-Source", a), signedBy(key))
				})
			}
			if copies("WRITER") || !copies("OWNER") {
				t.Errorf("%s from %s: want only the owner's copy", target, a)
			}
		}
		query := fmt.Appendf(nil, `{"query": "{object(key: \"%s\") {size url}}"}`, name)
		w.Do(http.MethodPost, "/second?graphql", web.Header("Content-Type", "application/json"), web.Body(query)).RequireStatus(200).
			RequireInBody("AccessDenied")
	}
	w.Get("/second/free/a").RequireStatus(200).BodyIs(string(photo))
}
