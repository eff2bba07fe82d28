package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// work is a job for an engine, with its inputs.
type work struct {
	engine   worker.Engine
	job      spec.Job
	inputs   []worker.Input   // the source comes first
	maxWait  time.Duration    // see worker.Job
	onQueued func(waits bool) // see worker.Job
	// competes says that the source's headers suit a result, so fmt=auto may prefer the source.
	competes bool
}

// newWork checks the source against the limits and the engine. Its errors are those of inspect.
func newWork(ctx context.Context, d *description, source *object.Original) (*work, error) {
	header, err := inspect(ctx, source, &d.limits)
	if err != nil {
		return nil, err
	}
	if header.NeedsVips && d.engine.Name != string(spec.Vips) {
		return nil, needsVips(header.Format)
	}
	open := func(ctx context.Context) (io.ReadCloser, error) { return source.Open(ctx, object.Range{}) }
	isLabelled := mediaType(source.Info) == header.Format.MediaType() && source.Info.Get("Content-Encoding") == ""
	return &work{
		engine: d.engine, job: spec.Job{Spec: d.spec, Header: header}, onQueued: source.OnQueued,
		inputs: []worker.Input{{Size: source.Info.Size, Open: open}}, competes: isLabelled && d.still == "",
	}, nil
}

func (w *work) plan() (*spec.Layout, error) {
	layout, err := w.job.Plan()
	if refusal, ok := errors.AsType[*spec.Error](err); ok {
		return nil, &object.DeriveError{Status: http.StatusBadRequest, Code: refusal.Code, Message: refusal.Message}
	}
	if err != nil {
		return nil, fmt.Errorf("plan image: %w", err)
	}
	return &layout, nil
}

// withoutNewFormats returns the work for a client that accepts neither WebP nor AVIF.
func (w *work) withoutNewFormats() *work {
	other := *w
	other.job.Spec.WebP, other.job.Spec.AVIF = false, false
	return &other
}

// render plans the work and has it done. For fmt=auto it gives up a format that needs too much memory, or that is
// worse than the source.
func (m *Maker) render(ctx context.Context, w *work) (*object.Derived, error) {
	layout, err := w.plan()
	if err != nil {
		return nil, err
	}
	if layout.Unchanged {
		return &object.Derived{Unchanged: true}, nil
	}
	out, err := m.run(ctx, w, layout)
	if err != nil {
		return m.renderAfter(ctx, w, layout, err)
	}
	size, sourceSize := int64(len(out.Body)), w.inputs[0].Size
	switch {
	case w.competes && layout.MayKeepSource && size >= sourceSize:
		out.Release()
		return &object.Derived{Unchanged: true}, nil
	case w.competes && layout.MayKeepFormat && size > 2*sourceSize: // written again, it is about as large as before
		out.Release()
		return m.render(ctx, w.withoutNewFormats())
	}
	m.options.Metrics.countMade(&w.job, layout, sourceSize-size)
	return out.Derived(), nil
}

// renderAfter returns what fmt=auto gives in place of a job that has failed, or else the job's error.
func (m *Maker) renderAfter(ctx context.Context, w *work, layout *spec.Layout, err error) (*object.Derived, error) {
	switch {
	case !w.job.Spec.Auto || !isTooLarge(err):
	case w.competes && layout.MayKeepSource:
		return &object.Derived{Unchanged: true}, nil
	case layout.Format == probe.WebP || layout.Format == probe.AVIF:
		return m.render(ctx, w.withoutNewFormats())
	}
	return nil, err
}

// isTooLarge reports whether the pool has refused or ended a job for its memory or its output.
func isTooLarge(err error) bool {
	refusal, ok := errors.AsType[*object.DeriveError](err)
	return ok && refusal.Code == worker.CodeTooLarge
}

// run sends a job to a worker of the engine, with the memory for an ordinary picture. If the source needs more, the job
// runs once more with the memory for the worst one, or with all that there is.
func (m *Maker) run(ctx context.Context, w *work, layout *spec.Layout) (*worker.Output, error) {
	params, err := w.job.Params()
	if err != nil {
		return nil, fmt.Errorf("encode image job: %w", err)
	}
	var inputBytes int64
	for _, input := range w.inputs {
		inputBytes += input.Size
	}
	engine := spec.Engine(w.engine.Name)
	job := worker.Job{
		Kind: spec.Kind, Params: params, Inputs: w.inputs, MaxWait: w.maxWait, OnQueued: w.onQueued,
		Memory: w.job.Memory(engine, *layout, inputBytes), MaxOutput: layout.MaxBytes(w.job.Header),
	}
	if engine == spec.Vips {
		job.Program, job.Engine = vipsProgram, w.engine
	}
	if w.job.NeedsAVIFWarmup(engine, *layout) {
		job.Warmup = worker.Warmup{Name: "avif", Memory: spec.AVIFWarmupMemory}
	}
	out, err := m.options.Pool.Do(ctx, job)
	if !isTooLarge(err) {
		return out, err
	}
	most := min(w.job.MostMemory(engine, *layout, inputBytes), m.options.Pool.MostMemory(&job))
	if most <= job.Memory {
		return nil, err
	}
	job.Memory = most
	return m.options.Pool.Do(ctx, job)
}
