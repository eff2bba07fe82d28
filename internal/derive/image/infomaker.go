package image

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"image"
	"io"
	"math"
	"net/http"
	"strings"
	"time"

	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/spec"
	"rookery/internal/object"
)

// codeNoImage is the code of the error for the info of an object that is no image.
const codeNoImage = "NotAnImage"

// heldWait is how long the job for a hash waits in the queue while it holds a variant in memory. The job at the head of
// the queue may be waiting for that memory.
const heldWait = 5 * time.Second

var (
	errHasNoInfo = &object.DeriveError{
		Status: http.StatusUnsupportedMediaType, Code: codeNoImage, Message: "The object is no image.",
	}

	// previewSpec gives the picture that a ThumbHash is computed from.
	previewSpec = spec.Preview()
	// resultLimits apply to the images that this package has made. A bucket's limits are for sources.
	resultLimits = Limits{Bytes: math.MaxInt64, Pixels: math.MaxInt64, Side: math.MaxInt, Frames: math.MaxInt}
)

// info is the response to ?info.
type info struct {
	Width     int          `json:"width"`
	Height    int          `json:"height"`
	Format    probe.Format `json:"format"`
	Frames    int          `json:"frames"`
	ThumbHash []byte       `json:"thumbhash"`
}

// parseInfo reads a description after infoPrefix.
func parseInfo(text string) (preview *description, subject string, err error) {
	parts := strings.SplitAfterN(text, ";", 4)
	if len(parts) != 4 {
		return nil, "", object.ErrCannotDerive
	}
	preview, err = parseDescription(strings.Join(parts[:3], ""))
	return preview, parts[3], err
}

// deriveInfo describes the source, or a variant of it. The result is never Unchanged.
//
// It makes that variant anew, because a stored one may be of another version of the source.
func (m *Maker) deriveInfo(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	d, subject, err := parseInfo(strings.TrimPrefix(key.Variant, infoPrefix))
	if err != nil {
		return nil, err
	}
	if subject == "" {
		return m.describe(ctx, d, &source, 0)
	}
	key.Variant = subject
	variant, err := m.options.Variants(ctx, key, source)
	if err != nil {
		return nil, err
	}
	if variant.Release != nil {
		defer variant.Release()
	}
	if variant.Unchanged {
		return m.describe(ctx, d, &source, 0)
	}
	if strings.HasPrefix(subject, Kind+":") {
		d.limits = resultLimits
	}
	picture := inMemory(variant)
	picture.OnQueued = source.OnQueued
	return m.describe(ctx, d, picture, heldWait)
}

// inMemory returns a variant as the source of a job. Every range gives all its bytes.
func inMemory(variant *object.Derived) *object.Original {
	header := []object.Field{{Name: "Content-Type", Value: variant.ContentType}}
	return &object.Original{
		Info: &object.Info{Size: int64(len(variant.Body)), Header: header},
		Open: func(context.Context, object.Range) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(variant.Body)), nil
		},
	}
}

// describe returns the info of a picture.
func (m *Maker) describe(
	ctx context.Context, d *description, picture *object.Original, maxWait time.Duration,
) (derived *object.Derived, err error) {
	w, err := newWork(ctx, d, picture)
	switch {
	case errors.Is(err, errOtherRaster):
		err = errUnsupported
	case errors.Is(err, errNoImage):
		return nil, errHasNoInfo
	case err == nil:
		w.job.ThumbHash, w.maxWait = true, maxWait
		derived, err = m.hash(ctx, w)
	}
	m.options.Metrics.countError(err)
	return derived, err
}

func (m *Maker) hash(ctx context.Context, w *work) (*object.Derived, error) {
	layout, err := w.plan()
	if err != nil {
		return nil, err
	}
	out, err := m.run(ctx, w, layout)
	if err != nil {
		return nil, err
	}
	defer out.Release()
	h := &w.job.Header
	size := spec.Turned(image.Pt(h.Width, h.Height), h.Orientation)
	body, err := json.Marshal(info{size.X, size.Y, h.Format, h.Frames, out.Body})
	return &object.Derived{Body: append(body, '\n'), ContentType: "application/json"}, err
}
