package codec

import (
	"bytes"
	"compress/lzw"
	"errors"
	"image"
	"image/color"
	"math"
	"math/bits"
	"slices"
	"time"
)

// The disposal methods of GIF.
const (
	gifKeep  = 1
	gifClear = 2
)

// gifWriter writes of each frame only what has changed. A frame cannot erase pixels,
// only the disposal of the frame before it can, so each frame waits for the next.
type gifWriter struct {
	loops   int
	still   bool
	out     []byte
	waiting *gifFrame
}

type gifFrame struct {
	indices []byte
	colors  []color.NRGBA // opaque, or all zero
	delay   time.Duration
	canvas  *image.NRGBA // what is shown with the frame
	under   *image.NRGBA // what is shown before it, or nil for nothing
}

func (w *gifWriter) add(img image.Image, delay time.Duration) error {
	src, ok := img.(*image.Paletted)
	if !ok || len(src.Palette) == 0 || len(src.Palette) > 256 {
		return errors.New("a GIF needs a palette of up to 256 colours")
	}
	frame := newGIFFrame(src, delay, w.still)
	switch last := w.waiting; {
	case last == nil:
		w.writeHeader(frame.canvas.Rect.Size())
	case erases(last.canvas, frame.canvas):
		w.writeFrame(last, gifClear)
	default:
		w.writeFrame(last, gifKeep)
		frame.under = last.canvas
	}
	w.waiting = frame
	return nil
}

func (w *gifWriter) bytes() []byte {
	if w.waiting == nil {
		return nil
	}
	w.writeFrame(w.waiting, gifKeep)
	return append(w.out, ';')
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

func (w *gifWriter) writeHeader(size image.Point) {
	w.out = append(appendUint16([]byte("GIF89a"), size.X, size.Y), 0x70, 0, 0)
	if w.loops != 1 {
		// The file counts the repetitions after the first play.
		w.out = append(w.out, "\x21\xff\x0bNETSCAPE2.0\x03\x01"...)
		w.out = append(appendUint16(w.out, max(w.loops-1, 0)), 0)
	}
}

func (w *gifWriter) writeFrame(f *gifFrame, disposal byte) {
	rect := f.canvas.Rect
	if f.under != nil && disposal == gifKeep {
		rect = changed(f.under, f.canvas)
	}
	transparent := slices.Index(f.colors, color.NRGBA{})
	if transparent < 0 && (f.under != nil || disposal == gifClear) {
		// Some decoders clear to transparent only after a frame that has a transparent colour.
		transparent, f.colors = len(f.colors), append(f.colors, color.NRGBA{})
	}
	flags := disposal << 2
	if f.under == nil && disposal == gifKeep && f.canvas.Opaque() {
		transparent = -1 // Readers would take the whole animation for transparent.
	}
	if transparent >= 0 {
		flags |= 1
	}
	hundredths := int((f.delay + 5*time.Millisecond) / (10 * time.Millisecond))
	if f.delay > 10*time.Millisecond {
		hundredths = max(hundredths, 2) // Browsers show a shorter delay as a tenth of a second.
	}
	w.out = append(appendUint16(append(w.out, 0x21, 0xf9, 4, flags), hundredths), byte(max(transparent, 0)), 0)

	depth := max(bits.Len(uint(len(f.colors)-1)), 2)
	w.out = appendUint16(append(w.out, ','), rect.Min.X, rect.Min.Y, rect.Dx(), rect.Dy())
	w.out = append(w.out, 0x80|byte(depth-1))
	for _, c := range f.colors {
		w.out = append(w.out, c.R, c.G, c.B)
	}
	w.out = append(append(w.out, make([]byte, 3*(1<<depth-len(f.colors)))...), byte(depth))
	for block := range slices.Chunk(f.compress(rect, transparent, depth), 255) {
		w.out = append(append(w.out, byte(len(block))), block...)
	}
	w.out = append(w.out, 0)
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

func appendUint16(b []byte, values ...int) []byte {
	for _, v := range values {
		b = le.AppendUint16(b, uint16(min(v, 1<<16-1)))
	}
	return b
}
