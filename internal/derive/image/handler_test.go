package image

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// hotNode has every object and variant in memory.
type hotNode struct {
	serve.Reader
	opens int
}

func (n *hotNode) Open(context.Context, *object.ReadRequest) (*object.Result, error) {
	n.opens++
	return &object.Result{Outcome: object.Hit, Source: object.SourceHot}, nil
}

func TestAHitOfAVariantCostsNoMoreThanAPlainOne(t *testing.T) {
	handler, err := New(Settings{Allow: AllowAny, Presets: map[string]string{"thumb": "w=9"}}, NewMetrics(metrics.NewSet()))
	if err != nil {
		t.Fatal(err)
	}
	node := new(hotNode)
	route := serve.Route{Bucket: "b", Variants: []serve.Middleware{handler}}
	core, err := gatewaytest.NewCore(gatewaytest.Options{Reader: node, Policy: serve.Policy{Routes: []serve.Route{route}}})
	if err != nil {
		t.Fatal(err)
	}
	cost := func(target string) (allocations float64, opens int) {
		r := &serve.Request{Method: "GET", Target: target, Host: "localhost", Header: http.Header{"Accept": {"image/webp"}}}
		get := func() {
			if a := core.Serve(t.Context(), r); a.Send(t.Context(), io.Discard) != nil || a.Status != 200 {
				t.Fatalf("%s: %d", target, a.Status)
			}
		}
		allocations = testing.AllocsPerRun(100, get)
		node.opens = 0
		get()
		return allocations, node.opens
	}
	plain, _ := cost("/b/a.png")
	for _, query := range []string{"?preset=thumb", "?w=800&fmt=auto&utm_source=mail"} {
		if allocations, opens := cost("/b/a.png" + query); allocations > plain || opens != 1 {
			t.Errorf("%s: %v allocations and %d reads, want %v and 1", query, allocations, opens, plain)
		}
	}
}
