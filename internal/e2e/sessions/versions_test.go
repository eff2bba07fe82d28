package sessions

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// versioned is a bucket that anybody may read, with each feature that passes a version on.
const versioned = `auth: {enabled: true, public: true, sessions: true, jwt: {write_claims: [{claim: sub, operator: exists}]}},
      anonymous_lists: true, passthrough: list, writes: true, index_document: index.html, video: {enabled: true},
      images: {enabled: true, allow: any}, compress: {enabled: true},
      hooks: {request: [{match: alias, rewrite: "'doc'"}]}`

func startVersioned(t *testing.T, bucket string) *node {
	n := start(t, settings{keys: oldKey, bucket: bucket})
	n.S3.Accept(func(*s3test.Request, []byte) string { return `"etag"` })
	for _, version := range []string{"null", "v2"} {
		text := "version " + version
		doc := pattern.Object{Bucket: "ml", Key: "doc", Version: version, Size: int64(len(text))}
		n.S3.Put(doc, s3test.Meta{VersionID: version, Text: text})
	}
	return n
}

func TestAnonymousClientsGetNoVersions(t *testing.T) {
	const hides = `anonymous_lists: true, passthrough: list, hooks: {request: [{match: "secret/*", deny: true, hide: true}]}`
	n := startVersioned(t, versioned+", anonymous_versions: true")
	n.Get("/ml/doc?versionId=null").StatusIs(200).BodyContains("version null") // it is cached now
	n.Get("/ml/doc?tagging").StatusIs(200)
	n.Get("/ml/doc?attributes", web.AddHeader("X-Amz-Object-Attributes", "ETag")).StatusIs(200)
	for _, bucket := range []string{versioned, hides} {
		n.reload(settings{keys: oldKey, bucket: bucket})
		n.Get("/ml/doc").StatusIs(200).BodyContains("version v2")
		n.Get("/ml?list-type=2").StatusIs(200).BodyContains("doc")
		n.S3.Forget()
		for _, request := range []string{
			"GET /doc?versionId=null", "HEAD /doc?versionId=null", "GET /doc?version%49d=null", "GET /doc?partNumber=1&versionId=null",
			"GET /doc?tagging&versionId=null", "GET /doc?attributes&versionId=null", "GET /doc?acl&versionId=null",
			"GET /doc?w=10&versionId=null", "GET /doc?info&versionId=null", "GET /doc?hls&versionId=null",
			"GET /doc?location=berlin&versionId=null", "GET /alias?versionId=null", "GET ?versions", "GET ?versions&prefix=doc",
			"GET /doc?tagging", "GET /doc?attributes", "GET /alias?tagging", "GET /doc?tag%67ing",
			"GET /doc?tagging&versionId=v2", "GET /doc?attributes&versionId=v2", "GET /doc?versionId=v3", "GET /gone?versionId=v2",
		} {
			method, target, _ := strings.Cut(request, " ")
			unverified := web.AddHeader("Authorization", "Basic YTpi")
			got, other := n.Do(method, "/ml"+target), n.Do(method, "/ml"+target, unverified)
			if got.Status != 403 || other.Status != 403 {
				t.Errorf("%s: got %d, and %d with an Authorization, want 403", request, got.Status, other.Status)
			}
		}
		for _, got := range n.S3.Requests() {
			if strings.Contains(got.Target, "?") {
				t.Errorf("S3 got %s, want only requests for current objects", got.Target)
			}
		}
	}
}

func TestVersionsNeedCredentialsOfTheirOwnBucket(t *testing.T) {
	n := startVersioned(t, versioned)
	open := "  - {name: open, s3: {bucket: ml, region: us-east-1, anonymous: true, endpoint: " + n.S3.URL + "}, auth: {enabled: false}}"
	n.reload(settings{keys: oldKey, bucket: versioned + ", token_versions: true", more: open})
	ann := n.session("ann")
	n.Get("/ml/doc?versionId=null", ann.Sign).StatusIs(200).BodyContains("version null")
	n.Get("/ml/doc?versionId=null", web.AddHeader("Authorization", "Bearer "+token(t, "ann"))).StatusIs(200).BodyContains("version null")
	n.Get("/ml/doc?tagging", ann.Sign).StatusIs(200)
	n.Get("/open/doc?versionId=null", ann.Sign).StatusIs(403).BodyContains("AccessDenied")
	for source, want := range map[string]int{"/ml/doc?versionId=null": 200, "/open/doc": 200, "/open/doc?versionId=null": 403} {
		n.Do(http.MethodPut, "/ml/copy", web.AddHeader("X-Amz-Copy-Source", source), ann.Sign).StatusIs(want)
	}
}

func TestAnonymousClientsMayNameTheCurrentVersion(t *testing.T) {
	n := startVersioned(t, versioned+", cache: {profile: strict}")
	for _, name := range []string{"/ml/doc", "/ml/alias"} {
		n.Do(http.MethodHead, name+"?versionId=v2").StatusIs(200)
		n.Get(name + "?versionId=v2").StatusIs(200).BodyIs("version v2")
		n.Get(name+"?versionId=v2", web.AddHeader("Range", "bytes=8-")).StatusIs(206).BodyIs("v2")
	}
	n.S3.Put(pattern.Object{Bucket: "ml", Key: "doc", Version: "v3", Size: 3}, s3test.Meta{VersionID: "v3", Text: "new"})
	n.Get("/ml/doc?versionId=v2").StatusIs(403) // although it is cached
	n.Get("/ml/doc?versionId=v3").StatusIs(200).BodyIs("new")
	n.S3.Delete("ml", "doc")
	n.Get("/ml/doc?versionId=v3").StatusIs(403)
}

// ofUsers gives every token and the key of the catalog all rights.
var ofUsers = `auth: {enabled: true, sessions: true,
      jwt: {enabled: true, write_claims: [{claim: sub, operator: exists}], delete_claims: [{claim: sub, operator: exists}]},
      sigv4: {keys: [{access_key: catalog, secret_key: ` + catalog.Secret + `, actions: [read, list]}]}},
      passthrough: all, writes: true, video: {enabled: true}, images: {enabled: true, allow: any}`

func TestTokensMayNameTheCurrentVersionWhateverIsCached(t *testing.T) {
	n := startVersioned(t, ofUsers+", cache: {ttl: 1h}")
	ann := web.Bearer(token(t, "ann"))
	put := func(name, id string) {
		text := "version " + id
		o := pattern.Object{Bucket: "ml", Key: name, Version: cmp.Or(id, "null"), Size: int64(len(text))}
		n.S3.Put(o, s3test.Meta{VersionID: id, Text: text})
	}
	copyOf := func(source string) web.Option { return web.Header("X-Amz-Copy-Source", source) }

	put("unversioned", "")
	n.Get("/ml/unversioned?versionId=null", ann).StatusIs(200).BodyIs("version ")
	n.Do(http.MethodPut, "/ml/copy", copyOf("/ml/unversioned?versionId=null"), ann).StatusIs(200)
	n.Get("/ml/unversioned?versionId=v1", ann).StatusIs(403)

	for _, name := range []string{"read", "copied"} {
		put(name, "v1")
		n.Get("/ml/"+name, ann).StatusIs(200).BodyIs("version v1")
		put(name, "v2")
	}
	n.Get("/ml/read?versionId=v2", ann).StatusIs(200).BodyIs("version v2")
	n.Get("/ml/read?versionId=v1", ann).StatusIs(403)
	n.Get("/ml/read?versionId=null", ann).StatusIs(403)
	n.Do(http.MethodPut, "/ml/copy", copyOf("/ml/copied?versionId=v2"), ann).StatusIs(200)

	n.Get("/ml/created", ann).StatusIs(404)
	put("created", "v1")
	n.Get("/ml/created?versionId=v1", ann).StatusIs(200).BodyIs("version v1")

	n.S3.Forget()
	began := time.Now()
	for range 20 {
		n.Get("/ml/read?versionId=v1", ann).StatusIs(403)
	}
	if got, most := len(n.S3.Requests()), 1+int(time.Since(began).Seconds()); got > most {
		t.Errorf("S3 got %d requests for refused versions, want at most %d", got, most)
	}
}

func TestTokensGetOldVersionsOnlyWithTokenVersions(t *testing.T) {
	n := startVersioned(t, ofUsers)
	copyOf := func(source string) web.Option { return web.Header("X-Amz-Copy-Source", source) }
	deletes := web.Body("<Delete><Object><Key>doc</Key><VersionId>v2</VersionId></Object></Delete>")
	session := n.session("ann")
	clients := []web.Option{web.Bearer(token(t, "ann")), session.Sign, presigned(session)}
	for _, client := range clients {
		n.S3.Forget()
		for _, request := range []string{
			"GET /doc?versionId=null", "HEAD /doc?versionId=null", "GET /doc?partNumber=1&versionId=null",
			"GET /doc?tagging&versionId=null", "GET /doc?attributes&versionId=null", "GET /doc?acl&versionId=null",
			"GET /doc?w=10&versionId=null", "GET /doc?info&versionId=null", "GET /doc?hls&versionId=null",
			"GET /gone?versionId=v2", "GET ?versions", "GET ?versions&prefix=doc",
			"DELETE /doc?versionId=null", "DELETE /doc?versionId=v2", // which would make the old version the current one
		} {
			method, target, _ := strings.Cut(request, " ")
			n.Do(method, "/ml"+target, client).StatusIs(403)
		}
		n.Get("/ml/doc?versionId=null", client).BodyContains("token_versions: true")
		n.Do(http.MethodPut, "/ml/copy", copyOf("/ml/doc?versionId=null"), client).StatusIs(403)
		n.Do(http.MethodPut, "/ml/copy?uploadId=u&partNumber=1", copyOf("/ml/doc?versionId=null"), client).StatusIs(403)
		n.Do(http.MethodPost, "/ml?delete", deletes, client).StatusIs(403)
		for _, got := range n.S3.Requests() {
			if got.Method != http.MethodHead && got.Method != http.MethodGet || strings.Contains(got.Target, "?") {
				t.Errorf("S3 got %s %s, want only reads of current objects", got.Method, got.Target)
			}
		}
		for _, query := range []string{"", "?versionId=v2", "?tagging", "?tagging&versionId=v2"} {
			n.Get("/ml/doc"+query, client).StatusIs(200)
		}
		n.Do(http.MethodPut, "/ml/copy", copyOf("/ml/doc?versionId=v2"), client).StatusIs(200)
	}

	withVersions := n.assume(catalog, policyOf(allow("GetObjectVersion", "ml/*")))
	without := n.assume(catalog, policyOf(allow("GetObject", "ml/*")))
	for _, client := range []web.Option{catalog.Sign, presigned(catalog), withVersions.Sign} {
		n.Get("/ml/doc?versionId=null", client).StatusIs(200).BodyIs("version null")
	}
	n.Get("/ml/doc?versionId=null", without.Sign).StatusIs(403)

	for _, line := range []string{"token_versions: true", "anonymous_versions: true"} {
		n.reload(settings{keys: oldKey, bucket: ofUsers + ", " + line})
		for _, client := range clients {
			n.Get("/ml/doc?versionId=null", client).StatusIs(200).BodyIs("version null")
		}
	}
}
