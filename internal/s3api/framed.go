package s3api

import (
	"bufio"
	"errors"
	"io"
	"strconv"
	"strings"
)

// maxFrame is the size of the longest line between chunks, and of everything after the last one. S3's own lines have
// less than 200 bytes.
const maxFrame = 4 << 10

// framedReader passes a body with the encoding "aws-chunked" on unchanged, and adds up the sizes of its chunks. It
// checks no signatures and no checksums.
type framedReader struct {
	from    *bufio.Reader
	left    int64  // bytes of the content that are in later chunks
	inChunk int64  // bytes of the current chunk that are still to read
	frame   []byte // checked bytes that are still to return
	err     error  // follows frame
}

func newFramedReader(from io.Reader, length int64) *framedReader {
	return &framedReader{from: bufio.NewReaderSize(from, maxFrame), left: length}
}

func (r *framedReader) Read(p []byte) (int, error) {
	if len(r.frame) == 0 && r.err == nil && r.inChunk <= 1 {
		r.frame, r.err = r.nextFrame()
	}
	if len(r.frame) > 0 {
		n := copy(p, r.frame)
		r.frame = r.frame[n:]
		return n, nil
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.from.Read(p[:min(int64(len(p)), r.inChunk-1)])
	r.inChunk -= int64(n)
	if err != nil {
		r.err = early(err)
	}
	return n, r.err
}

// nextFrame returns the last byte of the current chunk with everything up to the content of the next one. After the
// last chunk it returns the rest of the body and io.EOF.
func (r *framedReader) nextFrame() ([]byte, error) {
	var frame []byte
	if r.inChunk > 0 {
		frame = make([]byte, len("x\r\n"))
		if _, err := io.ReadFull(r.from, frame); err != nil {
			return nil, early(err)
		}
		if string(frame[1:]) != "\r\n" {
			return nil, errBrokenChunk
		}
	}
	line, err := r.from.ReadSlice('\n')
	if err != nil {
		return nil, early(err)
	}
	frame = append(frame, line...)
	text, _, _ := strings.Cut(strings.TrimRight(string(line), "\r\n"), ";")
	size, err := strconv.ParseUint(text, 16, 63)
	switch r.inChunk = int64(size); {
	case err != nil:
		return nil, errBrokenChunk
	case r.inChunk > r.left, r.inChunk == 0 && r.left > 0:
		return nil, ErrWrongLength
	case r.inChunk == 0:
		return r.withRest(frame)
	}
	r.left -= r.inChunk
	return frame, nil
}

func (r *framedReader) withRest(frame []byte) ([]byte, error) {
	rest, err := io.ReadAll(io.LimitReader(r.from, maxFrame+1))
	switch {
	case err != nil:
		return nil, err
	case len(rest) > maxFrame:
		return nil, ErrWrongLength
	}
	return append(frame, rest...), io.EOF
}

// early returns the error for a read that has failed before the last chunk.
func early(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, bufio.ErrBufferFull) {
		return errBrokenChunk
	}
	return err
}
