package inprocess

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// application is a cluster whose bucket has a chosen lifetime of an hour, and a client that signs its reads and writes.
type application struct{ *testCluster }

// versionHeader names the version of an object's pattern.
const versionHeader = "X-Amz-Meta-Version"

// newApplication starts nodes. keys are further keys of the bucket, such as "cache: {on_write: lazy}". The bucket
// "twin" shows the same objects, with the same keys. more may be nil.
func newApplication(t *testing.T, nodes int, keys string, more change) application {
	t.Helper()
	a := newStoppedApplication(t, nodes, keys, more)
	a.startAll()
	return a
}

func newStoppedApplication(t *testing.T, nodes int, keys string, more change) application {
	t.Helper()
	c := newStoppedCluster(t, nodes, func(cfg *config.Config, o *run.Options) {
		text := "node: {name: n}\ncache: {freshness: {default: 1h}}\nbuckets:\n"
		for _, name := range []string{bucket, "twin"} {
			text += fmt.Sprintf(`- {name: %s, s3: {bucket: %s, region: eu-1, endpoint: %q, anonymous: true}, writes: true,
  auth: {enabled: true, sigv4: {keys: [{access_key: AKIDPROXY, secret_key: %q, actions: [read, list, write]}]}}, %s}
`, name, bucket, cfg.Buckets[0].S3.Endpoint, signingSecret, keys)
		}
		cfg.Buckets = inproc.Config(t, text).Buckets
		if longLeases(cfg, o); more != nil {
			more(cfg, o)
		}
	})
	c.S3.Accept(func(r *s3test.Request, body []byte) string {
		o := pattern.Object{Bucket: bucket, Key: r.Key, Version: r.Header.Get(versionHeader), Size: int64(len(body))}
		header := http.Header{versionHeader: {o.Version}, "Cache-Control": r.Header["Cache-Control"]}
		c.S3.Put(o, s3test.Meta{Header: header})
		return s3test.ETag(o)
	})
	return application{c}
}

// call sends a signed request to node i. target begins with the bucket's name, and header has names and values.
func (a application) call(i int, method, target string, body []byte, header ...string) web.Response {
	a.T.Helper()
	address := "http://" + a.Address(i) + "/" + target
	return web.Do(a.T, a.Client.Do, method, address, web.Body(body), web.Header(header...), proxySigner.Sign)
}

// upload writes a version of an object through node i.
func (a application) upload(i int, target string, version int, size int64, header ...string) pattern.Object {
	a.T.Helper()
	_, key, _ := strings.Cut(target, "/")
	o := pattern.Object{Bucket: bucket, Key: key, Version: strconv.Itoa(version), Size: size}
	a.call(i, http.MethodPut, target, o.Bytes(0, size), append(header, versionHeader, o.Version)...).RequireStatus(http.StatusOK)
	return o
}

// download reads an object through node i, and checks its bytes.
func (a application) download(i int, o pattern.Object, header ...string) web.Response {
	a.T.Helper()
	got := a.call(i, http.MethodGet, bucket+"/"+o.Key, nil, header...)
	if err := o.Check(got.Body, 0); err != nil || int64(len(got.Body)) != o.Size {
		a.T.Fatalf("GET %s through rook-%d: got %d and %d bytes, want %d: %v", o.Key, i, got.Status, len(got.Body), o.Size, err)
	}
	return got
}

// wantStatus sends a request through each node.
func (a application) wantStatus(method, target string, want int) {
	a.T.Helper()
	for _, i := range a.Running() {
		a.call(i, method, target, nil).StatusIs(want)
	}
}

// wantListed checks whether a list has a name, through each node.
func (a application) wantListed(target, name string, want bool) {
	a.T.Helper()
	for _, i := range a.Running() {
		list := a.call(i, http.MethodGet, target, nil).StatusIs(http.StatusOK)
		if got := strings.Contains(list.Text(), "<Key>"+name+"</Key>"); got != want {
			a.T.Errorf("%s through rook-%d: %s is listed: %v; want %v", target, i, name, got, want)
		}
	}
}

// awaitAge waits until all that is cached now has at least an age. Whole nodes use the real clock.
func (c *testCluster) awaitAge(age time.Duration) {
	c.T.Helper()
	cached := time.Now()
	testkit.Until(c.T, fmt.Sprintf("the cached objects are %v old", age), func() bool { return time.Since(cached) >= age })
}
