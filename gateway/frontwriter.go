package gateway

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httputil"
	"strconv"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// writer sends one answer on a Front's connection. It sends a small answer in one write when it is
// complete, and otherwise the head together with the first piece of the body.
type writer struct {
	conn   *frontConn
	buffer *[bundleBuffer]byte
	head   []byte // unsent bytes: the head, and a small body; in buffer if they fit
}

// begin builds the head of an answer. last closes the connection after it.
func (w *writer) begin(c *frontConn, x *serve.Exchange, last bool) {
	w.conn, w.buffer = c, c.front.bundles.get()
	c.out.start(c.front.gateway, x, c.out.cut)
	head := x.AppendHeader(appendStatus(w.buffer[:0], x.Status), c.front.date.at(x.MadeAt()))
	if last {
		head = append(head, "Connection: close\r\n"...)
	}
	if x.Length() < 0 {
		head = append(head, "Transfer-Encoding: chunked\r\n"...)
	}
	head = append(head, "\r\n"...)
	w.head = head
}

// sendBody sends the body of a response, in chunks if its length is unknown.
func (w *writer) sendBody(x *serve.Exchange) error {
	if x.Length() >= 0 {
		return x.Send(x.Context(), w.client())
	}
	if err := x.Send(x.Context(), chunkWriter{httputil.NewChunkedWriter(w), w}); err != nil {
		return err
	}
	_, err := w.Write([]byte("0\r\n\r\n"))
	return err
}

// chunkWriter writes chunks (RFC 9112 §7.1) to a writer that it can flush.
type chunkWriter struct {
	io.Writer
	http.Flusher
}

// client returns the writer for the body. Only without TLS can it send pieces of files.
func (w *writer) client() io.Writer {
	if w.conn.secure == nil {
		return plainWriter{w}
	}
	return w
}

// end sends the unsent bytes and releases the buffer.
func (w *writer) end() error {
	var err error
	if len(w.head) > 0 {
		_, err = w.send(nil, object.Span{})
	}
	err = cmp.Or(err, w.conn.out.restoreLimit())
	w.conn.out.reader.Detach() // TLS also writes between answers
	w.conn.front.bundles.pool.Put(w.buffer)
	w.conn, w.buffer, w.head = nil, nil, nil
	return err
}

func (w *writer) Write(b []byte) (int, error) {
	if len(w.head) > 0 && len(w.head)+len(b) <= cap(w.head) {
		w.head = append(w.head, b...)
		return len(b), nil
	}
	most := len(b) // without TLS, the socket shortens a piece only if it has to wait
	if w.conn.secure != nil && len(b) > serve.SmallBufferBytes {
		records := &w.conn.front.gateway.records
		most = records.enter()
		defer records.leave()
	}
	written := 0
	for written < len(b) {
		n, err := w.send(b[written:min(len(b), written+most)], object.Span{})
		written += int(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// WriteString saves the copy that io.WriteString would make of a short text, such as an error document.
func (w *writer) WriteString(s string) (int, error) {
	if len(w.head) > 0 && len(w.head)+len(s) <= cap(w.head) {
		w.head = append(w.head, s...)
		return len(s), nil
	}
	return w.Write([]byte(s))
}

// Flush sends the unsent bytes without waiting for the rest of a small body.
func (w *writer) Flush() {
	if len(w.head) > 0 {
		_, _ = w.send(nil, object.Span{}) // the next write returns the error
	}
}

// send sends the unsent bytes, then b or the span. It returns how many bytes of b and the span were
// sent.
func (w *writer) send(b []byte, span object.Span) (int64, error) {
	head := w.head
	w.head = nil
	if w.conn.secure != nil {
		return w.conn.secure.write(head, b)
	}
	n, err := w.conn.out.write(head, b, span)
	return max(0, n-int64(len(head))), err
}

// plainWriter is a writer without TLS, which can send pieces of files.
type plainWriter struct{ *writer }

// WriteSpan lets Exchange.Send send from files. It returns after it had to wait for the client, so that the file is
// checked again before more is sent.
func (w plainWriter) WriteSpan(span object.Span) (int64, error) { return w.send(nil, span) }

func appendStatus(dst []byte, status int) []byte {
	dst = append(dst, "HTTP/1.1 "...)
	switch status {
	case http.StatusOK:
		return append(dst, "200 OK\r\n"...)
	case http.StatusNotModified:
		return append(dst, "304 Not Modified\r\n"...)
	}
	dst = append(strconv.AppendInt(dst, int64(status), 10), ' ')
	return append(append(dst, http.StatusText(status)...), "\r\n"...)
}
