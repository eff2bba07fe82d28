package image

import (
	"context"
	"errors"
	"strings"

	"rookery/internal/derive/transform"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

const infoParameter = "info"

// infoPrefix begins the description of an image's info. A description without marks follows, which says how the
// preview for the hash is made, and then the description of the variant that the info is about, or none for the source.
const infoPrefix = Kind + ":info;"

// NewInfo returns the middleware that answers ?info. It must be the last of a route's Variants: it describes the
// variant that the others have permitted and chosen, so it can show nothing that the client could not read.
func NewInfo(s Settings) serve.Middleware {
	preview := (&description{engine: s.Engine, limits: s.Limits, spec: previewSpec}).beforeMarks()
	return func(next serve.Handler) serve.Handler {
		return &infoHandler{Settings: &s, preview: preview, next: next}
	}
}

type infoHandler struct {
	*Settings
	preview string
	next    serve.Handler
}

// asksForInfo ignores other values than those that turn the parameter on, because pages have their own use for it.
func asksForInfo(query string) bool {
	for p := range s3api.Parameters(query) {
		if p.Name == infoParameter {
			value, _ := p.Value()
			return value == "" || value == "1" || value == "true"
		}
	}
	return false
}

func isInfo(v *serve.Variant) bool { return strings.HasPrefix(v.Description, infoPrefix) }

// subjectOf returns the description of the variant that an info is about; "" for the source. ok is false for the kinds
// that have no info, such as playlists.
func subjectOf(v *serve.Variant) (description string, ok bool) {
	if v.Description == "" || v.IsEncoding {
		return "", true
	}
	kind, _, _ := strings.Cut(v.Description, ":")
	return v.Description, kind == Kind && !isInfo(v) || kind == transform.Kind
}

func (h *infoHandler) Serve(ctx context.Context, x *serve.Exchange) error {
	if x.Target.Query == "" || !asksForInfo(x.Target.Query) {
		return h.next.Serve(ctx, x)
	}
	chosen := x.Variant
	subject, ok := subjectOf(&chosen)
	if !ok {
		return h.next.Serve(ctx, x)
	}
	preview, err := h.withLateEngine(ctx, h.preview)
	if err != nil {
		return err
	}
	text := infoPrefix + preview + subject
	if len(text) > object.MaxVariantBytes {
		return errLongMarks
	}
	x.Variant = serve.Variant{Description: text, Transient: chosen.Transient, Conceals: chosen.Conceals}
	if err = h.next.Serve(ctx, x); err == nil {
		return nil
	}
	x.Variant = chosen
	refusal, ok := errors.AsType[*object.DeriveError](err)
	if !ok || refusal.Code != codeNoImage || !mayPassUnchanged(ctx, x, subject) {
		return err
	}
	x.Objects().Discard()
	return h.next.Serve(ctx, x)
}

// mayPassUnchanged reports whether a request for the info of an object that is no image gets the subject itself.
// GraphQL does not, and the holder of a link gets no more than it would without the link.
func mayPassUnchanged(ctx context.Context, x *serve.Exchange, subject string) bool {
	isAllowed := subject != "" && !x.Access().HoldsLink() // the other handlers have permitted that variant
	return !x.IsInner && (isAllowed || serve.MayReadSource(ctx, x))
}
