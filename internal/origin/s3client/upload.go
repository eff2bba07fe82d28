package s3client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"rookery/internal/object"
)

// maxIgnoredBody limits the body of a request that S3 may carry out without reading the body (see ignoresBody).
const maxIgnoredBody = 8 << 10

var (
	errLongBody    = errors.New("the body is longer than announced")
	errClientLeft  = errors.New("the client has left")
	errChecksum    = errors.New("the checksum after the body does not have its length")
	errIgnoredBody = &object.OriginError{
		Status: http.StatusBadRequest, Code: "MaxMessageLengthExceeded", Message: "Your request was too big.",
	}
)

// upload is the body of a write, shared by all attempts to send it. It withholds the last bytes from S3 until the
// client's body has ended without an error and at its announced length. S3 therefore never receives all of a faulty
// body.
type upload struct {
	w     *object.Write
	keeps bool // every attempt can read the body from its start
	// failure wraps object.ErrUpload. It is atomic because RoundTrip may return while another goroutine still reads.
	failure atomic.Pointer[error]

	// lock guards the fields below. An attempt that has ended may still hold the lock while waiting for the client's
	// next bytes.
	lock  chan struct{}
	from  io.Reader
	left  int64 // -1 if unknown
	kept  []byte
	end   error  // io.EOF or the failure; nil until the body has ended
	trail string // the checksum after the body
}

// openUpload returns the body of a write. The caller calls free when S3 has answered.
func (c *Client) openUpload(w *object.Write) (u *upload, free func(), err error) {
	u = &upload{w: w, lock: make(chan struct{}, 1), from: cmp.Or[io.Reader](w.Body, http.NoBody), left: w.Length}
	if w.Length == 0 || ignoresBody(w) {
		return u, func() {}, u.readAhead()
	}
	if w.Length > 0 && w.Length < expectFrom {
		if free, ok := c.reserve(w.Key.Bucket, w.Length); ok {
			u.keeps, u.kept = true, make([]byte, 0, w.Length)
			return u, free, nil
		}
	}
	return u, func() {}, nil
}

// ignoresBody reports whether S3 may carry out a write as soon as it has the header: a deletion, a copy, or the start
// of an upload in parts.
func ignoresBody(w *object.Write) bool {
	takesBody := w.Method == http.MethodPut || w.Method == http.MethodPost
	if !takesBody || w.Source != nil {
		return true
	}
	isSource := func(name string) bool { return strings.EqualFold(name, "X-Amz-Copy-Source") }
	query, _ := url.ParseQuery(w.Query) // ParseQuery returns the valid parameters despite an error
	for name := range query {
		if name == "uploads" || isSource(name) {
			return true
		}
	}
	return slices.ContainsFunc(w.Header, func(f object.Field) bool { return isSource(f.Name) })
}

// readAhead reads and checks the whole body before the request is sent. It is for writes that S3 would carry out even
// if the body were cut short.
func (u *upload) readAhead() error {
	u.keeps = true
	var piece [512]byte
	for u.end == nil {
		if _, _ = u.readAt(piece[:], int64(len(u.kept))); len(u.kept) > maxIgnoredBody { // u.end has the error
			return errIgnoredBody
		}
	}
	return u.failed()
}

// failed returns the error that has occurred in reading the client's body, or nil if there has been none so far.
func (u *upload) failed() error {
	if err := u.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// checksum returns the value of the trailer. It may be called only after the last byte has been read.
func (u *upload) checksum() string { return u.trail }

// readAt reads the body from offset, which is how much the calling attempt has read so far. Unless the body is kept in
// memory, only one attempt may read.
func (u *upload) readAt(p []byte, offset int64) (int, error) {
	u.lock <- struct{}{}
	defer func() { <-u.lock }()
	switch {
	case offset < int64(len(u.kept)):
		return copy(p, u.kept[offset:]), nil
	case u.end != nil:
		return 0, u.end
	}
	n, err := u.readChecked(p)
	if errors.Is(err, io.EOF) && u.w.ClientLeft != nil && u.w.ClientLeft() { // the close arrives after the last byte
		err = errClientLeft
	}
	if err != nil && err != io.EOF { //nolint:errorlint // an error that wraps io.EOF is a failure, not the end
		failure := fmt.Errorf("%w: %w", object.ErrUpload, err)
		u.failure.Store(&failure)
		n, err = 0, failure
	}
	if u.end = err; u.keeps {
		u.kept = append(u.kept, p[:n]...)
	}
	return n, err
}

// readChecked reads from the client. It returns the last bytes together with io.EOF or with another error.
func (u *upload) readChecked(p []byte) (n int, err error) {
	if u.left < 0 {
		return u.from.Read(p)
	}
	if u.left > 0 {
		n, err = u.from.Read(p[:min(int64(len(p)), u.left)])
		u.left -= int64(n)
	}
	if u.left == 0 && err == nil {
		if _, err = io.ReadFull(u.from, make([]byte, 1)); err == nil {
			err = errLongBody
		}
	}
	if err != io.EOF {
		return n, err
	}
	switch {
	case u.left > 0:
		err = io.ErrUnexpectedEOF
	case u.w.Trailer != "" && u.w.Signed == nil:
		if u.trail = u.w.TrailerValue(); len(u.trail) != checksumLength(u.w.Trailer) {
			err = errChecksum
		}
	}
	return n, err
}
