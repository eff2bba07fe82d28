package s3client

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"uuid"

	"rookery/internal/obs/trace"
	"rookery/internal/s3api"
)

// This file is the fast path for plain reads. A read is plain if it names neither a version nor a part, and all its
// header fields are already in the canonical form for signing. Most reads are plain. The fast path writes the request
// line and the header fields directly as bytes. That avoids building a URL and a header map, which net/http would check
// and sort. All other requests are left to net/http and the SDK's signer.

// plainRead holds the parts of a read that its signature covers.
type plainRead struct {
	method, payloadHash string
	path                []byte // the URL's path, percent-encoded
	fields              []signedField
}

// plainForm holds the header fields that are the same in all of a bucket's reads on the fast path (see sendPlain).
type plainForm struct {
	fields      []signedField
	payloadHash string
	lines       string // the unsigned fields, already encoded as header lines
}

// newPlainForm prepares a bucket's constant header fields for sendPlain. It returns nil if the signed fields are not
// already in the canonical form that the signature needs.
func newPlainForm(signed, unsigned http.Header) *plainForm {
	form := &plainForm{payloadHash: signed.Get(payloadHash)}
	for name, values := range signed {
		isKnown := name == payloadHash || name == requestPayer
		if !isKnown || len(values) != 1 || !isVisible(values[0]) {
			return nil
		}
		form.fields = append(form.fields, signedField{strings.ToLower(name), values[0]})
	}
	var lines bytes.Buffer
	_ = unsigned.Write(&lines) // a bytes.Buffer does not fail
	form.lines = lines.String()
	return form
}

// isVisible reports whether a text has only visible ASCII characters.
func isVisible(text string) bool {
	for i := range len(text) {
		if text[i] <= ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}

// hostOf returns the value of the Host header for requests to a target. isPlain is false if net/http or the SDK's
// signer would rewrite the value, for example to remove a default port.
func hostOf(at *target) (host string, isPlain bool) {
	host = cmp.Or(at.request.Host, at.request.URL.Host)
	hasDefaultPort := strings.HasSuffix(host, ":80") || strings.HasSuffix(host, ":443") || strings.HasSuffix(host, ":")
	return host, isVisible(host) && !strings.Contains(host, "%") && !hasDefaultPort
}

// isPlain reports whether sendPlain can encode a read itself, without net/http and the SDK's signer. isPlain does not
// look at the node's credentials; appendPlain checks later that they are suitable too.
func (d *direct) isPlain(ctx context.Context, r *request, at *target) bool {
	_, isPlainHost := hostOf(at)
	return d.plainForm != nil && isPlainHost && !at.exact &&
		r.Key.Version == "" && r.part() == 0 && isVisible(r.IfMatch) && isVisible(r.IfNoneMatch) &&
		!trace.IsTraced(ctx) && d.pool.IsDirect(at.request)
}

// headBytes is the size of the buffer for a read's request line and header fields. It is large enough for a long object
// name and a session token.
const headBytes = 8 << 10

var headBuffers = sync.Pool{New: func() any { return new([headBytes]byte) }}

// sendPlain is the fast path that encodes, signs and sends a read without net/http's request writer and the SDK's
// signer. If the read does not qualify (see isPlain), sendPlain returns neither a response nor an error.
func (d *direct) sendPlain(ctx context.Context, r *request, at *target, encodings []string) (*http.Response, error) {
	if !d.isPlain(ctx, r, at) {
		return nil, nil //nolint:nilnil // see above
	}
	buffer := headBuffers.Get().(*[headBytes]byte)
	defer headBuffers.Put(buffer)
	head, err := d.appendPlain(ctx, buffer[:0], r, at)
	if head == nil {
		return nil, err
	}
	head = appendAll(head, d.plainForm.lines, invocation, ": ", uuid.NewV4().String(), "\r\n")
	head = appendAll(head, acceptEncoding, ": ", encodings[0], "\r\n\r\n")
	q := at.request.WithContext(ctx)
	q.Method = r.method
	res, err := resend(q, func() (*http.Response, error) { return d.pool.SendHead(q, head) })
	if err != nil {
		return nil, fmt.Errorf("%s object: %w", r.method, err)
	}
	if isRedirect(res.StatusCode) { // a redirect's Location is relative to the object's URL, so fill in that URL
		q.URL = d.url(r, at)
	}
	return res, nil
}

// appendPlain appends the request line, the signed header fields and the signature of a read to head. It returns nil
// after an error. It also returns nil, without an error, if the credentials are not in the canonical form for signing.
func (d *direct) appendPlain(ctx context.Context, head []byte, r *request, at *target) ([]byte, error) {
	read := plainRead{method: r.method, payloadHash: d.plainForm.payloadHash}
	head = appendAll(head, r.method, " ")
	start := len(head)
	head = s3api.AppendPath(append(head, at.request.URL.RawPath...), r.Key.Name)
	read.path = head[start:]
	head = append(head, " HTTP/1.1\r\n"...)

	host, _ := hostOf(at)
	read.fields = append(make([]signedField, 0, 10), signedField{"host", host})
	read.fields = append(read.fields, signedField{"if-match", r.IfMatch}, signedField{"if-none-match", r.IfNoneMatch})
	read.fields = append(read.fields, signedField{"range", r.ranged()})
	read.fields = slices.DeleteFunc(read.fields, func(f signedField) bool { return f.value == "" })
	if read.fields = append(read.fields, d.plainForm.fields...); r.IsWhole() {
		read.fields = append(read.fields, signedField{"x-amz-checksum-mode", enabled})
	}
	if d.credentials == nil {
		return appendFields(head, read.fields), nil
	}
	keys, err := d.credentials.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("get credentials: %w", err)
	}
	if !isVisible(keys.SessionToken) || !isVisible(keys.AccessKeyID) || !isVisible(at.region) {
		return nil, nil
	}
	scope := signingScope{region: at.region, service: d.service}
	return d.readSigner.appendSigned(head, &read, &keys, scope, d.clockOfS3()), nil
}

// appendFields appends one header line for each field. It capitalizes the field names as net/http would.
func appendFields(head []byte, fields []signedField) []byte {
	for _, f := range fields {
		start := len(head)
		head = append(head, f.name...)
		for i := start; i < len(head); i++ {
			beginsWord := i == start || head[i-1] == '-'
			if beginsWord && head[i] >= 'a' {
				head[i] -= 'a' - 'A'
			}
		}
		head = appendAll(head, ": ", f.value, "\r\n")
	}
	return head
}
