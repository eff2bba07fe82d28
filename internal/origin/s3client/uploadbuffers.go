package s3client

import (
	"crypto/tls"
	"errors"
	"io"
	"slices"
	"sync"

	"rookery/internal/lib/sockets"
)

// net/http copies a request body in pieces of 32 KiB, and TLS writes each piece with two system calls. Those calls
// would take half the time of an upload. So the connections to S3 copy bodies themselves, in larger pieces.

const (
	smallPiece = 32 << 10
	largePiece = 256 << 10
	hugePiece  = 1 << 20
	// largePieceRecords is a buffer size that holds largePiece bytes after TLS encryption, which adds a header and an
	// authentication tag to each record.
	largePieceRecords = largePiece + 4<<10
	// maxLargeUploads and maxHugeUploads limit how many uploads of one Client use such pieces at once. With TLS, their
	// buffers then take about 12 MiB in total. Further uploads use smaller pieces.
	maxLargeUploads = 16
	maxHugeUploads  = 4
)

var (
	smallPieces = sync.Pool{New: func() any { return new(make([]byte, smallPiece)) }}
	largePieces = sync.Pool{New: func() any { return new(make([]byte, largePieceRecords)) }}
	hugePieces  = sync.Pool{New: func() any { return new(make([]byte, hugePiece)) }}
)

// pieces is one size of the pieces in which a Client copies bodies. Safe for concurrent use.
type pieces struct {
	bytes   int
	buffers *sync.Pool    // of *[]byte
	larger  *pieces       // nil for the largest size
	uploads chan struct{} // a semaphore for the uploads that use this size; nil for the smallest size
}

// newPieces returns the smallest size. The arguments limit the uploads that use the other two.
func newPieces(largeUploads, hugeUploads int) *pieces {
	huge := &pieces{bytes: hugePiece, buffers: &hugePieces, uploads: make(chan struct{}, hugeUploads)}
	large := &pieces{bytes: largePiece, buffers: &largePieces, larger: huge, uploads: make(chan struct{}, largeUploads)}
	return &pieces{bytes: smallPiece, buffers: &smallPieces, larger: large}
}

// copy copies a body. It uses larger pieces only while the client sends fast enough to fill a smaller one with each
// read.
func (s *pieces) copy(write func([]byte) error, from io.Reader) (int64, error) {
	written, err := s.copyWhile(0, write, from)
	if err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is a failure, not the end
		err = nil
	}
	return written, err
}

// copyWhile copies until a read fails, or returns less than least bytes.
func (s *pieces) copyWhile(least int, write func([]byte) error, from io.Reader) (written int64, err error) {
	buffer := s.buffers.Get().(*[]byte)
	defer s.buffers.Put(buffer)
	for n := least; n >= least && err == nil; {
		n, err = copyPiece(write, from, (*buffer)[:s.bytes])
		if written += int64(n); n == s.bytes && err == nil && s.larger != nil {
			var more int64
			more, err = s.larger.copyIfFree(s.bytes, write, from)
			written += more
		}
	}
	return written, err
}

// copyIfFree calls copyWhile, unless too many other uploads use this size.
func (s *pieces) copyIfFree(least int, write func([]byte) error, from io.Reader) (int64, error) {
	select {
	case s.uploads <- struct{}{}:
		defer func() { <-s.uploads }()
		return s.copyWhile(least, write, from)
	default:
		return 0, nil
	}
}

// copyPiece reads once into buf, writes the bytes that it has read, and returns their number.
func copyPiece(write func([]byte) error, from io.Reader, buf []byte) (int, error) {
	n, err := from.Read(buf)
	if n > 0 {
		if failed := write(buf[:n]); failed != nil {
			return 0, failed
		}
	}
	return n, err
}

// ReadFrom implements io.ReaderFrom.
func (c *lenientConn) ReadFrom(r io.Reader) (int64, error) {
	return c.pieces.copy(func(p []byte) error {
		_, err := c.Write(p)
		return err
	}, r)
}

// secureConn is a TLS connection that speeds up uploads. It collects all the TLS records for one large piece, and
// writes them with a single system call.
type secureConn struct {
	*tls.Conn
	below  *sockets.Gatherer
	pieces *pieces
}

// ReadFrom implements io.ReaderFrom.
func (c *secureConn) ReadFrom(r io.Reader) (int64, error) { return c.pieces.copy(c.writePiece, r) }

func (c *secureConn) writePiece(p []byte) error {
	if len(p) <= smallPiece {
		_, err := c.Write(p)
		return err
	}
	records := largePieces.Get().(*[]byte)
	defer largePieces.Put(records)
	for part := range slices.Chunk(p, largePiece) {
		c.below.Gather(*records)
		_, err := c.Write(part)
		if err = errors.Join(err, c.below.Flush()); err != nil {
			return err
		}
	}
	return nil
}
