package writes

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// personalOrders tells all nodes that a write gives its object tags or a lock. S3 shows these only to some readers, so
// a cached header cannot show that they exist. It returns nothing for other writes.
func (w *Writer) personalOrders(req *object.Write) []purge.Order {
	if !setsPersonalHeader(req) {
		return nil
	}
	order := purge.Order{ID: purge.PersonalID + rand.Text(), Soft: true}
	for _, twin := range w.twinsOf(&req.Key) {
		if scope := (purge.Scope{Kind: purge.Object, Bucket: twin.Bucket, Name: twin.Name}); scope.Check() == nil {
			order.Scopes = append(order.Scopes, scope)
		}
	}
	if len(order.Scopes) == 0 {
		return nil
	}
	return []purge.Order{order}
}

// setsPersonalHeader also looks at the query, in which presigned requests have their header fields.
func setsPersonalHeader(req *object.Write) bool {
	isPersonal := func(name string) bool {
		name = strings.ToLower(name)
		return name == "x-amz-tagging" || strings.HasPrefix(name, "x-amz-object-lock-")
	}
	query, _ := url.ParseQuery(req.Query)
	for name := range query {
		isSubresource := name == "tagging" || name == "retention" || name == "legal-hold"
		if isPersonal(name) || isSubresource && req.Method == http.MethodPut {
			return true
		}
	}
	return slices.ContainsFunc(req.Header, func(f object.Field) bool { return isPersonal(f.Name) })
}

// sendUnchanging sends a request that changes no object yet. Only the start of a multipart upload names the tags and
// the lock of its object, so the nodes are told then. That needs no wait, because the completion's purge comes later.
func (w *Writer) sendUnchanging(ctx context.Context, req *object.Write) (*object.Written, error) {
	orders := w.personalOrders(req)
	written, err := w.o.Send(ctx, req)
	if err == nil && orders != nil {
		if _, err := w.o.Purge(ctx, orders, 0); err != nil {
			w.o.Log.Warn("announcing the tags or the lock of an upload failed", "key", req.Key.String(), "err", err)
		}
	}
	return written, err
}
