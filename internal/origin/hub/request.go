package hub

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"rookery/internal/lib/netguard"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// maxRedirects limits the redirects of one request.
const maxRedirects = 5

// newRequest returns a request that does not carry the node's token. form is the URL-encoded body, or "" for a request
// without a body.
func newRequest(ctx context.Context, method, target, form string) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(form))
	if err != nil {
		return nil, broken("an invalid URL") // err is left out, because it could reveal the URL's signature
	}
	r.Header.Set("User-Agent", "rookery")
	// Ask for no compression. Otherwise the Hub omits Content-Length, and sends a weak ETag.
	r.Header.Set("Accept-Encoding", "identity")
	if form != "" {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	return r, nil
}

// broken returns the error for a response that cannot be used.
func broken(format string, args ...any) error {
	return &object.OriginError{
		Status: http.StatusBadGateway, Message: "The Hub has sent " + fmt.Sprintf(format, args...) + ".",
	}
}

// route returns the URL of the call's object at the Hub, without a query.
func (c *call) route() string { return c.hub.o.Endpoint + "/" + c.name.Route() }

// follow sends a request, and follows its redirects with the same method. If isLast is not nil and returns true for a
// redirect, follow returns that redirect instead. The caller closes the body.
func (c *call) follow(r *http.Request, isLast func(redirect *http.Response) bool) (*http.Response, error) {
	for range maxRedirects + 1 {
		quota := c.hub.quotaOf(r.URL)
		if err := quota.check(c.hub.o.Now()); err != nil {
			return nil, err
		}
		res, err := c.send(r)
		if err != nil {
			return nil, err
		}
		if !isRedirect(res.StatusCode) {
			quota.observe(res, c.hub.o.Now())
			return res, nil
		}
		to, err := c.targetOf(res)
		if err == nil && isLast != nil && isLast(res) {
			return res, nil
		}
		drop(res)
		if err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.URL, r.Host = to, ""
		if r.GetBody != nil {
			r.Body, _ = r.GetBody() // the body is a string, so this cannot fail
		}
	}
	return nil, broken("more than %d redirects", maxRedirects)
}

// send sends one request. It adds the token only if the URL is at the Hub and belongs to the call's repository.
func (c *call) send(r *http.Request) (*http.Response, error) {
	r.Header.Del("Authorization")
	if repo, ok := c.hub.repoOf(r.URL); ok && repo == c.name.Repo && c.hub.o.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.hub.o.Token)
	}
	res, err := c.via.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%s at %s: %w", r.Method, r.URL.Host, err)
	}
	return res, nil
}

// isHub reports whether a URL has the endpoint's scheme, host and port.
func (h *Hub) isHub(u *url.URL) bool {
	return u.Scheme == h.endpoint.Scheme && strings.EqualFold(u.Host, h.endpoint.Host)
}

// repoOf returns the repository to which a URL refers. It returns false if the URL is not one of the Hub's URLs for a
// repository.
func (h *Hub) repoOf(u *url.URL) (hubname.Repo, bool) {
	path, isBelow := strings.CutPrefix(u.EscapedPath(), h.endpoint.EscapedPath()+"/")
	if !h.isHub(u) || !isBelow {
		return hubname.Repo{}, false
	}
	return hubname.RepoOfRedirect(path)
}

func isRedirect(status int) bool {
	isPermanent := status == http.StatusMovedPermanently || status == http.StatusPermanentRedirect
	return isPermanent || status == http.StatusFound || status == http.StatusSeeOther ||
		status == http.StatusTemporaryRedirect
}

// targetOf returns the URL to which a redirect leads. If the URL belongs to another repository, targetOf returns a
// *hubname.Refusal as its error instead.
func (c *call) targetOf(res *http.Response) (*url.URL, error) {
	from := res.Request.URL
	to, err := res.Location()
	hasSafeScheme := err == nil && (to.Scheme == "https" || to.Scheme == from.Scheme)
	if !hasSafeScheme || to.User != nil {
		return nil, broken("a redirect without a valid target, or from HTTPS to HTTP")
	}
	// Refuse a redirect to a forbidden IP address here. The transport also checks the address of each connection, but
	// behind a proxy it sees only the proxy's address.
	if address, err := netip.ParseAddr(to.Hostname()); err == nil {
		if why := netguard.Refuses(address, c.hub.o.AllowLinkLocal); why != "" {
			return nil, broken("a redirect to %s, which is refused: %s", address, why)
		}
	}
	switch repo, ok := c.hub.repoOf(to); {
	case !ok || repo == c.name.Repo:
		return to, nil
	case repo.Kind == c.name.Repo.Kind:
		return nil, movedTo(repo.ID)
	}
	return nil, broken("a redirect to another kind of repository")
}

func movedTo(id string) error {
	return &hubname.Refusal{Status: http.StatusTemporaryRedirect, MovedTo: id}
}

// drop discards a response. The connection is reused if little of the body is left.
func drop(res *http.Response) {
	_, _ = io.CopyN(io.Discard, res.Body, 64<<10)
	res.Body.Close()
}
