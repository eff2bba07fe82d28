package goengine

import (
	"image"

	"rookery/internal/derive/image/raster"
)

// step is one operation on a resized picture. It may change its input.
type step func(*image.NRGBA) *image.NRGBA

// finishSteps lists what the job needs after resizing, in order.
func (t *Task) finishSteps(drawMarks func(*image.NRGBA)) []step {
	s, l := t.Job.Spec, t.Layout
	padding := s.Background
	if !l.Alpha {
		padding = s.Matte()
	}
	var steps []step
	for _, candidate := range []struct {
		needed bool
		step   step
	}{
		{l.Canvas != l.Size, func(img *image.NRGBA) *image.NRGBA {
			return raster.Pad(img, l.Canvas.X, l.Canvas.Y, l.Offset, padding)
		}},
		{l.Turn != 1, func(img *image.NRGBA) *image.NRGBA { return raster.ToNRGBA(raster.Orient(img, l.Turn)) }},
		{s.Blur > 0, with(raster.Blur, s.Blur)},
		{s.Sharpen > 0, with(raster.Sharpen, s.Sharpen)},
		{s.Brightness != 0, with(raster.Brightness, s.Brightness)},
		{s.Contrast != 0, with(raster.Contrast, s.Contrast)},
		{s.Saturation != 0, with(raster.Saturation, s.Saturation)},
		{s.Grayscale, inPlace(raster.Grayscale)},
		{drawMarks != nil, inPlace(drawMarks)},
		{t.Job.Header.Alpha && !l.Alpha, with(raster.Flatten, s.Matte())},
	} {
		if candidate.needed {
			steps = append(steps, candidate.step)
		}
	}
	return steps
}

func inPlace(change func(*image.NRGBA)) step {
	return func(img *image.NRGBA) *image.NRGBA {
		change(img)
		return img
	}
}

func with[T any](change func(*image.NRGBA, T), value T) step {
	return inPlace(func(img *image.NRGBA) { change(img, value) })
}

// HasFinish reports whether Finish has anything to do.
func (t *Task) HasFinish() bool { return len(t.steps) > 0 }

// Finish pads, rotates, flips, applies the effects, draws the marks and flattens. img is upright, in sRGB, and has
// the size Layout.Size. Finish may change it.
func (t *Task) Finish(img image.Image) image.Image {
	if !t.HasFinish() {
		return img
	}
	pixels := raster.ToNRGBA(img)
	for _, step := range t.steps {
		pixels = step(pixels)
	}
	return pixels
}
