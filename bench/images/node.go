package images

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

// The plain hits come from a bucket without images, so they include none of that handler's cost.
const bucketsYAML = `
  - name: photos
    path_prefix: /photos
    s3: &s3 {bucket: bench, region: us-east-1, endpoint: %q, anonymous: true, path_style: true}
    auth: {enabled: false}
    images: {enabled: true, allow: any, max_variants: 100000, new_variants: {per_second: 100000, burst: 100000}}
  - {name: plain, path_prefix: /plain, s3: *s3, auth: {enabled: false}}
`

// hits is a node whose origin has the photo, and copies of its variants as plain objects.
type hits struct {
	node    *nodes.Process
	client  *http.Client
	objects sync.Map // []byte by name
}

// measureHits starts a node and measures the rows about its hits. It reports whether they meet their bars.
func measureHits(ctx context.Context, o options, photo []byte) (allMet bool, err error) {
	if !o.wants(cachedRow) && !o.wants(saturatedRow) {
		return true, nil
	}
	h := &hits{client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}, Timeout: time.Minute}}
	defer h.client.CloseIdleConnections()
	h.objects.Store("photo.jpg", photo)
	origin, err := s3sim.Start(nodes.FreePort, s3sim.Options{
		Open: h.open, Header: http.Header{"Cache-Control": {"max-age=86400"}, "Content-Type": {"image/jpeg"}},
	})
	if err != nil {
		return false, err
	}
	defer origin.Close()
	cluster := nodes.Options{
		Program: o.binary, Nodes: 1, MemoryMiB: 256, DiskMiB: 1024, Buckets: fmt.Sprintf(bucketsYAML, origin.URL),
	}
	fmt.Println()
	cached, saturated := true, true
	err = nodes.Use(ctx, cluster, func(all []*nodes.Process) (err error) {
		h.node = all[0]
		if o.wants(cachedRow) {
			cached, err = h.measureCached(ctx, o.rounds)
		}
		if o.wants(saturatedRow) && err == nil {
			saturated, err = h.measureSaturated(ctx, o.rounds)
		}
		return err
	})
	return cached && saturated, err
}

func (h *hits) open(_ *http.Request, key string) io.ReadSeeker {
	if body, ok := h.objects.Load(path.Base(key)); ok {
		return bytes.NewReader(body.([]byte))
	}
	return nil
}

// hit reads an object, and returns an error unless it comes from the cache and has this size.
func (h *hits) hit(ctx context.Context, target string, size int64) error {
	n, status, err := h.get(ctx, target, io.Discard)
	if err == nil && (n != size || !strings.Contains(status, "; hit")) {
		return fmt.Errorf("%s: %d bytes with Cache-Status %q are not the expected hit", target, n, status)
	}
	return err
}

func (h *hits) get(ctx context.Context, target string, body io.Writer) (n int64, cacheStatus string, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+h.node.Client+target, http.NoBody)
	if err != nil {
		return 0, "", err
	}
	response, err := h.client.Do(q)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, "", fmt.Errorf("%s: %s", target, response.Status)
	}
	n, err = io.Copy(body, response.Body)
	return n, response.Header.Get("Cache-Status"), err
}
