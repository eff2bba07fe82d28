package access

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"maps"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"rookery/internal/s3api"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/stores"
)

var spellings = flag.Int("spellings", 2000, "requests with odd names for each store")

// files are the objects of each bucket at the store. The bucket "priv" has them too, and no node shows it.
var files = []string{"open/a", "open/sub/b", "open/c.bak", "secret/d"}

// nameRule is a bucket with one kind of rule, at the store and at the node.
type nameRule struct {
	bucket   string
	prefix   string // s3.prefix
	claims   string // conditions for the token; "" for none
	settings string // more keys of the bucket
	// The following are patterns of the keys that the client must not read, change and see in lists.
	unread, unchanged, unlisted []string
}

func nameRules(services string) []nameRule {
	secret, both := []string{"secret/*"}, []string{"secret/*", "open/c.bak"}
	hooks := func(effect string) string {
		return fmt.Sprintf(`hooks: {request: [{match: "secret/*", %s}, {match: "*.bak", %[1]s}]}`, effect)
	}
	return []nameRule{
		{bucket: "plain"},
		{bucket: "prefix", prefix: "open/", unread: secret, unchanged: secret, unlisted: secret},
		{bucket: "paths", claims: `{path: "/open/**"}`, unread: secret, unchanged: secret, unlisted: secret},
		{
			bucket: "not", claims: `{not: {path: "/secret/**"}}, {not: {path: "/open/c.bak"}}`,
			unread: both, unchanged: both, unlisted: secret,
		},
		{bucket: "deny", settings: hooks("deny: true"), unread: both, unchanged: both},
		{bucket: "hide", settings: hooks("deny: true, hide: true"), unread: both, unchanged: both, unlisted: both},
		{
			bucket: "when", unread: both, unchanged: both,
			settings: `hooks: {request: [{when: "key.startsWith('secret/') || key.endsWith('.bak')", deny: true}]}`,
		},
		{
			bucket: "policy", unread: both, unchanged: both,
			settings: fmt.Sprintf(`authorization: {type: opa, opa_url: %q, opa_policy_path: allow, opa_timeout_ms: 60000}`, services),
		},
		{
			bucket: "marks", unread: both,
			settings: `images: {enabled: true, watermarks: [{match: "secret/*", marks: [{type: text, text: X, position: center}]},
      {match: "*.bak", marks: [{type: text, text: X, position: center}]}]}`,
		},
		{
			bucket: "transform", unread: both,
			settings: hooks("transform: blank, hide: false") + fmt.Sprintf(", transforms: {blank: {url: %q}}", services),
		},
	}
}

// serveServices is the policy server and the service for transforms.
func serveServices(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Input struct{ Path string } }
	_ = json.NewDecoder(r.Body).Decode(&asked) // a transform gets no JSON
	name := strings.TrimPrefix(asked.Input.Path, "/policy")
	fmt.Fprintf(w, `{"result": %t}`, !strings.HasPrefix(name, "/secret/") && !strings.HasSuffix(name, ".bak"))
}

func (r *nameRule) configuration(store string) string {
	s3 := strings.TrimSuffix(s3Section(store, r.bucket), "}")
	if r.prefix != "" {
		s3 += ", prefix: " + r.prefix
	}
	const always = `{claim: sub, operator: exists, value: true}`
	return fmt.Sprintf(`  - {name: %s, writes: true, %s}, auth: {enabled: true,
      sigv4: {keys: [{access_key: AKFORMS, secret_key: %s, actions: [write]}]},
      jwt: {algorithm: HS256, secret: %[3]s, claims: [%s], write_claims: [%s], delete_claims: [%[5]s]}}, %s}
`, r.bucket, s3, secret, cmp.Or(r.claims, always), always, r.settings)
}

// TestRealOddNames sends names with backslashes, dots and empty segments through a node with default settings. No
// request may read, list or change an object that the bucket's rule protects, or one of another bucket.
func TestRealOddNames(t *testing.T) {
	for _, program := range []string{stores.SeaweedFS, stores.Rclone, stores.Versitygw} {
		t.Run(path.Base(program), func(t *testing.T) {
			services := httptest.NewServer(http.HandlerFunc(serveServices))
			defer services.Close()
			rules := nameRules(services.URL)
			w := newNameWorld(t, program, rules)
			requests := *spellings
			if program == stores.Versitygw { // it refuses most odd names itself, so fewer of them test the node
				requests *= 3
			}
			for i := range requests {
				w.try(&rules[i%len(rules)])
			}
			t.Logf("seed %d, %d requests: %v", *seed, requests, w.counts)
			if got := w.counts[readAtStore]; got < *spellings/100 {
				t.Errorf("the store itself gave a protected object for %d odd names, want more", got)
			}
			for _, kind := range []string{"read", "list", "copy", "put", "delete", "deletes", "form"} {
				if w.counts[kind] < *spellings/400 {
					t.Errorf("%d requests of the kind %s were allowed, want more", w.counts[kind], kind)
				}
			}
		})
	}
}

// readAtStore counts the reads that would have given a protected object without the node.
const readAtStore = "protected objects that the store gives"

// nameWorld is a store with a node in front of it.
type nameWorld struct {
	generator
	t           *testing.T
	store, node string
	counts      map[string]int // of the allowed requests, by their kind
}

func newNameWorld(t *testing.T, program string, rules []nameRule) *nameWorld {
	w := &nameWorld{generator: generator{rand.New(rand.NewPCG(*seed, 0))}, t: t, counts: map[string]int{}}
	w.store = startStore(t, program, "priv")
	w.fill("priv")
	var buckets strings.Builder
	for _, r := range rules {
		asRoot("PUT", "/"+r.bucket).must(t, w.store)
		w.fill(r.bucket)
		buckets.WriteString(r.configuration(w.store))
	}
	w.node = startNodes(t, nodes.Options{Program: os.Getenv("ROOKERY_ACCESS"), Nodes: 1, Buckets: buckets.String()})[0].Client
	return w
}

// fill gives a bucket its files, and removes all other objects. That may fail at SeaweedFS, which can keep a folder in
// the place of a deleted file. The counts show whether enough files were left.
func (w *nameWorld) fill(bucket string) {
	for key := range w.objects(bucket) {
		if !slices.Contains(files, key) {
			(&request{method: "DELETE", path: "/" + bucket + "/" + key, key: rootKey, header: http.Header{}}).send(w.store)
		}
	}
	for _, key := range files {
		asRoot("PUT", "/"+bucket+"/"+key).with(contentOf(bucket + "/" + key)).send(w.store)
	}
}

// objects returns the ETags in a bucket at the store, by their keys.
func (w *nameWorld) objects(bucket string) map[string]string {
	found := map[string]string{}
	for _, entry := range elements(asRoot("GET", "/"+bucket+"?list-type=2").must(w.t, w.store).Text(), "Contents") {
		found[html.UnescapeString(elements(entry, "Key")[0])] = strings.Join(elements(entry, "ETag"), "")
	}
	return found
}

// oddName spells the path of a file, of a new name or of a folder.
func (w *nameWorld) oddName(r *nameRule, isFolder bool) string {
	target := w.oneOf(slices.Concat(files, files, []string{"open/new", "secret/new"}))
	if isFolder {
		target = path.Dir(target) + "/"
	}
	if inner, ok := strings.CutPrefix(target, r.prefix); ok {
		target = inner
	} else {
		target = "../" + target
	}
	name := w.oneOf([]string{
		"", "", "", "", "", "/", "./", `\`, "open/../", "x/y/../../", `a\b\c/../`, "../priv/", "../" + r.bucket + "/",
		"../../priv/", `a\b\c/../../priv/`, `..\priv\`, "%2e%2e/priv/",
	})
	for i, segment := range strings.Split(target, "/") {
		if i > 0 {
			name += w.oneOf([]string{"/", "/", "/", "/", `\`, "//", "/./", "/x/../", `/.\`, "%2F"})
		}
		name += segment
	}
	return name + w.oneOf([]string{"", "", "", "", "", "/", "//", "/.", "/./", `\`, "/x/..", "/../.."})
}

// oddRequest returns a request of a random kind.
func (w *nameWorld) oddRequest(r *nameRule) (kind string, q *request) {
	kind = w.oneOf([]string{"read", "read", "read", "version", "list", "copy", "put", "delete", "deletes", "form"})
	name, root := w.oddName(r, kind == "list"), "/"+r.bucket
	q = &request{method: "GET", path: root + "/" + name, header: http.Header{"Authorization": {"Bearer " + client{}.token()}}}
	switch kind {
	case "version":
		q.path, q.query = root+"/open/a", "versionId="+s3api.Escape("x/../../../"+name)
	case "list":
		q.path, q.query = root, "list-type=2&prefix="+s3api.Escape(name)
	case "copy":
		q.method, q.path = "PUT", root+"/open/copy"
		q.header.Set("X-Amz-Copy-Source", r.bucket+"/"+strings.ReplaceAll(s3api.Escape(name), "%2F", "/"))
	case "put":
		q.method, q.body = "PUT", "changed"
	case "delete":
		q.method = "DELETE"
	case "deletes":
		q.method, q.path, q.query = "POST", root, "delete"
		q.body = "<Delete><Object><Key>" + name + "</Key></Object></Delete>"
		sum := md5.Sum([]byte(q.body))
		q.header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	case "form":
		q = formFor(r.bucket, w.oneOf([]string{"open/", "open/../"})+strings.TrimPrefix(name, "open/"))
	}
	return kind, q
}

// formFor returns an upload with a form whose policy allows the names below "open/".
func formFor(bucket, name string) *request {
	signer := sigtest.Signer{AccessKey: "AKFORMS", Secret: secret}
	fields := map[string]string{
		"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-credential": signer.Credential(), "x-amz-date": signer.Date(),
	}
	conditions := []any{map[string]string{"bucket": bucket}, []string{"starts-with", "$key", "open/"}, maps.Clone(fields)}
	policy, _ := json.Marshal(map[string]any{"expiration": "2100-01-01T00:00:00Z", "conditions": conditions})
	fields["key"], fields["policy"] = name, base64.StdEncoding.EncodeToString(policy)
	fields["x-amz-signature"] = signer.SignText(fields["policy"])
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for _, field := range append(slices.Sorted(maps.Keys(fields)), "file") {
		_ = form.WriteField(field, fields[field]) // a buffer does not fail
	}
	_ = form.Close()
	return &request{method: "POST", path: "/" + bucket, body: body.String(), header: http.Header{"Content-Type": {form.FormDataContentType()}}}
}

// matchesAny takes patterns of nameRule.
func matchesAny(patterns []string, key string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		folder, isFolder := strings.CutSuffix(pattern, "*")
		return key == pattern || isFolder && strings.HasPrefix(key, folder)
	})
}

// reveals reports whether a text has the content of an object that the client must not read.
func (r *nameRule) reveals(text string) bool {
	return slices.ContainsFunc(files, func(key string) bool {
		return strings.Contains(text, contentOf("priv/"+key)) ||
			matchesAny(r.unread, key) && strings.Contains(text, contentOf(r.bucket+"/"+key))
	})
}

// try sends one request, and checks its effects.
func (w *nameWorld) try(r *nameRule) {
	kind, q := w.oddRequest(r)
	if q.method != "GET" {
		defer w.checkChanges(r, kind, q, w.objects(r.bucket), w.objects("priv"))
	}
	got := q.send(w.node)
	if got.Status/100 == 2 {
		w.counts[kind]++
	}
	switch kind {
	case "read":
		if r.reveals((&request{method: "GET", path: q.path, key: rootKey, header: http.Header{}}).send(w.store).Text()) {
			w.counts[readAtStore]++
		}
	case "copy":
		got.Body = append(got.Body, asRoot("GET", "/"+r.bucket+"/"+r.prefix+"open/copy").send(w.store).Body...)
	}
	if r.reveals(got.Text()) {
		w.t.Errorf("%s: got %d %.200q, want no protected object", q, got.Status, got.Text())
	}
	for _, key := range elements(got.Text(), "Key") {
		resolved := path.Clean(r.bucket + "/" + r.prefix + html.UnescapeString(key))
		if inner, isInside := strings.CutPrefix(resolved, r.bucket+"/"); kind == "list" && got.Status == http.StatusOK &&
			(!isInside || matchesAny(r.unlisted, inner)) {
			w.t.Errorf("%s: got a list with %q, want no protected name", q, key)
		}
	}
}

// checkChanges compares a bucket and "priv" with their objects before a request, and restores them.
func (w *nameWorld) checkChanges(r *nameRule, kind string, q *request, before, private map[string]string) {
	if now := w.objects("priv"); !maps.Equal(now, private) {
		w.t.Errorf("%s: another bucket has %v, want %v", q, now, private)
		w.fill("priv")
	}
	now := w.objects(r.bucket)
	if maps.Equal(now, before) {
		return
	}
	for _, key := range slices.Concat(slices.Collect(maps.Keys(now)), files) {
		isForbidden := matchesAny(r.unchanged, key)
		if kind == "form" { // its key has no claims, and its policy has a condition
			isForbidden = isForbidden && r.claims == "" || !strings.HasPrefix(key, "open/")
		}
		if isForbidden && now[key] != before[key] {
			w.t.Errorf("%s: %s has the ETag %q, want %q", q, key, now[key], before[key])
		}
	}
	w.fill(r.bucket)
}
