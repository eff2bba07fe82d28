package gateway_test

import (
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// secretReader is the node of the policy that refuses everybody. It counts its reads.
type secretReader struct{ opened atomic.Int64 }

func (s *secretReader) Open(context.Context, *object.ReadRequest) (*object.Result, error) {
	s.opened.Add(1)
	return nil, object.ErrBroken
}

func (s *secretReader) Query(context.Context, object.Query, *object.CacheControl) (*object.Result, error) {
	s.opened.Add(1)
	return nil, object.ErrBroken
}

// A request is authorised and read under the same policy. The test alternates between a public
// policy and a closed one; no request may read from the closed one's node.
func TestGuardAndReaderAreOfOnePolicy(t *testing.T) {
	node, secret := gatewaytest.NewNode(), new(secretReader)
	node.Hold(gatewaytest.Key("o"), "v", 10)
	route := serve.Route{Bucket: "public", PathPrefix: "/public"}
	open := serve.Policy{Routes: []serve.Route{route}, Reader: node}
	route.Guard = auth.NewGuard(false, nil, nil)
	closed := serve.Policy{Routes: []serve.Route{route}, Reader: secret}
	core, err := gatewaytest.NewCore(gatewaytest.Options{Policy: open})
	if err != nil {
		t.Fatal(err)
	}
	var statuses [600]atomic.Int64
	var clients sync.WaitGroup
	stop := make(chan struct{})
	for range 4 {
		clients.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				a := core.Serve(t.Context(), &serve.Request{Method: http.MethodGet, Target: "/public/o", Header: http.Header{}})
				statuses[a.Status].Add(1)
				if err := a.Send(t.Context(), io.Discard); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for reloads := 0; reloads < 2000 || statuses[200].Load() < 100 || statuses[403].Load() < 100; reloads++ {
		next := closed
		if reloads%2 == 1 {
			next = open
		}
		if err := core.SetPolicy(next); err != nil {
			t.Fatal(err)
		}
	}
	close(stop)
	clients.Wait()
	if n := secret.opened.Load(); n != 0 {
		t.Errorf("%d requests passed one policy's guard and read with the other's reader", n)
	}
	for status := range statuses {
		if n := statuses[status].Load(); n != 0 && status != 200 && status != 403 {
			t.Errorf("%d answers of %d", n, status)
		}
	}
}

// An invalid policy leaves the current one in use, and so does one that is only prepared.
func TestInvalidPolicies(t *testing.T) {
	node := gatewaytest.NewNode()
	node.Hold(gatewaytest.Key("o"), "v", 10)
	good := serve.Policy{Routes: []serve.Route{{Bucket: "public", PathPrefix: "/public"}}}
	core, err := gatewaytest.NewCore(gatewaytest.Options{Policy: good, Reader: node})
	if err != nil {
		t.Fatal(err)
	}
	bad := serve.Policy{Routes: []serve.Route{{Bucket: "a"}, {Bucket: "b", PathPrefix: "/a"}}}
	if err := core.SetPolicy(bad); err == nil {
		t.Error("two buckets share a path")
	}
	other, err := core.Prepare(serve.Policy{Routes: []serve.Route{{Bucket: "other"}}})
	if err != nil {
		t.Fatal(err)
	}
	status := func() int {
		a := core.Serve(t.Context(), &serve.Request{Method: http.MethodGet, Target: "/public/o", Header: http.Header{}})
		if err := a.Send(t.Context(), io.Discard); err != nil {
			t.Error(err)
		}
		return a.Status
	}
	if got := status(); got != 200 {
		t.Errorf("before: %d", got)
	}
	core.Use(other)
	if got := status(); got != 404 {
		t.Errorf("after: %d", got)
	}
}
