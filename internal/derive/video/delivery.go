package video

import (
	"bytes"
	"compress/gzip"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// Delivery says how a bucket's stored playlists become responses.
type Delivery struct {
	// OnlyQueries leaves the name out of addresses, for proxies that change the last segment of a path.
	OnlyQueries bool
	// KeepsParameter reports whether a hook reads a query parameter, so that addresses need it; nil for none.
	KeepsParameter func(name string) bool
	// Gzip compresses the playlists that have at least GzipFrom bytes.
	Gzip     bool
	GzipFrom int64
}

// servePlaylist serves a stored playlist with the request's addresses.
func (h *handler) servePlaylist(ctx context.Context, x *serve.Exchange, d *description) error {
	l, err := h.linksOf(x)
	if err != nil {
		return err
	}
	if l.credentials != nil {
		x.ForcePrivate()
	}
	x.Variant = serve.Variant{Description: d.String()}
	mayCompress := h.negotiate(x)
	edit := func(header *[]object.Field, stored []byte) ([]byte, error) {
		stored = withTarget(stored, x.Target.Query)
		size := l.sizeOf(stored)
		if err := x.Limits().Hold(ctx, int64(2*len(stored)+size)); err != nil {
			return nil, err
		}
		text, err := l.complete(make([]byte, 0, size), stored)
		if err != nil {
			return nil, err
		}
		if d.part == partMaster {
			*header = revalidated(*header)
		}
		if mayCompress {
			text = h.compress(header, text)
		}
		return text, nil
	}
	return x.Objects().WithSharedEdit(edit, func() error { return h.next.Serve(ctx, x) })
}

// revalidated returns the header of a master playlist, given that of its source. The playlist names a version, so a
// browser that kept it would get 404 for each segment after the film is replaced.
func revalidated(header []object.Field) []object.Field {
	control := "no-cache"
	for _, kept := range [...]string{"no-store", "no-transform", "private"} {
		if hasDirective(header, kept) {
			control += ", " + kept
		}
	}
	header = slices.DeleteFunc(header, func(f object.Field) bool {
		return f.Name == "Cache-Control" || f.Name == "Expires"
	})
	return append(header, object.Field{Name: "Cache-Control", Value: control})
}

func hasDirective(header []object.Field, name string) bool {
	for _, f := range header {
		if f.Name != "Cache-Control" {
			continue
		}
		for directive := range object.Directives(f.Value) {
			if directive == name {
				return true
			}
		}
	}
	return false
}

// negotiate reports whether a request may get a playlist with gzip. As for other objects, ranges and S3 clients get the
// plain bytes.
func (d *Delivery) negotiate(x *serve.Exchange) bool {
	if !d.Gzip || x.IsSignedForAWS() {
		return false
	}
	x.Vary("Accept-Encoding")
	asked := []object.Field{{Name: "Cache-Control", Value: x.Request.List("Cache-Control")}}
	return x.Request.First("Range") == "" && !hasDirective(asked, "no-transform") &&
		acceptsGzip(x.Request.List("Accept-Encoding"))
}

// acceptsGzip reports whether an Accept-Encoding names gzip with a weight above 0 (RFC 9110 §12.5.3).
func acceptsGzip(accept string) bool {
	for item := range strings.SplitSeq(strings.ToLower(accept), ",") {
		if name, parameter, hasWeight := strings.Cut(item, ";"); strings.TrimSpace(name) == "gzip" {
			weight, _ := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(parameter), "q="), 64)
			return !hasWeight || weight > 0
		}
	}
	return false
}

// compressors saves the tables of a gzip.Writer, which are larger than most playlists.
var compressors = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

// compress returns a playlist with gzip and adds that to its header, unless it is small or its header forbids it.
func (d *Delivery) compress(header *[]object.Field, text []byte) []byte {
	if int64(len(text)) < d.GzipFrom || hasDirective(*header, "no-transform") {
		return text
	}
	var compressed bytes.Buffer
	w := compressors.Get().(*gzip.Writer)
	defer compressors.Put(w)
	w.Reset(&compressed)
	_, _ = w.Write(text) // a buffer does not fail
	_ = w.Close()
	*header = append(*header, object.Field{Name: "Content-Encoding", Value: "gzip"})
	return compressed.Bytes()
}
