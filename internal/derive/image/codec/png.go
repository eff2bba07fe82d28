package codec

import (
	"bytes"
	"compress/zlib"
	"image"
	"image/png"
	"io"
)

func decodePNG(file []byte) (image.Image, error) {
	img, err := png.Decode(bytes.NewReader(file))
	switch src := img.(type) {
	case *image.RGBA: // The decoder uses RGBA and RGBA64 only for opaque images.
		img = (*image.NRGBA)(src)
	case *image.RGBA64:
		img = &image.NRGBA{Pix: narrow(src.Pix), Stride: src.Stride / 2, Rect: src.Rect}
	case *image.NRGBA64:
		img = &image.NRGBA{Pix: narrow(src.Pix), Stride: src.Stride / 2, Rect: src.Rect}
	case *image.Gray16:
		img = &image.Gray{Pix: narrow(src.Pix), Stride: src.Stride / 2, Rect: src.Rect}
	}
	return img, err
}

func inflateProfile(compressed []byte) []byte {
	r, err := zlib.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil
	}
	profile, err := io.ReadAll(io.LimitReader(r, maxProfileBytes+1))
	if err != nil || len(profile) > maxProfileBytes {
		return nil
	}
	return profile
}

func encodePNG(w io.Writer, img image.Image) error {
	switch img.(type) {
	case *image.Gray, *image.Paletted:
	default:
		img = packed(img) // The encoder would write YCbCr with 16 bits.
	}
	return png.Encode(w, img)
}
