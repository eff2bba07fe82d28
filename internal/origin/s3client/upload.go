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
	keeps bool // the body is kept in memory, so every attempt can read it from its start
	// failure is the error from reading the client's body, and wraps object.ErrUpload. It is atomic because RoundTrip
	// may return while another goroutine is still reading the body.
	failure atomic.Pointer[error]

	// lock guards the fields below. An attempt that has ended may still hold the lock while waiting for the client's
	// next bytes.
	lock  chan struct{}
	from  io.Reader
	left  int64 // how many bytes the client has yet to send; -1 if unknown
	kept  []byte
	end   error  // how the body ended: io.EOF or an error; nil until the body has ended
	trail string // the trailing checksum that the client sent after the body
}

// openUpload returns the body of a write. The caller must call free once S3 has responded, to release the memory that
// buffers the body.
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

// ignoresBody reports whether S3 may carry out a write as soon as it has the request's header, without reading the
// body. That applies to a deletion, a copy, and the start of a multipart upload.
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
		// readAt also stores its error in u.end, so its results can be ignored here.
		if _, _ = u.readAt(piece[:], int64(len(u.kept))); len(u.kept) > maxIgnoredBody {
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

// readAt reads the body from offset, which is how many bytes the calling attempt has read so far. Several attempts may
// read only if the body is kept in memory.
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
	// A client's close arrives after its last byte. So check at the end of the body whether the client has left.
	if errors.Is(err, io.EOF) && u.w.ClientLeft != nil && u.w.ClientLeft() {
		err = object.ErrClientLeft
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

// readChecked reads from the client, and checks the lengths of the body and of its trailing checksum. The call that
// returns the last bytes also returns the result of these checks: io.EOF or another error.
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
