package sessions

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

// probe is a request. In its texts, NAME stands for an object's name, and PREFIX for a list's.
type probe struct {
	method, target, body, field, value string
	// atMinIO replaces the request at MinIO where that differs from AWS's documents. MinIO must allow all of them.
	atMinIO []probe
	// impliedBy is a request whose permission lets MinIO allow this one too, unlike AWS. It is then not compared.
	impliedBy *probe
}

const someTags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"

var (
	put        = probe{method: "PUT", target: "/lake/NAME", body: "rows"}
	putTags    = probe{method: "PUT", target: "/lake/NAME?tagging", body: someTags}
	list       = probe{method: "GET", target: "/lake?list-type=2&prefix=PREFIX"}
	listFolder = probe{method: "GET", target: "/lake?delimiter=/&prefix=PREFIX"}
)

var probes = []probe{
	put, putTags, list, listFolder,
	{method: "GET", target: "/lake/NAME"},
	{method: "HEAD", target: "/lake/NAME"},
	{method: "GET", target: "/lake/NAME?tagging"},
	{method: "GET", target: "/lake/NAME?attributes", field: "X-Amz-Object-Attributes", value: "ETag"},
	// MinIO lets PutObject alone set tags.
	{method: "PUT", target: "/lake/NAME", field: "X-Amz-Tagging", value: "a=b", atMinIO: []probe{put, putTags}},
	{method: "PUT", target: "/lake/NAME", field: "X-Amz-Copy-Source", value: "lake/db/t/source"},
	{method: "DELETE", target: "/lake/NAME"},
	{method: "DELETE", target: "/lake/NAME?tagging"},
	{method: "POST", target: "/lake?delete", body: "<Delete><Object><Key>NAME</Key></Object></Delete>"},
	{method: "POST", target: "/lake/NAME?uploads"},
	{method: "PUT", target: "/lake/NAME?uploadId=1&partNumber=1", body: "rows"},
	{method: "GET", target: "/lake/NAME?uploadId=1"},
	{method: "DELETE", target: "/lake/NAME?uploadId=1"},
	{method: "GET", target: "/lake?delimiter=-&prefix=PREFIX"},
	{method: "GET", target: "/lake?list-type=2&delimiter=/&prefix=PREFIX"},
	{method: "GET", target: "/lake?list-type=2&delimiter=&prefix=PREFIX"},
	// MinIO lets ListBucket list versions.
	{method: "GET", target: "/lake?versions&delimiter=/&prefix=PREFIX", impliedBy: &listFolder},
	{method: "GET", target: "/lake?versions&prefix=PREFIX", impliedBy: &list},
	{method: "GET", target: "/lake?uploads"},
	{method: "GET", target: "/lake?location"},
	{method: "HEAD", target: "/lake"},
}

var (
	probedNames    = []string{"db/t/a", "db/t/data/b c.parquet", "db/t/secret/c", "db/t2/a", "db/u/a", "x/db/t/a", "db/t*/a", "top"}
	probedPrefixes = []string{"", "db/", "db/t", "db/t/", "db/t/data/", "db/t/secret/", "db/t2/", "db/u/"}
)

// policiesOfCatalogs have the shapes that Polaris, Lakekeeper, Unity and Nessie send, in that order. The last
// is the policy for a user's folder from AWS's guide.
var policiesOfCatalogs = []string{
	policyOf(allow("PutObject DeleteObject", "lake/db/t/*"), allow("ListBucket", "lake").when("StringLike", "db/t/*"),
		allow("GetBucketLocation", "lake"), allow("GetObject GetObjectVersion", "lake/db/t/*")),
	policyOf(allow("GetObject PutObject DeleteObject AbortMultipartUpload ListMultipartUploadParts", "lake/db/t lake/db/t/*"),
		allow("ListBucket", "lake").when("StringLike", "db/t/*")),
	policyOf(allow("GetO* PutO* DeleteO* *Multipart*", "lake/db/t lake/db/t/*"),
		allow("ListBucket", "lake").when("StringLike", "db/t", "db/t/", "db/t/*")),
	policyOf(allow("ListBucket", "lake").when("StringLike", "db/t/*", "*/db/t/*"),
		allow("GetObject GetObjectVersion PutObject DeleteObject", "lake/db/t/* lake/*/db/t/*")),
	policyOf(allow("ListBucket", "lake").when("StringEquals", "", "db/").and("StringEquals", "/"),
		allow("ListBucket", "lake").when("StringLike", "db/t/*"), allow("*", "lake/db/t/*")),
}

func pick(random *rand.Rand, most int, among string) []string {
	all := strings.Fields(among)
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:1+random.IntN(min(most, len(all)))]
}

func generatePolicy(random *rand.Rand) string {
	some := func(among string) string { return strings.Join(pick(random, 3, among), " ") }
	var all []statement
	for i := range 2 + random.IntN(4) {
		var s statement
		isDeny := i > 1 && random.IntN(2) == 0
		switch random.IntN(6) {
		case 0:
			s = allow(some("ListBucket ListBucketVersions ListBucketMultipartUploads GetBucketLocation List*"), some("lake la* other"))
		case 1:
			s = allow(some("ListBucket ListBucketVersions"), "lake").
				when(pick(random, 1, "StringLike StringEquals")[0], pick(random, 3, "db/t/* db/t/ db/t db/* */data/* db/u/")...)
		case 2:
			s = allow(some("ListBucket ListBucketVersions"), "lake")
			if random.IntN(2) == 0 {
				s = s.when("StringLike", pick(random, 3, "db/t/* db/t/ db/* db/u/")...)
			}
			delimiters := pick(random, 2, "/ - /*")
			if !isDeny && random.IntN(2) == 0 { // at a node, a Deny for these also covers a list without a delimiter
				delimiters = append(delimiters, []string{"", "*"}[random.IntN(2)])
			}
			s = s.and(pick(random, 1, "StringLike StringEquals")[0], delimiters...)
		default:
			s = allow(some("* GetObject PutObject DeleteObject GetO* PutO* *Tagging *Multipart* GetObjectAttributes AbortMultipartUpload"),
				some("lake/* lake/db/* lake/db/t/* lake/db/t* lake/db/t/secret/* lake/*/t/* lake/*a lake/top lake/*.parquet other/*"))
		}
		if isDeny {
			s = s.denied()
		}
		all = append(all, s)
	}
	return policyOf(all...)
}

// isAllowed sends a probe. A 404 counts too, since an object or an upload may be missing.
func (p *probe) isAllowed(to *node, s sigtest.Signer, name, prefix string) bool {
	target := strings.NewReplacer("NAME", (&url.URL{Path: name}).EscapedPath(), "PREFIX", prefix).Replace(p.target)
	body := strings.ReplaceAll(p.body, "NAME", name)
	got := to.Do(p.method, strings.ReplaceAll(target, "*", "%2A"), web.Body(body), func(r *http.Request) {
		if sum := md5.Sum([]byte(body)); body != "" {
			r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
		}
		if p.field != "" {
			r.Header.Set(p.field, p.value)
		}
		s.Sign(r)
		r.Header["Idempotency-Key"] = nil // net/http then repeats a request whose idle connection MinIO has closed
	})
	isDenied := strings.Contains(got.Text(), "<Code>AccessDenied</Code>") || p.method == "HEAD" && got.Status == 403
	if !isDenied && got.Status >= 300 && got.Status != 404 {
		to.T.Fatalf("%s %s: got %d %s, want a decision", p.method, target, got.Status, got.Text())
	}
	return !isDenied
}

func (p *probe) isAllowedAtMinIO(to *node, s sigtest.Signer, name, prefix string) bool {
	for _, part := range p.atMinIO {
		if !part.isAllowed(to, s, name, prefix) {
			return false
		}
	}
	return p.atMinIO != nil || p.isAllowed(to, s, name, prefix)
}

// TestRealPoliciesDecideAsAtMinIO sends 10,000 requests with a session of MinIO, and with one of a node before it.
func TestRealPoliciesDecideAsAtMinIO(t *testing.T) {
	root := sigtest.Signer{AccessKey: "root", Secret: "the-secret-of-root"}
	minio := &node{World: inproc.NewWorldWithoutS3(t, transport.RoundTrip)}
	minio.Address = stores.Start(t, stores.Options{
		Program: stores.MinIO, Tools: os.Getenv("ROOKERY_SESSIONS_TOOLS"), AccessKey: root.AccessKey, SecretKey: root.Secret,
	})
	minio.URL = "http://" + minio.Address
	testkit.Until(t, "MinIO has the bucket", func() bool { return minio.Do("PUT", "/lake", root.Sign).Status == 200 })
	n := start(t, settings{keys: oldKey, bucket: ownFolder, more: fmt.Sprintf(
		"  - {name: lake, writes: true, passthrough: list, %s,\n     s3: {bucket: lake, region: us-east-1, endpoint: %q, "+
			"access_key: %s, secret_key: %s}}\n", ofCatalog, minio.URL, root.AccessKey, root.Secret)})
	random, allowed, differences := rand.New(rand.NewPCG(1, 2)), 0, map[string]int{}
	const policies, requests = 100, 100
	for i := range policies {
		policy := generatePolicy(random)
		if i < 5*len(policiesOfCatalogs) {
			policy = policiesOfCatalogs[i%len(policiesOfCatalogs)]
		}
		// At MinIO, lake/* would also match the bucket itself.
		theirs, ours := minio.assume(root, strings.ReplaceAll(policy, `lake/*"`, `lake/?*"`)), n.assume(catalog, policy)
		for compared := 0; compared < requests; {
			p := &probes[random.IntN(len(probes))]
			name, prefix := probedNames[random.IntN(len(probedNames))], probedPrefixes[random.IntN(len(probedPrefixes))]
			if p.impliedBy != nil && p.impliedBy.isAllowed(minio, theirs, name, prefix) {
				continue
			}
			if strings.Contains(p.target, "?tagging") || strings.Contains(p.target, "?attributes") {
				put.isAllowed(minio, root, name, "") // MinIO looks for the object before it applies the policy
			}
			want, got := p.isAllowedAtMinIO(minio, theirs, name, prefix), p.isAllowed(n, ours, name, prefix)
			compared++
			if kind := fmt.Sprint(p.method, p.target, p.field, got); got != want {
				if differences[kind]++; differences[kind] == 1 {
					t.Errorf("%s %s %s with %q and %q: got %t, want %t by %s", p.method, p.target, p.field, name, prefix, got, want, policy)
				}
			}
			if got {
				allowed++
			}
		}
	}
	t.Logf("%d of %d requests are allowed; differences: %v", allowed, policies*requests, differences)
	if allowed < policies*requests/10 || allowed > policies*requests*9/10 {
		t.Errorf("%d requests are allowed, want between a tenth and nine tenths", allowed)
	}
}
