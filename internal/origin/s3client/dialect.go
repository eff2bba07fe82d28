package s3client

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
)

// Dialect reads from an origin whose API is not S3's. The Client checks and counts a Dialect's responses as if they
// came from S3. A Dialect must be safe for concurrent use.
type Dialect interface {
	// Send reads from the origin, and returns the response that S3 would give to the same HEAD or GET. Send may make
	// any number of requests with the Transport via. The caller closes the body. If Send returns an
	// *object.OriginError, the Client passes that error on unchanged.
	Send(ctx context.Context, via Transport, method string, f object.Fetch) (*http.Response, error)
	// Probe sends a request that shows whether the origin responds. A 401 says that the origin refuses the node's
	// token.
	Probe(ctx context.Context, via Transport) (*http.Response, error)
	// Section returns the name of the dialect's configuration section, which has the keys endpoint, ca_file and token.
	// A Fault uses the name to tell the operator which key to correct.
	Section() string
}

// ErrNoAddress is wrapped in a Dialect's error if the origin did not provide a file's download address, so that the GET
// could not be sent to the origin's CDN. The error does not count as a failure of the CDN.
var ErrNoAddress = errors.New("look up the file's address")

// Transport sends one request, and follows no redirect. It uses the Client's CA certificates and proxy, and refuses the
// same network addresses as the Client.
type Transport interface {
	Do(r *http.Request) (*http.Response, error)
}

// byDialect implements sender by passing each request to a Dialect.
type byDialect struct {
	dialect Dialect
	via     Transport
}

// send leaves the response's Socket nil, because a Dialect may use several connections.
func (b byDialect) send(r *read) (*response, error) {
	return converted(b.dialect.Send(r.StartTimer(), b.via, r.method, r.Fetch))
}

func (b byDialect) probe(ctx context.Context) (*http.Response, error) {
	return b.dialect.Probe(ctx, b.via)
}

// check tests whether the origin responds and whether it accepts the node's token. It returns nil if it finds no fault.
func (b byDialect) check(ctx context.Context, c *Client, call Call) *Fault {
	answer, fault := c.sendCheck(ctx, call, b.probe)
	if answer.refused == nil {
		return fault
	}
	switch a, e := c.standing.advisor, answer.refused; {
	case e.Status == http.StatusUnauthorized:
		return a.fault(WrongCredentials, symptomOf(e), "correct "+a.key("token"), e.Message)
	case e.Status >= http.StatusInternalServerError:
		return a.fault(WrongEndpoint, symptomOf(e), "check that the server at "+a.key("endpoint")+" works", e.Message)
	}
	return fault
}

// probeError runs check, and converts a fault into the error that Client.Probe returns.
func (b byDialect) probeError(ctx context.Context, c *Client, call Call) error {
	if fault := b.check(ctx, c, call); fault != nil {
		return &object.OriginError{Status: http.StatusBadGateway, Message: fault.Symptom}
	}
	return nil
}

// errNoQueries returns the error for a query to a Dialect. Dialects support neither lists, nor tags, nor attributes.
func errNoQueries() error {
	return &object.OriginError{Status: http.StatusNotImplemented, Message: "The origin has no lists and no tags."}
}
