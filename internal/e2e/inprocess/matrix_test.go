package inprocess

import (
	"bytes"
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// work returns the numbers of lookups, requests between nodes and requests to S3 so far. A
// refused request must not increase any of them.
func (m *matrix) work() map[string]float64 {
	all := map[string]float64{"requests at S3": float64(len(m.S3.Requests()))}
	for i := range m.testCluster.Nodes {
		for name, value := range m.metrics(i) {
			family, _, _ := strings.Cut(name, "{")
			switch family {
			case "rookery_cache_hits_total", "rookery_cache_misses_total", "rookery_cache_bypassed_total", "rookery_collapsed_reads_total",
				"rookery_peer_reads_total", "rookery_peer_requests_total", "rookery_origin_requests_total", "rookery_sent_bytes_total":
				if !strings.Contains(name, `source="none"`) { // answers that the node generated itself
					all[name] += value
				}
			}
		}
	}
	return all
}

// TestAccessMatrix sends every request of every caller for every state. A caller without access
// receives the same answer, byte for byte, whether the object is cached, uncached or absent,
// and causes no lookup anywhere. A caller with access receives the object.
func TestAccessMatrix(t *testing.T) {
	m := newMatrix(t)
	m.settle()
	before := m.work()
	denied := m.denied(false)
	m.S3.Everything(&s3test.Stub{Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable"})
	denied += m.denied(true)
	m.S3.Everything(nil)
	if after := m.work(); !maps.Equal(before, after) {
		for name, value := range after {
			if before[name] != value {
				t.Errorf("%s: %v before the refused requests, %v after", name, before[name], value)
			}
		}
	}
	allowed := m.allowed(false)
	m.S3.Everything(&s3test.Stub{Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable"})
	allowed += m.allowed(true)
	m.S3.Everything(nil)
	t.Logf("%d cells (%d callers, %d kinds of bucket, %d states): %d denied, %d allowed; %d leaks",
		denied+allowed, len(callers), len(matrixBuckets), len(states), denied, allowed, m.leaks)
	if denied != 1373 || allowed != 391 {
		t.Errorf("%d requests were denied and %d allowed: the matrix has changed", denied, allowed)
	}
}

// settle waits until all background work has finished.
func (m *matrix) settle() {
	before := m.work()
	testkit.Until(m.T, "all background work has finished", func() bool {
		now := m.work()
		rests := maps.Equal(before, now)
		before = now
		return rests
	})
}

// denied sends all requests that must be refused, and returns their number.
func (m *matrix) denied(down bool) (count int) {
	for _, b := range matrixBuckets {
		first := map[string]web.Response{} // by caller, method, and whether it is a list
		for i := range states {
			s := &states[i]
			for k := range callers {
				w := &callers[k]
				if w.may(b, s) || s.down != down {
					continue
				}
				count++
				at := [2]string{b, s.name}
				got := m.mustRequest(b, s, w, m.nodes[at], m.objects[at].Key)
				kind := w.name + s.method + s.query
				want, there := first[kind]
				if !there {
					first[kind], want = got, got
				}
				m.isDenied(b, s, w, got, want)
			}
		}
	}
	return count
}

// deniedText is the whole body of a refusal.
const deniedText = xml.Header +
	"<Error><Code>AccessDenied</Code><Message>Access Denied</Message><Resource>RESOURCE</Resource><RequestId>matrix</RequestId></Error>"

// deniedWhy has the refusals that describe the error in the credentials, for buckets that use
// such credentials.
var deniedWhy = map[string]string{
	"expired": "<Code>ExpiredToken</Code><Message>The provided token has expired.</Message>",
	"SigV4 of another secret": "<Code>SignatureDoesNotMatch</Code><Message>The request signature we " +
		"calculated does not match the signature you provided. Check your key and signing method.</Message>",
	"presigned, expired":  "<Code>AccessDenied</Code><Message>Request has expired</Message>",
	"signed URL, expired": "<Code>AccessDenied</Code><Message>Request has expired</Message>",
}

func (m *matrix) isDenied(b string, s *state, w *caller, got, want web.Response) {
	m.T.Helper()
	texts := []string{deniedText}
	if why := deniedWhy[w.name]; why != "" {
		texts = append(texts, strings.Replace(deniedText, "<Code>AccessDenied</Code><Message>Access Denied</Message>", why, 1))
	}
	if s.method == http.MethodHead {
		texts = []string{""}
	}
	leaks := got.Status != http.StatusForbidden || !slices.Contains(texts, string(got.Body)) ||
		!bytes.Equal(got.Body, want.Body) || !reflect.DeepEqual(got.Header, want.Header)
	for _, name := range []string{"X-Cache", "Cache-Status", "Age", "Etag", "Last-Modified", "Content-Range", "Accept-Ranges"} {
		leaks = leaks || got.Header.Get(name) != ""
	}
	if leaks {
		m.leaks++
		m.T.Errorf("%s, %s, %s: %d %v %s\nothers receive %v", w.name, b, s.name, got.Status, got.Header, got.Body, want.Header)
	}
}

// allowed sends all requests that must be allowed, and returns their number.
func (m *matrix) allowed(down bool) (count int) {
	for _, b := range matrixBuckets {
		for i := range states {
			s := &states[i]
			for k := range callers {
				w := &callers[k]
				if !w.may(b, s) || s.down != down {
					continue
				}
				count++
				m.isAllowed(b, s, w, k)
			}
		}
	}
	return count
}

func (m *matrix) isAllowed(b string, s *state, w *caller, number int) {
	m.T.Helper()
	cell := w.name + ", " + b + ", " + s.name
	o, node := m.objects[[2]string{b, s.name}], m.nodes[[2]string{b, s.name}]
	if s.fresh {
		o = m.putIn(b, s, 1+number)
		node = m.ownerIn(b, o.Key)
	}
	got := m.mustRequest(b, s, w, node, o.Key)
	if got.Status != s.status {
		m.T.Errorf("%s: %d, want %d: %s", cell, got.Status, s.status, got.Body)
		return
	}
	if s.to > 0 {
		if _, err := o.CheckReader(bytes.NewReader(got.Body), s.from, s.to); err != nil {
			m.T.Errorf("%s: %v", cell, err)
		}
	}
	if s.code != "" && !bytes.Contains(got.Body, []byte("<Code>"+s.code+"</Code>")) {
		m.T.Errorf("%s: %s, want %s", cell, got.Body, s.code)
	}
	if s.query != "" && !bytes.Contains(got.Body, []byte("<Key>users/7/hot")) {
		m.T.Errorf("%s: %s", cell, got.Body)
	}
	if slices.Contains([]int{304}, s.status) && len(got.Body) != 0 || s.method == http.MethodHead && len(got.Body) != 0 {
		m.T.Errorf("%s: has a body of %d bytes", cell, len(got.Body))
	}
	if s.cache != "" && got.Header.Get("X-Cache") != s.cache || !strings.Contains(got.Header.Get("Cache-Status"), s.detail) {
		m.T.Errorf("%s: X-Cache %s, Cache-Status %s, want %s %s",
			cell, got.Header.Get("X-Cache"), got.Header.Get("Cache-Status"), s.cache, s.detail)
	}
}

// TestVisibleBuckets checks that ListBuckets returns exactly the buckets that the caller may
// use.
func TestVisibleBuckets(t *testing.T) {
	p := newPolicies(t)
	m := &matrix{testCluster: newCluster(t, 1, matrixConfig(t, p))}
	p.down.Close()
	for i := range callers {
		w := &callers[i]
		r := &http.Request{
			Method: http.MethodGet, URL: &url.URL{
				Scheme: "http", Host: m.Address(0), Path: "/",
			}, Header: http.Header{},
		}
		r.Host = r.URL.Host
		w.proof(t, r)
		response, err := m.Client.Do(r.WithContext(t.Context()))
		testkit.Must(t, err)
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != http.StatusOK {
			t.Errorf("%s: %s, %v: %s", w.name, response.Status, err, body)
			continue
		}
		for _, b := range matrixBuckets {
			may := w.may(b, &state{}) && b != "urls" || w.name == "reader of others" && b == "claims" // their own objects are in it
			if sees := bytes.Contains(body, []byte("<Name>"+b+"</Name>")); sees != may {
				t.Errorf("%s sees %s: %t, may: %t", w.name, b, sees, may)
			}
		}
	}
	if n := len(m.S3.Requests()); n != 0 {
		t.Errorf("S3 was asked %d times", n)
	}
}
