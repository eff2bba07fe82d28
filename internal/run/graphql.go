package run

import (
	"context"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/serve/graphql"
)

// addGraphQL gives a route its bucket's GraphQL endpoint.
func (n *Node) addGraphQL(r *gateway.Route, b *config.Bucket) {
	if !b.GraphQL.Enabled {
		return
	}
	o := graphql.Options{
		MaxCost: b.GraphQL.MaxCost, MaxAnswer: b.GraphQL.MaxAnswer, Presets: b.Images.Presets,
		Hold: n.holdAnswer, Log: n.log, Metrics: n.metrics, Streams: n.streams,
	}
	if b.GraphQL.SignURLs {
		key := b.Auth.SignedURLs.Keys[0]
		o.SignWith = &auth.SignedURLKey{ID: key.ID, Secret: []byte(key.Secret)}
		o.MaxExpiry = b.Auth.SignedURLs.MaxExpiry
	}
	graphql.Add(r, o)
}

// holdAnswer reserves memory for an answer. A policy without a node has no limit.
func (n *Node) holdAnswer(ctx context.Context, bytes int64) (free func(), err error) {
	if n.node == nil {
		return func() {}, nil
	}
	return n.node.HoldBody(ctx, bytes)
}
