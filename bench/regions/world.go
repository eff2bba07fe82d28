package regions

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"rookery/internal/e2e/nodes"
	"rookery/internal/e2e/reads"
	"rookery/internal/pattern"
	"rookery/internal/s3test"
)

const (
	bucket = "b"
	// bandwidth is that of each region's line, in bytes a second.
	bandwidth = 50e6
	probeKey  = "rookery-health-probe"
)

// region is an S3 at the end of a link.
type region struct {
	name string
	s3   *s3test.Server
	link *link
}

// world is a node with an S3 in each region, which all have the same objects.
type world struct {
	regions []*region // the first one is the bucket's first replica
	node    *nodes.Process
	client  *http.Client

	mu       sync.Mutex
	versions map[string]pattern.Object // by ETag
	cold     int                       // objects that were read, each once
	changed  [changing]int             // the versions of the objects that are overwritten
}

func (w *world) addRegion(rtt time.Duration) error {
	r := &region{name: fmt.Sprintf("%dms", rtt.Milliseconds()), s3: s3test.New()}
	var err error
	r.link, err = newLink(strings.TrimPrefix(r.s3.URL, "http://"), rtt, bandwidth)
	w.regions = append(w.regions, r)
	return err
}

func (w *world) close() (err error) {
	for _, r := range w.regions {
		if r.link != nil {
			err = errors.Join(err, r.link.stop())
		}
		r.s3.Close()
		if r.link != nil {
			r.link.running.Wait()
		}
	}
	return err
}

// use starts a node that reads from regions with these round trips, the first replica first.
func use(ctx context.Context, o options, routing string, rtts []time.Duration, measure func(*world) error) (err error) {
	w := &world{
		client:   &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 200}},
		versions: map[string]pattern.Object{},
	}
	defer func() { err = errors.Join(err, w.close()) }()
	for _, rtt := range rtts {
		if err := w.addRegion(rtt); err != nil {
			return err
		}
	}
	var replicas []string
	for _, r := range w.regions[1:] {
		const form = `{name: %s, bucket: b, endpoint: "http://%s", anonymous: true}`
		replicas = append(replicas, fmt.Sprintf(form, r.name, r.link.address))
	}
	buckets := fmt.Sprintf("  - name: b\n"+
		"    s3: {bucket: b, endpoint: \"http://%s\", anonymous: true, routing: %s, replicas: [%s]}\n",
		w.regions[0].link.address, routing, strings.Join(replicas, ", "))
	cluster := nodes.Options{Program: o.binary, Nodes: 1, Buckets: buckets, MemoryMiB: 256, DiskMiB: 4096}
	return nodes.Use(ctx, cluster, func(all []*nodes.Process) error {
		w.node = all[0]
		defer w.client.CloseIdleConnections()
		return measure(w)
	})
}

// put gives one region, or all of them, an object's version.
func (w *world) put(o pattern.Object, to ...*region) {
	w.mu.Lock()
	w.versions[s3test.ETag(o)] = o
	w.mu.Unlock()
	for _, r := range to {
		r.s3.Put(o, s3test.Meta{})
	}
}

func (w *world) version(etag string) (o pattern.Object, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o, ok = w.versions[etag]
	return o, ok
}

// sizes are those of the objects, in turn.
var sizes = [...]int64{64 << 10, 256 << 10, 1 << 20}

// next returns the read of an object that nobody has read yet.
func (w *world) next() reads.Request {
	w.cold++
	key := fmt.Sprintf("cold/%06d", w.cold)
	o := pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: sizes[w.cold%len(sizes)]}
	w.put(o, w.regions...)
	return reads.Request{Path: "/b/" + o.Key, To: o.Size, Size: o.Size, Version: w.version}
}

// Send implements reads.Sender.
func (w *world) Send(ctx context.Context, path, byteRange string) reads.Try {
	url := "http://" + w.node.Client + path
	response, sent, err := reads.Get(ctx, w.client, url, byteRange) //nolint:bodyclose // the receiver closes it
	return reads.Try{Response: response, Err: err, Resent: sent > 1}
}

// served returns how many requests the region has answered since the last call, without probes.
func (r *region) served() (n int) {
	for _, q := range r.s3.Requests() {
		if q.Key != probeKey {
			n++
		}
	}
	r.s3.Forget()
	return n
}
