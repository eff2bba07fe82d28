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

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/internal/e2e/nodes"
)

const (
	cachedTimes = 1.2 // the bar: a cached variant's CPU time as a multiple of a plain hit's
	clients     = 8
	requests    = 2000 // in a round
)

// The plain hits come from a bucket without images, so they include none of that handler's cost.
const bucketsYAML = `
  - name: photos
    path_prefix: /photos
    s3: &s3 {bucket: bench, region: us-east-1, endpoint: %q, anonymous: true, path_style: true}
    images: {enabled: true, allow: any}
  - {name: plain, path_prefix: /plain, s3: *s3}
`

// hits is a node whose origin has the photo, and copies of its variants as plain objects.
type hits struct {
	node    *nodes.Process
	client  *http.Client
	objects sync.Map // []byte by name
}

// measureCached prints the node's CPU time for cached variants of two sizes, and reports whether both meet the bar.
func measureCached(ctx context.Context, o options, photo []byte) (allMet bool, err error) {
	h := &hits{client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}, Timeout: time.Minute}}
	defer h.client.CloseIdleConnections()
	h.objects.Store("photo.jpg", photo)
	origin, err := nodes.Serve(nodes.FreePort, http.HandlerFunc(h.serveOrigin))
	if err != nil {
		return false, err
	}
	defer origin.Close()
	cluster := nodes.Options{
		Program: o.binary, Nodes: 1, MemoryMiB: 256, DiskMiB: 1024, Buckets: fmt.Sprintf(bucketsYAML, origin.URL),
	}
	fmt.Println()
	allMet = true
	err = nodes.Use(ctx, cluster, func(all []*nodes.Process) error {
		h.node = all[0]
		for _, width := range []int{800, 160} {
			met, err := h.compare(ctx, width, 2*o.rounds)
			if err != nil {
				return err
			}
			allMet = allMet && met
		}
		return nil
	})
	return allMet, err
}

func (h *hits) serveOrigin(w http.ResponseWriter, r *http.Request) {
	name := path.Base(r.URL.Path)
	body, ok := h.objects.Load(name)
	if !ok {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "max-age=86400")
	w.Header().Set("Content-Type", "image/jpeg")
	w.Header().Set("ETag", `"`+name+`"`)
	http.ServeContent(w, r, name, time.Unix(1_700_000_000, 0), bytes.NewReader(body.([]byte)))
}

func (h *hits) compare(ctx context.Context, width, count int) (met bool, err error) {
	variant, plain := fmt.Sprintf("/photos/photo.jpg?w=%d&q=80", width), fmt.Sprintf("/plain/%d.jpg", width)
	var body bytes.Buffer
	if _, _, err := h.get(ctx, variant, &body); err != nil {
		return false, err
	}
	h.objects.Store(path.Base(plain), body.Bytes())
	if _, _, err := h.get(ctx, plain, io.Discard); err != nil {
		return false, err
	}
	size := int64(body.Len())
	costs, err := rounds.Compare(ctx, count, h.round(plain, size), h.round(variant, size))
	if err != nil {
		return false, err
	}
	ofPlain, ofVariant := rounds.Column(costs, 0), rounds.Column(costs, 1)
	times := ratios(ofVariant, ofPlain)
	met = rounds.Median(times) <= cachedTimes
	fmt.Printf("a cached variant of %.1f KB: %.1f µs, a plain hit: %.1f µs; %s times; at most %v: %s\n",
		float64(size)/1000, rounds.Median(ofVariant), rounds.Median(ofPlain), describeRatios(times),
		cachedTimes, harness.Outcome(met))
	return met, nil
}

// round returns a Way whose cost is the node's CPU microseconds for one hit.
func (h *hits) round(target string, size int64) rounds.Way {
	return func(ctx context.Context) (float64, error) {
		before, err := nodes.CPU(h.node.Pid())
		if err != nil {
			return 0, err
		}
		err = rounds.Clients(clients, requests, func(int) error {
			n, status, err := h.get(ctx, target, io.Discard)
			if err == nil && (n != size || !strings.Contains(status, "; hit")) {
				err = fmt.Errorf("%s: %d bytes with Cache-Status %q are not the expected hit", target, n, status)
			}
			return err
		})
		if err != nil {
			return 0, err
		}
		after, err := nodes.CPU(h.node.Pid())
		return (after - before).Seconds() * 1e6 / requests, err
	}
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
