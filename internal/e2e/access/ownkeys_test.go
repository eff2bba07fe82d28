package access

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

var signedCases = flag.Int("signed", 1500, "requests that are signed for S3, for each domain of MinIO")

// ownHost is the host that clients sign for. With the domain "test", MinIO takes it for the bucket "reports".
const ownHost = "reports.test"

// ownPolicies are MinIO's users. The tenant has only the bucket "reports".
var ownPolicies = map[string]string{
	"auditor": policyOf("bkt", "s3:GetObject*", "s3:ListBucket"),
	"reader":  policyOf("bkt", "s3:GetObject"),
	"tenant":  policyOf("reports", "s3:*"),
}

func policyOf(bucket string, actions ...string) string {
	return fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["%s"],
		"Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%[2]s/*"]}]}`, strings.Join(actions, `", "`), bucket)
}

// ownSizes are the sizes of the objects in "bkt". A client's own request brings a miss of up to 1 MiB.
var ownSizes = map[string]int{
	"reports/small": 1000, "reports/large": 1<<20 + 1000, "reports/empty": 0, "reports/a bü": 70_000,
	"minio/health/live": 1000, restyled: 1000,
}

// restyled is the object whose metadata changes behind the nodes, with the same bytes.
const restyled = "reports/restyled"

// ownWorld is MinIO with its users, and two nodes with auth.s3.
type ownWorld struct {
	generator
	t      *testing.T
	domain string
	store  string
	nodes  []*nodes.Process
	counts map[string]int
}

// TestRealOwnKeys sends each request straight to MinIO and through a node. The node must give the same status, bytes and
// object headers, or refuse. It may not refuse a plain name in a style of address that MinIO reads as the node does.
func TestRealOwnKeys(t *testing.T) {
	for _, domain := range []string{"", ownHost, "test"} {
		t.Run("domain="+domain, func(t *testing.T) {
			w := newOwnWorld(t, domain)
			for i := range *signedCases {
				if w.IntN(25) == 0 {
					w.change(i)
				}
				r, mustWork := w.ownRequest(i)
				for range 1 + w.IntN(2) { // an identical request may use the remembered permission
					w.compare(r, mustWork)
				}
			}
			t.Logf("seed %d, %d requests: %v", *seed, *signedCases, w.counts)
			kinds := []string{"refused", "hit", "hit with a lock", "hit without a lock", "signed range", "list", "write"}
			if domain == "test" {
				kinds = kinds[:1]
			}
			for _, kind := range kinds {
				if w.counts[kind] < *signedCases/300 {
					t.Errorf("%d responses of the kind %q, want more", w.counts[kind], kind)
				}
			}
		})
	}
}

func newOwnWorld(t *testing.T, domain string) *ownWorld {
	testkit.Env(t, "ROOKERY_ACCESS", "test-real")
	w := &ownWorld{generator: generator{rand.New(rand.NewPCG(*seed, 0))}, t: t, domain: domain, counts: map[string]int{}}
	w.store = stores.Start(t, stores.Options{
		Program: stores.MinIO, AccessKey: rootKey, SecretKey: secret, Domain: domain, Policies: ownPolicies,
	})
	locked := asRoot("PUT", "/bkt")
	locked.header.Set("X-Amz-Bucket-Object-Lock-Enabled", "true")
	locked.must(t, w.store)
	asRoot("PUT", "/reports").must(t, w.store)
	for name, size := range ownSizes {
		w.upload("/bkt/"+name, size, 0, 0)
		w.upload("/reports/"+strings.TrimPrefix(name, "reports/"), size, 0, 0) // for a store that ignores the host
		w.upload("/reports/bkt/"+name, size, 0, 0)                             // for one that takes it for a bucket
	}
	s3 := strings.Replace(s3Section(w.store, "bkt"), "bucket: bkt, ", "", 1)
	w.nodes = startNodes(t, nodes.Options{
		Program: os.Getenv("ROOKERY_ACCESS"), Nodes: 2, Server: func(int) string { return ", domain: " + ownHost },
		Buckets: fmt.Sprintf(`  - {name: "*", writes: true, %s, auth: {enabled: true, s3: {enabled: true, hosts: %s}}}`+"\n", s3, ownHost),
	})
	return w
}

// upload stores an object straight at MinIO. Its bytes name their path and version. The objects of "bkt" are locked.
func (w *ownWorld) upload(path string, size, version, style int) {
	line := fmt.Sprintf("%s, version %d\n", path, version)
	r := asRoot("PUT", path).with(strings.Repeat(line, size/len(line)+1)[:size])
	sum := md5.Sum([]byte(r.body))
	r.header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	r.header.Set("X-Amz-Meta-Style", fmt.Sprint(style))
	r.header.Set("Content-Type", fmt.Sprint("text/style-", style))
	r.header.Set("X-Amz-Tagging", "a=b")
	if strings.HasPrefix(path, "/bkt/") {
		r.header.Set("X-Amz-Object-Lock-Mode", "GOVERNANCE")
		r.header.Set("X-Amz-Object-Lock-Retain-Until-Date", time.Now().Add(24*time.Hour).UTC().Format(time.RFC3339))
	}
	r.must(w.t, w.store)
}

func (w *ownWorld) ownName() string { return w.oneOf(slices.Sorted(maps.Keys(ownSizes))) }

// change changes an object of "bkt" behind the nodes: its legal hold, its metadata or its bytes.
func (w *ownWorld) change(turn int) {
	switch name := w.ownName(); {
	case w.IntN(2) == 0:
		hold := "<LegalHold><Status>" + w.oneOf([]string{"ON", "OFF"}) + "</Status></LegalHold>"
		asRoot("PUT", "/bkt/"+name+"?legal-hold").with(hold).withMD5().must(w.t, w.store)
	case name == restyled:
		w.upload("/bkt/"+name, ownSizes[name], 0, turn)
	case ownSizes[name] > 0:
		w.upload("/bkt/"+name, ownSizes[name], turn, turn)
	}
}

// ownRequest returns a random request, and whether the node must not refuse it.
func (w *ownWorld) ownRequest(turn int) (r *request, mustWork bool) {
	r = &request{method: "GET", key: w.oneOf([]string{rootKey, "auditor", "reader", "tenant"}), presigned: w.IntN(4) == 0}
	r.header = http.Header{"Amz-Sdk-Request": {fmt.Sprint(turn)}} // S3 is asked anew after each change
	name := w.setOperation(r, w.ownName())
	mustWork = name != "minio/health/live"
	if w.IntN(6) == 0 {
		name = strings.TrimPrefix(name, w.oneOf([]string{"", "reports/"}))
		name = w.oneOf([]string{"/", "./", "x/../", "../reports/", "reports//", "%2F"}) + name
		mustWork = false
	}
	switch style := w.IntN(10); {
	case style < 5:
		r.host, r.path = ownHost+w.oneOf([]string{"", ":9000"}), "/bkt/"+name
		return r, mustWork && w.domain != "test"
	case style < 9:
		r.host, r.path = "bkt."+ownHost+w.oneOf([]string{"", ":9000"}), "/"+name
		return r, mustWork && w.domain == ownHost
	}
	r.host = w.oneOf([]string{"BKT.reports.test", "bkt.REPORTS.test", "bkt.reports.test.", "REPORTS.test", "reports.reports.test"})
	r.path = w.oneOf([]string{"/", "/bkt/"}) + name
	return r, false
}

// setOperation gives a request its method, query and fields, and returns the name that it is for.
func (w *ownWorld) setOperation(r *request, name string) string {
	switch w.IntN(16) {
	case 0, 1, 2:
		r.method = "HEAD"
	case 3, 4:
		r.header.Set("Range", w.oneOf([]string{"bytes=0-99", "bytes=500-", "bytes=-10"}))
	case 5:
		current := asRoot("HEAD", "/bkt/"+name).must(w.t, w.store).Header.Get("ETag")
		r.header.Set(w.oneOf([]string{"If-None-Match", "If-Match"}), w.oneOf([]string{`"other"`, current}))
	case 6:
		r.query = w.oneOf([]string{"response-content-type=a%2Fb", "tagging=", "partNumber=1"})
	case 7:
		r.query = "list-type=2&prefix=reports%2F"
		return ""
	case 8:
		r.method, r.body = "PUT", "written"
		return "scratch/put"
	case 9:
		r.method, r.presigned = "PUT", false
		r.header.Set("X-Amz-Copy-Source", w.oneOf([]string{"/bkt/reports/small", "/reports/small", "/reports/../bkt/reports/small"}))
		return "scratch/copy"
	case 10:
		return "reports/missing"
	}
	return name
}

// objectFields returns the fields of a response that describe the object.
func objectFields(h http.Header) map[string]string {
	fields := map[string]string{}
	for name := range h {
		isOfRequest := name == "X-Amz-Id-2" || name == "X-Amz-Request-Id" || name == "X-Amz-Bucket-Region"
		isOfHTTP := strings.HasPrefix(name, "Content-") || name == "Etag" || name == "Last-Modified"
		if isOfHTTP || strings.HasPrefix(name, "X-Amz-") && !isOfRequest {
			fields[name] = strings.Join(h[name], ",")
		}
	}
	return fields
}

// compare sends a request straight and through a node.
func (w *ownWorld) compare(r *request, mustWork bool) {
	want, got := r.send(w.store), r.send(w.nodes[w.IntN(len(w.nodes))].Client)
	if want.Status >= 300 { // MinIO may close the connection without notice, and net/http would not repeat a PUT
		transport.CloseIdleConnections()
	}
	isRefusal := got.Status/100 == 4 || got.Status == http.StatusNotImplemented
	switch {
	case want.Status == http.StatusPartialContent && want.Text() == "" && got.Status == http.StatusOK && got.Text() == "":
		w.counts["empty range"]++ // for the end or the part of an empty object, MinIO sends a 206 without a valid range
	case got.Status != want.Status && (mustWork || !isRefusal):
		w.t.Errorf("%s at %s: got %d %.300q, want %d", r, r.host, got.Status, got.Text(), want.Status)
	case got.Status != want.Status:
		w.counts["refused"]++
	case got.Status >= 300:
		w.counts[fmt.Sprint(got.Status)]++
	case r.method == "PUT":
		w.counts["write"]++
	case got.Text() != want.Text():
		w.t.Errorf("%s at %s: got %.100q, want %.100q", r, r.host, got.Text(), want.Text())
	case strings.HasPrefix(r.query, "list-type"), r.query == "tagging=":
		w.counts["list"]++
	default:
		w.compareFields(r, got, want)
	}
}

func (w *ownWorld) compareFields(r *request, got, want web.Response) {
	gotFields, wantFields := objectFields(got.Header), objectFields(want.Header)
	kind := strings.ToLower(cmp.Or(got.Header.Get("X-Cache"), "uncached"))
	w.counts[kind]++
	switch isSignedRange := r.header.Get("Range") != "" || r.query == "partNumber=1"; {
	case isSignedRange && strings.HasSuffix(r.path, "restyled"):
		return // a 304 does not show a change of the metadata within the same second
	case isSignedRange:
		w.counts["signed range"]++
		maps.DeleteFunc(wantFields, func(name, _ string) bool {
			dependsOnRights := strings.HasPrefix(name, "X-Amz-Object-Lock-") || strings.HasPrefix(name, "X-Amz-Tagging")
			return dependsOnRights && gotFields[name] == ""
		})
	case gotFields["X-Amz-Object-Lock-Mode"] != "":
		w.counts[kind+" with a lock"]++
	default:
		w.counts[kind+" without a lock"]++
	}
	if !maps.Equal(gotFields, wantFields) {
		w.t.Errorf("%s at %s, a %s:\ngot  %v\nwant %v", r, r.host, kind, gotFields, wantFields)
	}
}
