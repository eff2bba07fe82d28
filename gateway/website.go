package gateway

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// A bucket with an index or error document answers browsers as S3's website endpoints do (S3 User Guide, "Configuring
// an index document" and "Configuring a custom error document").

// isForBrowser reports whether a request gets pages instead of S3's lists and errors. It has no AWS signature, and its
// query is not one with which S3 clients call an operation that the bucket offers.
func (r *route) isForBrowser(q *Request, w *wanted, query string) bool {
	switch {
	case r.IndexDocument == "" && r.ErrorDocument == "", isWrite(q.Method), auth.SignedForAWS(q.Target, q.Header):
		return false
	case w.Name == "" && r.IndexDocument == "": // there is no page; an error of the list gets the error document
		return w.Kind != s3api.GetLocation && !w.Kind.IsForS3() && !s3api.IsCall(s3api.ListObjects, query)
	case w.Kind == s3api.GetObject, strings.HasSuffix(w.Name, "/") && r.IndexDocument != "":
		return true
	}
	return !r.offers(q, w.Kind) || !s3api.IsCall(w.Kind, query)
}

// offers reports whether any client without an AWS signature can call an operation.
func (r *route) offers(q *Request, kind s3api.Kind) bool {
	switch {
	case kind.IsForS3():
		return r.forwards(q.Method, kind)
	case kind == s3api.ListObjects:
		return r.AnonymousLists || r.Guard != nil
	}
	return true
}

// answerPage answers a browser. The index document of a folder has to be readable for its client, like every object.
func (c *Core) answerPage(ctx context.Context, r *Request, b *route, w *wanted, query string, a *Answer) error {
	name := w.Name
	isFolder := name == "" || strings.HasSuffix(name, "/")
	if b.IndexDocument != "" && isFolder && !strings.HasSuffix(a.resource, "/") { // relative links would lead elsewhere
		a.redirectToFolder(r)
		return nil
	}
	w.readAsPage(b, query, isFolder)
	err := c.answerInBucket(ctx, r, b, w, a)
	if a.redirectAsStored(w, name) {
		return nil
	}
	refused, isOfS3 := errors.AsType[*object.OriginError](err)
	if isOfS3 && isAbsent(refused.Status) && !isFolder && b.IndexDocument != "" {
		if index := c.openBeside(ctx, r, b, w, &object.Ask{Key: object.Key{Name: name + "/" + b.IndexDocument}, HeadOnly: true, AcceptsPartial: true}, a); index != nil {
			drop(index)
			a.redirectToFolder(r)
			return nil
		}
	}
	if err != nil && b.ErrorDocument != "" && isAbsent(s3api.ErrorOf(ctx, err).Status) {
		a.setErrorPage(c.openBeside(ctx, r, b, w, &object.Ask{Key: object.Key{Name: b.ErrorDocument}, HeadOnly: r.Method == http.MethodHead}, a))
	}
	return err
}

// readAsPage replaces the operation by the read of a page. The root of a bucket without an index document stays a list.
func (w *wanted) readAsPage(b *route, query string, isFolder bool) {
	w.isPage = true
	switch {
	case isFolder && b.IndexDocument != "":
		w.Operation = s3api.ParsePage(w.Name+b.IndexDocument, query)
		w.Version, w.Part = "", 0 // a folder has neither
	case w.Name != "":
		w.Operation = s3api.ParsePage(w.Name, query)
	}
}

// isAbsent reports whether a status says that there is no such object for the client. S3 answers 403 instead of 404 if
// the node may not list the bucket.
func isAbsent(status int) bool {
	return status == http.StatusNotFound || status == http.StatusForbidden
}

// openBeside opens another object than the requested one. It returns nil if there is none, or if the client may not
// read it.
func (c *Core) openBeside(ctx context.Context, r *Request, b *route, w *wanted, ask *object.Ask, a *Answer) *object.Answer {
	asked := r.authRequest(b, auth.Read, ask.Key.Name)
	who, err := b.Guard.Authorize(ctx, &asked)
	if err != nil {
		return nil
	}
	a.notePermission(b, &asked, who)
	ask.Key.Bucket, ask.RequestID = b.Bucket, a.requestID
	found, err := w.policy.reader.Open(ctx, ask)
	if err != nil {
		return nil
	}
	return found
}

// redirectToFolder sends the client to the same path with a slash at the end.
func (a *Answer) redirectToFolder(r *Request) {
	target := r.Target
	if _, rest, ok := s3api.AbsoluteForm(target); ok {
		target = rest
	}
	path, query, hasQuery := strings.Cut(target, "?")
	if strings.HasPrefix(path, "//") || strings.HasPrefix(path, `/\`) {
		path = "/." + path // browsers would take the next segment for a host
	}
	path += "/"
	if hasQuery {
		path += "?" + query
	}
	a.redirect(http.StatusFound, path)
}

// redirectAsStored answers with the redirect that the object has in place of its content, and reports whether it has one
// (S3 User Guide, "Configuring a webpage redirect"). A path in it begins at the bucket's root. name is the one in the
// request's path.
func (a *Answer) redirectAsStored(w *wanted, name string) bool {
	if w.Kind != s3api.GetObject || w.Version != "" || a.found == nil {
		return false
	}
	to := a.found.Info.Get("X-Amz-Website-Redirect-Location")
	switch {
	case strings.HasPrefix(to, "/"):
		root := url.URL{Path: strings.TrimSuffix(a.resource[:len(a.resource)-len(name)], "/")}
		to = root.EscapedPath() + to
	case !strings.HasPrefix(to, "http://") && !strings.HasPrefix(to, "https://"):
		return false
	}
	a.drop()
	a.verdict = verdict{}
	a.redirect(http.StatusMovedPermanently, to)
	return true
}

func (a *Answer) redirect(status int, to string) {
	a.Status = status
	a.Header = a.appendIDs([]object.Field{{Name: "Location", Value: to}, {Name: "Content-Length", Value: "0"}})
}

// setErrorPage makes refuse send an object instead of S3's XML; nil changes nothing.
func (a *Answer) setErrorPage(page *object.Answer) {
	if page != nil {
		a.page, a.body = page, page.Body
	}
}

// usePage replaces the XML of an error answer by the error document.
func (a *Answer) usePage(code string) {
	if a.page == nil {
		return
	}
	info := &a.page.Info
	a.text, a.length = "", a.page.Length
	for i := range a.Header {
		switch f := &a.Header[i]; f.Name {
		case "Content-Type":
			f.Value = info.Get(f.Name)
			if f.Value == "" {
				f.Value = defaultContentType
			}
		case "Content-Length":
			f.Value = strconv.FormatInt(info.Size, 10)
		}
	}
	for _, name := range [...]string{"Content-Encoding", "Content-Language"} {
		if value := info.Get(name); value != "" {
			a.Header = append(a.Header, object.Field{Name: name, Value: value})
		}
	}
	a.Header = append(a.Header, object.Field{Name: "x-amz-error-code", Value: code})
}
