package compat

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/watch"
)

// upgrade upgrades three nodes that have variants and a journal of events, one after another, and rolls them back.
// After each restart, every node must serve the stored variant, and resume the first cursor with all events.
func (l *lab) upgrade(t *testing.T) {
	m := &mixed{t: t, client: watch.NewClient()}
	m.client.HTTP = operatorsClient
	written, pictures := httptest.NewServer(&m.s3), s3test.Start(t)
	t.Cleanup(written.Close)
	file := imagetest.PNG(imagetest.Solid(400, 300, imagetest.Red))
	pictures.Put(pattern.Object{Bucket: "across", Key: "a.png", Size: int64(len(file))},
		s3test.Meta{Text: string(file), Header: http.Header{"Content-Type": {"image/png"}, "Cache-Control": {"max-age=86400"}}})
	buckets := watch.Buckets(written.URL, "events: true,") +
		strings.Replace(bucketAt(pictures, "across"), "{", "{images: {enabled: true, allow: any}, ", 1)
	key := make([]byte, 32)
	rand.Read(key)
	for i := range members {
		m.all = append(m.all, newNode(t, i, clusterSections(i, base64.StdEncoding.EncodeToString(key)), buckets))
		m.all[i].start(l.release)
	}
	m.settle()
	first := m.resume(m.all[0], "", nil)
	etag, _ := m.all[0].thumbnail()
	var keys []string
	for _, b := range []build{l.today, l.release} {
		for _, restarted := range m.all {
			keys = append(keys, rand.Text())
			testkit.Must(t, m.client.Write(t.Context(), restarted.address+":8080", keys[len(keys)-1], 1))
			restarted.stop()
			restarted.start(b)
			m.settle()
			for _, n := range m.all {
				m.resume(n, first, keys)
				if got, cache := n.thumbnail(); got != etag || cache == "MISS" {
					t.Errorf("%s, %s: the variant is a %s with the ETag %s, want the stored %s", n.name, n.running.name, cache, got, etag)
				}
			}
		}
	}
}

// resume opens a stream after a cursor, and expects the creation of each key. It returns the stream's first cursor.
func (m *mixed) resume(n *node, after string, keys []string) (cursor string) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), awaitTimeout)
	defer cancel()
	stream, err := m.client.Open(ctx, n.address+":8080", watch.SSE, url.Values{"after": {after}})
	testkit.Must(m.t, err)
	defer stream.Close()
	for _, key := range keys {
		if got, err := stream.NextEvent(); err != nil || got.Type != "created" || got.Key != key {
			m.t.Fatalf("%s, %s, resumes with %+v (%v), want the creation of %s", n.name, n.running.name, got, err, key)
		}
	}
	return stream.Start
}

// thumbnail reads a variant, and returns its ETag and X-Cache.
func (n *node) thumbnail() (etag, cache string) {
	n.t.Helper()
	response := request{method: http.MethodGet}.send(n.t, n.public("/across/a.png?w=40"))
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		n.t.Fatalf("%s, %s: the variant gets %s", n.name, n.running.name, response.Status)
	}
	return response.Header.Get("ETag"), response.Header.Get("X-Cache")
}
