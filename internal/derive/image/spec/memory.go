package spec

import (
	"slices"

	"rookery/internal/derive/image/probe"
)

// AVIFWarmupMemory is what the Go engine needs, once in each process, to compile its AVIF codec.
const AVIFWarmupMemory = 200 << 20

// NeedsAVIFWarmup reports whether the job needs AVIFWarmupMemory beside Memory.
func (j Job) NeedsAVIFWarmup(e Engine, l Layout) bool {
	isAVIF := func(h probe.Header) bool { return h.Format == probe.AVIF }
	// Both engines decode the marks' images and grey sources in Go.
	return slices.ContainsFunc(j.MarkHeaders, isAVIF) || isAVIF(j.Header) && (e == Go || j.Header.Gray) ||
		e == Go && l.Format == probe.AVIF
}

// Memory returns an upper estimate of the bytes that a worker needs for the job, beyond those of an idle worker.
// inputBytes is the size of all inputs. enginetest.CheckMemory compares the estimate with real processes.
func (j Job) Memory(e Engine, l Layout, inputBytes int64) int64 {
	// A decoder may copy its file twice. The resizer has weights and strips for each row and column.
	need := 8<<20 + 3*inputBytes + 512*int64(l.Upright.X+l.Upright.Y+l.Output.X+l.Output.Y)
	need += max(j.layerMemory(l), j.renderMemory(e, l))
	if e == Vips {
		need += 48 << 20
	}
	return need + need/6 // The garbage collector needs room to work in.
}

// layerMemory is for drawing the marks into their layer. That ends before the source is decoded.
func (j Job) layerMemory(l Layout) int64 {
	if len(j.Marks) == 0 {
		return 0
	}
	need := 8<<20 + 20*area(l.Output)
	for _, h := range j.MarkHeaders {
		need += decodeMemory(h) + 8*h.Pixels
	}
	return need
}

// renderMemory is for the steps from decoding the source to encoding the result.
func (j Job) renderMemory(e Engine, l Layout) int64 {
	drawing := decodeMemory(j.Header) + area(l.Output)*j.finishBytes()
	if len(j.Marks) > 0 {
		drawing += 8<<20 + 4*area(l.Output) // the layer
	}
	encoding := area(l.Output) * (4 + l.encodeBytes(j.Spec.Quality))
	switch {
	case l.Animated:
		// The encoded frames, which are copied when their buffer grows, and the encoder's previous frames.
		return drawing + encoding + area(l.Output)*(3*int64(j.Header.Frames)+16)
	case e == Go: // The source's pixels and the layer are garbage by the time the encoder starts.
		return max(drawing, encoding)
	}
	return drawing + encoding
}

// decodeMemory is for the full size even if Layout.Shrink is set: the second JPEG decoder cannot shrink.
func decodeMemory(h probe.Header) int64 {
	var perPixel int64
	switch h.Format {
	case probe.JPEG:
		perPixel = jpegBytes(h)
	case probe.PNG:
		perPixel = pngBytes(h)
	case probe.AVIF:
		perPixel = 32
		if h.Depth > 8 {
			perPixel = 48
		}
	default: // a canvas, the part of it that a frame covers, and the frame
		perPixel = 16
	}
	return perPixel * h.Pixels
}

func jpegBytes(h probe.Header) int64 {
	halves, converted := int64(6), int64(1) // halves is twice the samples of a pixel
	switch {
	case h.CMYK:
		halves, converted = 8, 4
	case h.RGB:
		converted = 7
	case h.Gray:
		halves = 2
	case h.Subsampled:
		halves = 3
	}
	if h.Progressive { // Every coefficient is kept until the last scan, in four bytes.
		halves *= 5
	}
	return (halves+1)/2 + converted
}

func pngBytes(h probe.Header) int64 {
	n := int64(4)
	switch {
	case h.Paletted:
		n = 5
	case h.Gray && !h.Alpha:
		n = 1
	}
	if h.Depth > 8 {
		n *= 2
	}
	if h.Progressive { // Each pass is an image of its own.
		n *= 2
	}
	return n
}

// finishBytes is for each pixel of the output: the resized picture, one copy, and the effects' buffers.
func (j Job) finishBytes() int64 {
	if j.Spec.Blur > 0 || j.Spec.Sharpen > 0 {
		return 20
	}
	return 8
}

// encodeBytes is for each pixel of the output.
func (l Layout) encodeBytes(quality int) int64 {
	var n int64
	switch {
	case l.Format == probe.JPEG:
		return 8
	case l.Format == probe.AVIF:
		n = 62
	case l.Format == probe.WebP && l.Alpha:
		n = 80
	case l.Format == probe.WebP:
		n = 24
	default:
		return 12
	}
	if quality > 90 { // These encoders keep all coded coefficients until the end.
		n += 36
	}
	return n
}

// MaxBytes returns an upper bound on the size of the encoded result.
func (l Layout) MaxBytes(h probe.Header) int64 {
	if l.Animated {
		return 64<<10 + int64(h.Frames)*(1024+3*area(l.Output)/2)
	}
	if l.Format != probe.PNG && !l.Alpha {
		return 64<<10 + 3*area(l.Output)
	}
	return 64<<10 + 5*area(l.Output)
}
