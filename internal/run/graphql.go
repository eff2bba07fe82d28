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
		Hold: func(ctx context.Context, bytes int64) (func(), error) { return n.node.HoldBody(ctx, bytes) },
		Log:  n.log, Metrics: n.metrics, Streams: n.streams,
	}
	if b.GraphQL.SignURLs {
		key := b.Auth.SignedURLs.Keys[0]
		o.SignWith = &auth.SignedURLKey{ID: key.ID, Secret: []byte(key.Secret)}
		o.MaxExpiry = b.Auth.SignedURLs.MaxExpiry
	}
	graphql.Add(r, o)
}
