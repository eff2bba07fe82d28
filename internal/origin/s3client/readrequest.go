package s3client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"uuid"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/obs/trace"
	"rookery/internal/s3api"
)

// This file has the methods with which a read implements roundtrip.Request. It writes its request line and header
// directly as bytes, without a URL or a header map.

// readRoute says where and how the current HTTP request of a read is sent.
type readRoute struct {
	direct   *direct
	at       *target
	encoding string      // the value of Accept-Encoding
	keys     Credentials // zero if the request is not signed
}

// prepare gets the credentials, and checks that no value can break the request's header.
func (r *read) prepare() error {
	if r.direct.credentials != nil && !r.isUnsigned {
		keys, err := r.retrieveKeys()
		if err != nil {
			return fmt.Errorf("get credentials: %w", err)
		}
		r.keys = keys
	}
	for _, value := range [...]string{r.IfMatch, r.IfNoneMatch, r.keys.AccessKey, r.keys.SessionToken, r.at.region} {
		if !httpguts.ValidHeaderFieldValue(value) {
			return errors.New("an ETag, the region or the credentials contain a control character")
		}
	}
	return nil
}

// retrieveKeys returns the node's credentials. It starts the request's timer only if it may have to wait for them.
func (r *read) retrieveKeys() (Credentials, error) {
	if cache, ok := r.direct.credentials.(keyCache); ok {
		if keys, isValid := cache.cached(); isValid {
			return keys, nil
		}
	}
	keys, err := r.direct.credentials.Retrieve(r.StartTimer())
	return credentialsOf(&keys), err
}

// AppendTo implements roundtrip.Request. The signature leaves out Accept-Encoding, because front ends change it.
func (r *read) AppendTo(head []byte) []byte {
	d := r.direct
	head = appendAll(head, r.method, " ")
	start := len(head)
	head = r.appendTarget(head)
	covered := signedParts{method: r.method, target: head[start:], payloadHash: d.fixedFields.payloadHash}
	head = append(head, " HTTP/1.1\r\n"...)

	fields := r.appendSignedFields(make([]signedField, 0, 10))
	if r.keys.AccessKey == "" {
		head = appendFields(head, fields)
	} else {
		scope := signingScope{secret: r.keys.SecretKey, region: r.at.region, service: d.service}
		head = d.readSigner.keyFor(scope, d.clockOfS3()).appendSigned(head, covered, fields, &r.keys)
	}
	head = appendInvocationID(appendAll(head, d.fixedFields.unsignedLines, invocation, ": "))
	return appendAll(head, "\r\n", acceptEncoding, ": ", r.encoding, "\r\n\r\n")
}

// appendTarget appends the path and the query, both in the canonical form for signing. S3 expects the name to be
// escaped exactly once, and the path not to be cleaned.
func (r *read) appendTarget(head []byte) []byte {
	head = append(head, r.at.request.URL.RawPath...)
	if !r.at.exact {
		head = s3api.AppendPath(head, r.Key.Name)
	}
	separator := "?"
	if part := r.part(); part != 0 {
		head, separator = strconv.AppendInt(append(head, "?partNumber="...), int64(part), 10), "&"
	}
	if r.Key.Version != "" {
		head = appendAll(head, separator, "versionId=", strings.ReplaceAll(url.QueryEscape(r.Key.Version), "+", "%20"))
	}
	return head
}

// appendSignedFields appends the header fields that the signature must cover, except for those that the signer adds.
func (r *read) appendSignedFields(fields []signedField) []signedField {
	for _, f := range [...]signedField{
		{"host", r.at.host}, {"if-match", r.IfMatch}, {"if-none-match", r.IfNoneMatch}, {"range", r.ranged()},
	} {
		if f.value != "" {
			fields = append(fields, f)
		}
	}
	if r.IsWhole() {
		fields = append(fields, signedField{"x-amz-checksum-mode", enabled})
	}
	return append(fields, r.direct.fixedFields.signed...)
}

// startSpan returns the span for a request on a connection of the pool, or nil if the read is not traced.
func (r *read) startSpan() *trace.Span {
	span := trace.Send(r.caller, r.method)
	if span != nil {
		traceRequest(span, r.method, r.at.urlOf(r.Key.Name), r.ranged())
	}
	return span
}

// sendByProxy hands the encoded request to net/http, which can use proxies.
func (r *read) sendByProxy(ctx context.Context) (*http.Response, error) {
	q, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(r.AppendTo(nil))))
	if err != nil {
		return nil, errors.New("the request is malformed") // err may quote the credentials
	}
	q.URL.Scheme, q.URL.Host, q.RequestURI = r.at.request.URL.Scheme, r.at.request.URL.Host, ""
	return r.direct.http.Do(q.WithContext(ctx))
}

// fixedFields holds the header fields that are the same in all of a bucket's reads.
type fixedFields struct {
	signed        []signedField
	unsignedLines string
	payloadHash   string
}

func newFixedFields(signed, unsigned http.Header) fixedFields {
	var lines strings.Builder
	_ = unsigned.Write(&lines) // a strings.Builder does not fail
	h := fixedFields{unsignedLines: lines.String(), payloadHash: signed.Get(payloadHash)}
	for name, values := range signed {
		h.signed = append(h.signed, signedField{strings.ToLower(name), strings.Join(values, ",")})
	}
	return h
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

// appendInvocationID appends a random UUID (RFC 9562 §5.4). The id is no secret, so it need not come from crypto/rand,
// which takes a system call on older kernels.
func appendInvocationID(head []byte) []byte {
	var id uuid.UUID
	binary.BigEndian.PutUint64(id[:8], rand.Uint64())
	binary.BigEndian.PutUint64(id[8:], rand.Uint64())
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // the version and the variant
	head, _ = id.AppendText(head)                   // it does not fail
	return head
}
