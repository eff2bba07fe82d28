package run

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/config"
	"rookery/internal/serve/hooks"
)

// HooksOf compiles the hooks of a bucket; nil if it has none. set may be nil.
func HooksOf(b *config.Bucket, set *metrics.Set) (*hooks.Hooks, error) {
	o := hooks.Options{Bucket: b.Name, Index: b.IndexDocument, Metrics: set}
	for _, hook := range b.Hooks.Request {
		o.Request = append(o.Request, hooks.Request(hook))
	}
	for _, hook := range b.Hooks.Response {
		o.Response = append(o.Response, hooks.Response(hook))
	}
	return hooks.New(o)
}

// addHooks gives a route its bucket's hooks, and returns them.
func (n *Node) addHooks(r *gateway.Route, b *config.Bucket) (*hooks.Hooks, error) {
	h, err := HooksOf(b, n.metrics)
	if err != nil {
		return nil, fmt.Errorf("bucket %s: hooks: %w", b.Name, err)
	}
	if h != nil {
		r.Hooks = h
	}
	return h, nil
}
