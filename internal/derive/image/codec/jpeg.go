package codec

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"io"

	strictjpeg "github.com/kovidgoyal/imaging/jpeg"

	"rookery/internal/derive/image/codec/fastjpeg"
	"rookery/internal/derive/image/probe"
)

// decodeJPEG tries the decoder that can shrink, and then the one that reads more kinds of files.
func decodeJPEG(file []byte, layout *probe.Layout, shrink int) (image.Image, int, error) {
	if layout.Scans > probe.MaxScans {
		return nil, 0, fmt.Errorf("%w: JPEG with more than %d scans", probe.ErrUnsupported, probe.MaxScans)
	}
	if img := decodeShrunk(file, layout, shrink); img != nil {
		return img, shrink, nil
	}
	img, err := strictjpeg.Decode(bytes.NewReader(file))
	if unsupported := strictjpeg.UnsupportedError(""); errors.As(err, &unsupported) {
		return nil, 0, fmt.Errorf("%w: %w", probe.ErrUnsupported, err)
	} else if err != nil {
		return nil, 0, err
	}
	switch img.(type) {
	case *image.YCbCr, *image.Gray, *image.CMYK:
		return img, 1, nil
	}
	return packed(img), 1, nil
}

// decodeShrunk returns nil after any error. The second decoder then reads the file, or names its fault.
func decodeShrunk(file []byte, layout *probe.Layout, shrink int) (img image.Image) {
	switch {
	case layout.CMYK || layout.RGB:
	case layout.Progressive:
		img, _ = fastjpeg.DecodeProgressive(file, shrink)
	case layout.Scans == 1:
		img, _ = fastjpeg.Decode(layout.BeforeScan, layout.Scan, shrink)
	}
	return img
}

func encodeJPEG(w io.Writer, img image.Image, quality int) error {
	switch img.(type) {
	case *image.YCbCr, *image.Gray:
	default:
		// The encoder reads RGBA much faster than NRGBA. It ignores alpha.
		img = (*image.RGBA)(packed(img))
	}
	return jpeg.Encode(w, img, &jpeg.Options{Quality: quality})
}
