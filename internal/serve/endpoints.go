package serve

import (
	"net/http"
	"strings"
)

// EndpointPrefix begins the path of every endpoint. No bucket's name begins with a dot.
const EndpointPrefix = "/.rookery/"

// Endpoints are handlers of the node itself, by their names after EndpointPrefix. They get requests that the node's
// address rules and limits have admitted, including POST requests. These have no Bucket and no Op, and no guard has
// seen them. On a virtual host the same paths are names of objects.
type Endpoints map[string]Handler

// at returns the handler of a path, which may end with a slash; nil if there is none.
func (e Endpoints) at(path string) Handler {
	if len(e) == 0 || !strings.HasPrefix(path, EndpointPrefix) {
		return nil
	}
	return e[strings.TrimSuffix(path[len(EndpointPrefix):], "/")]
}

// answers reports whether a request is for an endpoint.
func (e Endpoints) answers(path string, isVirtualHost bool) bool {
	return !isVirtualHost && e.at(path) != nil
}

// acceptsPost reports whether a request is a POST with the path of an endpoint.
func (e Endpoints) acceptsPost(r *Request, path string) bool {
	return r.Method == http.MethodPost && e.at(path) != nil
}
