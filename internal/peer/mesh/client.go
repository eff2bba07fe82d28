package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
)

// MaxBodyBytes limits how much of a body from another node is read into memory.
const MaxBodyBytes = 16 << 20

var errNoAddress = errors.New("the node's address is not known")

// ErrNoPath says that the other node has responded with 404.
var ErrNoPath = errors.New("404 Not Found: the node's release does not have this feature")

// Request is a request to another node.
type Request struct {
	Method string
	Node   string // the node's name
	Path   string
	Query  url.Values // may be nil
	Body   io.Reader  // may be nil
}

// Open sends a request, and returns the response whatever its status. The caller closes its body.
func (m *Mesh) Open(ctx context.Context, r Request) (*http.Response, error) {
	u := url.URL{Scheme: "http", Host: r.Node, Path: r.Path, RawQuery: r.Query.Encode()}
	request, err := http.NewRequestWithContext(ctx, r.Method, u.String(), r.Body)
	if err != nil {
		return nil, err
	}
	response, err := m.client.Do(request)
	// Remove the URL from the error. Operators see this error, and the URL would tell them nothing.
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return response, err
}

// Do sends a request, and returns up to MaxBodyBytes of the response's body. Any status but 200 is an error.
func (m *Mesh) Do(ctx context.Context, r Request) ([]byte, error) {
	response, err := m.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, MaxBodyBytes))
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusNotFound {
		return nil, ErrNoPath
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %.200s", response.Status, body)
	}
	return body, nil
}

// DialContext opens a connection to the node whose name is the host part of address. A feature that needs its own
// http.Transport uses DialContext as that transport's dial function.
func (m *Mesh) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	node, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	to, ok := m.Members().Address(node)
	if !ok {
		return nil, errNoAddress
	}
	return m.options.Dial(ctx, node, to)
}
