package image

import (
	"context"

	"rookery/internal/derive/image/spec"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

var errImagesOff = &s3api.Error{
	Status: errUnsupported.Status, Code: codeUnsupported,
	Message: "The link has image parameters, but the bucket processes no images (images.enabled).",
}

// RefuseLinks is the middleware for the Variants of a route without images. It refuses a signed link to an image's
// variant, which would otherwise give the whole source. A hook may still lead such a link to another object.
func RefuseLinks(next serve.Handler) serve.Handler {
	return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
		isLink := x.Target.Query != "" && x.Access().HoldsLink()
		getsSource := x.Variant.Description == "" && x.Op.Name == x.RequestedName()
		if isLink && getsSource && asksForImage(x.Target.Query) && !serve.MayReadSource(ctx, x) {
			return errImagesOff
		}
		return next.Serve(ctx, x)
	})
}

// asksForImage reports whether a query has a preset, or image parameters with valid values. Links to pages have
// parameters such as q=shoes for their own purposes.
func asksForImage(query string) bool {
	values := valuesOf(query)
	_, isNamed, err := spec.Parse(values, spec.Defaults{})
	return err == nil && isNamed || values.Has(presetParameter) || asksForInfo(query)
}
