package graphql

import (
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/s3api"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// guarded gives each token its own folder.
const guarded = `
  - name: photos
    s3: {S3, bucket: photos}
    audit: reads
    auth:
      enabled: true
      jwt: {algorithm: HS256, secret: SECRET, claims: [{path: "/users/${sub}/**"}]}
      signed_urls: {keys: [{id: web, secret: url-SECRET}], max_expiry: 2h}
      sigv4:
        keys:
          - {access_key: BOTH, secret_key: SECRET}
          - {access_key: READER, secret_key: SECRET, actions: [read]}
          - {access_key: LISTER, secret_key: SECRET, actions: [list]}
    hooks:
      request:
        - {match: "users/ann/hidden*", deny: true}
        - {match: "users/ann/alias", rewrite: "'users/ann/a.png'"}
      response:
        - {remove: [x-amz-meta-gps]}
    graphql: {enabled: true, sign_urls: true}`

const auditLog = "\naudit_log: {enabled: true, outputs: [file], file: {path: AUDIT}}"

// signed signs a request with the hash of its body.
func signed(accessKey string) web.Option {
	return func(r *http.Request) {
		var text []byte
		if r.GetBody != nil {
			body, _ := r.GetBody() // the body is in memory
			text, _ = io.ReadAll(body)
		}
		signedFor(accessKey, fmt.Sprintf("%x", sha256.Sum256(text)))(r)
	}
}

// startGuarded adds a policy server, which keeps the objects named "embargoed" from everybody.
func startGuarded(t *testing.T) *world {
	opa := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct{ Input struct{ Path string } }
		_ = json.NewDecoder(r.Body).Decode(&q)
		fmt.Fprintf(w, `{"result": %v}`, !strings.Contains(q.Input.Path, "embargoed"))
	}))
	w := start(t, guarded+"\n    authorization: {type: opa, opa_url: "+opa.URL+
		", opa_policy_path: rookery/allow, opa_timeout_ms: 10000}"+auditLog)
	for _, key := range []string{
		"users/ann/a.png", "users/ann/b +%é?&.png", "users/ann/hidden", "users/ann/embargoed", "users/bob/a.png",
	} {
		w.putPicture(key)
	}
	return w
}

var clients = map[string]web.Option{
	"anonymous": anonymous, "ann": token("ann"), "bob": token("bob"),
	"expired": web.Header("Authorization", bearer("ann", time.Now().Add(-time.Hour))),
	"BOTH":    signed("BOTH"), "READER": signed("READER"), "LISTER": signed("LISTER"), "UNKNOWN": signed("UNKNOWN"),
}

func pathOf(key string) string { return "/photos/" + strings.ReplaceAll(s3api.Escape(key), "%2F", "/") }

// fromS3API returns what a client learns about an object from HeadObject and GetObjectTagging.
func (w *world) fromS3API(key string, client web.Option) (o object, headStatus, tagsStatus int) {
	head, tags := w.Do("HEAD", pathOf(key), client), w.Do("GET", pathOf(key)+"?tagging=", client)
	if head.Status == http.StatusOK {
		o = object{Key: key, ETag: strings.Trim(head.Header.Get("ETag"), `"`), ContentType: head.Header.Get("Content-Type")}
		o.Size, _ = strconv.ParseInt(head.Header.Get("Content-Length"), 10, 64)
		o.LastModified, _ = http.ParseTime(head.Header.Get("Last-Modified"))
		o.Metadata = []pair{}
		for _, name := range []string{"gps", "title"} {
			if value := head.Header.Get("X-Amz-Meta-" + name); value != "" {
				o.Metadata = append(o.Metadata, pair{name, value})
			}
		}
	}
	var document struct {
		Tags []struct{ Key, Value string } `xml:"TagSet>Tag"`
	}
	testkit.Must(w.T, xml.Unmarshal(tags.Body, &document))
	for _, tag := range document.Tags {
		o.Tags = append(o.Tags, pair{tag.Key, tag.Value})
	}
	return o, head.Status, tags.Status
}

const allFields = "key size etag lastModified contentType metadata{name value} tags{name value}"

func TestObjectAgreesWithTheS3API(t *testing.T) {
	w, seen := startGuarded(t), map[int]int{}
	for name, client := range clients {
		for _, key := range []string{
			"users/ann/a.png", "users/ann/b +%é?&.png", "users/ann/alias", "users/ann/missing", "users/bob/a.png",
			"users/ann/hidden", "users/ann/hidden-missing", "users/ann/embargoed",
		} {
			want, status, tagsStatus := w.fromS3API(key, client)
			r := w.query(fmt.Sprintf("{object(key:%q){%s}}", key, allFields), client)
			got, gotStatus := resultOf(r).Data.Object, statusOf(r, "object")
			if got == nil && gotStatus == http.StatusOK {
				gotStatus = http.StatusNotFound
			}
			seen[status]++
			if gotStatus != status || (got != nil) != (status == http.StatusOK) ||
				got != nil && (!reflect.DeepEqual(*got, want) || statusOf(r, "tags") != tagsStatus) {
				t.Errorf("%s, %.30s: got %s, want %d and %d with %+v", name, key, r.Text(), status, tagsStatus, want)
			}
		}
	}
	if seen[200] == 0 || seen[403] == 0 || seen[404] == 0 {
		t.Errorf("the statuses were %v", seen)
	}
	long := "users/ann/" + strings.Repeat("x", 1100)
	w.Do("GET", pathOf(long), clients["ann"]).RequireStatus(400).RequireInBody("KeyTooLong")
	w.query(`{object(key:"`+long+`"){size}}`, clients["ann"]).RequireStatus(200).RequireInBody("KeyTooLong")
	w.awaitAudit(`"denied"`, `"users/bob/a.png"`, `"ann"`)
	w.query(`{objects(prefix:"users/ann/audited"){next}}`, clients["ann"])
	w.awaitAudit(`"list"`, `"users/ann/audited"`, `"ann"`)
}

func TestListAgreesWithTheS3API(t *testing.T) {
	w, objects := startGuarded(t), 0
	for name, client := range clients {
		for _, prefix := range []string{"", "users/ann/", "users/bob/", "users/ann/embargoed"} {
			list := w.Do("GET", "/photos?list-type=2&prefix="+s3api.Escape(prefix), client)
			var want struct{ Contents []object }
			testkit.Must(t, xml.Unmarshal(list.Body, &want))
			r := w.query(fmt.Sprintf("{objects(prefix:%q){nodes{%s url}}}", prefix, allFields), client)
			nodes := resultOf(r).Data.Objects.Nodes
			if statusOf(r, "objects") != list.Status || len(nodes) != len(want.Contents) {
				t.Fatalf("%s, %q: got %s, want %d with %s", name, prefix, r.Text(), list.Status, list.Text())
			}
			for i, listed := range want.Contents {
				o, status, _ := w.fromS3API(listed.Key, client)
				o.Key, o.Size, o.ETag, o.LastModified = listed.Key, listed.Size, strings.Trim(listed.ETag, `"`), listed.LastModified
				o.URL = nodes[i].URL
				if objects++; !reflect.DeepEqual(nodes[i], o) || (o.URL != "") != (status == http.StatusOK) {
					t.Errorf("%s: got %+v, want %d with %+v", name, nodes[i], status, o)
				}
			}
		}
	}
	if objects < 20 {
		t.Errorf("only %d objects were compared", objects)
	}
}

func TestRefusalTellsNothingAboutTheObject(t *testing.T) {
	w := startGuarded(t)
	for _, key := range []string{"users/bob/a.png", "users/ann/hidden", "users/ann/embargoed"} {
		ask := func(key string) string {
			return w.query(fmt.Sprintf("{object(key:%q){%s url}}", key, allFields), clients["ann"]).RequireStatus(200).
				RequireInBody("AccessDenied").Text()
		}
		if present, missing := ask(key), ask(key+"x"); present != missing {
			t.Errorf("%s: %s for the present object, and %s for a missing one", key, present, missing)
		}
	}
	if requests := w.S3.Requests(); len(requests) > 0 {
		t.Errorf("S3 got %v", requests)
	}
}

func TestSignatureMustCoverTheOperation(t *testing.T) {
	w := startGuarded(t)
	const query = `{object(key:"users/ann/a.png"){size}}`
	w.Do("GET", "/photos?graphql=&query="+s3api.Escape(query), signed("BOTH")).RequireStatus(200).RequireInBody(`"size"`)
	w.query(query, signedFor("BOTH", "UNSIGNED-PAYLOAD")).RequireStatus(403)
	w.query(query, signedFor("BOTH", fmt.Sprintf("%x", sha256.Sum256([]byte(bodyOf("{__typename}")))))).RequireStatus(403)
	presigned := func(r *http.Request) {
		sigtest.Signer{AccessKey: "BOTH", Secret: secret, Region: "eu-1"}.Presign(r, 10*time.Minute)
	}
	w.Do("GET", "/photos?list-type=2", presigned).RequireStatus(200)
	w.Do("GET", "/photos?graphql=&query="+s3api.Escape(query), presigned).RequireStatus(403).RequireInBody("AccessDenied")
	w.query(query, presigned).RequireStatus(403)
	key := auth.SignedURLKey{ID: "web", Secret: []byte("url-" + secret)}
	own, err := key.Sign(&auth.URLToSign{Bucket: "photos", Name: "users/ann/a.png", Query: "graphql", Expires: time.Now().Add(time.Hour)})
	testkit.Must(t, err)
	w.Do("GET", "/photos/users/ann/a.png?"+own).RequireStatus(200)
	w.Do("POST", "/photos?"+own, web.Body(bodyOf(query))).RequireStatus(403)
}

func (w *world) urlOf(key, arguments string, client web.Option) *url.URL {
	w.T.Helper()
	r := w.query(fmt.Sprintf("{object(key:%q){url%s}}", key, arguments), client).RequireStatus(200).RequireInBody(w.URL)
	return web.URL(w.T, resultOf(r).Data.Object.URL)
}

func TestSignedURLEndsWithTheToken(t *testing.T) {
	w, key := startGuarded(t), "users/ann/b +%é?&.png"
	end := time.Now().Add(time.Hour)
	u := w.urlOf(key, "(expiresIn: 7000)", web.Header("Authorization", bearer("ann", end)))
	if u.Query().Get("rk-expires") != strconv.FormatInt(end.Unix(), 10) {
		t.Errorf("%s does not end at %d", u, end.Unix())
	}
	w.Do("GET", u.RequestURI()).RequireStatus(200).RequireInBody("picture " + key)
	w.Do("GET", w.urlOf(key, "(expiresIn: 999999)", clients["BOTH"]).RequestURI()).RequireStatus(200) // cut to max_expiry
	w.Do("GET", w.urlOf("users/ann/alias", "", clients["ann"]).RequestURI()).RequireStatus(200).RequireInBody("picture users/ann/a.png")
	w.query(`{object(key:"users/ann/a.png"){url(expiresIn:0)}}`, clients["ann"]).RequireStatus(200).RequireInBody("InvalidArgument")

	w.buckets.Store(strings.Replace(w.buckets.Load().(string), "sign_urls: true", "sign_urls: false", 1))
	w.Reload()
	if u := w.urlOf(key, "", clients["ann"]); u.RequestURI() != pathOf(key) {
		t.Errorf("without sign_urls the URL is %s", u)
	}
}

func TestWatermarksAndPresets(t *testing.T) {
	w := start(t, guarded+`
    images:
      enabled: true
      presets: {thumb: {w: 32}}
      watermarks: [{match: "users/ann/marked*", marks: [{type: text, text: MINE, position: center, font_size: 12}]}]`+auditLog)
	for _, key := range []string{"users/ann/free", "users/ann/marked"} {
		picture := imagetest.PNG(imagetest.Solid(64, 48, imagetest.Blue))
		w.put(key, string(picture), s3test.Meta{Header: http.Header{"Content-Type": {"image/png"}}})
	}
	ann := clients["ann"]
	thumb := w.Do("GET", w.urlOf("users/ann/free", `(preset:"thumb")`, ann).RequestURI()).RequireStatus(200)
	if width := imagetest.Header(thumb.Body).Width; width != 32 {
		t.Errorf("the preset's picture is %d pixels wide", width)
	}
	w.query(`{object(key:"users/ann/free"){url(preset:"other")}}`, ann).RequireStatus(200).RequireInBody("InvalidArgument")
	if u := w.urlOf("users/ann/marked", "", ann); u.RawQuery != "" {
		t.Errorf("the URL of a withheld object is signed: %s", u)
	}
	marked, _, _ := w.fromS3API("users/ann/marked", ann)
	w.query(`{object(key:"users/ann/marked"){etag size}}`, ann).RequireStatus(200).
		RequireInBody(marked.ETag, strconv.FormatInt(marked.Size, 10))
}
