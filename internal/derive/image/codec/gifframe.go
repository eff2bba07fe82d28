package codec

import (
	"bytes"
	"compress/lzw"
	"image"
	"image/color"
	"math"
	"slices"
	"time"
)

// gifFrame is a frame that waits to be written.
type gifFrame struct {
	indices []byte
	colors  []color.NRGBA // opaque, or all zero
	delay   time.Duration
	source  *image.NRGBA // before its colours were reduced
	canvas  *image.NRGBA // what is shown with the frame
	under   *image.NRGBA // what is shown before it, or nil for nothing
}

func newGIFFrame(src *image.Paletted, delay time.Duration, still bool) *gifFrame {
	colors := colorsOf(src.Palette)
	for i, c := range colors {
		if colors[i].A = 255; c.A < 128 {
			colors[i] = color.NRGBA{}
		}
	}
	size := src.Rect.Size()
	f := &gifFrame{colors: colors[:len(src.Palette)], delay: delay, canvas: image.NewNRGBA(image.Rectangle{Max: size})}
	f.indices = make([]byte, 0, size.X*size.Y)
	for y := range size.Y {
		f.indices = append(f.indices, src.Pix[y*src.Stride:][:size.X]...)
	}
	if !still && len(f.colors) == 256 && !slices.Contains(f.colors, color.NRGBA{}) {
		f.freeIndex()
	}
	for i, index := range f.indices {
		c := colors[index]
		copy(f.canvas.Pix[4*i:], []byte{c.R, c.G, c.B, c.A})
	}
	return f
}

// follow keeps the pixels on the canvas whose source has not changed. Each frame has
// a palette of its own, so they would otherwise flicker, and be coded again.
func (f *gifFrame) follow(last *gifFrame) {
	f.under = last.canvas
	for i := 0; i < len(f.source.Pix); i += 4 {
		if le.Uint32(f.source.Pix[i:]) == le.Uint32(last.source.Pix[i:]) {
			copy(f.canvas.Pix[i:i+4], last.canvas.Pix[i:])
		}
	}
}

// freeIndex makes room for a transparent colour in a full palette, by the merging of two colours that shows least.
func (f *gifFrame) freeIndex() {
	var counts [256]int
	for _, index := range f.indices {
		counts[index]++
	}
	from, to, least := 0, 0, math.MaxInt
	for i, a := range f.colors {
		for j, b := range f.colors {
			red, green, blue := int(a.R)-int(b.R), int(a.G)-int(b.G), int(a.B)-int(b.B)
			if cost := counts[i] * (red*red + green*green + blue*blue); i != j && cost < least {
				from, to, least = i, j, cost
			}
		}
	}
	for i, index := range f.indices {
		if int(index) == from {
			f.indices[i] = byte(to)
		}
	}
	f.colors[from] = color.NRGBA{}
}

// erases reports whether a pixel that is visible before is transparent after.
func erases(before, after *image.NRGBA) bool {
	for i := 3; i < len(after.Pix); i += 4 {
		if after.Pix[i] < before.Pix[i] {
			return true
		}
	}
	return false
}

// compress codes the indices in rect. Unchanged pixels become transparent, which makes long runs.
func (f *gifFrame) compress(rect image.Rectangle, transparent, depth int) []byte {
	var out bytes.Buffer
	codes := lzw.NewWriter(&out, lzw.LSB, depth)
	for y := range rect.Dy() {
		start := (rect.Min.Y+y)*f.canvas.Rect.Dx() + rect.Min.X
		line := f.indices[start:][:rect.Dx()]
		for x := 0; transparent >= 0 && x < len(line); x++ {
			pixel := le.Uint32(f.canvas.Pix[4*(start+x):])
			if pixel == 0 || f.under != nil && pixel == le.Uint32(f.under.Pix[4*(start+x):]) {
				line[x] = byte(transparent)
			}
		}
		_, _ = codes.Write(line) // The indices fit the depth, and a buffer does not fail.
	}
	_ = codes.Close()
	return out.Bytes()
}
