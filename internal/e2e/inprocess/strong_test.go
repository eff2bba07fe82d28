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
	withKey    = `auth: {enabled: true, sigv4: {keys: [{access_key: AKIDPROXY, secret_key: "` + signingSecret + `"}]}}`
	withImages = ", graphql: {enabled: true}, images: {enabled: true, allow: any, presets: {small: {w: 8}}}"
	anHour     = ", cache: {ttl: 1h}"
	strictly   = ", cache: {profile: strict}"
)

// signed signs a request for a bucket that has withKey.
var signed web.Option = proxySigner.Sign

// newWithoutTTL starts nodes whose bucket has only the given keys, and so no TTL unless they state one.
func newWithoutTTL(t *testing.T, nodes int, keys string) *testCluster {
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

func TestEveryClientGetsTheSameFreshness(t *testing.T) {
	t.Parallel()
	const rule = `rules: [{match: "ttl/*", ttl: 1h}]}`
	keyed := newWithoutTTL(t, 1, withKey+", cache: {"+rule)
	public := newWithoutTTL(t, 1, "auth: {enabled: false}, cache: {profile: strict, "+rule)
	presign := func(r *http.Request) { proxySigner.Presign(r, time.Hour) }
	for name, client := range map[string]struct {
		cluster *testCluster
		option  web.Option
	}{
		"a checked signature":    {keyed, signed},
		"a checked link":         {keyed, presign},
		"an unchecked signature": {public, signed},
		"an unsigned SDK":        {public, web.Header("Amz-Sdk-Invocation-Id", "1")},
		"a browser":              {public, web.Header("User-Agent", "Mozilla/5.0")},
		"a bearer token":         {public, web.Bearer("AWS")},
	} {
		for folder, want := range map[string]string{"strong/": "new", "ttl/": "old"} {
			t.Run(folder+name, func(t *testing.T) {
				c, key := client.cluster.in(t), folder+strings.ReplaceAll(name, " ", "-")
				c.S3.PutText("b/"+key, "old", s3test.Meta{Header: cacheControl("max-age=3600, immutable")})
				c.request(0, http.MethodGet, "/"+key, client.option).BodyIs("old")
				c.S3.PutText("b/"+key, "new", s3test.Meta{})
				c.request(0, http.MethodGet, "/"+key, client.option).BodyIs(want)
			})
		}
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

var strongReads = map[string]objectRead{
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

func TestAStrongReadCostsOneRequestAndNoBytes(t *testing.T) {
	t.Parallel()
	for world, w := range map[string]struct {
		nodes int
		size  int64
		keys  string
	}{
		"small": {1, 1000, ""}, "large": {1, mib + 1000, ""}, "two nodes": {2, 1000, ""}, "strict": {2, 1000, strictly},
	} {
		cluster := newWithoutTTL(t, w.nodes, withKey+w.keys)
		for name, read := range strongReads {
			t.Run(world+"/"+name, func(t *testing.T) {
				c := cluster.in(t)
				o := c.putVersion(name, 1, w.size, "null")
				c.request(0, http.MethodGet, "/"+o.Key, signed).RequireStatus(http.StatusOK)
				read.send(c, 0, o, signed) // a part and a version have infos of their own
				for i := range w.nodes {
					c.S3.Forget()
					wantVersion(read.send(c, i, o, signed), read.status, o)
					c.wantRequestsWithoutBytes(1)
				}
				newer := c.putVersion(name, 2, w.size, "null")
				wantVersion(read.send(c, w.nodes-1, o, signed), cmp.Or(read.changed, read.status), newer)
			})
		}
	}
}

var readsOfANamedVersion = map[string]objectRead{
	"a version id":          {method: "GET", query: "?versionId=v1", status: 200},
	"HEAD of a version id":  {method: "HEAD", query: "?versionId=v1", status: 200},
	"a range with If-Match": {method: "GET", header: []string{"Range", "bytes=5-14", "If-Match", "ETAG"}, status: 206},
	"a range with If-Range": {method: "GET", header: []string{"Range", "bytes=5-14", "If-Range", "ETAG"}, status: 206},
}

// The node's own tests show that such reads share the revalidations of a second.
func TestANamedVersionEndsWhenS3ErasesOrDeniesIt(t *testing.T) {
	t.Parallel()
	for keys, age := range map[string]time.Duration{withKey: time.Second, withKey + strictly: 0} {
		for _, status := range []int{http.StatusNotFound, http.StatusForbidden} {
			c, cached := newWithoutTTL(t, 2, keys), map[string]pattern.Object{}
			for name, read := range readsOfANamedVersion {
				cached[name] = c.putVersion(name, 1, 1000, "v1")
				wantVersion(read.send(c, 0, cached[name], signed), read.status, cached[name])
			}
			c.awaitAge(age)
			c.S3.Everything(&s3test.Stub{Status: status})
			for name, read := range readsOfANamedVersion {
				read.send(c, 0, cached[name], signed).StatusIs(status)
				read.send(c, 1, cached[name], signed).StatusIs(status)
			}
		}
	}
}

func TestAnotherVersionIDReplacesTheHeadersAndKeepsTheBytes(t *testing.T) {
	t.Parallel()
	cluster := newWithoutTTL(t, 1, withKey)
	for _, name := range []string{"GET", "HEAD", "a range", "If-None-Match holds"} {
		t.Run(name, func(t *testing.T) {
			c, read := cluster.in(t), strongReads[name]
			o := c.putVersion(name, 1, 1000, "v1")
			strongReads["GET"].send(c, 0, o, signed).RequireStatus(http.StatusOK)
			c.S3.Put(o, s3test.Meta{VersionID: "v2", Parts: []int64{500, 500}, Header: http.Header{"X-Amz-Meta-N": {"2"}}})
			c.S3.Forget()
			wantVersion(read.send(c, 0, o, signed).HeaderIs("X-Amz-Version-Id", "v2").HeaderIs("X-Amz-Meta-N", "2"), read.status, o)
			if bytes, _ := c.S3.Bytes("", ""); bytes != 0 {
				t.Errorf("S3 has sent %d bytes, want none", bytes)
			}
		})
	}
}

func TestARangeThatNamesAnotherVersionIsRevalidated(t *testing.T) {
	t.Parallel()
	cluster := newWithoutTTL(t, 1, withKey)
	for _, condition := range []string{"If-Match", "If-Range"} {
		for name, cached := range map[string]struct {
			size int64 // 0 for a 404
		}{
			"older":   {size: 1000},
			"shorter": {size: 100},
			"absent":  {},
		} {
			t.Run(condition+"/"+name, func(t *testing.T) {
				c, key := cluster.in(t), condition+"/"+name
				if cached.size > 0 {
					c.put(key, cached.size, s3test.Meta{})
				}
				c.request(0, http.MethodGet, "/"+key, signed)
				newer := c.putVersion(key, 2, 1000, "")
				read := objectRead{method: "GET", header: []string{"Range", "bytes=500-509", condition, "ETAG"}}
				wantVersion(read.send(c, 0, newer, signed), http.StatusPartialContent, newer)
			})
		}
	}
}

func TestA416IsRevalidated(t *testing.T) {
	t.Parallel()
	c, tail := newWithoutTTL(t, 2, withKey), objectRead{method: "GET", header: []string{"Range", "bytes=1000-"}}
	for i := range 2 {
		for version, size := range []int64{1000, 500, 2000} {
			o := c.putVersion("k", version+1, size, "")
			if got := tail.send(c, i, o, signed); size > 1000 {
				wantVersion(got, http.StatusPartialContent, o)
			} else {
				got.StatusIs(http.StatusRequestedRangeNotSatisfiable).HeaderIs("Content-Range", fmt.Sprint("bytes */", size))
			}
			c.request(i, http.MethodGet, "/k", signed).StatusIs(http.StatusOK)
		}
	}
}

func TestA404IsRevalidated(t *testing.T) {
	t.Parallel()
	cluster := newWithoutTTL(t, 2, withKey+", cache: {freshness: {negative: 1h}}")
	for _, name := range []string{"GET", "HEAD", "a range", "a part", "If-None-Match holds"} {
		t.Run(name, func(t *testing.T) {
			c, read := cluster.in(t), strongReads[name]
			for i := range 2 {
				o := c.putVersion(name, 1, 1000, "")
				wantVersion(read.send(c, i, o, signed), read.status, o)
				c.S3.Delete(bucket, o.Key)
				read.send(c, i, o, signed).StatusIs(http.StatusNotFound)
				c.request(i, http.MethodGet, "/"+o.Key, signed).StatusIs(http.StatusNotFound)
				c.S3.Forget()
				read.send(c, i, o, signed).StatusIs(http.StatusNotFound)
				c.wantRequestsWithoutBytes(1)
				wantVersion(read.send(c, i, c.putVersion(name, 1, 1000, ""), signed), read.status, o)
			}
		})
	}
}

func graphQL(query string) string { return "?graphql&query=" + url.QueryEscape(query) }

func TestVariantsAndGraphQLRevalidateEachSourceOnce(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 2} {
		cluster := newWithoutTTL(t, nodes, withKey+withImages)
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
					return c.request(i, http.MethodGet, strings.ReplaceAll(target, "KEY", key), signed).RequireStatus(http.StatusOK).Text()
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
func TestAPermissionRevalidatesOnlyItsOwnRead(t *testing.T) {
	t.Parallel()
	cluster := newWithoutTTL(t, 1, fmt.Sprintf(
		"auth: {enabled: true, s3: {enabled: true, hosts: [%s], addressing: path, trust_304: true, remember: 5m}}", realS3Name))
	for _, name := range []string{"GET", "HEAD", "a range", "a part", "a suffix"} {
		t.Run(name, func(t *testing.T) {
			c, read, began := cluster.in(t), strongReads[name], time.Now()
			signedAt := func(second int) web.Option {
				signer := sigtest.Signer{AccessKey: aliceKey, Secret: aliceSecret, Region: "eu-1", At: began.Add(time.Duration(second) * time.Second)}
				return web.All(web.Host(realS3Name), signer.Sign)
			}
			o := c.putVersion(name, 1, 1000, "")
			strongReads["GET"].send(c, 0, o, signedAt(0)).RequireStatus(http.StatusOK)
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

func TestAStrongReadIsStaleOnlyInAnOutageThatTheFileAllows(t *testing.T) {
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
			c := newWithoutTTL(t, 1, withKey+", cache: {freshness: {"+s.freshness+"}}")
			o := c.put("k", 1000, s3test.Meta{Header: cacheControl(s.control)})
			c.request(0, http.MethodGet, "/k", signed).RequireStatus(http.StatusOK)
			c.awaitAge(time.Millisecond)
			c.S3.Everything(&s3test.Stub{Status: s.ofS3})
			for _, kind := range []string{"GET", "HEAD", "a range", "If-None-Match holds"} {
				read := strongReads[kind]
				if got := read.send(c, 0, o, signed); s.isServed {
					wantVersion(got.HeaderIs("X-Cache", "STALE"), read.status, o)
				} else if got.Status/100 != s.ofS3/100 {
					t.Errorf("%s: got %d, want an error like %d", kind, got.Status, s.ofS3)
				}
			}
		})
	}
}

func TestStrongRangesStartNoReadAhead(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{withKey: false, withKey + anHour: true} {
		c := newWithoutTTL(t, 1, keys)
		c.put("k", 16*mib, s3test.Meta{})
		const chunks = 4
		for n := range chunks {
			c.request(0, http.MethodGet, "/k", web.Header("Range", fmt.Sprintf("bytes=%d-%d", n*mib, (n+1)*mib-1)), signed).
				RequireStatus(http.StatusPartialContent)
		}
		if got := len(c.S3.Fetches(bucket, "k")) > chunks; got != want {
			t.Errorf("%s: the node has read ahead: %t, want %t: %v", keys, got, want, c.S3.Requests())
		}
	}
}

// The reads of the folder with a TTL show that prefetching works, and give wrong guesses the time to reach S3.
func TestStrongReadsStartNoPrefetching(t *testing.T) {
	t.Parallel()
	c := newWithoutTTL(t, 1, withKey+`, cache: {prefetch: true, rules: [{match: "ttl/*", ttl: 1h}]}`)
	name := func(folder string, n int) string { return fmt.Sprintf("%s/%04d", folder, n) }
	for _, folder := range []string{"strong", "ttl"} {
		for n := range 900 {
			c.put(name(folder, n), 1000, s3test.Meta{})
		}
		c.request(0, http.MethodGet, "?list-type=2&prefix="+folder+"/", signed).RequireStatus(http.StatusOK)
	}
	read := 0
	for ; read < 30 || c.S3.Count(http.MethodGet, bucket, name("ttl", read)) == 0; read++ {
		c.request(0, http.MethodGet, "/"+name("strong", read), signed).RequireStatus(http.StatusOK)
		c.request(0, http.MethodGet, "/"+name("ttl", read), signed).RequireStatus(http.StatusOK)
	}
	others := func(r s3test.Request) bool { return !strings.HasPrefix(r.Key, "strong/") }
	if got := len(slices.DeleteFunc(c.S3.Requests(), others)); got != read {
		t.Errorf("S3 has got %d requests for %d reads, want one for each", got, read)
	}
}

// The node's own tests have the times. This one shows which requests and settings the rule applies to.
func TestARangeOfAPartlyCachedObjectIsRevalidatedWithinItsTTL(t *testing.T) {
	t.Parallel()
	firstBytes := web.Header("Range", "bytes=0-9")
	for settings, isChecked := range map[string]bool{
		"ttl: 1h": true, "freshness: {default: 1h}": true, "ttl: 1h, freshness: {on_head: never}": false,
		"ttl: 1h, freshness: {immutable: true}": false, "profile: lakehouse": false,
	} {
		t.Run(settings, func(t *testing.T) {
			t.Parallel()
			c, header := newWithoutTTL(t, 1, withKey+withImages+", cache: {"+settings+"}"), "max-age=3600"
			if settings == "ttl: 1h" { // HTTP's rules would exempt such an object
				header += ", immutable"
			}
			options := map[string]web.Option{
				"/plain.orc": firstBytes, "/picture.orc?w=8": firstBytes,
				"/named.orc": web.All(firstBytes, web.Header("If-Match", `"named"`)),
			}
			c.put("plain.orc", 2*mib, s3test.Meta{Header: cacheControl(header)})
			c.put("named.orc", 2*mib, s3test.Meta{ETag: `"named"`})
			c.putPicture("picture.orc", 16, imagetest.Blue)
			for target, option := range options {
				c.request(0, http.MethodGet, target, option, signed).RequireStatus(http.StatusPartialContent)
			}
			c.awaitAge(time.Second)
			for target, option := range options {
				c.S3.Forget()
				c.request(0, http.MethodGet, target, option, signed).StatusIs(http.StatusPartialContent)
				if isChecked && target == "/plain.orc" {
					c.wantRequestsWithoutBytes(1)
				} else {
					c.wantRequestsWithoutBytes(0)
				}
			}
		})
	}
}

func TestWithoutATTLAReplicaDoesNotSayWhichVersionIsCurrent(t *testing.T) {
	t.Parallel()
	for window, want := range map[string]int{"0s": 5, "1h": 2} {
		replica := s3test.Start(t)
		replica.PutText(bucket+"/k", "old", s3test.Meta{})
		c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
			cfg.Buckets = inproc.Config(t, fmt.Sprintf(`
node: {name: n}
buckets:
  - name: b
    s3: {bucket: b, endpoint: %q, anonymous: true, replicas: [{name: far, bucket: b, endpoint: %q, anonymous: true}]}
    auth: {enabled: false}
    anonymous_lists: true
    cache: {ttl: 1h, freshness: {stale_if_error: %s}, rules: [{match: k, ttl: 0s}]}
`, cfg.Buckets[0].S3.Endpoint, replica.URL, window)).Buckets
			alone(cfg, o)
		})
		c.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
		for _, read := range [][2]string{{"GET", "/k"}, {"HEAD", "/k"}, {"GET", "?list-type=2"}} {
			if got := c.request(0, read[0], read[1]); got.Status/100 != want {
				t.Errorf("%s with stale_if_error: %s: got %d, want %dxx", read, window, got.Status, want)
			}
		}
	}
}
