package run

import (
	"fmt"
	"slices"

	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/derive/transform"
	"rookery/internal/serve"
	"rookery/internal/serve/graphql"
	"rookery/internal/serve/hooks"
)

// addGraphQL gives a route its bucket's GraphQL endpoint.
func (rs *routes) addGraphQL(r *serve.Route, b *config.Bucket) {
	if !b.GraphQL.Enabled {
		return
	}
	o := graphql.Options{
		MaxCost: b.GraphQL.MaxCost, MaxAnswer: b.GraphQL.MaxAnswer,
		HasImages: b.Images.Enabled, Presets: b.Images.Presets,
		Log: rs.log, Metrics: rs.metrics, Streams: rs.streams,
	}
	if b.GraphQL.SignURLs {
		key := b.Auth.SignedURLs.Keys[0]
		o.SignWith = &auth.SignedURLKey{ID: key.ID, Secret: []byte(key.Secret)}
		o.MaxExpiry = b.Auth.SignedURLs.MaxExpiry
	}
	graphql.Add(r, o)
}

// addHooks gives a route its bucket's hooks, and returns them; nil if it has none.
func (rs *routes) addHooks(r *serve.Route, b *config.Bucket) (*hooks.Hooks, error) {
	o := hooks.Options{Bucket: b.Name, Index: b.IndexDocument, Metrics: rs.metrics, LiteralNames: r.LiteralNames}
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

// transformOrElse returns the handler of a bucket's transforms. It passes the requests that get no transform through
// the other handlers, which must have set the route's Originals already.
func transformOrElse(
	r *serve.Route, b *config.Bucket, hooks transform.Hooks, others ...serve.Middleware,
) serve.Middleware {
	if len(b.Transforms) == 0 {
		return inOrder(others)
	}
	if !b.EnforcesTransforms() {
		hooks = nil
	}
	r.Variants = others // Add wraps them
	transform.Add(r, servicesOf(b), hooks)
	return inOrder(r.Variants)
}

func servicesOf(b *config.Bucket) (all []transform.Service) {
	for name := range b.Transforms {
		all = append(all, serviceOf(b, name))
	}
	return all
}

// inOrder joins handlers into one, and skips those that are nil. It adds no call to a request.
func inOrder(all []serve.Middleware) serve.Middleware {
	return func(next serve.Handler) serve.Handler {
		for _, wrap := range slices.Backward(all) {
			if wrap != nil {
				next = wrap(next)
			}
		}
		return next
	}
}

func serviceOf(b *config.Bucket, name string) transform.Service {
	t := b.Transforms[name]
	return transform.Service{
		Bucket: b.Name, Name: name, URL: string(t.URL), Version: t.Version, Params: t.Params,
		MaxInput: t.MaxInput, MaxOutput: t.MaxOutput, Timeout: t.Timeout, MaxConcurrent: t.MaxConcurrent,
	}
}

// protectionsOf returns the rules of other buckets that hold for b's keys. compiled has the hooks of all buckets by
// their names.
func protectionsOf(cfg *config.Config, b *config.Bucket, compiled map[string]*hooks.Hooks) (all []serve.Protection) {
	for _, other := range cfg.Protectors(b) {
		p := serve.Protection{Bucket: other.Within, Prefix: other.S3.Prefix, OwnPrefix: b.S3.Prefix}
		if other.Marks {
			p.Covers, p.OwnCovers = other.Images.Marks, b.Images.Marks
			all = append(all, p)
		}
		if other.Enforces {
			p.Covers, p.OwnCovers = compiled[other.Name].MayTransform, compiled[b.Name].MayTransform
			all = append(all, p)
		}
	}
	return all
}
