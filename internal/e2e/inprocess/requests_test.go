package inprocess

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// TestRandomQueriesCauseOneFetch sends one object's path with many made-up queries. They all
// use the same cache entry, so S3 gets only one request.
func TestRandomQueriesCauseOneFetch(t *testing.T) {
	testkit.Slow(t)
	c := newCluster(t, 3, longLeases)
	o := c.put("one", 4096, s3test.Meta{})
	var clients sync.WaitGroup
	for n := range 16 {
		random := rand.New(rand.NewPCG(9, uint64(n)))
		clients.Go(func() {
			for k := range randomQueries / 16 {
				if err := c.readWith(k%3, o, queryOf(random, n, k)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
	c.requests("one", 0, 1)
	c.fetchedOnce(o)
}

// queryOf returns a unique random query of one to four parameters. Some are those of signatures
// and trackers, and some are malformed.
func queryOf(random *rand.Rand, client, k int) string {
	names := []string{
		"utm_source", "X-Amz-Signature", "X-Amz-Credential", "x-id", "_", "cb", "Versionid",
		"versionid", "part", "q%20", "\u00fc", "list", "prefix", "response", "a[]", "",
	}
	var b strings.Builder
	for range random.IntN(4) {
		fmt.Fprintf(&b, "%s=%x%s&",
			names[random.IntN(len(names))], random.Uint32(), []string{"", "%2f", "%zz", "+", "=", "%00"}[random.IntN(6)])
	}
	fmt.Fprintf(&b, "n%d-%d", client, k)
	return b.String()
}

func (c *testCluster) readWith(i int, o pattern.Object, query string) error {
	u := *c.target(i, o.Key)
	u.RawQuery = query
	response, err := c.send(c.T.Context(), i, http.MethodGet, &u, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("?%s: %s", query, response.Status)
	}
	if _, err := o.CheckReader(response.Body, 0, o.Size); err != nil {
		return fmt.Errorf("?%s: %w", query, err)
	}
	return nil
}

// hostile are headers with which an origin could attack browsers and caches.
var hostile = http.Header{
	"Set-Cookie": {"session=evil", "b=c"}, "Location": {"https://evil.example/"}, "Refresh": {"0; url=https://evil.example/"},
	"Strict-Transport-Security": {"max-age=0"}, "Content-Security-Policy": {"default-src *"}, "Clear-Site-Data": {`"*"`},
	"Access-Control-Allow-Origin": {"*"}, "Access-Control-Allow-Credentials": {"true"}, "Vary": {"Origin, access-control-request-headers"},
	"X-Cache": {"HIT from evil"}, "Cache-Status": {"evil; hit"}, "Age": {"5"}, "X-Request-Id": {"evil"}, "X-Amz-Request-Id": {"evil"},
	"Proxy-Authenticate": {"Basic"}, "Www-Authenticate": {"Basic"}, "Server": {"evil"}, "Via": {"evil"}, "Alt-Svc": {`h3="evil:443"`},
	"Upgrade": {"h2c"}, "Keep-Alive": {"timeout=1"}, "Trailer": {"X-Evil"},
	"Link": {"</evil>; rel=preload"}, "Nel": {"{}"}, "Report-To": {"{}"},
	"X-Amz-Security-Token": {"evil"}, "X-Accel-Redirect": {"/etc/passwd"}, "X-Sendfile": {"/etc/passwd"}, "X-Evil": {"evil"},
	"Surrogate-Key": {"a-tag"}, "Connection": {"X-Amz-Meta-Hop"}, "X-Amz-Meta-Hop": {"evil"},
}

// TestOriginsCannotInjectHeaders checks that clients receive only those of S3's headers that
// describe the object, whatever the source of the answer. Connection and Transfer-Encoding are
// not tested, because net/http sets them.
func TestOriginsCannotInjectHeaders(t *testing.T) {
	c := newCluster(t, 2, nil)
	c.S3.Everything(&s3test.Stub{Header: hostile})
	o := c.put("o", 300_000, s3test.Meta{Header: http.Header{"X-Amz-Meta-Colour": {"blue"}}})
	own := []string{
		"Accept-Ranges", "Age", "Cache-Status", "Content-Length", "Content-Range", "Content-Type", "Date", "Etag", "Last-Modified",
		"X-Amz-Meta-Colour", "X-Amz-Request-Id", "X-Cache", "X-Request-Id",
	}
	owner, others := c.owner("o", 0)
	for turn, i := range []int{others[0], owner, others[0]} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			for _, header := range []http.Header{
				nil, {"Range": {"bytes=5-9"}}, {"If-None-Match": {s3test.ETag(o)}}, {"If-Match": {`"x"`}},
			} {
				response := c.do(i, method, c.target(i, "o"), header)
				c.onlyFields(fmt.Sprintf("turn %d, %s %v: %s", turn, method, header, response), response.Header, own)
			}
		}
	}
	missing := c.do(owner, http.MethodGet, c.target(owner, "none"), nil)
	c.onlyFields("an error", missing.Header, own)
	if n := c.S3.Count(http.MethodGet, bucket, "o"); n != 1 { // a failed If-Match causes a HEAD, once a second
		t.Errorf("S3 got %d GETs", n)
	}
}

// onlyFields checks that an answer has only the named headers, without any of the hostile
// values.
func (c *testCluster) onlyFields(what string, h http.Header, fields []string) {
	c.T.Helper()
	for name, values := range h {
		if !slices.Contains(fields, name) || strings.Contains(strings.Join(values, " "), "evil") {
			c.T.Errorf("%s has %s: %q", what, name, values)
		}
	}
}

// TestClientHeadersAreNotSentToS3 checks that S3 receives only the node's own headers.
func TestClientHeadersAreNotSentToS3(t *testing.T) {
	c := newCluster(t, 2, nil)
	o := c.put("o", 1000, s3test.Meta{Header: http.Header{"Content-Encoding": {"gzip"}}})
	secret := http.Header{}
	for _, name := range []string{
		"Authorization", "Cookie", "X-Amz-Security-Token", "X-Amz-Meta-A", "X-Forwarded-For", "Forwarded", "Origin", "Referer", "From",
		"User-Agent", "Accept", "Accept-Language", "X-Evil",
	} {
		secret.Set(name, "of-the-client")
	}
	secret.Set("Accept-Encoding", "br, of-the-client")
	response := c.do(0, http.MethodGet, c.target(0, "o"), secret)
	if response.Header.Get("Content-Encoding") != "gzip" || len(response.Body) != 1000 {
		t.Errorf("%v, %d bytes: want the stored ones", response.Header, len(response.Body))
	}
	c.sameBytes(o, response.Text(), 0, o.Size)
	c.do(1, http.MethodHead, c.target(1, "none"), secret)
	for _, r := range c.S3.Requests() {
		for name, values := range r.Header {
			if strings.Contains(strings.Join(values, " "), "of-the-client") || name == "Accept-Encoding" && values[0] != "gzip" {
				t.Errorf("%s has %s: %q", r, name, values)
			}
		}
		if strings.Contains(r.Target, "of-the-client") {
			t.Errorf("%s", r)
		}
	}
}

// TestHeadMatchesGet compares the headers of HEAD and GET. They differ only in headers of the
// single answer (Date, Age, ids), and in Cache-Status and X-Cache, because the first request
// changes the cache. Bodies are never compressed, and objects that are stored compressed stay
// so, whatever Accept-Encoding says.
func TestHeadMatchesGet(t *testing.T) {
	c := newCluster(t, 3, func(cfg *config.Config, _ *run.Options) { cfg.Buckets[0].Freshness.StaleIfError = 24 * 3600e9 })
	stale := maps.Clone(rich.Header)
	stale.Set("Cache-Control", "max-age=0")
	stale.Del("Expires")
	small, large := c.putRich("small", 1000, rich), c.putRich("large", 300_000, rich)
	empty, expired := c.putRich("empty", 0, rich), c.putRich("expired", 1000, s3test.Meta{Header: stale})
	headFirst := c.putRich("head first", 5000, rich)
	for _, o := range []pattern.Object{headFirst, small, large, empty, expired} {
		owner, others := c.owner(o.Key, 0)
		if o == headFirst {
			c.compareHead(others[0], o.Key, "origin", true)
		}
		for _, i := range []int{others[0], owner, others[1], owner} {
			c.compareHead(i, o.Key, "any", false)
		}
	}
	c.S3.Everything(&s3test.Stub{Drop: true})
	for i := range 3 {
		if h := c.compareHead(i, "expired", "stale", false); h.Get("X-Cache") != "STALE" {
			t.Errorf("X-Cache is %s", h.Get("X-Cache"))
		}
	}
	c.S3.Everything(nil)
	for i := range 3 {
		c.compareHead(i, "none", "absent", false)
	}
}

// compareHead sends a HEAD and a GET for a key, and returns the GET's headers.
func (c *testCluster) compareHead(i int, key, what string, headFirst bool) http.Header {
	c.T.Helper()
	request := func(method string) web.Response {
		return c.do(i, method, c.target(i, key), http.Header{"Accept-Encoding": {"gzip, br"}})
	}
	var head web.Response
	if headFirst {
		head = request(http.MethodHead)
	}
	get := request(http.MethodGet)
	if !headFirst {
		head = request(http.MethodHead)
	}
	if head.Status != get.Status {
		c.T.Errorf("%s, %s: HEAD %d, GET %d", key, what, head.Status, get.Status)
	}
	a, b := ofTheObject(head.Header), ofTheObject(get.Header)
	if get.Status == http.StatusNotFound {
		delete(a, "Content-Length") // an error document contains the request's id
		delete(b, "Content-Length")
	}
	if !maps.EqualFunc(a, b, slices.Equal) {
		c.T.Errorf("%s, %s:\nHEAD %v\nGET  %v", key, what, a, b)
	}
	return get.Header
}

// ofTheObject returns the headers without those of the single answer.
func ofTheObject(h http.Header) http.Header {
	h = maps.Clone(h)
	for _, name := range []string{"Age", "Cache-Status", "Date", "X-Amz-Request-Id", "X-Cache", "X-Request-Id"} {
		delete(h, name)
	}
	return h
}

// TestCORS checks that the origins in a bucket's rules may read it through every node.
func TestCORS(t *testing.T) {
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		cfg.Buckets[0].CORS = []config.CORSRule{{
			AllowedOrigins: []string{"https://app.example"}, AllowedMethods: []string{"GET"}, AllowedHeaders: []string{"*"},
		}}
	})
	c.S3.Everything(&s3test.Stub{Header: http.Header{"Access-Control-Allow-Origin": {"*"}, "Vary": {"Origin", "Accept-Encoding"}}})
	c.put("o", 1000, s3test.Meta{})
	const vary = "Accept-Encoding, Origin, Access-Control-Request-Headers, Access-Control-Request-Method"
	for turn := range 4 {
		for origin, allowed := range map[string]string{"https://app.example": "https://app.example", "https://evil.example": "", "": ""} {
			header := http.Header{}
			if origin != "" {
				header.Set("Origin", origin)
			}
			response := c.do(turn%2, http.MethodGet, c.target(turn%2, "o"), header)
			h := response.Header
			got := strings.Join(h.Values("Access-Control-Allow-Origin"), "|")
			if got != allowed || strings.Join(h.Values("Vary"), "|") != vary {
				t.Errorf("%q: %v", origin, h)
			}
		}
	}
	preflight := c.do(1, http.MethodOptions, c.target(1, "another"), http.Header{
		"Origin": {"https://app.example"}, "Access-Control-Request-Method": {"GET"},
		"Access-Control-Request-Headers": {"authorization,range"},
	})
	if preflight.Status != http.StatusOK || preflight.Text() != "" ||
		preflight.Header.Get("Access-Control-Allow-Headers") != "authorization, range" {
		t.Errorf("%v", preflight)
	}
	c.requests("o", 0, 1)
	c.requests("another", 0, 0)
}

// TestS3sCORSRules checks that s3_cors lets pages read what S3 allows them to, from the cache too.
func TestS3sCORSRules(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) { cfg.Buckets[0].S3CORS = true })
	c.S3.Everything(&s3test.Stub{Header: http.Header{"Access-Control-Allow-Origin": {"*"}}})
	c.put("o", 1000, s3test.Meta{})
	for range 2 {
		for origin, want := range map[string]string{"https://app.example": "*", "": ""} {
			header := http.Header{}
			if origin != "" {
				header.Set("Origin", origin)
			}
			response := c.do(0, http.MethodGet, c.target(0, "o"), header)
			if got := response.Header.Get("Access-Control-Allow-Origin"); response.Status != http.StatusOK || got != want {
				t.Errorf("%q: %v", origin, response)
			}
		}
	}
	c.requests("o", 0, 2) // the object, and the CORS check for the page
	c.do(0, http.MethodOptions, c.target(0, "o"), nil).StatusIs(http.StatusOK).FirstHeaderIs("Allow", "GET, HEAD, OPTIONS")
}
