// Package goengine makes images without C libraries. It runs in a worker process.
//
// It resizes the source as it is stored, and only then converts colours and undoes the orientation, because the
// result has far fewer pixels. A JPEG stays in its Y, Cb and Cr planes unless a step needs RGB.
//
// Another engine can replace decoding, resizing and encoding, and leave the rest to Task.
package goengine

import (
	"fmt"
	"image"
	"math"

	"rookery/internal/derive/image/codec"
	"rookery/internal/derive/image/icc"
	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/raster"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/worker"
)

// Process does a job of the kind spec.Kind. Its errors are those of Run.
func Process(params []byte, inputs [][]byte) (worker.Output, error) {
	return Run(params, inputs, func(t *Task) (worker.Output, error) {
		if t.Layout.Animated {
			return t.Animation()
		}
		return t.still()
	})
}

func (t *Task) still() (worker.Output, error) {
	picture, err := codec.Decode(t.Source, t.Job.Header, codec.Options{Shrink: t.Layout.Shrink})
	if err != nil {
		return worker.Output{}, err
	}
	window, err := t.window(picture)
	if err != nil {
		return worker.Output{}, err
	}
	if planes, ok := picture.Image.(*image.YCbCr); ok && t.onlyResizesJPEG(picture) {
		return t.Encode(raster.Resize420(planes, window, t.Layout.Size.X, t.Layout.Size.Y))
	}
	return t.Encode(t.Finish(t.resize(picture, window)))
}

func (t *Task) onlyResizesJPEG(p codec.Picture) bool {
	return t.Layout.Format == probe.JPEG && t.Layout.Orientation == 1 && !t.HasFinish() && icc.IsSRGB(p.Profile)
}

// Animation does a job whose Layout is Animated.
func (t *Task) Animation() (worker.Output, error) {
	profile := codec.Profile(t.Source)
	return t.encodeFrames(func(yield func(codec.Frame, error) bool) {
		var window raster.Window // The first frame decides, so that a smart window does not jump.
		for frame, err := range codec.Frames(t.Source) {
			picture := codec.Picture{Image: frame.Image, Shrink: 1, Profile: profile}
			if err == nil && window == (raster.Window{}) {
				window, err = t.window(picture)
			}
			if err != nil {
				yield(codec.Frame{}, err)
				return
			}
			if frame.Image = raster.ToNRGBA(t.resize(picture, window)); !yield(frame, nil) {
				return
			}
		}
	})
}

// window returns the part of the decoded picture that is shown.
func (t *Task) window(p codec.Picture) (raster.Window, error) {
	h, l := t.Job.Header, t.Layout
	want := image.Pt(h.Width+p.Shrink-1, h.Height+p.Shrink-1).Div(p.Shrink)
	if got := p.Image.Bounds().Size(); got != want {
		return raster.Window{}, fmt.Errorf("%w: it has %v pixels instead of %v", probe.ErrDamaged, got, want)
	}
	factor := 1 / float64(p.Shrink)
	window := scaled(l.Stored(l.Window), factor, factor)
	if l.Smart {
		crop := scaled(l.Stored(l.Crop), factor, factor)
		window = raster.SmartWindow(p.Image, crop, window.Width, window.Height)
		// Whole pixels keep a picture sharp that is only cut.
		window.X, window.Y = max(crop.X, math.Floor(window.X)), max(crop.Y, math.Floor(window.Y))
	}
	return window, nil
}

// resize returns the window with the size Layout.Size, upright and in sRGB.
func (t *Task) resize(p codec.Picture, window raster.Window) image.Image {
	size := spec.Turned(t.Layout.Size, t.Layout.Orientation)
	img := raster.Resize(p.Image, window, size.X, size.Y)
	return raster.Orient(icc.ToSRGB(img, p.Profile), t.Layout.Orientation)
}

func scaled(r image.Rectangle, x, y float64) raster.Window {
	return raster.Window{
		X: float64(r.Min.X) * x, Y: float64(r.Min.Y) * y, Width: float64(r.Dx()) * x, Height: float64(r.Dy()) * y,
	}
}
