package serve

import (
	"errors"
	"net/http"

	"rookery/internal/object"
)

// cacheStatus writes a member of the Cache-Status list (RFC 9211 §2) for a response with that
// status: a hit, or the reason for the request to S3 and S3's status.
func (t *fieldText) cacheStatus(found *object.Result, status int) {
	t.text("rookery; ")
	why := forwardReason(found)
	failed := found.Outcome == object.Stale && found.ForwardStatus != 0
	switch {
	case found.Outcome == object.Hit, found.Outcome == object.Stale && !failed && found.Source != object.SourceOrigin:
		t.text("hit") // stale is a hit whose ttl is negative (RFC 9211 §2.4)
		t.lifeOf(found)
		return
	case found.Outcome == object.Stale && !failed: // the info was stale, the bytes are new
		t.forwarded("miss", 0, status)
	case failed:
		t.forwarded(why, found.ForwardStatus, status)
		t.lifeOf(found)
	case found.Outcome == object.Revalidated && found.ForwardStatus == http.StatusOK:
		t.forwarded(why, http.StatusOK, 0) // a HEAD found the object unchanged
	case found.Outcome == object.Revalidated:
		t.forwarded(why, http.StatusNotModified, 0)
	case found.Outcome == object.Bypass:
		t.forwarded("bypass", 0, status)
	case found.Changed:
		t.forwarded(why, http.StatusOK, 0)
	case heldInPart(found):
		t.forwarded("partial", 0, status)
	default:
		t.forwarded("miss", found.ForwardStatus, status)
	}
	t.storage(found)
}

// forwardReason says why a cached object was requested from S3 again.
func forwardReason(found *object.Result) string {
	if found.Requested {
		return "request"
	}
	return "stale"
}

// storage writes whether the response was stored, whether several requests shared one fetch, and whether S3 has
// confirmed a record from Redis.
func (t *fieldText) storage(found *object.Result) {
	if found.Stored {
		t.text("; stored")
	}
	if found.Collapsed {
		t.text("; collapsed")
	}
	if found.Outcome == object.Revalidated && found.ShownSource() == object.SourceRedis {
		t.text("; detail=redis")
	}
}

// heldInPart reports whether a response is a miss whose first bytes were in the cache
// (RFC 9211 §2.2).
func heldInPart(found *object.Result) bool {
	from := found.Source
	if from == object.SourcePeer {
		from = found.OwnerSource
	}
	return found.Outcome == object.Miss && (from == object.SourceHot || from == object.SourceDisk)
}

// forwarded writes why S3 was asked. It adds S3's status unless readers assume it anyway: the
// answer's own status (RFC 9211 §2.3), or 200 for a 206.
func (t *fieldText) forwarded(why string, forward, status int) {
	t.text("fwd=")
	t.text(why)
	if forward != 0 && forward != status && !(forward == http.StatusOK && status == http.StatusPartialContent) {
		t.text("; fwd-status=")
		t.number(int64(forward))
	}
}

// lifeOf writes how much longer the response is fresh, and its source.
func (t *fieldText) lifeOf(found *object.Result) {
	t.text("; ttl=")
	t.number(int64(found.TTL.Seconds()))
	if found.Source != object.SourceNone {
		t.text("; detail=")
		t.text(found.ShownSource().String())
	}
}

// errorStatus writes a member for an error of the node, and returns the outcome for X-Cache: a
// fresh 404 or 403 is a hit, and a request that did not reach S3 was not forwarded.
func (t *fieldText) errorStatus(err error, status int) object.Outcome {
	t.text("rookery; ")
	origin, ok := errors.AsType[*object.OriginError](err)
	switch {
	case ok && origin.Remembered > 0:
		t.text("hit; ttl=")
		t.number(int64(origin.Remembered.Seconds()))
		return object.Hit
	case ok && origin.Remembered < 0: // the owner reports neither the 404's age nor S3's status
		t.text("fwd=stale; detail=origin-failed")
		return object.Stale
	case ok && !origin.Unsent:
		t.forwarded("miss", origin.Status, status)
	case ok:
		t.text("detail=origin-spared")
	case errors.Is(err, object.ErrNotHeld):
		t.text("detail=not-held")
	case errors.Is(err, object.ErrBusy):
		t.text("detail=busy")
	case errors.Is(err, object.ErrUnreachable), errors.Is(err, object.ErrUnknownBucket):
		t.text("detail=unavailable")
	default:
		t.forwarded("miss", 0, status)
	}
	return object.Miss
}

// appendCacheFields appends Cache-Status and X-Cache.
func appendCacheFields(fields []object.Field, status string, outcome object.Outcome) []object.Field {
	return append(fields,
		object.Field{Name: "Cache-Status", Value: status}, object.Field{Name: "X-Cache", Value: outcome.String()})
}
