package gateway_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// diskNode answers with hits from the disk. For names that begin with "lent" it uses the gateway's memory and lends the
// body. For the others it keeps the request.
type diskNode struct {
	serve.Reader // Query is not called
	released     atomic.Int64

	mu   sync.Mutex
	kept map[string]*object.ReadRequest
}

func (n *diskNode) Release() { n.released.Add(1) }

func (n *diskNode) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	name, a := strings.Clone(req.Key.Name), new(object.Result)
	if strings.HasPrefix(name, "lent") {
		a = req.NewAnswer()
		a.SetBorrowedBytes(0, []byte(name), n)
	} else {
		a.SetBytes(0, []byte(name))
		n.mu.Lock()
		defer n.mu.Unlock()
		n.kept[name] = req
	}
	a.Info, a.Source, a.Outcome = object.Info{Size: a.Length, ETag: `"e"`}, object.SourceDisk, object.Hit
	return a, nil
}

// The Front reuses a request's memory after a hit from the disk only if the node has used it for the answer.
func TestAsksOfDiskHitsStayUnchanged(t *testing.T) {
	node := &diskNode{kept: make(map[string]*object.ReadRequest)}
	core, err := gatewaytest.NewCore(gatewaytest.Options{
		Reader: node, Policy: serve.Policy{Routes: []serve.Route{{Bucket: "b", PathPrefix: "/b"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	front := gateway.NewFront(core.Gateway, gateway.NewServer(core.Handler(), gateway.ServerOptions{}), gatewaytest.Listen(t))
	var serving sync.WaitGroup
	serving.Go(func() { _ = front.Serve() })
	defer serving.Wait()
	defer front.Close()
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	for i := range 20 {
		name := fmt.Sprint([]string{"lent", "kept"}[i%2], i)
		res, err := transport.RoundTrip(requestWith(t.Context(), t, "http://"+front.Listener().Addr().String()+"/b/"+name))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if status := res.Header.Get("Cache-Status"); string(body) != name || err != nil || status != "rookery; hit; ttl=0; detail=disk" {
			t.Errorf("%s: %q, %q, %v", name, body, status, err)
		}
	}
	node.mu.Lock()
	defer node.mu.Unlock()
	for name, req := range node.kept {
		if req.Key.Name != name {
			t.Errorf("the request for %s is now for %q", name, req.Key.Name)
		}
	}
	if n := node.released.Load(); n != 10 {
		t.Errorf("%d of 10 bodies were released", n)
	}
}
