package store

import (
	"errors"
	"fmt"
	"io"
)

const (
	// walkBytes is the size of the first read for a header. Only a longer header needs a second read.
	walkBytes = 4096
	// denseBytes is the record size up to which walk reads ahead in larger pieces. For such small records, reading the
	// payloads too is cheaper than reading each header separately.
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

// readHeader reads and parses the header at offset, using buf. It first reads want bytes, and reads again if the header
// is longer. It also returns all the bytes that it has read. end is the end of the segment's data.
func (g *segment) readHeader(buf []byte, want int, offset, end int64) ([]byte, header, error) {
	for _, n := range [...]int{want, maxHeaderBytes} {
		n, err := g.file.ReadAt(buf[:max(min(int64(n), end-offset), 0)], offset)
		if err != nil && !errors.Is(err, io.EOF) { // the file may have been truncated
			return nil, header{}, err
		}
		if h, err := parseHeader(buf[:n]); !errors.Is(err, errShortRecord) {
			return buf[:n], h, err
		}
	}
	return nil, header{}, errShortRecord
}
