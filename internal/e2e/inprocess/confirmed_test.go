package inprocess

import (
	"cmp"
	"fmt"
	"image/color"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

const (
	noAuth     = "auth: {enabled: false}"
	withImages = ", graphql: {enabled: true}, images: {enabled: true, allow: any, presets: {small: {w: 8}}}"
	anHour     = ", cache: {freshness: {default: 1h}}"
)

// asSDK marks an unsigned request as that of an S3 client.
var asSDK = web.Header("Amz-Sdk-Invocation-Id", "1")

// newUnchosen starts nodes whose bucket has only the given keys, and so no chosen lifetime unless they choose one.
func newUnchosen(t *testing.T, nodes int, keys string) *testCluster {
	t.Helper()
	return newCluster(t, nodes, func(cfg *config.Config, o *run.Options) {
		cfg.Buckets = inproc.Config(t, fmt.Sprintf(`
node: {name: n}
buckets:
  - {name: b, s3: {bucket: b, region: eu-1, endpoint: %q, access_key: AKNODE, secret_key: SECRET}, anonymous_versions: true, %s}
`, cfg.Buckets[0].S3.Endpoint, testkit.Stated(keys))).Buckets
		if longLeases(cfg, o); nodes == 1 {
			alone(cfg, o)
		}
	})
}

// request sends a request to node i, and waits for the fetches that it has started. target follows the bucket's name.
func (c *testCluster) request(i int, method, target string, options ...web.Option) web.Response {
	c.T.Helper()
	got := web.Do(c.T, c.Client.Do, method, "http://"+c.Address(i)+"/"+bucket+target, options...)
	c.awaitFetches()
	return got
}

// wantRequestsWithoutBytes checks S3's log since the last call of Forget.
func (c *testCluster) wantRequestsWithoutBytes(requests int) {
	c.T.Helper()
	bytes, _ := c.S3.Bytes("", "")
	if all := c.S3.Requests(); len(all) != requests || bytes != 0 {
		c.T.Errorf("S3 has got %v and sent %d bytes, want %d requests and no bytes", all, bytes, requests)
	}
}

// putPicture stores a picture that is twice as wide as high.
func (c *testCluster) putPicture(key string, height int, fill color.NRGBA) {
	c.S3.PutText(bucket+"/"+key, string(imagetest.PNG(imagetest.Solid(2*height, height, fill))), s3test.Meta{})
}

func TestWhoseReadsAreConfirmed(t *testing.T) {
	t.Parallel()
	checked := fmt.Sprintf("auth: {enabled: true, public: true, sigv4: {keys: [{access_key: AKIDPROXY, secret_key: %q}]}}", signingSecret)
	clusters := map[string]*testCluster{
		"checked": newUnchosen(t, 1, checked),
		"open":    newUnchosen(t, 1, noAuth+`, cache: {rules: [{match: "chosen/*", freshness: {default: 1h}}]}`),
	}
	presign := func(r *http.Request) { proxySigner.Presign(r, time.Hour) }
	for name, client := range map[string]struct {
		bucket string
		option web.Option
		want   string
	}{
		"a checked signature":    {"checked", proxySigner.Sign, "new"},
		"an unchecked signature": {"open", sigtest.Signer{AccessKey: "ANY", Secret: "any"}.Sign, "new"},
		"a version 2 signature":  {"open", web.Header("Authorization", "AWS ANY:c2lnbmF0dXJl"), "new"},
		"an unsigned SDK":        {"open", asSDK, "new"},
		"a browser":              {"open", web.Header("User-Agent", "Mozilla/5.0"), "old"},
		"a bearer token":         {"open", web.Bearer("AWS"), "old"},
		"a checked link":         {"checked", presign, "old"},
		"an unchecked link":      {"open", presign, "old"},
		"chosen/a signature":     {"open", proxySigner.Sign, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			c, key := clusters[client.bucket].in(t), strings.ReplaceAll(name, " ", "-")
			c.S3.PutText("b/"+key, "old", s3test.Meta{Header: cacheControl("max-age=3600, immutable")})
			c.request(0, http.MethodGet, "/"+key, client.option).BodyIs("old")
			c.S3.PutText("b/"+key, "new", s3test.Meta{})
			c.request(0, http.MethodGet, "/"+key, client.option).BodyIs(client.want)
		})
	}
}

// objectRead is a request for a cached object. In its header, ETAG and DATE stand for the cached version's.
type objectRead struct {
	method, query string
	header        []string
	status        int
	changed       int // the status once the object is replaced, if that is another one
}

func (r objectRead) send(c *testCluster, i int, cached pattern.Object, sign web.Option) web.Response {
	c.T.Helper()
	fill := strings.NewReplacer("ETAG", s3test.ETag(cached), "DATE", s3test.LastModified.Format(http.TimeFormat))
	header := slices.Clone(r.header)
	for n := range header {
		header[n] = fill.Replace(header[n])
	}
	return c.request(i, r.method, "/"+cached.Key+r.query, web.Header(header...), sign)
}

var confirmedReads = map[string]objectRead{
	"GET":                      {method: "GET", status: 200},
	"HEAD":                     {method: "HEAD", status: 200},
	"checksums":                {method: "GET", header: []string{"X-Amz-Checksum-Mode", "ENABLED"}, status: 200},
	"the null version":         {method: "GET", query: "?versionId=null", status: 200},
	"a part":                   {method: "GET", query: "?partNumber=2", status: 206},
	"HEAD of a part":           {method: "HEAD", query: "?partNumber=1", status: 206},
	"a range":                  {method: "GET", header: []string{"Range", "bytes=5-14"}, status: 206},
	"a suffix":                 {method: "GET", header: []string{"Range", "bytes=-10"}, status: 206},
	"If-None-Match fails":      {method: "GET", header: []string{"If-None-Match", "ETAG"}, status: 304, changed: 200},
	"If-None-Match holds":      {method: "GET", header: []string{"If-None-Match", `"other"`}, status: 200},
	"If-Modified-Since":        {method: "GET", header: []string{"If-Modified-Since", "DATE"}, status: 304, changed: 200},
	"If-Unmodified-Since":      {method: "GET", header: []string{"If-Unmodified-Since", "DATE"}, status: 200, changed: 412},
	"If-Match holds":           {method: "GET", header: []string{"If-Match", "ETAG"}, status: 200, changed: 412},
	"If-Match fails":           {method: "GET", header: []string{"If-Match", `"other"`}, status: 412},
	"HEAD with If-Match":       {method: "HEAD", header: []string{"If-Match", "ETAG"}, status: 200, changed: 412},
	"a range of any version":   {method: "GET", header: []string{"Range", "bytes=5-14", "If-Match", "*"}, status: 206},
	"a range, If-Match fails":  {method: "GET", header: []string{"Range", "bytes=5-14", "If-Match", `"other"`}, status: 412},
	"a range, If-Range fails":  {method: "GET", header: []string{"Range", "bytes=5-14", "If-Range", `"other"`}, status: 200},
	"a range, If-None-Match":   {method: "GET", header: []string{"Range", "bytes=5-14", "If-None-Match", `"other"`}, status: 206},
	"a client accepts any age": {method: "GET", header: []string{"Cache-Control", "max-stale"}, status: 200},
}

// putVersion stores a version of an object in two parts. A higher version has a later date.
func (c *testCluster) putVersion(key string, version int, size int64, id string) pattern.Object {
	o := pattern.Object{Bucket: bucket, Key: strings.NewReplacer(" ", "-", ",", "").Replace(key), Version: fmt.Sprint(version), Size: size}
	c.S3.Put(o, s3test.Meta{
		VersionID: id, Parts: []int64{size / 2, size - size/2},
		LastModified: s3test.LastModified.Add(time.Duration(version-1) * time.Hour),
	})
	return o
}

// wantVersion checks a response's status, and that its ETag and bytes are those of an object.
func wantVersion(got web.Response, status int, o pattern.Object) {
	got.T.Helper()
	if got.StatusIs(status); got.Status > http.StatusPartialContent {
		return
	}
	var from int64
	if got.Status == http.StatusPartialContent {
		_, err := fmt.Sscanf(got.Field("Content-Range"), "bytes %d-", &from)
		testkit.Must(got.T, err)
	}
	if err := o.Check(got.HeaderIs("ETag", s3test.ETag(o)).Body, from); err != nil {
		got.T.Errorf("%s: %v", got.Asked(), err)
	}
}

func TestAConfirmedReadCostsOneRequestAndNoBytes(t *testing.T) {
	t.Parallel()
	for world, w := range map[string]struct {
		nodes int
		size  int64
	}{"small": {1, 1000}, "large": {1, mib + 1000}, "two nodes": {2, 1000}} {
		cluster := newUnchosen(t, w.nodes, noAuth)
		for name, read := range confirmedReads {
			t.Run(world+"/"+name, func(t *testing.T) {
				c := cluster.in(t)
				o := c.putVersion(name, 1, w.size, "null")
				c.request(0, http.MethodGet, "/"+o.Key, asSDK).RequireStatus(http.StatusOK)
				read.send(c, 0, o, asSDK) // a part and a version have infos of their own
				for i := range w.nodes {
					c.S3.Forget()
					wantVersion(read.send(c, i, o, asSDK), read.status, o)
					c.wantRequestsWithoutBytes(1)
				}
				newer := c.putVersion(name, 2, w.size, "null")
				wantVersion(read.send(c, w.nodes-1, o, asSDK), cmp.Or(read.changed, read.status), newer)
			})
		}
	}
}

func TestAReadThatNamesItsVersionNeedsNoConfirmation(t *testing.T) {
	t.Parallel()
	cluster := newUnchosen(t, 1, noAuth)
	for name, read := range map[string]objectRead{
		"a version id":          {method: "GET", query: "?versionId=v1", status: 200},
		"HEAD of a version id":  {method: "HEAD", query: "?versionId=v1", status: 200},
		"a range with If-Match": {method: "GET", header: []string{"Range", "bytes=5-14", "If-Match", "ETAG"}, status: 206},
		"a range with If-Range": {method: "GET", header: []string{"Range", "bytes=5-14", "If-Range", "ETAG"}, status: 206},
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster.in(t)
			o := c.putVersion(name, 1, 1000, "v1")
			c.request(0, http.MethodGet, "/"+o.Key+read.query, asSDK).RequireStatus(http.StatusOK)
			c.S3.Forget()
			wantVersion(read.send(c, 0, o, asSDK), read.status, o)
			c.wantRequestsWithoutBytes(0)
		})
	}
}

func TestARangeThatNamesAnotherVersionIsConfirmed(t *testing.T) {
	t.Parallel()
	cluster := newUnchosen(t, 1, noAuth)
	for _, condition := range []string{"If-Match", "If-Range"} {
		for name, cached := range map[string]struct {
			size    int64 // 0 for a 404
			control string
			named   string
			want    map[string]int
		}{
			"older":   {size: 1000, named: "2"},
			"shorter": {size: 100, named: "2"},
			"absent":  {named: "2"},
			"stale": {
				size: 1000, control: "max-age=0, stale-while-revalidate=3600", named: "1",
				want: map[string]int{"If-Match": http.StatusPreconditionFailed, "If-Range": http.StatusOK},
			},
		} {
			t.Run(condition+"/"+name, func(t *testing.T) {
				c, key := cluster.in(t), condition+"/"+name
				if cached.size > 0 {
					c.put(key, cached.size, s3test.Meta{Header: cacheControl(cached.control)})
				}
				c.request(0, http.MethodGet, "/"+key, asSDK)
				newer := c.putVersion(key, 2, 1000, "")
				named := pattern.Object{Bucket: bucket, Key: key, Version: cached.named, Size: 1000}
				read := objectRead{method: "GET", header: []string{"Range", "bytes=500-509", condition, "ETAG"}}
				wantVersion(read.send(c, 0, named, asSDK), cmp.Or(cached.want[condition], http.StatusPartialContent), newer)
			})
		}
	}
}

func TestA416IsConfirmed(t *testing.T) {
	t.Parallel()
	c, tail := newUnchosen(t, 2, noAuth), objectRead{method: "GET", header: []string{"Range", "bytes=1000-"}}
	for i := range 2 {
		for version, size := range []int64{1000, 500, 2000} {
			o := c.putVersion("k", version+1, size, "")
			if got := tail.send(c, i, o, asSDK); size > 1000 {
				wantVersion(got, http.StatusPartialContent, o)
			} else {
				got.StatusIs(http.StatusRequestedRangeNotSatisfiable).HeaderIs("Content-Range", fmt.Sprint("bytes */", size))
			}
			c.request(i, http.MethodGet, "/k", asSDK).StatusIs(http.StatusOK)
		}
	}
}

func TestA404IsConfirmed(t *testing.T) {
	t.Parallel()
	cluster := newUnchosen(t, 2, noAuth+", cache: {freshness: {negative: 1h}}")
	for _, name := range []string{"GET", "HEAD", "a range", "a part", "If-None-Match holds"} {
		t.Run(name, func(t *testing.T) {
			c, read := cluster.in(t), confirmedReads[name]
			for i := range 2 {
				o := c.putVersion(name, 1, 1000, "")
				wantVersion(read.send(c, i, o, asSDK), read.status, o)
				c.S3.Delete(bucket, o.Key)
				read.send(c, i, o, asSDK).StatusIs(http.StatusNotFound)
				c.request(i, http.MethodGet, "/"+o.Key).StatusIs(http.StatusNotFound)
				c.S3.Forget()
				read.send(c, i, o, asSDK).StatusIs(http.StatusNotFound)
				c.wantRequestsWithoutBytes(1)
				wantVersion(read.send(c, i, c.putVersion(name, 1, 1000, ""), asSDK), read.status, o)
			}
		})
	}
}

func graphQL(query string) string { return "?graphql&query=" + url.QueryEscape(query) }

func TestVariantsAndGraphQLConfirmEachSourceOnce(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 2} {
		cluster := newUnchosen(t, nodes, noAuth+withImages)
		for name, target := range map[string]string{
			"resized":   "/KEY?w=8",
			"unchanged": "/KEY?w=4000",
			"info":      "/KEY?info",
			"object":    graphQL(`{object(key:"KEY"){etag size contentType}}`),
			"twice":     graphQL(`{a:object(key:"KEY"){etag} b:object(key:"KEY"){size}}`),
			"images":    graphQL(`{object(key:"KEY"){etag a:image{thumbhash} b:image(preset:"small"){thumbhash}}}`),
		} {
			t.Run(fmt.Sprint(nodes, " nodes/", name), func(t *testing.T) {
				c := cluster.in(t)
				read := func(i int, key string) string {
					return c.request(i, http.MethodGet, strings.ReplaceAll(target, "KEY", key), asSDK).RequireStatus(http.StatusOK).Text()
				}
				c.putPicture(name, 16, imagetest.Blue)
				first := read(0, name)
				for i := range nodes {
					c.S3.Forget()
					if got := read(i, name); got != first || strings.Contains(got, `"errors"`) {
						t.Errorf("got %q, want %q without errors", got, first)
					}
					c.wantRequestsWithoutBytes(1)
				}
				c.putPicture(name, 20, imagetest.Red)
				got := read(nodes-1, name)
				c.purged(0, fmt.Sprintf(`"key": %q`, name))
				if want := read(0, name); got != want || got == first {
					t.Errorf("got %q of the replaced picture, want %q", got, want)
				}
			})
		}
	}
}

// Requests that are signed at the same time are identical, so the node could use the first one's permission. Each still
// reaches S3 itself.
func TestAPermissionConfirmsOnlyItsOwnRead(t *testing.T) {
	t.Parallel()
	cluster := newUnchosen(t, 1, fmt.Sprintf(
		"auth: {enabled: true, s3: {enabled: true, hosts: [%s], addressing: path, trust_304: true, remember: 5m}}", realS3Name))
	for _, name := range []string{"GET", "HEAD", "a range", "a part", "a suffix"} {
		t.Run(name, func(t *testing.T) {
			c, read, began := cluster.in(t), confirmedReads[name], time.Now()
			signedAt := func(second int) web.Option {
				signer := sigtest.Signer{AccessKey: aliceKey, Secret: aliceSecret, Region: "eu-1", At: began.Add(time.Duration(second) * time.Second)}
				return web.All(web.Host(realS3Name), signer.Sign)
			}
			o := c.putVersion(name, 1, 1000, "")
			confirmedReads["GET"].send(c, 0, o, signedAt(0)).RequireStatus(http.StatusOK)
			for range 3 { // the client's own request answers the first misses of a part
				read.send(c, 0, o, signedAt(1))
			}
			for range 2 {
				c.S3.Forget()
				wantVersion(read.send(c, 0, o, signedAt(2)), read.status, o)
				c.wantRequestsWithoutBytes(1)
				for _, r := range c.S3.Requests() {
					if got := r.Header.Get("Authorization"); !strings.Contains(got, aliceKey) {
						t.Errorf("S3 has got %v with %q, want the key %s", r, got, aliceKey)
					}
				}
			}
			newer := c.putVersion(name, 2, 1000, "")
			wantVersion(read.send(c, 0, o, signedAt(2)), read.status, newer)
			newer = c.putVersion(name, 3, 1000, "")
			wantVersion(read.send(c, 0, o, signedAt(3)), read.status, newer)
		})
	}
}

func TestAConfirmedReadIsStaleOnlyInAnOutageThatTheFileAllows(t *testing.T) {
	t.Parallel()
	const allows = "stale_if_error: 1h"
	for name, s := range map[string]struct {
		freshness, control string
		ofS3               int
		isServed           bool
	}{
		"by default":           {ofS3: 500},
		"the object allows it": {control: "max-age=3600, stale-if-error=3600", ofS3: 500},
		"the file allows it":   {freshness: allows, ofS3: 500, isServed: true},
		"too old":              {freshness: "stale_if_error: 1ms", ofS3: 500},
		"refused":              {freshness: allows, ofS3: 403},
		"deleted":              {freshness: allows, ofS3: 404},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newUnchosen(t, 1, noAuth+", cache: {freshness: {"+s.freshness+"}}")
			o := c.put("k", 1000, s3test.Meta{Header: cacheControl(s.control)})
			c.request(0, http.MethodGet, "/k", asSDK).RequireStatus(http.StatusOK)
			c.awaitAge(time.Millisecond)
			c.S3.Everything(&s3test.Stub{Status: s.ofS3})
			for _, kind := range []string{"GET", "HEAD", "a range", "If-None-Match holds"} {
				read := confirmedReads[kind]
				if got := read.send(c, 0, o, asSDK); s.isServed {
					wantVersion(got.HeaderIs("X-Cache", "STALE"), read.status, o)
				} else if got.Status/100 != s.ofS3/100 {
					t.Errorf("%s: got %d, want an error like %d", kind, got.Status, s.ofS3)
				}
			}
		})
	}
}

func TestConfirmedRangesStartNoReadAhead(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{noAuth: false, noAuth + anHour: true} {
		c := newUnchosen(t, 1, keys)
		c.put("k", 16*mib, s3test.Meta{})
		const chunks = 4
		for n := range chunks {
			c.request(0, http.MethodGet, "/k", asSDK, web.Header("Range", fmt.Sprintf("bytes=%d-%d", n*mib, (n+1)*mib-1))).
				RequireStatus(http.StatusPartialContent)
		}
		if got := len(c.S3.Fetches(bucket, "k")) > chunks; got != want {
			t.Errorf("%s: the node has read ahead: %t, want %t: %v", keys, got, want, c.S3.Requests())
		}
	}
}

// The web client's reads show that prefetching works, and give wrong guesses the time to reach S3.
func TestConfirmedReadsStartNoPrefetching(t *testing.T) {
	t.Parallel()
	c := newUnchosen(t, 1, noAuth+", anonymous_lists: true, cache: {prefetch: true}")
	name := func(folder string, n int) string { return fmt.Sprintf("%s/%04d", folder, n) }
	for _, folder := range []string{"sdk", "web"} {
		for n := range 900 {
			c.put(name(folder, n), 1000, s3test.Meta{})
		}
		c.list(0, "list-type=2&prefix="+folder+"/")
	}
	read := 0
	for ; read < 30 || c.S3.Count(http.MethodGet, bucket, name("web", read)) == 0; read++ {
		c.request(0, http.MethodGet, "/"+name("sdk", read), asSDK).RequireStatus(http.StatusOK)
		c.request(0, http.MethodGet, "/"+name("web", read)).RequireStatus(http.StatusOK)
	}
	others := func(r s3test.Request) bool { return !strings.HasPrefix(r.Key, "sdk/") }
	if got := len(slices.DeleteFunc(c.S3.Requests(), others)); got != read {
		t.Errorf("S3 has got %d requests for %d confirmed reads, want one for each", got, read)
	}
}

// The node's own tests have the times. This one shows which requests of a web client the rule applies to.
func TestAWebClientsRangeOfAPartlyCachedObjectIsConfirmed(t *testing.T) {
	t.Parallel()
	cluster := newUnchosen(t, 1, noAuth+withImages+
		`, cache: {freshness: {on_head: never}, rules: [{match: chosen, freshness: {default: 1h}}]}`)
	firstBytes := web.Header("Range", "bytes=0-9")
	cases := map[string]struct {
		target   string
		option   web.Option
		requests int
	}{
		"no version":        {"/plain", firstBytes, 1},
		"a chosen lifetime": {"/chosen", firstBytes, 0},
		"a variant":         {"/picture?w=8", firstBytes, 0},
		"a named version":   {"/named", web.All(firstBytes, web.Header("If-Match", `"named"`)), 0},
	}
	for _, key := range []string{"plain", "chosen", "named"} {
		cluster.put(key, 2*mib, s3test.Meta{ETag: `"named"`})
	}
	cluster.putPicture("picture", 16, imagetest.Blue)
	for _, s := range cases {
		cluster.request(0, http.MethodGet, s.target, s.option).RequireStatus(http.StatusPartialContent)
	}
	cluster.awaitAge(time.Second)
	for name, s := range cases {
		t.Run(name, func(t *testing.T) {
			c := cluster.in(t)
			c.S3.Forget()
			c.request(0, http.MethodGet, s.target, s.option).StatusIs(http.StatusPartialContent)
			c.wantRequestsWithoutBytes(s.requests)
		})
	}
}
