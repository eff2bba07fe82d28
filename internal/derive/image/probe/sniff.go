package probe

import (
	"encoding/binary"
	"fmt"
	"strings"
)

// sniffBytes covers the brands of an ftyp box.
const sniffBytes = 64

var (
	be = binary.BigEndian
	le = binary.LittleEndian
)

// sniff chooses the format by a file's first bytes.
func sniff(start []byte) (Format, error) {
	has := func(offset int, magic string) bool {
		return len(start) >= offset && strings.HasPrefix(string(start[offset:]), magic)
	}
	switch {
	case has(0, "\xff\xd8\xff"):
		return JPEG, nil
	case has(0, "\x89PNG\r\n\x1a\n"):
		return PNG, nil
	case has(0, "GIF87a"), has(0, "GIF89a"):
		return GIF, nil
	case has(0, "RIFF") && has(8, "WEBP"):
		return WebP, nil
	case has(4, "ftyp"):
		return sniffBrands(start[:min(uint32(len(start)), be.Uint32(start))])
	case has(0, "BM") && has(6, "\x00\x00\x00\x00"):
		return "", fmt.Errorf("%w: BMP", ErrUnsupported)
	}
	for _, other := range [...]struct{ magic, name string }{
		{"II*\x00", "TIFF"},
		{"MM\x00*", "TIFF"},
		{"\xff\x0a", "JPEG XL"},
		{"\x00\x00\x00\x0cJXL ", "JPEG XL"},
		{"\x00\x00\x00\x0cjP  ", "JPEG 2000"},
		{"8BPS\x00", "PSD"},
	} {
		if has(0, other.magic) {
			return "", fmt.Errorf("%w: %s", ErrUnsupported, other.name)
		}
	}
	return "", ErrUnknownFormat
}

func sniffBrands(ftyp []byte) (Format, error) {
	err := ErrUnknownFormat
	for i := 8; i+4 <= len(ftyp); i += 4 {
		switch string(ftyp[i : i+4]) {
		case "avif", "avis":
			return AVIF, nil
		case "heic", "heix", "mif1":
			err = fmt.Errorf("%w: HEIF", ErrUnsupported)
		}
	}
	return "", err
}
