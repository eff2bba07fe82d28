package mp4

import (
	"bytes"
	"context"
	"fmt"
	"slices"
)

// window is how many bytes one read of the top-level walk takes, so that small boxes share a read.
const window = 4096

// readMoov walks the top-level boxes and returns the body of moov.
func readMoov(ctx context.Context, r Ranges, size, limit int64) ([]byte, error) {
	buffer := make([]byte, window)
	var ahead []byte // the file's bytes from offset on
	for n, offset := 0, int64(0); size-offset >= 8; n++ {
		if n == maxTopBoxes {
			return nil, refuse(ErrTooLarge, "more than %d boxes before moov", maxTopBoxes)
		}
		if int64(len(ahead)) < min(16, size-offset) {
			ahead = buffer[:min(window, size-offset)]
			if err := r(ctx, ahead, offset); err != nil {
				return nil, fmt.Errorf("read the box at %d: %w", offset, err)
			}
		}
		kind, header, length, ok := boxHeader(ahead, size-offset)
		switch {
		case kind == "moof" || kind == "styp":
			return nil, errFragmented()
		case n == 0 && !slices.Contains([]string{"ftyp", "moov", "mdat", "free", "skip", "wide", "pnot", "uuid"}, kind):
			return nil, refuse(ErrContainer, "%s", containerName(ahead))
		case !ok:
			return nil, refuse(ErrMalformed, "box %+q does not fit the file, which may be cut short", kind)
		case kind == "moov":
			return readBody(ctx, r, ahead[header:], offset+header, length-header, limit)
		}
		offset += length
		ahead = ahead[min(length, int64(len(ahead))):]
	}
	return nil, refuse(ErrContainer, "the file has no moov box")
}

// readBody returns the length bytes of moov at offset. ahead has the first of them.
func readBody(ctx context.Context, r Ranges, ahead []byte, offset, length, limit int64) ([]byte, error) {
	if length > limit {
		return nil, refuse(ErrTooLarge, "the index (moov) has %d bytes, more than %d", length, limit)
	}
	body := make([]byte, length)
	if n := copy(body, ahead); n < len(body) {
		if err := r(ctx, body[n:], offset+int64(n)); err != nil {
			return nil, fmt.Errorf("read moov: %w", err)
		}
	}
	return body, nil
}

func errFragmented() error {
	return refuse(ErrFragmented, "the file has no index of all its samples")
}

// containerName names the format of a file that is not MP4 by its first bytes.
func containerName(head []byte) string {
	for _, c := range []struct{ magic, name string }{
		{"\x1a\x45\xdf\xa3", "Matroska or WebM"},
		{"RIFF", "RIFF (AVI, WAV or WebP)"},
		{"OggS", "Ogg"},
		{"FLV", "FLV"},
		{"ID3", "MP3"},
		{"fLaC", "FLAC"},
		{"\x30\x26\xb2\x75", "ASF or WMV"},
		{"\x00\x00\x01\xba", "MPEG-PS"},
		{"#EXTM3U", "a playlist"},
	} {
		if bytes.HasPrefix(head, []byte(c.magic)) {
			return c.name + ", not MP4 or MOV"
		}
	}
	if len(head) > 188 && head[0] == 0x47 && head[188] == 0x47 {
		return "MPEG-TS, not MP4 or MOV"
	}
	return "not MP4 or MOV"
}
