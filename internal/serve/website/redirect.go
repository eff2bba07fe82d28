package website

import (
	"net/http"
	"net/url"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// redirectToFolder sends the client to the same path with a slash at the end.
func redirectToFolder(x *serve.Exchange) {
	target := x.Request.Target
	if _, rest, ok := s3api.AbsoluteForm(target); ok {
		target = rest
	}
	path, query, hasQuery := strings.Cut(target, "?")
	if strings.HasPrefix(path, "//") || strings.HasPrefix(path, `/\`) {
		path = "/." + path // browsers would take the next segment for a host
	}
	path += "/"
	if hasQuery {
		path += "?" + query
	}
	redirect(x, http.StatusFound, path)
}

// redirectAsStored answers with the redirect that the object has in place of its content, and reports whether it has
// one (S3 User Guide, "Configuring a webpage redirect"). A path in it begins at the bucket's root. name is the one in
// the request's path.
func redirectAsStored(x *serve.Exchange, name string) bool {
	info := x.ObjectInfo()
	if x.Op.Kind != s3api.GetObject || x.Op.Version != "" || info == nil {
		return false
	}
	to := info.Get("X-Amz-Website-Redirect-Location")
	switch {
	case strings.HasPrefix(to, "/"):
		root := url.URL{Path: strings.TrimSuffix(x.Event.Path[:len(x.Event.Path)-len(name)], "/")}
		to = root.EscapedPath() + to
	case !strings.HasPrefix(to, "http://") && !strings.HasPrefix(to, "https://"):
		return false
	}
	redirect(x, http.StatusMovedPermanently, to)
	return true
}

func redirect(x *serve.Exchange, status int, to string) {
	x.Respond(status, "", object.Field{Name: "Location", Value: to}, object.Field{Name: "Content-Length", Value: "0"})
}
