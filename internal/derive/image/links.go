package image

import (
	"net/url"
	"strconv"

	"rookery/internal/derive/image/spec"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

var errImagesOff = &s3api.Error{
	Status: errUnsupported.Status, Code: codeUnsupported,
	Message: "The link has image parameters, but the bucket processes no images (images.enabled).",
}

// RefuseLinks is the middleware for the Variants of a route without images. See serve.RefuseLinks.
func RefuseLinks(next serve.Handler) serve.Handler {
	return serve.RefuseLinks(asksForImage, errImagesOff)(next)
}

// asksForImage reports whether a query has a preset, or an image parameter whose value is valid or a number. Links to
// pages have parameters such as q=shoes for their own purposes.
func asksForImage(query string) bool {
	values := valuesOf(query)
	for name, value := range values {
		_, isNamed, invalid := spec.Parse(url.Values{name: value}, spec.Defaults{})
		_, noNumber := strconv.ParseFloat(value[0], 64)
		if isNamed && (invalid == nil || noNumber == nil) {
			return true
		}
	}
	return values.Has(presetParameter) || asksForInfo(query)
}
