package run

import (
	"fmt"

	"rookery/gateway"
	"rookery/internal/config"
	"rookery/internal/serve/hooks"
)

// addHooks gives a route its bucket's hooks, and returns them; nil if it has none.
func (n *Node) addHooks(r *gateway.Route, b *config.Bucket) (*hooks.Hooks, error) {
	o := hooks.Options{Bucket: b.Name, Index: b.IndexDocument, Metrics: n.metrics}
	for _, hook := range b.Hooks.Request {
		o.Request = append(o.Request, hooks.Request(hook))
	}
	for _, hook := range b.Hooks.Response {
		o.Response = append(o.Response, hooks.Response(hook))
	}
	h, err := hooks.New(o)
	if err != nil {
		return nil, fmt.Errorf("bucket %s: hooks: %w", b.Name, err)
	}
	if h != nil {
		r.Hooks = h
	}
	return h, nil
}
