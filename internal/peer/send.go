package peer

import (
	"errors"
	"time"

	"rookery/internal/object"
)

// parcel holds the data for one call of send.
type parcel struct {
	frames             []byte
	clearFrom, clearTo int         // range of the bytes in frames that are sent outside of TLS
	span               object.Span // a range of a file, which is sent outside of TLS after frames
	// beforeRead says that the same goroutine will read the next request right after send. The write may then be held
	// back until that read (see link.hold).
	beforeRead bool
}

// send writes whole frames. It combines their TLS records into one system call, whereas crypto/tls would make one call
// per record. If the write fails, send closes the connection at once; otherwise the next keep-alive frame could block
// on the same connection for another StallTimeout.
func (s *session) send(p parcel) (err error) {
	s.writing <- struct{}{}
	defer s.written()
	defer func() {
		if err != nil {
			s.abort()
		}
	}()
	// Encrypt a frame only now that it is certain to be sent. Each side derives the nonces by counting the encrypted
	// pieces. If a frame were encrypted and then dropped after an error, the two counts would differ, and the client
	// could not decrypt later frames.
	if s.sealer != nil && p.clearTo > 0 {
		if err := s.sealer.seal(p.frames[p.clearFrom-frameTags-headerBytes : p.clearTo]); err != nil {
			return err
		}
	}
	within := s.server.opts.StallTimeout
	if len(p.frames) <= recordBytes && p.clearTo == 0 && p.span.Length == 0 {
		if p.beforeRead && s.link.hold(len(p.frames)) {
			s.keepalive.due = time.Time{}
			_, err = s.frameConn.Write(p.frames)
			return err
		}
		return s.frameConn.send(p.frames, within)
	}
	if len(p.frames) > bufferBytes {
		return s.sendBulk(p, within)
	}
	return s.sendGathered(p, within)
}

// sendGathered sends frames that fit into a large buffer. It copies both the TLS records and the bytes that bypass TLS
// into that buffer, and then writes the buffer at once.
func (s *session) sendGathered(p parcel, within time.Duration) error {
	buf := s.server.buffers.Large()
	defer s.server.buffers.Put(buf)
	s.below.Gather(buf)
	err := s.frameConn.send(p.frames[:p.clearFrom], within)
	if err == nil && p.clearTo > 0 {
		_, err = s.below.Write(p.frames[p.clearFrom:p.clearTo])
	}
	if err == nil {
		_, err = s.frameConn.Write(p.frames[p.clearTo:])
	}
	if err == nil && p.span.Length > 0 {
		return s.flushWith(nil, p.span, within)
	}
	if flushed := s.below.Flush(); err == nil {
		err = flushed
	}
	return err
}

// sendBulk sends frames with a large amount of data outside of TLS, without copying that data.
func (s *session) sendBulk(p parcel, within time.Duration) error {
	buf := s.server.buffers.Small()
	defer s.server.buffers.Put(buf)
	s.below.Gather(buf)
	err := s.frameConn.send(p.frames[:p.clearFrom], within)
	err = errors.Join(err, s.flushWith(p.frames[p.clearFrom:p.clearTo], object.Span{}, within))
	if err == nil && p.clearTo < len(p.frames) {
		err = s.frameConn.send(p.frames[p.clearTo:], within)
	}
	return err
}

// flushWith writes the bytes that s.below has buffered, followed by either the bytes in the argument more or the file
// range in span. Afterwards the caller may reuse the buffer that it passed to s.below.Gather. The timeout within
// applies to each wait for the other side to accept more bytes.
func (s *session) flushWith(more []byte, span object.Span, within time.Duration) error {
	extend := func() { _ = s.link.SetWriteDeadline(time.Now().Add(within)) } // it fails only on a closed connection
	return s.below.FlushBy(func(waiting []byte) error {
		_, err := s.link.Send(span.After(waiting, more), extend)
		return err
	})
}
