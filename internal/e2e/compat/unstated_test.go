package compat

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// unstated runs a half-finished upgrade with a file that states no freshness. The release then gives presigned links
// an hour, or the object's own TTL. Reads through today's nodes must be strongly consistent, whoever owns the key.
func (l *lab) unstated(t *testing.T) {
	c := &unstatedCluster{s3: s3test.Start(t)}
	buckets := fmt.Sprintf(`  - name: across
    s3: {bucket: across, endpoint: %q, anonymous: true}
    auth: {enabled: true, sigv4: {keys: [{access_key: %s, secret_key: %s}]}}
    images: {enabled: true, allow: any}
`, c.s3.URL, catalogKey.AccessKey, catalogKey.Secret)
	for i := range members {
		c.all = append(c.all, newNode(t, i, clusterSections(i, gossipKey), buckets))
		c.all[i].start(l.mixedBuild(i))
	}
	for _, n := range c.all {
		n.serves(members)
	}
	t.Run("the release has a TTL", c.releaseHasTTL)
	for _, kind := range readKinds {
		t.Run(kind.name, func(t *testing.T) {
			for _, s := range c.subjects(t, kind, "") {
				s.followsTheStore()
			}
		})
	}
	t.Run("named versions", c.erasedVersionsEnd)
}

// unstatedCluster has a node of the release, and then today's nodes.
type unstatedCluster struct {
	s3   *s3test.Server
	all  []*node
	keys int // counts the names that subjects has tried
}

// readKind is a way to read an object.
type readKind struct {
	name, method, query string
	size                int64 // 0 for an image
	isRange, isPinned   bool  // isPinned adds If-Match
}

var readKinds = []readKind{
	{name: "small object", method: http.MethodGet, size: 1000},
	{name: "large object", method: http.MethodGet, size: hotMost + 1},
	{name: "HEAD", method: http.MethodHead, size: 1000},
	{name: "range", method: http.MethodGet, size: rangedBytes, isRange: true},
	{name: "variant", method: http.MethodGet, query: "?w=40"},
}

var credentials = []struct {
	name string
	sign web.Option
}{{"a signature", catalogKey.Sign}, {"a presigned link", presign}}

func presign(r *http.Request) { catalogKey.Presign(r, time.Hour) }

// subject is an object that a client reads in one way through one of today's nodes.
type subject struct {
	*unstatedCluster
	t      *testing.T
	label  string
	kind   readKind
	reader *node
	sign   web.Option
	header http.Header // of the object

	object  pattern.Object // the last version
	version int
	exists  bool
}

// subjects returns a missing object for each owner, reader, credential and Cache-Control. versionID is the one that
// the reads will name, or "".
func (c *unstatedCluster) subjects(t *testing.T, kind readKind, versionID string) (all []*subject) {
	for _, owner := range c.all[:2] {
		for _, reader := range c.all[1:] {
			for _, credential := range credentials {
				for _, header := range []http.Header{nil, {"Cache-Control": {"max-age=3600, immutable"}}} {
					all = append(all, &subject{
						unstatedCluster: c, t: t, kind: kind, reader: reader, sign: credential.sign, header: header,
						object: pattern.Object{Bucket: "across", Key: c.nameOwnedBy(t, owner, versionID)},
						label: fmt.Sprintf("%s with %s through %s, owner %s (%s), headers %v",
							kind.name, credential.name, reader.name, owner.name, owner.running.name, header),
					})
				}
			}
		}
	}
	return all
}

func (c *unstatedCluster) nameOwnedBy(t *testing.T, owner *node, versionID string) string {
	for {
		c.keys++
		key := object.Key{Bucket: "across", Name: fmt.Sprintf("%d.png", c.keys), Version: versionID}
		switch ownerOf(t, c.all, key) {
		case owner:
			return key.Name
		case nil:
			t.FailNow()
		}
	}
}

// releaseHasTTL checks the premise of the other tests: the release's node serves a presigned link from its cache.
func (c *unstatedCluster) releaseHasTTL(t *testing.T) {
	s := c.subjects(t, readKinds[0], "")[0]
	s.write()
	testkit.Until(t, "a hit at the release's node", func() bool {
		return s.send(c.all[0], presign).Field("X-Cache") == "HIT"
	})
}

// followsTheStore creates, overwrites and deletes the object straight at the store. Before each change, all nodes
// cache what they may. A read costs one request, unless it finds another version: the owner of either build may then
// also fetch the bytes, and sends a HEAD after it has purged the old version.
func (s *subject) followsTheStore() {
	s.isCurrent("before its creation", 1)
	for _, step := range []struct {
		name   string
		change func()
		most   int // requests
	}{{"its creation", s.write, 1}, {"an overwrite", s.write, 3}, {"its deletion", s.erase, 1}} {
		s.fillCaches()
		step.change()
		s.isCurrent("after "+step.name, step.most)
		s.fillCaches()
		s.isCurrent("with full caches after "+step.name, 1)
	}
}

// write stores the next version. The versions of an image differ in their height.
func (s *subject) write() {
	s.version++
	s.object.Version, s.object.Size, s.exists = strconv.Itoa(s.version), s.kind.size, true
	meta := s3test.Meta{Header: s.header, VersionID: "v" + s.object.Version}
	if s.kind.size == 0 {
		meta.Text = string(imagetest.PNG(imagetest.Solid(80, 20*s.version, imagetest.Red)))
		s.object.Size = int64(len(meta.Text))
	}
	s.s3.Put(s.object, meta)
}

func (s *subject) erase() {
	s.s3.Delete(s.object.Bucket, s.object.Key)
	s.exists = false
}

// fillCaches reads through all nodes with a presigned link, often enough for them to keep copies.
func (s *subject) fillCaches() {
	for range 3 {
		for _, n := range s.all {
			s.send(n, presign)
		}
	}
}

func (s *subject) send(n *node, sign web.Option) web.Response {
	var fields []string
	if s.kind.isRange {
		fields = append(fields, "Range", fmt.Sprintf("bytes=%d-%d", rangeFrom, rangeTo-1))
	}
	if s.kind.isPinned {
		fields = append(fields, "If-Match", s3test.ETag(s.object))
	}
	url := n.public(pathOf(s.object)) + s.kind.query
	return web.Do(s.t, operatorsClient.Do, s.kind.method, url, web.Header(fields...), sign)
}

// read reads through the subject's node, and also returns the requests that the store has received meanwhile.
func (s *subject) read() (web.Response, []s3test.Request) {
	s.s3.Forget()
	got := s.send(s.reader, s.sign)
	return got, s.s3.Requests()
}

// isCurrent checks that a read gets what the store has, and limits the requests that it costs.
func (s *subject) isCurrent(when string, most int) {
	s.t.Helper()
	got, requests := s.read()
	if err := s.compare(got); err != nil {
		s.t.Errorf("%s, %s: %v (%s)", s.label, when, err, got.Field("Cache-Status"))
	}
	if len(requests) == 0 || len(requests) > most {
		s.t.Errorf("%s, %s: the store got %v, want 1 to %d requests", s.label, when, requests, most)
	}
}

// compare returns an error unless a response shows what the store has.
func (s *subject) compare(got web.Response) error {
	status, from, to := http.StatusOK, int64(0), s.object.Size
	if !s.exists {
		status = http.StatusNotFound
	} else if s.kind.isRange {
		status, from, to = http.StatusPartialContent, rangeFrom, rangeTo
	}
	etag := s3test.ETag(s.object)
	switch {
	case got.Status != status:
		return fmt.Errorf("got the status %d, want %d", got.Status, status)
	case !s.exists:
		return nil
	case s.kind.size == 0:
		if h := imagetest.Header(got.Body); h.Width != 40 || h.Height != 10*s.version {
			return fmt.Errorf("got an image of %dx%d, want 40x%d", h.Width, h.Height, 10*s.version)
		}
	case got.Field("ETag") != etag:
		return fmt.Errorf("got the ETag %s, want %s", got.Field("ETag"), etag)
	case s.kind.method == http.MethodGet:
		_, err := s.object.CheckReader(bytes.NewReader(got.Body), from, to)
		return err
	}
	return nil
}

// erasedVersionsEnd erases cached versions at the store, and goes on reading them by their names. The bound holds for
// the start of a read, so a slow machine does not break it.
func (c *unstatedCluster) erasedVersionsEnd(t *testing.T) {
	const bound = 2 * object.NamedVersionTTL
	var all []*subject
	for _, kind := range []readKind{
		{name: "GET with versionId", method: http.MethodGet, size: 1000, query: "?versionId=v1"},
		{name: "HEAD with versionId", method: http.MethodHead, size: 1000, query: "?versionId=v1"},
		{name: "range with If-Match", method: http.MethodGet, size: rangedBytes, isRange: true, isPinned: true},
	} {
		all = append(all, c.subjects(t, kind, strings.TrimPrefix(kind.query, "?versionId="))...)
	}
	erased := map[*subject]time.Time{}
	for _, s := range all {
		s.write()
		s.fillCaches()
		if got, requests := s.read(); s.compare(got) != nil || len(requests) > 1 {
			t.Errorf("%s: %v, and the store got %v, want at most one request", s.label, s.compare(got), requests)
		}
		s.erase()
		erased[s] = time.Now()
	}
	testkit.Until(t, "all erased versions have ended", func() bool {
		for s, at := range erased {
			since := time.Since(at)
			got, requests := s.read()
			isLate := got.Status != http.StatusNotFound && since > bound
			if isLate || len(requests) > 1 {
				t.Errorf("%s, %v after its erasure: got %d (%s) for %v, want 404 within %v, for one request",
					s.label, since, got.Status, got.Field("Cache-Status"), requests, bound)
			}
			if got.Status == http.StatusNotFound || isLate {
				delete(erased, s)
			}
		}
		return len(erased) == 0
	})
}
