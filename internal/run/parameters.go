package run

import (
	"slices"

	"rookery/internal/config"
	"rookery/internal/derive/image"
	"rookery/internal/derive/transform"
	"rookery/internal/derive/video"
	"rookery/internal/serve/hooks/expr"
)

// ignoredParameters returns a bucket's serve.Route.IgnoresParameter. ofStreams are its route's StreamParameters.
func ignoredParameters(b *config.Bucket, ofStreams []string) func(name string) bool {
	if b.HuggingFace != nil { // its API has parameters of its own
		return nil
	}
	ofHooks, services := parametersOfHooks(b), servicesOf(b)
	return func(name string) bool {
		isOfImages := (b.Images.Enabled || b.Video.Enabled) && image.IsParameter(name) // posters are images too
		isOfVideo := b.Video.Enabled && video.IsParameter(name)
		isOfTransforms := len(services) > 0 && transform.IsParameter(services, name)
		return !isOfImages && !isOfVideo && !isOfTransforms && !ofHooks.Has(name) && !slices.Contains(ofStreams, name)
	}
}

// parametersOfHooks returns the query parameters that a bucket's hooks may read.
func parametersOfHooks(b *config.Bucket) *expr.Parameters {
	var read expr.Parameters
	for _, hook := range b.Hooks.Request {
		for _, source := range [...]string{hook.When, hook.Rewrite, hook.Redirect, hook.IfMissing} {
			read.Add(source)
		}
	}
	for _, hook := range b.Hooks.Response {
		read.Add(hook.When)
		for _, source := range hook.Compute {
			read.Add(source)
		}
	}
	return &read
}
