package s3client

import (
	"crypto/tls"
	"errors"
	"io"
	"sync"

	"rookery/internal/lib/sockets"
)

// net/http copies a request body in pieces of 32 KiB, and TLS writes each piece with two system calls. Those calls
// would take half the time of an upload. So the connections to S3 copy bodies themselves, in larger pieces.

const (
	smallPiece = 32 << 10
	largePiece = 256 << 10
	// largePieceRecords is a buffer size that holds largePiece bytes after TLS encryption, which adds a header and an
	// authentication tag to each record.
	largePieceRecords = largePiece + 4<<10
	// maxLargeUploads limits how many uploads of one Client use large buffers at once. With TLS, the limit keeps the
	// large buffers at about 8 MiB in total. Further uploads use small buffers.
	maxLargeUploads = 16
)

var (
	smallPieces = sync.Pool{New: func() any { return new([smallPiece]byte) }}
	largePieces = sync.Pool{New: func() any { return new([largePieceRecords]byte) }}
)

// largeUploads is a semaphore for the uploads that use a large buffer.
type largeUploads chan struct{}

// copy copies a body. It uses a large buffer only while the client sends fast enough to fill a small buffer with each
// read.
func (l largeUploads) copy(write func([]byte) error, from io.Reader) (written int64, err error) {
	small := smallPieces.Get().(*[smallPiece]byte)
	defer smallPieces.Put(small)
	for err == nil {
		var n int
		n, err = copyPiece(write, from, small[:])
		if written += int64(n); n == smallPiece && err == nil {
			var more int64
			more, err = l.copyFast(write, from)
			written += more
		}
	}
	if err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is a failure, not the end
		err = nil
	}
	return written, err
}

// copyFast copies with a large buffer until a read returns less than smallPiece. It copies nothing if maxLargeUploads
// other uploads already have a large buffer.
func (l largeUploads) copyFast(write func([]byte) error, from io.Reader) (written int64, err error) {
	select {
	case l <- struct{}{}:
		defer func() { <-l }()
	default:
		return 0, nil
	}
	large := largePieces.Get().(*[largePieceRecords]byte)
	defer largePieces.Put(large)
	for n := largePiece; n >= smallPiece && err == nil; written += int64(n) {
		n, err = copyPiece(write, from, large[:largePiece])
	}
	return written, err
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
	return c.large.copy(func(p []byte) error {
		_, err := c.Write(p)
		return err
	}, r)
}

// secureConn is a TLS connection that speeds up uploads. It collects all the TLS records for one large buffer, and
// writes them with a single system call.
type secureConn struct {
	*tls.Conn
	below *sockets.Gatherer
	large largeUploads
}

// ReadFrom implements io.ReaderFrom.
func (c *secureConn) ReadFrom(r io.Reader) (int64, error) { return c.large.copy(c.writePiece, r) }

func (c *secureConn) writePiece(p []byte) error {
	if len(p) <= smallPiece {
		_, err := c.Write(p)
		return err
	}
	records := largePieces.Get().(*[largePieceRecords]byte)
	defer largePieces.Put(records)
	c.below.Gather(records[:])
	_, err := c.Write(p)
	return errors.Join(err, c.below.Flush())
}
