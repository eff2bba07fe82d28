package image

import (
	"context"
	"fmt"
	"io"

	"rookery/internal/derive/image/probe"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// Still names a picture within an object that is no image, such as a frame of a video.
type Still struct {
	// Prefix begins the variant's description. The maker of its kind passes the rest to Maker.DeriveStill.
	Prefix string
	// IsChosen says that the client has chosen the picture among many. It then counts like free parameters, but
	// Settings.Allow does not apply to it.
	IsChosen bool
}

// Stills serves stills with the parameters, presets, limits and watermarks of a bucket's images. It is safe for
// concurrent use.
type Stills struct{ handler handler }

// NewStills returns an error if a preset is invalid.
func NewStills(s Settings, m *Metrics) (*Stills, error) {
	parser, err := newRequests(&s)
	if err != nil {
		return nil, err
	}
	return &Stills{handler{Settings: &s, requests: parser, metrics: m, stored: newStoredVariants()}}, nil
}

// Check returns an error unless the client may have stills with the request's parameters. It reads nothing.
func (s *Stills) Check(x *serve.Exchange) error {
	_, _, err := s.permit(x, x.Access().IsWithheld())
	return err
}

func (s *Stills) permit(x *serve.Exchange, isMarked bool) (r *request, isCounted bool, err error) {
	h := &s.handler
	if isMarked && (h.Watermarks == nil || !h.Watermarks.Withholds(x.Op.Name)) { // another rule withholds it
		return nil, false, x.Access().DenyOriginal()
	}
	if r, err = h.requests.of(x.Target.Query); err != nil {
		return nil, false, err
	}
	isCounted, err = h.permit(x, r, isMarked)
	return r, isCounted, err
}

// Serve sets x.Variant, and calls next.
func (s *Stills) Serve(ctx context.Context, x *serve.Exchange, still Still, next serve.Handler) error {
	h, isMarked := s.handler, x.Access().IsWithheld()
	h.next = next
	r, isCounted, err := s.permit(x, isMarked)
	if err != nil {
		return err
	}
	isCounted = isCounted || still.IsChosen && !x.Access().Identity().ApprovesQuery()
	if err := h.describe(ctx, x, r, isCounted, isMarked); err != nil {
		return err
	}
	x.Variant.Description = still.Prefix + x.Variant.Description
	if len(x.Variant.Description) > object.MaxVariantBytes {
		return errLongMarks
	}
	if isCounted || x.Variant.Transient {
		return h.serveLimited(ctx, x, true)
	}
	return h.serveVariant(ctx, x)
}

// Picture is a still before its parameters are applied.
type Picture struct {
	Of *object.Original // the object that it is taken from, whose variants are counted
	ID string           // differs between the stills of that object
	// Take returns the picture as PNG. It is called only if the object may have another variant.
	Take func(context.Context) (*object.Original, error)
}

// DeriveStill makes the variant that Stills has named. text is its description after Still.Prefix. The result is a JPEG
// unless the client has asked for another format, and is never Unchanged.
func (m *Maker) DeriveStill(ctx context.Context, text string, p Picture) (*object.Derived, error) {
	d, err := parseDescription(text)
	if err != nil {
		return nil, err
	}
	if s := &d.spec; s.Format == "" && !(s.Auto && (s.WebP || s.AVIF)) {
		*s = s.In(probe.JPEG)
	}
	d.still = p.ID
	undo, err := m.counts.reserve(p.Of, d, m.options.Now())
	var derived *object.Derived
	if err == nil {
		if derived, err = m.processStill(ctx, d, p); err != nil {
			undo()
		}
	}
	m.options.Metrics.countError(err)
	return derived, err
}

func (m *Maker) processStill(ctx context.Context, d *description, p Picture) (*object.Derived, error) {
	picture, err := p.Take(ctx)
	if err != nil {
		return nil, err
	}
	picture.OnQueued = p.Of.OnQueued
	derived, err := m.process(ctx, d, picture)
	switch {
	case err != nil || !derived.Unchanged:
		return derived, err
	case len(d.marks) > 0:
		return nil, errCannotMark
	}
	body, err := picture.Open(ctx, object.Range{})
	if err != nil {
		return nil, fmt.Errorf("open still: %w", err)
	}
	defer body.Close()
	data := make([]byte, picture.Info.Size)
	if _, err := io.ReadFull(body, data); err != nil {
		return nil, fmt.Errorf("read still: %w", err)
	}
	return &object.Derived{Body: data, ContentType: "image/png"}, nil
}
