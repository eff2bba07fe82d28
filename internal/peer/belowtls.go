package peer

import (
	"cmp"
	"encoding/binary"
	"net"
	"sync"
)

// recordHeaderBytes is the length of a TLS record's header: type, version and length (RFC 8446 §5.1).
const recordHeaderBytes = 5

// recordReader sits between TLS and the socket on a client that accepts body bytes outside of TLS. The bytes after a
// TLS record may be such body bytes, which TLS must not consume. So recordReader gives TLS only one record at a time,
// and buffers any further bytes that it has received. Only one goroutine may read at a time.
type recordReader struct {
	net.Conn
	header [recordHeaderBytes]byte // the header of the current TLS record
	seen   int                     // how many bytes of header have been read
	left   int                     // bytes of the record that are still to be read

	kept     *[smallBufferBytes]byte // bytes that were received but not yet passed on; nil if there are none
	from, to int                     // range of the unread bytes in kept
	off      bool                    // the connection carries only TLS, so record boundaries are ignored
	// sparing stops Read from taking bytes beyond the current TLS record from the socket. Body bytes that bypass TLS
	// then stay in the socket, from where the kernel can move them on with splice(2).
	sparing bool
}

// headerRecordBytes is the length of a TLS record that carries only a frame's header, including the record's content
// type and tag.
const headerRecordBytes = recordHeaderBytes + headerBytes + 1 + 16

var keptBuffers = sync.Pool{New: func() any { return new([smallBufferBytes]byte) }}

// Read returns the next bytes for TLS.
func (r *recordReader) Read(p []byte) (int, error) {
	if r.kept != nil {
		n := copy(p, r.kept[r.from:r.to])
		if !r.off {
			n = r.ofRecord(p[:n])
		}
		r.took(n)
		return n, nil
	}
	if r.off {
		return r.Conn.Read(p)
	}
	most := smallBufferBytes
	if r.sparing {
		most = min(most, cmp.Or(r.left, headerRecordBytes))
	}
	n, err := r.Conn.Read(p[:min(len(p), most)])
	own := r.ofRecord(p[:n])
	if own < n {
		r.kept = keptBuffers.Get().(*[smallBufferBytes]byte)
		r.from, r.to = 0, copy(r.kept[:], p[own:n])
		return own, nil // err can be dropped: the next read from the socket returns it again
	}
	return n, err
}

// passAll makes Read pass all received bytes to TLS, instead of one record at a time. Calling end restores the previous
// behavior. Neither passAll nor end may be called in the middle of a TLS record.
func (r *recordReader) passAll() (end func()) {
	was := r.off
	r.off = true
	return func() { r.off = was }
}

// readClear reads body bytes that the other node has sent directly on the socket, bypassing TLS.
func (r *recordReader) readClear(p []byte) (int, error) {
	if r.kept == nil {
		return r.Conn.Read(p)
	}
	n := copy(p, r.kept[r.from:r.to])
	r.took(n)
	return n, nil
}

// took removes the first n bytes from the buffer r.kept, and frees the buffer once it is empty.
func (r *recordReader) took(n int) {
	if r.from += n; r.from == r.to {
		keptBuffers.Put(r.kept)
		r.kept = nil
	}
}

// ofRecord returns how many leading bytes of p belong to the current TLS record, and counts them as read. If the
// previous record is complete, p begins a new record.
func (r *recordReader) ofRecord(p []byte) int {
	if r.seen == recordHeaderBytes && r.left == 0 {
		r.seen = 0
	}
	n := 0
	if r.seen < recordHeaderBytes {
		n = copy(r.header[r.seen:], p)
		if r.seen += n; r.seen < recordHeaderBytes {
			return n
		}
		r.left = int(binary.BigEndian.Uint16(r.header[3:]))
	}
	body := min(r.left, len(p)-n)
	r.left -= body
	return n + body
}
