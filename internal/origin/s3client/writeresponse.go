package s3client

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/object"
)

// maxWriteAnswer limits the size of the response to a write, including leading whitespace. The largest response is that
// of DeleteObjects for 1,000 objects with names of 1,024 bytes.
const maxWriteAnswer = 4 << 20

var errLongAnswer = fmt.Errorf("an answer of more than %d bytes: %w", maxWriteAnswer, object.ErrBroken)

// xmlBlanks are the characters that XML ignores between tags.
const xmlBlanks = " \t\r\n"

// readWritten reads S3's response to a write.
func (x *exchange) readWritten(res *response, write *object.Write) (*object.Written, error) {
	c := x.client
	res.Body = &watchedBody{ReadCloser: res.Body, silence: &x.silence}
	if err := c.responses.refusalOfWrite(res, write); err != nil {
		return nil, err
	}
	if err := x.reserveRoom(); err != nil {
		return nil, err
	}
	w := &object.Written{Status: res.StatusCode, Header: res.Header}
	if write.Streams && res.ContentLength != 0 {
		w.Body, w.Length = &streamedBody{from: res.Body, exchange: x}, res.ContentLength
		return w, nil
	}
	if mayBeContent(write) {
		return x.readContent(res.Body, w)
	}
	var working func()
	if write.Working != nil && res.StatusCode == http.StatusOK {
		working = func() { write.Working(w.Header) }
	}
	document, err := x.readResult(res.Body, working)
	if err != nil {
		return nil, err
	}
	if err := errorAfter200(document); err != nil {
		return nil, fmt.Errorf("%w: %w", object.ErrAfter200, err)
	}
	if w.Document, err = c.view.ownNames(document, strings.Contains(write.Query, "encoding-type=url")); err != nil {
		return nil, fmt.Errorf("%w: %w", object.ErrBroken, err)
	}
	if write.Signed != nil && write.Method == http.MethodGet && write.Key.Name == "" {
		if s, err := scan(document, false); err == nil { // pass the response on even if it cannot be parsed
			w.Listing = &object.Listing{Bucket: write.Key.Bucket, Sent: x.start, Entries: s.entries(&c.view.View)}
		}
	}
	return w, nil
}

// mayBeContent reports whether S3's response may consist of bytes that an uploader has chosen, instead of XML that S3
// has written. That is possible for a GET of an object's sub-resource. Such a GET can return an annotation of the
// object, or the object itself if the store does not support the sub-resource.
func mayBeContent(write *object.Write) bool {
	query, _ := url.ParseQuery(write.Query) // ParseQuery returns the valid parameters despite an error
	return write.Method == http.MethodGet && write.Key.Name != "" && !query.Has("uploadId")
}

// readContent reads a response body into w.Document unchanged, even if the body begins with whitespace or looks like an
// error document.
func (x *exchange) readContent(from io.Reader, w *object.Written) (_ *object.Written, err error) {
	switch w.Document, err = io.ReadAll(io.LimitReader(from, maxWriteAnswer+1)); {
	case err != nil:
		return nil, sendError(err, x.silenced(err))
	case len(w.Document) > maxWriteAnswer:
		return nil, errLongAnswer
	}
	return w, nil
}

// refusalOfWrite returns the error that the status of a write's response indicates, or nil if the status is not an
// error.
func (k *responseChecker) refusalOfWrite(res *response, write *object.Write) error {
	switch status := res.StatusCode; {
	// Some stores send a 304 instead of a 412 if the condition of a copy is not met. Pass the 304 on.
	case status == http.StatusNotModified:
		return nil
	case write.Signed != nil:
		return k.refusalOfClient(res)
	case status == http.StatusFound, status == http.StatusSeeOther:
		// S3 may send these redirects after it has carried out the write, so do not report them as a refusal.
		return fmt.Errorf("%w: status %d. %s", object.ErrBroken, status, elsewhereMessage(res.Header, ""))
	}
	return k.refusal(res)
}

// readResult reads the XML document of a response. While S3 works on a slow write, it sends whitespace to keep the
// connection alive. readResult skips this whitespace, and calls the callback working whenever some arrives. working may
// be nil. If working is set, a response that has only the whitespace and no document is an error.
func (x *exchange) readResult(from io.Reader, working func()) ([]byte, error) {
	var text []byte
	for received := 0; ; {
		text = slices.Grow(text, bytes.MinRead)
		n, err := from.Read(text[len(text):cap(text)])
		text, received = bytes.TrimLeft(text[:len(text)+n], xmlBlanks), received+n
		waits := working != nil && received > 0 && isProlog(text)
		switch {
		case received > maxWriteAnswer:
			return nil, errLongAnswer
		case err == io.EOF && waits:
			return nil, fmt.Errorf("an answer that ends before its document: %w", object.ErrBroken)
		case err == io.EOF:
			return text, nil
		case err != nil:
			return nil, sendError(err, x.silenced(err))
		case waits:
			text = bytes.TrimRight(text, xmlBlanks)
			working()
		}
	}
}

// isProlog reports whether text is empty, or has only an XML declaration followed by whitespace.
func isProlog(text []byte) bool {
	if bytes.HasPrefix(text, []byte("<?xml")) {
		_, rest, complete := bytes.Cut(text, []byte("?>"))
		return complete && len(bytes.TrimLeft(rest, xmlBlanks)) == 0
	}
	return len(text) == 0
}

// watchedBody restarts the timeout for S3 before each read of a response body.
type watchedBody struct {
	io.ReadCloser
	silence *silence
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.silence.arm()
	return b.ReadCloser.Read(p)
}

// streamedBody is the body of a response that the node passes on as it arrives. Close ends the exchange.
type streamedBody struct {
	from     io.ReadCloser // the response body, wrapped in a watchedBody
	exchange *exchange
}

func (b *streamedBody) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	b.exchange.silence.disarm()      // time spent waiting for a slow client must not count against S3's timeout
	if err != nil && err != io.EOF { //nolint:errorlint // an error that wraps io.EOF is no regular end
		err = sendError(err, b.exchange.silenced(err))
	}
	return n, err
}

func (b *streamedBody) Close() error {
	defer b.exchange.cancel(nil)
	return b.from.Close()
}
