package gateway_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// An If-Match that fails against the cache is answered after S3 has confirmed the object.
func TestFailedIfMatchIsRechecked(t *testing.T) {
	cached404 := &object.OriginError{Status: 404, Code: "NoSuchKey", Remembered: time.Second}
	cases := map[string]struct {
		before, after error // of the node, until the recheck and from then on
		outcome       object.Outcome
		version       string // after the recheck
		status        int
		rechecks      int
	}{
		"changed":        {nil, nil, object.Hit, "v2", 200, 1},
		"unchanged":      {nil, nil, object.Stale, "v1", 412, 1},
		"just fetched":   {nil, nil, object.Miss, "v2", 412, 0},
		"deleted":        {nil, cached404, object.Hit, "v1", 404, 1},
		"created":        {cached404, nil, object.Hit, "v2", 200, 1},
		"S3 fails":       {nil, &object.OriginError{Status: 500}, object.Hit, "v2", 412, 1},
		"a 404 from S3":  {&object.OriginError{Status: 404}, nil, object.Hit, "v2", 404, 0},
		"still not made": {cached404, cached404, object.Hit, "v2", 404, 1},
	}
	for name, c := range cases {
		for _, method := range []string{"GET", "HEAD"} {
			f := gatewaytest.Start(t, nil)
			held := &f.Node.Hold(gatewaytest.Key("o"), "v1", 100).Result
			if held.Outcome = c.outcome; c.outcome == object.Miss {
				held.Source = object.SourceOrigin
			}
			rechecks, failure := 0, c.before
			f.Node.Fail = func(req *object.ReadRequest) error {
				if req.Purpose == object.ToRecheck {
					rechecks, failure = rechecks+1, c.after
					f.Node.Hold(gatewaytest.Key("o"), c.version, 100)
				}
				return failure
			}
			if got := f.Do(method, "/public/o", "If-Match", `"v2"`); got.Status != c.status || rechecks != c.rechecks {
				t.Errorf("%s, %s: %d after %d rechecks, want %d after %d", method, name, got.Status, rechecks, c.status, c.rechecks)
			}
		}
	}
}

// If S3 does not answer the recheck of an If-Range, the client gets the cached object.
func TestFailedIfRangeWaitsBrieflyForS3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := silentRechecks{gatewaytest.NewNode()}
		node.Hold(gatewaytest.Key("o"), "v1", 100)
		core, err := gatewaytest.NewCore(gatewaytest.Options{
			Reader: node, Policy: serve.Policy{Routes: []serve.Route{{Bucket: "public", PathPrefix: "/public"}}},
		})
		if err != nil {
			t.Fatal(err)
		}
		r, got, start := httptest.NewRequest("GET", "/public/o", nil), httptest.NewRecorder(), time.Now()
		r.Header = http.Header{"Range": {someRange}, "If-Range": {`"v2"`}}
		core.Handler().ServeHTTP(got, r)
		if took := time.Since(start); got.Code != 200 || got.Body.Len() != 100 || took != 3*time.Second {
			t.Errorf("%d with %d bytes after %v", got.Code, got.Body.Len(), took)
		}
	})
}

// silentRechecks is a node whose S3 does not answer.
type silentRechecks struct{ *gatewaytest.Node }

func (s silentRechecks) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if req.Purpose == object.ToRecheck {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Node.Open(ctx, req)
}

func TestPurposeOfAsks(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "v1", 100)
	for _, c := range []struct {
		method string
		header []string
		want   object.Purpose
	}{
		{"HEAD", nil, object.ToOpen},
		{"GET", []string{"If-None-Match", `"v1"`}, object.ToRead},
		{"GET", []string{"Range", someRange}, object.ToRead},
		{"GET", []string{"Range", someRange, "If-Match", "*"}, object.ToRead},
		{"GET", []string{"Range", someRange, "If-Match", `"v1"`}, object.ToReadPinned},
		{"GET", []string{"Range", someRange, "If-Range", `"v1"`}, object.ToReadPinned},
	} {
		f.Node.Forget()
		f.Do(c.method, "/public/o", c.header...)
		if reads := f.Node.ReadRequests(); reads[len(reads)-1].Purpose != c.want {
			t.Errorf("%s: %+v, want the purpose %d", fmt.Sprint(c.method, c.header), reads, c.want)
		}
	}
}
