package delegate_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

const tomorrow = "Fri, 01 Jan 2100 00:00:00 GMT"

// startCareless starts a gateway with a cached object, before a store that answers 304 to each condition and refuses
// all other requests. It returns a function that gives the conditions of the requests so far.
func startCareless(t *testing.T, isTrusted bool) (*gatewaytest.Gateway, func() []string) {
	conditions := make(chan string, 100)
	f, _ := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
		b.S3Access.Trusts304 = func(string) bool { return isTrusted }
		b.S3Access.Permit = func(_ context.Context, w *object.Write) (*object.Permission, error) {
			h := gatewaytest.HeaderOf(w)
			conditions <- h.Get("If-None-Match")
			if h.Get("If-None-Match")+h.Get("If-Modified-Since") == "" {
				return nil, &object.OriginError{Status: http.StatusForbidden, Code: "AccessDenied"}
			}
			return &object.Permission{
				Status: http.StatusNotModified, ETag: `"1"`, LastModified: gatewaytest.Modified,
				CacheControl: "max-age=5",
			}, nil
		}
	})
	f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000).Result.Info.Header = []object.Field{
		{Name: "Cache-Control", Value: "max-age=99"}, {Name: "Expires", Value: tomorrow}, {Name: colourField, Value: "cached"},
	}
	return f, func() (all []string) {
		for len(conditions) > 0 {
			all = append(all, <-conditions)
		}
		return all
	}
}

func TestA304ToAClientsConditionIsNoRight(t *testing.T) {
	for _, isTrusted := range []bool{true, false} {
		for _, signed := range []http.Header{
			{"If-Modified-Since": {tomorrow}},
			{"If-Modified-Since": {tomorrow}, "If-None-Match": {`"other"`}},
			{"If-Modified-Since": {tomorrow}, "Range": {"bytes=5000-"}},
			{"If-None-Match": {`"other"`}},
			{"If-None-Match": {`"1"`}, "Range": {"bytes=0-"}},
		} {
			f, conditions := startCareless(t, isTrusted)
			for _, method := range []string{"GET", "GET", "HEAD"} { // the second GET must not be remembered
				r := f.NewRequest(method, "/acme/k", "", signed)
				r.Host = "s3.test"
				alice.Sign(r)
				r.Header.Add("If-Range", `"other"`)
				got, asked := f.Send(r), conditions()
				h := got.Header
				if got.Status != 304 || h.Get("Cache-Control") != "max-age=5" || h.Get("Expires")+h.Get(colourField) != "" {
					t.Errorf("%s %v: got %d %v, want the store's 304", method, signed, got.Status, h)
				}
				if h.Get("X-Cache") != "BYPASS" {
					t.Errorf("%s %v: got X-Cache %q, want BYPASS", method, signed, h.Get("X-Cache"))
				}
				if len(asked) != 1 || asked[0] != signed.Get("If-None-Match") {
					t.Errorf("%s %v: S3 got the conditions %q, want only the client's", method, signed, asked)
				}
			}
			for _, read := range f.Node.ReadRequests() {
				if !read.OnlyStored() {
					t.Errorf("%v: got the read %+v, want none that can fetch", signed, read)
				}
			}
		}
	}
}

func TestAnUntrustedStoreGetsNoConditionOfTheNode(t *testing.T) {
	f, _ := startCareless(t, false)
	for target, signed := range map[string]http.Header{
		"/acme/k": nil, "/acme/k?x-id=GetObject": {"Range": {"bytes=0-"}}, "/acme/k?partNumber=1": nil,
	} {
		r := f.NewRequest("GET", target, "", signed)
		r.Host = "s3.test"
		alice.Sign(r)
		r.Header.Set("If-None-Match", `"1"`)
		if got := f.Send(r); got.Status != http.StatusForbidden {
			t.Errorf("%s %v: got %d, want 403", target, signed, got.Status)
		}
	}
}

// TestCachedRangesComeFromAnUntrustedStore reads a short and a long range twice. The store's bytes differ from the
// cached ones, so that the body shows its source.
func TestCachedRangesComeFromAnUntrustedStore(t *testing.T) {
	const size = 3 << 20
	for _, wanted := range []string{"bytes=10-19", "bytes=10-"} {
		from, to, _ := object.ParseRange(wanted).Resolve(size)
		fromStore, requests := strings.Repeat("s", int(to-from)), make(chan struct{}, 10)
		f, _ := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
			b.S3Access.Trusts304 = nil
			b.S3Access.Permit = func(context.Context, *object.Write) (*object.Permission, error) {
				requests <- struct{}{}
				info := &object.Info{ETag: `"1"`, Size: size}
				return &object.Permission{Status: http.StatusPartialContent, ETag: info.ETag, Object: &object.Fetched{
					Info: info, Size: size, Offset: from, Length: to - from, Body: io.NopCloser(strings.NewReader(fromStore)),
				}}, nil
			}
		})
		f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", size)
		for _, isRemembered := range []bool{false, true} {
			got := sendToS3(f, "/acme/k", http.Header{"Range": {wanted}})
			isCached := !bytes.Equal(got.Body, []byte(fromStore))
			if got.Status != 206 || len(got.Body) != len(fromStore) || isCached != isRemembered || len(requests) != 1 {
				t.Errorf("%s: got %d with %d bytes after %d requests, cached: %t; want 206 after one, cached: %t",
					wanted, got.Status, len(got.Body), len(requests), isCached, isRemembered)
			}
		}
	}
}
