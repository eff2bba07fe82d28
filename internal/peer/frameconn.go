package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"time"

	"rookery/internal/object"
)

// frameConn reads and writes the frames of one connection. One goroutine may read while
// another one writes. abort may be called from any goroutine.
type frameConn struct {
	net.Conn          // the TLS connection
	raw      net.Conn // the connection below TLS; closing it unblocks reads and writes at once
	// clear reads body bytes that are sent unencrypted. It is nil if the connection does not allow unencrypted bodies.
	clear func(p []byte) (int, error)
	// These fields are only set for a client.
	records *recordReader // the reader between TLS and the socket
	sealer  *sealer       // decrypts frameSealed; nil if the server may not send that frame type

	header [headerBytes]byte
}

// data is the state of a data frame that is being read. The frame is verified in pieces, each of which has its own CRC
// or tag.
type data struct {
	kind  frameType
	sums  [blockSums]byte
	each  int // bytes that one CRC or tag covers; 0 if there are none
	piece int // index of the next piece
	left  int // bytes that are still to be read
}

// fitting returns how many of the frame's unread bytes fit into a buffer of room bytes. It counts only whole pieces,
// because each piece is verified as a unit. The frame's last piece may be shorter than the others.
func (d *data) fitting(room int) int {
	if d.left <= room || d.each == 0 {
		return min(d.left, room)
	}
	return room - room%d.each
}

// readHeader reads a frame's header. It returns io.EOF if the other side closed the
// connection between frames.
func (w *frameConn) readHeader() (frameType, int, error) {
	n, err := io.ReadFull(w, w.header[:])
	switch {
	case err != nil && n > 0:
		return 0, 0, fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err)
	case err != nil:
		return 0, 0, err
	}
	return parseHeader(&w.header)
}

// readPayload reads a payload into buf. It fails if t, the type in the frame's header, differs from want.
func (w *frameConn) readPayload(want, t frameType, length int, buf []byte) ([]byte, error) {
	if err := t.mustBe(want); err != nil {
		return nil, err
	}
	payload := buf[:length]
	if _, err := io.ReadFull(w, payload); err != nil {
		return nil, noEOF(err)
	}
	return payload, nil
}

// readFrame reads a whole frame of type want into buf.
func (w *frameConn) readFrame(want frameType, buf []byte) ([]byte, error) {
	t, length, err := w.readHeader()
	if err != nil {
		return nil, err
	}
	return w.readPayload(want, t, length, buf)
}

// beginData prepares d for a data frame. The argument most is the number of bytes that remain of the body, and a frame
// with more data is an error. beginData returns the buffer into which the caller must next read the frame's CRCs or
// tags.
func (w *frameConn) beginData(d *data, t frameType, length int, most int64) (sums []byte, err error) {
	d.kind, d.each, d.piece = t, 0, 0
	switch t {
	case frameData, frameClear:
		sums, d.each = d.sums[:sumsBytes], pieceBytes
	case frameBlocks:
		sums, d.each = d.sums[:], object.BlockBytes
	case frameSealed:
		if w.sealer == nil {
			return nil, fmt.Errorf("%w: a sealed frame that the hello did not allow", errFrame)
		}
		sums, d.each, w.sealer.header = w.sealer.tags[:], pieceBytes, w.header
	}
	n := length - len(sums)
	isForbiddenClear := t.isClear() && w.clear == nil
	if n <= 0 || int64(n) > most || isForbiddenClear {
		return nil, fmt.Errorf("%w: type %d, %d bytes of data where %d are left", errFrame, t, n, most)
	}
	d.left = n
	return sums, nil
}

// channel says whether some bytes of a frame travel in TLS or outside of it. Only the object's bytes may be outside;
// headers, CRCs and tags are always in TLS.
type channel int

const (
	inTLS   channel = iota
	inClear         // outside of TLS, unencrypted
	inSeals         // outside of TLS, encrypted by a sealer
)

// channel returns how the data of a frame is sent.
func (t frameType) channel() channel {
	switch {
	case t.isClear():
		return inClear
	case t == frameSealed:
		return inSeals
	}
	return inTLS
}

// readBytes reads some bytes of a frame.
func (w *frameConn) readBytes(p []byte, from channel) (int, error) {
	switch from {
	case inClear:
		return w.clear(p)
	case inSeals:
		return w.records.readClear(p)
	default:
		return w.Read(p)
	}
}

// verify checks the CRCs of the frame's next bytes, which must consist of whole pieces, and counts the bytes as read.
func (d *data) verify(read []byte) error {
	d.left -= len(read)
	for d.each > 0 && len(read) > 0 {
		piece := read[:min(len(read), d.each)]
		if crc32.Checksum(piece, castagnoli) != binary.LittleEndian.Uint32(d.sums[4*d.piece:]) {
			return errCRC
		}
		read, d.piece = read[len(piece):], d.piece+1
	}
	return nil
}

// send writes whole frames within a time limit.
func (w *frameConn) send(frames []byte, within time.Duration) error {
	if err := w.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	_, err := w.Write(frames)
	return err
}

// abort closes the connection without a TLS close_notify. None is needed, because the other side can tell from the
// frames whether a message was cut short.
func (w *frameConn) abort() { w.raw.Close() }

// noEOF turns io.EOF into io.ErrUnexpectedEOF, for a connection that is closed in the
// middle of a frame or body.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
