package s3api

import (
	"errors"
	"io"
	"strconv"
	"strings"
)

// Body describes the body of a request. It is the only source of a body's length.
type Body struct {
	// Length is the size of the content, without the encoding "aws-chunked". It is never negative.
	Length int64
	// Sent is the size of the body as it is sent; -1 if it is encoded and the client has not announced that size.
	Sent int64
	// IsEncoded says that the body has the encoding "aws-chunked".
	IsEncoded bool
}

// ParseBody decides the length of a body. sent is the length by HTTP's rules, -1 if unknown. hash is the value of
// X-Amz-Content-Sha256 and decoded are the values of X-Amz-Decoded-Content-Length. The error is an *Error: there is no
// length, or there are two.
func ParseBody(sent int64, hash string, decoded []string) (Body, error) {
	b := Body{Length: sent, Sent: sent, IsEncoded: sent != 0 && strings.HasPrefix(hash, "STREAMING-")}
	if len(decoded) == 0 && sent >= 0 && !b.IsEncoded {
		return b, nil
	}
	if len(decoded) != 1 {
		return Body{}, ErrLengthNeeded
	}
	length, err := strconv.ParseUint(decoded[0], 10, 63)
	b.Length = int64(length)
	switch {
	case err != nil:
		return Body{}, ErrLengthNeeded
	case sent >= 0 && sent < b.Length, sent > b.Length && !b.IsEncoded:
		return Body{}, ErrWrongLength
	case !b.IsEncoded:
		b.Sent = b.Length
	}
	return b, nil
}

// Checked returns a reader for the body as it was sent. It fails with an *Error if the content has another length than
// b.Length. It returns the last byte of the content only after it has seen the end, so S3 never gets all of a body
// that was wrong.
func (b Body) Checked(from io.Reader) io.Reader {
	if b.IsEncoded {
		return newFramedReader(from, b.Length)
	}
	return &exactReader{from: from, left: b.Length}
}

// exactReader checks the length of a body that is not encoded.
type exactReader struct {
	from io.Reader
	left int64
	err  error // the first error, which all later reads return too
}

func (r *exactReader) Read(p []byte) (n int, err error) {
	if r.err != nil || len(p) == 0 {
		return 0, r.err
	}
	if r.left > 0 {
		n, err = r.from.Read(p[:min(int64(len(p)), r.left)])
		r.left -= int64(n)
	}
	switch {
	case r.left == 0 && err == nil:
		err = atEnd(r.from)
	case r.left > 0 && errors.Is(err, io.EOF):
		err = ErrWrongLength
	}
	if r.err = err; err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	return n, err
}

// atEnd returns io.EOF if nothing follows.
func atEnd(from io.Reader) error {
	_, err := io.ReadFull(from, make([]byte, 1))
	if err == nil {
		return ErrWrongLength
	}
	return err
}
