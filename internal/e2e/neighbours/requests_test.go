package neighbours

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"

	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

var transport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 16}

// read is a GET of one client.
type read struct {
	way
	client client
	header http.Header // its preferences
}

func (q read) String() string {
	return fmt.Sprintf("GET %s of %s with %v", q.target, q.client.name, q.header)
}

// open sends a read to a node or a cache. The caller closes the response's body.
func (w *world) open(ctx context.Context, t *testing.T, address string, q read) *http.Response {
	t.Helper()
	r, err := web.NewRequest(ctx, http.MethodGet, "http://"+host+q.target)
	if err == nil {
		err = q.client.prepare(w, r)
	}
	if err != nil {
		t.Fatalf("%v: %v", q, err)
	}
	maps.Copy(r.Header, q.header)
	r.Host, r.URL.Host = host, address
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatalf("%v: %v", q, err)
	}
	return response
}

// send returns the response with its body decoded.
func (w *world) send(t *testing.T, address string, q read) web.Response {
	t.Helper()
	response := w.open(t.Context(), t, address, q)
	defer response.Body.Close()
	body, err := decoded(response)
	if err != nil || response.StatusCode >= 500 && response.StatusCode != http.StatusNotImplemented {
		t.Fatalf("%v: %s, %v: %.300s", q, response.Status, err, body)
	}
	for _, name := range []string{"Vary", "Cache-Control"} {
		if lines := response.Header.Values(name); len(lines) > 1 {
			t.Errorf("%v: %s has the lines %q", q, name, lines)
		}
	}
	return web.Response{Status: response.StatusCode, Header: response.Header, Body: body, T: t}
}

func decoded(response *http.Response) ([]byte, error) {
	switch response.Header.Get("Content-Encoding") {
	case "br":
		return io.ReadAll(brotli.NewReader(response.Body))
	case "gzip":
		body, err := gzip.NewReader(response.Body)
		if err != nil {
			return nil, err
		}
		return io.ReadAll(body)
	}
	return io.ReadAll(response.Body)
}

// volatile matches the ids in an error.
var volatile = regexp.MustCompile(`<(RequestId|HostId)>[^<]*`)

// contentOf returns what must not depend on a cache in front.
func contentOf(r web.Response) string {
	all := fmt.Sprint(r.Status)
	for _, name := range []string{"Content-Type", "Content-Encoding", "Etag", "Location", "Access-Control-Allow-Origin", "X-Computed"} {
		if value := r.Header.Get(name); value != "" {
			all += fmt.Sprintf(" %s: %s,", name, value)
		}
	}
	body := volatile.ReplaceAll(r.Body, nil)
	if bytes.HasPrefix(body, []byte(`{"errors":`)) { // GraphQL's errors have no order
		slices.Sort(body)
	}
	return fmt.Sprintf("%s %q", all, body)
}

func isPlaylist(r web.Response) bool { return bytes.HasPrefix(r.Body, []byte("#EXTM3U")) }

// lastLink returns the way to the last playlist or segment in a playlist.
func lastLink(r web.Response, t *testing.T, from way) way {
	t.Helper()
	var link string
	for line := range strings.Lines(r.Text()) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			link = line
		}
	}
	base, _ := url.Parse(from.target) // it has been sent
	target, err := base.Parse(link)
	testkit.Must(t, err)
	return way{target.RequestURI(), from.film}
}

// factsIn returns what a response shows beyond the text of its request.
func factsIn(r web.Response, of way) facts {
	shown := facts{}
	shown.addText(fmt.Sprint(r.Header))
	switch {
	case strings.HasPrefix(r.Header.Get("Content-Type"), "image/"):
		shown.addPicture(r.Body)
	case isPlaylist(r), bytes.Contains(r.Body, []byte("moof")):
		shown.add(of.film)
	}
	shown.addText(r.Text())
	shown.forget(of.target)
	return shown
}

// forget removes the names that a request has.
func (f facts) forget(target string) {
	for _, fact := range factInText.FindAllString(target, -1) {
		delete(f, fact)
	}
}
