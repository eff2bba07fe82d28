package s3client

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/smithy-go/encoding/httpbinding"

	"rookery/internal/object"
)

var (
	errNoWrites = &object.OriginError{
		Status: http.StatusNotImplemented, Code: "NotImplemented",
		Message: "Writes to buckets with special signing are not supported.",
	}
	errNoLength = &object.OriginError{
		Status: http.StatusLengthRequired, Code: "MissingContentLength",
		Message: "You must provide the Content-Length HTTP header.",
	}
	errQuery = &object.OriginError{
		Status: http.StatusBadRequest, Code: "InvalidArgument", Message: "The query string cannot be signed.",
	}
)

// Write sends a request that changes the bucket. It repeats the request only if S3 cannot have carried it out. The
// timeout limits each wait for S3, not the total time.
//
// The error tells whether the bucket may have changed. The bucket is unchanged after object.ErrUpload and
// object.ErrNotBegun. It is also unchanged after an *object.OriginError that has Unsent set or a status below 500.
// After any other error, S3 may have carried out the write.
func (c *Client) Write(ctx context.Context, w *object.Write, call Call) (*object.Written, error) {
	call.ReserveRoom = w.ReserveRoom
	c, err := c.forWrite(ctx, w, call)
	if err != nil {
		return nil, err
	}
	d, ok := c.objects.(*direct)
	if !ok {
		return nil, errNoWrites
	}
	if err := checkWrite(w); err != nil {
		return nil, err
	}
	return c.trailers.write(w, d, func(w *object.Write) (*object.Written, error) { return c.deliver(ctx, d, w, call) })
}

// deliver sends a write that has been checked, with its trailer if it has one.
func (c *Client) deliver(ctx context.Context, d *direct, w *object.Write, call Call) (*object.Written, error) {
	w, err := c.view.writeAtS3(w)
	if err != nil {
		return nil, err
	}
	body, free, err := c.openUpload(w)
	if err != nil {
		return nil, err
	}
	defer free()
	ctx, x := c.begin(ctx, writeKind, w.Key.Name, call)
	if mayTakeLong(w) {
		ctx = x.silence.allowLong(ctx, c.longTimeout)
	}
	written, err := newDelivery(d, w, body, x).run(ctx)
	if err != nil || written.Body == nil {
		x.cancel(nil)
	}
	return written, err
}

// checkWrite refuses a write that cannot be forwarded to S3 unchanged.
func checkWrite(w *object.Write) error {
	switch {
	case w.Signed != nil:
		return checkFraming(w)
	case w.Length < 0:
		return errNoLength
	case w.Trailer != "" && checksumBytes[strings.ToLower(w.Trailer)] == 0:
		return errTrailer
	case !isSignable(w.Query):
		return errQuery
	}
	return nil
}

// isSignable reports whether the node's signature would cover the whole query string as S3 sees it. Two things prevent
// that. The SDK's signer leaves out the parameters that url.ParseQuery refuses. And a "#", or a byte that needs
// escaping, could make S3 end the query string early.
func isSignable(query string) bool {
	_, err := url.ParseQuery(query)
	return err == nil && !strings.ContainsFunc(query, func(r rune) bool { return r <= ' ' || r > '~' || r == '#' })
}

// ownRequest builds the request for a write, and signs it with the node's own credentials. content supplies the body,
// before any aws-chunked encoding.
func (d *direct) ownRequest(ctx context.Context, w *object.Write, at *target, content *attempt) (*http.Request, error) {
	q := at.request.WithContext(ctx)
	q.Method, q.URL, q.Header = w.Method, writeURL(at, w), headerOf(w)
	if w.Source != nil {
		q.Header["X-Amz-Copy-Source"] = []string{copySource(w.Source)}
	}
	delete(q.Header, requestPayer) // the node's configuration, and not the client, decides who pays
	if payer := d.signed[requestPayer]; payer != nil {
		q.Header[requestPayer] = payer
	}
	hash := w.Hash
	q.ContentLength, q.Body = w.Length, http.NoBody
	switch {
	case w.Trailer != "":
		hash = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
		setChunkedBody(q, w, content, content.upload.checksum)
	case w.Length > 0:
		q.Body = io.NopCloser(content)
	}
	q.Header[payloadHash] = []string{hash}
	joinLines(q.Header)
	withTabs := replaceTabs(q.Header)
	err := d.sign(ctx, q, hash, at.region)
	maps.Copy(q.Header, withTabs)
	q.Header["User-Agent"] = []string{object.WriterAgent}
	q.URL.RawQuery = w.Query // restore the original query, which the signer has replaced by its canonical form
	return q, err
}

// joinLines puts the values of each header field on one line, which is the form that SigV4 signs. Ceph verifies only
// the last of several lines, and other stores read only the first.
func joinLines(h http.Header) {
	for name, values := range h {
		if len(values) > 1 {
			h[name] = []string{strings.Join(values, ",")}
		}
	}
}

// replaceTabs replaces the tabs in header values by spaces, and returns the original values of the changed fields.
// Stores such as MinIO treat a tab as a space when they verify a signature, and boto3 signs it that way. The SDK's
// signer would keep the tab.
func replaceTabs(h http.Header) (former http.Header) {
	former = http.Header{}
	for name, values := range h {
		if !slices.ContainsFunc(values, func(value string) bool { return strings.Contains(value, "\t") }) {
			continue
		}
		former[name], h[name] = values, make([]string, len(values))
		for i, value := range values {
			h[name][i] = strings.ReplaceAll(value, "\t", " ")
		}
	}
	return former
}

func headerOf(w *object.Write) http.Header {
	h := make(http.Header, len(w.Header))
	for _, f := range w.Header {
		h.Add(f.Name, f.Value)
	}
	return h
}

func copySource(key *object.Key) string {
	path := "/" + key.Bucket + "/" + httpbinding.EscapePath(key.Name, false)
	if key.Version != "" {
		path += "?versionId=" + url.QueryEscape(key.Version)
	}
	return path
}

// sign signs a request, unless the node has no credentials.
func (d *direct) sign(ctx context.Context, q *http.Request, hash, region string) error {
	if d.credentials == nil {
		return nil
	}
	keys, err := d.credentials.Retrieve(ctx)
	if err != nil {
		return fmt.Errorf("get credentials: %w", err)
	}
	if err := d.signer.SignHTTP(ctx, keys, q, hash, d.service, region, d.clockOfS3()); err != nil {
		return fmt.Errorf("sign request: %w", err)
	}
	return nil
}

// writeURL returns the URL of the object, or of the bucket.
func writeURL(at *target, w *object.Write) *url.URL {
	u := *at.request.URL
	u.RawQuery = w.Query
	if at.exact {
		return &u
	}
	if w.Key.Name == "" {
		u.Path, u.RawPath = bucketPath(u.Path), bucketPath(u.RawPath)
	} else {
		u.Path += w.Key.Name
		u.RawPath += httpbinding.EscapePath(w.Key.Name, false)
	}
	return &u
}

// bucketPath removes the trailing slash from a bucket's path, unless the path is just "/".
func bucketPath(path string) string {
	if len(path) > 1 {
		return strings.TrimSuffix(path, "/")
	}
	return path
}
