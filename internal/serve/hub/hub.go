// Package hub answers the clients of the Hugging Face Hub from the objects of a mirror. It only changes names (see
// hubname), and stands before the hooks and the guard, so their rules apply to each object that a request reads.
//
// The origin sees nothing of a request but those names. So a client's token cannot reach the Hub, and neither can a
// request that this package does not know.
package hub

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// Add makes a route that of a mirror of some repositories, as for hubname.Repo.IsIn.
func Add(r *serve.Route, repos []string) {
	r.ReadsByPost, r.Unbilled, r.ReaderKeepsContext = true, true, true
	r.Middleware = append(r.Middleware, func(next serve.Handler) serve.Handler {
		return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
			q := request{x: x, next: next}
			if err := q.serve(ctx, repos); err != nil {
				return q.refuse(ctx, err)
			}
			return nil
		})
	})
}

// request is one request of a client.
type request struct {
	x    *serve.Exchange
	next serve.Handler
	base string       // the decoded path of the bucket, with a last slash
	sent hubname.Name // as the client has sent it
	// commit is that of the revision; "" until it is known.
	commit string
}

func (q *request) serve(ctx context.Context, repos []string) error {
	route := q.route()
	if route == whoAmIRoute {
		return q.whoAmI(ctx)
	}
	if err := q.parse(route, repos); err != nil { // only a client of the bucket may learn what is wrong
		if _, denied := q.x.Access().Identify(ctx); denied != nil {
			return denied
		}
		return err
	}
	if hubname.IsCommit(q.sent.Revision) {
		q.commit = q.sent.Revision
	}
	subject := q.sent.Subject
	if q.commit != "" && subject != hubname.PathsInfo && subject != hubname.Raw || !subject.HasRevision() {
		return q.read(ctx)
	}
	return q.serveWithLookups(ctx)
}

// serveWithLookups answers a request that needs other objects than that of its response.
func (q *request) serveWithLookups(ctx context.Context) error {
	inner, err := newInner(ctx, q.x, q.next, q.base)
	if err != nil {
		return err
	}
	if q.sent.Subject == hubname.PathsInfo {
		return q.pathsInfo(ctx, inner)
	}
	if err := q.resolve(ctx, inner); err != nil {
		return err
	}
	switch q.sent.Subject {
	case hubname.File:
		return q.redirectToCommit(ctx, inner)
	case hubname.Raw:
		return q.raw(ctx, inner)
	}
	return q.read(ctx)
}

// route returns the escaped path below the bucket; "" if the bucket's own path is spelled oddly. It sets base, and
// gives the exchange an operation that allows nothing.
func (q *request) route() string {
	x := q.x
	x.Op = s3api.Operation{Kind: s3api.HeadBucket, Right: s3api.Right{Action: s3api.Buckets}}
	q.base = x.Target.Path[:len(x.Target.Path)-len(x.RequestedName())]
	route, ok := strings.CutPrefix(x.Target.RawPath, q.base)
	if !ok {
		route, ok = strings.CutPrefix(x.Target.RawPath, hubname.EscapePath(q.base))
	}
	if !ok {
		return ""
	}
	return route
}

// parse sets sent.
func (q *request) parse(route string, repos []string) (err error) {
	x := q.x
	if q.sent, err = hubname.ParseRoute(route); err != nil {
		return badRoute(err)
	}
	switch subject := q.sent.Subject; {
	case subject == hubname.PathsInfo && x.Request.Method != http.MethodPost:
		return errOnlyPost
	case subject != hubname.PathsInfo && x.Request.Method == http.MethodPost:
		return s3api.ErrMethodNotAllowed
	case !q.sent.Repo.IsIn(repos):
		return notMirrored(q.sent.Repo)
	case subject == hubname.Info, subject == hubname.Tree, subject == hubname.Refs:
		return badRoute(q.sent.SetQuery(x.Target.Query))
	}
	return nil
}

// atCommit returns the name of the requested object.
func (q *request) atCommit() hubname.Name {
	name := q.sent
	name.Revision = q.commit
	return name
}

// resolve finds the commit of the revision.
func (q *request) resolve(ctx context.Context, in *inner) error {
	if q.commit != "" {
		return nil
	}
	info, err := in.read(ctx, q.sent.Ref(), nil)
	if err != nil {
		return err
	}
	if q.commit = info.Get(hubname.CommitField); !hubname.IsCommit(q.commit) {
		return fmt.Errorf("%w: %s has no commit", object.ErrBroken, q.sent.Ref())
	}
	return nil
}

// redirectToCommit answers a request for a file of a branch. The client then reads all ranges at one commit, even if
// the branch moves. Only a file that exists gets a redirect, because transformers takes any redirect for a yes.
func (q *request) redirectToCommit(ctx context.Context, in *inner) error {
	info, err := in.read(ctx, q.atCommit(), nil)
	if err != nil {
		return err
	}
	q.redirect(q.atCommit(),
		object.Field{Name: commitField, Value: q.commit}, object.Field{Name: "X-Linked-ETag", Value: info.ETag},
		object.Field{Name: "X-Linked-Size", Value: strconv.FormatInt(info.Size, 10)})
	return nil
}

// redirect responds with a redirect to another route. It has no host, so that clients take it for one within the Hub.
func (q *request) redirect(to hubname.Name, fields ...object.Field) {
	location := hubname.EscapePath(q.base) + to.Route()
	if query := q.x.Target.Query; query != "" { // it may have the client's token
		location += "?" + query
	}
	q.x.Respond(http.StatusTemporaryRedirect, "", append(fields,
		object.Field{Name: "Location", Value: location}, object.Field{Name: "Content-Length", Value: "0"}, noStore)...)
}

const commitField = "X-Repo-Commit"

// noStore is for the responses that depend on a branch, on the request's host, or on the rights to other objects.
var noStore = object.Field{Name: "Cache-Control", Value: "no-store"}

// read lets the rest of the chain answer with a file or a document.
func (q *request) read(ctx context.Context) error {
	x, name := q.x, q.atCommit()
	x.Op = s3api.ReadOf(name.String())
	if (name.Subject != hubname.File || x.Request.Method == http.MethodHead) && !x.IsSignedForAWS() {
		sent := x.Request.Header
		x.Request.Header = withoutEncodings{sent}
		defer func() { x.Request.Header = sent }()
	}
	err := q.next.Serve(ctx, x)
	if refusal := hubname.RefusalOf(x.ObjectInfo()); refusal != nil {
		x.Objects().Discard()
		return refusal
	}
	if err != nil {
		return err
	}
	if q.commit != "" {
		x.ExtraHeader = append(x.ExtraHeader, object.Field{Name: commitField, Value: q.commit})
	}
	if name.Subject != hubname.File {
		x.ExtraHeader = append(x.ExtraHeader, noStore)
		q.linkNextPage(name)
	}
	return nil
}

// linkNextPage adds the link to the next page of the same commit, if there is one. Clients need an absolute URL.
func (q *request) linkNextPage(page hubname.Name) {
	x := q.x
	info := x.ObjectInfo()
	if info == nil || info.Get(hubname.NextField) == "" {
		return
	}
	scheme, host := "http://", x.Target.Host
	if x.Request.Secure {
		scheme = "https://"
	}
	link := scheme + host + hubname.EscapePath(q.base) + page.Route() + "?" + info.Get(hubname.NextField)
	x.ExtraHeader = append(x.ExtraHeader, object.Field{Name: "Link", Value: "<" + link + `>; rel="next"`})
}

// withoutEncodings turns compression off for a request. Clients take a file's size and ETag from a HEAD, and a
// compressed page of a tree would lack the link to the next one.
type withoutEncodings struct{ serve.Header }

func (h withoutEncodings) Values(name string) []string {
	if name == "Accept-Encoding" {
		return nil
	}
	return h.Header.Values(name)
}
