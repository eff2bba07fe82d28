package inprocess

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

// traces is a cluster that remembers some bytes of everything that passes it, to look for them in files.
type traces struct {
	*reloading
	temporary string
	markers   map[string][]byte // by what they are from
}

// withTiers returns a file whose bucket has the tiers, and every feature that handles bytes.
func withTiers(t *testing.T, c *testCluster, s *shouter, tiers string) file {
	text := strings.Replace(c.configText(0), "auth: {enabled: false}, anonymous_lists: true,", fmt.Sprintf(`
     cache: {tiers: %s, on_write: true, lists: 1m}, writes: true, video: {enabled: true}, compress: {enabled: true},
     auth: {enabled: true, public: true, sigv4: {keys: [{access_key: AKIDPROXY, secret_key: %q, actions: [read, list, write]}]}},
     `, tiers, signingSecret), 1)
	parsed := inproc.Config(t, text)
	s.addTo(&parsed.Buckets[0])
	return func(cfg *config.Config) error {
		cfg.Buckets = parsed.Buckets
		return nil
	}
}

func newTraces(t *testing.T) *traces {
	c := &traces{temporary: t.TempDir(), markers: map[string][]byte{}}
	t.Setenv("TMPDIR", c.temporary)
	c.reloading = newReloading(t, 3, func(cfg *config.Config) error {
		cfg.Cache.MemoryObjectBytes, cfg.Cache.DiskBytes, cfg.Cluster.Copies = 2*mib, 512*mib, 0.2
		return nil
	})
	c.S3.Accept(func(r *s3test.Request, body []byte) string {
		o := pattern.Object{Bucket: bucket, Key: r.Key, Version: "1", Size: int64(len(body))}
		c.S3.Put(o, s3test.Meta{})
		return s3test.ETag(o)
	})
	return c
}

// mark remembers bytes from the middle of a body.
func (c *traces) mark(what string, body []byte) { c.markers[what] = body[len(body)/2:][:24] }

// readMarked reads a path and query through each node, often enough for copies to be made, and marks the body.
func (c *traces) readMarked(what, target string, header ...string) string {
	c.T.Helper()
	var body string
	for _, i := range slices.Repeat(c.Running(), 4) {
		u, _ := c.target(i, "").Parse(target)
		got := c.do(i, http.MethodGet, u, web.Fields(header...))
		if got.Status >= 300 {
			c.T.Fatalf("%s: got %v, want a success", target, got)
		}
		body = got.Text()
	}
	if what != "" {
		c.mark(what, []byte(body))
	}
	return body
}

// readObjects reads, prewarms and uploads objects whose names begin with dir.
func (c *traces) readObjects(dir string) {
	for what, size := range map[string]int64{"small": 1000, "medium": mib + 5, "large": 2*mib + 1} {
		o := c.put(dir+what, size, s3test.Meta{Header: web.Fields("X-Amz-Meta-Note", "the header of "+dir+what)})
		if err := o.Check([]byte(c.readMarked(what, o.Key)), 0); err != nil {
			c.T.Error(err)
		}
		c.markers[what+" header"] = []byte("the header of " + o.Key)

		o = c.put(dir+"warm/"+what, size, s3test.Meta{})
		c.mark(what+" prewarmed", o.Bytes(0, size))

		o.Key = dir + "upload/" + what
		c.sendSigned(http.MethodPut, int(size%3), o, o.Bytes(0, size))
		c.mark(what+" upload", o.Bytes(0, size))

		o = c.put(dir+"range/"+what, size, s3test.Meta{})
		if err := o.Check([]byte(c.readMarked(what+" range", o.Key, "Range", "bytes=100-899")), 100); err != nil {
			c.T.Error(err)
		}
	}
	c.warm(0, fmt.Sprintf(`{"bucket": %q, "prefix": "%swarm/"}`, bucket, dir))
	c.readMarked("weak ETag", c.put(dir+"weak", 300_000, s3test.Meta{ETag: `W/"1"`}).Key)
}

// readVariants reads a compressed text, its transform, and a segment of a film.
func (c *traces) readVariants(dir string) {
	text := fmt.Sprintf("%x", pattern.Object{Key: dir}.Bytes(0, 5000))
	c.put(dir+"text", int64(len(text)), s3test.Meta{Text: text, Header: web.Fields("Content-Type", "text/plain")})
	if c.readMarked("compressed", dir+"text", "Accept-Encoding", "gzip") == text {
		c.T.Error("the text is not compressed")
	}
	c.readMarked("transform", dir+"text?transform=shout")

	made := videotest.Film{NoAudio: true}.File()
	film := made.Bytes()
	for _, frame := range made.Video { // each dir has a film with other bytes
		pattern.Object{Key: dir}.At(film[frame.Offset:][:frame.Size], frame.Offset)
	}
	c.put(dir+"film.mp4", int64(len(film)), s3test.Meta{Text: string(film), Header: web.Fields("Content-Type", "video/mp4")})
	address := c.target(0, dir+"film.mp4")
	address.RawQuery = "hls"
	for range 2 { // the list of streams, and that of a stream's segments
		lines := strings.Split(c.readMarked("", address.RequestURI()), "\n")
		address, _ = address.Parse(lines[slices.IndexFunc(lines, func(l string) bool { return l != "" && l[0] != '#' })])
	}
	c.readMarked("segment", address.RequestURI())
}

// found returns the markers that are in a file of any node, or in a temporary file.
func (c *traces) found() []string {
	found := map[string]bool{}
	for _, dir := range append([]string{c.temporary}, c.Dirs...) {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			content = bytes.TrimRight(content, "\x00") // segments are preallocated
			for what, marker := range c.markers {
				if bytes.Contains(content, marker) {
					found[what] = true
				}
			}
			return err
		})
		testkit.Must(c.T, err)
	}
	return slices.Sorted(maps.Keys(found))
}

// The same requests leave every marker on a disk while the bucket has that tier, and none after a reload has taken
// it away.
func TestNoByteReachesADisk(t *testing.T) {
	testkit.Slow(t)
	c, service := newTraces(t), newShouter(t, "service")
	var markers []map[string][]byte
	for round, tiers := range []string{"[memory, disk]", "[memory]"} {
		for i := range c.Nodes {
			c.reload(i, withTiers(t, c.testCluster, service, tiers))
		}
		dir := fmt.Sprint(round, "/")
		c.markers = map[string][]byte{}
		c.readObjects(dir)
		c.readVariants(dir)
		markers = append(markers, c.markers)
	}
	listed := c.put("listed", 1, s3test.Meta{ETag: `"the entry of a cached list"`})
	c.markers["list"] = []byte("the entry of a cached list")
	if body := c.sendSigned(http.MethodGet, 0, pattern.Object{}, nil); !bytes.Contains(body, c.markers["list"]) {
		t.Errorf("the list lacks %s: %s", listed.Key, body)
	}
	c.Nodes[2].Drain()
	testkit.Until(t, "the hand-over has ended", func() bool {
		return len(c.logged(2, "offered this node's objects to their new owners", nil)) > 0
	})
	c.CloseAll()
	if found := c.found(); len(found) > 0 {
		t.Errorf("without the disk, files have bytes of: %q", found)
	}
	c.markers = markers[0]
	if found, all := c.found(), slices.Sorted(maps.Keys(c.markers)); !slices.Equal(found, all) {
		t.Errorf("with the disk, files have bytes of %q, want %q", found, all)
	}
}

// Whatever a client asks of a large object in memory, the memory is free again when the object is dropped.
func TestLargeHitsReturnTheirMemory(t *testing.T) {
	c := newTraces(t)
	o := c.put("k", 2*mib, s3test.Meta{})
	c.readMarked("", "k")
	for i := range c.Nodes {
		if status := c.read(i, o).Header.Get("Cache-Status"); !strings.Contains(status, "detail=hot") {
			t.Errorf("rook-%d: %s", i, status)
		}
		for _, header := range [][]string{
			{"If-None-Match", s3test.ETag(o)},
			{"If-Match", `"other"`},
			{"Range", "bytes=5-9"},
			{"Range", "bytes=9999999-"},
			{"Range", "bytes=5-9", "If-Range", `"other"`},
			{"X-Amz-Expected-Bucket-Owner", "x"},
		} {
			c.do(i, http.MethodGet, c.target(i, "k"), web.Fields(header...))
			c.do(i, http.MethodHead, c.target(i, "k"), web.Fields(header...))
		}
		c.mustBegin(t.Context(), i, o).Body.Close()
	}
	for i := range c.Nodes {
		c.reload(i, changeBucket(func(b *config.Bucket) { b.Tiers.NoMemory = true }))
		testkit.Until(t, "the hot set is empty", func() bool {
			return strings.Contains(c.operators(i, "/metrics", nil).Text(), "\nrookery_hot_used_bytes 0\n")
		})
	}
}
