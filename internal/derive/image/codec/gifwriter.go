package codec

import (
	"image"
	"image/color"
	"math/bits"
	"slices"
	"time"

	"rookery/internal/derive/image/raster"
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

func (w *gifWriter) add(img image.Image, delay time.Duration) error {
	source := clone(packed(img))
	reduced, ok := img.(*image.Paletted)
	if !ok || len(reduced.Palette) > 256 {
		reduced = raster.Quantize(source, raster.QuantizeOptions{BinaryAlpha: true})
	}
	frame := newGIFFrame(reduced, delay, w.still)
	frame.source = source
	switch last := w.waiting; {
	case last == nil:
		w.writeHeader(frame.canvas.Rect.Size())
	case erases(last.canvas, frame.canvas):
		w.writeFrame(last, gifClear)
	default:
		w.writeFrame(last, gifKeep)
		frame.follow(last)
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

func appendUint16(b []byte, values ...int) []byte {
	for _, v := range values {
		b = le.AppendUint16(b, uint16(min(v, 1<<16-1)))
	}
	return b
}
