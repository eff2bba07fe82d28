package sigv4

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

// Payload is the body of a request, without the encoding "aws-chunked".
type Payload struct {
	// Body returns Length bytes. The last byte comes only after the end of the body is seen and all signatures of
	// chunks are verified, so that S3 never receives all of a body that was too long or was changed on the way.
	Body   io.Reader
	Length int64
	// Hash is the X-Amz-Content-Sha256 with which to send the body to S3: its SHA-256, which S3 verifies, or
	// UNSIGNED-PAYLOAD.
	Hash string
	// Trailer names the header field with a checksum that the client sends after the body; "" for none.
	Trailer string

	chunks *chunkReader // nil if the body is not encoded
}

// TrailerValue returns the value of the Trailer. It is known when Body has returned its last byte.
func (p *Payload) TrailerValue() string {
	if p.chunks == nil {
		return ""
	}
	return p.chunks.trailer
}

// OpenPayload returns the body of a request that was allowed, whatever its scheme. s verifies the signatures of chunks;
// if it is nil, such a body is refused. The arguments and errors are those of auth.Guard.Payload.
func OpenPayload(s *Verifier, r *authn.Request, body io.Reader, length int64) (*Payload, error) {
	signed, err := parseSigned(r, s.AcceptsSessions())
	if err != nil {
		return nil, err
	}
	if signed != nil && s != nil {
		return s.payload(r, signed, body, length)
	}
	form, err := presignedPayload(r, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBody, err)
	}
	return decodePayload(r, form, nil, body, length)
}

// The values of X-Amz-Content-Sha256 for bodies with the encoding "aws-chunked" (S3 API reference, "Signature
// Calculations for the Authorization Header: Transferring Payload in Multiple Chunks").
const (
	signedChunks          = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedChunksTrailer   = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	unsignedChunksTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

// payload returns the body of a signed request.
func (s *Verifier) payload(r *authn.Request, signed *signedRequest, body io.Reader, length int64) (*Payload, error) {
	if signed.payload != signedChunks && signed.payload != signedChunksTrailer {
		return decodePayload(r, signed.payload, nil, body, length)
	}
	key, err := s.keyOf(signed)
	if err != nil {
		return nil, err
	}
	scope := string(signed.appendScope(appendLines(nil, signed.timestamp)))
	return decodePayload(r, signed.payload, &chunkSignatures{
		key: s.derived.of(key, signed).key, scope: scope, last: signed.given,
	}, body, length)
}

// decodePayload returns a body in the given form, which is a value of X-Amz-Content-Sha256. signatures verifies
// signed chunks.
func decodePayload(
	r *authn.Request, form string, signatures *chunkSignatures, body io.Reader, length int64,
) (*Payload, error) {
	b, err := s3api.ParseBody(length, form, r.Header.Values("X-Amz-Decoded-Content-Length"))
	switch {
	case err != nil:
		return nil, err
	case length == 0 && len(form) != len(EmptyPayload):
		return &Payload{Body: strings.NewReader(""), Hash: EmptyPayload}, nil
	case !b.IsEncoded:
		return &Payload{Body: b.Checked(body), Length: b.Length, Hash: form}, nil
	case form != unsignedChunksTrailer && signatures == nil:
		return nil, fmt.Errorf("%w: its chunks are signed, but the request is not", ErrBody)
	}
	c := newChunkReader(body, b.Length)
	c.signatures = signatures
	p := &Payload{Body: c, Length: b.Length, Hash: unsignedPayload, chunks: c}
	if form != signedChunks {
		if p.Trailer, err = trailerOf(r); err != nil {
			return nil, err
		}
		c.expected = strings.ToLower(p.Trailer)
	}
	return p, nil
}

// EmptyPayload is the X-Amz-Content-Sha256 of a request without a body.
const EmptyPayload = emptySum

// ErrBody says that a body is not what its header announces. The others are ErrBody too.
var (
	ErrBody     = errors.New("malformed body")
	ErrLength   = fmt.Errorf("%w: it does not have the announced length", ErrBody)
	ErrChecksum = fmt.Errorf("%w: the trailer has no checksum", ErrBody)
	ErrTrailer  = fmt.Errorf("%w: the trailer is not the announced one", ErrBody)
)

// trailerOf returns the name in X-Amz-Trailer; "" if there is none. S3 knows only checksums as trailers.
func trailerOf(r *authn.Request) (string, error) {
	if len(r.Header.Values("X-Amz-Trailer")) == 0 {
		return "", nil
	}
	name, err := authn.OnlyValue("X-Amz-Trailer", r.Header.Values("X-Amz-Trailer"))
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrBody, err)
	}
	if !strings.HasPrefix(strings.ToLower(name), "x-amz-checksum-") || strings.ContainsAny(name, ", \t") {
		return "", fmt.Errorf("%w: X-Amz-Trailer names no checksum", ErrBody)
	}
	return name, nil
}
