package gateway_test

import (
	"math"
	"reflect"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

func TestClientCacheControl(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].ClientCacheControl = true
		o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "deaf"})
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 1)
	f.Node.Hold(object.Key{Bucket: "deaf", Name: "o"}, "v", 1)
	none := object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	with := func(change func(*object.CacheControl)) *object.CacheControl { w := none; change(&w); return &w }
	for _, c := range []struct {
		header []string
		want   *object.CacheControl
	}{
		{nil, nil},
		{[]string{"Cache-Control", "no-transform, max-age=x, min-fresh"}, nil},
		{[]string{"Cache-Control", "No-Cache"}, with(func(w *object.CacheControl) { w.NoCache = true })},
		{
			[]string{"Cache-Control", "no-store", "Cache-Control", "only-if-cached"},
			with(func(w *object.CacheControl) { w.NoStore, w.OnlyIfCached = true, true }),
		},
		{
			[]string{"Cache-Control", "max-age=0, min-fresh=7"},
			with(func(w *object.CacheControl) { w.MaxAge, w.MinFresh = 0, 7*time.Second }),
		},
		{[]string{"Cache-Control", "max-stale=60"}, with(func(w *object.CacheControl) { w.MaxStale = time.Minute })},
		{[]string{"Cache-Control", "max-stale"}, with(func(w *object.CacheControl) { w.MaxStale = math.MaxUint32 * time.Second })},
		{[]string{"Pragma", "no-cache"}, with(func(w *object.CacheControl) { w.NoCache = true })},
		{[]string{"Pragma", "no-cache", "Cache-Control", "max-age=60"}, with(func(w *object.CacheControl) { w.MaxAge = time.Minute })},
	} {
		f.Node.Forget()
		f.Do("GET", "/public/o", c.header...)
		if got := f.Node.ReadRequests()[0].CacheControl; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q: %+v, want %+v", c.header, got, c.want)
		}
		f.Node.Forget()
		f.Do("GET", "/deaf/o", c.header...)
		if got := f.Node.ReadRequests()[0].CacheControl; got != nil {
			t.Errorf("%q was applied though the bucket ignores it: %+v", c.header, got)
		}
	}
}

// Errors have a Cache-Status if the cache was used, and none otherwise.
func TestCacheStatusOfErrors(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	for _, c := range []struct {
		err           error
		code          int
		status, short string
	}{
		{&object.OriginError{Status: 404, Code: "NoSuchKey"}, 404, "rookery; fwd=miss", "MISS"},
		{&object.OriginError{Status: 404, Remembered: 7500 * time.Millisecond}, 404, "rookery; hit; ttl=7", "HIT"},
		{&object.OriginError{Status: 404, Remembered: -time.Second}, 404, "rookery; fwd=stale; detail=origin-failed", "STALE"},
		{&object.OriginError{Status: 500}, 502, "rookery; fwd=miss; fwd-status=500", "MISS"},
		{&object.OriginError{Status: 504}, 504, "rookery; fwd=miss", "MISS"},
		{&object.OriginError{Status: 503, Unsent: true}, 503, "rookery; detail=origin-spared", "MISS"},
		{object.ErrNotHeld, 504, "rookery; detail=not-held", "MISS"},
		{object.ErrBusy, 503, "rookery; detail=busy", "MISS"},
		{object.ErrUnreachable, 503, "rookery; detail=unavailable", "MISS"},
		{object.ErrBroken, 502, "rookery; fwd=miss", "MISS"},
	} {
		f.Node.Fail = func(*object.ReadRequest) error { return c.err }
		got := f.Do("GET", "/public/o")
		if got.Status != c.code || got.Header.Get("Cache-Status") != c.status || got.Header.Get("X-Cache") != c.short {
			t.Errorf("%v: %d %q %q, want %d %q %q",
				c.err, got.Status, got.Header.Get("Cache-Status"), got.Header.Get("X-Cache"), c.code, c.status, c.short)
		}
	}
	f.Node.Fail = nil
	for _, header := range [][]string{{"Range", "bytes=10-"}, {"If-Match", `"w"`}} {
		if got := f.Do("GET", "/public/o", header...); got.Header.Get("Cache-Status") != "rookery; hit; ttl=3600; detail=hot" ||
			got.Header.Get("X-Cache") != "HIT" {
			t.Errorf("%q: %d %v", header, got.Status, got.Header)
		}
	}
	for _, target := range []string{"/nobody/o", "/public/o?acl", "/public/o?versionId="} {
		if got := f.Do("GET", target); got.Header.Get("Cache-Status") != "" || got.Header.Get("X-Cache") != "" {
			t.Errorf("%s: %d %v", target, got.Status, got.Header)
		}
	}
}

// An answer from another cache has an Age even if it was just fetched.
func TestAgeOfAnotherCachesAnswer(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	h := f.Node.Hold(gatewaytest.Key("o"), "v", 1)
	h.Result.Outcome, h.Result.Source = object.Miss, object.SourceOrigin
	h.Result.Info.Header = append(h.Result.Info.Header, object.Field{Name: "Age", Value: "60"})
	if got := f.Do("GET", "/public/o").Header.Values("Age"); len(got) != 1 || got[0] != "90" {
		t.Errorf("Age %q, want the first value", got)
	}
}
