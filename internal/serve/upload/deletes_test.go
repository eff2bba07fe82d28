package upload_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// countedScheme counts how often credentials are verified.
type countedScheme struct {
	gatewaytest.RoleScheme
	calls atomic.Int64
}

func (s *countedScheme) Identify(ctx context.Context, r *auth.Request) (*auth.Identity, error) {
	s.calls.Add(1)
	return s.RoleScheme.Identify(ctx, r)
}

func TestDeleteObjectsVerifiesCredentialsOnceAndAuthorisesEachName(t *testing.T) {
	scheme := new(countedScheme)
	belowTmp := &auth.PathPattern{Segments: []auth.PathSegment{{Before: "tmp"}}, Below: true}
	f, s3 := gatewaytest.StartWritable(t, func(r serve.Route) serve.Route {
		r.Bucket = "counted"
		r.Guard = auth.NewGuard(false, []auth.Scheme{scheme}, nil).WithRights(auth.Rights{Delete: []auth.Condition{belowTmp}})
		return r
	})
	allowed := strings.Repeat("<Object><Key>tmp/k</Key></Object>", 999)
	for _, c := range []struct {
		last   string
		status int
	}{{"tmp/last", http.StatusOK}, {"kept/last", http.StatusForbidden}} {
		scheme.calls.Store(0)
		got := f.As("editor", "POST", "/counted?delete=", "<Delete>"+allowed+"<Object><Key>"+c.last+"</Key></Object></Delete>")
		if calls := scheme.calls.Load(); got.Status != c.status || calls != 1 {
			t.Errorf("last name %s: got %d after %d verifications, want %d after one", c.last, got.Status, calls, c.status)
		}
	}
	if len(s3.Received) != 1 {
		t.Errorf("S3 got %d requests, want only the allowed one", len(s3.Received))
	}
}
