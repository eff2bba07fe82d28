package video

import (
	"net/http"

	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/serve"
)

var errVideoOff = refusal(http.StatusUnsupportedMediaType, ffmpeg.CodeUnsupported,
	"The link has video parameters, but the bucket processes no videos (video.enabled).")

// RefuseLinks is the middleware for the Variants of a route without video. See serve.RefuseLinks.
func RefuseLinks(next serve.Handler) serve.Handler {
	return serve.RefuseLinks(func(query string) bool {
		_, isNamed, _ := addressOf(query) // an invalid value counts too
		return isNamed
	}, errVideoOff)(next)
}
