package hide

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/upload"
)

// pagesToFill is the number of further pages from which a page may be shorter than the client has asked for.
const pagesToFill = 8

var (
	errUnreadable = &s3api.Error{
		Status: http.StatusBadGateway, Code: "BadGateway", Message: "The origin has sent a list that cannot be read.",
	}
	errFurtherPage = &s3api.Error{
		Status: http.StatusBadGateway, Code: "BadGateway", Message: "The origin has refused a part of the list.",
	}
)

// New returns the middleware of a route; nil if it hides no names. writer gets further pages of versions and uploads.
func New(r *serve.Route, writer upload.Writer) serve.Middleware {
	hidden := serve.HiddenNamesOf(r)
	if len(hidden) == 0 {
		return nil
	}
	return func(next serve.Handler) serve.Handler { return &handler{hidden, writer, next} }
}

type handler struct {
	hidden serve.HiddenNames
	writer upload.Writer
	next   serve.Handler
}

func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	kind := x.Op.Kind
	_, isList := roots[kind]
	if x.Request.Method != http.MethodGet || !isList && kind != s3api.Other && kind != s3api.Refused {
		return h.next.Serve(ctx, x)
	}
	var room int64
	if isList { // before the node has the page, which would otherwise take the memory for documents during a wait
		room = serve.ListBytes
	}
	if err := x.Limits().HoldAround(ctx, room, func() error { return h.next.Serve(ctx, x) }); err != nil {
		return err
	}
	if isList && x.Op.Err != nil { // with auth.s3, S3 may have allowed another prefix than the one in x.Op
		return x.Op.Err
	}
	text, err := x.Objects().TakeBody()
	switch {
	case err != nil:
		return err
	case isList:
		return h.respondWithout(ctx, x, text)
	case hasList(text): // a store ignores a sub-resource that it does not know
		return s3api.ErrNotImplemented
	}
	return nil
}

// respondWithout replaces the response by its list without the hidden names.
func (h *handler) respondWithout(ctx context.Context, x *serve.Exchange, text string) error {
	if err := x.Limits().Hold(ctx, 3*int64(len(text))); err != nil { // a further page, and the result
		return err
	}
	s := newSource(x, h.writer)
	first, err := s.parse(text)
	if err != nil {
		return err
	}
	w := &walk{hidden: h.hidden, fetch: s.fetch, pageSize: s.pageSize, probed: map[string]bool{}}
	if !x.Op.ListV2 {
		w.marker = s.first.from.after
	}
	if x.Bucket.S3Access == nil { // otherwise the client should get little that S3 has not listed for itself
		w.pagesToFill = pagesToFill
	}
	entries, last, err := w.replace(ctx, s.first, first)
	if _, isOfS3 := errors.AsType[*object.OriginError](err); isOfS3 { // its message may repeat a marker
		return fmt.Errorf("%w (%w)", errFurtherPage, err)
	}
	if err != nil {
		return err
	}
	text = first.rewritten(entries, last, x.Op.ListV2)
	header := slices.DeleteFunc(x.Header, func(f object.Field) bool { return f.Name == "Content-Length" })
	x.Respond(x.Status, text, append(header, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(text))})...)
	return nil
}

// hasList reports whether the answer to an operation that is no list has one.
func hasList(text string) bool {
	for _, root := range roots {
		if strings.Contains(text, "<"+root) {
			return true
		}
	}
	return strings.Contains(text, `"Contents"`) // Ceph also writes lists in JSON
}
