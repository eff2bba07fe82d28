package run

import (
	"rookery/gateway"
	"rookery/internal/config"
	"rookery/internal/derive"
	"rookery/internal/derive/transform"
)

// transformMaker returns the maker of transformed objects, which follows reloads. The workers must be open.
func (n *Node) transformMaker() derive.Maker {
	return transform.NewMaker(transform.MakerOptions{
		Pool: n.workers, AllowLinkLocal: n.cfg.Network.AllowLinkLocal, Log: n.log,
		Find: func(bucket, name string) *transform.Service {
			cfg := n.current().cfg
			b := cfg.Bucket(bucket)
			if b == nil || b.Transforms[name].URL == "" {
				return nil
			}
			s := serviceOf(b, name)
			s.Queue = cfg.Derive.Queue
			return &s
		},
	})
}

func serviceOf(b *config.Bucket, name string) transform.Service {
	t := b.Transforms[name]
	return transform.Service{
		Bucket: b.Name, Name: name, URL: string(t.URL), Version: t.Version, Params: t.Params,
		MaxInput: t.MaxInput, MaxOutput: t.MaxOutput, Timeout: t.Timeout, MaxConcurrent: t.MaxConcurrent,
	}
}

// addTransforms gives a route its bucket's transforms. The route must have all its other variants already.
func addTransforms(r *gateway.Route, b *config.Bucket, hooks transform.Hooks) {
	if len(b.Transforms) == 0 {
		return
	}
	var services []transform.Service
	for name := range b.Transforms {
		services = append(services, serviceOf(b, name))
	}
	if !b.EnforcesTransforms() {
		hooks = nil
	}
	transform.Add(r, services, hooks)
}
