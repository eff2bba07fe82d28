package compress

import (
	"context"
	"errors"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// Options are the section compress of a bucket.
type Options struct {
	Enabled          bool
	Encodings        []string // of br, zstd and gzip; the preferred one first
	MinSize, MaxSize int64    // of the source, in bytes
}

// Variant returns the description of an encoding's variant.
func (o Options) Variant(encoding string) string {
	return recipe{encoding, sizes{o.MinSize, o.MaxSize}}.String()
}

// ReadsVariant reports whether the handler reads a variant of an object for a client that accepts an encoding.
func (o Options) ReadsVariant(name string, info *object.Info) bool {
	return o.Enabled && (SuggestsText(name) || isCompressible(info, sizes{o.MinSize, o.MaxSize}))
}

// New returns the handler for serve.Route.Variants, or nil for a bucket without compression.
func New(o Options) serve.Middleware {
	if !o.Enabled {
		return nil
	}
	return func(next serve.Handler) serve.Handler {
		h := &handler{next: next, encodings: o.Encodings, sizes: sizes{o.MinSize, o.MaxSize}}
		for _, encoding := range o.Encodings {
			h.descriptions = append(h.descriptions, o.Variant(encoding))
		}
		return h
	}
}

type handler struct {
	next         serve.Handler
	encodings    []string
	descriptions []string // of each encoding's variant
	sizes        sizes
}

// Serve has to choose before it has the object's type. A name that suggests text goes straight to
// the variant, whose Maker checks the type. Any other name is read as it is, and read again only if
// it turns out to be text. So both common cases take one read.
func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	if !isNegotiable(x) {
		return h.next.Serve(ctx, x)
	}
	if SuggestsText(x.Op.Name) {
		x.Vary("Accept-Encoding")
		if description := h.choose(&x.Request); description != "" {
			return h.serveVariant(ctx, x, description)
		}
		return h.next.Serve(ctx, x)
	}
	err := h.next.Serve(ctx, x)
	if info := x.ObjectInfo(); info == nil || !isCompressible(info, h.sizes) {
		return err
	}
	x.Vary("Accept-Encoding")
	description := h.choose(&x.Request)
	if description == "" || x.Event.Outcome == object.Bypass { // a second read would be a second GET
		return err
	}
	x.Objects().Discard()
	return h.serveVariant(ctx, x, description)
}

// isNegotiable reports whether Accept-Encoding can have an effect on the resource. S3 clients expect
// the stored bytes.
func isNegotiable(x *serve.Exchange) bool {
	return x.Variant.Description == "" && !x.Access().IsWithheld() && x.Op.Part == 0 && !x.IsSignedForAWS() &&
		!slices.ContainsFunc(x.Op.Overrides, func(f object.Field) bool { return f.Name == "Content-Encoding" })
}

// choose returns the description of the variant that a request gets; "" for the source. A range is one of the source,
// unless the client resumes by date: it may have the beginning of the variant, so it gets all of that.
func (h *handler) choose(r *serve.Request) string {
	i := negotiate(r.List("Accept-Encoding"), h.encodings)
	isRange := r.First("Range") != "" && !serve.IsDate(r.List("If-Range"))
	if i < 0 || isRange || forbidsTransform(r.List("Cache-Control")) {
		return ""
	}
	return h.descriptions[i]
}

// serveVariant serves a variant, or the source if the variant cannot be made.
func (h *handler) serveVariant(ctx context.Context, x *serve.Exchange, description string) error {
	x.Variant = serve.Variant{Description: description, IsEncoding: true}
	err := h.next.Serve(ctx, x)
	if _, isRefused := errors.AsType[*object.DeriveError](err); !isRefused && !errors.Is(err, object.ErrCannotDerive) {
		return err
	}
	x.Objects().Discard()
	x.Variant = serve.Variant{}
	return h.next.Serve(ctx, x)
}

// SuggestsText reports whether a name has an extension that is common for text or a font on the web. It is
// only a guess at the cheaper way, and never decides whether an object is compressed.
func SuggestsText(name string) bool {
	switch _, extension, _ := strings.CutLast(name, "."); extension {
	case "html", "htm", "css", "js", "mjs", "json", "svg", "xml", "txt", "csv", "wasm", "webmanifest",
		"ttf", "otf", "ttc", "eot":
		return true
	}
	return false
}
