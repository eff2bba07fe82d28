package image

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"rookery/internal/derive/image/probe"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// serveVariant serves x.Variant. If that is the source, a client that may read only variants gets the strict one.
func (h *handler) serveVariant(ctx context.Context, x *serve.Exchange) error {
	err := h.next.Serve(ctx, x)
	if x.Objects().IsUnchanged() && !serve.MayReadSource(ctx, x) {
		x.Objects().Discard()
		x.Variant.Description = strictPrefix + x.Variant.Description
		err = h.next.Serve(ctx, x)
	}
	h.metrics.countRequest(&x.Event)
	return err
}

// refuse returns the refusal of a request's parameters, unless the object is no image. Links to pages and scripts have
// parameters such as q and h for their own purposes. A link to a variant gives no source of any kind.
func (h *handler) refuse(ctx context.Context, x *serve.Exchange, refusal error, isMarked bool) error {
	if isMarked {
		return refusal
	}
	info, err := x.Objects().SourceInfo(ctx)
	if err != nil {
		return err
	}
	etag := info.ETag
	switch isImage, err := isImageFor(ctx, x, info); {
	case err != nil:
		return err
	case isImage, asksForImage(x.Target.Query) && !serve.MayReadSource(ctx, x):
		return refusal
	}
	x.Variant = serve.Variant{}
	err = h.next.Serve(ctx, x)
	isSource := x.Variant.Description == "" || x.Objects().IsUnchanged() || isInfo(&x.Variant)
	if served := x.ObjectInfo(); served != nil && isSource && served.ETag != etag && !serve.MayReadSource(ctx, x) {
		x.Objects().Discard() // an image may have replaced the object
		return object.ErrGone
	}
	return err
}

// isImageFor reports whether the source is an image that can be read, or another raster image that the client may not
// have as it is.
func isImageFor(ctx context.Context, x *serve.Exchange, info *object.Info) (bool, error) {
	switch {
	case mayBeImage(info):
		return true, nil
	case info.Size == 0, mediaType(info) == "text/html" && serve.MayReadSource(ctx, x): // pages need no further read
		return false, nil
	}
	start, err := x.Objects().FirstBytes(ctx, magicBytes)
	if err != nil {
		return false, err
	}
	if _, err = probe.Read(bytes.NewReader(start)); !errors.Is(err, probe.ErrUnknownFormat) ||
		isCutTIFFOrHEIC(err, info) {
		return true, nil
	}
	return errors.Is(refusalOf(err, info), errOtherRaster) && !serve.MayReadSource(ctx, x), nil
}

// mediaType returns an object's type in lower case, without parameters.
func mediaType(info *object.Info) string {
	name, _, _ := strings.Cut(info.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(name))
}

// isImageType reports whether an object's type is that of a format that can be read.
func isImageType(info *object.Info) bool {
	switch mediaType(info) {
	case "image/jpeg", "image/jpg", "image/pjpeg", "image/png", "image/apng", "image/gif", "image/webp", "image/avif":
		return true
	}
	return false
}

// isCutTIFFOrHEIC takes the error of probe.Read for an object's first bytes. Those do not tell these formats from their
// relatives, so the type decides.
func isCutTIFFOrHEIC(err error, info *object.Info) bool {
	switch mediaType(info) {
	case "image/tiff", "image/heic", "image/heif":
		return errors.Is(err, probe.ErrUnsupported)
	}
	return false
}

// mayBeImage is isImageType, and also true for the types that an upload gets if it names none.
func mayBeImage(info *object.Info) bool {
	switch mediaType(info) {
	case "", "application/octet-stream", "binary/octet-stream", "application/x-www-form-urlencoded":
		return true
	}
	return isImageType(info)
}

// mayBeRaster is for an object whose first bytes are those of no known format. It reports whether its type is that of
// a raster image, or an encoding may hide one.
func mayBeRaster(info *object.Info) bool {
	name := mediaType(info)
	for _, text := range [...]string{"text/", "svg", "xml", "json", "javascript"} {
		if strings.Contains(name, text) {
			return false
		}
	}
	return strings.HasPrefix(name, "image/") || info.Get("Content-Encoding") != ""
}
