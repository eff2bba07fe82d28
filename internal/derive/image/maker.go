package image

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/image/watermark"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// vipsProgram is the worker of the engine spec.Vips.
const vipsProgram = "rookery-vips"

// EngineOf returns an engine with its version. For spec.Vips it asks a worker, and fails if there is none that fits.
func EngineOf(ctx context.Context, name spec.Engine, pool *worker.Pool) (worker.Engine, error) {
	if name != spec.Vips {
		return worker.Engine{Name: string(name), Version: name.Version()}, nil
	}
	e, err := pool.Engine(ctx, vipsProgram)
	if err != nil {
		return e, fmt.Errorf("engine vips needs %s beside this program or in PATH: %w", vipsProgram, err)
	}
	if !isOfThisRelease(e) {
		return e, fmt.Errorf("%s is of another release: version %s, not %s", vipsProgram, e.Version, name.Version())
	}
	return e, nil
}

// MakerOptions are the parts of a Maker. All are required.
type MakerOptions struct {
	Pool    *worker.Pool
	Marks   watermark.Images
	Metrics *Metrics
	Now     func() time.Time
	// Variants makes a variant of any kind, for the info that describes it.
	Variants func(context.Context, object.Key, object.Original) (*object.Derived, error)
}

// Maker makes the variants that the handler names. It is safe for concurrent use.
type Maker struct {
	options MakerOptions
	counts  *variantCounts
}

// NewMaker returns a Maker. It starts nothing.
func NewMaker(o MakerOptions) *Maker { return &Maker{options: o, counts: newVariantCounts()} }

// Derive makes an image. The result is Unchanged if the source is no image or needs no change, and never if it needs
// a mark or cannot be processed. With a strict description, a source that is no readable image is an error.
func (m *Maker) Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	if strings.HasPrefix(key.Variant, infoPrefix) {
		return m.deriveInfo(ctx, key, source)
	}
	text, isStrict := strings.CutPrefix(key.Variant, strictPrefix)
	d, err := parseDescription(text)
	if err != nil {
		return nil, err
	}
	derived, err := m.derive(ctx, d, &source)
	if len(d.marks) > 0 && (errors.Is(err, errNoImage) || err == nil && derived.Unchanged) {
		derived, err = nil, errCannotMark
	}
	if isStrict && errors.Is(err, errNoImage) {
		err = errUnsupported
	}
	if errors.Is(err, errNoImage) {
		return &object.Derived{Unchanged: true}, nil
	}
	m.options.Metrics.countError(err)
	return derived, err
}

func (m *Maker) derive(ctx context.Context, d *description, source *object.Original) (*object.Derived, error) {
	undo, err := m.counts.reserve(source, d, m.options.Now())
	if err != nil {
		return nil, err
	}
	derived, err := m.process(ctx, d, source)
	if err != nil {
		undo()
	}
	return derived, err
}

// process checks the source, and has a worker change it.
func (m *Maker) process(ctx context.Context, d *description, source *object.Original) (*object.Derived, error) {
	w, err := newWork(ctx, d, source)
	if err != nil {
		return nil, err
	}
	for i := range d.marks {
		mark := &d.marks[i]
		if w.job.Marks = append(w.job.Marks, mark.Mark); !mark.IsImage() {
			continue
		}
		input, header, err := m.markInput(ctx, mark)
		if err != nil {
			return nil, err
		}
		w.inputs, w.job.MarkHeaders = append(w.inputs, input), append(w.job.MarkHeaders, header)
	}
	return m.render(ctx, w)
}

// markInput checks the image of a mark. The input reads it again, so that a waiting job holds no copy.
func (m *Maker) markInput(ctx context.Context, mark *watermark.Mark) (worker.Input, probe.Header, error) {
	data, err := m.options.Marks.Read(ctx, mark)
	if err != nil {
		return worker.Input{}, probe.Header{}, err
	}
	header, err := probe.Read(bytes.NewReader(data))
	if err == nil && markLimits.check(&header) != nil {
		err = errLargeMark
	}
	if err == nil && header.NeedsVips { // both engines decode marks in Go
		err = probe.ErrUnsupported
	}
	if err != nil {
		return worker.Input{}, probe.Header{}, watermark.Unavailable(mark.Source, err)
	}
	open := func(ctx context.Context) (io.ReadCloser, error) {
		data, err := m.options.Marks.Read(ctx, mark)
		return io.NopCloser(bytes.NewReader(data)), err
	}
	return worker.Input{Size: int64(len(data)), Open: open}, header, nil
}
