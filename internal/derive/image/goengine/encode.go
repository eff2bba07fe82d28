package goengine

import (
	"fmt"
	"image"
	"iter"

	"go.n16f.net/thumbhash"

	"rookery/internal/derive/image/codec"
	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/raster"
	"rookery/internal/derive/worker"
)

// Encode writes a finished still image, or its ThumbHash. It is the task's last step.
func (t *Task) Encode(img image.Image) (worker.Output, error) {
	t.steps = nil // they hold the marks' layer
	if t.Job.ThumbHash {
		// The library multiplies by alpha itself. It would do so twice for any type but RGBA.
		// The library needs straight pixels in an image.RGBA. Otherwise it multiplies by alpha twice.
		return worker.Output{Body: thumbhash.EncodeImage((*image.RGBA)(raster.ToNRGBA(img)))}, nil
	}
	body, err := codec.Encode(t.reduce(img), t.encodeOptions())
	if err != nil {
		return worker.Output{}, fmt.Errorf("encode %s: %w", t.Layout.Format, err)
	}
	return t.Output(body), nil
}

// encodeFrames finishes and encodes frames, one at a time. Each is what Finish takes.
func (t *Task) encodeFrames(frames iter.Seq2[codec.Frame, error]) (worker.Output, error) {
	animation := codec.NewAnimation(t.encodeOptions())
	count := 0
	for frame, err := range frames {
		if err != nil {
			return worker.Output{}, err
		}
		if count++; count > t.Job.Header.Frames { // The limits were applied to the header's number.
			break
		}
		if err := animation.Add(t.Finish(frame.Image), frame.Delay); err != nil {
			return worker.Output{}, fmt.Errorf("encode frame %d: %w", count, err)
		}
	}
	if count != t.Job.Header.Frames {
		return worker.Output{}, fmt.Errorf("%w: it does not have %d frames", probe.ErrDamaged, t.Job.Header.Frames)
	}
	return t.Output(animation.Bytes()), nil
}

// Output returns the result for an encoded file.
func (t *Task) Output(body []byte) worker.Output {
	return worker.Output{Body: body, ContentType: t.Layout.Format.MediaType()}
}

func (t *Task) encodeOptions() codec.EncodeOptions {
	return codec.EncodeOptions{Format: t.Layout.Format, Quality: t.Layout.Quality, Loops: t.Job.Header.Loops}
}

// reduce returns img with no more channels and colours than the output has.
func (t *Task) reduce(img image.Image) image.Image {
	l := t.Layout
	_, isGray := img.(*image.Gray)
	switch {
	case l.Format == probe.GIF || l.Palette:
		// Dithering would make files larger, and animations flicker.
		return raster.Quantize(raster.ToNRGBA(img), raster.QuantizeOptions{BinaryAlpha: l.Format == probe.GIF})
	case l.Gray && !l.Alpha && !isGray && (l.Format == probe.JPEG || l.Format == probe.PNG):
		return raster.ToGray(raster.ToNRGBA(img))
	}
	return img
}
