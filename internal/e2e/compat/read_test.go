package compat

import (
	"net/http"
	"net/url"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
)

// stored reports whether all of an object is on the node's disk.
func (n *node) stored(o pattern.Object) bool {
	var held admin.Info
	query := url.Values{"key": {o.Bucket + ":" + o.Key}}
	return n.callAdmin(http.MethodGet, "/admin/cache/info?"+query.Encode(), "", &held) == http.StatusOK &&
		held.Chunks.Held == held.Chunks.Total
}

// read reads an object and checks each byte. It also checks X-Cache, unless cache is "".
func (n *node) read(o pattern.Object, cache string) {
	n.t.Helper()
	response := n.request(http.MethodGet, o, cache)
	defer response.Body.Close()
	if _, err := o.CheckReader(response.Body, 0, o.Size); err != nil {
		n.t.Errorf("%s: %v", n.running.name, err)
	}
}

func (n *node) head(o pattern.Object, cache string) {
	n.t.Helper()
	n.request(http.MethodHead, o, cache).Body.Close()
}

func (n *node) request(method string, o pattern.Object, cache string) *http.Response {
	n.t.Helper()
	response, err := n.do(n.t.Context(), method, n.public(pathOf(o)), "")
	testkit.Must(n.t, err)
	got := response.Header.Get("X-Cache")
	if response.StatusCode != http.StatusOK || response.ContentLength != o.Size || cache != "" && got != cache {
		n.t.Errorf("%s: %s %s/%s, version %s: %s, %d bytes, %s (%s), want a %s of %d bytes",
			n.running.name, method, o.Bucket, o.Key, o.Version,
			response.Status, response.ContentLength, got, response.Header.Get("Cache-Status"), cache, o.Size)
	}
	return response
}

func pathOf(o pattern.Object) string {
	return (&url.URL{Path: "/" + o.Bucket + "/" + o.Key}).EscapedPath()
}
