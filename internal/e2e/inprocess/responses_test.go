package inprocess

import (
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// TestWhatClientsSee checks that answers are the same for every source of the bytes.
func TestWhatClientsSee(t *testing.T) {
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].S3.LiteralNames = true
	})
	t.Run("headers and conditions, every source", func(t *testing.T) { everySource(c.in(t)) })
	t.Run("odd keys", func(t *testing.T) { oddKeys(c.in(t)) })
	t.Run("without a strong ETag", func(t *testing.T) { withoutStrongETag(c.in(t)) })
	t.Run("empty objects", func(t *testing.T) { emptyObjects(c.in(t)) })
	t.Run("versions", func(t *testing.T) { versions(c.in(t)) })
	t.Run("errors of S3", func(t *testing.T) { errorsOfS3(c.in(t)) })
}

// rich has every header with which S3 may describe an object, except the checksum, which putRich adds.
var rich = s3test.Meta{
	VersionID: "3sL4kqtJlcpXroDTDmJ+rmSpXd3dIbrHY+MTRCxf3vjVBH40Nr8X8gdRQBpUMLUo",
	Header: http.Header{
		"Content-Type":                    {"text/plain; charset=utf-8"},
		"Content-Encoding":                {"gzip"},
		"Content-Disposition":             {`attachment; filename="a b.txt"`},
		"Content-Language":                {"de, en"},
		"Cache-Control":                   {"public, max-age=600"},
		"Expires":                         {"Thu, 01 Dec 2033 16:00:00 GMT"},
		"X-Amz-Meta-Colour":               {"grün"},
		"X-Amz-Meta-Empty":                {""},
		"X-Amz-Checksum-Type":             {"FULL_OBJECT"},
		"X-Amz-Server-Side-Encryption":    {"AES256"},
		"X-Amz-Storage-Class":             {"STANDARD_IA"},
		"X-Amz-Tagging-Count":             {"2"},
		"X-Amz-Website-Redirect-Location": {"/other"},
	},
}

// putRich is put, but adds the object's checksum to the metadata.
func (c *testCluster) putRich(key string, size int64, m s3test.Meta) pattern.Object {
	o := pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: size}
	m.Header = m.Header.Clone()
	m.Header.Set("X-Amz-Checksum-Crc32", s3test.CRC32(o.Bytes(0, size)))
	c.S3.Put(o, m)
	return o
}

func everySource(c *testCluster) {
	small, large := c.putRich("small", 1000, rich), c.putRich("large", 300_000, rich) // the hot set takes objects of up to 256 KiB
	smallOwner, smallOthers := c.owner("small", 0)
	largeOwner, largeOthers := c.owner("large", 0)
	for _, at := range []struct {
		object       pattern.Object
		node         int
		cache, where string
	}{
		{small, smallOthers[0], "MISS", "fwd=miss; stored"},
		{small, smallOthers[0], "HIT", "detail=hot"}, // a copy
		{small, smallOwner, "HIT", "detail=hot"},
		{large, largeOwner, "MISS", "fwd=miss; stored"},
		{large, largeOwner, "HIT", "detail=disk"},
		{large, largeOthers[0], "HIT", "detail=peer"},
	} {
		c.T.Run(fmt.Sprintf("%s, %s %s", at.object.Key, at.cache, at.where), func(t *testing.T) {
			c := c.in(t)
			h := c.read(at.node, at.object).Header
			if h.Get("X-Cache") != at.cache || !strings.HasSuffix(h.Get("Cache-Status"), at.where) {
				t.Errorf("X-Cache: %s, Cache-Status: %s", h.Get("X-Cache"), h.Get("Cache-Status"))
			}
			c.checkAge(h, at.cache == "HIT")
			c.checkRich(h, at.object)
			testkit.Until(t, "it is stored", func() bool { return c.has(c.ownerOf(at.object.Key), at.object, 0) })
			c.checkHead(at.node, at.object, h)
			c.checkPart(at.node, at.object)
			c.checkConditions(at.node, at.object)
		})
	}
	for _, key := range []string{"small", "large"} { // a failed If-Match causes a HEAD, once a second
		if gets := c.S3.Count(http.MethodGet, bucket, key); gets != 1 {
			c.T.Errorf("%s: %d GETs", key, gets)
		}
	}
}

func (c *testCluster) ownerOf(key string) int {
	owner, _ := c.owner(key, 0)
	return owner
}

// checkAge checks that only cached answers have an age and a lifetime.
func (c *testCluster) checkAge(h http.Header, hit bool) {
	c.T.Helper()
	if !hit {
		if h.Get("Age") != "" {
			c.T.Errorf("Age: %s, fresh from S3", h.Get("Age"))
		}
		return
	}
	age, err := strconv.Atoi(h.Get("Age"))
	_, rest, _ := strings.Cut(h.Get("Cache-Status"), "ttl=")
	text, _, _ := strings.Cut(rest, ";")
	ttl, ttlErr := strconv.Atoi(text)
	// Both are rounded down: 599.5 s and 0.5 s.
	if err != nil || ttlErr != nil || age < 0 || age > 60 || age+ttl != 599 && age+ttl != 600 {
		c.T.Errorf("Age: %s, Cache-Status: %s, of an object fresh for 600 s", h.Get("Age"), h.Get("Cache-Status"))
	}
}

// checkRich checks that all of S3's headers about the object are there, and none about S3
// itself.
func (c *testCluster) checkRich(h http.Header, o pattern.Object) {
	c.T.Helper()
	for field, want := range rich.Header {
		if !slices.Equal(h[field], want) {
			c.T.Errorf("%s: %q, want %q", field, h[field], want)
		}
	}
	for field, want := range map[string]string{
		"Etag": s3test.ETag(o), "Last-Modified": s3test.LastModified.Format(http.TimeFormat),
		"X-Amz-Version-Id": rich.VersionID, "Accept-Ranges": "bytes", "Content-Length": strconv.FormatInt(o.Size, 10),
		"Server": "", "X-Amz-Id-2": "", "X-Amz-Request-Id": h.Get("X-Request-Id"),
		"X-Amz-Checksum-Crc32": s3test.CRC32(o.Bytes(0, o.Size)),
	} {
		if h.Get(field) != want {
			c.T.Errorf("%s: %q, want %q", field, h.Get(field), want)
		}
	}
}

// checkHead checks that HEAD returns the same headers as GET.
func (c *testCluster) checkHead(i int, o pattern.Object, get http.Header) {
	c.T.Helper()
	response := c.do(i, http.MethodHead, c.target(i, o.Key), nil).StatusIs(http.StatusOK).BodyIs("")
	ofOneAnswer := func(field string, _ []string) bool {
		return slices.Contains([]string{"Age", "Date", "Cache-Status", "X-Cache", "X-Request-Id", "X-Amz-Request-Id"}, field)
	}
	head, get := maps.Clone(response.Header), maps.Clone(get)
	maps.DeleteFunc(head, ofOneAnswer)
	maps.DeleteFunc(get, ofOneAnswer)
	if !maps.EqualFunc(head, get, slices.Equal) {
		c.T.Errorf("HEAD: %v\nGET: %v", head, get)
	}
}

// checkPart checks that a range has the object's headers, but no checksum of the whole object.
func (c *testCluster) checkPart(i int, o pattern.Object) {
	c.T.Helper()
	response, err := c.fetch(i, o, 100, 200)
	testkit.Must(c.T, err)
	h := response.Header
	if want := fmt.Sprintf("bytes 100-199/%d", o.Size); h.Get("Content-Range") != want || h.Get("X-Amz-Checksum-Crc32") != "" ||
		h.Get("X-Amz-Meta-Colour") != "grün" || h.Get("Content-Encoding") != "gzip" {
		c.T.Errorf("a part's headers: %v", h)
	}
}

func (c *testCluster) checkConditions(i int, o pattern.Object) {
	c.T.Helper()
	etag, modified := s3test.ETag(o), s3test.LastModified.Format(http.TimeFormat)
	const before = "Thu, 01 Jan 2026 00:00:00 GMT"
	for _, want := range []struct {
		field, value string
		status       int
	}{
		{"If-None-Match", etag, http.StatusNotModified},
		{"If-None-Match", `"another"`, http.StatusOK},
		{"If-Match", etag, http.StatusOK},
		{"If-Match", `"another"`, http.StatusPreconditionFailed},
		{"If-Modified-Since", modified, http.StatusNotModified},
		{"If-Modified-Since", before, http.StatusOK},
		{"If-Unmodified-Since", modified, http.StatusOK},
		{"If-Unmodified-Since", before, http.StatusPreconditionFailed},
		{"If-Range", etag, http.StatusPartialContent},
		{"If-Range", `"another"`, http.StatusOK},
	} {
		header := http.Header{want.field: {want.value}}
		if want.field == "If-Range" {
			header.Set("Range", "bytes=10-19")
		}
		response := c.do(i, http.MethodGet, c.target(i, o.Key), header)
		if response.Status != want.status {
			c.T.Errorf("%s: %s: %s", want.field, want.value, response)
			continue
		}
		switch want.status {
		case http.StatusOK:
			c.sameBytes(o, response.Text(), 0, o.Size)
		case http.StatusPartialContent:
			c.sameBytes(o, response.Text(), 10, 20)
		case http.StatusNotModified: // RFC 9110 §15.4.5
			h := response.Header
			if response.Text() != "" || h.Get("Etag") != etag || h.Get("Cache-Control") == "" ||
				h.Get("Content-Length") != "" || h.Get("X-Amz-Version-Id") == "" {
				c.T.Errorf("304: %v, %q", h, response.Text())
			}
		case http.StatusPreconditionFailed:
			c.checkError(response, "PreconditionFailed", o.Key)
		}
	}
}

func (c *testCluster) sameBytes(o pattern.Object, text string, from, to int64) {
	c.T.Helper()
	if _, err := o.CheckReader(strings.NewReader(text), from, to); err != nil {
		c.T.Error(err)
	}
}

// checkError checks that the answer is an error in S3's format.
func (c *testCluster) checkError(response web.Response, code, key string) {
	c.T.Helper()
	var document struct {
		XMLName                            xml.Name `xml:"Error"`
		Code, Message, Resource, RequestID string
	}
	text := strings.ReplaceAll(response.Text(), "RequestId>", "RequestID>")
	if err := xml.Unmarshal([]byte(text), &document); err != nil {
		c.T.Errorf("%v in %s", err, text)
	}
	if document.Code != code || document.Message == "" || document.Resource != "/"+bucket+"/"+key ||
		document.RequestID == "" || document.RequestID != response.Header.Get("X-Request-Id") {
		c.T.Errorf("%+v, want %s and X-Request-ID %s", document, code, response.Header.Get("X-Request-Id"))
	}
	h := response.Header
	if h.Get("Content-Type") != "application/xml" || !strings.HasPrefix(h.Get("Cache-Status"), "rookery; ") || h.Get("X-Cache") == "" {
		c.T.Errorf("an error's headers: %v", h)
	}
}

// oddKeys uses keys that are different byte sequences, but could be confused.
func oddKeys(c *testCluster) {
	keys := []string{
		"a//b", "a/b", "/a/b", "//", "/", "a/b/", "a/b//", ".", "..", "../a/b", "a/../b", "a/./b", "a/b/..",
		"a+b", "a b", "a%20b", "a%2Fb", "a%252Fb", "%", "%zz", "100%", "ünïcödé/日本語.txt", "u\u0308", "ü", "🐦",
		"a?b", "a?versionId=1", "a#b", "a&b=c", "a;b", "a:b", "a@b", "a=b", "a,b", "a'b", "a\"b", "a(b)*!$~", `a\b`, "a^b`{|}<>[]",
		" a", "a ", "tab\tline\nend", "\x7f", "b", "health", "ready", strings.Repeat("k", 1024),
	}
	var all []pattern.Object
	for _, key := range keys {
		all = append(all, c.put(key, 100, s3test.Meta{}))
	}
	for i := range c.Nodes {
		for _, o := range all {
			if _, err := c.fetch(i, o, 0, o.Size); err != nil {
				c.T.Errorf("%q: %v", o.Key, err)
			}
			if _, err := c.fetch(i, o, 50, 60); err != nil {
				c.T.Errorf("%q: %v", o.Key, err)
			}
		}
	}
	for _, o := range all {
		c.requests(o.Key, 0, 1)
	}
}

func withoutStrongETag(c *testCluster) {
	weak := c.put("weak", 2*mib+5, s3test.Meta{ETag: `W/"weak"`})
	none := c.put("none", 2*mib+5, s3test.Meta{NoETag: true, NoLastModified: true})
	for _, o := range []pattern.Object{weak, none} {
		for i := range c.Nodes {
			c.read(i, o)
			if _, err := c.fetch(i, o, mib-10, mib+10); err != nil {
				c.T.Error(err)
			}
		}
		c.fetchedOnce(o)
		c.requests(o.Key, 0, 1)
	}
	for i := range c.Nodes {
		for field, want := range map[string]int{"If-None-Match": http.StatusNotModified, "If-Match": http.StatusPreconditionFailed} {
			response := c.do(i, http.MethodGet, c.target(i, "weak"), http.Header{field: {`W/"weak"`}})
			if response.Status != want || want == http.StatusNotModified && response.Header.Get("Etag") != `W/"weak"` {
				c.T.Errorf("rook-%d: %s: %v", i, field, response)
			}
		}
		if h := c.read(i, none).Header; h.Get("Etag") != "" || h.Get("Last-Modified") != "" {
			c.T.Errorf("rook-%d: validators that S3 did not send: %v", i, h)
		}
	}
}

func emptyObjects(c *testCluster) {
	first := http.Header{"Range": {"bytes=0-0"}}
	ranged := c.putRich("empty, ranged first", 0, rich)
	whole := c.putRich("empty", 0, rich)
	for i := range c.Nodes {
		response := c.do(i, http.MethodGet, c.target(i, ranged.Key), first)
		if response.Status != http.StatusRequestedRangeNotSatisfiable || response.Header.Get("Content-Range") != "bytes */0" {
			c.T.Errorf("rook-%d: a range of an empty object: %v", i, response)
		}
		c.checkError(response, "InvalidRange", ranged.Key)
		for _, o := range []pattern.Object{whole, ranged} {
			h := c.read(i, o).Header
			c.checkRich(h, o)
			c.checkHead(i, o, h)
		}
	}
	c.requests(whole.Key, 0, 1)
}

func versions(c *testCluster) {
	var all []pattern.Object
	for _, v := range []string{"one", "two", "+/=&"} {
		o := pattern.Object{Bucket: bucket, Key: "versioned", Version: v, Size: 1000}
		c.S3.Put(o, s3test.Meta{VersionID: v})
		all = append(all, o)
	}
	for range 2 { // from S3, then from the cache
		for i := range c.Nodes {
			for _, o := range all {
				u := c.target(i, o.Key)
				u.RawQuery = "versionId=" + strings.NewReplacer("+", "%2B", "/", "%2F", "=", "%3D", "&", "%26").Replace(o.Version)
				response := c.do(i, http.MethodGet, u, nil)
				if response.Status != http.StatusOK || response.Header.Get("X-Amz-Version-Id") != o.Version {
					c.T.Errorf("rook-%d: version %s: %v", i, o.Version, response)
					continue
				}
				c.sameBytes(o, response.Text(), 0, o.Size)
			}
			if h := c.read(i, all[2]).Header; h.Get("X-Amz-Version-Id") != "+/=&" {
				c.T.Errorf("rook-%d: the newest is %s", i, h.Get("X-Amz-Version-Id"))
			}
		}
	}
	c.requests("versioned", 0, 4) // three by id, and the newest without
}

func errorsOfS3(c *testCluster) {
	c.put("secret", 100, s3test.Meta{})
	for range 3 * len(c.Nodes) {
		c.S3.Script(bucket, "secret", s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	}
	for key, want := range map[string]struct {
		status int
		code   string
	}{
		"absent": {http.StatusNotFound, "NoSuchKey"},
		"secret": {http.StatusForbidden, "AccessDenied"},
	} {
		for i := range c.Nodes {
			response := c.do(i, http.MethodGet, c.target(i, key), nil).StatusIs(want.status)
			c.checkError(response, want.code, key)
			response = c.do(i, http.MethodHead, c.target(i, key), nil)
			if response.Status != want.status || response.Text() != "" {
				c.T.Errorf("rook-%d: HEAD of %s: %v", i, key, response)
			}
		}
		c.requests(key, 0, 1) // the absence is cached for a while on all nodes
	}
	c.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError, Code: "InternalError"})
	defer c.S3.Everything(nil)
	response := c.do(0, http.MethodGet, c.target(0, "broken"), nil).StatusIs(http.StatusBadGateway)
	c.checkError(response, "InternalError", "broken")
}
