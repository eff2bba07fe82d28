package raster

import (
	"encoding/binary"
	"image"
	"image/color"
)

// QuantizeOptions are the choices of Quantize.
type QuantizeOptions struct {
	// Colors is the most entries of the palette, from 3 to 256. 0 means 256.
	Colors int
	// BinaryAlpha makes each pixel opaque or transparent, as GIF requires.
	BinaryAlpha bool
	// Dither spreads each pixel's error to its neighbours. It hides bands, but the file gets larger.
	Dither bool
}

// Quantize returns img with a palette of color.NRGBA values. If the colours of img fit, they are kept exactly.
// Opaque pixels stay opaque, and transparent ones share one transparent entry.
func Quantize(img *image.NRGBA, o QuantizeOptions) *image.Paletted {
	if o.Colors == 0 {
		o.Colors = 256
	}
	o.Colors = min(max(o.Colors, 3), 256)
	dst, src := image.NewPaletted(image.Rectangle{Max: img.Rect.Size()}, nil), planeOf(img)
	if !o.keepColors(dst, src) {
		entries := choosePalette(src, o)
		dst.Palette = entries.colors()
		o.mapPixels(dst, src, entries)
	}
	return dst
}

// read returns an NRGBA pixel as one number, with red in the low byte. Every transparent pixel is 0.
func (o QuantizeOptions) read(p []byte) uint32 {
	switch v := binary.LittleEndian.Uint32(p); {
	case p[3] == 0, o.BinaryAlpha && p[3] < 128:
		return 0
	case o.BinaryAlpha:
		return v | 0xff<<24
	default:
		return v
	}
}

// keepColors fills dst with the exact colours of src, and reports whether they fit.
func (o QuantizeOptions) keepColors(dst *image.Paletted, src plane) bool {
	indexes := make(map[uint32]byte, o.Colors)
	var last uint32
	var index byte
	for y := range src.h {
		in, out := src.row(y), dst.Pix[y*dst.Stride:][:src.w]
		for x := range out {
			v := o.read(in[4*x:])
			known := v == last && len(indexes) > 0
			if !known {
				index, known = indexes[v]
			}
			if !known {
				if len(indexes) == o.Colors {
					return false
				}
				index = byte(len(indexes))
				indexes[v] = index
				dst.Palette = append(dst.Palette, color.NRGBA{byte(v), byte(v >> 8), byte(v >> 16), byte(v >> 24)})
			}
			out[x], last = index, v
		}
	}
	return true
}

// mapPixels gives each pixel its nearest entry, with Floyd-Steinberg dithering if that is wanted.
func (o QuantizeOptions) mapPixels(dst *image.Paletted, src plane, entries palette) {
	finder := newFinder(entries)
	// Errors for this row and the next, in sixteenths, with a spare pixel at each end.
	errs, next := make([]point, src.w+2), make([]point, src.w+2)
	for y := range src.h {
		in, out := src.row(y), dst.Pix[y*dst.Stride:][:src.w]
		for x := range out {
			v := o.read(in[4*x:])
			if !o.Dither || v>>24 != 255 {
				out[x] = finder.find(v)
				continue
			}
			want := pointOf(v)
			for c := range 3 {
				want[c] = int32(clampByte(want[c] + (errs[x+1][c]+8)>>4))
			}
			out[x] = finder.find(uint32(want[0]|want[1]<<8|want[2]<<16) | 0xff<<24)
			for c := range 3 {
				e := want[c] - entries[out[x]][c]
				errs[x+2][c] += 7 * e
				next[x][c] += 3 * e
				next[x+1][c] += 5 * e
				next[x+2][c] += e
			}
		}
		errs, next = next, errs
		clear(next)
	}
}
