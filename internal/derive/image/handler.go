package image

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/auth/limit"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/image/watermark"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// Allow says which clients may choose parameters. All may name a preset.
type Allow string

// The values of Allow.
const (
	AllowPresets Allow = "presets" // none
	AllowSigned  Allow = "signed"  // those whose signature covers the query
	AllowAny     Allow = "any"     // all, within MaxVariants and NewVariants
)

// Settings are those of one bucket.
type Settings struct {
	Allow    Allow
	Presets  map[string]string // queries by name
	Engine   worker.Engine     // from EngineOf
	Defaults spec.Defaults
	Limits   Limits
	// LateEngine replaces Engine if that is not known yet. Only requests for variants wait for it.
	LateEngine func(context.Context) (worker.Engine, error)
	// MaxVariants limits the variants of a source that clients choose without a signature.
	MaxVariants int
	// NewVariants limits how often a client has such a variant made, or one with a private mark. It counts addresses
	// and subjects. nil: no limit.
	NewVariants *limit.Limiter
	// Watermarks must be the route's Originals too; nil for none.
	Watermarks *watermark.Rules
}

// New returns the middleware for a route's Variants, or an error if a preset is invalid.
func New(s Settings, m *Metrics) (serve.Middleware, error) {
	parser, err := newRequests(&s)
	if err != nil {
		return nil, err
	}
	return func(next serve.Handler) serve.Handler {
		return &handler{Settings: &s, requests: parser, metrics: m, stored: newStoredVariants(), next: next}
	}, nil
}

type handler struct {
	*Settings
	requests *requests
	metrics  *Metrics
	stored   *storedVariants
	next     serve.Handler
}

var (
	errOnlyPresets = forbidden("The bucket allows only presets (images.allow): write preset=NAME and no other " +
		"image parameter.")
	errUnsigned = forbidden("Image parameters need a signed URL or a preset (images.allow).")
	errReframes = forbidden("An image with a watermark can be cropped, padded, enlarged, rotated or flipped only by " +
		"a preset or a signed URL. To fit it into w and h, add fit=contain.")
	errEffects   = forbidden("An image with a watermark gets effects only by a preset or a signed URL.")
	errLongMarks = errors.New("the description of the watermarks is too long")
)

func forbidden(message string) *s3api.Error {
	return &s3api.Error{Status: http.StatusForbidden, Code: "AccessDenied", Message: message}
}

func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	if x.Variant.Description != "" {
		return h.next.Serve(ctx, x)
	}
	isMarked := x.Access().IsWithheld()
	if !isMarked && x.Target.Query == "" {
		return h.next.Serve(ctx, x)
	}
	if isMarked && (x.IsSignedForAWS() || x.Op.Part != 0) { // S3 clients would take the marked bytes for the object's
		return x.Access().DenyOriginal()
	}
	isCounted, err := h.nameVariant(ctx, x, isMarked)
	switch {
	case err != nil:
		return h.refuse(ctx, x, err, isMarked)
	case x.Variant.Description == "":
		return h.next.Serve(ctx, x)
	case isCounted || x.Variant.Transient:
		return h.serveLimited(ctx, x, isMarked)
	}
	return h.serveVariant(ctx, x)
}

// nameVariant sets x.Variant, unless the client gets the source. isCounted says that the limits on variants apply.
func (h *handler) nameVariant(ctx context.Context, x *serve.Exchange, isMarked bool) (isCounted bool, err error) {
	r, err := h.requests.of(x.Target.Query)
	if err != nil || !r.isNamed && !isMarked {
		return false, err
	}
	if isCounted, err = h.permit(x, r, isMarked); err != nil {
		return false, err
	}
	return isCounted, h.describe(ctx, x, r, isCounted, isMarked)
}

// describe sets x.Variant for a request that is permitted.
func (h *handler) describe(ctx context.Context, x *serve.Exchange, r *request, isCounted, isMarked bool) (err error) {
	formats := formatsIndex(&r.spec)
	if r.spec.Auto {
		x.Vary("Accept")
		negotiated := r.spec.Negotiate(x.Request.List("Accept"))
		formats = formatsIndex(&negotiated)
	}
	var marks watermark.Resolved
	if isMarked {
		if marks, err = h.Watermarks.Resolve(ctx, x); err != nil {
			return err
		}
	}
	text := r.uncounted[formats]
	if isCounted && !marks.IsPrivate {
		text = r.counted[formats]
	}
	if text, err = h.withLateEngine(ctx, text); err != nil {
		return err
	}
	if text += marks.Text; len(text) > object.MaxVariantBytes {
		return errLongMarks
	}
	x.Variant = serve.Variant{Description: text, Transient: marks.IsPrivate, Conceals: isMarked}
	return nil
}

// permit returns an error unless the client may ask for r.
func (h *handler) permit(x *serve.Exchange, r *request, isMarked bool) (isCounted bool, err error) {
	switch {
	case !r.isChosen:
		return false, nil
	case h.Allow != AllowSigned && h.Allow != AllowAny:
		return false, errOnlyPresets
	case x.Access().SignsParameters(x.RequestedName()):
		if x.Request.First("Authorization") != "" { // others may be refused the same address
			x.Access().VaryOnKeys()
		}
		return false, nil
	case h.Allow != AllowAny:
		return false, errUnsigned
	case isMarked && r.spec.Reframes():
		return false, errReframes
	case isMarked && r.spec.HasEffects(): // brightness=-100 shows the mark alone, which can then be subtracted
		return false, errEffects
	}
	return true, nil
}
