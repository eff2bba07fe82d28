package store

import (
	"errors"
	"fmt"
	"io"
)

const (
	// walkBytes is the size of the first read for a header. Only a longer header needs a second read.
	walkBytes = 4096
	// denseBytes is the record size up to which the method walk reads many records at once. For such small records, one
	// large read that includes the payloads is cheaper than a separate read for each header.
	denseBytes = 32 << 10
)

// walk calls fn for each record of a segment, starting at offset. It stops when fn returns an error. It also stops at
// the first bytes that are not a record of this segment, because the written data ends there or a crash interrupted a
// write. The header is valid only during the call of fn.
func (g *segment) walk(offset int64, fn func(offset int64, h *header) error) error {
	buf := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(buf)
	var ahead []byte // bytes that were already read, starting at offset
	for end, want := g.size.Load(), walkBytes; offset < end; {
		h, err := parseHeader(ahead)
		if errors.Is(err, errShortRecord) {
			ahead, h, err = g.readHeader(buf[:], want, offset, end)
		}
		if errors.Is(err, errNoRecord) || errors.Is(err, errShortRecord) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("walk %s: %w", g.path, err)
		}
		n := h.recordBytes()
		if h.segment != g.id || offset+n > end {
			return nil
		}
		if err := fn(offset, &h); err != nil {
			return err
		}
		offset, ahead = offset+n, ahead[min(n, int64(len(ahead))):]
		if want = min(2*want, len(buf)); n > denseBytes {
			want = walkBytes
		}
	}
	return nil
}

// readHeader reads and parses the header at offset, using buf. The parameter want is the size of the first read; a
// longer header needs a second read. The parameter end is the offset at which the segment's data ends. Besides the
// header, readHeader returns all the bytes that it has read.
func (g *segment) readHeader(buf []byte, want int, offset, end int64) ([]byte, header, error) {
	for _, n := range [...]int{want, maxHeaderBytes} {
		n, err := g.file.ReadAt(buf[:max(min(int64(n), end-offset), 0)], offset)
		// Tolerate io.EOF, because the file may have been truncated.
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, header{}, err
		}
		if h, err := parseHeader(buf[:n]); !errors.Is(err, errShortRecord) {
			return buf[:n], h, err
		}
	}
	return nil, header{}, errShortRecord
}
