package delegate

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// readPermitted answers a read after S3 has allowed the client's own request. The object comes from the cache, from the
// response to that request, or from S3 with the node's credentials, so that one fetch serves all clients.
func (h *handler) readPermitted(ctx context.Context, x *serve.Exchange, q *signedRequest) error {
	own := newOwnReader(permit{exchange: x, request: q, s3: h.access, granted: h.granted, personal: h.personal})
	defer own.discard()
	isChanged, err := h.permit(ctx, x, own)
	unchanged, isUnchanged := errors.AsType[*notModified](err)
	x.CORS.AddFields(ctx, x, err == nil || isUnchanged)
	if err != nil && !isUnchanged {
		x.Event.ReadFailed = true
		return refusedClient(x, err)
	}
	terms := serve.Permission{Who: q.Identity(), Revalidate: isChanged, Reader: own.before, Check: own.finish}
	if !own.isRemembered && !isChanged {
		terms.Confirmed = own.entry
	}
	if err := x.Access().Permit(terms); err != nil { // a 304 is audited and limited too
		return err
	}
	if isUnchanged {
		return unchanged.respond(x)
	}
	if x.Op.Kind == s3api.HeadBucket && own.isOnlyWay {
		x.Respond(http.StatusOK, "")
		return nil
	}
	err = serve.Read(ctx, x)
	if unchanged, ok := errors.AsType[*notModified](err); ok { // the read has sent the client's request again
		x.Objects().ForgetRead()
		return unchanged.respond(x)
	}
	return err
}

// permit returns an error unless S3 allows the request, or has lately allowed the identical one. isChanged says that S3
// may have another version than the cache.
func (h *handler) permit(ctx context.Context, x *serve.Exchange, own *ownReader) (isChanged bool, err error) {
	if own.request.write.Signed.IsUncached {
		return false, own.sendUncached(ctx)
	}
	// A remembered permission saves nothing if the read must be revalidated, because the client's request does both.
	if !x.Objects().NeedsRevalidation() && own.recall() {
		return false, nil
	}
	stored, cachedErr := x.Objects().CachedResponse(ctx)
	own.entry, own.isOnlyWay = stored, refusesNode(cachedErr)
	var answer *object.Permission
	if own.isOnlyWay || h.misses.isForClient(ctx, own, stored) {
		answer, err = own.send(ctx, own.wanted)
	} else {
		answer, err = own.verify(ctx, stored)
	}
	if err != nil {
		return false, err
	}
	isChanged = !errors.Is(cachedErr, object.ErrNotHeld) && !confirms(answer, stored)
	own.isOnlyWay, x.Event.IsRelayed = own.isOnlyWay || answer.IsOfOtherBucket, answer.IsOfOtherBucket
	isForNode, err := h.misses.use(ctx, own, isChanged)
	if isForNode {
		own.remember(own.entry)
	}
	return isChanged, err
}

// confirms reports whether S3's response is about the stored version, which may be nil. An object that was written
// again with the same bytes has another date, and may have other metadata and checksums. Replicas have their own dates.
func confirms(answer *object.Permission, stored *object.Info) bool {
	if stored == nil || stored.ETag == "" || answer.ETag != stored.ETag {
		return false
	}
	return stored.Replica || answer.LastModified.IsZero() || answer.LastModified.Equal(stored.LastModified)
}
