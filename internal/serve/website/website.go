// Package website answers browsers as S3's website endpoints do, for a bucket with an index or error document (S3 User
// Guide, "Configuring an index document" and "Configuring a custom error document"). It only changes names: the index
// and error documents have to be readable for the client, like every object.
package website

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// New returns the middleware of a route; nil if it has neither document.
func New(r *serve.Route) serve.Middleware {
	if r.IndexDocument == "" && r.ErrorDocument == "" {
		return nil
	}
	return func(next serve.Handler) serve.Handler {
		return &site{index: r.IndexDocument, errorPage: r.ErrorDocument, next: next}
	}
}

type site struct {
	index, errorPage string // names of objects; "" for none
	next             serve.Handler
}

func (s *site) Serve(ctx context.Context, x *serve.Exchange) error {
	if s.index != "" && isFolder(x.Op.Name) { // S3 clients get a list or the folder's own object
		x.Access().VaryOnKeys()
	}
	if !s.isForBrowser(x) {
		return s.next.Serve(ctx, x)
	}
	return s.servePage(ctx, x)
}

func isFolder(name string) bool { return name == "" || strings.HasSuffix(name, "/") }

// isForBrowser reports whether a request gets pages instead of S3's lists and errors. It has no AWS signature, and its
// query is not one with which S3 clients call an operation that the bucket offers.
func (s *site) isForBrowser(x *serve.Exchange) bool {
	r, op, query := &x.Request, &x.Op, x.Target.Query
	switch {
	case serve.IsWrite(r.Method), x.IsInner, sigv4.SignedForAWS(r.Target, r.Header):
		return false
	case op.Name == "" && s.index == "": // there is no page; an error of the list gets the error document
		return op.Kind != s3api.GetLocation && !op.Kind.IsForS3() && !s3api.IsAPIQuery(s3api.ListObjects, query)
	case op.Kind == s3api.GetObject, strings.HasSuffix(op.Name, "/") && s.index != "":
		return true
	}
	return !offers(x.Bucket, r.Method, op) || !s3api.IsAPIQuery(op.Kind, query)
}

// offers reports whether any client without an AWS signature can call an operation.
func offers(b *serve.Bucket, method string, op *s3api.Operation) bool {
	switch kind := op.Kind; {
	case kind.IsForS3():
		return b.Forwards(method, kind) || b.Writes && op.ForWriters
	case kind == s3api.ListObjects:
		return b.AnonymousLists || b.Guard != nil
	}
	return true
}

// servePage answers a browser.
func (s *site) servePage(ctx context.Context, x *serve.Exchange) error {
	name := x.Op.Name
	isFolder := isFolder(name)
	if s.index != "" && isFolder && !strings.HasSuffix(x.Event.Path, "/") { // relative links would lead elsewhere
		redirectToFolder(x)
		return nil
	}
	s.readAsPage(x, isFolder)
	err := s.next.Serve(ctx, x)
	if redirectAsStored(x, name) {
		return nil
	}
	refused, isOfS3 := errors.AsType[*object.OriginError](err)
	if isOfS3 && isAbsent(refused.Status) && !isFolder && s.isFolderWithIndex(ctx, x) {
		redirectToFolder(x)
		return nil
	}
	if err != nil && s.errorPage != "" && isAbsent(s3api.ErrorOf(ctx, err).Status) {
		page := &object.ReadRequest{Key: object.Key{Name: s.errorPage}, HeadOnly: x.Request.Method == http.MethodHead}
		x.SetErrorPage(x.Objects().OpenOther(ctx, page))
	}
	return err
}

// readAsPage replaces the operation by the read of a page. The root of a bucket without an index document stays a list.
func (s *site) readAsPage(x *serve.Exchange, isFolder bool) {
	x.IsPage = true
	switch {
	case isFolder && s.index != "":
		x.Op = s3api.ParsePage(x.Op.Name+s.index, x.Target.Query)
		x.Op.Version, x.Op.Part = "", 0 // a folder has neither
	case x.Op.Name != "":
		x.Op = s3api.ParsePage(x.Op.Name, x.Target.Query)
	}
}

// isFolderWithIndex reports whether the missing object is a folder with an index document that the client may read.
// After a rewrite, the requested name is looked up only through the hooks: they may keep the client from the top of
// the bucket.
func (s *site) isFolderWithIndex(ctx context.Context, x *serve.Exchange) bool {
	return s.index != "" && (s.hasIndex(ctx, x, x.Op.Name) ||
		x.IsRenamed() && x.Trials().TryFolder(ctx, s.index).Outcome == serve.Found)
}

// hasIndex reports whether a folder has an index document that the client may read.
func (s *site) hasIndex(ctx context.Context, x *serve.Exchange, folder string) bool {
	key := object.Key{Name: folder + "/" + s.index}
	index := x.Objects().OpenOther(ctx, &object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true})
	if index != nil && index.Body != nil {
		_ = index.Body.Close() // its error does not matter
	}
	return index != nil
}

// isAbsent reports whether a status says that there is no such object for the client. S3 answers 403 instead of 404 if
// the node may not list the bucket.
func isAbsent(status int) bool {
	return status == http.StatusNotFound || status == http.StatusForbidden
}
