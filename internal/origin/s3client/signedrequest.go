package s3client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/object"
)

var errFraming = &object.OriginError{
	Status: http.StatusBadRequest, Code: "InvalidRequest",
	Message: "The signed Content-Length or Transfer-Encoding does not describe the request's body.",
}

var errKeyInClear = &object.OriginError{
	Status: http.StatusNotImplemented, Code: "NotImplemented", Unsent: true,
	Message: "Customer-provided keys are not passed on, because the cache's connection to S3 has no TLS.",
}

// checkFraming checks the signed Content-Length and Transfer-Encoding of a client's request. It returns an error if S3
// and the node would disagree on where the body ends.
func checkFraming(w *object.Write) error {
	h := headerOf(w)
	length, encoding := h["Content-Length"], h["Transfer-Encoding"]
	switch {
	case length != nil &&
		(encoding != nil || w.Length < 0 || !slices.Equal(length, []string{strconv.FormatInt(w.Length, 10)})),
		encoding != nil && !slices.Equal(encoding, []string{"chunked"}):
		return errFraming
	}
	return nil
}

// signedRequest builds the request to S3 exactly as the client has signed it. checkFraming must have accepted w.
func signedRequest(ctx context.Context, w *object.Write, at *target, content io.Reader) (*http.Request, error) {
	if w.Signed.HasCustomerKey && at.request.URL.Scheme != "https" {
		return nil, errKeyInClear
	}
	path, err := url.PathUnescape(w.Signed.Path)
	if err != nil {
		return nil, err
	}
	q := at.request.WithContext(ctx)
	q.Method, q.Host, q.Header = w.Method, w.Signed.Host, headerOf(w)
	q.URL = &url.URL{
		Scheme: at.request.URL.Scheme, Host: at.request.URL.Host, Path: path, RawPath: w.Signed.Path,
		RawQuery: w.Query,
	}
	q.Close = httpguts.HeaderValuesContainsToken(q.Header["Connection"], "close")
	switch { // net/http writes Content-Length or Transfer-Encoding itself
	case w.Length < 0 || q.Header["Transfer-Encoding"] != nil:
		q.Body, q.ContentLength, q.TransferEncoding = io.NopCloser(content), -1, []string{"chunked"}
	case w.Length > 0:
		q.Body, q.ContentLength = io.NopCloser(content), w.Length
	case w.Method != http.MethodPut && w.Method != http.MethodPost && w.Method != http.MethodPatch:
		sendVerbatim(q.Header, "Content-Length")
	}
	// Hide these fields from net/http, so that they are sent unchanged. In particular, if net/http saw either
	// idempotency key, it would repeat a write whose response is lost.
	sendVerbatim(q.Header, "Trailer", "User-Agent", "Idempotency-Key", "X-Idempotency-Key")
	q.Header["User-Agent"] = []string{""} // an empty value stops net/http from adding its own User-Agent
	return q, nil
}

// sendVerbatim converts the names of the given header fields to lower case, so that net/http sends those fields
// unchanged. net/http only drops or interprets fields whose names are in canonical form.
func sendVerbatim(h http.Header, names ...string) {
	for _, name := range names {
		if values := h[name]; values != nil {
			delete(h, name)
			h[strings.ToLower(name)] = values
		}
	}
}

// withoutUpgrade closes the connection if the response is a 101 (Switching Protocols). A client can cause a 101 by
// signing an Upgrade header. The connection must not be used, because no timeout would apply to reads from it.
func withoutUpgrade(res *http.Response, err error) (*http.Response, error) {
	if err == nil && res.StatusCode == http.StatusSwitchingProtocols {
		res.Body.Close()
		res.Body = http.NoBody
	}
	return res, err
}
