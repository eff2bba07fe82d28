package codec

import (
	"image"
	"time"

	"rookery/internal/derive/image/probe"
)

// webpWriter encodes the changed rectangle of each frame as a still image, which replaces that part of the canvas.
// The module's own writer of animations needs the pixels of all frames at once.
type webpWriter struct {
	options EncodeOptions
	frames  []byte // ANMF chunks
	last    *image.NRGBA
	alpha   bool
}

func (w *webpWriter) add(img image.Image, delay time.Duration) error {
	canvas := clone(packed(img))
	rect := canvas.Rect
	if w.last != nil {
		rect = changed(w.last, canvas)
		rect.Min = image.Pt(rect.Min.X&^1, rect.Min.Y&^1) // The format has only even offsets.
	}
	still, err := Encode(canvas.SubImage(rect), w.options)
	if err != nil {
		return err
	}
	layout, err := probe.Locate(still)
	if err != nil {
		return err
	}
	const replace = 0x02
	milliseconds := int(min(delay.Milliseconds(), 1<<24-1))
	frame := append(appendUint24(nil, rect.Min.X/2, rect.Min.Y/2, rect.Dx()-1, rect.Dy()-1, milliseconds), replace)
	part := layout.Parts[0]
	if part.Alpha != nil {
		frame, w.alpha = appendChunk(frame, "ALPH", part.Alpha), true
	}
	w.frames, w.last = appendChunk(w.frames, "ANMF", appendChunk(frame, "VP8 ", part.Data)), canvas
	return nil
}

func (w *webpWriter) bytes() []byte {
	flags := byte(webpAnimationFlag)
	if w.alpha {
		flags |= webpAlphaFlag
	}
	transparent := []byte{0, 0, 0, 0}
	head := appendVP8X(nil, flags, w.last.Rect.Size())
	head = appendChunk(head, "ANIM", le.AppendUint16(transparent, uint16(min(w.options.Loops, 1<<16-1))))
	return riff(append(head, w.frames...))
}
