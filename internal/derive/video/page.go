package video

import (
	"context"
	"net/http"
	"strings"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// isPage reports whether the source is a web page. For a client that may not read the source, the type is not enough:
// a link to a poster must not give the film.
func isPage(ctx context.Context, x *serve.Exchange, info *object.Info) bool {
	if !strings.HasPrefix(info.Get("Content-Type"), "text/html") {
		return false
	}
	if info.Size == 0 || info.Get("Content-Encoding") == "gzip" || serve.MayReadSource(ctx, x) {
		return true
	}
	start, err := x.Objects().FirstBytes(ctx, 512)
	return err == nil && strings.HasPrefix(http.DetectContentType(start), "text/")
}
